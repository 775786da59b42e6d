/* A task is a function that submits operations and waits for their results, written as straight code. It runs on a
 * fiber (base/fiber.h) of its shard, and the core is only ever called from the shard's own stack.
 *
 *     task_start() --> READY --> running --> finished
 *                        ^         |
 *                        +- WAITS -+  for results, or for the next tick
 *
 * Other steps of the shard run while a task waits, so it must keep nothing in the shard's scratch memory. Its arena
 * counts as clients' memory meanwhile, and a large read fails with OUTCOME_BUSY while others have used that up. */
#ifndef GRAMME_TABLES_TASK_H
#define GRAMME_TABLES_TASK_H

#include "base/list.h"
#include "base/memory_budget.h"
#include "core/api.h"

struct task;
struct task_fiber;

struct scheduler {
    struct shard *core;
    struct core_client client;
    struct list ready;
    struct list sleeping;
    struct list waiting;
    struct list idle_fibers;
    size_t idle_count;
    struct memory_account account;
    size_t held_bytes; /* by all tasks */
    bool is_running;
    bool is_stopping; /* every operation fails at once, so that the tasks end */
};

struct submission {
    struct operation operation; /* a deadline of 0 stands for the usual one */
    struct result result;       /* its views are in the task's arena */
    struct task *task;
    bool is_postponed;
};

/* Set `run` and `finish`, and leave the rest zero. */
struct task {
    void (*run)(struct task *task);
    void (*finish)(struct task *task); /* on the shard's own stack; it may free the task */
    struct scheduler *scheduler;
    struct arena *arena;  /* lasts until `finish` returns */
    struct instant until; /* operations that have had no effect are repeated until then */
    struct list_node link;
    struct task_fiber *fiber;
    struct submission **outgoing;
    size_t outgoing_count;
    size_t awaited;
    size_t held_bytes;
};

void scheduler_init(struct scheduler *scheduler, struct shard *core);
/* Runs all tasks to their end. The core must have stopped, but still exist. */
void scheduler_release(struct scheduler *scheduler);
void scheduler_tick(struct scheduler *scheduler);

/* The task may have finished when this returns, unless another task has called it. */
void task_start(struct scheduler *scheduler, struct task *task);

/* ---- only within `run` ---- */

/* Submits the operations together, and returns when all have their results. */
void task_submit(struct task *task, struct submission *submissions, size_t count);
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
