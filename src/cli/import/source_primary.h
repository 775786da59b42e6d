/* A replica reports its link as up for a minute after the link has stalled, so only its primary knows whether the
 * replica has every write. These functions do nothing if the source is a primary, or with --trust-replica. */
#ifndef GRAMME_CLI_IMPORT_SOURCE_PRIMARY_H
#define GRAMME_CLI_IMPORT_SOURCE_PRIMARY_H

#include "cli/import/from_server.h"

/* Waits until the source has all writes that its primary took before this call. Returns job_ok(). */
bool source_primary_await(struct server_import *server);
/* Warns if the primary cannot be asked, so that the operator learns of it before stopping the writers. */
void source_primary_warn(struct server_import *server);

#endif
