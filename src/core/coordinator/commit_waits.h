/* Makes reads wait for a write that other nodes may show already: a transaction that has locked the key, or an
 * optimistic write that has been proposed. A client could otherwise see one key of a transaction, and then miss
 * another.
 *
 * Only the key's coordinator knows of such a write, so a read at any other replica counts the coordinator among its R
 * copies. That takes no further message. A read at the coordinator waits in the queue of the key's lock, and another
 * replica's READ waits here.
 *
 * A read must not fail because of a long script or a stalled node, so both waits are limited. The limit only has to
 * exceed the time between the first and the last write of a commit, because a read that began earlier may miss them. */
#ifndef GRAMME_CORE_COORDINATOR_COMMIT_WAITS_H
#define GRAMME_CORE_COORDINATOR_COMMIT_WAITS_H

#include "coordinator/key_lock.h"

enum { COMMIT_WAIT_MS_MAX = 200, COMMIT_WAIT_DEADLINE_DIVISOR = 5 };

static inline bool commit_waits_are_on(const struct shard *shard) {
    return shard->options.ordering != ORDERING_PER_KEY;
}

static inline uint32_t commit_wait_ms(const struct shard *shard) {
    const uint32_t part_ms = shard->options.deadline_ms / COMMIT_WAIT_DEADLINE_DIVISOR;
    return part_ms < COMMIT_WAIT_MS_MAX ? part_ms : COMMIT_WAIT_MS_MAX;
}

/* When a read that begins to wait now stops waiting. */
static inline struct instant commit_wait_end(const struct shard *shard) {
    return instant_after_ms(shard_now(shard), commit_wait_ms(shard));
}

/* A read that has begun again gets only the rest of its first wait. */
static inline struct instant commit_wait_end_of(const struct shard *shard, const struct request *request) {
    if (!request->read.was_overtaken) {
        return commit_wait_end(shard);
    }
    return (struct instant){max_u64(shard_now(shard).ns, instant_after_ms(request->begun, commit_wait_ms(shard)).ns)};
}

/* Whether a read at this node must hear from that replica, which it prefers to all others. */
bool commit_waits_need(const struct shard *shard, const struct ring *ring, struct partition partition,
                       struct member_index replica);

/* Whether a read that is answered now may differ from what a transaction would see: the key has such a write, or a
 * blocked client has leased one of its items. The answer says so, and a COMPARE fails to confirm. */
bool commit_waits_key_is_held(const struct shard *shard, struct view key);

/* Whether a transaction has written this node's copy since the read began, and may not have ended. The read must then
 * begin again, or its client could see the write before the transaction has published its messages. */
bool commit_waits_was_overtaken(const struct shard *shard, const struct request *request);

/* Takes the message in place of replica/replica_answers.h. */
void commit_waits_on_read(struct shard *shard, const struct source *source, struct view body);
/* The lock's holder has ended, and the next one has not begun. */
void commit_waits_end(struct shard *shard, struct key_lock *lock);

#endif
