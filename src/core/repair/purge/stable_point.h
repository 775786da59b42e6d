/* What a collection part forgets once all replicas have proved that it did not change while two garbage-collection
 * epochs passed (orset/upkeep.h). The reaper runs the proof. */
#ifndef GRAMME_CORE_REPAIR_PURGE_STABLE_POINT_H
#define GRAMME_CORE_REPAIR_PURGE_STABLE_POINT_H

#include "orset/ttl/ttl_claims.h"
#include "replica/replica.h"

/* What the replicas compare: the object, and what it would become. */
struct digest stable_point_claim(struct shard *shard, struct view key, const struct copy *copy);
/* Returns false if there is nothing to forget. The result may have no part, if that was empty. */
bool stable_point_forget(struct shard *shard, struct partition partition, struct view key, const struct copy *copy,
                         struct object *ret_object);

/* Expired elements have a proof of their own, which a busy collection passes too: only the time before which it hides
 * its elements must hold. This returns the TTL whose cutoff is that time, or zeros. */
struct ttl stable_point_ended_ttl(struct shard *shard, const struct object *object);
bool stable_point_drop_expired(struct shard *shard, struct partition partition, struct view key,
                               const struct copy *copy, struct wall_time cutoff);

#endif
