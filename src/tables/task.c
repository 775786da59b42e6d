#include "tables/task.h"

#include "base/fiber.h"
#include "base/heap.h"

enum { IDLE_FIBERS_MAX = 64 };
/* In units of `deadline-ms`. A read that times out is repeated, but a write would be in doubt, so it waits longer. */
enum { TASK_DEADLINES = 5, WRITE_DEADLINES = 4 };

/* A fiber and an arena serve one task after another, because new ones cost system calls and page faults. */
struct task_fiber {
    struct list_node link;
    struct fiber *fiber;
    struct arena arena;
    struct task *task; /* NULL while it is idle; resuming it then ends it */
};

static void serve_tasks(void *argument) {
    struct task_fiber *fiber = argument;
    while (fiber->task != NULL) {
        fiber->task->run(fiber->task);
        fiber->task = NULL;
        fiber_yield(fiber->fiber);
    }
}

static struct task_fiber *take_fiber(struct scheduler *scheduler) {
    struct list_node *idle = list_take_first(&scheduler->idle_fibers);
    if (idle != NULL) {
        scheduler->idle_count--;
        return CONTAINER_OF(idle, struct task_fiber, link);
    }
    struct task_fiber *fiber = heap_take_zeroed(sizeof(*fiber));
    fiber->fiber = fiber_new(serve_tasks, fiber);
    return fiber;
}

static void free_fiber(struct task_fiber *fiber) {
    (void)fiber_resume(fiber->fiber);
    fiber_free(fiber->fiber);
    arena_release(&fiber->arena);
    heap_give(fiber);
}

static void give_fiber(struct scheduler *scheduler, struct task_fiber *fiber) {
    if (scheduler->idle_count == IDLE_FIBERS_MAX) {
        free_fiber(fiber);
        return;
    }
    arena_reset(&fiber->arena);
    list_push_front(&scheduler->idle_fibers, &fiber->link);
    scheduler->idle_count++;
}

/* ---- memory ---- */

/* Returns whether the other clients of the node leave room for the task. */
static bool hold(struct task *task, size_t bytes) {
    struct scheduler *scheduler = task->scheduler;
    struct memory_budget *budget = core_facts(scheduler->core).memory;
    scheduler->held_bytes = scheduler->held_bytes - task->held_bytes + bytes;
    task->held_bytes = bytes;
    const size_t used = memory_budget_report(budget, MEMORY_FOR_CLIENTS, &scheduler->account, scheduler->held_bytes);
    return budget == NULL || used - bytes <= budget->full_bytes;
}

static struct result keep_result(const struct submission *submission, const struct result *result) {
    struct task *task = submission->task;
    if (result->object.size >= MEMORY_LARGE_BYTES && operation_is_read(&submission->operation) &&
        !hold(task, arena_bytes(task->arena) + result->object.size)) {
        (void)hold(task, arena_bytes(task->arena));
        return (struct result){.outcome = OUTCOME_BUSY, .detail = VIEW(CLIENT_MEMORY_FULL_ERROR)};
    }
    return (struct result){.outcome = result->outcome,
                           .reason = result->reason,
                           .object = arena_copy(task->arena, result->object),
                           .detail = arena_copy(task->arena, result->detail)};
}

/* ---- running ---- */

static void resume(struct scheduler *scheduler, struct task *task) {
    struct task_fiber *fiber = task->fiber;
    (void)fiber_resume(fiber->fiber);
    (void)hold(task, fiber->task != NULL ? arena_bytes(task->arena) : 0);
    if (fiber->task == NULL) {
        task->finish(task);
        give_fiber(scheduler, fiber);
        return;
    }
    task->awaited = task->outgoing_count;
    list_push_back(task->awaited > 0 ? &scheduler->waiting : &scheduler->sleeping, &task->link);
    for (size_t i = 0; i < task->outgoing_count; i++) {
        task->outgoing[i]->is_postponed = false;
        core_submit(scheduler->core, &scheduler->client, &task->outgoing[i]->operation, (uintptr_t)task->outgoing[i]);
    }
    task->outgoing_count = 0;
}

static void run_ready(struct scheduler *scheduler) {
    struct list_node *node;
    if (scheduler->is_running) {
        return;
    }
    scheduler->is_running = true;
    while ((node = list_take_first(&scheduler->ready)) != NULL) {
        resume(scheduler, CONTAINER_OF(node, struct task, link));
    }
    scheduler->is_running = false;
}

static void take_result(struct submission *submission, const struct result *result) {
    struct task *task = submission->task;
    submission->result = keep_result(submission, result);
    if (--task->awaited == 0) {
        list_remove(&task->link);
        list_push_back(&task->scheduler->ready, &task->link);
    }
}

static void complete(void *self, uint64_t token, const struct result *result) {
    take_result((struct submission *)(uintptr_t)token, result);
    run_ready(self);
}

/* Tasks count a result when it arrives, so they reserve nothing ahead. */
static bool reserve(void *self, uint64_t token, size_t bytes) {
    (void)self, (void)token, (void)bytes;
    return true;
}

static bool lacks_reservation(void *self, uint64_t token) {
    (void)self, (void)token;
    return false;
}

/* A replica has dropped a large result, because too many others are on their way from it. The core still has the
 * operation during this call, so the task goes on later. */
static bool postpone(void *self, uint64_t token, const struct operation *operation, size_t bytes) {
    struct submission *submission = (struct submission *)(uintptr_t)token;
    (void)self, (void)operation, (void)bytes;
    submission->is_postponed = true;
    take_result(submission, &(struct result){.outcome = OUTCOME_BUSY, .detail = VIEW(CLIENT_MEMORY_FULL_ERROR)});
    return true;
}

void scheduler_init(struct scheduler *scheduler, struct shard *core) {
    static const struct client_memory memory = {reserve, reserve, lacks_reservation, postpone};
    *scheduler =
        (struct scheduler){.core = core, .client = {.self = scheduler, .complete = complete, .memory = &memory}};
    list_init(&scheduler->ready);
    list_init(&scheduler->sleeping);
    list_init(&scheduler->waiting);
    list_init(&scheduler->idle_fibers);
}

void scheduler_tick(struct scheduler *scheduler) {
    list_append(&scheduler->ready, &scheduler->sleeping);
    run_ready(scheduler);
}

void scheduler_release(struct scheduler *scheduler) {
    struct list_node *node;
    scheduler->is_stopping = true;
    list_append(&scheduler->ready, &scheduler->waiting);
    scheduler_tick(scheduler);
    while ((node = list_take_first(&scheduler->idle_fibers)) != NULL) {
        free_fiber(CONTAINER_OF(node, struct task_fiber, link));
    }
}

void task_start(struct scheduler *scheduler, struct task *task) {
    task->scheduler = scheduler;
    task->fiber = take_fiber(scheduler);
    task->fiber->task = task;
    task->arena = &task->fiber->arena;
    task_renew(task);
    list_push_back(&scheduler->ready, &task->link);
    run_ready(scheduler);
}

/* ---- within a task ---- */

void task_renew(struct task *task) {
    const uint64_t deadline_ms = core_facts(task->scheduler->core).deadline_ms;
    task->until = instant_after_ms(task_moment(task).now, TASK_DEADLINES * deadline_ms);
}

bool task_sleep(struct task *task) {
    if (task->scheduler->is_stopping || task_moment(task).now.ns >= task->until.ns) {
        return false;
    }
    fiber_yield(task->fiber->fiber);
    return !task->scheduler->is_stopping;
}

void task_wake(struct task *task) {
    list_remove(&task->link);
    list_push_back(&task->scheduler->ready, &task->link);
}

/* An election or a restart usually ends these failures within a moment. */
static bool is_worth_repeating(const struct submission *submission) {
    const enum outcome outcome = submission->result.outcome;
    return submission->is_postponed || outcome == OUTCOME_NOREPLICAS || outcome == OUTCOME_NOQUORUM;
}

void task_submit(struct task *task, struct submission *submissions, size_t count) {
    const struct result in_doubt = {.outcome = OUTCOME_INDOUBT}; /* stays if the shard stops before the result comes */
    const uint32_t deadline_ms = core_facts(task->scheduler->core).deadline_ms;
    struct submission **unfinished = task->outgoing = ARENA_ARRAY(task->arena, struct submission *, count);
    for (size_t i = 0; i < count; i++) {
        struct operation *operation = &submissions[i].operation;
        if (operation->deadline_ms == 0) {
            operation->deadline_ms = deadline_ms * (operation_is_read(operation) ? 1 : WRITE_DEADLINES);
        }
        submissions[i].task = task;
        submissions[i].result = in_doubt;
        unfinished[i] = &submissions[i];
    }
    for (bool goes_on = count > 0 && !task->scheduler->is_stopping; goes_on; goes_on = count > 0 && task_sleep(task)) {
        for (size_t i = 0; i < count; i++) {
            unfinished[i]->result = in_doubt;
        }
        task->outgoing_count = count;
        fiber_yield(task->fiber->fiber);
        const size_t submitted = count;
        count = 0;
        for (size_t i = 0; i < submitted; i++) {
            unfinished[count] = unfinished[i];
            count += is_worth_repeating(unfinished[i]) ? 1 : 0;
        }
    }
}
