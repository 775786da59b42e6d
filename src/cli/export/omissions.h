/* Warns on standard error of the tables that an export of keys leaves out. A user who may not list them gets no
 * warning. */
#ifndef GRAMME_CLI_EXPORT_OMISSIONS_H
#define GRAMME_CLI_EXPORT_OMISSIONS_H

#include "cli/remote/remote.h"

void omissions_name_tables(struct remote *gramme);

#endif
