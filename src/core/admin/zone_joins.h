/* In a cluster with zones, joins can give an old member up to a third of its data in new partitions, before it may
 * delete any. While some member lacks that room, a new member takes partitions only from its own zone. */
#ifndef GRAMME_CORE_ADMIN_ZONE_JOINS_H
#define GRAMME_CORE_ADMIN_ZONE_JOINS_H

#include "ring/membership.h"

struct shard;

/* Sets `is_within_zone` in the joins that need it. */
void zone_joins_mark(const struct shard *shard, struct membership_event *events, size_t count);

#endif
