#include "shared/hash_tree.h"

#include "base/codec.h"
#include "version/object_codec.h"

/* The encoding begins with a format byte and the mark. */
static struct view without_mark(struct view object_bytes) {
    struct reader reader = reader_of(object_bytes);
    read_u8(&reader);
    read_varint(&reader);
    return view_slice(object_bytes, reader.position, reader_left(&reader));
}

struct digest hash_tree_entry(uint64_t seed, struct view key, struct view object_bytes) {
    struct digest object = hash128(without_mark(object_bytes_shared(object_bytes)));
    return (struct digest){hash64(key, seed ^ object.low), hash64(key, seed + object.high)};
}

void hash_tree_add(struct hash_tree *tree, uint64_t place, struct digest entry) {
    struct digest *segment = &tree->segments[hash_tree_segment(place)];
    segment->low += entry.low;
    segment->high += entry.high;
    tree->sum.low += entry.low;
    tree->sum.high += entry.high;
}

void hash_tree_subtract(struct hash_tree *tree, uint64_t place, struct digest entry) {
    struct digest *segment = &tree->segments[hash_tree_segment(place)];
    segment->low -= entry.low;
    segment->high -= entry.high;
    tree->sum.low -= entry.low;
    tree->sum.high -= entry.high;
}

void hash_tree_add_regional(struct hash_tree *tree, uint64_t place, struct digest added) {
    tree->regional_segments[hash_tree_segment(place)] += added.low;
    tree->regional_sum.low += added.low;
    tree->regional_sum.high += added.high;
}

struct digest hash_tree_root(const struct hash_tree *tree, enum tree_scope scope) {
    const struct digest left_out = scope == TREE_ALL_KEYS ? (struct digest){0} : tree->regional_sum;
    return (struct digest){tree->sum.low - left_out.low, tree->sum.high - left_out.high};
}

static uint32_t expires(struct key_life life) {
    return life.expires_at_ms != 0 ? 1 : 0;
}

struct key_count key_count_change(struct view key, struct key_life was, struct key_life is) {
    if (key_is_internal(key)) {
        return (struct key_count){0};
    }
    return (struct key_count){(uint32_t)is.is_key - (uint32_t)was.is_key, expires(is) - expires(was),
                              is.expires_at_ms - was.expires_at_ms};
}

void key_count_add(struct key_count *count, struct key_count added) {
    count->keys += added.keys;
    count->expiring += added.expiring;
    count->expires_at_ms += added.expires_at_ms;
}

void hash_tree_count(struct hash_tree *tree, struct view key, struct key_life was, struct key_life is) {
    key_count_add(&tree->counts[database_of_key(key)], key_count_change(key, was, is));
}
