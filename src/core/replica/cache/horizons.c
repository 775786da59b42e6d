#include "replica/cache/horizons.h"

#include "base/mutant.h"
#include "replica/cache/cache_usage.h"
#include "shared/hash_tree.h"
#include "shared/shard_state.h"

static void raise_to(struct hybrid_time *time, struct hybrid_time least) {
    *time = hybrid_time_max(*time, least);
}

static struct keyspace_horizons *horizons_of_key(const struct horizons *horizons, struct view key) {
    return &horizons->keyspaces[keyspace_of_key(horizons->table, key) - horizons->table->keyspaces];
}

static struct hybrid_time *segments_of(struct horizons *horizons, struct partition_horizons *own) {
    if (own->segments == NULL) {
        own->segments = ARENA_ZEROED(&horizons->memory, struct hybrid_time, HASH_TREE_SEGMENTS);
    }
    return own->segments;
}

/* ---- reports ---- */

static struct horizon_report own_report(struct shard *shard) {
    const struct horizons *horizons = shard->horizons;
    struct buffer list = {0};
    for (size_t i = 0; i < horizons->table->count; i++) {
        horizon_list_add(&list, keyspace_prefix(&horizons->table->keyspaces[i]), horizons->keyspaces[i].greatest);
    }
    const struct horizon_report report = {horizons->greatest, arena_copy(&shard->scratch, buffer_view(&list))};
    buffer_release(&list);
    return report;
}

static void save(struct shard *shard) {
    struct storage *storage = &shard->options.storage;
    if (storage->remember_horizons != NULL) {
        const struct horizon_report report = own_report(shard);
        storage->remember_horizons(storage->self, report.greatest, report.list);
    }
}

/* A horizon that was stored without a list applies to all keys. */
static void load(const struct shard *shard, struct hybrid_time ret_times[LIMIT_KEYSPACES]) {
    const struct keyspace_table *table = shard->horizons->table;
    struct hybrid_time listed = {0};
    for (struct reader lists = reader_of(shard->options.horizon_lists); reader_left(&lists) > 0 && !lists.failed;) {
        horizon_report_apply((struct horizon_report){shard->options.horizon, read_sized(&lists)}, table, ret_times);
    }
    for (size_t i = 0; i < table->count; i++) {
        raise_to(&listed, ret_times[i]);
    }
    if (listed.value < shard->options.horizon.value) {
        horizon_report_apply((struct horizon_report){.greatest = shard->options.horizon}, table, ret_times);
    }
}

/* ---- keyspaces ---- */

static void allocate(struct shard *shard) {
    struct horizons *horizons = shard->horizons;
    const size_t bytes = ring_partition_count(shard->ring) * sizeof(struct partition_horizons);
    horizons->memory = (struct arena){0};
    horizons->table = shard->options.keyspaces;
    horizons->keyspaces = ARENA_ARRAY(&horizons->memory, struct keyspace_horizons, horizons->table->count);
    for (size_t i = 0; i < horizons->table->count; i++) {
        horizons->keyspaces[i] = (struct keyspace_horizons){.partitions = arena_take_zeroed(&horizons->memory, bytes)};
    }
}

void horizons_init(struct shard *shard) {
    struct horizons *horizons = shard->horizons;
    struct hybrid_time stored[LIMIT_KEYSPACES] = {{0}};
    allocate(shard);
    if (!MUTANT(RESTART_FORGETS_HORIZON)) {
        load(shard, stored);
    }
    for (size_t i = 0; i < horizons->table->count; i++) {
        horizons->keyspaces[i].greatest = stored[i];
        raise_to(&horizons->greatest, stored[i]);
        for (uint32_t index = 0; index < ring_partition_count(shard->ring); index++) {
            bool is_new = ring_phase(shard->ring) == RING_JOINT &&
                          !ring_is_owner(shard->ring, (struct partition){(uint16_t)index}, shard->self);
            horizons->keyspaces[i].partitions[index].least.value = is_new ? 0 : stored[i].value;
        }
    }
}

void horizons_release(struct shard *shard) {
    arena_release(&shard->horizons->memory);
}

static void inherit(struct shard *shard, struct keyspace_horizons *heir, const struct keyspace_horizons *from) {
    raise_to(&heir->greatest, from->greatest);
    raise_to(&heir->shared, from->shared);
    for (uint32_t index = 0; index < ring_partition_count(shard->ring); index++) {
        const struct partition_horizons *old = &from->partitions[index];
        raise_to(&heir->partitions[index].least, old->least);
        for (uint32_t segment = 0; old->segments != NULL && segment < HASH_TREE_SEGMENTS; segment++) {
            raise_to(&segments_of(shard->horizons, &heir->partitions[index])[segment], old->segments[segment]);
        }
    }
}

void horizons_follow_table(struct shard *shard) {
    struct horizons *horizons = shard->horizons;
    struct horizons old = *horizons;
    allocate(shard);
    for (size_t i = 0; i < horizons->table->count; i++) {
        const struct keyspace *heir = &horizons->table->keyspaces[i];
        for (size_t j = 0; j < old.table->count; j++) {
            const struct keyspace *from = &old.table->keyspaces[j];
            if (keyspace_of_name(old.table, keyspace_prefix(heir)) == from ||
                keyspace_of_name(horizons->table, keyspace_prefix(from)) == heir) {
                inherit(shard, &horizons->keyspaces[i], &old.keyspaces[j]);
            }
        }
    }
    arena_release(&old.memory);
}

/* ---- the rule ---- */

struct hybrid_time horizon_covering(const struct object *object) {
    return hybrid_time_max(object_greatest_time(object), object->lifetime.after);
}

struct hybrid_time horizons_at(const struct shard *shard, struct partition partition, struct view key) {
    const struct partition_horizons *own = &horizons_of_key(shard->horizons, key)->partitions[partition.value];
    return own->segments == NULL
               ? own->least
               : hybrid_time_max(own->least, own->segments[hash_tree_segment(hash64(key, shard->options.place_seed))]);
}

struct hybrid_time horizons_least(const struct shard *shard, struct partition partition, struct view key) {
    return horizons_of_key(shard->horizons, key)->partitions[partition.value].least;
}

struct hybrid_time horizons_shared(const struct shard *shard, struct view key) {
    return horizons_of_key(shard->horizons, key)->shared;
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

static void raise_greatest(struct shard *shard, struct keyspace_horizons *keyspace, struct hybrid_time horizon) {
    if (horizon.value > keyspace->greatest.value) {
        keyspace->greatest = horizon;
        raise_to(&shard->horizons->greatest, horizon);
        save(shard);
    }
}

void horizons_raise(struct shard *shard, struct partition partition, struct view key, struct hybrid_time horizon) {
    struct keyspace_horizons *keyspace = horizons_of_key(shard->horizons, key);
    struct hybrid_time *segments = segments_of(shard->horizons, &keyspace->partitions[partition.value]);
    raise_to(&segments[hash_tree_segment(hash64(key, shard->options.place_seed))], horizon);
    raise_greatest(shard, keyspace, horizon);
}

void horizons_notify(struct shard *shard, struct partition partition, struct view key, struct hybrid_time horizon) {
    struct buffer *outputs[REPLICA_OUTPUTS_MAX];
    for (uint32_t count = cache_replica_outputs(shard, partition, CACHE_ALL_REGIONS, outputs); count > 0; count--) {
        message_encode_evicted(outputs[count - 1], &(struct message_evicted){horizon, key});
    }
}

/* ---- between replicas ---- */

void horizons_hear(struct shard *shard, struct horizon_report report) {
    struct horizons *horizons = shard->horizons;
    struct hybrid_time times[LIMIT_KEYSPACES] = {{0}};
    horizon_report_apply(report, horizons->table, times);
    raise_to(&horizons->shared, report.greatest);
    for (size_t i = 0; i < horizons->table->count; i++) {
        raise_to(&horizons->keyspaces[i].shared, times[i]);
    }
}

struct horizon_report horizons_share(struct shard *shard) {
    if (shard->horizons->greatest.value == 0) {
        return (struct horizon_report){0};
    }
    const struct horizon_report report = own_report(shard);
    horizons_hear(shard, report);
    return report;
}

void horizons_adopt(struct shard *shard, struct partition partition, struct horizon_report report) {
    struct horizons *horizons = shard->horizons;
    struct hybrid_time times[LIMIT_KEYSPACES] = {{0}};
    horizon_report_apply(report, horizons->table, times);
    horizons->adoptions[partition.value] += report.greatest.value != 0 ? 1 : 0;
    for (size_t i = 0; i < horizons->table->count; i++) {
        raise_to(&horizons->keyspaces[i].partitions[partition.value].least, times[i]);
        raise_greatest(shard, &horizons->keyspaces[i], times[i]);
    }
}

void horizons_clear(struct shard *shard, struct partition partition) {
    for (size_t i = 0; i < shard->horizons->table->count; i++) {
        struct partition_horizons *own = &shard->horizons->keyspaces[i].partitions[partition.value];
        own->least.value = 0;
        if (own->segments != NULL) {
            memset(own->segments, 0, HASH_TREE_SEGMENTS * sizeof(*own->segments));
        }
    }
}
