#include "shared/kept_trees.h"

enum { SHAPE_BYTES = 8, SEGMENT_BYTES = 16, COUNT_BYTES = 16, MAP_BYTES = HASH_TREE_SEGMENTS / 8 };

static uint64_t shape_hash(struct kept_tree_shape shape) {
    uint32_t count = htole32(shape.partition_count);
    return hash64(view_of(&count, sizeof(count)), shape.seed);
}

static bool is_zero(struct digest digest) {
    return digest.low == 0 && digest.high == 0;
}

static bool is_none(const struct key_count *count) {
    return count->keys == 0 && count->expiring == 0 && count->expires_at_ms == 0;
}

/* Where there are any, a bit for each. */
static uint16_t databases_of(const struct hash_tree *tree) {
    uint16_t databases = 0;
    for (uint32_t database = 0; database < DATABASE_COUNT; database++) {
        databases = (uint16_t)(databases | (is_none(&tree->counts[database]) ? 0 : 1u << database));
    }
    return databases;
}

static void write_counts(struct buffer *list, const struct hash_tree *tree, uint16_t databases) {
    write_u16(list, databases);
    for (uint32_t database = 0; database < DATABASE_COUNT; database++) {
        const struct key_count *count = &tree->counts[database];
        if ((databases >> database & 1) != 0) {
            write_u32(list, count->keys);
            write_u32(list, count->expiring);
            write_u64(list, count->expires_at_ms);
        }
    }
}

static void read_counts(struct reader *reader, struct hash_tree *tree) {
    uint16_t databases = read_u16(reader);
    for (uint32_t database = 0; database < DATABASE_COUNT; database++) {
        struct key_count *count = &tree->counts[database];
        if ((databases >> database & 1) != 0) {
            count->keys = read_u32(reader);
            count->expiring = read_u32(reader);
            count->expires_at_ms = read_u64(reader);
        }
    }
}

/* A tree: the format (1 byte), a hash of the shape (8), a bit for each database that has keys (2), their counts (16
 * each), a bit for each segment that is not zero (32), these segments (16 each). Most segments of a small store are
 * zero. */
void kept_trees_add(struct buffer *list, struct kept_tree_shape shape, struct partition partition,
                    const struct hash_tree *tree) {
    uint8_t map[MAP_BYTES] = {0};
    size_t count = 0;
    for (uint32_t segment = 0; segment < HASH_TREE_SEGMENTS; segment++) {
        if (!is_zero(tree->segments[segment])) {
            map[segment / 8] = (uint8_t)(map[segment / 8] | 1u << segment % 8);
            count++;
        }
    }
    write_u16(list, partition.value);
    uint16_t databases = databases_of(tree);
    size_t counts_bytes = sizeof(databases) + (size_t)__builtin_popcount(databases) * COUNT_BYTES;
    write_varint(list, 1 + SHAPE_BYTES + counts_bytes + MAP_BYTES + count * SEGMENT_BYTES);
    write_u8(list, KEPT_TREE_FORMAT);
    write_u64(list, shape_hash(shape));
    write_counts(list, tree, databases);
    buffer_append(list, map, sizeof(map));
    for (uint32_t segment = 0; segment < HASH_TREE_SEGMENTS; segment++) {
        if (!is_zero(tree->segments[segment])) {
            write_digest(list, tree->segments[segment]);
        }
    }
}

void kept_trees_carry(struct buffer *list, const struct kept_tree *kept) {
    write_u16(list, kept->partition.value);
    write_sized(list, kept->bytes);
}

bool kept_trees_next(struct reader *list, struct kept_tree *ret_kept) {
    if (reader_left(list) == 0) {
        return false;
    }
    ret_kept->partition = (struct partition){read_u16(list)};
    ret_kept->bytes = read_sized(list);
    ENSURE(!list->failed); /* it was made here */
    return true;
}

bool kept_tree_open(struct view bytes, struct kept_tree_shape shape, struct hash_tree *ret_tree) {
    struct reader reader = reader_of(bytes);
    struct hash_tree tree = {0};
    uint8_t map[MAP_BYTES];
    bool fits = read_u8(&reader) == KEPT_TREE_FORMAT;
    fits = read_u64(&reader) == shape_hash(shape) && fits;
    read_counts(&reader, &tree);
    read_into(&reader, map, sizeof(map));
    for (uint32_t segment = 0; segment < HASH_TREE_SEGMENTS; segment++) {
        if ((map[segment / 8] >> segment % 8 & 1u) != 0) {
            hash_tree_add(&tree, hash_tree_first_place(segment), read_digest(&reader));
        }
    }
    if (!fits || !reader_finished(&reader)) {
        return false;
    }
    *ret_tree = tree;
    return true;
}
