#include "replica/horizons.h"

#include "base/mutant.h"
#include "links/lane.h"
#include "replica/cache_usage.h"
#include "shared/hash_tree.h"
#include "shared/shard_state.h"
#include "wire/eviction_message.h"

void horizons_init(struct shard *shard) {
    struct horizons *horizons = shard->horizons;
    uint32_t partitions = ring_partition_count(shard->ring);
    horizons->greatest = MUTANT(RESTART_FORGETS_HORIZON) ? (struct hybrid_time){0} : shard->options.horizon;
    horizons->partitions = ARENA_ARRAY(&shard->permanent, struct partition_horizons, partitions);
    for (uint32_t index = 0; index < partitions; index++) {
        bool is_new = ring_phase(shard->ring) == RING_JOINT &&
                      !ring_is_owner(shard->ring, (struct partition){(uint16_t)index}, shard->self);
        horizons->partitions[index] = (struct partition_horizons){.least = {is_new ? 0 : horizons->greatest.value}};
    }
}

/* ---- the rule ---- */

struct hybrid_time horizon_covering(const struct object *object) {
    return hybrid_time_max(object_greatest_time(object), object->lifetime.after);
}

struct hybrid_time horizons_at(const struct shard *shard, struct partition partition, struct view key) {
    const struct partition_horizons *own = &shard->horizons->partitions[partition.value];
    return own->segments == NULL
               ? own->least
               : hybrid_time_max(own->least, own->segments[hash_tree_segment(hash64(key, shard->options.place_seed))]);
}

/* A write of a string sends the whole value, so it is complete even at a replica that has just evicted the key. The
 * PERSIST of a collection or a counter would not be. */
static bool is_expiring_string(const struct object *object) {
    for (uint32_t i = 0; i < object->value_count; i++) {
        const struct value *value = &object->values[i];
        if (value->type != VALUE_TOMBSTONE && (value->type != VALUE_STRING || value->expiry.at.ms == 0)) {
            return false;
        }
    }
    return object->collection == NULL;
}

struct lifetime lifetime_after(const struct keyspace *keyspace, const struct object *object,
                               struct hybrid_time horizon) {
    struct lifetime lifetime = {object->lifetime.born, hybrid_time_max(object->lifetime.after, horizon)};
    if (!keyspace_is_cache(keyspace)) {
        return object->lifetime;
    }
    if (policy_is_volatile(keyspace->policy) && !is_expiring_string(object) && !MUTANT(VOLATILE_EVICTS_ALL)) {
        lifetime.born.value = 0;
    }
    return lifetime;
}

/* ---- evicting ---- */

static void raise_greatest(struct shard *shard, struct hybrid_time horizon) {
    struct storage *storage = &shard->options.storage;
    if (horizon.value > shard->horizons->greatest.value) {
        shard->horizons->greatest = horizon;
        if (storage->remember_horizon != NULL) {
            storage->remember_horizon(storage->self, horizon);
        }
    }
}

void horizons_raise(struct shard *shard, struct partition partition, struct view key, struct hybrid_time horizon) {
    struct partition_horizons *own = &shard->horizons->partitions[partition.value];
    if (own->segments == NULL) {
        own->segments = ARENA_ARRAY(&shard->permanent, struct hybrid_time, HASH_TREE_SEGMENTS);
        memset(own->segments, 0, HASH_TREE_SEGMENTS * sizeof(*own->segments));
    }
    struct hybrid_time *segment = &own->segments[hash_tree_segment(hash64(key, shard->options.place_seed))];
    *segment = hybrid_time_max(*segment, horizon);
    raise_greatest(shard, horizon);
}

void horizons_notify(struct shard *shard, struct partition partition, struct view key, struct hybrid_time horizon) {
    struct buffer *outputs[REPLICA_OUTPUTS_MAX];
    for (uint32_t count = cache_replica_outputs(shard, partition, CACHE_ALL_REGIONS, outputs); count > 0; count--) {
        message_encode_evicted(outputs[count - 1], &(struct message_evicted){horizon, key});
    }
}

/* ---- between replicas ---- */

void horizons_hear(struct shard *shard, struct hybrid_time horizon) {
    shard->horizons->shared = hybrid_time_max(shard->horizons->shared, horizon);
}

struct hybrid_time horizons_share(struct shard *shard, struct member_index peer) {
    horizons_hear(shard, shard->horizons->greatest);
    return peer_of(shard, peer)->version >= PROTOCOL_WITH_EVICTION ? shard->horizons->greatest
                                                                   : (struct hybrid_time){0};
}

void horizons_adopt(struct shard *shard, struct partition partition, struct hybrid_time horizon) {
    struct partition_horizons *own = &shard->horizons->partitions[partition.value];
    own->least = hybrid_time_max(own->least, horizon);
    raise_greatest(shard, horizon);
}

void horizons_clear(struct shard *shard, struct partition partition) {
    struct partition_horizons *own = &shard->horizons->partitions[partition.value];
    own->least.value = 0;
    if (own->segments != NULL) {
        memset(own->segments, 0, HASH_TREE_SEGMENTS * sizeof(*own->segments));
    }
}
