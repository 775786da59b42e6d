/* How long a request waits in the queue of its key's lock.
 *
 * A queue that moves refuses nobody. But only its origin can give a request more time (shared/deadline.h), so a request
 * that has waited for long is returned with a reason. The origin sends it again with a new deadline, and it takes its
 * old place, because requests that have been tried before are queued by their age. The queue moves if
 *
 * - an earlier holder has finished in time since the request arrived, or
 * - the holder is no transaction, and its size or a saturated shard explains its delay (links/speed.h).
 *
 * A single command is returned shortly before its deadline, and a transaction after a quarter of it. A transaction
 * takes its new deadline when it has given up its other locks (transactions/lock_leases.h).
 *
 * Behind a long script, a request gets BUSY. It gets that before its deadline, so that a node which has forwarded it
 * learns that nothing was written. */
#ifndef GRAMME_CORE_COORDINATOR_DEADLINES_KEY_QUEUES_H
#define GRAMME_CORE_COORDINATOR_DEADLINES_KEY_QUEUES_H

#include "coordinator/request.h"

#define LOCK_TIMEOUT_ERROR                                                                                             \
    "BUSY timed out waiting for keys that other requests have locked; nothing was written. Retry shortly"

/* At each heartbeat. It looks only at the locks that a request has had to queue for. */
void key_queues_tick(struct shard *shard);
/* For a request whose deadline has passed. Returns true if this has ended it. */
bool key_queues_end_wait(struct shard *shard, struct request *request);

#endif
