/* Lookups, ranks and ranges. orset_prepare() must have succeeded. Each costs O(log n), plus the elements it returns. */
#ifndef GRAMME_ORSET_READ_H
#define GRAMME_ORSET_READ_H

#include "orset/orset.h"

struct named_element {
    struct view name;
    struct shown_element shown; /* in the order of scores, only its bytes are known */
};

/* ORDER_OF_KEYS includes expired fields, and ORDER_OF_LIVE does not. The two are equal if there are none. Otherwise the
 * latter has the fields without a TTL by key, and then the others by expiry time, so no read has to skip anything. */
enum orset_order { ORDER_OF_KEYS, ORDER_OF_SCORES, ORDER_OF_LIVE };

/* It includes expired fields. */
static inline uint64_t orset_count(const struct orset *set, enum value_type kind) {
    return set->header.counts[kind - KIND_FIRST];
}

/* The number of elements that clients see: those of the key's type that have not expired. */
uint64_t orset_live_count(const struct orset *set);

/* 0 if the collection does not expire. */
struct wall_time orset_expires_at(const struct orset *set, struct wall_time now);

struct cell orset_find(struct orset *set, enum value_type kind, struct view name);
/* The number of elements of that kind below a key of orset/keys.h. */
uint64_t orset_rank(struct orset *set, enum value_type kind, struct view key);
/* The number of members below a key of orset/scores.h. */
uint64_t orset_score_rank(struct orset *set, struct view key);
/* Reads up to `count` elements from that rank on, in ascending order, and returns how many it read. */
uint64_t orset_read(struct orset *set, enum value_type kind, enum orset_order order, uint64_t rank, uint64_t count,
                    struct named_element *ret_elements);

#endif
