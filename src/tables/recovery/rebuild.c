#include "tables/recovery/rebuild.h"

#include "ring/regional_key.h"
#include "tables/layout.h"
#include "tables/streams/streams.h"

uint64_t catalogue_lost_ms(const struct shard *core, struct view region) {
    return region.size > 0 ? core_region_lost_ms(core, region) : core_majority_lost_ms(core);
}

uint64_t key_lost_ms(const struct shard *core, struct view key) {
    const struct view region = regional_key_region(key);
    return region.size > 0 ? core_region_lost_ms(core, region)
                           : core_partition_lost_ms(core, ring_partition_of_key(core_cluster(core).ring, key));
}

uint64_t table_first_version(const struct shard *core, struct view name) {
    return first_version_after_loss(catalogue_lost_ms(core, region_of_name(name)));
}

bool table_predates_loss_of(const struct shard *core, const struct table *table, struct view key) {
    return loss_ms_of_version(table->version) < key_lost_ms(core, key);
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
    const struct view region = region_of_name(table->name);
    if (loss_ms_of_version(table->version) >= catalogue_lost_ms(core, region) || table->is_deleting) {
        return false;
    }
    /* An unfinished snapshot or rebuild also depends on buckets that are not in its directory. */
    if (!table_is_complete(table) || table_follows_loss(table)) {
        return true;
    }
    struct arena keys = {0};
    bool is_affected = table_predates_loss_of(core, table, catalogue_key(region, &keys));
    if (table->plan.id != 0) {
        is_affected |= table_predates_loss_of(core, table,
                                              child_key(table, &table->indexes[table->plan_index], table->plan, &keys));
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
    table->version = table_first_version(core, table->name);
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
        stream_begin(table, table->stream.view, loss_ms_of_version(table->version), core_moment(core).wall.ms, arena);
    }
}
