#include "orset/keys.h"

#include "base/ensure.h"

#include <endian.h>

enum { HASH_BYTES = 4 };

static size_t head_bytes(enum value_type kind) {
    return kind == VALUE_ITEM || kind == VALUE_ENTRY ? 1 : 1 + HASH_BYTES;
}

/* The seed is part of the format: a backup of one cluster is restored into another, range by range. The pages
 * of release 0.2.0 used the same seed, so their elements are converted in the order of their keys. */
uint32_t element_name_hash(struct view name) {
    return (uint32_t)(hash64(name, 0x5eed) >> 32);
}

static struct view key_of_parts(enum value_type kind, uint32_t hash, struct view name, struct arena *arena) {
    ENSURE((int)kind >= KIND_FIRST && (int)kind <= KIND_LAST);
    size_t head = head_bytes(kind);
    uint8_t *key = arena_take(arena, head + name.size);
    hash = htobe32(hash);
    key[0] = (uint8_t)kind;
    memcpy(key + 1, &hash, head - 1);
    view_store(key + head, name);
    return view_of(key, head + name.size);
}

struct view element_key(enum value_type kind, struct view name, struct arena *arena) {
    return key_of_parts(kind, head_bytes(kind) > 1 ? element_name_hash(name) : 0, name, arena);
}

struct view first_key_of_hash(enum value_type kind, uint32_t hash, struct arena *arena) {
    return key_of_parts(kind, hash, (struct view){0}, arena);
}

bool element_key_is_valid(struct view key) {
    return key.size > 0 && key.data[0] >= KIND_FIRST && key.data[0] <= KIND_LAST &&
           key.size >= head_bytes(element_key_kind(key));
}

struct view element_key_name(struct view key) {
    size_t head = head_bytes(element_key_kind(key));
    return view_slice(key, head, key.size - head);
}

uint32_t element_key_hash(struct view key) {
    uint32_t hash;
    memcpy(&hash, key.data + 1, sizeof(hash));
    return be32toh(hash);
}

struct key_range keys_of_kind(enum value_type kind) {
    static const uint8_t first_bytes[KIND_LAST + 2] = {0, 1, 2, 3, 4, 5, 6, 7, 8};
    return (struct key_range){view_of(&first_bytes[kind], 1), view_of(&first_bytes[kind + 1], 1)};
}

struct key_range range_of_key(struct view key, struct arena *arena) {
    uint8_t *end = arena_take(arena, key.size + 1);
    memcpy(end, key.data, key.size);
    end[key.size] = 0;
    return (struct key_range){view_of(end, key.size), view_of(end, key.size + 1)};
}

bool range_is_one_key(struct key_range range) {
    return range.end.size == range.first.size + 1 && range.end.data[range.first.size] == 0 &&
           view_starts_with(range.end, range.first);
}

struct key_range range_overlap(struct key_range a, struct key_range b) {
    return (struct key_range){view_compare(a.first, b.first) > 0 ? a.first : b.first,
                              view_compare(a.end, b.end) < 0 ? a.end : b.end};
}
