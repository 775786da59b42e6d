/* A replica that forwards a request to its partition's leader can confirm the leader's term itself, if the two are a
 * majority. The leader then answers a read at once, and names its term. If this replica has promised no greater term
 * when that answer arrives, none had been elected when the answer was computed. That saves a round trip. */
#ifndef GRAMME_CORE_ROUTING_CONFIRMING_H
#define GRAMME_CORE_ROUTING_CONFIRMING_H

#include "routing/relay_state.h"

struct peer;

bool confirming_is_offered(const struct shard *shard, const struct relay *relay);
/* Takes the result of an open try at that peer. Returns false if it must not be used. The relay has then started over
 * without the offer, and may have been freed. */
bool confirming_accepts(struct shard *shard, struct relay *relay, const struct peer *leader, struct result *result);

#endif
