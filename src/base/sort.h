/* A merge sort for the pure layers, which may not call qsort(): its order of equal items differs between libraries. */
#ifndef GRAMME_BASE_SORT_H
#define GRAMME_BASE_SORT_H

#include "base/arena.h"

/* Returns the sorted items, either in place or in the arena; `items` is overwritten in both cases. Items that are
 * sorted already cost one pass. */
void *sort_stable(void *items, size_t count, size_t item_bytes, int (*compare)(const void *a, const void *b),
                  struct arena *arena);

/* Binary search, as by bsearch(). `compare` gets the wanted item first. Returns NULL if no item equals it. */
void *sorted_find(const void *wanted, const void *items, size_t count, size_t item_bytes,
                  int (*compare)(const void *wanted, const void *item));

#endif
