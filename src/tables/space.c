#include "tables/space.h"

#include "base/numbers.h"
#include "items/text.h"
#include "ring/regional_key.h"
#include "tables/growth/growth.h"
#include "wire/links/space_message.h"

/* ---- targets and their room ---- */

static bool is_target(const struct table *table, const struct table_index *index) {
    if (table->is_deleting) {
        return false;
    }
    if (index->kind == INDEX_GLOBAL) {
        return index_is_live_global(index) && index_is_building(table, index);
    }
    return index->kind == INDEX_LOCAL ? !table_is_complete(table) : table_needs_source(table) || table_is_export(table);
}

/* Any change of the table cancels a split that has not handed over. */
static bool is_splitting(const struct table *table) {
    return table->plan.id != 0 && !table_is_changing(table) &&
           directory_find(table, &table->indexes[table->plan_index], table->plan.pivot).first != table->plan.pivot;
}

static bool has_targets(const struct table *table) {
    bool has_any = is_splitting(table);
    for (uint32_t i = 0; i < table->index_count; i++) {
        has_any = has_any || is_target(table, &table->indexes[i]);
    }
    return has_any;
}

static uint32_t replicas_of(const struct shard *core, struct view key, struct member_index *ret_members) {
    return ring_key_replicas(core_cluster(core).ring, key, ret_members);
}

static uint64_t smallest_room_of_key(const struct shard *core, struct view key, struct member_index *ret_member) {
    struct member_index replicas[ALL_REPLICAS_MAX];
    const uint32_t count = replicas_of(core, key, replicas);
    uint64_t smallest = UINT64_MAX;
    for (uint32_t i = 0; i < count; i++) {
        const uint64_t room = core_copy_room(core, replicas[i]);
        if (room < smallest) {
            smallest = room;
            *ret_member = replicas[i];
        }
    }
    return smallest;
}

static uint64_t smallest_room(const struct shard *core) {
    uint64_t room = UINT64_MAX;
    for (size_t i = 0; i < ring_member_count(core_cluster(core).ring); i++) {
        room = min_u64(room, core_copy_room(core, (struct member_index){(uint16_t)i}));
    }
    return room;
}

bool space_refuses_clients(const struct shard *core) {
    for (size_t i = 0; i < ring_member_count(core_cluster(core).ring); i++) {
        const struct member_index member = {(uint16_t)i};
        if (core_copy_room(core, member) == 0 && core_member(core, member).is_disk_full) {
            return true;
        }
    }
    return false;
}

uint64_t space_room_of_key(const struct shard *core, struct view key) {
    return smallest_room_of_key(core, key, &(struct member_index){0});
}

bool space_find_low_member(struct task *task, const struct table *table, struct member_index *ret_member) {
    const struct shard *core = task->scheduler->core;
    if (!has_targets(table) || smallest_room(core) > 0) {
        return false;
    }
    if (is_splitting(table)) {
        const struct view child = child_key(table, &table->indexes[table->plan_index], table->plan, task->arena);
        return smallest_room_of_key(core, child, ret_member) == 0;
    }
    for (const struct table_index *index = table->indexes; index < table->indexes + table->index_count; index++) {
        for (uint32_t bucket = 0; is_target(table, index) && bucket < directory_count(table, index); bucket++) {
            if (smallest_room_of_key(core, bucket_key(table, index, bucket, task->arena), ret_member) == 0) {
                return true;
            }
        }
    }
    return false;
}

/* A refused write alone proves little, because one full disk refuses some until another replica leads. It is enough
 * while the snapshot's client still waits for an answer, and can try again. */
bool space_is_lacking(struct task *task, const struct table *table) {
    const struct shard *core = task->scheduler->core;
    return space_find_low_member(task, table, &(struct member_index){0}) ||
           (task->lacks_space && (table->origin.stage == SNAPSHOT_PLANNED || space_refuses_clients(core)));
}

bool space_take(struct task *task, struct view key, uint64_t bytes) {
    uint64_t room;
    do {
        room = space_room_of_key(task->scheduler->core, key);
        if (copy_pace_take(&task->scheduler->copy_pace, task_moment(task).now.ns / NS_PER_MS, room, bytes)) {
            return true;
        }
    } while (room > 0 && task_sleep(task));
    task->lacks_space |= room == 0;
    return false;
}

/* ---- samples ---- */

/* The first entry of each array is for the scanned rows, and the others for what they add to the indexes of `table`. */
struct row_sample {
    const struct table *table;
    uint64_t rows[INDEXES_MAX];
    uint64_t bytes[INDEXES_MAX];
    struct copy_sample contents;
};

static void count_row(struct row_sample *sample, size_t index, struct row row) {
    sample->rows[index]++;
    sample->bytes[index] += COPY_RECORD_BYTES + row.name.size + row.value.size;
}

static void take_page(void *self, const struct submission *read, const struct result *result, struct arena *scratch) {
    struct row_sample *sample = self;
    const struct table *table = sample->table;
    struct row_page page;
    (void)read;
    const uint32_t count = rows_decode(result->object, scratch, &page, 1) ? page.count : 0;
    for (uint32_t row = 0; row < count; row++) {
        const struct attribute item = item_of_row(page.rows[row].value);
        count_row(sample, 0, page.rows[row]);
        copy_sample_add(&sample->contents, page.rows[row].name);
        copy_sample_add(&sample->contents, item.bytes);
        for (uint32_t i = 1; i < table->index_count; i++) {
            const struct table_index *index = &table->indexes[i];
            const struct view name = row_of_item(table, index, item, scratch);
            if (name.size > 0) {
                const bool is_whole = index->kind == INDEX_LOCAL;
                count_row(sample, i,
                          (struct row){name, (is_whole ? item : item_in_index(table, index, item, scratch)).bytes});
            }
        }
    }
}

static uint64_t count_items(const struct bucket_size *sizes, uint32_t count) {
    uint64_t items = 0;
    for (uint32_t i = 0; i < count; i++) {
        items += sizes[i].items;
    }
    return items;
}

/* Where the bucket would have that many items before it, if they were spread evenly. */
static struct view name_near(const struct table *table, const struct bucket_size *size, uint64_t items,
                             struct arena *arena) {
    const uint64_t offset = (size->range.end - size->range.first) * min_u64(items, size->items) / size->items;
    return row_prefix_of_hash(table_primary(table), size->range.first + offset, arena);
}

/* Reads runs of rows at even distances. They are long and go both ways, because the size of an item often depends on
 * its place within its partition key. */
static struct row_sample sample_buckets(struct task *task, const struct table *table, const struct bucket_size *sizes,
                                        uint32_t count) {
    enum { RUNS = 8, RUN_ROWS = 128, RUN_BYTES = 512 * 1024 };
    struct submission *reads = ARENA_ARRAY(task->arena, struct submission, RUNS);
    struct row_sample sample = {.table = table};
    const uint64_t items = count_items(sizes, count);
    uint64_t passed = 0;
    size_t runs = 0;
    for (const struct bucket_size *size = sizes; size < sizes + count; passed += size->items, size++) {
        const size_t first_run = runs;
        for (; runs < RUNS && items * runs / RUNS < passed + size->items; runs++) {
            const bool is_backwards = runs % 2 == 1;
            const uint64_t first = is_backwards || runs == first_run ? 0 : items * runs / RUNS - passed;
            const uint64_t end = is_backwards ? items * (runs + 1) / RUNS - passed : size->items;
            const struct row_range range = {.first = name_near(table, size, first, task->arena),
                                            .end = name_near(table, size, end, task->arena),
                                            .is_backwards = is_backwards,
                                            .count_max = RUN_ROWS,
                                            .bytes_max = RUN_BYTES};
            reads[runs].operation = rows_read_operation(size->key, rows_query(&range, 1, task->arena), false);
        }
    }
    task_visit_reads(task, reads, runs, &(struct read_visitor){&sample, take_page});
    copy_sample_finish(&sample.contents);
    return sample;
}

static uint64_t rows_for_items(const struct row_sample *sample, size_t index, uint64_t items) {
    return items * sample->rows[index] / max_u64(sample->rows[0], 1);
}

/* The disk space of one row of the index, in a table of that many items. */
static uint64_t row_bytes(const struct row_sample *sample, size_t index, uint64_t items) {
    const uint64_t rows = max_u64(rows_for_items(sample, index, items), 1);
    const uint64_t plain_bytes = sample->bytes[index] / max_u64(sample->rows[index], 1);
    return copy_sample_disk_bytes(&sample->contents, rows * plain_bytes) / rows;
}

static uint64_t index_bytes(const struct row_sample *sample, size_t index, uint64_t items) {
    return rows_for_items(sample, index, items) * row_bytes(sample, index, items);
}

/* A table with point-in-time recovery leaves its own buckets to a backup. */
uint64_t space_freed_by_deletion(struct task *task, const struct table *table) {
    const struct bucket_size *sizes = buckets_measure(task, table, table_primary(table), NULL);
    const struct row_sample sample = sample_buckets(task, table, sizes, table_buckets(table));
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < table->index_count; i++) {
        const struct table_index *index = &table->indexes[i];
        if (index->kind == INDEX_GLOBAL ? !index_is_building(table, index) : table->recovery_days == 0) {
            bytes += index_bytes(&sample, i, count_items(sizes, table_buckets(table)));
        }
    }
    return bytes;
}

/* ---- what copies need ---- */

struct needs {
    uint64_t *bytes; /* for each member */
    size_t count;    /* members can join while the task waits */
};

static struct needs needs_new(struct task *task) {
    const size_t count = ring_member_count(core_cluster(task->scheduler->core).ring);
    return (struct needs){arena_take_zeroed(task->arena, count * sizeof(uint64_t)), count};
}

static void add_need(struct task *task, struct view key, uint64_t bytes, struct needs needs) {
    struct member_index replicas[ALL_REPLICAS_MAX];
    const uint32_t count = replicas_of(task->scheduler->core, key, replicas);
    for (uint32_t i = 0; i < count; i++) {
        if (replicas[i].value < needs.count) {
            needs.bytes[replicas[i].value] += bytes;
        }
    }
}

static void add_split_needs(struct task *task, const struct table *table, struct needs needs) {
    const struct table_index *index = &table->indexes[table->plan_index];
    const struct bucket_size *parent =
        &buckets_measure(task, table, index, NULL)[directory_find(table, index, table->plan.pivot).bucket];
    const struct row_sample sample = sample_buckets(task, table, parent, 1);
    for (uint32_t i = 0; i < table->index_count; i++) {
        if (i == 0 || (table->indexes[i].kind == INDEX_LOCAL && index->kind == INDEX_PRIMARY)) {
            add_need(task, child_key(table, index, table->plan, task->arena),
                     index_bytes(&sample, i, parent->items / 2), needs);
        }
    }
}

/* Counts the rows that the targets still lack. Those of a global index are taken to be spread evenly. */
static void add_needs(struct task *task, const struct table *table, const struct table *source, struct needs needs) {
    if (is_splitting(table)) {
        add_split_needs(task, table, needs);
        return;
    }
    const struct bucket_size *sources = buckets_measure(task, source, table_primary(source), NULL);
    const struct row_sample sample = sample_buckets(task, table, sources, table_buckets(source));
    const uint64_t items = count_items(sources, table_buckets(source));
    for (uint32_t i = 0; i < table->index_count; i++) {
        const struct table_index *index = &table->indexes[i];
        if (!is_target(table, index)) {
            continue;
        }
        const struct bucket_size *targets = buckets_measure(task, table, index, NULL);
        const uint32_t count = directory_count(table, index);
        for (uint32_t bucket = 0; bucket < count; bucket++) {
            const bool has_same_range = index->kind != INDEX_GLOBAL && count == table_buckets(source);
            const uint64_t rows = rows_for_items(&sample, i, has_same_range ? sources[bucket].items : items / count);
            const uint64_t missing = rows - min_u64(rows, targets[bucket].items);
            add_need(task, targets[bucket].key, missing * row_bytes(&sample, i, items), needs);
        }
    }
}

static void add_needs_of_others(struct tables *tables, struct task *task, struct view name, struct needs needs) {
    enum { TABLES_PER_PAGE = 256 };
    struct row_page page = {.total = 1};
    for (struct view after = VIEW(""); page.count < page.total; after = page.rows[page.count - 1].name) {
        if (catalogue_list(task, region_of_name(name), after, CATALOGUE_END, TABLES_PER_PAGE, true, &page).outcome !=
                OUTCOME_DONE ||
            page.count == 0) {
            return;
        }
        for (uint32_t i = 0; i < page.count; i++) {
            struct table *table = table_decode(page.rows[i].value, task->arena);
            if (table == NULL || !has_targets(table) || view_equal(table->name, name)) {
                continue;
            }
            struct table *source = table;
            if (table_needs_source(table)) {
                (void)catalogue_read(&tables->catalogue, task, table->origin.source, &source);
            }
            add_needs(task, table, source != NULL ? source : table, needs);
        }
    }
}

/* ---- admission ---- */

static struct view size_text(uint64_t bytes, struct arena *arena) {
    const bool is_small = bytes < UINT64_C(10) << 20;
    return FORMAT(arena, is_small ? "% KiB" : "% MiB",
                  text_of_integer(arena, (int64_t)(bytes >> (is_small ? 10 : 20))));
}

static struct view refusal(struct task *task, struct member_index member, struct view reason) {
    return FORMAT(task->arena, NO_SPACE_MESSAGE " on %: %. Delete a table or a backup, or add space or nodes",
                  view_of_string(core_member(task->scheduler->core, member).client_address), reason);
}

/* A bucket that cannot be read counts as empty and is not asked again, so that an outage refuses no copy. */
struct view space_admit(struct tables *tables, struct task *task, const struct table *table,
                        const struct table *source) {
    const struct shard *core = task->scheduler->core;
    struct member_index member;
    if (smallest_room(core) == UINT64_MAX || !has_targets(table)) {
        return VIEW("");
    }
    if (space_find_low_member(task, table, &member)) {
        return refusal(task, member, VIEW("the disk is full, apart from what is kept for clients"));
    }
    const struct needs own = needs_new(task);
    const struct needs others = needs_new(task);
    const struct instant until = task->until;
    task->until = task_moment(task).now;
    add_needs(task, table, source, own);
    add_needs_of_others(tables, task, table->name, others);
    task->until = until;
    for (size_t i = 0; i < own.count; i++) {
        member.value = (uint16_t)i;
        const uint64_t room = core_copy_room(core, member);
        if (own.bytes[i] > room - min_u64(room, others.bytes[i])) {
            return refusal(task, member,
                           FORMAT(task->arena,
                                  "this copy needs about %, unfinished copies need %, and copies may use %",
                                  size_text(own.bytes[i], task->arena), size_text(others.bytes[i], task->arena),
                                  size_text(room, task->arena)));
        }
    }
    return VIEW("");
}
