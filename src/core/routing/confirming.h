/* A replica that forwards a request to its partition's leader can confirm the leader's term itself, if the two are a
 * majority. The leader then answers a read at once, and names its term. If this replica has promised no greater term
 * when that answer arrives, none had been elected when the answer was computed. That saves a round trip. */
#ifndef GRAMME_CORE_ROUTING_CONFIRMING_H
#define GRAMME_CORE_ROUTING_CONFIRMING_H

#include "ring/ring.h"

struct peer;
struct shard;

/* `ring` is the one by which the request is forwarded. */
bool confirming_is_possible(const struct shard *shard, const struct ring *ring, struct partition partition);
/* Whether the answer of that leader may be used, which has named the counter of its term. */
bool confirming_accepts(const struct shard *shard, const struct ring *ring, struct partition partition,
                        const struct peer *leader, uint64_t term_counter);

#endif
