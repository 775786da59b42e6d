/* A key's version is a hash of everything that reads of it depend on, apart from the time. Replicas with the same data
 * have the same version. Purging a tombstone or pruning a version vector does not change it. */
#ifndef GRAMME_CORE_REPLICA_KEY_VERSION_H
#define GRAMME_CORE_REPLICA_KEY_VERSION_H

#include "version/object.h"
#include "wire/events/tracking_message.h"

struct shard;

/* 0 for a key that is absent or deleted. `flushed_until` is the flush timestamp of the key's database. */
uint64_t key_version(const struct object *object, struct hybrid_time flushed_until);

/* Describes a read of the object at `now`, without the key's name. */
struct key_access key_access_of(const struct object *object, struct hybrid_time flushed_until, struct wall_time now,
                                struct arena *arena);
/* Describes a read of this replica's encoded object, in front of the result's context. Returns scratch memory. */
struct view key_access_prepend(struct shard *shard, struct view key, struct view object_bytes, struct view context);

#endif
