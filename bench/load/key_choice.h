/* Chooses the key of each operation. */
#ifndef GRAMME_BENCH_LOAD_KEY_CHOICE_H
#define GRAMME_BENCH_LOAD_KEY_CHOICE_H

#include <stdint.h>

enum distribution {
    DISTRIBUTION_UNIFORM,
    DISTRIBUTION_ZIPFIAN,  /* with YCSB's exponent of 0.99; the popular keys are scattered among the others */
    DISTRIBUTION_SHUFFLED, /* every key once, in a scattered order that is the same in each run */
};

struct key_choice {
    enum distribution distribution;
    uint64_t keys;
    uint64_t stride; /* has no common factor with `keys`, so its multiples reach every key */
    double zeta;     /* the sum of the zipfian weights of all keys */
    double eta;
};

/* Only the uniform distribution supports more than UINT32_MAX keys. */
void key_choice_init(struct key_choice *choice, enum distribution distribution, uint64_t keys);

/* Returns a key number below `keys`. `issued` counts the earlier operations, and `draw` is a random number. */
uint64_t key_choice_next(const struct key_choice *choice, uint64_t issued, uint32_t draw);

#endif
