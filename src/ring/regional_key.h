/* A *regional key* is an internal key (database.h) that only one region stores. The replicas of global tables consist
 * of such keys. They have the settings of the tables' keyspace, but their own region is their home, and no other region
 * ever stands in for it.
 *
 *      the internal mark, '@', the name of the region, ':', the rest */
#ifndef GRAMME_RING_REGIONAL_KEY_H
#define GRAMME_RING_REGIONAL_KEY_H

#include "base/arena.h"
#include "ring/database.h"
#include "ring/regions.h"

/* How the keys of that region begin. For an empty name, it is the internal mark alone. */
struct view regional_key_prefix(struct view region, struct arena *arena);
/* Empty for a key that is not regional. */
struct view regional_key_region(struct view key);
/* What follows the prefix of an internal key, regional or not. */
struct view regional_key_rest(struct view key);

/* Every request and write asks this, so most keys are ruled out without a call. */
static inline bool key_is_regional(struct view key) {
    return key.size > DATABASE_MARK_BYTES && key.data[DATABASE_MARK_BYTES] == '@' && regional_key_region(key).size > 0;
}

/* Finds the region of a regional key. Returns false if that region does not exist or does not serve. */
bool ring_find_key_region(const struct ring *ring, struct view key, struct region *ret_region);
/* Whether a regional key belongs to the region that the ring is seen from, and that region serves. */
bool ring_serves_regional_key(const struct ring *ring, struct view key);
/* Whether the key is a regional key of another region than the one that the ring is seen from. */
static inline bool ring_key_is_foreign(const struct ring *ring, struct view key) {
    return key_is_regional(key) &&
           !view_equal(regional_key_region(key), view_of_string(ring_region_name(ring, ring_home(ring))));
}

/* Like ring_all_replicas(), but only those that store the key. */
uint32_t ring_key_replicas(const struct ring *ring, struct view key, struct member_index ret_members[ALL_REPLICAS_MAX]);

#endif
