/* Runs the tasks of a shard's tables. A *task* is a function that submits operations and waits for their results,
 * written as straight-line code on a stack of its own. The core is only ever called from the shard's own stack.
 *
 *     task_admit() --> QUEUED --> finished, if it gets no turn or no memory in time
 *                        |
 *                        v
 *     task_start() --> READY --> running --> finished
 *                        ^         |
 *                        +- WAITS -+  for results, for the next tick, or for a slice (base/load/run_queue.h)
 *
 * Other steps of the shard run while a task waits, so it must keep nothing in the shard's scratch memory. A large
 * operation is *blocked* until it has its memory (task_memory.h), and fails with OUTCOME_BUSY if that takes too long.
 */
#ifndef GRAMME_TABLES_TASK_H
#define GRAMME_TABLES_TASK_H

#include "base/load/copy_space.h"
#include "base/list.h"
#include "base/load/memory_budget.h"
#include "base/load/run_queue.h"
#include "core/api.h"
#include "wire/operation.h"

struct task;

/* The memory budget counts the used pages of a stack, and the first chunk of an arena. */
enum { TASK_FIBER_BYTES = 96 * 1024, TASK_FIBERS_MIN = 16 };

/* A zeroed pool is empty. */
struct task_fibers {
    struct task_fiber *idle;
    size_t idle_count;
};

struct scheduler {
    struct shard *core;
    struct core_client client;
    struct list ready;
    struct list sleeping;
    struct list waiting;
    struct task_fibers fibers;
    /* Two queues, so that small requests pass large ones. */
    struct list small_requests;
    struct list large_requests;
    size_t request_count; /* that have a stack */
    size_t request_count_max;
    struct list blocked_tasks;
    struct memory_budget *budget; /* NULL: no limit */
    struct memory_account accounts[MEMORY_USE_COUNT];
    size_t held_bytes[MEMORY_USE_COUNT]; /* by all tasks */
    size_t expected_bytes;               /* of the reads that have a reservation */
    struct copy_pace copy_pace;          /* of all tasks together */
    bool is_polling;
    bool is_running;
    bool is_stopping; /* every operation fails at once, so that the tasks end */
};

struct memory_needs {
    size_t result_bytes;
    size_t write_bytes;
};

/* Set only `operation`. */
struct submission {
    struct operation operation; /* a deadline of 0 stands for the usual one */
    struct result result;       /* its views are in the task's arena */
    struct task *task;
    struct list_node link; /* while it is blocked */
    struct memory_needs needs;
    uint64_t claim; /* for `needs.write_bytes` (core/api.h) */
    bool has_reservation;
    uint32_t postponements;
    uint32_t window_ns;
};

/* Takes the successful result of one of several reads, on the shard's own stack. The result is borrowed. */
struct read_visitor {
    void *self;
    void (*visit)(void *self, const struct submission *read, const struct result *result, struct arena *scratch);
};

/* Set `run` and `finish`, and leave the rest zero. */
struct task {
    void (*run)(struct task *task);
    uint64_t (*expected_ns)(struct task *task); /* for task_admit(): its cost, asked when it has got its turn */
    void (*finish)(struct task *task);          /* on the shard's own stack; it may free the task */
    struct scheduler *scheduler;
    struct arena *arena;        /* lasts until `finish` returns */
    struct instant until;       /* operations that have had no effect are repeated until then */
    uint32_t derived_rows;      /* `run` may set it: how many more copies of its value a write can store */
    bool accepts_partial_reads; /* `run` may set it: further reads fail once the task has read very much */
    size_t batch_bytes;         /* `run` may set it: memory that it holds outside its arena */
    bool lacks_space;           /* a full disk has refused one of its writes, or its copy must yield (space.h) */
    bool was_shed;              /* it has not run, because the shard is overloaded */
    bool has_paused;
    bool ships; /* within task_ship() */
    struct flow flow;
    struct list_node link;
    struct task_fiber *fiber;
    struct submission **outgoing;
    size_t outgoing_count;
    size_t awaited;
    const struct read_visitor *visitor;
    struct list blocked; /* submissions */
    struct list_node blocked_link;
    struct instant blocked_until;
    size_t input_bytes;    /* 0 for background work */
    size_t read_bytes;     /* since it last ran */
    size_t expected_bytes; /* reserved for results */
    size_t held_bytes[MEMORY_USE_COUNT];
};

/* Registers a listener, so it must not move. */
void scheduler_init(struct scheduler *scheduler, struct shard *core);
/* Runs all tasks to their end. The core must have stopped, but still exist. */
void scheduler_release(struct scheduler *scheduler);
void scheduler_tick(struct scheduler *scheduler);

/* The task may have finished when this returns, unless another task has called it. */
void task_start(struct scheduler *scheduler, struct task *task);
/* Starts a client's request once it has its turn and its memory. If that takes too long, it finishes without having
 * run. The caller has made the task's flow join a group, and has set its `usual_ns`. */
void task_admit(struct scheduler *scheduler, struct task *task, size_t input_bytes, enum flow_need need);

/* ---- only within `run` ---- */

/* Submits the operations together, and returns when all have their results. */
void task_submit(struct task *task, struct submission *submissions, size_t count);
/* Like task_submit(), but by core_ship(), so it takes as long as the link needs. */
void task_ship(struct task *task, struct submission *submissions, size_t count);
/* Like task_submit(), but keeps no result's object, so any number of large reads take little memory. */
void task_visit_reads(struct task *task, struct submission *reads, size_t count, const struct read_visitor *visitor);
/* Call this for each item of a long loop. It lets others work if the slice is over. */
void task_yield(struct task *task);
/* Waits for the next tick. Returns false at once if the task's time is over. */
bool task_sleep(struct task *task);
/* Ends another task's task_sleep() early. */
void task_wake(struct task *task);
/* Gives the task the usual time again, from now. */
void task_renew(struct task *task);

static inline struct moment task_moment(const struct task *task) {
    return core_moment(task->scheduler->core);
}

#endif
