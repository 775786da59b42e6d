#include "tree/path.h"

#include "tree/records.h"
#include "tree/pointer.h"

bool path_start(struct tree_path *path, struct tree *tree) {
    struct view root = tree->root->bytes;
    path->tree = tree;
    path->top = 0;
    path->visited = 0;
    if (tree->forest->status != FOREST_COMPLETE || root.size == 0) {
        return false;
    }
    if (!node_is_root(root)) {
        return path_damaged(path, 0);
    }
    path->top = root.data[1];
    path->steps[path->top] = (struct tree_step){tree->root, NODE_HEADER_BYTES};
    return true;
}

/* Narrows an inner node's range to that of the child that the step follows. */
static bool narrow_range(struct tree_step step, struct arena *arena, struct key_range *range) {
    struct view node = step.node->bytes;
    struct key_range child = *range;
    struct node_entry entry;
    if (!node_read(node, step.offset, &entry) ||
        (step.offset > NODE_HEADER_BYTES && !node_key(node, step.offset, arena, &child.first)) ||
        (entry.end < node.size && !node_key(node, entry.end, arena, &child.end)) || key_range_is_nothing(child)) {
        return false;
    }
    *range = child;
    return true;
}

/* If an ancestor turns out to be malformed as well, the range is that of the ancestor. */
bool path_damaged(struct tree_path *path, uint32_t level) {
    struct tree *tree = path->tree;
    struct key_range range = {0};
    uint32_t above = path->top;
    while (above > level && narrow_range(path->steps[above], tree->forest->arena, &range)) {
        above--;
    }
    tree->forest->status = FOREST_DAMAGED;
    tree->is_damaged = true;
    tree->damaged = range;
    return false;
}

void tree_report_damage(struct tree *tree, struct view key) {
    if (tree->forest->status == FOREST_COMPLETE) {
        uint8_t *end = arena_take(tree->forest->arena, key.size + 1);
        memcpy(end, key.data, key.size);
        end[key.size] = 0;
        tree->forest->status = FOREST_DAMAGED;
        tree->is_damaged = true;
        tree->damaged = (struct key_range){view_of(end, key.size), view_of(end, key.size + 1)};
    }
}

bool path_descend(struct tree_path *path, uint32_t level, size_t offset) {
    struct forest *forest = path->tree->forest;
    struct node_entry entry;
    path->steps[level].offset = offset;
    if (offset < NODE_HEADER_BYTES || !node_read(path_bytes(path, level), offset, &entry)) {
        return path_damaged(path, level);
    }
    struct forest_record *child = forest_load(forest, pointer_id(entry.value));
    if (child->status == FOREST_WAITING || child->status == FOREST_UNREADABLE) {
        forest_require(forest, child);
        return false;
    }
    /* A walk in one direction enters each node once. Pointers that share a child could make it exponentially long. */
    if (!pointer_matches(entry.value, child->node.bytes, level - 1) || ++path->visited > forest->record_count) {
        return path_damaged(path, level - 1);
    }
    path->steps[level - 1] = (struct tree_step){&child->node, NODE_HEADER_BYTES};
    return true;
}

bool path_find(struct tree_path *path, struct view key, struct node_position *ret_position) {
    for (uint32_t level = path->top;; level--) {
        if (!node_find(path_bytes(path, level), key, ret_position)) {
            return path_damaged(path, level);
        }
        if (level == 0) {
            path->steps[0].offset = ret_position->offset;
            return true;
        }
        if (!path_descend(path, level, node_floor(ret_position))) {
            return false;
        }
    }
}

/* The leaf can only have changed if a damaged pointer makes another tree share it. */
static bool has_path(const struct tree *tree) {
    const struct tree_lookup *lookup = tree->lookup;
    return lookup->leaf_bytes > 0 && lookup->leaf_bytes == path_bytes(lookup->path, 0).size &&
           tree->forest->status == FOREST_COMPLETE;
}

bool tree_remembers(const struct tree *tree, struct view key) {
    return key.size > 0 && has_path(tree) && view_equal(key, key_buffer_view(&tree->lookup->key));
}

static bool is_last_leaf(const struct tree_path *path) {
    struct node_entry entry;
    for (uint32_t level = 1; level <= path->top; level++) {
        const struct view node = path_bytes(path, level);
        if (!node_read(node, path->steps[level].offset, &entry) || entry.end != node.size) {
            return false;
        }
    }
    return true;
}

/* A key before the leaf's first entry or behind its last may belong to a neighbour. */
static bool find_in_leaf(struct tree_path *path, struct view key, struct node_position *ret_position) {
    const struct view leaf = path_bytes(path, 0);
    if (!node_find(leaf, key, ret_position)) {
        return false;
    }
    path->steps[0].offset = ret_position->offset;
    return ret_position->is_exact ||
           (ret_position->previous > 0 && (ret_position->offset < leaf.size || is_last_leaf(path)));
}

bool tree_look_up(struct tree *tree, struct view key) {
    struct tree_lookup *lookup = tree->lookup;
    if (lookup->path == NULL) {
        lookup->path = ARENA_ARRAY(tree->forest->arena, struct tree_path, 1);
    }
    lookup->path->tree = tree;
    if (tree_remembers(tree, key)) {
        return true;
    }
    const struct tree_node *last_leaf = has_path(tree) ? lookup->path->steps[0].node : NULL;
    lookup->key.size = 0;
    if (last_leaf != NULL && lookup->is_in_run && find_in_leaf(lookup->path, key, &lookup->position)) {
        return true;
    }
    lookup->leaf_bytes = 0;
    if (!path_start(lookup->path, tree) || !path_find(lookup->path, key, &lookup->position)) {
        return false;
    }
    lookup->is_in_run = last_leaf == NULL ? lookup->is_in_run : last_leaf == lookup->path->steps[0].node;
    lookup->leaf_bytes = path_bytes(lookup->path, 0).size;
    ENSURE(lookup->leaf_bytes > 0);
    return true;
}

bool path_span(struct tree_path *path, uint32_t level, struct key_range range, struct node_span *ret_span) {
    struct view node = path_bytes(path, level);
    struct node_position first = {.offset = NODE_HEADER_BYTES, .is_exact = true};
    struct node_position end = {.offset = node.size, .is_exact = true};
    if ((range.first.size > 0 && !node_find(node, range.first, &first)) ||
        (range.end.size > 0 && !node_find(node, range.end, &end))) {
        return path_damaged(path, level);
    }
    const struct view none = {0};
    *ret_span = (struct node_span){
        .from = level == 0 ? first.offset : node_floor(&first),
        .to = end.offset,
        .inside = {first.is_exact ? none : range.first, end.is_exact ? none : range.end},
    };
    bool is_valid = level == 0 ? ret_span->from <= ret_span->to : ret_span->from > 0 && ret_span->from < ret_span->to;
    return is_valid || path_damaged(path, level);
}

bool tree_measure_entry(const struct tree *tree, struct view key, struct view value, struct tree_summary *ret_summary) {
    summary_clear(ret_summary);
    ret_summary->count = tree->measure == NULL ? 1 : 0;
    return tree->measure == NULL || tree->measure(tree->context, key, value, ret_summary);
}

static bool measure_leaf(const struct tree *tree, struct view node, size_t from, size_t to,
                         struct tree_summary *summary) {
    struct key_buffer *key = &tree->forest->scratch_key;
    struct node_entry entry;
    key->size = 0;
    for (size_t at = NODE_HEADER_BYTES; at < to; at = entry.end) {
        if (!node_read(node, at, &entry) || !key_buffer_advance(key, &entry, tree->forest->arena)) {
            return false;
        }
        if (at >= from) {
            struct tree_summary one;
            if (!tree_measure_entry(tree, key_buffer_view(key), entry.value, &one)) {
                return false;
            }
            summary_accumulate(summary, &one);
        }
    }
    return true;
}

bool tree_measure_entries(const struct tree *tree, struct view node, size_t from, size_t to,
                          struct tree_summary *summary) {
    bool is_leaf = node.data[1] == 0;
    if (is_leaf && tree->measure != NULL) {
        return measure_leaf(tree, node, from, to, summary);
    }
    struct node_entry entry;
    for (size_t at = from; at < to; at = entry.end) {
        if (!node_read(node, at, &entry) ||
            (!is_leaf && !pointer_accumulate(entry.value, tree->measure != NULL, summary))) {
            return false;
        }
        summary->count += is_leaf ? 1 : 0;
    }
    return true;
}

bool tree_measure_node(const struct tree *tree, struct view node, struct tree_summary *ret_summary) {
    *ret_summary = (struct tree_summary){0};
    return tree_measure_entries(tree, node, NODE_HEADER_BYTES, node.size, ret_summary);
}

/* A node that the forest owns is edited in place. Either the value is copied now, or the node at its next edit. */
struct view tree_stable_value(struct tree *tree, struct tree_node *leaf, struct view value) {
    if (value.size > leaf->bytes.size / 2) {
        leaf->capacity = 0;
    }
    return leaf->capacity == 0 ? value : arena_copy(tree->forest->arena, value);
}
