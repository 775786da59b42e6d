#include "tables/rebuild.h"

#include "base/numbers.h"
#include "tables/layout.h"

uint64_t table_first_version(const struct shard *core) {
    return (core_majority_lost_ms(core) << VERSION_COUNTER_BITS) + 1;
}

bool table_predates_loss_of(const struct shard *core, const struct table *table, struct view key) {
    const struct partition partition = ring_partition_of_key(core_cluster(core).ring, key);
    return loss_ms_of_version(table->version) < core_partition_lost_ms(core, partition);
}

static bool has_lost_bucket(const struct shard *core, const struct table *table, const struct table_index *index,
                            struct arena *arena) {
    for (uint32_t bucket = 0; index->kind != INDEX_LOCAL && bucket < directory_count(table, index); bucket++) {
        if (table_predates_loss_of(core, table, bucket_key(table, index, bucket, arena))) {
            return true;
        }
    }
    return false;
}

bool table_needs_rebuild(const struct shard *core, const struct table *table) {
    if (loss_ms_of_version(table->version) >= core_majority_lost_ms(core) || table->is_deleting) {
        return false;
    }
    /* An unfinished snapshot or rebuild also depends on buckets that are not in its directory. */
    if (!table_is_complete(table) || table_follows_loss(table)) {
        return true;
    }
    struct arena keys = {0};
    bool is_affected = table_predates_loss_of(core, table, catalogue_key(&keys));
    if (table->plan.id != 0) {
        is_affected |=
            table_predates_loss_of(core, table, child_key(&table->indexes[table->plan_index], table->plan, &keys));
    }
    for (uint32_t i = 0; !is_affected && i < table->index_count; i++) {
        is_affected = has_lost_bucket(core, table, &table->indexes[i], &keys);
    }
    arena_release(&keys);
    return is_affected;
}

/* The lowest bits of an id choose the slots, and those of the table's own buckets have been spared. */
void table_place_index(const struct shard *core, const struct table *table, struct table_index *index,
                       struct arena *arena) {
    if (has_lost_bucket(core, table, index, arena)) {
        index->id = index->id / SLOT_COUNT * SLOT_COUNT + table_primary(table)->id % SLOT_COUNT;
    }
}

/* A planned child is retired with the other buckets of its index. */
static struct view retire_splits(struct table *table, struct table_index index, struct arena *arena) {
    if (table->plan.id != 0 && table->indexes[table->plan_index].id == index.id) {
        (void)directory_add(table, &index, table->plan, arena);
        table->plan = (struct split){0};
        table->plan_index = 0;
    }
    return index.splits;
}

void table_begin_rebuild(struct shard *core, struct table *table, struct arena *arena) {
    struct buffer retired = {0};
    struct buffer retired_splits = {0};
    write_bytes(&retired, table->retired_ids);
    write_bytes(&retired_splits, table->retired_splits);
    table->version = table_first_version(core);
    for (struct table_index *index = table->indexes; index < table->indexes + table->index_count; index++) {
        if (index_is_live_global(index)) {
            write_u64(&retired, index->id);
            write_sized(&retired_splits, retire_splits(table, *index, arena));
            index->previous_id = index_is_building(table, index) ? index->previous_id : index->id;
            index->id = core_random(core) >> 1;
            index->added_in = table->rebuilt_in = table->version;
        }
    }
    table->retired_ids = arena_adopt(arena, &retired);
    table->retired_splits = arena_adopt(arena, &retired_splits);
    if (table->ttl_attribute.size > 0) {
        table->rebuilt_in = table->version;
    }
    if (table->stream.is_enabled) {
        table->stream.began_ms = max_u64(table->stream.began_ms + 1, loss_ms_of_version(table->version));
    }
}
