/* The functions of tree.h that change a tree. Each edits a leaf, then corrects the pointers on its path from the bottom
 * up. No node is edited before the nodes below it, so the path still gives the right range if one of them is damaged.
 */
#include "tree/balance.h"
#include "tree/garbage.h"
#include "tree/records.h"

/* How an edit changes the summaries above it. */
struct summary_change {
    struct tree_summary removed;
    struct tree_summary added;
};

static bool has_no_entries(const struct tree_node *node) {
    return node->bytes.size <= NODE_HEADER_BYTES;
}

/* Applies the change to the pointer to the path's node at that level, or deletes the node if it has become empty. */
static bool update_parent(struct tree_path *path, uint32_t level, const struct summary_change *change) {
    struct forest *forest = path->tree->forest;
    struct tree_step parent = path->steps[level + 1];
    bool is_measured = path->tree->measure != NULL;
    struct node_entry entry;
    struct pointer pointer;
    if (!node_read(parent.node->bytes, parent.offset, &entry) || !pointer_decode(entry.value, is_measured, &pointer)) {
        return path_damaged(path, level + 1);
    }
    if (has_no_entries(path->steps[level].node)) {
        forest_delete(forest, pointer.id);
        return node_remove(parent.node, parent.offset, entry.end, forest->arena) || path_damaged(path, level + 1);
    }
    pointer.version = forest_set_version(forest, path->steps[level].node);
    summary_deduct(&pointer.summary, &change->removed);
    summary_accumulate(&pointer.summary, &change->added);
    uint8_t buffer[POINTER_BYTES_MAX];
    return node_set_value(parent.node, parent.offset, pointer_encode(&pointer, is_measured, buffer), forest->arena) ||
           path_damaged(path, level + 1);
}

/* Finishes an edit of the path's node at that level. */
static void propagate(struct tree_path *path, uint32_t level, const struct summary_change *change,
                      struct node_edit edit) {
    for (; level < path->top; level++) {
        size_t parent_bytes = path_bytes(path, level + 1).size;
        if (!update_parent(path, level, change) ||
            (!has_no_entries(path->steps[level].node) && !balance_node(path, level, edit))) {
            return;
        }
        edit = (struct node_edit){.has_shrunk = path_bytes(path, level + 1).size < parent_bytes};
    }
    balance_root(path, edit.inserted);
}

/* Whether the path's leaf is a record with one oversized entry. */
static bool is_large_entry(const struct tree_path *path, struct node_entry *ret_entry) {
    struct view leaf = path_bytes(path, 0);
    return path->top > 0 && leaf.size > path->tree->forest->limits.leaf_bytes &&
           node_read(leaf, NODE_HEADER_BYTES, ret_entry) && ret_entry->end == leaf.size;
}

/* Puts the entry into a new leaf beside the large entry's leaf, which is neither copied nor written again. */
static bool put_beside(struct tree_path *path, struct view large_key, struct view key, struct view value,
                       const struct tree_summary *summary) {
    struct forest *forest = path->tree->forest;
    struct node_entry entry;
    struct pointer large;
    if (!node_read(path_bytes(path, 1), path->steps[1].offset, &entry) ||
        !pointer_decode(entry.value, path->tree->measure != NULL, &large)) {
        return path_damaged(path, 1);
    }
    struct tree_node *leaf = forest_create(forest);
    node_reset(leaf, 0, key, value, forest->arena);
    struct pointer added = {leaf->id, forest_set_version(forest, leaf), *summary};
    if (view_compare(key, large_key) < 0) {
        return balance_link_pair(path, 0, &added, balance_separator(key, large_key, false, forest->arena), &large);
    }
    return balance_link_pair(path, 0, &large, balance_separator(large_key, key, true, forest->arena), &added);
}

static void insert(struct tree_path *path, const struct node_position *position, struct view key, struct view value,
                   const struct summary_change *change) {
    struct node_entry large;
    if (is_large_entry(path, &large)) {
        if (put_beside(path, large.suffix, key, value, &change->added)) {
            propagate(path, 1, change, (struct node_edit){0});
        }
    } else if (node_insert(path->steps[0].node, position, key, value, path->tree->forest->arena)) {
        propagate(path, 0, change, (struct node_edit){.inserted = position->offset});
    } else {
        path_damaged(path, 0);
    }
}

/* Reads and measures the entry that path_find() found. */
static bool read_found(struct tree_path *path, struct view key, struct node_entry *ret_entry,
                       struct tree_summary *ret_summary) {
    if (node_read(path_bytes(path, 0), path->steps[0].offset, ret_entry) &&
        tree_measure_entry(path->tree, key, ret_entry->value, ret_summary)) {
        return true;
    }
    path_damaged(path, 0);
    return false;
}

/* Finds the key for an edit, which makes the result useless to later calls. */
static bool look_up_for_edit(struct tree *tree, struct view key) {
    bool has_leaf = tree_look_up(tree, key);
    tree->lookup->leaf_bytes = 0;
    return has_leaf;
}

static void put(struct tree *tree, struct view key, struct view value) {
    struct arena *arena = tree->forest->arena;
    const bool has_leaf = look_up_for_edit(tree, key);
    struct tree_path *path = tree->lookup->path;
    const struct node_position *position = &tree->lookup->position;
    if (!has_leaf) {
        if (tree->forest->status == FOREST_COMPLETE) {
            node_reset(tree->root, 0, key, value, arena);
            path_start(path, tree);
            balance_root(path, 0);
        }
        return;
    }
    struct summary_change change;
    struct node_entry old;
    if (!tree_measure_entry(tree, key, value, &change.added)) {
        path_damaged(path, 0);
    } else if (!position->is_exact) {
        summary_clear(&change.removed);
        insert(path, position, key, value, &change);
    } else if (read_found(path, key, &old, &change.removed) && !view_equal(value, old.value) &&
               node_set_value(path->steps[0].node, position->offset, value, arena)) {
        propagate(path, 0, &change, (struct node_edit){.has_shrunk = value.size < old.value.size});
    }
}

/* Unless nodes split or merge, a put moves no entry on its path, so the remembered search now leads to the new entry.
 */
void tree_put(struct tree *tree, struct view key, struct view value) {
    struct tree_lookup *lookup = tree->lookup;
    size_t reshapes = tree->forest->reshapes;
    put(tree, key, value);
    if (tree->forest->reshapes == reshapes && tree->forest->status == FOREST_COMPLETE) {
        lookup->position.is_exact = true;
        lookup->leaf_bytes = path_bytes(lookup->path, 0).size;
    }
}

bool tree_remove(struct tree *tree, struct view key) {
    const bool has_leaf = look_up_for_edit(tree, key);
    struct tree_path *path = tree->lookup->path;
    const struct node_position *position = &tree->lookup->position;
    struct node_entry old;
    struct summary_change change;
    if (!has_leaf || !position->is_exact || !read_found(path, key, &old, &change.removed)) {
        return false;
    }
    if (!node_remove(path->steps[0].node, position->offset, old.end, tree->forest->arena)) {
        return path_damaged(path, 0);
    }
    summary_clear(&change.added);
    propagate(path, 0, &change, (struct node_edit){.has_shrunk = true});
    return tree->forest->status == FOREST_COMPLETE;
}

/* A child that straddles an end of the range that is being removed. */
struct trimmed_child {
    struct tree_node *node; /* NULL: there is none, or it has no entry in the range */
    size_t offset;
    struct summary_change change;
};

static bool remove_range(struct tree_path *path, uint32_t level, struct key_range range, struct tree_summary *removed);

static bool trim_child(struct tree_path *path, uint32_t level, size_t offset, struct key_range range,
                       struct trimmed_child *child) {
    if (!path_descend(path, level, offset) || !remove_range(path, level - 1, range, &child->change.removed)) {
        return false;
    }
    bool is_changed = child->change.removed.count > 0 || child->change.removed.hidden > 0;
    child->node = is_changed || has_no_entries(path->steps[level - 1].node) ? path->steps[level - 1].node : NULL;
    child->offset = offset;
    return true;
}

static void return_to_child(struct tree_path *path, uint32_t level, const struct trimmed_child *child) {
    path->steps[level].offset = child->offset;
    path->steps[level - 1].node = child->node;
}

static bool update_trimmed(struct tree_path *path, uint32_t level, const struct trimmed_child *child) {
    if (child->node == NULL) {
        return true;
    }
    return_to_child(path, level, child);
    return update_parent(path, level - 1, &child->change);
}

/* Looks for the child by its id, because edits to the parent have moved its entry. A merge may have deleted it. */
static bool balance_trimmed(struct tree_path *path, uint32_t level, struct trimmed_child *child) {
    if (child->node == NULL || has_no_entries(child->node)) {
        return true;
    }
    struct node_entry entry;
    for (size_t at = NODE_HEADER_BYTES; node_read(path_bytes(path, level), at, &entry); at = entry.end) {
        if (pointer_id(entry.value).value == child->node->id.value) {
            child->offset = at;
            return_to_child(path, level, child);
            return balance_node(path, level - 1, (struct node_edit){.has_shrunk = true});
        }
    }
    return true;
}

/* Removes the entries in [from, to) of the path's node at that level, with the subtrees below them. */
static bool remove_entries(struct tree_path *path, uint32_t level, size_t from, size_t to,
                           struct tree_summary *removed) {
    struct forest *forest = path->tree->forest;
    struct tree_node *node = path->steps[level].node;
    if (from >= to) {
        return true;
    }
    if (!tree_measure_entries(path->tree, node->bytes, from, to, removed)) {
        return path_damaged(path, level);
    }
    if (level > 0) {
        garbage_push(forest, node->bytes, from, to);
    }
    return node_remove(node, from, to, forest->arena) || path_damaged(path, level);
}

static bool remove_range(struct tree_path *path, uint32_t level, struct key_range range, struct tree_summary *removed) {
    struct node_span span;
    if (!path_span(path, level, range, &span)) {
        return false;
    }
    if (level == 0) {
        return remove_entries(path, 0, span.from, span.to, removed);
    }
    struct node_entry entry;
    if (!node_read(path_bytes(path, level), span.from, &entry)) {
        return path_damaged(path, level);
    }
    struct trimmed_child first = {0};
    struct trimmed_child last = {0};
    size_t from = span.from; /* the children in [from, to) are covered by the range */
    size_t to = span.to;
    struct key_range first_range = span_child_range(&span, span.from, entry.end);
    if (!key_range_is_everything(first_range)) {
        if (!trim_child(path, level, span.from, first_range, &first)) {
            return false;
        }
        from = entry.end;
    }
    if (from < to && span.inside.end.size > 0) {
        to = node_previous(path_bytes(path, level), span.to);
        if (!trim_child(path, level, to, (struct key_range){.end = span.inside.end}, &last)) {
            return false;
        }
    }
    summary_accumulate(removed, &first.change.removed);
    summary_accumulate(removed, &last.change.removed);
    /* From right to left, so that the offsets stay valid. */
    return update_trimmed(path, level, &last) && remove_entries(path, level, from, to, removed) &&
           update_trimmed(path, level, &first) && balance_trimmed(path, level, &last) &&
           balance_trimmed(path, level, &first);
}

static bool is_root_well_formed(const struct tree *tree) {
    struct view root = tree->root->bytes;
    struct tree_summary summary;
    return node_is_root(root) && tree_measure_node(tree, root, &summary);
}

struct tree_summary tree_remove_range(struct tree *tree, struct key_range range) {
    /* The range of a damaged root is everything, and removing that range has to succeed. */
    if (key_range_is_everything(range) && tree->forest->status == FOREST_COMPLETE && !is_root_well_formed(tree)) {
        *tree->root = (struct tree_node){0};
    }
    struct tree_path path;
    struct tree_summary removed = {0};
    tree->lookup->leaf_bytes = 0;
    if (!key_range_is_nothing(range) && path_start(&path, tree) && remove_range(&path, path.top, range, &removed)) {
        balance_root(&path, 0);
    }
    return tree->forest->status == FOREST_COMPLETE ? removed : (struct tree_summary){0};
}
