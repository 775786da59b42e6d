/* The encoding of a node, private to this layer. Leaves and inner nodes are both sorted lists of entries:
 *
 *   node      u8 format (1), u8 level (0 for a leaf), u16 version, then one or more entries
 *   entry     varint shared, varint suffix size, varint value size, suffix, value
 *
 * An entry's key is the first `shared` bytes of the previous key, followed by the suffix. `shared` is always the full
 * length of the common prefix, which lets a search compare keys without rebuilding them.
 *
 * In an inner node, the key is the lowest key that the child may hold, and the value is a pointer (pointer.h). The
 * first key is empty, because the node's own parent supplies that bound. garbage.h describes the only other record.
 *
 * A node keeps its id when it changes, so a damaged log or a lost table can leave an older copy of it in the store.
 * `version` counts the commits that wrote the node, and its parent's pointer repeats the count. A copy with another
 * version is damage. A count for each node misses only the loss of exactly a multiple of 65,536 writes to that node;
 * a count for the whole forest would miss one in 65,536 of all outdated nodes. A root's version has no meaning.
 *
 * An entry is addressed by its offset in the node. No function trusts the bytes or an offset: each one checks what it
 * reads, and returns false if that is malformed. */
#ifndef GRAMME_TREE_NODE_H
#define GRAMME_TREE_NODE_H

#include "tree/forest.h"

enum { NODE_FORMAT = 1, NODE_VERSION_OFFSET = 2, NODE_VERSION_BYTES = 2, NODE_HEADER_BYTES = 4 };

/* Inner nodes split into halves of at least two children, so no real tree comes near this height. */
enum { TREE_LEVELS_MAX = 48 };

struct tree_node {
    struct view bytes; /* empty: a deleted record, or the root of an empty tree */
    size_t capacity;   /* 0: others may be reading the bytes, so the next edit copies them first */
    struct tree_node_id id;
};

struct node_entry {
    size_t shared;
    struct view suffix;
    struct view value;
    size_t end; /* the offset of the next entry */
};

/* Where a key is, or would be inserted. */
struct node_position {
    size_t offset;   /* of the first entry that is not below the key; the node's size if there is none */
    size_t previous; /* the offset of the entry before that one; 0 if there is none */
    size_t shared_with_previous;
    size_t shared_with_next;
    bool is_exact;
};

/* Holds the current key during a walk through a node. It starts as zeros. */
struct key_buffer {
    uint8_t *data;
    size_t size;
    size_t capacity;
};

static inline bool node_has_level(struct view node, uint32_t level) {
    return node.size > NODE_HEADER_BYTES && node.data[0] == NODE_FORMAT && node.data[1] == level;
}

/* The node must have a header. */
static inline uint16_t node_version(struct view node) {
    return (uint16_t)(node.data[NODE_VERSION_OFFSET] | node.data[NODE_VERSION_OFFSET + 1] << 8);
}

/* Whether the header is valid for a root, which may have any level. */
static inline bool node_is_root(struct view node) {
    return node.size > NODE_HEADER_BYTES && node.data[0] == NODE_FORMAT && node.data[1] < TREE_LEVELS_MAX;
}

/* Decodes the three varints at an offset. Returns the offset after them, or 0. */
size_t node_read_sizes(struct view node, size_t offset, uint64_t ret_sizes[3]);

static inline bool node_read(struct view node, size_t offset, struct node_entry *ret_entry) {
    if (offset + 3 > node.size) {
        return false;
    }
    uint64_t shared = node.data[offset];
    uint64_t suffix_bytes = node.data[offset + 1];
    uint64_t value_bytes = node.data[offset + 2];
    size_t suffix = offset + 3;
    if (__builtin_expect((shared | suffix_bytes | value_bytes) < 0x80, 1)) {
        /* Each size has one byte. */
    } else if ((shared | suffix_bytes) < 0x80 && suffix < node.size && (uint8_t)(node.data[suffix] - 1) < 0x7f) {
        value_bytes = (value_bytes & 0x7f) | (uint64_t)node.data[suffix++] << 7; /* as in most rows of a table */
    } else {
        uint64_t sizes[3];
        suffix = node_read_sizes(node, offset, sizes);
        if (suffix == 0) {
            return false;
        }
        shared = sizes[0];
        suffix_bytes = sizes[1];
        value_bytes = sizes[2];
    }
    size_t end = suffix + suffix_bytes + value_bytes;
    if (end > node.size) {
        return false;
    }
    *ret_entry = (struct node_entry){shared, view_of(node.data + suffix, suffix_bytes),
                                     view_of(node.data + suffix + suffix_bytes, value_bytes), end};
    return true;
}

bool node_find(struct view node, struct view key, struct node_position *ret_position);
/* The offset of the entry that ends at `offset`, or 0 if there is none. */
size_t node_previous(struct view node, size_t offset);
/* Counts the well-formed entries in [from, to), but stops at `max`. */
size_t node_count_entries(struct view node, size_t from, size_t to, size_t max);
/* Copies the whole key of one entry into the arena. */
bool node_key(struct view node, size_t offset, struct arena *arena, struct view *ret_key);

static inline size_t key_common_prefix(struct view a, struct view b) {
    size_t size = a.size < b.size ? a.size : b.size;
    size_t common = 0;
    while (common + 8 <= size && memcmp(a.data + common, b.data + common, 8) == 0) {
        common += 8;
    }
    while (common < size && a.data[common] == b.data[common]) {
        common++;
    }
    return common;
}

/* The offset of the child whose range holds the key that was searched for in an inner node, or 0. */
static inline size_t node_floor(const struct node_position *position) {
    return position->is_exact ? position->offset : position->previous;
}

void key_buffer_grow(struct key_buffer *key, size_t bytes, struct arena *arena);

static inline struct view key_buffer_view(const struct key_buffer *key) {
    return view_of(key->data, key->size);
}

/* Turns the previous entry's key into this entry's key. */
static inline bool key_buffer_advance(struct key_buffer *key, const struct node_entry *entry, struct arena *arena) {
    if (entry->shared > key->size) {
        return false;
    }
    size_t size = entry->shared + entry->suffix.size;
    if (size >= key->capacity) {
        key_buffer_grow(key, size, arena);
    }
    memcpy(key->data + entry->shared, entry->suffix.data, entry->suffix.size);
    key->size = size;
    return true;
}

/* Editing. The arguments must not point into the node that is edited. */

/* Replaces `removed` bytes at the offset with a gap of `added` bytes, and returns the gap for the caller to fill. */
uint8_t *node_splice(struct tree_node *node, size_t offset, size_t removed, size_t added, struct arena *arena);
/* Replaces the contents with a header and one entry. */
void node_reset(struct tree_node *node, uint32_t level, struct view key, struct view value, struct arena *arena);
/* `position` is the inexact result of node_find() for this key. */
bool node_insert(struct tree_node *node, const struct node_position *position, struct view key, struct view value,
                 struct arena *arena);
bool node_set_value(struct tree_node *node, size_t offset, struct view value, struct arena *arena);
/* Removes the entries in [from, to). */
bool node_remove(struct tree_node *node, size_t from, size_t to, struct arena *arena);
/* Moves the entries from `offset` on into the empty node `right`. `key` is the key of the entry at that offset. */
bool node_split(struct tree_node *node, size_t offset, struct view key, struct tree_node *right, struct arena *arena);
/* Appends the entries of `right`. If they are inner nodes, `separator` replaces the empty first key. */
bool node_append(struct tree_node *node, struct view right, struct view separator, struct arena *arena);

#endif
