/* Walks a tree's entries in order, hidden ones included. Any change to the tree ends its cursors. */
#ifndef GRAMME_TREE_CURSOR_H
#define GRAMME_TREE_CURSOR_H

#include "tree/path.h"

struct tree_cursor {
    struct view key; /* valid only until the cursor moves; the value stays valid */
    struct view value;
    /* The other fields are private. A copy of a cursor shares its buffers, so only one of the two may move. */
    struct tree_path path;
    struct key_buffer buffer;
    size_t end; /* of the current entry in its leaf */
    bool is_backward;
};

/* Each function returns false if there is no such entry, and the cursor must then be placed again. */

/* The first entry whose key is not below `key`. */
bool tree_seek(struct tree_cursor *cursor, struct tree *tree, struct view key);
/* The last entry whose key is not above `key`. */
bool tree_seek_floor(struct tree_cursor *cursor, struct tree *tree, struct view key);
/* The entry that is not hidden and has that rank, from 0. */
bool tree_seek_rank(struct tree_cursor *cursor, struct tree *tree, uint64_t rank);
/* Likewise among the entries that are not flagged. The tree must have a measure. */
bool tree_seek_unflagged(struct tree_cursor *cursor, struct tree *tree, uint64_t rank);
bool tree_next(struct tree_cursor *cursor);
/* Like tree_next(), but it reads no other leaf. */
bool tree_next_in_leaf(struct tree_cursor *cursor);

/* Whether something that the caller looks for may be among the entries of that summary. */
typedef bool tree_filter(const void *context, const struct tree_summary *summary);

enum tree_search_result { TREE_SEARCH_FOUND, TREE_SEARCH_NONE, TREE_SEARCH_PAUSED };

/* Finds the first entry in the range whose own summary passes the filter, and skips subtrees whose summary does not.
 * Marks are only upper bounds, so a search may read many leaves in vain. It pauses between two leaves once
 * forest_loaded_bytes() has reached `bytes_max`, but only after some progress. `cursor->key` is then the key to
 * continue from: no entry of the range below it passes. */
enum tree_search_result tree_search(struct tree_cursor *cursor, struct tree *tree, struct key_range range,
                                    tree_filter *filter, const void *context, size_t bytes_max);

/* Loads the nodes that hold `count` entries from that rank on. It goes on past nodes that are not in memory, so that
 * the forest wants a whole level at once and a long read waits for the disk only once for each level. */
void tree_prefetch_ranks(struct tree *tree, uint64_t rank, uint64_t count);
void tree_prefetch_unflagged(struct tree *tree, uint64_t rank, uint64_t count);
/* Likewise for the path to one key. It returns the key's value if its leaf is in memory, and otherwise nothing. Unlike
 * other functions, these three work while the forest is FOREST_WAITING. */
struct view tree_prefetch_key(struct tree *tree, struct view key);

#endif
