/* A listing or a backup reads the stores, which may get a write only after it was acknowledged. So it first asks all
 * threads of the region a THREAD_BARRIER. Each passes that on to the leaders of its open logs (consensus/open_logs.h),
 * and an idle partition costs nothing. A leader that does not answer only delays the listing.
 *
 * After a start, a shard asks again until its own store has the writes of its logs. If that takes too long, it lists
 * none of those partitions' keys, and leaves them to the other replicas. */
#ifndef GRAMME_CORE_QUERIES_BARRIERS_H
#define GRAMME_CORE_QUERIES_BARRIERS_H

#include "shared/origin.h"

/* Answers the origin as a thread with nothing to tell. */
void barriers_begin(struct shard *shard, const struct origin *origin);

#endif
