/* Items that were given to a client, or moved to another list, and may still lie in the old one.
 *
 * BLPOP gives its item also where the answer to `gramme.take` is lost (front/commands/pops.c). But that may have been
 * lost on its way there, or have met a node that was busy: then the item would be given to a second client when its
 * reservation ends (reservations.h). So the client's node asks again with each beat, until an owner says that the item
 * is gone, or the client's command gives it back, or the reservation is over. To take an item twice does no harm: no
 * other is ever given its position, and what LSET has put there has another digest. A copy of the list has both.
 *
 * Kept in this shard's memory alone. */
#ifndef GRAMME_CORE_REQUESTS_TAKES_H
#define GRAMME_CORE_REQUESTS_TAKES_H

#include "base/list.h"
#include "base/map.h"
#include "base/pool.h"
#include "shared/origin.h"

struct takes {
    struct map asked;    /* by id: those under way */
    struct list doubted; /* those that are asked again */
    struct pool pool;
};

void takes_init(struct shard *shard);
void takes_release(struct shard *shard);

/* Of each operation of the front, before it is routed. Where it takes an item, its origin is changed so that
 * takes_answered() gets the result. */
void takes_watch(struct shard *shard, const struct operation *operation, struct origin *origin);
void takes_answered(struct shard *shard, const struct origin *origin, const struct result *result);
void takes_beat(struct shard *shard);

#endif
