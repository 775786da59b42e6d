#include "sim/checkers/summary_check.h"

#include "replica/due.h"
#include "replica/sync/trees.h"
#include "shared/cleanup.h"
#include "shared/floor.h"
#include "shared/shard_state.h"
#include "sim/checkers/final.h"
#include "store/summary_log.h"

void summary_disturb_log(struct node *node) {
    struct buffer *log = memory_leaf_summary_log(node->leaf);
    uint64_t draw = node->run >> 8;
    if (draw % 8 == 0) {
        buffer_truncate(log, draw / 8 % (buffer_size(log) + 1));
    }
    if (draw % 2 == 0) {
        summary_log_compact(log);
    }
}

static struct shard *shard_of(struct node *node, struct partition partition) {
    return node->shards[partition_shard(partition, node->shard_count)].shard;
}

/* The trees need no check here: a scrub that finds a wrong one is reported. */
static void check_object(void *self, struct node *node, bool is_hint, struct view key, const struct object *object) {
    const char **problem = (const char **)self;
    struct partition partition = ring_partition_of_key(node->cluster->ring, key);
    struct shard *shard = shard_of(node, partition);
    const struct due_partition *due = &shard->due->partitions[partition.value];
    struct key_life life = object_life(object);
    if (is_hint || trees_known(shard, partition) == NULL) {
        return;
    }
    if (object->collection != NULL && (object->collection->flags & PART_IS_UNTIDY) != 0 &&
        !cleanup_is_pending(shard, partition)) {
        *problem = "has forgotten an untidy collection";
    }
    if (!due->is_first) {
        return;
    }
    struct due_time time = due->segments[hash_tree_segment(trees_place(shard, key))];
    /* A flushed tombstone is left to the flush's sweep, which the end of the run checks. */
    struct object unflushed;
    if (!life.is_key && !object_is_absent(object) && time.at_ms == 0 && floor_leaves(shard, key, object, &unflushed)) {
        *problem = "has forgotten a tombstone";
    } else if (life.expires_at_ms != 0 && (time.expiry_ms == 0 || time.expiry_ms > life.expires_at_ms)) {
        *problem = "has forgotten an expiry";
    }
}

const char *summary_check_start(struct node *node) {
    const char *problem = NULL;
    final_each_object(node, &node->cluster->world->scratch, check_object, (void *)&problem);
    return problem;
}

static void count_if_expired(void *self, struct node *node, bool is_hint, struct view key,
                             const struct object *object) {
    uint32_t *counts = self;
    struct partition partition = ring_partition_of_key(node->cluster->ring, key);
    uint64_t expires_at_ms = object_life(object).expires_at_ms;
    if (!is_hint && expires_at_ms != 0 &&
        expires_at_ms <= shard_of(node, partition)->due->partitions[partition.value].counted_ms) {
        counts[partition.value]++;
    }
}

const char *summary_check_expired_counts(struct node *node) {
    struct arena *arena = &node->cluster->world->scratch;
    uint32_t partitions = ring_partition_count(node->cluster->ring);
    uint32_t *counts = ARENA_ARRAY(arena, uint32_t, partitions);
    memset(counts, 0, partitions * sizeof(*counts));
    final_each_object(node, arena, count_if_expired, counts);
    for (uint32_t index = 0; index < partitions; index++) {
        const struct due *due = shard_of(node, (struct partition){(uint16_t)index})->due;
        const struct due_pass *pass = &due->passes[DUE_REAPER];
        for (uint32_t database = 0; due->partitions[index].is_first && database < DATABASE_COUNT; database++) {
            counts[index] -= due->partitions[index].expired[database].keys;
        }
        /* A stop can come between an ingestion and the counting of its keys. */
        const bool is_ingesting = shard_of(node, (struct partition){(uint16_t)index})->trees->suspensions[index] > 0;
        if (counts[index] != 0 && !is_ingesting && (pass->counting_ms == 0 || pass->partition.value != index)) {
            return "has miscounted its expired keys";
        }
    }
    return NULL;
}

static void count_if_unflushed(void *self, struct node *node, bool is_hint, struct view key,
                               const struct object *object) {
    uint32_t *counts = self;
    const struct partition partition = ring_partition_of_key(node->cluster->ring, key);
    struct object left;
    if (!is_hint && !key_is_internal(key) && floor_leaves(shard_of(node, partition), key, object, &left)) {
        counts[partition.value * DATABASE_COUNT + database_of_key(key)] += object_is_key(&left) ? 1 : 0;
    }
}

const char *summary_check_unflushed_counts(struct node *node) {
    struct arena *arena = &node->cluster->world->scratch;
    const size_t cells = (size_t)ring_partition_count(node->cluster->ring) * DATABASE_COUNT;
    uint32_t *counts = ARENA_ZEROED(arena, uint32_t, cells);
    final_each_object(node, arena, count_if_unflushed, counts);
    for (size_t i = 0; i < cells; i++) {
        const struct partition partition = {(uint16_t)(i / DATABASE_COUNT)};
        const struct shard *shard = shard_of(node, partition);
        struct unflushed_keys count;
        const bool is_known = trees_count_unflushed(shard, partition, (uint8_t)(i % DATABASE_COUNT), &count);
        const bool is_ingesting = shard->trees->suspensions[partition.value] > 0;
        if (floor_is_mixed(&shard->floor) && is_known && count.keys != counts[i] && !is_ingesting) {
            return "has miscounted the keys that a flush has left";
        }
    }
    return NULL;
}
