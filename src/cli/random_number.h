/* For names that must differ between runs of a subcommand. */
#ifndef GRAMME_CLI_RANDOM_NUMBER_H
#define GRAMME_CLI_RANDOM_NUMBER_H

#include <stdint.h>
#include <stdlib.h>

/* Never 0. */
static inline uint64_t random_number(void) {
    uint64_t number = 0;
    arc4random_buf(&number, sizeof(number));
    return number | 1;
}

#endif
