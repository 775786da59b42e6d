/* Estimates of the memory that a command needs for the elements of collections. A decoded element takes many times its
 * encoded size, so a command checks this against its budget (core/shared/budget.h) before it decodes or writes them.
 * tests/cluster/limits/test_memory_bounds.py compares the estimates with the peaks of a real node. */
#ifndef GRAMME_TYPES_ELEMENT_COST_H
#define GRAMME_TYPES_ELEMENT_COST_H

#include "base/limits.h"

#include <stddef.h>

enum elements_use {
    ELEMENTS_COMBINED, /* sources of a command on several collections, such as SUNION */
    ELEMENTS_LISTED,   /* read in order, or by rank */
    ELEMENTS_READ,     /* looked up or removed by name */
    ELEMENTS_WRITTEN,
};

/* `bytes` is the encoded size of all `count` elements. */
static inline size_t element_cost(enum elements_use use, size_t count, size_t bytes) {
    static const struct {
        size_t bytes_each;
        size_t copies;
    } costs[] = {
        [ELEMENTS_COMBINED] = {550, 4},
        [ELEMENTS_LISTED] = {400, 3},
        [ELEMENTS_READ] = {800, 5},
        [ELEMENTS_WRITTEN] = {1400, 8},
    };
    return count * costs[use].bytes_each + bytes * costs[use].copies;
}

/* The bytes of one value of the largest size are not counted, so that every value can be written and read. */
static inline bool elements_fit(enum elements_use use, size_t count, size_t bytes, size_t budget_bytes) {
    size_t counted_bytes = bytes > LIMIT_RESTORED_BYTES ? bytes - LIMIT_RESTORED_BYTES : 0;
    return element_cost(use, count, counted_bytes) <= budget_bytes;
}

#endif
