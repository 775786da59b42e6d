/* Sizes and durations as text for people. */
#ifndef GRAMME_CLI_UNITS_H
#define GRAMME_CLI_UNITS_H

#include <stdint.h>

struct unit_text {
    char text[32];
};

struct unit_text units_of_bytes(uint64_t bytes);
struct unit_text units_of_ms(uint64_t ms);

#endif
