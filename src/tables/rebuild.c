#include "tables/rebuild.h"

#include "base/numbers.h"
#include "tables/directory.h"

uint64_t table_first_version(const struct shard *core) {
    return (core_majority_lost_ms(core) << VERSION_COUNTER_BITS) + 1;
}

uint64_t table_rebuild_version(const struct shard *core) {
    return core_majority_lost_ms(core) > 0 ? table_first_version(core) : 0;
}

bool table_needs_rebuild(const struct shard *core, const struct table *table) {
    return table->version < table_rebuild_version(core) && !table->is_deleting;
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
