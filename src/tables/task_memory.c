#include "tables/task_memory.h"

enum {
    SMALL_ARENA_BYTES = 2 * MEMORY_LARGE_BYTES,
    /* Parsed JSON can take 16 times its size. */
    SMALL_INPUT_BYTES = SMALL_ARENA_BYTES / 16,
    /* The items, and the operations that carry them. */
    INPUT_COPIES = 2,
    /* The program's changes and the tree nodes, besides the copies of any write. */
    PROGRAM_COPIES = 2,
};

/* ---- counting ---- */

static void hold(struct task *task, enum memory_use use, size_t bytes) {
    struct scheduler *scheduler = task->scheduler;
    scheduler->held_bytes[use] += bytes - task->held_bytes[use]; /* a decrease wraps around */
    task->held_bytes[use] = bytes;
    /* Small tasks come and go too often to write to memory that other threads read. */
    const size_t unreported = use == MEMORY_FOR_CLIENTS ? (size_t)TASK_FIBERS_MIN * TASK_FIBER_BYTES : 0;
    const size_t total = scheduler->held_bytes[use];
    (void)memory_budget_report(scheduler->budget, use, &scheduler->accounts[use], total > unreported ? total : 0);
}

static size_t held_by_others(const struct task *task, enum memory_use use) {
    const size_t used = memory_budget_used(task->scheduler->budget, use);
    return used > task->held_bytes[use] ? used - task->held_bytes[use] : 0;
}

static size_t working_bytes(const struct task *task) {
    return task->fiber != NULL ? arena_bytes(task->arena) + task->expected_bytes : 0;
}

void task_memory_count(struct task *task) {
    if (task->scheduler->budget == NULL) {
        return;
    }
    const size_t bytes = working_bytes(task);
    hold(task, MEMORY_FOR_CLIENTS,
         task->input_bytes + task->batch_bytes + (task->fiber != NULL ? TASK_FIBER_BYTES : 0) + bytes);
    hold(task, MEMORY_FOR_TASKS, bytes > SMALL_ARENA_BYTES ? bytes : 0);
    /* A task without operations is asleep, and may stay so for the length of a backfill. */
    if (bytes <= SMALL_ARENA_BYTES || task->awaited == 0) {
        memory_permit_give(task->scheduler->budget, PERMIT_TASK, task);
    }
}

void task_memory_release(struct task *task) {
    if (task->scheduler->budget == NULL) {
        return;
    }
    hold(task, MEMORY_FOR_CLIENTS, 0);
    hold(task, MEMORY_FOR_TASKS, 0);
    memory_permit_give(task->scheduler->budget, PERMIT_TASK, task);
}

/* Redis commands that wait for memory give up once no holder makes progress. */
static void note_progress(const struct task *task) {
    atomic_store_explicit(&task->scheduler->budget->progress_ns, task_moment(task).now.ns, memory_order_relaxed);
}

/* ---- room for tasks ---- */

/* Input is accepted up to `full_bytes`, and only running it frees it, so tasks need room beyond that. */
static bool are_clients_full(const struct task *task) {
    const struct memory_budget *budget = task->scheduler->budget;
    const size_t of_tasks = held_by_others(task, MEMORY_FOR_TASKS);
    return held_by_others(task, MEMORY_FOR_CLIENTS) > budget->full_bytes + budget->tight_bytes + of_tasks;
}

bool task_memory_has_large_input(const struct task *task) {
    return task->input_bytes > SMALL_INPUT_BYTES;
}

bool task_memory_may_queue(const struct task *task) {
    return held_by_others(task, MEMORY_FOR_CLIENTS) <= task->scheduler->budget->full_bytes;
}

/* The permit is handed out only at a poll, where the tasks that have waited longest come first, and where each shard
 * has the same chance. */
static bool has_room(struct task *task, size_t bytes) {
    struct memory_budget *budget = task->scheduler->budget;
    if (are_clients_full(task)) {
        return false;
    }
    return memory_budget_used(budget, MEMORY_FOR_TASKS) + bytes <= budget->tight_bytes / 2 ||
           memory_permit_holder(budget, PERMIT_TASK) == task ||
           (task->scheduler->is_polling && memory_permit_take(budget, PERMIT_TASK, task));
}

bool task_memory_may_start(struct task *task) {
    const struct scheduler *scheduler = task->scheduler;
    if (scheduler->budget == NULL) {
        return true;
    }
    if (scheduler->request_count >= scheduler->request_count_max) {
        return false;
    }
    return task_memory_has_large_input(task) ? has_room(task, INPUT_COPIES * task->input_bytes)
                                             : !are_clients_full(task);
}

bool task_memory_may_grow(struct task *task, size_t bytes) {
    return working_bytes(task) + bytes <= SMALL_ARENA_BYTES || has_room(task, bytes);
}

bool task_memory_has_read_enough(const struct task *task) {
    const struct memory_budget *budget = task->scheduler->budget;
    return task->accepts_partial_reads && task->read_bytes > budget->tight_bytes;
}

/* ---- room for operations ---- */

struct memory_needs submission_first_needs(const struct submission *submission) {
    const struct task *task = submission->task;
    const size_t bytes = submission->operation.value.size * (1 + task->derived_rows);
    const bool is_large =
        bytes > MEMORY_LARGE_BYTES && task->scheduler->budget != NULL && !operation_is_read(&submission->operation);
    return (struct memory_needs){.write_bytes = is_large ? bytes : 0};
}

struct memory_needs submission_needs_for(const struct submission *submission, size_t bytes) {
    return (struct memory_needs){.result_bytes = bytes,
                                 .write_bytes = operation_is_read(&submission->operation) ? 0 : bytes};
}

static bool may_write(struct submission *submission, bool may_wait) {
    struct shard *core = submission->task->scheduler->core;
    const size_t bytes = submission->needs.write_bytes;
    if (submission->claim == 0) {
        submission->claim = core_claim_room(core, &(struct room_request){.value_bytes = bytes,
                                                                         .other_bytes = PROGRAM_COPIES * bytes,
                                                                         .operation = &submission->operation,
                                                                         .cannot_wait = !may_wait});
    }
    return core_has_room(core, submission->claim);
}

/* Replicas drop the results that exceed `transit_bytes`, so asking for more at once would only waste reads. */
static bool may_read(const struct scheduler *scheduler) {
    return scheduler->expected_bytes < scheduler->budget->transit_bytes;
}

bool submission_reserve(struct submission *submission, bool may_wait) {
    ENSURE(!submission->has_reservation);
    struct task *task = submission->task;
    const struct memory_needs needs = submission->needs;
    if (needs.result_bytes > 0 && !task_memory_may_grow(task, needs.result_bytes)) {
        submission_unreserve(submission);
        return false;
    }
    if (needs.write_bytes > 0 ? !may_write(submission, may_wait) : !may_read(task->scheduler)) {
        return false;
    }
    submission->has_reservation = true;
    task->expected_bytes += needs.result_bytes;
    task->scheduler->expected_bytes += needs.write_bytes == 0 ? needs.result_bytes : 0;
    task_memory_count(task);
    note_progress(task);
    return true;
}

void submission_unreserve(struct submission *submission) {
    struct task *task = submission->task;
    const struct memory_needs needs = submission->needs;
    core_release_room(task->scheduler->core, &submission->claim);
    if (submission->has_reservation) {
        submission->has_reservation = false;
        task->expected_bytes -= needs.result_bytes;
        task->scheduler->expected_bytes -= needs.write_bytes == 0 ? needs.result_bytes : 0;
        note_progress(task);
    }
}
