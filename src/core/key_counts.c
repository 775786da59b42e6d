/* Counts a shard's keys without a scan. */
#include "core/key_counts.h"

#include "core/api.h"
#include "eviction/eviction.h"
#include "links/lane.h"
#include "replica/due.h"
#include "replica/replica.h"
#include "replica/sync/trees.h"
#include "shared/hash_tree.h"
#include "shared/shard_state.h"

static void add_counts(struct key_counts *counts, const struct shard *shard, struct partition partition) {
    const struct hash_tree *tree = trees_known(shard, partition);
    uint64_t now_ms = shard_wall(shard).ms;
    for (uint8_t database = 0; database < (uint8_t)DATABASE_COUNT; database++) {
        struct key_count count = tree->counts[database];
        if (count.expiring > 0) {
            struct key_count expired = trees_expired_keys(shard, partition, database);
            key_count_add(&count, (struct key_count){-expired.keys, -expired.expiring, -expired.expires_at_ms});
        }
        uint64_t left_ms =
            count.expires_at_ms - count.expiring * now_ms; /* below 0: some have expired, and lie there */
        counts->keys[database] += count.keys;
        counts->expiring[database] += count.expiring;
        counts->left_ms[database] += left_ms <= INT64_MAX ? left_ms : 0;
    }
}

void core_count_keys(const struct shard *shard, struct key_counts *ret_counts) {
    uint32_t partitions = ring_partition_count(shard->ring);
    memset(ret_counts, 0, sizeof(*ret_counts));
    ret_counts->expired = shard->due->expired;
    ret_counts->evicted = shard->eviction->evicted;
    ret_counts->budgeted_bytes = shard->cache_index->budgets[0].used_bytes;
    for (uint32_t index = 0; index < partitions; index++) {
        struct partition partition = {(uint16_t)index};
        const struct hash_tree *tree = trees_known(shard, partition);
        if (tree != NULL && lanes_is_primary(shard, partition)) {
            add_counts(ret_counts, shard, partition);
        }
    }
}

struct held_keys held_keys_count(const struct shard *shard) {
    const struct keyspace *standard = &shard->options.keyspaces->keyspaces[0];
    struct key_counts counts = {0};
    struct held_keys held = {0};
    for (uint32_t index = 0; index < ring_partition_count(shard->ring); index++) {
        const struct partition partition = {(uint16_t)index};
        if (replica_role(shard, partition) == ROLE_HOLDER && trees_known(shard, partition) != NULL &&
            replica_is_informed(shard, standard, partition)) {
            add_counts(&counts, shard, partition);
            held.partitions++;
        }
    }
    for (size_t database = 0; database < DATABASE_COUNT; database++) {
        held.keys += counts.keys[database];
    }
    return held;
}
