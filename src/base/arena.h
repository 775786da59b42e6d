/* Scratch memory for one step: allocations are a pointer bump, and all of them end together with arena_reset(). The
 * chunks are kept from step to step, so a warm arena never calls malloc. */
#ifndef GRAMME_BASE_ARENA_H
#define GRAMME_BASE_ARENA_H

#include "base/buffer.h"

struct arena_chunk;
struct pacer;

/* Starts as zero. */
struct arena {
    struct arena_chunk *first;
    struct arena_chunk *current;
    size_t used;   /* of current */
    size_t passed; /* capacity of the chunks before current */
    /* May be NULL. Called once for every few megabytes, with the bytes that the arena may take before the next call. */
    void (*on_growth)(void *observer, size_t bytes);
    void *observer;
    struct pacer *pacer; /* may be NULL (pacer.h) */
};

void arena_release(struct arena *arena);
/* Ends every allocation; frees chunks beyond the first when they grew past 1 MiB in all. Freeing is paced. */
void arena_reset(struct arena *arena);
/* 16-byte aligned, uninitialised, never NULL. */
void *arena_take(struct arena *arena, size_t bytes);
void *arena_take_zeroed(struct arena *arena, size_t bytes);
/* Gives back the end of the latest allocation, which had `bytes` and keeps `kept_bytes`. */
void arena_shrink_last(struct arena *arena, size_t bytes, size_t kept_bytes);
/* All that was taken since the last reset. */
static inline size_t arena_bytes(const struct arena *arena) {
    return arena->passed + arena->used;
}
struct view arena_copy(struct arena *arena, struct view view);
/* Moves the buffer's bytes into the arena, and releases the buffer. The result's `data` is never NULL. */
struct view arena_adopt(struct arena *arena, struct buffer *buffer);

/* Makes room for one more item in an array that has grown only through this function, by moving it when it is full. */
void *arena_grow(struct arena *arena, void *items, size_t count, size_t item_bytes);

#define ARENA_ARRAY(arena, type, count)  ((type *)arena_take((arena), sizeof(type) * (count)))
#define ARENA_ZEROED(arena, type, count) ((type *)arena_take_zeroed((arena), sizeof(type) * (count)))

#endif
