/* Keeps an import from copying a source's loss of data into Gramme, which may then have the only copy.
 *
 * The marker's `history` names the servers that Gramme's keys came from, with one line for each shard. A shard is
 * continued by the same primary process, by a replica of its stream, or by such a replica after its promotion. A single
 * server is also continued by one that has loaded a snapshot from after everything that this process has read.
 *
 * Invariant: data from the source is written only if, after it was read, each shard in `history` was continued or the
 * source was equal to Gramme. */
#ifndef GRAMME_CLI_IMPORT_SOURCE_HISTORY_H
#define GRAMME_CLI_IMPORT_SOURCE_HISTORY_H

#include "cli/import/from_server.h"

/* Accepts the source as it is now. Returns job_ok(). */
bool source_history_start(struct server_import *server);
/* Call it between reading from the source and writing to the target. Fails the job if the source may have lost data.
 * Returns job_ok(). */
bool source_history_check(struct server_import *server);

#endif
