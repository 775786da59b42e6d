/* Gives the existing items of a table their rows in new global indexes, and their expiry rows. Each bucket of the table
 * stores how far it has been copied, so another shard can go on from there. The stages of a snapshot (snapshot.h) are
 * backfills too, of which the first two scan another table. */
#include "tables/jobs.h"

#include "base/load/memory_budget.h"
#include "tables/recovery/copy.h"
#include "tables/recovery/snapshot.h"
#include "tables/space.h"

/* Batches start small and grow, so that a backfill that is often interrupted still advances. */
enum {
    FIRST_BYTES_PER_BUCKET = 512,
    BATCH_GROWTH = 8,
    SMALL_BATCH_BYTES = 1024 * 1024,
    BATCHES_BYTES_MAX = 128 * 1024 * 1024
};

/* The targets are the buckets of each index in turn. Those of the primary index take the rows that stay with their
 * item. */
struct backfill {
    struct row_copy copy;
    const struct table *table;
    const struct table *scanned; /* the table itself, or its source */
    struct view first;           /* of the scanned rows */
    struct view end;             /* empty: that of the items in each bucket's range */
    struct bucket_state *states;
    bool is_merging;
    size_t first_targets[INDEXES_MAX];
};

/* The history of an item can begin in a bucket from which the item has moved. */
static void derive_item(struct row_copy *copy, size_t bucket, struct row row, struct arena *scratch) {
    const struct table *table = CONTAINER_OF(copy, struct backfill, copy)->table;
    if (table->origin.stage == SNAPSHOT_REWINDING) {
        row = history_undo_row(row, scratch);
        bucket = directory_find(table, table->indexes, row_hash(row.name)).bucket;
    }
    copy_add(copy, bucket, row);
}

static void derive_rows(struct row_copy *copy, size_t bucket, struct row row, struct arena *scratch) {
    const struct backfill *backfill = CONTAINER_OF(copy, struct backfill, copy);
    const struct table *table = backfill->table;
    const struct attribute item = item_of_row(row.value);
    const struct view expiry = copy->targets[bucket].key.size > 0 ? expiry_row_of_item(table, item, scratch) : VIEW("");
    if (expiry.size > 0) {
        copy_add(copy, bucket, (struct row){expiry, ROW_PRESENT});
    }
    for (size_t i = 1; i < table->index_count; i++) {
        const struct table_index *index = &table->indexes[i];
        const size_t first = backfill->first_targets[i];
        const bool needs_row =
            index->kind == INDEX_LOCAL
                ? !table_is_complete(table)
                : copy->targets[first].key.size > 0 && index->added_in > backfill->states[bucket].built_version;
        const struct view name = needs_row ? row_of_item(table, index, item, scratch) : VIEW("");
        if (name.size > 0 && index->kind == INDEX_LOCAL) {
            copy_add(copy, bucket, (struct row){name, row.value});
        } else if (name.size > 0) {
            copy_add(copy, first + bucket_of_item(table, index, item),
                     (struct row){name, item_in_index(table, index, item, scratch).bytes});
        }
    }
}

/* The expiry rows are complete if an index is the only unfinished change that needs rows. */
static bool needs_expiry_rows(const struct table *table) {
    const uint64_t added_in = table->indexes[table->index_count - 1].added_in;
    return table->ttl_attribute.size > 0 && (added_in != table->rebuilt_in || added_in != table->finished_version + 1);
}

/* Local indexes come before global ones. */
static bool takes_rows(const struct table *table, const struct table_index *index) {
    if (index->kind != INDEX_PRIMARY) {
        return !table_needs_source(table) && index_is_live_global(index) && index_is_building(table, index);
    }
    const bool has_local_index = table->index_count > 1 && table->indexes[1].kind == INDEX_LOCAL;
    return table_is_complete(table) ? needs_expiry_rows(table) : table_needs_source(table) || has_local_index;
}

/* Returns whether there are any. The change that needed rows may have been undone. */
static bool set_targets(struct backfill *backfill) {
    static const enum copy_pass passes[] = {[SNAPSHOT_REWINDING] = COPY_PASS_UNDO,
                                            [SNAPSHOT_INDEXING] = COPY_PASS_LAST};
    struct row_copy *copy = &backfill->copy;
    const struct table *table = backfill->table;
    bool has_targets = false;
    for (const struct table_index *index = table->indexes; index < table->indexes + table->index_count; index++) {
        const bool is_primary = index->kind == INDEX_PRIMARY;
        const bool is_used = takes_rows(table, index);
        backfill->first_targets[index - table->indexes] = copy->target_count;
        for (uint32_t bucket = 0; bucket < directory_count(table, index); bucket++) {
            copy->targets = arena_grow(copy->task->arena, copy->targets, copy->target_count, sizeof(*copy->targets));
            copy->targets[copy->target_count++] =
                (struct copy_target){.key = is_used ? bucket_key(table, index, bucket, copy->task->arena) : VIEW(""),
                                     .takes_stale_rows = is_primary && table_is_complete(table),
                                     .stages = is_used && !is_primary,
                                     .yields = !is_primary || !table_is_complete(table),
                                     .pass = is_primary ? passes[table->origin.stage] : COPY_PASS_FIRST};
        }
        has_targets = has_targets || is_used;
    }
    return has_targets;
}

static bool is_built(const struct backfill *backfill) {
    if (backfill->is_merging) {
        return copy_has_merged(&backfill->copy);
    }
    for (uint32_t bucket = 0; bucket < table_buckets(backfill->table); bucket++) {
        if (backfill->states[bucket].built_version < backfill->table->rebuilt_in) {
            return false;
        }
    }
    return true;
}

/* Copies one batch, and records that in the buckets. */
static bool advance(struct backfill *backfill, bool has_targets) {
    struct row_copy *copy = &backfill->copy;
    struct arena *arena = copy->task->arena;
    const struct table *table = backfill->table;
    const struct table_index *primary = table_primary(backfill->scanned);
    struct upkeep_request *requests = ARENA_ARRAY(arena, struct upkeep_request, table_buckets(table));
    copy->sources = ARENA_ARRAY(arena, struct copy_source, table_buckets(table));
    for (uint32_t bucket = 0; bucket < table_buckets(table); bucket++) {
        const struct bucket_state *state = &backfill->states[bucket];
        const struct view first = state->built_until.size > 0 ? state->built_until : backfill->first;
        const struct view end =
            backfill->end.size > 0
                ? backfill->end
                : row_prefix_of_hash(primary, directory_range(table, table_primary(table), bucket).end, arena);
        const bool is_left = has_targets && state->built_version < table->rebuilt_in && view_compare(first, end) < 0;
        copy->sources[bucket] = (struct copy_source){bucket_key(backfill->scanned, primary, bucket, arena),
                                                     is_left ? first : VIEW(""), end};
    }
    if (!copy_batch(copy)) {
        return false;
    }
    for (uint32_t bucket = 0; bucket < table_buckets(table); bucket++) {
        requests[bucket] = (struct upkeep_request){.scope = UPKEEP_BUILDS, .built_until = copy->sources[bucket].first};
    }
    return upkeep_everywhere(copy->task, table, requests, backfill->states).outcome == OUTCOME_DONE;
}

/* A shard's batches share half of the memory that clients may hold without waiting. Each leaves some for the next. */
static size_t free_batch_bytes(const struct tables *tables) {
    enum { LEFT_DIVISOR = 8 };
    const struct memory_budget *budget = tables->scheduler.budget;
    const size_t share =
        budget != NULL && budget->tight_bytes / 2 < BATCHES_BYTES_MAX ? budget->tight_bytes / 2 : BATCHES_BYTES_MAX;
    const size_t left = share - tables->batch_bytes;
    return left - left / LEFT_DIVISOR;
}

/* The catalogue's coordinator takes over at its next sweep, so any other shard only makes a start. Each batch has an
 * arena of its own, which keeps the states for the next one. */
static bool run_batches(struct tables *tables, struct backfill *backfill, bool has_targets) {
    struct task *task = backfill->copy.task;
    const struct view catalogue = catalogue_key(region_of_name(backfill->table->name), task->arena);
    const struct instant takeover = instant_after_ms(task_moment(task).now, SWEEP_MS);
    const size_t bytes_min = (size_t)FIRST_BYTES_PER_BUCKET * table_buckets(backfill->table);
    struct arena *lasting = task->arena;
    struct arena arenas[2] = {0};
    bool goes_on = true;
    for (size_t round = 0, wanted = bytes_min; goes_on && !is_built(backfill); round++) {
        while (free_batch_bytes(tables) < bytes_min && tables->batch_bytes > 0 && task_sleep(task)) {
        }
        const bool is_in_charge = sweep_covers(task->scheduler->core, catalogue);
        wanted = is_in_charge || wanted < SMALL_BATCH_BYTES ? wanted : SMALL_BATCH_BYTES;
        const size_t bytes = wanted < free_batch_bytes(tables) ? wanted : free_batch_bytes(tables);
        task->arena = &arenas[round % 2];
        arena_reset(task->arena);
        backfill->copy.bytes_max = bytes;
        tables->batch_bytes += bytes;
        goes_on = bytes > 0 && (is_in_charge || task_moment(task).now.ns < takeover.ns) &&
                  (backfill->is_merging ? copy_batch(&backfill->copy) : advance(backfill, has_targets));
        tables->batch_bytes -= bytes;
        wanted = bytes * BATCH_GROWTH;
    }
    task->arena = lasting;
    arena_release(&arenas[0]);
    arena_release(&arenas[1]);
    return goes_on;
}

static bool scan_source(struct tables *tables, struct backfill *backfill) {
    struct task *task = backfill->copy.task;
    const struct table_origin *origin = &backfill->table->origin;
    struct table *source = NULL;
    struct history_span span;
    if (catalogue_read(&tables->catalogue, task, origin->source, &source).outcome != OUTCOME_DONE || source == NULL) {
        return false;
    }
    backfill->scanned = source;
    backfill->copy.derive = derive_item;
    if (origin->stage == SNAPSHOT_REWINDING) {
        if (snapshot_read_span(task, source, &span).outcome != OUTCOME_DONE) {
            return false;
        }
        backfill->first = history_after(source, origin->time_us, task->arena);
        backfill->end = history_after(source, span.latest_us, task->arena);
    }
    return true;
}

bool backfill_table(struct tables *tables, struct task *task, const struct table *table, struct bucket_state *states) {
    struct backfill backfill = {.copy = {.task = task, .source_count = table_buckets(table), .derive = derive_rows},
                                .table = table,
                                .scanned = table,
                                .first = rows_of_kind(ROW_ITEM, 0, task->arena).first,
                                .states = states};
    task->lacks_space = space_find_low_member(task, table, &(struct member_index){0});
    if (task->lacks_space || (table_needs_source(table) && !scan_source(tables, &backfill))) {
        return false;
    }
    const bool has_targets = set_targets(&backfill);
    if (!copy_open(&backfill.copy) || !run_batches(tables, &backfill, has_targets)) {
        return false;
    }
    copy_begin_merge(&backfill.copy);
    backfill.is_merging = true;
    return run_batches(tables, &backfill, has_targets) && copy_close(&backfill.copy);
}
