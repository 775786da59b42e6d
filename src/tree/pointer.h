/* The encoding of a child pointer, private to this layer. A pointer is the value of an inner node's entry:
 *
 *   without a measure   u16 version (node.h), varint id, varint count
 *   with a measure      all of that, varint hidden, u64 digest, then each mark that is not 0, then `flagged`
 *                       unless it is 0, written like a mark with the index TREE_MARKS
 *   mark                u8 (index * 8 + size - 1), then the mark in `size` little-endian bytes; indexes ascend */
#ifndef GRAMME_TREE_POINTER_H
#define GRAMME_TREE_POINTER_H

#include "base/codec.h"
#include "tree/node.h"
#include "tree/summary.h"

enum { POINTER_BYTES_MAX = NODE_VERSION_BYTES + 3 * VARINT_BYTES_MOST + 8 + (TREE_MARKS + 1) * 9 };

/* For hot paths: gcc clears a whole summary with `rep stos`, which is slow to start, but its parts with plain stores.
 */
static inline void summary_clear(struct tree_summary *summary) {
    summary->count = summary->hidden = summary->flagged = summary->digest = 0;
    memset(summary->marks, 0, sizeof(summary->marks));
}

struct pointer {
    struct tree_node_id id;
    uint16_t version;
    struct tree_summary summary;
};

/* The id in a pointer, or 0, which names no node, if the pointer is malformed. */
static inline struct tree_node_id pointer_id(struct view bytes) {
    struct reader reader = reader_of(bytes);
    (void)read_u16(&reader);
    return (struct tree_node_id){read_varint(&reader)};
}

static inline uint16_t pointer_version(struct view bytes) {
    struct reader reader = reader_of(bytes);
    return read_u16(&reader);
}

/* Whether the node has that level, and is the copy that the pointer was written for. */
static inline bool pointer_matches(struct view bytes, struct view node, uint32_t level) {
    return node_has_level(node, level) && node_version(node) == pointer_version(bytes);
}

/* Skips the id without decoding it, which is most of the cost of summing a node's counts. */
static inline struct reader pointer_after_id(struct view bytes) {
    struct reader reader = reader_of(bytes);
    (void)read_u16(&reader);
    while (reader.position < bytes.size && bytes.data[reader.position++] >= 0x80) {
    }
    return reader;
}

static inline bool pointer_count(struct view bytes, uint64_t *ret_count) {
    struct reader reader = pointer_after_id(bytes);
    *ret_count = read_varint(&reader);
    return !reader.failed;
}

/* Adds the pointer's summary to `summary`. */
bool pointer_accumulate(struct view bytes, bool is_measured, struct tree_summary *summary);
bool pointer_decode(struct view bytes, bool is_measured, struct pointer *ret_pointer);
/* Like pointer_count(), for a tree with a measure. */
bool pointer_count_unflagged(struct view bytes, uint64_t *ret_count);
struct view pointer_encode(const struct pointer *pointer, bool is_measured, uint8_t buffer[POINTER_BYTES_MAX]);

void summary_accumulate(struct tree_summary *summary, const struct tree_summary *added);
/* Leaves the marks as they are. */
void summary_deduct(struct tree_summary *summary, const struct tree_summary *removed);

#endif
