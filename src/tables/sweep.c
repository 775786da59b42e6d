#include "tables/sweep.h"

#include "ring/regional_key.h"
#include "tables/growth/growth.h"
#include "tables/jobs.h"
#include "tables/recovery/rebuild.h"
#include "tables/streams/remnant.h"
#include "tables/recovery/strays.h"
#include "tables/tokens.h"

enum { TABLES_PER_PAGE = 64, CATALOGUE_ID = 0, REPORTS_BYTES_MAX = 32 * 1024 };

struct sweep {
    struct tables *tables;
    struct task *task;
    bool is_due[SWEEP_SLOTS];
    bool may_miss_tables; /* a consistent read of the catalogue has failed */
    bool delays_strays;   /* table_delays_strays() holds for a table of the current catalogue */
    uint64_t backlog;
    uint32_t runs[LOAD_SLOTS];
    struct reader old_reports;
    struct buffer reports;
};

/* ---- the schedule ---- */

static void schedule_by(struct sweep_schedule *schedule, uint64_t table_id, uint64_t due_ms) {
    uint64_t *slot = &schedule->due_ms[table_id % SWEEP_SLOTS];
    *slot = due_ms < *slot ? due_ms : *slot;
}

void sweep_list_by(struct sweep_schedule *schedule, uint64_t due_ms) {
    schedule_by(schedule, CATALOGUE_ID, due_ms);
}

void sweep_note_change(struct sweep_schedule *schedule, struct view key) {
    uint64_t id;
    schedule_by(schedule, bucket_key_id(key, &id) ? id : CATALOGUE_ID, 0);
}

static struct partition partition_of(const struct shard *core, struct view key) {
    return ring_partition_of_key(core_cluster(core).ring, key);
}

static bool coordinates(const struct shard *core, struct partition partition) {
    return core_is_shard_of(core, partition) && core_coordinates(core, partition);
}

bool sweep_covers(const struct shard *core, struct view key) {
    return coordinates(core, partition_of(core, key)) && !catalogue_is_elsewhere(core, regional_key_region(key));
}

/* Returns whether any table can have other work for this shard without a write. */
static bool follow_cluster(struct sweep_schedule *schedule, const struct shard *core) {
    bool has_changed =
        schedule->loss_revision != core_loss_revision(core) || core_moment(core).wall.ms < schedule->wall.ms;
    has_changed = has_changed || schedule->is_home == catalogue_is_elsewhere(core, VIEW(""));
    schedule->is_home = !catalogue_is_elsewhere(core, VIEW(""));
    schedule->wall = core_moment(core).wall;
    schedule->loss_revision = core_loss_revision(core);
    for (uint32_t i = 0; i < ring_partition_count(core_cluster(core).ring); i++) {
        const bool is_coordinator = coordinates(core, (struct partition){(uint16_t)i});
        has_changed = has_changed || is_coordinator != schedule->is_coordinator[i];
        schedule->is_coordinator[i] = is_coordinator;
    }
    return has_changed;
}

/* Slots are cleared before their probes, so that a write during the sweep counts. Returns whether any was due. */
static bool take_due_slots(struct sweep *sweep) {
    struct sweep_schedule *schedule = &sweep->tables->schedule;
    const bool takes_all = follow_cluster(schedule, sweep->task->scheduler->core);
    const struct wall_time now = task_moment(sweep->task).wall;
    bool has_taken = false;
    for (size_t slot = 0; slot < SWEEP_SLOTS; slot++) {
        if (takes_all || schedule->due_ms[slot] <= now.ms) {
            schedule->due_ms[slot] = UINT64_MAX;
            sweep->is_due[slot] = has_taken = true;
        }
    }
    return has_taken;
}

/* ---- reports ---- */

static void add_report(struct sweep *sweep, struct bucket_report report) {
    if (report.items > 0 && buffer_size(&sweep->reports) < REPORTS_BYTES_MAX) {
        write_sized(&sweep->reports, report.table);
        write_sized(&sweep->reports, report.index);
        write_varint(&sweep->reports, report.bucket);
        write_varint(&sweep->reports, report.items);
        write_varint(&sweep->reports, report.bytes);
        write_varint(&sweep->reports, report.copied_percent);
    }
}

bool bucket_report_read(struct reader *reports, struct bucket_report *ret_report) {
    ret_report->table = read_sized(reports);
    ret_report->index = read_sized(reports);
    ret_report->bucket = read_varint(reports);
    ret_report->items = read_varint(reports);
    ret_report->bytes = read_varint(reports);
    ret_report->copied_percent = read_varint(reports);
    return !reports->failed;
}

/* A sweep lists the shared catalogue before that of its region. */
static bool is_listed_later(struct view name, struct view other) {
    const int order = view_compare(region_of_name(name), region_of_name(other));
    return (order != 0 ? order : view_compare(name, other)) > 0;
}

static void keep_old_reports(struct sweep *sweep, const struct table *table) {
    struct bucket_report report;
    for (struct reader next = sweep->old_reports;
         bucket_report_read(&next, &report) && !is_listed_later(report.table, table->name); sweep->old_reports = next) {
        if (view_equal(report.table, table->name) &&
            (report.index.size == 0 || table_find_index(table, report.index) != NULL)) {
            add_report(sweep, report);
        }
    }
}

/* ---- one table ---- */

static bool may_have_upkeep(const struct shard *core, const struct table *table) {
    bool has_global_index = false;
    for (uint32_t i = 1; i < table->index_count; i++) {
        has_global_index = has_global_index || table->indexes[i].kind == INDEX_GLOBAL;
    }
    return !table->is_deleting && (has_global_index || table->version > 1 || table->stream.is_enabled ||
                                   table_keeps_token_entries(core, table));
}

struct probing {
    const struct table *table;
    const struct submission *probes;
    struct upkeep_outlook *outlooks; /* for each probe */
};

static void take_probe(void *self, const struct submission *probe, const struct result *result, struct arena *scratch) {
    struct probing *probing = self;
    probing->outlooks[probe - probing->probes] =
        upkeep_take_probe(probing->table, result->object, task_moment(probe->task).wall, scratch);
}

static uint64_t backlog_of(const struct upkeep_outlook *outlook, struct outbox_mark delivered) {
    const uint64_t first = delivered.sequence > outlook->outbox_head ? delivered.sequence : outlook->outbox_head;
    return first < outlook->outbox_tail ? outlook->outbox_tail - first : 0;
}

static void sweep_buckets(struct sweep *sweep, const struct table *table) {
    struct task *task = sweep->task;
    struct sweep_schedule *schedule = &sweep->tables->schedule;
    struct submission *probes = ARENA_ARRAY(task->arena, struct submission, table_buckets(table));
    struct upkeep_outlook *outlooks = ARENA_ARRAY(task->arena, struct upkeep_outlook, table_buckets(table));
    uint32_t *buckets = ARENA_ARRAY(task->arena, uint32_t, table_buckets(table));
    const struct view probe = upkeep_probe(task->arena);
    size_t count = 0;
    for (uint32_t bucket = 0; bucket < table_buckets(table); bucket++) {
        const struct view key = bucket_key(table, table_primary(table), bucket, task->arena);
        if (schedule->is_coordinator[partition_of(task->scheduler->core, key).value]) {
            buckets[count] = bucket;
            outlooks[count] = (struct upkeep_outlook){0};
            probes[count++].operation = rows_read_operation(key, probe, false);
        }
    }
    task_visit_reads(task, probes, count,
                     &(struct read_visitor){&(struct probing){table, probes, outlooks}, take_probe});
    for (size_t i = 0; i < count; i++) {
        schedule_by(schedule, table_primary(table)->id, outlooks[i].due_ms);
        sweep->backlog +=
            backlog_of(&outlooks[i], delivered_marks_get(&sweep->tables->notes.marks, probes[i].operation.key));
        if (probes[i].result.outcome == OUTCOME_DONE && outlooks[i].due_ms <= task_moment(task).wall.ms) {
            tables_start_upkeep(sweep->tables, table, buckets[i]);
        }
    }
}

static bool has_due_index(const struct sweep *sweep, const struct table *table) {
    bool is_due = false;
    for (const struct table_index *index = table->indexes; index < table->indexes + table->index_count; index++) {
        is_due = is_due || (index->kind != INDEX_LOCAL && sweep->is_due[index->id % SWEEP_SLOTS]);
    }
    return is_due;
}

/* Returns whether a bucket that this shard coordinates needs a count. */
static bool sweep_index(struct sweep *sweep, const struct table *table, uint32_t place, struct split_candidate *best) {
    const struct table_index *index = &table->indexes[place];
    const struct bucket_size *sizes = buckets_measure(sweep->task, table, index, sweep->runs);
    bool needs_count = false;
    for (const struct bucket_size *size = sizes; size < sizes + directory_count(table, index); size++) {
        if (!sweep_covers(sweep->task->scheduler->core, size->key)) {
            continue;
        }
        needs_count = needs_count || size->needs_count;
        if (!table_is_backup(table)) {
            add_report(sweep, (struct bucket_report){table->name, index->name, size->range.bucket, size->items,
                                                     size->bytes, size->copied_percent});
        }
    }
    if (!table_is_backup(table)) {
        growth_consider(sweep->tables, sweep->task, table, place, sizes, sweep->runs, best);
    }
    return needs_count;
}

/* A table stays due while a bucket waits for its count or its split. For a split, the next sweep comes earlier by a
 * random time, or the same shard would always be the first to plan one. */
static void sweep_sizes(struct sweep *sweep, const struct table *table) {
    struct split_candidate best = {0};
    bool needs_count = false;
    for (uint32_t i = 0; i < table->index_count; i++) {
        needs_count |= table->indexes[i].kind != INDEX_LOCAL && sweep_index(sweep, table, i, &best);
    }
    const bool stays_due = needs_count || best.need != SPLIT_UNNEEDED;
    schedule_by(&sweep->tables->schedule, table_primary(table)->id, stays_due ? 0 : UINT64_MAX);
    if (needs_count && !table_is_changing(table)) {
        tables_start_count(sweep->tables, table->name);
    }
    if (best.need != SPLIT_UNNEEDED && table->snapshot_count == 0) {
        sweep->tables->next_sweep = instant_after_ms(
            task_moment(sweep->task).now, SWEEP_MS - core_random(sweep->task->scheduler->core) % (SWEEP_MS / 2));
        if (growth_may_plan(sweep->tables, sweep->task, table, &best)) {
            tables_start_plan(sweep->tables, table, &best);
        }
    }
}

static bool covers_catalogue(const struct sweep *sweep, const struct table *table) {
    return sweep_covers(sweep->task->scheduler->core, catalogue_key(region_of_name(table->name), sweep->task->arena));
}

/* The parent's coordinator may be idle, and the step that should have woken it may have failed. */
static bool reminds_of_split(const struct sweep *sweep, const struct table *table) {
    enum { SWEEPS_PER_REMINDER = 8 };
    const uint64_t sweeps = task_moment(sweep->task).now.ns / NS_PER_MS / SWEEP_MS;
    return sweeps % SWEEPS_PER_REMINDER == SWEEPS_PER_REMINDER - 1 && covers_catalogue(sweep, table);
}

static void sweep_table(struct sweep *sweep, const struct table *table) {
    const struct shard *core = sweep->task->scheduler->core;
    sweep->delays_strays |= table_delays_strays(core, table);
    if (table->backup.expires_ms != 0) {
        schedule_by(&sweep->tables->schedule, CATALOGUE_ID, table->backup.expires_ms);
    }
    if (table_is_remnant(table)) { /* no write announces that a disk has filled */
        schedule_by(&sweep->tables->schedule, CATALOGUE_ID, core_moment(core).wall.ms + REMNANT_GRACE_MS / 2);
    }
    if (table_is_changing(table) || table_needs_rebuild(core, table) || remnant_must_yield(sweep->task, table) ||
        backup_has_expired(table, core_moment(core).wall.ms) || table_is_export(table) || table->holds.size > 0) {
        schedule_by(&sweep->tables->schedule, CATALOGUE_ID, 0);
        if (covers_catalogue(sweep, table)) {
            tables_start_change(sweep->tables, table->name);
        }
    }
    if (table->plan.id != 0) {
        schedule_by(&sweep->tables->schedule, CATALOGUE_ID, 0);
        if (sweep_covers(core, split_parent_key(table, sweep->task->arena)) || reminds_of_split(sweep, table)) {
            tables_start_change(sweep->tables, table->name);
        }
    }
    if (!has_due_index(sweep, table)) {
        keep_old_reports(sweep, table);
    } else if (!table->is_deleting && !table_is_export(table) && !table_is_remnant(table)) {
        sweep_sizes(sweep, table);
    }
    if (sweep->is_due[table_primary(table)->id % SWEEP_SLOTS] && may_have_upkeep(core, table)) {
        sweep_buckets(sweep, table);
    }
    if (table_is_global(table)) {
        sweep->tables->observer.on_swept(sweep->tables, sweep->task, table,
                                         sweep->is_due[table_primary(table)->id % SWEEP_SLOTS]);
    }
}

/* ---- all tables ---- */

/* Buckets with a majority are kept up even while the catalogue has none. The page is empty after a failure. */
static struct row_page list_tables(struct sweep *sweep, struct view region, struct view after) {
    struct task *task = sweep->task;
    struct row_page page;
    if (!sweep->may_miss_tables &&
        catalogue_list(task, region, after, CATALOGUE_END, TABLES_PER_PAGE, true, &page).outcome == OUTCOME_DONE) {
        return page;
    }
    sweep->may_miss_tables = true;
    return catalogue_list(task, region, after, CATALOGUE_END, TABLES_PER_PAGE, false, &page).outcome == OUTCOME_DONE
               ? page
               : (struct row_page){0};
}

/* Call it after the catalogue's tables have been swept. */
static void sweep_strays(struct sweep *sweep, struct view region) {
    if (strays_may_exist(sweep->tables, region) &&
        sweep_covers(sweep->task->scheduler->core, catalogue_key(region, sweep->task->arena))) {
        schedule_by(&sweep->tables->schedule, CATALOGUE_ID, 0);
        const uint64_t loss_ms = catalogue_lost_ms(sweep->task->scheduler->core, region);
        if (!sweep->delays_strays && !sweep->may_miss_tables &&
            !strays_are_paused(&sweep->tables->strays[region.size > 0], loss_ms, task_moment(sweep->task).now)) {
            tables_start_strays(sweep->tables, region);
        }
    }
    sweep->delays_strays = false;
}

static void sweep_catalogue(struct sweep *sweep, struct view region) {
    struct task *task = sweep->task;
    struct buffer after = {0};
    for (bool goes_on = true; goes_on; arena_reset(task->arena)) {
        const struct row_page page = list_tables(sweep, region, buffer_view(&after));
        goes_on = page.count > 0 && page.count < page.total;
        for (uint32_t i = 0; i < page.count; i++) {
            const struct table *table = table_decode(page.rows[i].value, task->arena);
            if (table != NULL) {
                sweep_table(sweep, table);
            }
            buffer_set(&after, page.rows[i].name);
        }
    }
    buffer_release(&after);
}

static void sweep_region(struct sweep *sweep) {
    const struct shard *core = sweep->task->scheduler->core;
    char name[REGION_NAME_SIZE]; /* the ring may change while the task waits */
    const struct view region = view_of(name, local_region(core).size);
    bool is_used;
    view_store(name, local_region(core));
    sweep->may_miss_tables |= catalogue_is_used(sweep->task, region, &is_used).outcome != OUTCOME_DONE;
    if (is_used) {
        sweep_catalogue(sweep, region);
    }
    if (region.size > 0) {
        sweep_strays(sweep, region);
    }
}

void sweep_tables(struct tables *tables, struct task *task) {
    struct sweep sweep = {
        .tables = tables, .task = task, .old_reports = reader_of(buffer_view(&tables->bucket_reports))};
    memcpy(sweep.runs, tables->notes.runs, sizeof(sweep.runs));
    memset(tables->notes.runs, 0, sizeof(sweep.runs));
    task->until = task_moment(task).now; /* a failed read is left to the next sweep */
    const bool has_work = take_due_slots(&sweep);
    if (has_work && tables->schedule.is_home) {
        sweep_catalogue(&sweep, VIEW(""));
        sweep_strays(&sweep, VIEW(""));
    }
    if (has_work) {
        sweep_region(&sweep);
        tables->full_sweeps += sweep.may_miss_tables ? 0 : 1;
    }
    if (sweep.may_miss_tables) {
        memset(tables->schedule.due_ms, 0, sizeof(tables->schedule.due_ms));
    }
    tables->counts.backlog = sweep.backlog;
    if (has_work) {
        buffer_swap(&tables->bucket_reports, &sweep.reports);
    }
    buffer_release(&sweep.reports);
}
