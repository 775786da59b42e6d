/* A message for all nodes of another region crosses to it once. The *gateway* there passes it on. */
#ifndef GRAMME_CORE_LINKS_GATEWAY_H
#define GRAMME_CORE_LINKS_GATEWAY_H

#include "ring/regions.h"

struct shard;

/* False for this node's own region, and for one that is unreachable. A shard keeps its gateway while that is reachable,
 * so that messages keep their order. */
bool gateway_find(struct shard *shard, struct region region, struct member_index *ret_gateway);

#endif
