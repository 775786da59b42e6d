/* A path from a tree's root towards a leaf, private to this layer. The path knows which range of keys each node on it
 * is responsible for, so damage is reported through it. Functions that fail have made the forest incomplete. */
#ifndef GRAMME_TREE_PATH_H
#define GRAMME_TREE_PATH_H

#include "tree/node.h"
#include "tree/tree.h"

struct tree_step {
    struct tree_node *node;
    size_t offset; /* of the entry that the path follows */
};

struct tree_path {
    struct tree *tree;
    uint32_t top;                            /* the root's level */
    size_t visited;                          /* nodes entered by this walk; see path_descend() */
    struct tree_step steps[TREE_LEVELS_MAX]; /* by level */
};

/* The result of a tree's latest search for one key. A get, a put and a seek of the same key usually follow each other,
 * and share it. Searches for neighbouring keys, as in a copy or a merge, share its path. */
struct tree_lookup {
    size_t leaf_bytes;     /* the size of the leaf at the time; 0: the path must not be reused */
    bool is_in_run;        /* the last two searches ended in one leaf, so the next one tries that leaf first */
    struct key_buffer key; /* empty: the position must not be reused */
    struct node_position position;
    struct tree_path *path; /* NULL until the first search, because it is large and most trees are empty */
};

/* The entries of one node that overlap a range. */
struct node_span {
    size_t from;
    size_t to;
    /* In an inner node: the bounds that fall strictly inside the first and the last child. The others are empty. */
    struct key_range inside;
};

/* Starts at the root. Also returns false if the tree is empty. */
bool path_start(struct tree_path *path, struct tree *tree);
/* Reports the path's node at that level as damaged. Always returns false. */
bool path_damaged(struct tree_path *path, uint32_t level);
/* Follows the entry at `offset` of the node at `level` to its child. */
bool path_descend(struct tree_path *path, uint32_t level, size_t offset);
/* Descends from the root to the leaf whose range holds the key. */
bool path_find(struct tree_path *path, struct view key, struct node_position *ret_position);
/* Whether `tree->lookup` is still the result for this key. */
bool tree_remembers(const struct tree *tree, struct view key);
/* Fills `tree->lookup` for the key. Also returns false if the tree is empty. */
bool tree_look_up(struct tree *tree, struct view key);
/* The range must not be empty. */
bool path_span(struct tree_path *path, uint32_t level, struct key_range range, struct node_span *ret_span);

static inline struct view path_bytes(const struct tree_path *path, uint32_t level) {
    return path->steps[level].node->bytes;
}

static inline bool key_range_is_everything(struct key_range range) {
    return range.first.size == 0 && range.end.size == 0;
}

static inline bool key_range_is_nothing(struct key_range range) {
    return range.end.size > 0 && view_compare(range.first, range.end) >= 0;
}

/* The range to use inside the child whose entry occupies [offset, end). It is everything if the child is covered. */
static inline struct key_range span_child_range(const struct node_span *span, size_t offset, size_t end) {
    const struct view none = {0};
    return (struct key_range){offset == span->from ? span->inside.first : none,
                              end == span->to ? span->inside.end : none};
}

/* These three only return false for malformed bytes, and leave it to the caller to report the damage. */

bool tree_measure_entry(const struct tree *tree, struct view key, struct view value, struct tree_summary *ret_summary);
/* Adds the entries in [from, to) of a leaf or an inner node to `summary`. */
bool tree_measure_entries(const struct tree *tree, struct view node, size_t from, size_t to,
                          struct tree_summary *summary);
bool tree_measure_node(const struct tree *tree, struct view node, struct tree_summary *ret_summary);

/* Returns a value of that leaf in memory that later edits do not change. */
struct view tree_stable_value(struct tree *tree, struct tree_node *leaf, struct view value);

#endif
