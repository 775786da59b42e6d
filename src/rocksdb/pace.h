/* Long work in short pieces. A thread that computes without a pause keeps its core until the kernel's next tick, 4 ms
 * on Debian, and a shard that is woken on that core waits as long with all of its clients. So work that has time rests
 * after each fraction of a millisecond. A lower priority would do that too, but could not be taken back when the work
 * falls behind. */
#ifndef GRAMME_ROCKSDB_PACE_H
#define GRAMME_ROCKSDB_PACE_H

#include <stdint.h>

enum {
    PACE_STEPS_A_LOOK = 32,
    PACE_PIECE_BYTES = 512 * 1024, /* of memory, or of a file's pages, that the kernel takes back in about 100 us */
};

/* Zeroed, it never rests. */
struct pace {
    uint64_t leisure_ns; /* what is left for all of its rests */
    uint64_t rest_at_ns;
    uint32_t steps;
};

/* A piece of work is done. */
void pace_rest_if_due(struct pace *pace);

/* A microsecond of work, or less, is done. */
static inline void pace_step(struct pace *pace) {
    if (pace->leisure_ns > 0 && ++pace->steps % PACE_STEPS_A_LOOK == 0) {
        pace_rest_if_due(pace);
    }
}

#endif
