/* Finishes the changes of tables. The catalogue says that a change has begun before any bucket hears of it, and that it
 * is finished only after all have, so any shard can take up a change at any point. */
#include "tables/jobs.h"

#include "tables/recovery/holds.h"
#include "tables/recovery/local_repair.h"
#include "tables/recovery/rebuild.h"
#include "tables/streams/remnant.h"
#include "tables/recovery/snapshot.h"

/* It must be far longer than a definition stays in a cache (catalogue.c). */
enum { MARKER_MS = 24 * 60 * 60 * 1000 };

static const struct result done = {.outcome = OUTCOME_DONE};
static const struct result outdated = {.outcome = OUTCOME_UNCHANGED};

struct result remove_bucket_keys(struct task *task, const struct view *keys, size_t count) {
    struct submission *markers = ARENA_ARRAY(task->arena, struct submission, count);
    for (uint32_t bucket = 0; bucket < count; bucket++) {
        markers[bucket].operation = (struct operation){.kind = OPERATION_PUT,
                                                       .flags = OPERATION_PLAIN | OPERATION_ALLOWS_OOM,
                                                       .key = keys[bucket],
                                                       .value = VIEW("deleted"),
                                                       .expires_at_ms = task_moment(task).wall.ms + MARKER_MS};
    }
    task_renew(task);
    task_submit(task, markers, count);
    for (uint32_t bucket = 0; bucket < count; bucket++) {
        if (markers[bucket].result.outcome != OUTCOME_DONE) {
            return markers[bucket].result;
        }
    }
    return done;
}

static struct result remove_buckets(struct task *task, const struct table *table, const struct table_index *index) {
    const uint32_t count = directory_count(table, index);
    struct view *keys = ARENA_ARRAY(task->arena, struct view, count);
    for (uint32_t bucket = 0; bucket < count; bucket++) {
        keys[bucket] = bucket_key(table, index, bucket, task->arena);
    }
    return remove_bucket_keys(task, keys, count);
}

struct result table_probe_removal(struct task *task, const struct table *table) {
    const struct row_range state_row = row_named(STATE_ROW);
    const struct view query = rows_query(&state_row, 1, task->arena);
    struct submission *reads = ARENA_ARRAY(task->arena, struct submission, table->bucket_count);
    struct result result = done;
    for (uint32_t i = 0; i < table->bucket_count; i++) {
        reads[i].operation = rows_read_operation(bucket_key(table, table_primary(table), i, task->arena), query, true);
    }
    task_renew(task);
    task_submit(task, reads, table->bucket_count);
    for (uint32_t i = 0; i < table->bucket_count && result.outcome == OUTCOME_DONE; i++) {
        struct row_page page = {0};
        result = rows_take_result(&reads[i].result, task->arena, &page, 1);
        if (result.outcome == OUTCOME_DONE && bucket_state_decode(row_page_value(page)).is_emptied &&
            !table_is_remnant(table)) {
            result = outdated;
        }
    }
    return result;
}

bool await_news_of_losses(struct task *task) {
    task->until = instant_after_ms(task_moment(task).now, LOSS_NEWS_MS);
    while (task_sleep(task)) {
    }
    return !task->scheduler->is_stopping;
}

struct result upkeep_everywhere(struct task *task, const struct table *table, const struct upkeep_request *requests,
                                struct bucket_state *ret_states) {
    const struct upkeep_request adoption = {.scope = UPKEEP_ADOPTS};
    struct submission *steps = ARENA_ARRAY(task->arena, struct submission, table_buckets(table));
    for (uint32_t bucket = 0; bucket < table_buckets(table); bucket++) {
        steps[bucket].operation =
            upkeep_operation(table, bucket, requests != NULL ? &requests[bucket] : &adoption, task->arena);
    }
    task_renew(task);
    task_submit(task, steps, table_buckets(table));
    for (uint32_t bucket = 0; bucket < table_buckets(table); bucket++) {
        const struct result *result = &steps[bucket].result;
        struct upkeep_reply reply;
        if (result->outcome != OUTCOME_DONE) {
            return *result;
        }
        if (program_status(result->object) != BUCKET_DONE || !upkeep_take_reply(result->object, &reply)) {
            return outdated;
        }
        ret_states[bucket] = reply.state;
    }
    return done;
}

struct result tables_publish_schema(struct task *task, const struct table *table) {
    const struct result result =
        upkeep_everywhere(task, table, NULL, ARENA_ARRAY(task->arena, struct bucket_state, table_buckets(table)));
    return result.outcome == OUTCOME_UNCHANGED ? done : result;
}

struct result tables_end_ttl(struct tables *tables, struct task *task, struct table *table) {
    if (table->ending_ttl.size == 0 || table_is_global(table)) {
        return done;
    }
    const struct view before = table_encode(table, task->arena);
    const struct result result =
        upkeep_everywhere(task, table, NULL, ARENA_ARRAY(task->arena, struct bucket_state, table_buckets(table)));
    if (result.outcome != OUTCOME_DONE) {
        return result;
    }
    table->ending_ttl = VIEW("");
    return catalogue_swap(&tables->catalogue, task, table->name, before, table_encode(table, task->arena));
}

/* A round asks every bucket, so rounds get rarer while an index is far behind. */
static bool pause_after(struct task *task, uint32_t round) {
    enum { ROUNDS_PER_SLEEP = 4, SLEEPS_MAX = 20 };
    bool goes_on = true;
    for (uint32_t sleeps = 0; goes_on && sleeps <= round / ROUNDS_PER_SLEEP && sleeps < SLEEPS_MAX; sleeps++) {
        task_renew(task);
        goes_on = task_sleep(task);
    }
    return goes_on;
}

/* An outbox under load is never empty. It is enough that it has delivered what it had in the given state. */
static bool await_outboxes(struct tables *tables, struct task *task, const struct table *table,
                           const struct bucket_state *goals) {
    struct bucket_state *states = ARENA_ARRAY(task->arena, struct bucket_state, table_buckets(table));
    struct arena *lasting = task->arena;
    struct arena of_round = {0};
    bool goes_on = true;
    uint32_t round = 0;
    task->arena = &of_round;
    for (bool waits = true; waits && goes_on; arena_reset(&of_round)) {
        goes_on = upkeep_everywhere(task, table, NULL, states).outcome == OUTCOME_DONE;
        waits = false;
        for (uint32_t bucket = 0; bucket < table_buckets(table) && goes_on; bucket++) {
            if (states[bucket].outbox_head.sequence < goals[bucket].outbox_tail.sequence) {
                tables_start_upkeep(tables, table, bucket);
                waits = true;
            }
        }
        goes_on = goes_on && (!waits || pause_after(task, round++));
    }
    task->arena = lasting;
    arena_release(&of_round);
    return goes_on;
}

/* A snapshot's replicas must have its items before the source is released, and its indexes before it serves reads. */
static bool await_snapshot_replicas(struct task *task, const struct table *table) {
    const uint32_t index_count = table_needs_source(table) ? 1 : table->index_count;
    bool goes_on = true;
    for (const struct table_index *index = table->indexes; index < table->indexes + index_count; index++) {
        for (uint32_t i = 0; goes_on && index->kind != INDEX_LOCAL && i < directory_count(table, index); i++) {
            goes_on = await_replicas(task, table, bucket_key(table, index, i, task->arena), AWAIT_REACHABLE);
        }
    }
    return goes_on;
}

/* A backfill that fails is left to the next sweep, unless a later change has overtaken it. */
static struct result apply_schema(struct tables *tables, struct task *task, const struct table *table) {
    struct bucket_state *states = ARENA_ARRAY(task->arena, struct bucket_state, table_buckets(table));
    const struct result result = upkeep_everywhere(task, table, NULL, states);
    if (result.outcome != OUTCOME_DONE || table->rebuilt_in <= table->finished_version) {
        return result;
    }
    if (backfill_table(tables, task, table, states) && await_outboxes(tables, task, table, states) &&
        (table->origin.stage < SNAPSHOT_REWINDING || await_snapshot_replicas(task, table))) {
        return table_is_complete(table) || !table_needs_rebuild(task->scheduler->core, table) ? done : outdated;
    }
    return upkeep_everywhere(task, table, NULL, states).outcome == OUTCOME_UNCHANGED
               ? outdated
               : (struct result){.outcome = OUTCOME_BUSY};
}

static struct result remove_retired(struct task *task, struct table *table) {
    struct result result = done;
    struct reader splits = reader_of(table->retired_splits);
    for (struct reader ids = reader_of(table->retired_ids); reader_left(&ids) > 0 && result.outcome == OUTCOME_DONE;) {
        result = remove_buckets(
            task, table,
            &(struct table_index){.kind = INDEX_GLOBAL, .id = read_u64(&ids), .splits = read_sized(&splits)});
    }
    table->retired_ids = table->retired_splits = VIEW("");
    return result;
}

/* The table's own buckets go first, so that nothing is added to an index afterwards. Retired buckets serve reads until
 * the catalogue says that their rebuild is finished, so a second pass removes them. */
static struct result finish(struct tables *tables, struct task *task, struct table *table) {
    if ((table->is_deleting && table->snapshot_count > 0) || table_awaits_replicas(table)) {
        return (struct result){.outcome = OUTCOME_BUSY};
    }
    const struct view before = table_encode(table, task->arena);
    struct result result = table->is_deleting        ? done
                           : table_is_remnant(table) ? remnant_empty(task, table)
                                                     : apply_schema(tables, task, table);
    result = result.outcome == OUTCOME_DONE && !table->is_deleting ? local_repair_table(task, table) : result;
    const bool has_heir =
        table->is_deleting &&
        (table_leaves_backup(table) || remnant_needed_until_ms(table, task_moment(task).wall.ms, task->arena) != 0);
    if (table->is_deleting && table->plan.id != 0 && !(has_heir && table->plan_index == 0)) {
        (void)directory_add(table, &table->indexes[table->plan_index], table->plan, task->arena);
    }
    for (uint32_t i = 0; i < table->index_count && result.outcome == OUTCOME_DONE; i++) {
        struct table_index *index = &table->indexes[i];
        if (!table->is_deleting) {
            index->previous_id = 0;
        } else if (index->kind == INDEX_GLOBAL || (index->kind == INDEX_PRIMARY && !has_heir)) {
            result = remove_buckets(task, table, index);
        }
    }
    if (result.outcome == OUTCOME_DONE && (table->is_deleting || table->finished_version == table->version)) {
        result = remove_retired(task, table);
    }
    result = result.outcome == OUTCOME_DONE && !table->is_deleting ? snapshot_verify(task, table) : result;
    if (result.outcome != OUTCOME_DONE) {
        return result;
    }
    if (has_heir) {
        return snapshot_keep_deleted(tables, task, table, before);
    }
    table->origin.stage = SNAPSHOT_COMPLETE;
    table->finished_version = table->version;
    return catalogue_swap(&tables->catalogue, task, table->name, before,
                          table->is_deleting ? VIEW("") : table_encode(table, task->arena));
}

/* Another stage always follows, so a success counts as outdated. */
static struct result finish_stage(struct tables *tables, struct task *task, struct table *table) {
    const bool copies = !table->is_deleting && table->origin.stage != SNAPSHOT_PLANNED;
    struct result result = copies ? snapshot_check_hold(tables, task, table) : done;
    result = copies && result.outcome == OUTCOME_DONE ? apply_schema(tables, task, table) : result;
    result = result.outcome == OUTCOME_DONE ? snapshot_advance(tables, task, table) : result;
    return result.outcome == OUTCOME_DONE ? outdated : result;
}

/* No bucket may add to an index that has been removed, so all adopt the schema first. */
static struct result remove_deleted_indexes(struct tables *tables, struct task *task, struct table *table) {
    ENSURE(table->plan_index == 0); /* the places of the other indexes shift */
    struct result result = done;
    for (uint32_t i = table->index_count - 1; i > 0 && result.outcome == OUTCOME_DONE; i--) {
        struct table_index *index = &table->indexes[i];
        if (index->deleted_in == 0) {
            continue;
        }
        result =
            upkeep_everywhere(task, table, NULL, ARENA_ARRAY(task->arena, struct bucket_state, table_buckets(table)));
        result = result.outcome == OUTCOME_DONE ? remove_buckets(task, table, index) : result;
        if (result.outcome == OUTCOME_DONE) {
            const struct view before = table_encode(table, task->arena);
            memmove(index, index + 1, (--table->index_count - i) * sizeof(*index));
            result = catalogue_swap(&tables->catalogue, task, table->name, before, table_encode(table, task->arena));
        }
    }
    return result;
}

/* The directory then stays as it is until the change is finished, and every bucket has only rows of its own range.
 * Deleted indexes go as early as possible, because a backfill or the split of a table's bucket may need their space. */
static struct result settle_buckets(struct tables *tables, struct task *task, struct table *table) {
    struct result result = table_follows_loss(table) ? splits_recover(tables, task, table) : done;
    result = result.outcome == OUTCOME_DONE && table->plan_index != 0 ? split_finish(tables, task, table) : result;
    result = result.outcome == OUTCOME_DONE ? remove_deleted_indexes(tables, task, table) : result;
    return result.outcome == OUTCOME_DONE && table->plan.id != 0 ? split_finish(tables, task, table) : result;
}

/* Every sweep tries a paused change again. */
static void log_pause(struct tables *tables, struct task *task, const struct table *table) {
    enum { REPEAT_MS = 10 * 60 * 1000 };
    struct instant *next = &tables->next_pause_log[table_primary(table)->id % PAUSE_LOG_SLOTS];
    if (task_moment(task).now.ns >= next->ns) {
        *next = instant_after_ms(task_moment(task).now, REPEAT_MS);
        tables->log_pause(tables, table->name);
    }
}

struct result tables_finish_change(struct tables *tables, struct task *task, struct view name) {
    struct result result;
    do {
        struct table *table = NULL;
        task->lacks_space = false;
        result = catalogue_read(&tables->catalogue, task, name, &table);
        if (result.outcome == OUTCOME_DONE && table != NULL &&
            table_is_unsettled_by_loss(task->scheduler->core, table)) {
            result = snapshot_reconcile(tables, task, table);
        }
        if (result.outcome == OUTCOME_DONE && table != NULL && table->holds.size > 0 &&
            holds_release(tables, task, table)) {
            result = outdated;
        }
        if (result.outcome == OUTCOME_DONE && table != NULL && !table->is_deleting) {
            result = settle_buckets(tables, task, table);
            result = result.outcome == OUTCOME_DONE ? tables_end_ttl(tables, task, table) : result;
        }
        if (result.outcome == OUTCOME_DONE && table != NULL && !table_is_complete(table) && table_follows_loss(table)) {
            result = snapshot_discard(tables, task, name) == OUTCOME_UNCHANGED ? done : outdated;
        }
        if (result.outcome == OUTCOME_DONE && table != NULL && table_is_changing(table)) {
            result = table_needs_source(table) ? finish_stage(tables, task, table) : finish(tables, task, table);
            result = result.outcome == OUTCOME_DONE && table->retired_ids.size > 0 ? outdated : result;
        }
        const bool may_discard = table != NULL && (table->backup.expires_ms != 0 || task->lacks_space);
        if (may_discard && result.outcome != OUTCOME_UNCHANGED &&
            snapshot_discard(tables, task, name) == OUTCOME_DONE) {
            result = outdated;
        }
        if (task->lacks_space && result.outcome == OUTCOME_BUSY && table != NULL && table_is_changing(table)) {
            log_pause(tables, task, table);
        }
    } while (result.outcome == OUTCOME_UNCHANGED && task_sleep(task));
    return result.outcome == OUTCOME_UNCHANGED ? (struct result){.outcome = OUTCOME_BUSY} : result;
}
