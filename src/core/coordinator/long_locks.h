/* The locks of a long transaction (transactions/lock_leases.h) outlast the deadlines of their requests. Such a lock has
 * a lease, which comes with its OPERATION_LOCK or with a later renewal.
 *
 * A request that waits behind it is answered BUSY shortly before its own deadline. A node that has forwarded that
 * request thus learns that nothing was written. */
#ifndef GRAMME_CORE_COORDINATOR_LONG_LOCKS_H
#define GRAMME_CORE_COORDINATOR_LONG_LOCKS_H

#include "coordinator/request.h"

/* The lease of a short transaction whose commit is slow. Its locks do not count as long. */
enum { SLOW_COMMIT_DEADLINES = 2 };

/* Keeps the locks with these varint ids for `lease_ms` from now. Returns false if one has ended or is broken. */
bool long_locks_renew(struct shard *shard, struct view ids, uint32_t lease_ms);
/* At the deadline of a request. Returns true if it stays, because it is a lock with a longer lease, or one that now
 * lingers (locks.h). */
bool long_locks_outlast_deadline(struct shard *shard, struct request *request);
/* At each heartbeat. */
void long_locks_attend_queues(struct shard *shard);

#endif
