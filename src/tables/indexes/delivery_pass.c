#include "tables/indexes/delivery_pass.h"

#include "items/text.h"
#include "tables/streams/records.h"

enum { PASS_ENTRIES_MAX = 2048 };
/* Writes through the leader remove the delivered entries as they go. Transactions that run elsewhere do not. */
enum { UNTRIMMED_ENTRIES_MAX = 256, UNTRIMMED_BYTES_MAX = 256 * 1024 };

/* ---- reading the outbox ---- */

static bool read_from(struct task *task, struct view key, bool is_consistent, struct outbox_page *page) {
    struct row_range ranges[] = {row_named(STATE_ROW), rows_of_kind(ROW_OUTBOX, PASS_ENTRIES_MAX, task->arena)};
    struct row_page pages[2];
    ranges[1].first = row_numbered(ROW_OUTBOX, page->from.sequence, VIEW(""), task->arena);
    struct submission read = {.operation = rows_read_operation(key, rows_query(ranges, 2, task->arena), is_consistent)};
    task_submit(task, &read, 1);
    if (rows_take_result(&read.result, task->arena, pages, 2).outcome != OUTCOME_DONE) {
        return false;
    }
    page->state = bucket_state_decode(row_page_value(pages[0]));
    page->entries = pages[1];
    while (page->entries.count > 0 &&
           row_number(page->entries.rows[page->entries.count - 1].name, 0) >= page->state.outbox_tail.sequence) {
        page->entries.count--;
    }
    return true;
}

/* Rows can be left before the head, and a mark can lie beyond the tail after a lost majority. */
static bool read_page(struct task *task, struct view key, struct outbox_mark mark, bool is_consistent,
                      struct outbox_page *ret_page) {
    ret_page->from = mark;
    while (read_from(task, key, is_consistent, ret_page)) {
        const struct bucket_state *state = &ret_page->state;
        const bool is_void = is_consistent && ret_page->from.sequence > state->outbox_tail.sequence;
        const bool has_old_rows =
            ret_page->entries.count > 0 && row_number(ret_page->entries.rows[0].name, 0) < state->outbox_head.sequence;
        if (is_void || ret_page->from.sequence < state->outbox_head.sequence) {
            ret_page->from = state->outbox_head;
        }
        if (!is_void && !has_old_rows) {
            return true;
        }
    }
    return false;
}

bool outbox_page_is_complete(const struct outbox_page *page, uint64_t wanted_end) {
    const uint64_t first = page->from.sequence;
    const uint64_t tail = page->state.outbox_tail.sequence;
    const uint32_t count = page->entries.count;
    if (tail < wanted_end || tail < first) {
        return false;
    }
    return count == 0 ? first == tail : row_number(page->entries.rows[count - 1].name, 0) == first + count - 1;
}

/* ---- writing to the indexes ---- */

/* The changes for each bucket of each index. */
struct parcels {
    struct buffer *of_index[INDEXES_MAX];
    size_t count; /* that are not empty */
    bool adds_rows;
};

/* The deliverer's schema is no older than the entry, so an index that it lacks has been deleted. */
static void add_entry(struct parcels *parcels, const struct table *table, struct row row, struct arena *arena) {
    const struct outbox_entry entry = outbox_entry_decode(row.value);
    struct index_change change;
    for (struct reader changes = reader_of(entry.changes); index_change_read(&changes, &change);) {
        for (uint32_t i = 1; i < table->index_count; i++) {
            const struct table_index *index = &table->indexes[i];
            if (!index_is_live_global(index) || index->id != change.index_id) {
                continue;
            }
            if (parcels->of_index[i] == NULL) {
                const size_t bytes = directory_count(table, index) * sizeof(struct buffer);
                parcels->of_index[i] = arena_take_zeroed(arena, bytes);
            }
            const uint32_t target = directory_find(table, index, row_hash(change.row)).bucket;
            struct buffer *parcel = &parcels->of_index[i][target];
            parcels->count += buffer_size(parcel) == 0 ? 1 : 0;
            parcels->adds_rows |= !change.removes;
            delivery_add(parcel, row_number(row.name, 0), change.row,
                         change.removes ? VIEW("") : item_in_index(table, index, entry.item, arena).bytes);
        }
    }
}

/* Removals must not wait for space, nor behind rows that do. While the source refuses clients, those rows can only be
 * the few that it had admitted before, so they may use the last reserve too. */
static bool may_use_reserve(const struct task *task, const struct table *table, uint32_t source, bool adds_rows) {
    const struct view key = bucket_key(table, table_primary(table), source, task->arena);
    return !adds_rows || core_deletion_room(task->scheduler->core, key) != UINT64_MAX;
}

/* The buckets that serve the reads of an index during its rebuild get the changes too, unless they refuse them. Returns
 * BUCKET_OLD_SCHEMA if another target has split. */
static enum bucket_status deliver(struct task *task, const struct table *table, uint32_t source,
                                  struct row_page entries) {
    struct parcels parcels = {0};
    for (uint32_t i = 0; i < entries.count; i++) {
        add_entry(&parcels, table, entries.rows[i], task->arena);
    }
    struct submission *deliveries =
        ARENA_ARRAY(task->arena, struct submission, parcels.count * (table->retired_ids.size > 0 ? 2 : 1));
    size_t count = 0;
    size_t all_count = parcels.count;
    for (uint32_t i = 1; i < table->index_count; i++) {
        for (uint32_t bucket = 0; parcels.of_index[i] != NULL && bucket < directory_count(table, &table->indexes[i]);
             bucket++) {
            struct buffer *parcel = &parcels.of_index[i][bucket];
            if (buffer_size(parcel) == 0) {
                continue;
            }
            struct view key = bucket_key(table, &table->indexes[i], bucket, task->arena);
            deliveries[count++].operation = delivery_operation(key, source, buffer_view(parcel), task->arena);
            if (table->indexes[i].previous_id != 0) {
                key = bucket_key_for_reads(table, &table->indexes[i], bucket, task->arena);
                deliveries[all_count++].operation = delivery_operation(key, source, buffer_view(parcel), task->arena);
            }
            buffer_release(parcel);
        }
    }
    const bool uses_reserve = may_use_reserve(task, table, source, parcels.adds_rows);
    for (size_t i = 0; i < all_count; i++) {
        deliveries[i].operation.flags |= uses_reserve ? OPERATION_ALLOWS_OOM : 0U;
    }
    task_submit(task, deliveries, all_count);
    for (size_t i = 0; i < all_count; i++) {
        if (deliveries[i].result.outcome != OUTCOME_DONE) {
            return BUCKET_BROKEN;
        }
        if (i < count && program_status(deliveries[i].result.object) == BUCKET_OLD_SCHEMA) {
            return BUCKET_OLD_SCHEMA;
        }
    }
    return BUCKET_DONE;
}

/* ---- the pass ---- */

/* An older schema than the bucket's could lack an index that the entries name. */
static bool suits(const struct table *table, const struct delivery_pass *pass, uint64_t version, struct arena *arena) {
    return table != NULL && table->version >= version && pass->bucket < table_buckets(table) &&
           view_equal(bucket_key(table, table_primary(table), pass->bucket, arena), pass->key);
}

/* Returns NULL if no suitable definition can be read. A copy serves while the catalogue has no majority. */
static const struct table *read_definition(struct tables *tables, struct task *task, const struct delivery_pass *pass,
                                           uint64_t version) {
    struct table *table = NULL;
    (void)catalogue_read_or_copy(&tables->catalogue, task, pass->table, &table);
    return suits(table, pass, version, task->arena) ? table : NULL;
}

static bool deliver_page(struct tables *tables, struct task *task, const struct delivery_pass *pass,
                         const struct outbox_page *page) {
    const struct table *table = catalogue_cached(&tables->catalogue, task, pass->table);
    enum bucket_status status = suits(table, pass, page->state.version, task->arena)
                                    ? deliver(task, table, pass->bucket, page->entries)
                                    : BUCKET_OLD_SCHEMA;
    if (status == BUCKET_OLD_SCHEMA && (table = read_definition(tables, task, pass, page->state.version)) != NULL) {
        status = deliver(task, table, pass->bucket, page->entries);
    }
    if (status != BUCKET_DONE) {
        return false;
    }
    tables->counts.delivered += page->entries.count;
    if (page->from.sequence - page->state.outbox_head.sequence > UNTRIMMED_ENTRIES_MAX ||
        page->from.offset - page->state.outbox_head.offset > UNTRIMMED_BYTES_MAX) {
        tables_start_trim(tables, table, pass->bucket);
    }
    return true;
}

enum pass_end delivery_pass_run(struct tables *tables, struct task *task, const struct delivery_pass *pass) {
    const struct outbox_mark mark = delivered_marks_get(&tables->notes.marks, pass->key);
    struct outbox_page page;
    if (!read_page(task, pass->key, mark, false, &page)) {
        return PASS_STALLS;
    }
    const bool needs_leader = !outbox_page_is_complete(&page, pass->wanted_end) || page.state.held_until != 0;
    if ((needs_leader && !read_page(task, pass->key, mark, true, &page)) || page.state.held_until != 0) {
        return PASS_STALLS;
    }
    struct outbox_mark delivered = page.from;
    if (page.entries.count > 0) {
        if (!deliver_page(tables, task, pass, &page)) {
            return PASS_STALLS;
        }
        const struct row last = page.entries.rows[page.entries.count - 1];
        delivered = (struct outbox_mark){row_number(last.name, 0) + 1, outbox_entry_decode(last.value).end_offset};
    }
    delivered_marks_set(&tables->notes.marks, pass->key, delivered);
    if (delivered.sequence < page.state.outbox_tail.sequence) {
        return page.entries.count > 0 ? PASS_LEAVES_ENTRIES : PASS_STALLS;
    }
    return delivered.sequence < pass->wanted_end ? PASS_STALLS : PASS_FINISHES;
}
