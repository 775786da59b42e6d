/* Follows Redis or Valkey, with the states of cut_over.h. */
#ifndef GRAMME_CLI_FOLLOW_FOLLOW_H
#define GRAMME_CLI_FOLLOW_FOLLOW_H

#include "cli/import/from_server.h"

void follow_until_cut_over(struct server_import *server);

#endif
