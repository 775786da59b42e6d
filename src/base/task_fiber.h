/* A *task* is a function that submits operations and waits for their results, written as straight-line code. This
 * module gives it a stack (base/fiber.h) and an arena. Both serve one task after another, because new ones cost system
 * calls and page faults. The scheduler in tables/task.h decides when tasks run. */
#ifndef GRAMME_BASE_TASK_FIBER_H
#define GRAMME_BASE_TASK_FIBER_H

#include "base/arena.h"
#include "base/memory_budget.h"

/* The memory budget counts the used pages of a stack, and the first chunk of an arena. */
enum { TASK_FIBER_BYTES = 96 * 1024, TASK_FIBERS_MIN = 16 };

struct task_fiber {
    struct arena arena;
    struct fiber *fiber;
    void (*run)(void *argument); /* NULL once the task has returned */
    void *argument;
    struct task_fiber *next_idle;
};

/* A zeroed pool is empty. */
struct task_fibers {
    struct task_fiber *idle;
    size_t idle_count;
};

/* How many tasks of one shard have room for their stacks. `budget` may be NULL. */
size_t task_fibers_max(const struct memory_budget *budget, size_t shard_count);
/* Frees some of the fibers that a burst has left idle. */
void task_fibers_tick(struct task_fibers *pool);
void task_fibers_release(struct task_fibers *pool);

struct task_fiber *task_fiber_take(struct task_fibers *pool, void (*run)(void *argument), void *argument);
/* The task must have returned. */
void task_fiber_give(struct task_fibers *pool, struct task_fiber *fiber);
/* Runs the task until it calls fiber_yield() or returns. The result is true if it has returned. */
bool task_fiber_resume(struct task_fiber *fiber);

#endif
