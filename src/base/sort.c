#include "base/sort.h"

#include "base/pacer.h"

#include <stdlib.h>

void *sort_stable(void *items, size_t count, size_t item_bytes, int (*compare)(const void *a, const void *b),
                  struct arena *arena) {
    uint8_t *from = items;
    size_t in_order = 1;
    while (in_order < count && compare(from + (in_order - 1) * item_bytes, from + in_order * item_bytes) <= 0) {
        in_order++;
        pace(arena, PACE_COMPARISON);
    }
    if (in_order >= count) {
        return items;
    }
    uint8_t *to = arena_take(arena, count * item_bytes);
    for (size_t run = 1; run < count; run *= 2) {
        for (size_t begin = 0; begin < count; begin += 2 * run) {
            size_t middle = begin + run < count ? begin + run : count;
            size_t end = middle + run < count ? middle + run : count;
            if (middle == end || compare(from + (middle - 1) * item_bytes, from + middle * item_bytes) <= 0) {
                memcpy(to + begin * item_bytes, from + begin * item_bytes, (end - begin) * item_bytes);
                pace(arena, PACE_COMPARISON);
                continue;
            }
            for (size_t at = begin, a = begin, b = middle; at < end; at++) {
                bool takes_a = b == end || (a < middle && compare(from + a * item_bytes, from + b * item_bytes) <= 0);
                memcpy(to + at * item_bytes, from + (takes_a ? a++ : b++) * item_bytes, item_bytes);
                pace(arena, PACE_COMPARISON);
            }
        }
        uint8_t *merged = to;
        to = from;
        from = merged;
    }
    return from;
}

void *sorted_find(const void *wanted, const void *items, size_t count, size_t item_bytes,
                  int (*compare)(const void *wanted, const void *item)) {
    return count > 0 ? bsearch(wanted, items, count, item_bytes, compare) : NULL; /* `items` may be NULL */
}
