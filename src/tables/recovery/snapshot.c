#include "tables/recovery/snapshot.h"

#include "base/numbers.h"
#include "items/text.h"
#include "tables/growth/growth.h"
#include "tables/recovery/holds.h"
#include "tables/jobs.h"
#include "tables/recovery/rebuild.h"
#include "tables/streams/remnant.h"
#include "tables/space.h"
#include "tables/streams/streams.h"

/* A bucket that has yet to hear of the history will begin it about now. */
struct result snapshot_read_span(struct task *task, const struct table *table, struct history_span *ret_span) {
    const struct row_range state_row = row_named(STATE_ROW);
    const struct view query = rows_query(&state_row, 1, task->arena);
    struct submission *reads = ARENA_ARRAY(task->arena, struct submission, table_buckets(table));
    for (uint32_t i = 0; i < table_buckets(table); i++) {
        reads[i].operation = rows_read_operation(bucket_key(table, table_primary(table), i, task->arena), query, true);
    }
    task_submit(task, reads, table_buckets(table));
    const uint64_t now_us = core_plausible_wall(task->scheduler->core).ms * US_PER_MS;
    struct history_span span = {.latest_us = now_us, .gap.from_us = UINT64_MAX};
    for (uint32_t i = 0; i < table_buckets(table); i++) {
        struct row_page page;
        const struct result result = rows_take_result(&reads[i].result, task->arena, &page, 1);
        if (result.outcome != OUTCOME_DONE) {
            return result;
        }
        const struct bucket_state state = bucket_state_decode(row_page_value(page));
        const struct bucket_history history = state.history;
        const uint64_t from_us =
            history.epoch == table->history_epoch ? history_earliest_us(&state, table->version, now_us) : now_us;
        span.earliest_us = from_us > span.earliest_us ? from_us : span.earliest_us;
        if (history.time_us > span.latest_us) {
            span.latest_us = history.time_us;
        }
        if (history.gap.until_us + table->recovery_days * MS_PER_DAY * US_PER_MS > now_us) {
            span.gap.from_us = history.gap.from_us < span.gap.from_us ? history.gap.from_us : span.gap.from_us;
            span.gap.until_us = history.gap.until_us > span.gap.until_us ? history.gap.until_us : span.gap.until_us;
        }
    }
    *ret_span = span;
    return (struct result){.outcome = OUTCOME_DONE};
}

/* ---- beginning ---- */

/* A backup never changes, so its own time needs no fixing. */
struct table *snapshot_new(struct task *task, const struct table *source, struct view name, uint64_t time_us) {
    const uint64_t version = table_first_version(task->scheduler->core, name);
    struct table *table = ARENA_ARRAY(task->arena, struct table, 1);
    *table = (struct table){.name = name,
                            .bucket_count = source->bucket_count,
                            .grows = source->grows,
                            .version = version + 1,
                            .rebuilt_in = version + 1,
                            .finished_version = version,
                            .indexes = ARENA_ARRAY(task->arena, struct table_index, INDEXES_MAX),
                            .index_count = 1,
                            .ttl_attribute = VIEW(""),
                            .created_ms = task_moment(task).wall.ms,
                            .origin = {.stage = SNAPSHOT_PLANNED,
                                       .source = source->name,
                                       .table_name = client_name(source->name),
                                       .time_us = time_us}};
    table->origin.source_id = table_primary(source)->id;
    table->indexes[0] = *table_primary(source);
    table->indexes[0].id = core_random(task->scheduler->core) >> 1;
    if (table_is_backup(source)) {
        table->origin.table_name = source->origin.table_name;
    }
    if (table_is_backup(source) && time_us == 0) {
        table->origin.stage = SNAPSHOT_COPYING;
        table->origin.time_us = source->origin.time_us;
    }
    return table;
}

struct table *snapshot_new_backup(struct task *task, const struct table *source, struct view backup_name,
                                  uint64_t time_us, uint32_t days) {
    enum { TIME_DIGITS = 14, RANDOM_DIGITS = 8 };
    const struct view name =
        FORMAT(task->arena, "%%-%", BACKUP_PREFIX, text_of_digits(task->arena, task_moment(task).wall.ms, TIME_DIGITS),
               text_of_digits(task->arena, core_random(task->scheduler->core), RANDOM_DIGITS));
    struct table *table =
        snapshot_new(task, source, stored_name(name, region_of_name(source->name), task->arena), time_us);
    table->backup = (struct table_backup){.name = backup_name,
                                          .definition = table_is_backup(source) ? source->backup.definition
                                                                                : table_encode(source, task->arena),
                                          .expires_ms = days > 0 ? table->created_ms + days * MS_PER_DAY : 0};
    return table;
}

/* The source's new version also cancels a split that has not handed over. */
static struct result store_both(struct tables *tables, struct task *task, const struct table *table,
                                struct view expected_table, struct table *source, struct view expected_source) {
    history_note_change(source);
    const struct row_swap swaps[] = {{table->name, expected_table, table_encode(table, task->arena)},
                                     {source->name, expected_source, table_encode(source, task->arena)}};
    const struct result result = catalogue_swap_all(&tables->catalogue, task, swaps, 2);
    if (result.outcome == OUTCOME_DONE) {
        tables_start_change(tables, source->name);
    }
    return result;
}

struct result snapshot_begin(struct tables *tables, struct task *task, struct table *table, struct table *source) {
    const struct view expected = table_encode(source, task->arena);
    if (!source_is_foreign(table)) {
        source->snapshot_count++;
        return store_both(tables, task, table, VIEW(""), source, expected);
    }
    holds_add(task, source, table);
    const struct result result =
        catalogue_swap(&tables->catalogue, task, source->name, expected, table_encode(source, task->arena));
    return result.outcome == OUTCOME_DONE
               ? catalogue_swap(&tables->catalogue, task, table->name, VIEW(""), table_encode(table, task->arena))
               : result;
}

/* ---- the stages ---- */

static struct result raise_time(struct task *task, const struct table *source, uint64_t time_us) {
    struct upkeep_request *requests = ARENA_ARRAY(task->arena, struct upkeep_request, table_buckets(source));
    for (uint32_t i = 0; i < table_buckets(source); i++) {
        requests[i] = (struct upkeep_request){.scope = UPKEEP_RAISES_TIME, .time_us = time_us};
    }
    return upkeep_everywhere(task, source, requests,
                             ARENA_ARRAY(task->arena, struct bucket_state, table_buckets(source)));
}

/* The history may have been trimmed since the request was checked. The snapshot is then given up. */
static struct result fix_time(struct task *task, struct table *table, const struct table *source) {
    struct history_span span = {0};
    struct result result = raise_time(task, source, table->origin.time_us);
    result = result.outcome == OUTCOME_DONE ? snapshot_read_span(task, source, &span) : result;
    if (result.outcome == OUTCOME_DONE && table->origin.time_us == 0) {
        table->origin.time_us = span.latest_us;
        return raise_time(task, source, span.latest_us);
    }
    table->is_deleting = table->origin.time_us < span.earliest_us;
    return result;
}

static void begin_stage(struct table *table, enum snapshot_stage stage) {
    table->origin.stage = stage;
    table->rebuilt_in = ++table->version;
    for (uint32_t i = 1; stage == SNAPSHOT_INDEXING && i < table->index_count; i++) {
        table->indexes[i].added_in = table->indexes[i].kind == INDEX_GLOBAL ? table->version : 0;
    }
}

/* Returns OUTCOME_UNCHANGED after a success too, because the caller must read the definitions again. */
static struct result store_correction(struct tables *tables, struct task *task, const struct table *table,
                                      struct view expected) {
    const struct result result =
        catalogue_swap(&tables->catalogue, task, table->name, expected, table_encode(table, task->arena));
    return result.outcome == OUTCOME_DONE ? (struct result){.outcome = OUTCOME_UNCHANGED} : result;
}

static struct result read_source(struct tables *tables, struct task *task, const struct table *table,
                                 struct table **ret_source) {
    task_renew(task);
    const struct result result = catalogue_read(&tables->catalogue, task, table->origin.source, ret_source);
    if (result.outcome != OUTCOME_DONE || !source_is_foreign(table) ||
        holds_protect(task->scheduler->core, *ret_source, table)) {
        return result;
    }
    struct table deleted = *table;
    deleted.is_deleting = true;
    tables->log_discard(tables, table->name, "lost-majority");
    return store_correction(tables, task, &deleted, table_encode(table, task->arena));
}

struct result snapshot_check_hold(struct tables *tables, struct task *task, const struct table *table) {
    return source_is_foreign(table) ? read_source(tables, task, table, &(struct table *){NULL})
                                    : (struct result){.outcome = OUTCOME_DONE};
}

/* The source's own change job then releases the hold. */
static struct result leave_foreign_source(struct tables *tables, struct task *task, struct table *table,
                                          struct view before) {
    begin_stage(table, SNAPSHOT_INDEXING);
    const struct result result =
        catalogue_swap(&tables->catalogue, task, table->name, before, table_encode(table, task->arena));
    tables_start_change(tables, table->origin.source);
    return result;
}

struct result snapshot_advance(struct tables *tables, struct task *task, struct table *table) {
    ENSURE(table_needs_source(table));
    const struct view before = table_encode(table, task->arena);
    struct table *source = NULL;
    if (source_is_foreign(table) && table->is_deleting) {
        return leave_foreign_source(tables, task, table, before);
    }
    struct result result = read_source(tables, task, table, &source);
    if (result.outcome == OUTCOME_DONE && (source == NULL || source->snapshot_count == 0)) {
        return (struct result){.outcome = OUTCOME_UNCHANGED}; /* another shard was faster */
    }
    if (result.outcome == OUTCOME_DONE && table->origin.stage == SNAPSHOT_PLANNED && !table->is_deleting) {
        result = fix_time(task, table, source);
    }
    if (result.outcome != OUTCOME_DONE) {
        return result;
    }
    const enum snapshot_stage next = table->is_deleting ? SNAPSHOT_INDEXING : table->origin.stage + 1;
    if (next == SNAPSHOT_INDEXING && source_is_foreign(table)) {
        return leave_foreign_source(tables, task, table, before);
    }
    begin_stage(table, next);
    if (table_needs_source(table)) {
        return catalogue_swap(&tables->catalogue, task, table->name, before, table_encode(table, task->arena));
    }
    const struct view source_before = table_encode(source, task->arena);
    source->snapshot_count--;
    return store_both(tables, task, table, before, source, source_before);
}

/* ---- after a loss ---- */

static void log_discard(struct tables *tables, struct task *task, const struct table *table, const char *reason) {
    tables->log_discard(
        tables, table_is_remnant(table) ? FORMAT(task->arena, "%/stream", table->origin.table_name) : table->name,
        reason);
}

static struct result count_snapshots(struct task *task, const struct table *source, uint32_t *ret_count) {
    enum { TABLES_PER_PAGE = 256 };
    struct row_page page = {.total = 1};
    *ret_count = holds_count(source);
    for (struct view after = VIEW(""); page.count < page.total; after = page.rows[page.count - 1].name) {
        const struct result result =
            catalogue_list(task, region_of_name(source->name), after, CATALOGUE_END, TABLES_PER_PAGE, true, &page);
        if (result.outcome != OUTCOME_DONE || page.count == 0) {
            return result;
        }
        for (uint32_t i = 0; i < page.count; i++) {
            const struct table *table = table_decode(page.rows[i].value, task->arena);
            *ret_count +=
                table != NULL && table_needs_source(table) && table->origin.source_id == table_primary(source)->id;
        }
    }
    return (struct result){.outcome = OUTCOME_DONE};
}

/* A snapshot that begins or ends meanwhile changes its source too, so the swap fails if the count is outdated. */
static struct result correct_count(struct tables *tables, struct task *task, struct table *source) {
    const struct view before = table_encode(source, task->arena);
    uint32_t count = 0;
    const struct result result = count_snapshots(task, source, &count);
    if (result.outcome != OUTCOME_DONE || count == source->snapshot_count) {
        return result;
    }
    source->snapshot_count = count;
    history_note_change(source);
    return store_correction(tables, task, source, before);
}

static bool needs_buckets(const struct table *table) {
    return !table->is_deleting || table_leaves_backup(table) ||
           (table->stream.began_ms != 0 && !table_is_remnant(table));
}

/* The catalogue has forgotten a deletion that has already removed buckets, so nothing is left to keep. */
static struct result delete_again(struct tables *tables, struct task *task, struct table *table) {
    const struct view before = table_encode(table, task->arena);
    table->is_deleting = true;
    table->recovery_days = 0;
    table->stream = (struct table_stream){0};
    table->ended_streams = VIEW("");
    log_discard(tables, task, table, "lost-majority");
    return store_correction(tables, task, table, before);
}

struct result snapshot_reconcile(struct tables *tables, struct task *task, struct table *table) {
    struct table *source = NULL;
    task_renew(task);
    struct result result =
        needs_buckets(table) ? table_probe_removal(task, table) : (struct result){.outcome = OUTCOME_DONE};
    if (result.outcome != OUTCOME_DONE) {
        return result.outcome == OUTCOME_UNCHANGED ? delete_again(tables, task, table) : result;
    }
    if (!table_needs_source(table)) {
        return table->snapshot_count > 0 ? correct_count(tables, task, table) : result;
    }
    result = catalogue_read(&tables->catalogue, task, table->origin.source, &source);
    if (result.outcome != OUTCOME_DONE) {
        return result;
    }
    if (source != NULL && table_primary(source)->id == table->origin.source_id) {
        result = table_probe_removal(task, source);
        if (result.outcome != OUTCOME_UNCHANGED) {
            return result.outcome == OUTCOME_DONE ? correct_count(tables, task, source) : result;
        }
        if (needs_buckets(source)) { /* snapshot_discard() would take it for a table that still has the items */
            return delete_again(tables, task, source);
        }
    }
    const struct view before = table_encode(table, task->arena);
    begin_stage(table, SNAPSHOT_INDEXING);
    return store_correction(tables, task, table, before);
}

/* ---- backups ---- */

static void measure_backup(struct task *task, struct table *table) {
    const struct bucket_size *sizes = buckets_measure(task, table, table_primary(table), NULL);
    table->backup.bytes = 0;
    for (uint32_t i = 0; i < table_buckets(table); i++) {
        table->backup.bytes += sizes[i].bytes;
    }
}

static bool are_proven(const struct table *table, const struct bucket_state *states) {
    bool is_proven = true;
    for (const struct bucket_state *state = states; state < states + table_buckets(table); state++) {
        is_proven &= state->tally.is_proven && state->tally.checked_loss_ms == loss_ms_of_version(table->version);
    }
    return is_proven;
}

/* An export reads its backup at once and then deletes it, so counting that backup would only delay the export. */
struct result snapshot_verify(struct task *task, struct table *table) {
    const bool is_new_backup = table_is_backup(table) && !table_is_complete(table);
    const bool needs_proof = table_follows_loss(table) && table_needs_digests(table);
    uint32_t *buckets = ARENA_ARRAY(task->arena, uint32_t, table_buckets(table));
    struct bucket_state *states = ARENA_ARRAY(task->arena, struct bucket_state, table_buckets(table));
    struct result result = {.outcome = OUTCOME_DONE};
    if (needs_proof || (is_new_backup && !table_is_export(table))) {
        for (uint32_t i = 0; i < table_buckets(table); i++) {
            buckets[i] = i;
        }
        result.outcome = buckets_count(task, table, table_primary(table), buckets, table_buckets(table)) ? OUTCOME_DONE
                                                                                                         : OUTCOME_BUSY;
    }
    if (result.outcome == OUTCOME_DONE && needs_proof && table_is_backup(table)) {
        result = upkeep_everywhere(task, table, NULL, states);
        if (result.outcome == OUTCOME_DONE && !are_proven(table, states)) {
            table_add_tag(table, INCOMPLETE_TAG, task->arena);
        }
    }
    if (table_follows_loss(table) && !table_is_complete(table)) {
        table_add_tag(table, INCOMPLETE_TAG, task->arena); /* it was not discarded, because its source is deleted */
    }
    if (result.outcome == OUTCOME_DONE && is_new_backup) {
        measure_backup(task, table);
    }
    return result;
}

/* The history's time can be ahead of the clock, and restoring the backup itself must undo nothing. */
static struct result keep_history(struct task *task, struct table *backup) {
    struct history_span span = {0};
    const struct result result = snapshot_read_span(task, backup, &span);
    backup->origin.time_us = span.latest_us;
    return result;
}

static struct table *new_heir(struct task *task, const struct table *table) {
    const uint64_t now_ms = task_moment(task).wall.ms;
    struct table *heir =
        snapshot_new_backup(task, table, FORMAT(task->arena, "%$DeletedTableBackup", client_name(table->name)),
                            now_ms * US_PER_MS, table->recovery_days);
    heir->origin.stage = SNAPSHOT_COMPLETE;
    heir->indexes[0] = *table_primary(table);
    heir->plan = table->plan_index == 0 ? table->plan : heir->plan;
    heir->version = table->version + 1;
    heir->finished_version = table->finished_version;
    heir->rebuilt_in = 0;
    heir->stream = table->stream;
    heir->ended_streams = table->ended_streams;
    stream_end(heir, now_ms, task->arena);
    if (!table_leaves_backup(table)) {
        heir->backup =
            (struct table_backup){.expires_ms = max_u64(now_ms, remnant_needed_until_ms(table, now_ms, task->arena))};
        return heir;
    }
    if (table_needs_rebuild(task->scheduler->core, heir)) {
        table_add_tag(heir, INCOMPLETE_TAG, task->arena); /* the loss has come during the deletion */
    }
    if (table_has_tag(table, KEEP_HISTORY_TAG)) {
        heir->recovery_days = table->recovery_days;
        heir->history_epoch = table->history_epoch;
    }
    measure_backup(task, heir);
    return heir;
}

/* The heir's own change then settles an unfinished split, and its upkeep drops the history unless that is kept. */
struct result snapshot_keep_deleted(struct tables *tables, struct task *task, const struct table *table,
                                    struct view expected) {
    struct table *heir = new_heir(task, table);
    struct result result = tables_publish_schema(task, heir);
    result = result.outcome == OUTCOME_DONE && heir->history_epoch != 0 ? keep_history(task, heir) : result;
    const struct row_swap swaps[] = {{table->name, expected, VIEW("")},
                                     {heir->name, VIEW(""), table_encode(heir, task->arena)}};
    result = result.outcome == OUTCOME_DONE ? catalogue_swap_all(&tables->catalogue, task, swaps, 2) : result;
    if (result.outcome == OUTCOME_DONE && table_is_remnant(heir)) {
        tables_start_change(tables, heir->name);
    }
    return result;
}

/* ---- giving up ---- */

/* Returns false if the read fails. A table that is being deleted counts as missing. */
static bool read_live_table(struct tables *tables, struct task *task, struct view name, struct table **ret_table) {
    struct table *table = NULL;
    task_renew(task);
    const struct result result = catalogue_read(&tables->catalogue, task, name, &table);
    *ret_table = table != NULL && !table->is_deleting ? table : NULL;
    return result.outcome == OUTCOME_DONE;
}

/* A restore that has been acknowledged pauses instead. */
static bool yields_its_space(const struct table *table) {
    return table->origin.stage == SNAPSHOT_PLANNED || (table_is_backup(table) && table_needs_source(table));
}

/* A copy whose source has been deleted may be all that is left of the items, so it stays. */
enum outcome snapshot_discard(struct tables *tables, struct task *task, struct view name) {
    struct table *table = NULL;
    struct table *source = NULL;
    if (!read_live_table(tables, task, name, &table)) {
        return OUTCOME_BUSY;
    }
    if (table == NULL || table->snapshot_count > 0) {
        return OUTCOME_UNCHANGED;
    }
    const bool lacks_space = table_is_remnant(table) ? remnant_must_yield(task, table) : space_is_lacking(task, table);
    const bool has_expired = backup_has_expired(table, core_plausible_wall(task->scheduler->core).ms);
    const bool has_failed =
        table_follows_loss(table) ? !table_is_complete(table) : lacks_space && yields_its_space(table);
    if (has_failed && !read_live_table(tables, task, table->origin.source, &source)) {
        return OUTCOME_BUSY;
    }
    source = source != NULL && table_primary(source)->id == table->origin.source_id ? source : NULL;
    if (source == NULL && !has_expired && !(lacks_space && (table_is_export(table) || table_is_remnant(table)))) {
        return OUTCOME_UNCHANGED;
    }
    ENSURE(table_is_backup(table) || table->origin.stage == SNAPSHOT_PLANNED || table_follows_loss(table));
    const struct view before = table_encode(table, task->arena);
    const struct view unchanged = source != NULL ? table_encode(source, task->arena) : VIEW("");
    table->is_deleting = true;
    const struct row_swap swaps[] = {{name, before, table_encode(table, task->arena)},
                                     {table->origin.source, unchanged, unchanged}};
    if (catalogue_swap_all(&tables->catalogue, task, swaps, source != NULL && !source_is_foreign(table) ? 2 : 1)
            .outcome != OUTCOME_DONE) {
        return OUTCOME_BUSY;
    }
    if (!table_is_remnant(table) || !has_expired) {
        log_discard(tables, task, table, has_expired ? "expiry" : lacks_space ? "full-disk" : "lost-majority");
    }
    return OUTCOME_DONE;
}
