/* For names that must differ between runs of a subcommand. */
#ifndef GRAMME_CLI_RANDOM_NUMBER_H
#define GRAMME_CLI_RANDOM_NUMBER_H

#include "base/ensure.h"

#include <stdint.h>
#include <sys/random.h>

/* Never 0. */
static inline uint64_t random_number(void) {
    uint64_t number = 0;
    ssize_t drawn = getrandom(&number, sizeof(number), 0);
    ENSURE(drawn == (ssize_t)sizeof(number));
    return number | 1;
}

#endif
