#include "replica/horizons.h"

#include "base/mutant.h"
#include "replica/cache_index.h"
#include "replica/cache_usage.h"
#include "replica/collection_parts.h"
#include "replica/due.h"
#include "replica/trees.h"
#include "shared/shard_state.h"
#include "wire/eviction_message.h"

void horizons_init(struct shard *shard) {
    struct horizons *horizons = shard->horizons;
    uint32_t partitions = ring_partition_count(shard->ring);
    horizons->greatest = MUTANT(RESTART_FORGETS_HORIZON) ? (struct hybrid_time){0} : shard->options.horizon;
    horizons->partitions = ARENA_ARRAY(&shard->permanent, struct partition_horizons, partitions);
    for (uint32_t index = 0; index < partitions; index++) {
        bool is_new = replica_is_filling(shard, (struct partition){(uint16_t)index});
        horizons->partitions[index] = (struct partition_horizons){.least = {is_new ? 0 : horizons->greatest.value}};
    }
}

/* ---- the rule ---- */

struct hybrid_time horizon_covering(const struct object *object) {
    return hybrid_time_max(object_greatest_time(object), object->lifetime.after);
}

/* A keyspace that is no longer a cache can still have unpinned keys. A replica that has lost those must take them back.
 */
struct hybrid_time horizon_of_key(const struct shard *shard, struct partition partition, struct view key) {
    if (shard->horizons->greatest.value == 0 || replica_family(shard, partition) == STORAGE_HINTS) {
        return (struct hybrid_time){0};
    }
    const struct partition_horizons *own = &shard->horizons->partitions[partition.value];
    const struct keyspace *keyspace = keyspace_of_key(shard->options.keyspaces, key);
    if (!keyspace_is_cache(keyspace) && !replica_is_informed(shard, keyspace, partition)) {
        return (struct hybrid_time){0};
    }
    return own->segments == NULL
               ? own->least
               : hybrid_time_max(own->least, own->segments[hash_tree_segment(trees_place(shard, key))]);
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
        return lifetime_is_over(lifetime) ? lifetime : object->lifetime;
    }
    if (policy_is_volatile(keyspace->policy) && !is_expiring_string(object) && !MUTANT(VOLATILE_EVICTS_ALL)) {
        lifetime.born.value = 0;
    }
    return lifetime;
}

struct lifetime horizons_judge(const struct shard *shard, struct partition partition, struct view key,
                               const struct copy *copy, const struct object *object) {
    bool is_new = copy->stored.size == 0 || object_is_absent(&copy->object);
    return lifetime_after(keyspace_of_key(shard->options.keyspaces, key), object,
                          is_new ? horizon_of_key(shard, partition, key) : (struct hybrid_time){0});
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

static void raise_segment(struct shard *shard, struct partition partition, struct view key,
                          struct hybrid_time horizon) {
    struct partition_horizons *own = &shard->horizons->partitions[partition.value];
    if (own->segments == NULL) {
        own->segments = ARENA_ARRAY(&shard->permanent, struct hybrid_time, HASH_TREE_SEGMENTS);
        memset(own->segments, 0, HASH_TREE_SEGMENTS * sizeof(*own->segments));
    }
    struct hybrid_time *segment = &own->segments[hash_tree_segment(trees_place(shard, key))];
    *segment = hybrid_time_max(*segment, horizon);
    raise_greatest(shard, horizon);
}

enum storage_status horizons_evict(struct shard *shard, struct partition partition, struct view key,
                                   const struct copy *copy, struct hybrid_time horizon, enum durability durability,
                                   struct waiting_write *waiting) {
    struct storage *storage = &shard->options.storage;
    const struct tree_change change = {
        .before = copy->is_head ? copy->facts.entry : trees_entry(shard, key, copy->stored), .was = copy->was};
    if (!MUTANT(EVICT_WITHOUT_HORIZON)) {
        raise_segment(shard, partition, key, hybrid_time_max(horizon, horizon_covering(&copy->object)));
    }
    replica_forget_parsed(shard, key);
    enum storage_status status =
        storage->remove(storage->self, STORAGE_OBJECTS, partition, key, durability, (uint64_t)(uintptr_t)waiting);
    if (status == STORAGE_ERROR || copy->stored.size == 0) {
        return status;
    }
    due_replaced(shard, partition, change.was, change.is);
    trees_changed(shard, partition, key, &change);
    if (copy->object.collection != NULL &&
        !cache_index_delete_nodes(shard, partition, copy->object.collection->generation)) {
        collections_note_dropped(shard, partition, &copy->object);
    }
    cache_index_remove(shard, key);
    return status;
}

void horizons_notify(struct shard *shard, struct partition partition, struct view key, struct hybrid_time horizon) {
    struct buffer *outputs[REPLICA_OUTPUTS_MAX];
    for (uint32_t count = cache_replica_outputs(shard, partition, outputs); count > 0; count--) {
        message_encode_evicted(outputs[count - 1], &(struct message_evicted){horizon, key});
    }
}

bool horizons_evict_everywhere(struct shard *shard, struct partition partition, struct view key,
                               const struct copy *copy, struct hybrid_time horizon) {
    horizon = hybrid_time_max(horizon, horizon_covering(&copy->object));
    if (horizons_evict(shard, partition, key, copy, horizon, DURABILITY_NONE, NULL) == STORAGE_ERROR) {
        return false;
    }
    horizons_notify(shard, partition, key, horizon);
    return true;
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
