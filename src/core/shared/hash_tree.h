/* A Merkle tree over the keys of one partition (Dynamo, section 4.7), two levels deep:
 *
 *                      root: the sum of the segments
 *          _____________/      |        \_____________
 *     segment 0            segment 1   ...        segment 255      by the top eight bits of a key's place
 *     = the sum of its entries, one for each key
 *
 * An entry is a keyed hash of a key and its object, the object's mark aside, so that nothing in it depends on a clock
 * or on the way by which the object came. Sums commute: adding and taking away an entry costs the same whatever the
 * size, and a tree that was kept up by each write equals the one built from the data. Beside its
 * hashes it counts the keys that have a value, for each database; that goes into no root.
 *
 * Regional keys (ring/regional_key.h) are in these sums, and in a second set of sums of their own. Regions compare the
 * difference, which covers the keys that all of them store. */
#ifndef GRAMME_CORE_SHARED_HASH_TREE_H
#define GRAMME_CORE_SHARED_HASH_TREE_H

#include "base/hashing/hash.h"
#include "ring/database.h"
#include "version/object.h"

enum { HASH_TREE_SEGMENTS = 256 };

/* Keys of one database, as object_life() tells. */
struct key_count {
    uint32_t keys;
    uint32_t expiring;      /* of these, so many have a time to live; */
    uint64_t expires_at_ms; /* the sum of when they expire, modulo 2^64 */
};

/* What a key that changes from `was` to `is` adds to a count. A decrease wraps around. */
struct key_count key_count_change(struct view key, struct key_life was, struct key_life is);
void key_count_add(struct key_count *count, struct key_count added);

struct tree_change {
    struct digest before;
    struct digest after;
    struct key_life was;
    struct key_life is;
};

/* What the change adds to the sums. */
static inline struct digest tree_change_difference(const struct tree_change *change) {
    return (struct digest){change->after.low - change->before.low, change->after.high - change->before.high};
}

struct hash_tree {
    struct digest segments[HASH_TREE_SEGMENTS];
    struct digest sum; /* the root */
    struct key_count counts[DATABASE_COUNT];
    struct digest regional_sum;
    uint64_t regional_segments[HASH_TREE_SEGMENTS]; /* the low halves, because a sync compares no more of a segment */
};

enum tree_scope { TREE_ALL_KEYS, TREE_WITHOUT_REGIONAL_KEYS };

struct digest hash_tree_root(const struct hash_tree *tree, enum tree_scope scope);
/* The low half of the segment's sum. */
static inline uint64_t hash_tree_segment_hash(const struct hash_tree *tree, uint32_t segment, enum tree_scope scope) {
    return tree->segments[segment].low - (scope == TREE_ALL_KEYS ? 0 : tree->regional_segments[segment]);
}

/* `object_bytes`: canonical encoding (version/object_codec.h), not empty. The seed is the cluster's. */
struct digest hash_tree_entry(uint64_t seed, struct view key, struct view object_bytes);

static inline uint32_t hash_tree_segment(uint64_t place) {
    return (uint32_t)(place >> 56);
}
/* The places of a segment: from the first to the last, both included. */
static inline uint64_t hash_tree_first_place(uint32_t segment) {
    return segment * (UINT64_C(1) << 56);
}
static inline uint64_t hash_tree_last_place(uint32_t segment) {
    return hash_tree_first_place(segment) | UINT64_MAX >> 8;
}

struct segment_set {
    uint8_t bits[HASH_TREE_SEGMENTS / 8];
};

static inline void segment_set_add(struct segment_set *set, uint32_t segment) {
    set->bits[segment / 8] |= (uint8_t)(1U << segment % 8);
}

static inline bool segment_set_has(const struct segment_set *set, uint32_t segment) {
    return (set->bits[segment / 8] >> segment % 8 & 1) != 0;
}

void hash_tree_add(struct hash_tree *tree, uint64_t place, struct digest entry);
void hash_tree_subtract(struct hash_tree *tree, uint64_t place, struct digest entry);
/* Records that this much of what was added belongs to regional keys. A decrease wraps around. */
void hash_tree_add_regional(struct hash_tree *tree, uint64_t place, struct digest added);
/* The key was one thing, and is another now. */
void hash_tree_count(struct hash_tree *tree, struct view key, struct key_life was, struct key_life is);

#endif
