/* Delays the reply to a push until the BLMOVE and BRPOPLPUSH clients that the push woke have finished their moves. In
 * Redis a client that pushes an item finds it in the destination list afterwards, and this gives the same result.
 *
 *      a push wakes movers --> COLLECTING --next timer run--> WAITING --last mover done, or time limit--> replies sent
 *
 * Every client that such a push wakes counts as a mover, because one that has disconnected passes its turn on. A mover
 * runs at its client's node. It reports that it is done with an OPERATION_WAIT_FOR_ITEM of no duration, or by sleeping
 * again. A mover's own push waits only for movers that were woken after it, so movers that push to each other cannot
 * deadlock. The write is complete before its reply is held: a mover that is slow or gone costs time, and nothing else.
 */
#ifndef GRAMME_CORE_QUEUES_HELD_REPLIES_H
#define GRAMME_CORE_QUEUES_HELD_REPLIES_H

#include "base/map.h"
#include "base/pool.h"
#include "shared/origin.h"

enum { HELD_REPLY_MS_MAX = 250 };

struct held_replies {
    struct map groups; /* by the hash of their key */
    struct pool pool;
};

void held_replies_init(struct held_replies *held);
void held_replies_release(struct held_replies *held);

/* Takes over answering `origin` if the operation may have pushed to a key with a sleeping or active mover. `begun` is
 * when the operation arrived: a reply is never held close to its deadline. False: the caller answers. */
bool held_replies_take(struct shard *shard, const struct operation *operation, struct instant begun, bool wakes_mover,
                       const struct origin *origin, const struct result *result);
/* `waiter` is that of the mover's OPERATION_WAIT_FOR_ITEM. True: a reply now waits for its report. */
bool held_replies_mover_woken(struct shard *shard, struct view key, int64_t waiter, const struct origin *origin);
/* The mover's wait has timed out, so it tries the key and then waits again. A push in between waits for it too. */
void held_replies_mover_retries(struct shard *shard, struct view key, int64_t waiter, const struct origin *origin);
void held_replies_mover_done(struct shard *shard, struct view key, int64_t waiter, const struct origin *origin);
/* The key has another leader, so no mover will report here. */
void held_replies_forget_movers(struct shard *shard, struct view key);

#endif
