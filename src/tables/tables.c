#include "tables/tables.h"

#include "base/heap.h"
#include "base/numbers.h"
#include "items/text.h"
#include "tables/growth/growth.h"
#include "tables/jobs.h"
#include "tables/recovery/strays.h"

enum { UPKEEPS_MAX = 32, STEPS_PER_TURN = 16, BULK_STEPS_PER_TURN = 4 };
/* One bucket at a time does bulk work, and one more for so much expiry credit (tables/programs.h). */
enum { CREDIT_PER_BULK_UPKEEP = 512, BULK_UPKEEPS_MAX = 32 };
/* By then a sweep has removed the delivered entries. */
enum { MARK_SWEEPS = 2 };

enum job_kind {
    JOB_CALL,
    JOB_TRIM,
    JOB_UPKEEP,
    JOB_BULK_UPKEEP,
    JOB_CHANGE,
    JOB_SWEEP,
    JOB_REFRESH,
    JOB_COUNT,
    JOB_PLAN,
    JOB_STRAYS
};

/* Two jobs are the same if these are equal. */
struct job_name {
    uint64_t table_id;
    uint32_t bucket;
    enum job_kind kind;
};

struct job {
    struct map_node node;
    struct list_node queued;
    struct task task;
    struct tables *tables;
    struct job_name name;
    uint32_t wants; /* how often its work was asked for since its last step began */
    struct instant step_began;
    struct outbox_mark delivered; /* as far as it has heard */
    /* Of a JOB_CALL. */
    struct list waiters;
    uint64_t outbox_end; /* the greatest that a write has reported since its last step began */
    /* Of a JOB_PLAN: the latest candidate, and the version of the table that has it. */
    struct split_candidate candidate;
    uint64_t candidate_version;
    size_t table_bytes;
    uint8_t table[STORED_NAME_BYTES_MAX];
};

/* A task that waits for a JOB_CALL. It sleeps, so its waiters stay valid until it unlinks them. */
struct waiter {
    struct list_node link;
    struct task *task;
    size_t *awaited;
    uint64_t outbox_end;
};

static void release_waiters(struct job *job, uint64_t outbox_end) {
    LIST_FOR_EACH_SAFE (struct waiter, waiter, link, &job->waiters) {
        if (waiter->outbox_end > outbox_end) {
            continue;
        }
        list_remove(&waiter->link);
        if (--*waiter->awaited == 0) {
            task_wake(waiter->task);
        }
    }
}

/* ---- what the jobs run ---- */

static struct job *want_job(struct tables *tables, struct job_name name, struct view table);

static struct view table_of(const struct job *job) {
    return view_of(job->table, job->table_bytes);
}

static void want_for_same_bucket(const struct job *job, enum job_kind kind) {
    (void)want_job(job->tables, (struct job_name){job->name.table_id, job->name.bucket, kind}, table_of(job));
}

static bool has_bucket_of(const struct table *table, const struct job *job) {
    return table != NULL && table_primary(table)->id == job->name.table_id && job->name.bucket < table_buckets(table);
}

/* Returns the table of the job's bucket, or NULL if that is gone or cannot be read. */
static const struct table *begin_step(struct job *job) {
    arena_reset(job->task.arena);
    task_renew(&job->task);
    job->step_began = task_moment(&job->task).now;
    struct table *table = catalogue_cached(&job->tables->catalogue, &job->task, table_of(job));
    if (!has_bucket_of(table, job)) {
        table = NULL;
        (void)catalogue_read(&job->tables->catalogue, &job->task, table_of(job), &table);
    }
    return has_bucket_of(table, job) ? table : NULL;
}

/* One call serves all writes of this shard that have been answered so far. */
static void run_calls(struct job *job) {
    for (uint32_t step = 0; job->wants > 0 && step < STEPS_PER_TURN; step++) {
        const uint64_t end = job->outbox_end;
        job->wants = 0;
        job->outbox_end = 0;
        const struct table *table = begin_step(job);
        if (table == NULL || !delivery_await(&job->task, table, job->name.bucket, end, &job->delivered)) {
            job->wants = 0;
            return;
        }
        release_waiters(job, job->delivered.sequence);
        if (job->outbox_end != 0 && job->outbox_end <= job->delivered.sequence) {
            job->wants = 0;
        }
    }
}

struct upkeep_progress {
    bool has_failed;
    bool needs_step;    /* the schema has changed, or the step could not remove all that it was asked to */
    bool has_delivered; /* entries that a further step can remove */
    bool has_bulk_work; /* expired items or stream records to delete */
};

static struct upkeep_progress run_upkeep_step(struct job *job, enum upkeep_scope scope, bool delivers) {
    const struct upkeep_progress failure = {.has_failed = true};
    struct tables *tables = job->tables;
    struct task *task = &job->task;
    const struct table *table = begin_step(job);
    if (table == NULL) {
        return failure;
    }
    const struct view key = bucket_key(table, table_primary(table), job->name.bucket, task->arena);
    const struct outbox_mark own_mark = delivered_marks_get(&tables->notes.marks, key);
    const struct upkeep_request request = {
        .scope = scope, .delivered = own_mark.sequence > job->delivered.sequence ? own_mark : job->delivered};
    struct submission step = {.operation = upkeep_operation(table, job->name.bucket, &request, task->arena)};
    struct upkeep_reply reply;
    task_submit(task, &step, 1);
    const enum bucket_status status =
        step.result.outcome == OUTCOME_DONE ? program_status(step.result.object) : BUCKET_BROKEN;
    if (status == BUCKET_OLD_SCHEMA) {
        struct table *latest;
        const bool has_read = catalogue_read(&tables->catalogue, task, table->name, &latest).outcome == OUTCOME_DONE;
        return has_read && latest != NULL && latest->version > table->version
                   ? (struct upkeep_progress){.needs_step = true}
                   : failure;
    }
    if (status != BUCKET_DONE || !upkeep_take_reply(step.result.object, &reply)) {
        return failure;
    }
    tables->counts.expired += reply.expired;
    const uint64_t end = reply.state.outbox_tail.sequence;
    const uint64_t asked = request.delivered.sequence;
    const struct upkeep_progress progress = {.needs_step = reply.state.outbox_head.sequence < asked && asked <= end,
                                             .has_delivered = delivers && reply.state.outbox_head.sequence < end &&
                                                              reply.state.held_until == 0,
                                             .has_bulk_work = reply.has_more};
    return !progress.has_delivered || delivery_await(task, table, job->name.bucket, end, &job->delivered) ? progress
                                                                                                          : failure;
}

static void run_upkeep(struct job *job) {
    job->wants = 0;
    struct upkeep_progress progress = run_upkeep_step(job, UPKEEP_TRIMS, job->name.kind == JOB_UPKEEP);
    if (progress.has_delivered) {
        progress = run_upkeep_step(job, UPKEEP_TRIMS, false);
    }
    job->wants = progress.has_failed ? 0 : job->wants + (progress.needs_step ? 1 : 0);
    if (progress.has_bulk_work) {
        want_for_same_bucket(job, JOB_BULK_UPKEEP);
    }
}

static void run_bulk_upkeep(struct job *job) {
    struct upkeep_progress progress = {.has_bulk_work = true};
    for (uint32_t step = 0; (progress.has_bulk_work || progress.needs_step) && step < BULK_STEPS_PER_TURN; step++) {
        progress = run_upkeep_step(job, UPKEEP_ALL, true);
    }
    job->wants = progress.has_bulk_work || progress.needs_step ? 1 : 0;
    if (progress.has_delivered && job->wants == 0) {
        want_for_same_bucket(job, JOB_TRIM);
    }
}

/* A job that has failed is left to the next sweep. A long one goes to the end of its queue now and then. */
static void run_job(struct task *task) {
    struct job *job = CONTAINER_OF(task, struct job, task);
    switch (job->name.kind) {
    case JOB_CALL:
        run_calls(job);
        break;
    case JOB_TRIM:
    case JOB_UPKEEP:
        run_upkeep(job);
        break;
    case JOB_BULK_UPKEEP:
        run_bulk_upkeep(job);
        break;
    case JOB_CHANGE:
        (void)tables_finish_change(job->tables, task, table_of(job));
        break;
    case JOB_COUNT:
        table_count_buckets(job->tables, task, table_of(job));
        break;
    case JOB_PLAN: {
        const struct split_candidate candidate = job->candidate; /* the next sweep can replace it */
        growth_plan(job->tables, task, table_of(job), job->candidate_version, &candidate);
        break;
    }
    case JOB_REFRESH:
        (void)catalogue_read(&job->tables->catalogue, task, table_of(job), &(struct table *){NULL});
        break;
    case JOB_STRAYS:
        strays_remove(job->tables, task, table_of(job)); /* this job has a region in place of a table */
        break;
    case JOB_SWEEP:
        sweep_tables(job->tables, task);
        break;
    }
}

/* ---- starting and ending them ---- */

static void finish_job(struct task *task);

static void start(struct job *job) {
    job->task = (struct task){.run = run_job, .finish = finish_job};
    task_start(&job->tables->scheduler, &job->task);
}

/* NULL for the kinds that start at once. */
static struct job_queue *queue_of(struct tables *tables, enum job_kind kind) {
    if (kind == JOB_CALL || kind == JOB_TRIM || kind == JOB_UPKEEP) {
        return &tables->upkeeps;
    }
    return kind == JOB_BULK_UPKEEP ? &tables->bulk_upkeeps : NULL;
}

static void start_queued(struct job_queue *queue) {
    struct list_node *node;
    while (queue->running < queue->running_max && (node = list_take_first(&queue->waiting)) != NULL) {
        queue->running++;
        start(CONTAINER_OF(node, struct job, queued));
    }
}

static void finish_job(struct task *task) {
    struct job *job = CONTAINER_OF(task, struct job, task);
    struct job_queue *queue = queue_of(job->tables, job->name.kind);
    if (queue != NULL && job->wants > 0) {
        list_push_back(&queue->waiting, &job->queued);
    } else {
        release_waiters(job, UINT64_MAX);
        map_remove(&job->tables->jobs, &job->node);
        heap_give(job);
    }
    if (queue != NULL) {
        queue->running--;
        start_queued(queue);
    }
}

/* Within a task, the job that this returns does not run before that task waits. Otherwise it may be gone already. */
static struct job *want_job(struct tables *tables, struct job_name name, struct view table) {
    const uint64_t hash = hash64(view_of(&name, sizeof(name)), 0);
    if (table.size > STORED_NAME_BYTES_MAX) {
        return NULL;
    }
    MAP_FOR_EACH_MATCH (struct job, job, node, &tables->jobs, hash) {
        if (memcmp(&job->name, &name, sizeof(name)) == 0) {
            job->wants++;
            return job;
        }
    }
    struct job *job = heap_take(sizeof(*job));
    *job = (struct job){.tables = tables,
                        .name = name,
                        .wants = 1,
                        .step_began = core_moment(tables->scheduler.core).now,
                        .table_bytes = table.size};
    list_init(&job->waiters);
    memcpy(job->table, table.data, table.size);
    map_insert(&tables->jobs, &job->node, hash);
    struct job_queue *queue = queue_of(tables, name.kind);
    if (queue != NULL) {
        list_push_back(&queue->waiting, &job->queued);
        start_queued(queue);
    } else {
        start(job);
    }
    return job;
}

static struct job *want_for_bucket(struct tables *tables, const struct table *table, uint32_t bucket,
                                   enum job_kind kind) {
    return want_job(tables, (struct job_name){table_primary(table)->id, bucket, kind}, table->name);
}

void tables_start_upkeep(struct tables *tables, const struct table *table, uint32_t bucket) {
    (void)want_for_bucket(tables, table, bucket, JOB_UPKEEP);
}

void tables_start_trim(struct tables *tables, const struct table *table, uint32_t bucket) {
    (void)want_for_bucket(tables, table, bucket, JOB_TRIM);
}

void tables_start_delivery(struct tables *tables, const struct table *table, uint32_t bucket) {
    (void)want_for_bucket(tables, table, bucket, JOB_CALL);
}

/* A client's write does not wait for a slower delivery. It notices that at the next tick. */
static bool is_late(const struct job *job, struct instant now) {
    return now.ns >= instant_after_ms(job->step_began, DELIVERY_WAIT_MS).ns;
}

void tables_deliver(struct tables *tables, struct task *task, const struct written_bucket *buckets, size_t count) {
    const struct instant now = task_moment(task).now;
    struct job **jobs = ARENA_ARRAY(task->arena, struct job *, count);
    bool is_quick = count > 0;
    for (size_t i = 0; i < count; i++) {
        jobs[i] = want_for_bucket(tables, buckets[i].table, buckets[i].bucket, JOB_CALL);
        if (jobs[i] != NULL) {
            jobs[i]->outbox_end = max_u64(jobs[i]->outbox_end, buckets[i].outbox_end);
        }
        is_quick = is_quick && jobs[i] != NULL && !is_late(jobs[i], now) &&
                   !catalogue_is_elsewhere(tables->scheduler.core, region_of_name(buckets[i].table->name));
    }
    struct list_node *next = list_first(&tables->upkeeps.waiting);
    if (!is_quick || (next != NULL && is_late(CONTAINER_OF(next, struct job, queued), now))) {
        return;
    }
    struct waiter *waiters = ARENA_ARRAY(task->arena, struct waiter, count);
    size_t awaited = count;
    for (size_t i = 0; i < count; i++) {
        waiters[i] = (struct waiter){.task = task, .awaited = &awaited, .outbox_end = buckets[i].outbox_end};
        list_push_back(&jobs[i]->waiters, &waiters[i].link);
    }
    for (bool waits = true; waits && awaited > 0;) {
        waits = task_sleep(task) && task_moment(task).now.ns < instant_after_ms(now, DELIVERY_WAIT_MS).ns;
    }
    for (size_t i = 0; i < count; i++) {
        list_remove_if_linked(&waiters[i].link);
    }
}

void tables_refresh_definition(struct tables *tables, struct view name) {
    if (catalogue_claim_refresh(&tables->catalogue, name, core_moment(tables->scheduler.core).now)) {
        (void)want_job(tables, (struct job_name){hash64(name, 0), 0, JOB_REFRESH}, name);
    }
}

void tables_start_change(struct tables *tables, struct view name) {
    (void)want_job(tables, (struct job_name){hash64(name, 0), 0, JOB_CHANGE}, name);
}

void tables_start_strays(struct tables *tables, struct view region) {
    (void)want_job(tables, (struct job_name){hash64(region, 0), 0, JOB_STRAYS}, region);
}

void tables_start_count(struct tables *tables, struct view name) {
    (void)want_job(tables, (struct job_name){hash64(name, 0), 0, JOB_COUNT}, name);
}

void tables_start_plan(struct tables *tables, const struct table *table, const struct split_candidate *candidate) {
    struct job *job = want_job(tables, (struct job_name){hash64(table->name, 0), 0, JOB_PLAN}, table->name);
    if (job != NULL) {
        job->candidate = *candidate;
        job->candidate_version = table->version;
    }
}

/* ---- the shard ---- */

static void on_tick(void *self) {
    struct tables *tables = self;
    const struct instant now = core_moment(tables->scheduler.core).now;
    scheduler_tick(&tables->scheduler);
    delivery_tick(tables);
    tables->bulk_upkeeps.running_max =
        (uint32_t)min_u64(1 + tables->notes.expiry_credit / CREDIT_PER_BULK_UPKEEP, BULK_UPKEEPS_MAX);
    start_queued(&tables->bulk_upkeeps);
    tables->observer.on_tick(tables);
    if (now.ns >= tables->next_sweep.ns) {
        tables->notes.expiry_credit /= 2;
        tables->next_sweep = instant_after_ms(now, SWEEP_MS);
        delivered_marks_prune(&tables->notes.marks, MARK_SWEEPS);
        catalogue_prune(&tables->catalogue, now);
        if (catalogue_exists(tables->scheduler.core)) {
            growth_ignore_bursts(&tables->notes);
            (void)want_job(tables, (struct job_name){0, 0, JOB_SWEEP}, VIEW(""));
        }
    }
}

static void on_rows_stored(void *self, struct view key) {
    struct tables *tables = self;
    sweep_note_change(&tables->schedule, key);
    delivery_note_change(tables, key);
    tables->observer.on_rows_stored(tables, key);
}

static void on_turn_end(void *self) {
    delivery_start_queued(self);
}

static void on_call(void *self, const struct core_caller *caller, struct view key, struct view value) {
    delivery_take_call(self, caller, key, value);
}

void tables_attach(struct tables *tables, struct shard *core) {
    *tables = (struct tables){.upkeeps.running_max = UPKEEPS_MAX, .bulk_upkeeps.running_max = 1};
    scheduler_init(&tables->scheduler, core);
    catalogue_init(&tables->catalogue, core_moment(core).wall.ms);
    delivery_queue_init(&tables->deliveries);
    map_init(&tables->jobs, 0);
    list_init(&tables->upkeeps.waiting);
    list_init(&tables->bulk_upkeeps.waiting);
    map_init(&tables->notes.marks.by_bucket, 0);
    tables->programs = table_programs(&tables->notes);
    core_add_program(core, &tables->programs);
    core_add_listener(core, &(struct core_listener){.self = tables,
                                                    .on_tick = on_tick,
                                                    .on_turn_end = on_turn_end,
                                                    .on_rows_stored = on_rows_stored,
                                                    .on_call = on_call});
}

void tables_detach(struct tables *tables) {
    scheduler_release(&tables->scheduler);
    ENSURE(tables->jobs.size == 0);
    map_release(&tables->jobs);
    delivery_queue_release(&tables->deliveries);
    delivered_marks_prune(&tables->notes.marks, 0);
    map_release(&tables->notes.marks.by_bucket);
    buffer_release(&tables->bucket_reports);
    catalogue_release(&tables->catalogue);
}
