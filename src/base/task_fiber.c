#include "base/task_fiber.h"

#include "base/ensure.h"
#include "base/fiber.h"
#include "base/heap.h"

enum { IDLE_FIBERS_MAX = 1024 };

static void serve_tasks(void *argument) {
    struct task_fiber *fiber = argument;
    while (fiber->run != NULL) {
        fiber->run(fiber->argument);
        fiber->run = NULL;
        fiber_yield(fiber->fiber);
    }
}

struct task_fiber *task_fiber_take(struct task_fibers *pool, void (*run)(void *argument), void *argument) {
    struct task_fiber *fiber = pool->idle;
    if (fiber != NULL) {
        pool->idle = fiber->next_idle;
        pool->idle_count--;
    } else {
        fiber = heap_take_zeroed(sizeof(*fiber));
        fiber->fiber = fiber_new(serve_tasks, fiber);
    }
    fiber->run = run;
    fiber->argument = argument;
    return fiber;
}

bool task_fiber_resume(struct task_fiber *fiber) {
    (void)fiber_resume(fiber->fiber);
    return fiber->run == NULL;
}

static void shrink_to(struct task_fibers *pool, size_t count) {
    while (pool->idle_count > count) {
        struct task_fiber *fiber = task_fiber_take(pool, NULL, NULL);
        (void)fiber_resume(fiber->fiber); /* without a task, serve_tasks() returns */
        fiber_free(fiber->fiber);
        arena_release(&fiber->arena);
        heap_give(fiber);
    }
}

void task_fiber_give(struct task_fibers *pool, struct task_fiber *fiber) {
    ENSURE(fiber->run == NULL);
    if (arena_bytes(&fiber->arena) > MEMORY_LARGE_BYTES) {
        arena_release(&fiber->arena); /* nothing counts what an idle arena keeps */
    }
    arena_reset(&fiber->arena);
    fiber->next_idle = pool->idle;
    pool->idle = fiber;
    pool->idle_count++;
    shrink_to(pool, IDLE_FIBERS_MAX);
}

size_t task_fibers_max(const struct memory_budget *budget, size_t shard_count) {
    const size_t count = budget != NULL ? budget->tight_bytes / shard_count / TASK_FIBER_BYTES : SIZE_MAX;
    return count > TASK_FIBERS_MIN ? count : TASK_FIBERS_MIN;
}

void task_fibers_tick(struct task_fibers *pool) {
    shrink_to(pool, pool->idle_count - pool->idle_count / (TASK_FIBERS_MIN + 1));
}

void task_fibers_release(struct task_fibers *pool) {
    shrink_to(pool, 0);
}
