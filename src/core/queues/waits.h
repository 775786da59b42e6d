/* Those who wait until a collection holds something: BLPOP and its like, whose nodes ask the first owner in reach of
 * each key. That owner takes the pushes too, and wakes so many as there are new elements, the one first that has waited
 * longest. To be woken is no promise: who was faster may have taken it. Whoever is woken and waits no more has the next
 * one woken. A wait ends by itself after its time, and its client's node asks again, so a lost one costs a moment and
 * never an element. */
#ifndef GRAMME_CORE_QUEUES_WAITS_H
#define GRAMME_CORE_QUEUES_WAITS_H

#include "base/list.h"
#include "base/map.h"
#include "base/pool.h"
#include "base/view.h"
#include "queues/held_replies.h"

struct operation;
struct origin;
struct shard;

struct waits {
    struct map crowds; /* by hash of key */
    struct list woken; /* crowds; empty between steps */
    struct pool crowd_pool;
    struct pool wait_pool;
};

void waits_init(struct shard *shard);
void waits_release(struct shard *shard);
/* An OPERATION_WAIT_FOR_ITEM. */
void waits_begin(struct shard *shard, const struct operation *operation, const struct origin *origin);
/* Whether a client sleeps on the key in order to move an item (OPERATION_FOR_MOVE). */
bool waits_has_mover(const struct shard *shard, struct view key);
bool waits_has_any(const struct shard *shard, struct view key);
/* Wakes up to `count` clients for each question that the key was asked, and all clients of XREAD. */
void waits_wake(struct shard *shard, struct view key, uint32_t count);

#endif
