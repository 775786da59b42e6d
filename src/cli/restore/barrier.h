/* A restore may take a key for missing only if no earlier write of it is still on its way. Later writes need no such
 * care, because the restored versions have the timestamp of the restore's start, and so lose to them. */
#ifndef GRAMME_CLI_RESTORE_BARRIER_H
#define GRAMME_CLI_RESTORE_BARRIER_H

#include "cli/restore/run.h"

/* Returns false and adds a note if the user may not send commit polls (wire/transactions/commit_poll.h). */
bool barrier_is_permitted(struct restore_run *run);
/* Waits until every write that was acknowledged before the call has reached this region's reachable replicas. Returns
 * false and fails the job if that cannot be confirmed in time. */
bool barrier_await(struct restore_run *run);

#endif
