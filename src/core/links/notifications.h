/* Carries keyspace events from the shard that raises them to every subscriber (docs/internals/notifications.md).
 *
 *     CLUSTER --> a gateway in each other region --> REGION --> its other nodes --> NODE --> their other shards
 *
 * A shard that has events with one scope also serves all narrower scopes. Nothing is stored or sent again.
 *
 * Invariants:
 * - An event reaches each shard at most once, and crosses to each other region at most once.
 * - The events of one shard keep their order, because each shard uses one peer channel to each node. */
#ifndef GRAMME_CORE_LINKS_NOTIFICATIONS_H
#define GRAMME_CORE_LINKS_NOTIFICATIONS_H

#include "base/figure.h"
#include "shared/origin.h"

struct shard;

struct notifications {
    uint64_t raised;
    uint64_t dropped; /* messages, once for each node or region that did not get one */
};

void notifications_publish(struct shard *shard, struct view records);
/* Has the partition's coordinator publish the events, after it has received what this shard has sent it so far. */
void notifications_publish_at_coordinator(struct shard *shard, struct partition partition, struct view records);
/* For what happens in each region by itself: expiry and eviction. */
void notifications_publish_in_region(struct shard *shard, enum key_event event, struct view key);
/* MESSAGE_EVENTS. */
void notifications_receive(struct shard *shard, const struct source *source, struct view body);

void notifications_figures(const struct shard *shard, const struct figure_list *list);

#endif
