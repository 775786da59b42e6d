#include "tree/node.h"

#include "base/codec.h"
#include "base/numbers.h"

enum {
    ENTRY_HEADER_BYTES_MAX = 3 * VARINT_BYTES_MOST,
    SPARE_BYTES_MIN = 48,
    SPARE_BYTES_MAX = 64 * 1024,
};

/* The three varints that start an entry. */
struct entry_header {
    uint8_t data[ENTRY_HEADER_BYTES_MAX];
};

static bool is_inner(struct view node) {
    return node.data[1] != 0;
}

size_t node_read_sizes(struct view node, size_t offset, uint64_t ret_sizes[3]) {
    struct reader reader = {node, offset, false};
    for (size_t i = 0; i < 3; i++) {
        ret_sizes[i] = read_varint(&reader);
        if (ret_sizes[i] > node.size) {
            return 0;
        }
    }
    return reader.failed ? 0 : reader.position;
}

/* Orders the keys that follow one entry by where and how they first differ from it: a higher rank means a lower key.
 * Comparing ranks takes one predictable branch, where comparing the two parts would take two erratic ones. */
static size_t divergence_rank(size_t shared, struct view rest) {
    return shared << 8 | (rest.size == 0 ? 0xffu : 0xffu - rest.data[0]);
}

/* `matched` is the length of the prefix that the key shares with the previous entry, which is below the key. An entry
 * that shares more than that with the previous entry is also below the key, and one that shares less is above it. */
bool node_find(struct view node, struct view key, struct node_position *ret_position) {
    size_t offset = NODE_HEADER_BYTES;
    size_t previous = 0;
    size_t matched = 0;
    size_t key_rank = divergence_rank(0, key);
    struct node_entry entry;
    for (; offset < node.size; previous = offset, offset = entry.end) {
        if (!node_read(node, offset, &entry)) {
            return false;
        }
        if (__builtin_expect(divergence_rank(entry.shared, entry.suffix) > key_rank, 1)) {
            continue;
        }
        if (entry.shared < matched) {
            *ret_position = (struct node_position){offset, previous, matched, entry.shared, false};
            return true;
        }
        struct view rest = view_from(key, matched);
        size_t common = key_common_prefix(entry.suffix, rest);
        bool has_more = common < entry.suffix.size;
        if (common == rest.size || (has_more && entry.suffix.data[common] > rest.data[common])) {
            *ret_position = (struct node_position){offset, previous, matched, matched + common, !has_more};
            return true;
        }
        matched += common;
        key_rank = divergence_rank(matched, view_from(key, matched));
    }
    *ret_position = (struct node_position){offset, previous, matched, 0, false};
    return true;
}

size_t node_previous(struct view node, size_t offset) {
    struct node_entry entry;
    for (size_t at = NODE_HEADER_BYTES; at < offset && node_read(node, at, &entry); at = entry.end) {
        if (entry.end == offset) {
            return at;
        }
    }
    return 0;
}

size_t node_count_entries(struct view node, size_t from, size_t to, size_t max) {
    size_t count = 0;
    struct node_entry entry;
    for (size_t at = from; at < to && count < max && node_read(node, at, &entry); at = entry.end) {
        count++;
    }
    return count;
}

/* Writes bytes [low, high) of the key that the entry at `to` inherits. The entries in [from, to) must supply them. */
static bool copy_inherited(struct view node, size_t from, size_t to, size_t low, size_t high, uint8_t *ret_bytes) {
    size_t known = low;
    struct node_entry entry;
    for (size_t at = from; at < to; at = entry.end) {
        if (!node_read(node, at, &entry) || entry.shared < low) {
            return false;
        }
        if (entry.shared < high && entry.shared <= known) {
            known = min_u64(entry.shared + entry.suffix.size, high);
            memcpy(ret_bytes + (entry.shared - low), entry.suffix.data, known - entry.shared);
        }
    }
    return known == high;
}

bool node_key(struct view node, size_t offset, struct arena *arena, struct view *ret_key) {
    struct node_entry entry;
    if (!node_read(node, offset, &entry)) {
        return false;
    }
    uint8_t *key = arena_take(arena, entry.shared + entry.suffix.size);
    if (!copy_inherited(node, NODE_HEADER_BYTES, offset, 0, entry.shared, key)) {
        return false;
    }
    memcpy(key + entry.shared, entry.suffix.data, entry.suffix.size);
    *ret_key = view_of(key, entry.shared + entry.suffix.size);
    return true;
}

void key_buffer_grow(struct key_buffer *key, size_t bytes, struct arena *arena) {
    key->capacity = bytes + bytes / 2 + 16;
    uint8_t *data = arena_take(arena, key->capacity);
    if (key->size > 0) {
        memcpy(data, key->data, key->size);
    }
    key->data = data;
}

uint8_t *node_splice(struct tree_node *node, size_t offset, size_t removed, size_t added, struct arena *arena) {
    struct view old = node->bytes;
    ENSURE(offset <= old.size && removed <= old.size - offset);
    struct view tail = view_slice(old, offset + removed, old.size - offset - removed);
    size_t size = offset + added + tail.size;
    if (node->capacity > 0 && size <= node->capacity) {
        uint8_t *gap = (uint8_t *)(uintptr_t)old.data + offset;
        if (added != removed) {
            memmove(gap + added, tail.data, tail.size);
        }
        node->bytes.size = size;
        return gap;
    }
    /* Most nodes are edited only once, so only a node that outgrows its first copy gets much spare capacity. */
    node->capacity = size + SPARE_BYTES_MIN + (node->capacity == 0 ? 0 : min_u64(size, SPARE_BYTES_MAX));
    uint8_t *data = arena_take(arena, node->capacity);
    uint8_t *gap = view_store(data, view_slice(old, 0, offset));
    view_store(gap + added, tail);
    node->bytes = view_of(data, size);
    return gap;
}

static struct view header_encode(struct entry_header *header, size_t shared, size_t suffix_bytes, size_t value_bytes) {
    uint8_t *end = varint_store(varint_store(varint_store(header->data, shared), suffix_bytes), value_bytes);
    return view_of(header->data, (size_t)(end - header->data));
}

/* Replaces the bytes in [from, to) with the concatenation of the parts. */
static void replace(struct tree_node *node, size_t from, size_t to, const struct view *parts, size_t count,
                    struct arena *arena) {
    size_t added = 0;
    for (size_t i = 0; i < count; i++) {
        added += parts[i].size;
    }
    uint8_t *gap = node_splice(node, from, to - from, added, arena);
    for (size_t i = 0; i < count; i++) {
        gap = view_store(gap, parts[i]);
    }
}

static size_t offset_of(const struct tree_node *node, struct view part) {
    return (size_t)(part.data - node->bytes.data);
}

void node_reset(struct tree_node *node, uint32_t level, struct view key, struct view value, struct arena *arena) {
    const uint8_t start[NODE_HEADER_BYTES] = {NODE_FORMAT, (uint8_t)level};
    struct entry_header header;
    struct view parts[] = {view_of(start, sizeof(start)), header_encode(&header, 0, key.size, value.size), key, value};
    replace(node, 0, node->bytes.size, parts, 4, arena);
}

bool node_insert(struct tree_node *node, const struct node_position *position, struct view key, struct view value,
                 struct arena *arena) {
    struct entry_header header;
    struct entry_header next_header;
    struct view suffix = view_from(key, position->shared_with_previous);
    struct view parts[4] = {header_encode(&header, position->shared_with_previous, suffix.size, value.size), suffix,
                            value};
    size_t end = position->offset;
    if (position->offset < node->bytes.size) {
        /* The next entry may share more with the new key than it did with the previous one. */
        struct node_entry next;
        if (!node_read(node->bytes, position->offset, &next)) {
            return false;
        }
        size_t dropped = position->shared_with_next - next.shared;
        if (dropped > next.suffix.size) {
            return false;
        }
        parts[3] = header_encode(&next_header, position->shared_with_next, next.suffix.size - dropped, next.value.size);
        end = offset_of(node, next.suffix) + dropped;
    }
    replace(node, position->offset, end, parts, 4, arena);
    return true;
}

bool node_set_value(struct tree_node *node, size_t offset, struct view value, struct arena *arena) {
    struct node_entry entry;
    if (!node_read(node->bytes, offset, &entry)) {
        return false;
    }
    size_t suffix_offset = offset_of(node, entry.suffix);
    view_store(node_splice(node, offset_of(node, entry.value), entry.value.size, value.size, arena), value);
    if (value.size != entry.value.size) {
        struct entry_header header;
        struct view part = header_encode(&header, entry.shared, entry.suffix.size, value.size);
        replace(node, offset, suffix_offset, &part, 1, arena);
    }
    return true;
}

/* Replaces the entries in [from, to) and the header of the entry at `to`, which keeps its key but now inherits only
 * `shared` bytes. The removed entries supply the rest. */
static bool remove_before(struct tree_node *node, size_t from, size_t to, size_t shared, struct arena *arena) {
    struct node_entry next;
    if (!node_read(node->bytes, to, &next)) {
        return false;
    }
    shared = min_u64(shared, next.shared);
    uint8_t short_prefix[64];
    size_t size = next.shared - shared;
    uint8_t *prefix = size <= sizeof(short_prefix) ? short_prefix : arena_take(arena, size);
    if (!copy_inherited(node->bytes, from, to, shared, next.shared, prefix)) {
        return false;
    }
    struct entry_header header;
    struct view parts[] = {header_encode(&header, shared, size + next.suffix.size, next.value.size),
                           view_of(prefix, size)};
    replace(node, from, offset_of(node, next.suffix), parts, 2, arena);
    return true;
}

/* Removes the children before `to` from an inner node, and empties the key of the new first child. */
static bool remove_first_children(struct tree_node *node, size_t to, struct arena *arena) {
    struct node_entry first;
    if (!node_read(node->bytes, to, &first)) {
        return false;
    }
    /* The pointer is copied because the whole entry goes, so that the second key can be expanded. */
    struct view pointer = arena_copy(arena, first.value);
    if (first.end == node->bytes.size) {
        node_splice(node, NODE_HEADER_BYTES, first.end - NODE_HEADER_BYTES, 0, arena);
    } else if (!remove_before(node, NODE_HEADER_BYTES, first.end, 0, arena)) {
        return false;
    }
    struct entry_header header;
    struct view parts[] = {header_encode(&header, 0, 0, pointer.size), pointer};
    replace(node, NODE_HEADER_BYTES, NODE_HEADER_BYTES, parts, 2, arena);
    return true;
}

bool node_remove(struct tree_node *node, size_t from, size_t to, struct arena *arena) {
    if (from >= to || to > node->bytes.size) {
        return from == to;
    }
    if (to == node->bytes.size) {
        node_splice(node, from, to - from, 0, arena);
        return true;
    }
    if (from == NODE_HEADER_BYTES && is_inner(node->bytes)) {
        return remove_first_children(node, to, arena);
    }
    size_t shared = SIZE_MAX;
    struct node_entry entry;
    for (size_t at = from; at < to; at = entry.end) {
        if (!node_read(node->bytes, at, &entry)) {
            return false;
        }
        shared = min_u64(shared, entry.shared);
    }
    return remove_before(node, from, to, shared, arena);
}

bool node_split(struct tree_node *node, size_t offset, struct view key, struct tree_node *right, struct arena *arena) {
    struct node_entry first;
    if (!node_read(node->bytes, offset, &first)) {
        return false;
    }
    struct entry_header header;
    struct view parts[] = {view_slice(node->bytes, 0, NODE_HEADER_BYTES),
                           header_encode(&header, 0, key.size, first.value.size), key,
                           view_from(node->bytes, offset_of(node, first.value))};
    replace(right, 0, 0, parts, 4, arena);
    node_splice(node, offset, node->bytes.size - offset, 0, arena);
    return !is_inner(node->bytes) || remove_first_children(right, NODE_HEADER_BYTES, arena);
}

/* Appends one entry whose key must be above all others in the node. */
static bool append_entry(struct tree_node *node, struct view key, struct view value, struct arena *arena) {
    struct node_position position;
    return node_find(node->bytes, key, &position) && position.offset == node->bytes.size &&
           node_insert(node, &position, key, value, arena);
}

bool node_append(struct tree_node *node, struct view right, struct view separator, struct arena *arena) {
    struct node_entry entry;
    if (!node_read(right, NODE_HEADER_BYTES, &entry) ||
        !append_entry(node, is_inner(right) ? separator : entry.suffix, entry.value, arena)) {
        return false;
    }
    /* An inner node's second key followed an empty key, so it is stored whole and can now be compressed. */
    if (is_inner(right) && entry.end < right.size &&
        (!node_read(right, entry.end, &entry) || !append_entry(node, entry.suffix, entry.value, arena))) {
        return false;
    }
    struct view rest = view_from(right, entry.end);
    replace(node, node->bytes.size, node->bytes.size, &rest, 1, arena);
    return true;
}
