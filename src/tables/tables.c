#include "tables/tables.h"

#include "base/heap.h"
#include "tables/jobs.h"

enum { SWEEP_MS = 5000, UPKEEPS_MAX = 32, STEPS_PER_TURN = 16, NAME_BYTES_MAX = 255 };
/* A client's write does not wait for a slower delivery. It notices that at the next tick. */
enum { DELIVERY_WAIT_MS = 50 };

enum job_kind { JOB_UPKEEP, JOB_CHANGE, JOB_SWEEP };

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
    bool is_wanted;      /* its work was asked for after its last step began */
    struct list waiters; /* for its next step */
    struct instant step_began;
    struct outbox_mark delivered;
    size_t table_bytes;
    uint8_t table[NAME_BYTES_MAX];
};

/* A task that waits for one step of a job. It sleeps, so its waiters stay valid until it unlinks them. */
struct waiter {
    struct list_node link;
    struct task *task;
    size_t *awaited;
};

static void release_waiters(struct list *waiters) {
    struct list_node *node;
    while ((node = list_take_first(waiters)) != NULL) {
        const struct waiter *waiter = CONTAINER_OF(node, struct waiter, link);
        if (--*waiter->awaited == 0) {
            task_wake(waiter->task);
        }
    }
}

/* ---- what the jobs run ---- */

static enum job_progress run_upkeep_step(struct job *job, struct view name) {
    struct tables *tables = job->tables;
    struct table *table = catalogue_cached(&tables->catalogue, &job->task, name);
    if (table == NULL || table_primary(table)->id != job->name.table_id) {
        table = NULL;
        (void)catalogue_read(&tables->catalogue, &job->task, name, &table);
    }
    return table != NULL && table_primary(table)->id == job->name.table_id
               ? upkeep_step(tables, &job->task, table, job->name.bucket, &job->delivered)
               : JOB_HAS_FAILED;
}

/* A job that has failed is left to the next sweep. A long one goes to the end of the queue now and then. */
static void run_job(struct task *task) {
    struct job *job = CONTAINER_OF(task, struct job, task);
    const struct view name = view_of(job->table, job->table_bytes);
    if (job->name.kind == JOB_SWEEP) {
        sweep_tables(job->tables, task);
    } else if (job->name.kind == JOB_CHANGE) {
        (void)tables_finish_change(job->tables, task, name);
    }
    for (uint32_t step = 0; job->name.kind == JOB_UPKEEP && job->is_wanted && step < STEPS_PER_TURN; step++) {
        struct list served;
        list_init(&served);
        list_append(&served, &job->waiters);
        job->is_wanted = false;
        job->step_began = task_moment(task).now;
        task_renew(task);
        const enum job_progress progress = run_upkeep_step(job, name);
        release_waiters(&served);
        job->is_wanted = progress == JOB_HAS_MORE || (progress == JOB_IS_DONE && job->is_wanted);
        arena_reset(task->arena);
    }
}

/* ---- starting and ending them ---- */

static void finish_job(struct task *task);

static void start(struct job *job) {
    job->task = (struct task){.run = run_job, .finish = finish_job};
    task_start(&job->tables->scheduler, &job->task);
}

static void start_queued(struct tables *tables) {
    struct list_node *node;
    while (tables->upkeeps < UPKEEPS_MAX && (node = list_take_first(&tables->queued)) != NULL) {
        tables->upkeeps++;
        start(CONTAINER_OF(node, struct job, queued));
    }
}

static void finish_job(struct task *task) {
    struct job *job = CONTAINER_OF(task, struct job, task);
    struct tables *tables = job->tables;
    tables->upkeeps -= job->name.kind == JOB_UPKEEP ? 1 : 0;
    if (job->name.kind == JOB_UPKEEP && job->is_wanted) {
        list_push_back(&tables->queued, &job->queued);
    } else {
        release_waiters(&job->waiters);
        map_remove(&tables->jobs, &job->node);
        heap_give(job);
    }
    start_queued(tables);
}

/* Within a task, the job that this returns does not run before that task waits. Otherwise it may be gone already. */
static struct job *want_job(struct tables *tables, struct job_name name, struct view table) {
    const uint64_t hash = hash64(view_of(&name, sizeof(name)), 0);
    if (table.size > NAME_BYTES_MAX) {
        return NULL;
    }
    for (struct map_node *node = map_first(&tables->jobs, hash); node != NULL; node = map_next(node)) {
        struct job *job = CONTAINER_OF(node, struct job, node);
        if (memcmp(&job->name, &name, sizeof(name)) == 0) {
            job->is_wanted = true;
            return job;
        }
    }
    struct job *job = heap_take(sizeof(*job));
    *job = (struct job){.tables = tables,
                        .name = name,
                        .is_wanted = true,
                        .step_began = core_moment(tables->scheduler.core).now,
                        .table_bytes = table.size};
    list_init(&job->waiters);
    memcpy(job->table, table.data, table.size);
    map_insert(&tables->jobs, &job->node, hash);
    if (name.kind == JOB_UPKEEP) {
        list_push_back(&tables->queued, &job->queued);
        start_queued(tables);
    } else {
        start(job);
    }
    return job;
}

static struct job *want_upkeep(struct tables *tables, const struct table *table, uint32_t bucket) {
    return want_job(tables, (struct job_name){table_primary(table)->id, bucket, JOB_UPKEEP}, table->name);
}

void tables_start_upkeep(struct tables *tables, const struct table *table, uint32_t bucket) {
    (void)want_upkeep(tables, table, bucket);
}

void tables_deliver(struct tables *tables, struct task *task, const struct written_bucket *buckets, size_t count) {
    const struct instant now = task_moment(task).now;
    struct job **jobs = ARENA_ARRAY(task->arena, struct job *, count);
    bool is_quick = count > 0 && !catalogue_is_homed_elsewhere(tables->scheduler.core);
    for (size_t i = 0; i < count; i++) {
        jobs[i] = want_upkeep(tables, buckets[i].table, buckets[i].bucket);
        is_quick = is_quick && jobs[i] != NULL && now.ns < instant_after_ms(jobs[i]->step_began, DELIVERY_WAIT_MS).ns;
    }
    if (!is_quick || !list_empty(&tables->queued)) {
        return;
    }
    struct waiter *waiters = ARENA_ARRAY(task->arena, struct waiter, count);
    size_t awaited = count;
    for (size_t i = 0; i < count; i++) {
        waiters[i] = (struct waiter){.task = task, .awaited = &awaited};
        list_push_back(&jobs[i]->waiters, &waiters[i].link);
    }
    for (bool waits = true; waits && awaited > 0;) {
        waits = task_sleep(task) && task_moment(task).now.ns < instant_after_ms(now, DELIVERY_WAIT_MS).ns;
    }
    for (size_t i = 0; i < count; i++) {
        if (list_node_linked(&waiters[i].link)) {
            list_remove(&waiters[i].link);
        }
    }
}

void tables_start_change(struct tables *tables, struct view name) {
    (void)want_job(tables, (struct job_name){hash64(name, 0), 0, JOB_CHANGE}, name);
}

/* ---- the shard ---- */

static void on_tick(void *self) {
    struct tables *tables = self;
    const struct instant now = core_moment(tables->scheduler.core).now;
    scheduler_tick(&tables->scheduler);
    if (now.ns >= tables->next_sweep.ns) {
        tables->next_sweep = instant_after_ms(now, SWEEP_MS);
        catalogue_prune(&tables->catalogue, now);
        if (catalogue_exists(tables->scheduler.core)) {
            (void)want_job(tables, (struct job_name){0, 0, JOB_SWEEP}, VIEW(""));
        }
    }
}

void tables_attach(struct tables *tables, struct shard *core) {
    *tables = (struct tables){0};
    scheduler_init(&tables->scheduler, core);
    catalogue_init(&tables->catalogue, core_moment(core).wall.ms);
    map_init(&tables->jobs, 0);
    list_init(&tables->queued);
    core_add_program(core, &table_programs);
    core_add_listener(core, &(struct core_listener){.self = tables, .on_tick = on_tick});
}

void tables_detach(struct tables *tables) {
    scheduler_release(&tables->scheduler);
    ENSURE(tables->jobs.size == 0);
    map_release(&tables->jobs);
    catalogue_release(&tables->catalogue);
}
