/* A relay gets a new deadline when its coordinator reports that it is still working (router.h), or asks to renew the
 * lease of a request that waits (coordinator/moving_queues.h). */
#ifndef GRAMME_CORE_ROUTING_RELAY_DEADLINES_H
#define GRAMME_CORE_ROUTING_RELAY_DEADLINES_H

#include "shared/origin.h"

void relay_on_lease_renewal(struct shard *shard, const struct source *source, struct view body);

#endif
