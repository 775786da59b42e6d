/* Counts for WAIT how many copies of a connection's writes exist outside the region that coordinated them.
 *
 * Any node of that region may have to ship such a write, so the first shard of the client's node polls all shards of
 * the region (regions/shipping_report.h). All waiting clients share the polls. A client's first poll gives it a
 * *barrier* on each node's own clock, which is no earlier than its writes there. No two clocks are compared.
 *
 * Invariant: another region is counted only if, in one poll,
 * - no shard has anything unshipped from before its barrier, or has passed a mark on since the poll began;
 * - every shard hears exactly the processes that have answered, so it has inherited the backlog of all others; and
 * - one of the W nodes that stored each write has answered, and so has the sole holder of what a no-op has read.
 *
 * What a no-op has read was either written in its region, or came from another one, which has a copy. That proves only
 * one remote copy. For more, the poll that sets the barriers also makes the shards recount the no-op's keys. */
#ifndef GRAMME_CORE_QUERIES_REMOTE_COPIES_H
#define GRAMME_CORE_QUERIES_REMOTE_COPIES_H

#include "base/list.h"
#include "base/pool.h"
#include "shared/alarm.h"
#include "shared/origin.h"

struct remote_copies {
    struct list waiters;
    struct pool pool;
    struct alarm next_poll;
    uint64_t polls;
    uint64_t open_poll[LIMIT_REGIONS]; /* its number, or 0 */
    struct instant poll_began[LIMIT_REGIONS];
    struct key_filter poll_recounts[LIMIT_REGIONS];
    /* When the last member of a region with that index left, or was declared dead. 0: never. */
    struct instant removed_at[LIMIT_REGIONS];
    struct instant lost_at[LIMIT_REGIONS];
};

void remote_copies_init(struct shard *shard);
void remote_copies_release(struct shard *shard);
/* The shard's ring has replaced `before`. */
void remote_copies_adopt(struct shard *shard, const struct ring *before);
/* Serves an OPERATION_WAIT (wire/operations/wait_message.h). */
void remote_copies_await(struct shard *shard, const struct operation *operation, const struct origin *origin);

#endif
