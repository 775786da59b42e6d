/* Keeps Redis or Valkey equal to Gramme, with the states of follow/cut_over.h. A key that has changed is copied as a
 * whole, once in a round however often it has changed. */
#ifndef GRAMME_CLI_EXPORT_FOLLOW_GRAMME_H
#define GRAMME_CLI_EXPORT_FOLLOW_GRAMME_H

#include "cli/import/from_server.h"

void follow_gramme_until_cut_over(struct server_import *server);

#endif
