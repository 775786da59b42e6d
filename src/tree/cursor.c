#include "tree/cursor.h"

#include "tree/pointer.h"
#include "tree/records.h"

static struct arena *arena_of(const struct tree_cursor *cursor) {
    return cursor->path.tree->forest->arena;
}

/* The cursor gets a new key buffer, so a caller may seek with a key that this cursor returned. */
static bool start(struct tree_cursor *cursor, struct tree *tree) {
    cursor->key = cursor->value = (struct view){0};
    cursor->buffer = (struct key_buffer){0};
    cursor->is_backward = false;
    return path_start(&cursor->path, tree);
}

/* Makes the entry current. Its key is already in the buffer. */
static bool publish(struct tree_cursor *cursor, size_t offset, const struct node_entry *entry) {
    struct tree_step *leaf = &cursor->path.steps[0];
    leaf->offset = offset;
    cursor->end = entry->end;
    cursor->key = key_buffer_view(&cursor->buffer);
    cursor->value = tree_stable_value(cursor->path.tree, leaf->node, entry->value);
    return true;
}

/* Reads the leaf's entry at `offset`. The buffer must hold the previous entry's key, and receives this entry's. */
static bool read_next(struct tree_cursor *cursor, size_t offset, struct node_entry *ret_entry) {
    if (offset == NODE_HEADER_BYTES) {
        cursor->buffer.size = 0;
    }
    if (node_read(path_bytes(&cursor->path, 0), offset, ret_entry) &&
        key_buffer_advance(&cursor->buffer, ret_entry, arena_of(cursor))) {
        return true;
    }
    path_damaged(&cursor->path, 0);
    return false;
}

/* Moves to the last entry of the path's leaf that starts at or before `offset`. */
static bool enter_leaf(struct tree_cursor *cursor, size_t offset) {
    size_t size = path_bytes(&cursor->path, 0).size;
    struct node_entry entry;
    for (size_t at = NODE_HEADER_BYTES; read_next(cursor, at, &entry); at = entry.end) {
        if (entry.end > offset || entry.end == size) {
            return publish(cursor, at, &entry);
        }
    }
    return false;
}

static void set_direction(struct tree_cursor *cursor, bool is_backward) {
    if (cursor->is_backward != is_backward) {
        cursor->is_backward = is_backward;
        cursor->path.visited = 0;
    }
}

static bool next_leaf(struct tree_cursor *cursor) {
    struct tree_path *path = &cursor->path;
    set_direction(cursor, false);
    for (uint32_t level = 1; level <= path->top; level++) {
        struct node_entry entry;
        if (!node_read(path_bytes(path, level), path->steps[level].offset, &entry)) {
            return path_damaged(path, level);
        }
        if (entry.end < path_bytes(path, level).size) {
            for (size_t offset = entry.end; level > 0; level--, offset = NODE_HEADER_BYTES) {
                if (!path_descend(path, level, offset)) {
                    return false;
                }
            }
            return enter_leaf(cursor, NODE_HEADER_BYTES);
        }
    }
    return false;
}

static bool previous_leaf(struct tree_cursor *cursor) {
    struct tree_path *path = &cursor->path;
    set_direction(cursor, true);
    uint32_t level = 1;
    while (level <= path->top && path->steps[level].offset == NODE_HEADER_BYTES) {
        level++;
    }
    if (level > path->top) {
        return false;
    }
    for (size_t end = path->steps[level].offset; level > 0; end = path_bytes(path, --level).size) {
        if (!path_descend(path, level, node_previous(path_bytes(path, level), end))) {
            return false;
        }
    }
    return enter_leaf(cursor, SIZE_MAX);
}

static bool find(struct tree_path *path, struct view key, struct node_position *ret_position) {
    if (!tree_remembers(path->tree, key)) {
        return path_find(path, key, ret_position);
    }
    const struct tree_lookup *lookup = path->tree->lookup;
    memcpy(path->steps, lookup->path->steps, (path->top + 1) * sizeof(struct tree_step));
    *ret_position = lookup->position;
    return true;
}

bool tree_seek(struct tree_cursor *cursor, struct tree *tree, struct view key) {
    struct node_position position;
    if (!start(cursor, tree) || !find(&cursor->path, key, &position)) {
        return false;
    }
    struct node_entry entry;
    if (!node_read(path_bytes(&cursor->path, 0), position.offset, &entry)) {
        return next_leaf(cursor);
    }
    /* The entry inherits only bytes that it also shares with the search key, so the leaf needs no second pass. */
    struct node_entry inherited = {.suffix = view_slice(key, 0, entry.shared)};
    if (entry.shared > 0) {
        key_buffer_grow(&cursor->buffer, entry.shared + entry.suffix.size, arena_of(cursor));
        key_buffer_advance(&cursor->buffer, &inherited, arena_of(cursor));
    }
    return read_next(cursor, position.offset, &entry) && publish(cursor, position.offset, &entry);
}

bool tree_seek_floor(struct tree_cursor *cursor, struct tree *tree, struct view key) {
    struct node_position position;
    if (!start(cursor, tree) || !path_find(&cursor->path, key, &position)) {
        return false;
    }
    return node_floor(&position) == 0 ? previous_leaf(cursor) : enter_leaf(cursor, node_floor(&position));
}

/* Descends to the child that holds the rank, and makes the rank relative to that child. */
static bool descend_to_rank(struct tree_path *path, uint32_t level, bool skips_flagged, uint64_t *rank) {
    struct view node = path_bytes(path, level);
    struct node_entry entry;
    for (size_t at = NODE_HEADER_BYTES; at < node.size; at = entry.end) {
        uint64_t count;
        if (!node_read(node, at, &entry) ||
            !(skips_flagged ? pointer_count_unflagged(entry.value, &count) : pointer_count(entry.value, &count))) {
            return path_damaged(path, level);
        }
        if (*rank < count) {
            return path_descend(path, level, at);
        }
        *rank -= count;
    }
    /* Only the root may have too few entries; any other node has promised them in its pointer. */
    return level < path->top && path_damaged(path, level);
}

/* If so, an entry's rank is its place in the path's leaf, and no value has to be decoded to find it. */
static bool counts_every_entry(const struct tree_path *path, bool skips_flagged) {
    struct node_entry entry;
    struct pointer pointer;
    if (path->tree->measure == NULL) {
        return true;
    }
    return path->top > 0 && node_read(path_bytes(path, 1), path->steps[1].offset, &entry) &&
           pointer_decode(entry.value, true, &pointer) && pointer.summary.hidden == 0 &&
           (!skips_flagged || pointer.summary.flagged == 0);
}

static bool count_entry(struct tree_cursor *cursor, struct view value, bool skips_flagged, uint64_t *ret_count) {
    struct tree_summary summary;
    const bool is_valid = tree_measure_entry(cursor->path.tree, key_buffer_view(&cursor->buffer), value, &summary);
    *ret_count = summary.count - (skips_flagged ? summary.flagged : 0);
    return is_valid;
}

static bool seek_rank(struct tree_cursor *cursor, struct tree *tree, bool skips_flagged, uint64_t rank) {
    struct tree_path *path = &cursor->path;
    if (!start(cursor, tree)) {
        return false;
    }
    for (uint32_t level = path->top; level > 0; level--) {
        if (!descend_to_rank(path, level, skips_flagged, &rank)) {
            return false;
        }
    }
    const bool counts_all = counts_every_entry(path, skips_flagged);
    struct node_entry entry;
    for (size_t at = NODE_HEADER_BYTES; at < path_bytes(path, 0).size; at = entry.end) {
        uint64_t count = 1;
        if (!read_next(cursor, at, &entry)) {
            return false;
        }
        if (!counts_all && !count_entry(cursor, entry.value, skips_flagged, &count)) {
            return path_damaged(path, 0);
        }
        if (rank < count) {
            return publish(cursor, at, &entry);
        }
        rank -= count;
    }
    return path->top > 0 && path_damaged(path, 0);
}

bool tree_seek_rank(struct tree_cursor *cursor, struct tree *tree, uint64_t rank) {
    return seek_rank(cursor, tree, false, rank);
}

bool tree_seek_unflagged(struct tree_cursor *cursor, struct tree *tree, uint64_t rank) {
    return seek_rank(cursor, tree, true, rank);
}

bool tree_next_in_leaf(struct tree_cursor *cursor) {
    return cursor->end < path_bytes(&cursor->path, 0).size && tree_next(cursor);
}

bool tree_next(struct tree_cursor *cursor) {
    if (cursor->path.tree->forest->status != FOREST_COMPLETE) {
        return false;
    }
    size_t offset = cursor->end;
    if (offset == path_bytes(&cursor->path, 0).size) {
        return next_leaf(cursor);
    }
    struct node_entry entry;
    return read_next(cursor, offset, &entry) && publish(cursor, offset, &entry);
}

struct search {
    struct tree_cursor *cursor;
    tree_filter *filter;
    const void *context;
    size_t bytes_max;
};

/* Returns TREE_SEARCH_NONE after damage, like an incomplete forest does everywhere. */
static enum tree_search_result search_leaf(const struct search *search, const struct node_span *span) {
    struct tree_cursor *cursor = search->cursor;
    struct node_entry entry;
    for (size_t at = NODE_HEADER_BYTES; at < span->to && read_next(cursor, at, &entry); at = entry.end) {
        struct tree_summary summary;
        if (at < span->from) {
            continue;
        }
        if (!tree_measure_entry(cursor->path.tree, key_buffer_view(&cursor->buffer), entry.value, &summary)) {
            path_damaged(&cursor->path, 0);
            break;
        }
        if (search->filter(search->context, &summary)) {
            publish(cursor, at, &entry);
            return TREE_SEARCH_FOUND;
        }
    }
    return TREE_SEARCH_NONE;
}

static enum tree_search_result search_node(const struct search *search, uint32_t level, struct key_range range) {
    struct tree_path *path = &search->cursor->path;
    struct forest *forest = path->tree->forest;
    struct node_span span;
    if (!path_span(path, level, range, &span)) {
        return TREE_SEARCH_NONE;
    }
    if (level == 0) {
        return search_leaf(search, &span);
    }
    struct view node = path_bytes(path, level);
    bool has_progressed = false;
    struct node_entry entry;
    for (size_t at = span.from; at < span.to && forest->status == FOREST_COMPLETE; at = entry.end) {
        struct pointer pointer;
        if (!node_read(node, at, &entry) || !pointer_decode(entry.value, path->tree->measure != NULL, &pointer)) {
            path_damaged(path, level);
            break;
        }
        if (!search->filter(search->context, &pointer.summary)) {
            continue;
        }
        if (has_progressed && forest->loaded_bytes >= search->bytes_max) {
            if (node_key(node, at, forest->arena, &search->cursor->key)) {
                return TREE_SEARCH_PAUSED;
            }
            path_damaged(path, level);
        } else if (path_descend(path, level, at)) {
            enum tree_search_result result = search_node(search, level - 1, span_child_range(&span, at, entry.end));
            if (result != TREE_SEARCH_NONE) {
                return result;
            }
            has_progressed = true;
        }
    }
    return TREE_SEARCH_NONE;
}

enum tree_search_result tree_search(struct tree_cursor *cursor, struct tree *tree, struct key_range range,
                                    tree_filter *filter, const void *context, size_t bytes_max) {
    if (!start(cursor, tree) || key_range_is_nothing(range)) {
        return TREE_SEARCH_NONE;
    }
    struct search search = {cursor, filter, context, bytes_max};
    return search_node(&search, cursor->path.top, range);
}
