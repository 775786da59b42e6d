/* Copies the users of Redis or Valkey, with their passwords and rules. A user that Gramme has already stays as it is,
 * and so does `default`, because other applications may depend on them. */
#ifndef GRAMME_CLI_IMPORT_SOURCE_USERS_H
#define GRAMME_CLI_IMPORT_SOURCE_USERS_H

#include "cli/import/import.h"

/* Without `copies_users`, it only mentions the users that Gramme lacks, if the source shows them. */
void source_users_copy(struct import *import, struct remote *source);

#endif
