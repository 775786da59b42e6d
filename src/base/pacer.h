/* Lets long work on a fiber pause at regular points, without knowing that it runs on one.
 *
 * The owner of the fiber attaches a pacer to the arena in which the work is done. Every loop whose length depends on
 * the size of a collection calls pace() with that arena. Without a pacer, the call does nothing.
 *
 * Other steps run during a pause, so paced code must not hold memory that is only lent for one step. */
#ifndef GRAMME_BASE_PACER_H
#define GRAMME_BASE_PACER_H

#include "base/arena.h"

/* A unit is some tens of nanoseconds of work. */
enum { PACE_COMPARISON = 1, PACE_ELEMENT = 4, PACE_TREE_NODE = 16, PACE_BYTES_PER_UNIT = 128 };
/* Long strings are copied or hashed in pieces of this size. */
enum { PACE_PIECE_BYTES = 64 * 1024 };

struct pacer {
    void (*poll)(struct pacer *pacer); /* pauses if the time slice is over */
    size_t interval;                   /* units between two polls */
    size_t units;                      /* since the last poll */
};

void pacer_add(struct pacer *pacer, size_t units);

static inline void pace(const struct arena *arena, size_t units) {
    if (__builtin_expect(arena->pacer != NULL, 0)) {
        pacer_add(arena->pacer, units);
    }
}

static inline void pace_bytes(const struct arena *arena, size_t bytes) {
    pace(arena, bytes / PACE_BYTES_PER_UNIT);
}

/* Like arena_copy(), for bytes that stay valid during a pause. */
struct view paced_copy(struct arena *arena, struct view bytes);

#endif
