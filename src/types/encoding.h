/* When Redis 7.4, with its default settings, keeps a hash, set or sorted set in a listpack or an intset. Clients see
 * that in OBJECT ENCODING, and in scans, which return such a collection in one batch whatever COUNT says. */
#ifndef GRAMME_TYPES_ENCODING_H
#define GRAMME_TYPES_ENCODING_H

#include "types/collection.h"

/* No compact collection has more elements. */
uint32_t encoding_compact_count_max(enum value_type kind);
/* A collection of `count` elements, within that limit, is compact if this holds for each of them. */
bool encoding_fits_compact(enum value_type kind, uint32_t count, struct view name, struct view bytes);
/* Sorts a few members of a sorted set by score, and a few integers of a set by value, as those encodings do. */
struct item_list encoding_sorted(enum value_type kind, struct item_list list, struct arena *arena);

#endif
