/* The options of SORT. A key's coordinator sorts by the elements themselves. Patterns name other keys, so the client's
 * node handles a command that has any (front/commands/collections/sort_patterns.c). */
#ifndef GRAMME_TYPES_SORT_H
#define GRAMME_TYPES_SORT_H

#include "types/type_call.h"

#define SORT_ERROR_NOT_A_NUMBER "ERR One or more scores can't be converted into double"

struct sorting {
    bool is_alphabetic;
    bool is_descending;
    bool keeps_order; /* BY a key without a star, which gives all elements the same weight */
    int64_t start;
    int64_t count;     /* negative: all */
    struct view by;    /* the pattern of the weights, or empty */
    struct view *gets; /* "#" is the element itself, and anything else without a star gives null */
    size_t get_count;  /* at least 1 */
    size_t get_pattern_count;
};

static inline bool sort_is_pattern(struct view argument) {
    return view_find(argument, '*') < argument.size;
}

/* Reads the options from argument `first` on. Returns false after an error. */
bool sorting_read(struct type_call *call, size_t first, bool may_store, struct sorting *ret);
/* The ranks that LIMIT selects, among `total` elements in ascending order. */
struct span sorting_span(const struct sorting *sorting, uint32_t total);

#endif
