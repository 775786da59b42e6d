/* A counted B+tree whose nodes are records in a store. It maps byte strings to byte strings, in view_compare() order.
 * Each child pointer summarises the entries below it, so ranks, counts and digests of any range of keys cost O(log n).
 *
 * The root is not a record: its owner stores it, so a small tree needs no records at all. Several trees can share one
 * `struct forest`, which is a private copy-on-write view of their nodes. Nothing reaches the store until the owner
 * takes forest_changes() and writes them in one atomic batch with the new roots.
 *
 * A node may have to come from the disk. The forest then becomes *incomplete*: it notes which nodes it wants, every
 * function returns at once with an empty result, and the owner discards the forest, waits for those nodes and starts
 * again. So callers need not check each call, only forest_status() at the end.
 *
 * All memory comes from the forest's arena. Keys and values that a function returns stay valid and unchanged until the
 * arena is reset, even if the tree changes, unless the function says otherwise. Arguments are copied. */
#ifndef GRAMME_TREE_TREE_H
#define GRAMME_TREE_TREE_H

#include "tree/forest.h"
#include "tree/summary.h"

/* The keys from `first` up to but not including `end`. An empty `end` means that there is no upper bound. */
struct key_range {
    struct view first;
    struct view end;
};

static inline bool key_range_has(struct key_range range, struct view key) {
    return view_compare(range.first, key) <= 0 && (range.end.size == 0 || view_compare(key, range.end) < 0);
}

/* Adds one entry to a summary that starts empty. The result must depend only on the key and the value for as long as
 * the entry is in the tree. Returns false if the entry is malformed, which counts as damage to its node. */
typedef bool tree_measure(const void *context, struct view key, struct view value, struct tree_summary *summary);

struct tree {
    struct forest *forest;
    tree_measure *measure;      /* NULL: each entry counts 1, and the child pointers hold only counts */
    const void *context;        /* for `measure` */
    struct tree_node *root;     /* private */
    struct tree_lookup *lookup; /* private */
    /* If this tree found a damaged node: the range of keys that the node's parent assigns to it. */
    bool is_damaged;
    struct key_range damaged;
};

/* `root` is an earlier result of tree_root(), or empty for an empty tree. It is borrowed. */
void tree_open(struct tree *tree, struct forest *forest, struct view root, tree_measure *measure, const void *context);
/* Empty for an empty tree. It exceeds the forest's `root_bytes` only if very long keys force it to. */
struct view tree_root(struct tree *tree);
bool tree_is_empty(const struct tree *tree);
/* The root is a leaf, so the tree uses no records. */
bool tree_is_inline(const struct tree *tree);

/* For a caller that finds an entry malformed: the forest becomes FOREST_DAMAGED, with that one key as the range. */
void tree_report_damage(struct tree *tree, struct view key);

bool tree_get(struct tree *tree, struct view key, struct view *ret_value);
/* Adds the entry, or replaces its value. A key is never empty. */
void tree_put(struct tree *tree, struct view key, struct view value);
bool tree_remove(struct tree *tree, struct view key);
/* Costs O(log n): subtrees inside the range are not read, but handed to forest_collect(). Removing the `damaged` range
 * of an earlier attempt therefore succeeds. Returns the summary of what was removed. */
struct tree_summary tree_remove_range(struct tree *tree, struct key_range range);

/* Deletes the nodes that none of the trees uses, after forest_collect() has met a damaged node and lost track of its
 * children. `trees` are all those of the forest. It checks every id that was ever given out, about `max` in one call,
 * and only while there is no garbage. It stops early like forest_collect(). */
void tree_reclaim(struct tree *trees, uint32_t count, uint32_t max);

/* Summed over the roots and the stored nodes of a forest, this gives 0 if each pointer has its node in the right
 * version, and no node is left over. The order does not matter. A root has the id 0. */
uint64_t tree_link_checksum(struct tree_node_id id, struct view node);

/* Reads only the nodes that straddle an end of the range. */
struct tree_summary tree_summarise(struct tree *tree, struct key_range range);
/* The sum of `count` over the entries below the key. */
uint64_t tree_rank(struct tree *tree, struct view key);
/* Finds up to `max` ascending keys strictly inside the range that divide it into parts of similar size, from the
 * highest level of the tree that has any. Returns 0 only if the range has fewer than two entries. */
uint32_t tree_divide(struct tree *tree, struct key_range range, uint32_t max, struct view *ret_keys);

#endif
