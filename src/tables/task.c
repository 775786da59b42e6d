#include "tables/task.h"

#include "base/fiber.h"
#include "base/heap.h"
#include "tables/task_memory.h"
#include "wire/operations/operation_cost.h"

/* A stack and an arena serve one task after another, because new ones cost system calls and page faults. */
struct task_fiber {
    struct arena arena;
    struct fiber *fiber;
    void (*run)(void *argument); /* NULL once the task has returned */
    void *argument;
    struct task_fiber *next_idle;
};

enum { IDLE_FIBERS_MAX = 1024 };

static void serve_tasks(void *argument) {
    struct task_fiber *fiber = argument;
    while (fiber->run != NULL) {
        fiber->run(fiber->argument);
        fiber->run = NULL;
        fiber_yield(fiber->fiber);
    }
}

/* Returns NULL if there is no stack to be had. */
static struct task_fiber *task_fiber_take(struct task_fibers *pool, void (*run)(void *argument), void *argument) {
    struct task_fiber *fiber = pool->idle;
    if (fiber != NULL) {
        pool->idle = fiber->next_idle;
        pool->idle_count--;
    } else {
        fiber = heap_take_zeroed(sizeof(*fiber));
        fiber->fiber = fiber_try_new(serve_tasks, fiber);
    }
    if (fiber->fiber == NULL) {
        heap_give(fiber);
        return NULL;
    }
    fiber->run = run;
    fiber->argument = argument;
    return fiber;
}

static void task_fibers_shrink(struct task_fibers *pool, size_t count) {
    while (pool->idle_count > count) {
        struct task_fiber *fiber = task_fiber_take(pool, NULL, NULL);
        (void)fiber_resume(fiber->fiber); /* without a task, serve_tasks() returns */
        fiber_free(fiber->fiber);
        arena_release(&fiber->arena);
        heap_give(fiber);
    }
}

static void task_fiber_give(struct task_fibers *pool, struct task_fiber *fiber) {
    ENSURE(fiber->run == NULL);
    if (arena_bytes(&fiber->arena) > MEMORY_LARGE_BYTES) {
        arena_release(&fiber->arena); /* nothing counts what an idle arena keeps */
    }
    arena_reset(&fiber->arena);
    fiber->next_idle = pool->idle;
    pool->idle = fiber;
    pool->idle_count++;
    task_fibers_shrink(pool, IDLE_FIBERS_MAX);
}

/* How many tasks of one shard have room for their stacks. `budget` may be NULL. */
static size_t task_fibers_max(const struct memory_budget *budget, size_t shard_count) {
    const size_t count = budget != NULL ? budget->tight_bytes / shard_count / TASK_FIBER_BYTES : SIZE_MAX;
    return count > TASK_FIBERS_MIN ? count : TASK_FIBERS_MIN;
}

/* In units of `deadline-ms`. A read that times out is repeated, but a write would be in doubt, so it waits longer. */
enum { TASK_DEADLINES = 5, WRITE_DEADLINES = 4 };

/* ---- operations ---- */

static struct instant usual_deadline(const struct task *task) {
    const uint64_t deadline_ms = core_facts(task->scheduler->core).deadline_ms;
    return instant_after_ms(task_moment(task).now, TASK_DEADLINES * deadline_ms);
}

static void take_result(struct submission *submission, const struct result *result) {
    struct task *task = submission->task;
    const struct read_visitor *visitor = task->visitor;
    if (visitor != NULL && result->outcome == OUTCOME_DONE) {
        visitor->visit(visitor->self, submission, result, core_scratch(task->scheduler->core));
    }
    submission->result = (struct result){.outcome = result->outcome,
                                         .reason = result->reason,
                                         .object = arena_copy(task->arena, visitor == NULL ? result->object : VIEW("")),
                                         .detail = arena_copy(task->arena, result->detail)};
    task->read_bytes += result->object.size;
    task->flow.used_ns += operation_cost_ns(&submission->operation) + result_cost_ns(result);
    flow_finish(&task->flow, submission->window_ns);
    submission_unreserve(submission);
    task_memory_count(task);
    if (--task->awaited == 0) {
        task_wake(task);
    }
}

static void block(struct submission *submission) {
    struct task *task = submission->task;
    list_push_back(&task->blocked, &submission->link);
    if (!list_node_linked(&task->blocked_link)) {
        list_push_back(&task->scheduler->blocked_tasks, &task->blocked_link);
        core_poll_memory(task->scheduler->core);
    }
}

static void submit_to_core(struct submission *submission) {
    struct scheduler *scheduler = submission->task->scheduler;
    (submission->task->ships ? core_ship : core_submit)(scheduler->core, &scheduler->client, &submission->operation,
                                                        (uintptr_t)submission);
}

static bool reserve_at_once(struct submission *submission, bool may_wait) {
    return list_empty(&submission->task->scheduler->blocked_tasks) && submission_reserve(submission, may_wait);
}

static void submit(struct submission *submission) {
    submission->window_ns = flow_start(&submission->task->flow, 0); /* its request has the whole expected cost */
    submission->needs = submission_first_needs(submission);
    /* A shipped write would keep its reservation for as long as the link takes, and clients would wait for it. */
    if (submission->task->ships || submission->needs.write_bytes == 0 || reserve_at_once(submission, true)) {
        submit_to_core(submission);
    } else {
        block(submission);
    }
}

/* An operation that the core postpones again waits for the next poll. */
static void unblock(struct task *task) {
    const struct result busy = {.outcome = OUTCOME_BUSY, .detail = VIEW(CLIENT_MEMORY_FULL_ERROR)};
    struct list blocked;
    list_init(&blocked);
    list_append(&blocked, &task->blocked);
    for (struct list_node *node; (node = list_first(&blocked)) != NULL;) {
        struct submission *submission = CONTAINER_OF(node, struct submission, link);
        const bool gives_up = task_moment(task).now.ns >= task->blocked_until.ns || task_memory_has_read_enough(task);
        if (!gives_up && !submission_reserve(submission, true)) {
            break;
        }
        list_remove(node);
        if (gives_up) {
            take_result(submission, &busy);
        } else {
            submit_to_core(submission);
        }
    }
    list_append(&blocked, &task->blocked);
    list_append(&task->blocked, &blocked);
    if (list_empty(&task->blocked)) {
        list_remove(&task->blocked_link);
    }
}

/* ---- running ---- */

static void run_task(void *argument) {
    struct task *task = argument;
    task->run(task);
}

static void finish(struct task *task) {
    flow_leave(&task->flow);
    task_memory_release(task);
    task->finish(task);
}

/* Without a stack, a request is refused, and background work tries again at the next tick. */
static void make_ready(struct task *task) {
    struct scheduler *scheduler = task->scheduler;
    task->fiber = task_fiber_take(&scheduler->fibers, run_task, task);
    if (task->fiber == NULL && (task->input_bytes > 0 || scheduler->is_stopping)) {
        finish(task);
    } else if (task->fiber == NULL) {
        list_push_back(&scheduler->sleeping, &task->link);
    } else {
        task->arena = &task->fiber->arena;
        list_init(&task->blocked);
        task_renew(task);
        scheduler->request_count += task->input_bytes > 0 ? 1 : 0;
        list_push_back(&scheduler->ready, &task->link);
    }
}

static void resume(struct scheduler *scheduler, struct task *task) {
    struct task_fiber *fiber = task->fiber;
    if (fiber == NULL) {
        (scheduler->is_stopping ? finish : make_ready)(task);
        return;
    }
    if (!scheduler->is_stopping && !flow_may_work(&task->flow, FLOW_CONTINUES)) {
        list_push_back(&scheduler->waiting, &task->link);
        return;
    }
    task->has_paused = false;
    (void)fiber_resume(fiber->fiber);
    if (fiber->run == NULL) {
        scheduler->request_count -= task->input_bytes > 0 ? 1 : 0;
        finish(task);
        task_fiber_give(&scheduler->fibers, fiber);
        return;
    }
    if (task->has_paused) {
        flow_end_slice(&task->flow);
        list_push_back(&scheduler->ready, &task->link);
        return;
    }
    task->awaited = task->outgoing_count;
    task_memory_count(task);
    task->read_bytes = 0;
    task->blocked_until = usual_deadline(task);
    list_push_back(task->awaited > 0 ? &scheduler->waiting : &scheduler->sleeping, &task->link);
    for (size_t i = 0; i < task->outgoing_count; i++) {
        submit(task->outgoing[i]);
    }
    task->outgoing_count = 0;
    flow_end_slice(&task->flow);
}

/* Starts or refuses the first request of the queue. Returns false if there is none, or if it has to wait. */
static bool dequeue(struct list *queue) {
    if (list_empty(queue)) {
        return false;
    }
    struct task *task = CONTAINER_OF(list_first(queue), struct task, link);
    const bool gives_up = task->scheduler->is_stopping || task_moment(task).now.ns >= task->until.ns;
    if (!gives_up && !task_memory_may_start(task)) {
        return false;
    }
    list_remove(&task->link);
    if (gives_up) {
        finish(task);
    } else {
        make_ready(task);
    }
    return true;
}

static bool is_large_request_next(const struct scheduler *scheduler) {
    const struct list_node *small = list_first(&scheduler->small_requests);
    const struct list_node *large = list_first(&scheduler->large_requests);
    return large != NULL && (small == NULL || CONTAINER_OF(large, struct task, link)->until.ns <=
                                                  CONTAINER_OF(small, struct task, link)->until.ns);
}

/* A request starts only when no task is ready, so that the memory of the previous one has been counted. */
static void run_ready(struct scheduler *scheduler) {
    struct list_node *node;
    if (scheduler->is_running) {
        return;
    }
    scheduler->is_running = true;
    do {
        while ((node = list_take_first(&scheduler->ready)) != NULL) {
            resume(scheduler, CONTAINER_OF(node, struct task, link));
        }
    } while ((is_large_request_next(scheduler) && dequeue(&scheduler->large_requests)) ||
             dequeue(&scheduler->small_requests));
    scheduler->is_running = false;
}

/* ---- what the core calls ---- */

static struct submission *submission_of(uint64_t token) {
    return (struct submission *)(uintptr_t)token;
}

/* A task with many large operations keeps waiting for as long as they succeed. */
static void complete(void *self, uint64_t token, const struct result *result) {
    struct submission *submission = submission_of(token);
    if (submission->has_reservation && result->outcome == OUTCOME_DONE) {
        submission->task->blocked_until = usual_deadline(submission->task);
    }
    take_result(submission, result);
    run_ready(self);
}

static bool is_abandoned(void *self, uint64_t token, bool may_write) {
    (void)self;
    (void)may_write;
    return submission_of(token)->task->flow.has_given_up;
}

/* The result follows at once, and is counted then. */
static bool reserve_read(void *self, uint64_t token, size_t bytes) {
    const struct submission *submission = submission_of(token);
    struct task *task = submission->task;
    (void)self;
    return submission->has_reservation || task->visitor != NULL ||
           (!task_memory_has_read_enough(task) && task_memory_may_grow(task, bytes));
}

static bool reserve_write(void *self, uint64_t token, size_t bytes) {
    struct submission *submission = submission_of(token);
    (void)self;
    submission->needs = submission_needs_for(submission, bytes);
    return reserve_at_once(submission, false);
}

static bool lacks_reservation(void *self, uint64_t token) {
    const struct scheduler *scheduler = self;
    const struct submission *submission = submission_of(token);
    return !submission->has_reservation ||
           (submission->needs.write_bytes == 0 &&
            !memory_budget_exceeds_transit(scheduler->budget, submission->needs.result_bytes,
                                           submission->postponements));
}

static bool postpone(void *self, uint64_t token, const struct operation *operation, size_t bytes) {
    struct submission *submission = submission_of(token);
    (void)self, (void)operation;
    submission->postponements++;
    submission_unreserve(submission);
    submission->needs = submission_needs_for(submission, bytes);
    block(submission);
    return true;
}

/* Other threads free memory without notice, so the scheduler polls while anything waits. */
static void poll_memory(void *self) {
    struct scheduler *scheduler = self;
    const struct list *blocked = &scheduler->blocked_tasks;
    scheduler->is_running = true;
    scheduler->is_polling = true;
    for (struct list_node *node = list_first(blocked), *next = NULL; node != NULL; node = next) {
        next = list_next(blocked, node);
        unblock(CONTAINER_OF(node, struct task, blocked_link));
    }
    scheduler->is_running = false;
    run_ready(scheduler);
    scheduler->is_polling = false;
    if (!list_empty(blocked) || !list_empty(&scheduler->small_requests) || !list_empty(&scheduler->large_requests)) {
        core_poll_memory(scheduler->core);
    }
}

/* ---- the scheduler ---- */

void scheduler_init(struct scheduler *scheduler, struct shard *core) {
    static const struct client_memory memory = {reserve_read, reserve_write, lacks_reservation, postpone};
    const struct core_facts facts = core_facts(core);
    *scheduler = (struct scheduler){.core = core,
                                    .client = {scheduler, complete, &memory, is_abandoned},
                                    .budget = facts.memory,
                                    .request_count_max = task_fibers_max(facts.memory, facts.shard_count)};
    list_init(&scheduler->ready);
    list_init(&scheduler->sleeping);
    list_init(&scheduler->waiting);
    list_init(&scheduler->small_requests);
    list_init(&scheduler->large_requests);
    list_init(&scheduler->blocked_tasks);
    core_add_listener(core, &(struct core_listener){.self = scheduler, .on_memory_poll = poll_memory});
}

void scheduler_tick(struct scheduler *scheduler) {
    list_append(&scheduler->ready, &scheduler->sleeping);
    run_ready(scheduler);
    /* Frees some of the fibers that a burst has left idle. */
    const size_t idle = scheduler->fibers.idle_count;
    task_fibers_shrink(&scheduler->fibers, idle - idle / (TASK_FIBERS_MIN + 1));
}

void scheduler_release(struct scheduler *scheduler) {
    scheduler->is_stopping = true;
    list_init(&scheduler->blocked_tasks);
    list_append(&scheduler->ready, &scheduler->waiting);
    scheduler_tick(scheduler);
    task_fibers_shrink(&scheduler->fibers, 0);
}

/* ---- admission ---- */

static void start_if_memory_allows(struct task *task) {
    struct scheduler *scheduler = task->scheduler;
    struct list *queue = task_memory_has_large_input(task) ? &scheduler->large_requests : &scheduler->small_requests;
    (void)flow_start(&task->flow, task->expected_ns(task));
    if (list_empty(queue) && task_memory_may_start(task)) {
        make_ready(task);
        run_ready(scheduler);
    } else if (task_memory_may_queue(task)) {
        flow_end_slice(&task->flow);
        task_renew(task);
        task_memory_count(task);
        list_push_back(queue, &task->link);
        core_poll_memory(scheduler->core);
    } else {
        finish(task);
    }
}

static void run_flow(struct flow *flow) {
    struct task *task = CONTAINER_OF(flow, struct task, flow);
    if (task->fiber != NULL) {
        task_wake(task);
        run_ready(task->scheduler);
        return;
    }
    list_remove(&task->link);
    task->was_shed = flow->state == FLOW_REFUSED;
    (task->was_shed ? finish : start_if_memory_allows)(task);
}

void task_start(struct scheduler *scheduler, struct task *task) {
    struct run_queue *queue = core_run_queue(scheduler->core);
    task->scheduler = scheduler;
    task->flow.run = run_flow;
    flow_join(&task->flow, queue, &queue->background);
    make_ready(task);
    run_ready(scheduler);
}

/* A request whose input has no room to wait starts or fails at once, because only that frees the input. */
void task_admit(struct scheduler *scheduler, struct task *task, size_t input_bytes, enum flow_need need) {
    ENSURE(input_bytes > 0);
    task->scheduler = scheduler;
    task->input_bytes = input_bytes;
    task->flow.run = run_flow;
    if ((scheduler->budget != NULL && !task_memory_may_queue(task)) || flow_may_work(&task->flow, need)) {
        start_if_memory_allows(task);
    } else {
        task_memory_count(task);
        list_push_back(&scheduler->waiting, &task->link);
    }
}

/* ---- within a task ---- */

void task_yield(struct task *task) {
    enum { ITEMS_PER_READING = 32 };
    if (++task->flow.requests % ITEMS_PER_READING == 0 && flow_slice_is_over(&task->flow)) {
        task->has_paused = true;
        fiber_yield(task->fiber->fiber);
    }
}

void task_renew(struct task *task) {
    task->until = usual_deadline(task);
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

/* An election or a restart usually ends these failures within a moment. So does the pause of a deletion that waits for
 * disk space (deletion_space.h). */
static bool is_worth_repeating(const struct submission *submission) {
    const enum outcome outcome = submission->result.outcome;
    const bool deletes = (submission->operation.flags & OPERATION_ALLOWS_OOM) != 0;
    return outcome == OUTCOME_NOREPLICAS || outcome == OUTCOME_NOQUORUM ||
           (deletes && outcome == OUTCOME_REFUSED && submission->result.reason == REASON_DISK_FULL);
}

void task_submit(struct task *task, struct submission *submissions, size_t count) {
    const struct result in_doubt = {.outcome = OUTCOME_INDOUBT}; /* stays if the shard stops before the result comes */
    const uint32_t deadline_ms = core_facts(task->scheduler->core).deadline_ms;
    const struct submission *end = submissions + count;
    struct submission **unfinished = task->outgoing = ARENA_ARRAY(task->arena, struct submission *, count);
    for (size_t i = 0; i < count; i++) {
        struct operation *operation = &submissions[i].operation;
        if (operation->deadline_ms == 0) {
            operation->deadline_ms = deadline_ms * (operation_is_read(operation) ? 1 : WRITE_DEADLINES);
        }
        submissions[i].task = task;
        submissions[i].link = (struct list_node){0};
        submissions[i].claim = 0;
        submissions[i].has_reservation = false;
        submissions[i].postponements = 0;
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
    for (; submissions < end; submissions++) {
        task->lacks_space |= submissions->result.reason == REASON_DISK_FULL;
    }
}

void task_ship(struct task *task, struct submission *submissions, size_t count) {
    task->ships = true;
    task_submit(task, submissions, count);
    task->ships = false;
}

void task_visit_reads(struct task *task, struct submission *reads, size_t count, const struct read_visitor *visitor) {
    task->visitor = visitor;
    task_submit(task, reads, count);
    task->visitor = NULL;
}
