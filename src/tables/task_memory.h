/* What tasks (task.h) reserve from the node's memory budget, as docs/internals/memory.md describes it.
 *
 * Invariants, which keep tasks from waiting for each other for ever:
 * - A task that holds little, and the one task of the node that has PERMIT_TASK, never wait for other tasks' arenas.
 * - A write has a reservation only while the core has it, and it then ends by its deadline. */
#ifndef GRAMME_TABLES_TASK_MEMORY_H
#define GRAMME_TABLES_TASK_MEMORY_H

#include "tables/task.h"

/* Reports what the task holds now. */
void task_memory_count(struct task *task);
/* Returns all that the task has. */
void task_memory_release(struct task *task);

bool task_memory_may_queue(const struct task *task);
bool task_memory_has_large_input(const struct task *task);
bool task_memory_may_start(struct task *task);
/* Whether the task may add that much to its arena. */
bool task_memory_may_grow(struct task *task, size_t bytes);
/* Whether a task that accepts partial results should read no more. */
bool task_memory_has_read_enough(const struct task *task);

/* What an operation is known to need before the core has seen it. Zero if that is little. */
struct memory_needs submission_first_needs(const struct submission *submission);
/* What it needs once the core has found its result or its changes to have that size. */
struct memory_needs submission_needs_for(const struct submission *submission, size_t bytes);
/* Reserves all of the submission's needs, or returns false. A write that may wait then keeps its place in the queues
 * for room, until it is reserved or unreserved. */
bool submission_reserve(struct submission *submission, bool may_wait);
void submission_unreserve(struct submission *submission);

#endif
