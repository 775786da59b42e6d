#include "base/fiber.h"

#include "base/ensure.h"
#include "base/poison.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <ucontext.h>

#if defined(__SANITIZE_THREAD__)
#define TELLS_THREAD_SANITIZER 1
#elif defined(__has_feature)
#if __has_feature(thread_sanitizer)
#define TELLS_THREAD_SANITIZER 1
#endif
#endif
#ifdef TELLS_THREAD_SANITIZER
#include <sanitizer/tsan_interface.h>
#endif

/* The stack has no guard page, so it is far larger than any function here needs. Unused pages cost nothing. Lua limits
 * its own recursion, and at that limit uses about a tenth of this. */
enum { STACK_BYTES = 2 * 1024 * 1024, CANARY_BYTES = 64, CANARY_BYTE = 0xa5 };

enum fiber_state { FIBER_NEW, FIBER_RUNNING, FIBER_PAUSED, FIBER_RETURNED };

struct stack {
    const void *bottom;
    size_t bytes;
    void *saved; /* by AddressSanitizer, while the other stack is in use */
    void *thread_sanitizer_fiber;
};

struct fiber {
    void (*function)(void *argument);
    void *argument;
    enum fiber_state state;
    ucontext_t own;
    ucontext_t caller;
    struct stack own_stack;
    struct stack caller_stack;
};

/* ---- telling the sanitizers which stack is in use ---- */

/* `from` is NULL if that stack will not be used again. */
static void before_switch(struct stack *from, const struct stack *to) {
#ifdef GRAMME_POISON
    __sanitizer_start_switch_fiber(from != NULL ? &from->saved : NULL, to->bottom, to->bytes);
#else
    (void)from;
    (void)to;
#endif
}

static void after_switch(struct stack *from, const struct stack *to) {
#ifdef GRAMME_POISON
    __sanitizer_finish_switch_fiber(to->saved, &from->bottom, &from->bytes);
#else
    (void)from;
    (void)to;
#endif
}

/* ThreadSanitizer keeps a call stack for each fiber, so no function may return between its switch and the real one. */
static void switch_context(ucontext_t *save, struct stack *from, const ucontext_t *next, const struct stack *to) {
#ifdef TELLS_THREAD_SANITIZER
    from->thread_sanitizer_fiber = __tsan_get_current_fiber();
    __tsan_switch_to_fiber(to->thread_sanitizer_fiber, 0);
#else
    (void)from;
    (void)to;
#endif
    (void)swapcontext(save, next);
}

/* ---- switching ---- */

/* makecontext() passes only ints, so the address comes in two halves. */
static void enter(unsigned high, unsigned low) {
    uint64_t halves[] = {high, low};
    memory_is_written(halves, sizeof(halves));
    struct fiber *fiber = (struct fiber *)(uintptr_t)(halves[0] << 32 | halves[1]);
    after_switch(&fiber->caller_stack, &fiber->own_stack);
    fiber->function(fiber->argument);
    fiber->state = FIBER_RETURNED;
    before_switch(NULL, &fiber->caller_stack);
    switch_context(&fiber->own, &fiber->own_stack, &fiber->caller, &fiber->caller_stack);
}

/* With transparent huge pages, touching one byte would make the whole stack resident. A stack from the heap could also
 * be resident already. */
static void *map_stack(void) {
    void *stack = mmap(NULL, STACK_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (stack == MAP_FAILED) {
        return NULL;
    }
    (void)madvise(stack, STACK_BYTES, MADV_NOHUGEPAGE); /* it fails if the kernel has no huge pages */
    return stack;
}

struct fiber *fiber_new(void (*function)(void *argument), void *argument) {
    struct fiber *fiber = fiber_try_new(function, argument);
    ENSURE(fiber != NULL);
    return fiber;
}

struct fiber *fiber_try_new(void (*function)(void *argument), void *argument) {
    void *stack = map_stack();
    if (stack == NULL) {
        return NULL;
    }
    struct fiber *fiber = calloc(1, sizeof(*fiber));
    ENSURE(fiber != NULL);
    fiber->function = function;
    fiber->argument = argument;
    fiber->own_stack = (struct stack){.bottom = stack, .bytes = STACK_BYTES};
    memset(stack, CANARY_BYTE, CANARY_BYTES);
#ifdef TELLS_THREAD_SANITIZER
    fiber->own_stack.thread_sanitizer_fiber = __tsan_create_fiber(0);
#endif
    return fiber;
}

void fiber_free(struct fiber *fiber) {
    ENSURE(fiber->state == FIBER_NEW || fiber->state == FIBER_RETURNED);
#ifdef TELLS_THREAD_SANITIZER
    __tsan_destroy_fiber(fiber->own_stack.thread_sanitizer_fiber);
#endif
    memory_unpoison((void *)fiber->own_stack.bottom, STACK_BYTES); /* the frame of enter() is never left */
    (void)munmap((void *)fiber->own_stack.bottom, STACK_BYTES);
    free(fiber);
}

static void prepare(struct fiber *fiber) {
    (void)getcontext(&fiber->own);
    uint64_t address = (uintptr_t)fiber;
    fiber->own.uc_stack = (stack_t){.ss_sp = (void *)fiber->own_stack.bottom, .ss_size = STACK_BYTES};
    fiber->own.uc_link = NULL; /* enter() never returns */
    makecontext(&fiber->own, (void (*)(void))enter, 2, (unsigned)(address >> 32), (unsigned)address);
}

static bool has_overflowed(const struct fiber *fiber) {
    const uint8_t *canary = fiber->own_stack.bottom;
    return canary[0] != CANARY_BYTE || memcmp(canary, canary + 1, CANARY_BYTES - 1) != 0;
}

bool fiber_resume(struct fiber *fiber) {
    ENSURE(fiber->state == FIBER_NEW || fiber->state == FIBER_PAUSED);
    if (fiber->state == FIBER_NEW) {
        prepare(fiber);
    }
    fiber->state = FIBER_RUNNING;
    before_switch(&fiber->caller_stack, &fiber->own_stack);
    switch_context(&fiber->caller, &fiber->caller_stack, &fiber->own, &fiber->own_stack);
    after_switch(&fiber->own_stack, &fiber->caller_stack);
    ENSURE(!has_overflowed(fiber));
    return fiber->state == FIBER_RETURNED;
}

void fiber_yield(struct fiber *fiber) {
    ENSURE(fiber->state == FIBER_RUNNING);
    fiber->state = FIBER_PAUSED;
    before_switch(&fiber->own_stack, &fiber->caller_stack);
    switch_context(&fiber->own, &fiber->own_stack, &fiber->caller, &fiber->caller_stack);
    after_switch(&fiber->caller_stack, &fiber->own_stack);
}
