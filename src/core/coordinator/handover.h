/* When a membership change commits, or a node becomes impaired or recovers, some partitions get another coordinator.
 * The nodes learn of that at different times, and the former coordinator still has writes in progress. Each such
 * partition is therefore handed over:
 *
 *     former coordinator     GIVING --its writes and locks have ended; sends HANDED_OVER--> GIVEN --time limit--> none
 *     new coordinator        TAKING --HANDED_OVER, or the former one is unreachable, or the time limit--> none
 *
 * The former coordinator refuses new writes. A node sends a new ring on each connection before anything else, so the
 * sender has that ring when it gets the refusal, and tries the new coordinator. That one queues writes while TAKING.
 *
 * Invariant: the two nodes never coordinate writes of the partition at the same time, unless a write or a lock takes
 * longer than the time limit. The limit is half of `deadline-ms`, so that the queued writes can still succeed. */
#ifndef GRAMME_CORE_COORDINATOR_HANDOVER_H
#define GRAMME_CORE_COORDINATOR_HANDOVER_H

#include "base/list.h"
#include "shared/origin.h"

/* The shard's ring has replaced `before`. */
void handover_adopt(struct shard *shard, const struct ring *before);
/* A member has become impaired, or has recovered. */
void handover_follow_impairments(struct shard *shard);
/* Whether this node has just stopped being the coordinator that the operation needs. */
bool handover_refuses(const struct shard *shard, const struct operation *operation, struct partition partition);
/* The queue in which the operation's request must wait for the former coordinator, or NULL. */
struct list *handover_queue(const struct shard *shard, const struct operation *operation, struct partition partition);

void handover_receive(struct shard *shard, const struct source *source, struct view body);

#endif
