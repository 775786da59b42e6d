/* A function that runs on a stack of its own, so that it can pause at any depth and continue later. It runs only inside
 * fiber_resume(), on the caller's thread, so it needs no locks and keeps a simulation deterministic. */
#ifndef GRAMME_BASE_FIBER_H
#define GRAMME_BASE_FIBER_H

struct fiber;

/* The function starts at the first fiber_resume(). */
struct fiber *fiber_new(void (*function)(void *argument), void *argument);
/* Like fiber_new(), but returns NULL if the process cannot map another stack. */
struct fiber *fiber_try_new(void (*function)(void *argument), void *argument);
/* The function must have returned, or never started. */
void fiber_free(struct fiber *fiber);

/* Runs the function until it yields or returns. The result is true if it has returned. */
bool fiber_resume(struct fiber *fiber);
/* Called by the function. Returns at the next fiber_resume(). */
void fiber_yield(struct fiber *fiber);

#endif
