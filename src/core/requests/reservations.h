/* Items that are being moved from one list to another (LMOVE), or to a client (BLPOP): they lie in the old list until
 * they are taken from it, and until that is written nobody else is given them. Kept in this shard's memory alone, and
 * for a moment: if the node ends, or whoever moves them, they are given away again. So an item may be moved twice, and
 * is never lost. */
#ifndef GRAMME_CORE_REQUESTS_RESERVATIONS_H
#define GRAMME_CORE_REQUESTS_RESERVATIONS_H

#include "base/blobs.h"
#include "base/map.h"
#include "base/pool.h"
#include "base/arena.h"

struct shard;

enum { RESERVATION_MS = 10 * 1000 };

struct reservations {
    struct map map; /* by hash of key */
    struct pool pool;
};

void reservations_init(struct shard *shard);
void reservations_release(struct shard *shard);
void reservations_add(struct shard *shard, struct view key, struct view name);
void reservations_remove(struct shard *shard, struct view key, struct view name);
/* Those whose time is over go, though nobody asks for their key again. */
void reservations_beat(struct shard *shard);
/* Those of the key, in scratch memory. */
size_t reservations_of(struct shard *shard, struct view key, const struct view **ret_names);

#endif
