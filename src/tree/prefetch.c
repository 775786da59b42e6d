/* The prefetch functions of cursor.h. They ignore nodes that are damaged or unreadable: the read that follows reports
 * those, if it needs them. */
#include "tree/cursor.h"
#include "tree/pointer.h"
#include "tree/records.h"

/* The root's level, or 0 if there is nothing to prefetch. */
static uint32_t top_level(const struct tree *tree) {
    struct view root = tree->root->bytes;
    bool is_usable = tree->forest->status == FOREST_COMPLETE || tree->forest->status == FOREST_WAITING;
    return is_usable && node_is_root(root) ? root.data[1] : 0;
}

/* Returns the child's bytes, which are empty unless it is in memory and matches the pointer. */
static struct view prefetch_child(struct forest *forest, struct view pointer, uint32_t level) {
    struct forest_record *child = forest_load(forest, pointer_id(pointer));
    if (child->status == FOREST_WAITING) {
        forest_require(forest, child);
    }
    return pointer_matches(pointer, child->node.bytes, level) ? child->node.bytes : (struct view){0};
}

struct rank_prefetch {
    struct forest *forest;
    bool skips_flagged;
    uint64_t first;
    uint64_t end;
    size_t visited; /* bounds the work if damaged pointers share a child */
};

/* `rank` is that of the inner node's first entry. Hidden entries between the wanted ranks are loaded too, because a
 * cursor walks through them. */
static void prefetch_ranks(struct rank_prefetch *prefetch, struct view node, uint32_t level, uint64_t rank) {
    struct node_entry entry;
    for (size_t at = NODE_HEADER_BYTES; rank < prefetch->end && node_read(node, at, &entry); at = entry.end) {
        uint64_t count;
        bool is_valid =
            prefetch->skips_flagged ? pointer_count_unflagged(entry.value, &count) : pointer_count(entry.value, &count);
        if (!is_valid || prefetch->visited > prefetch->forest->record_count) {
            return;
        }
        if (rank + count > prefetch->first && (count > 0 || !prefetch->skips_flagged)) {
            struct view child = prefetch_child(prefetch->forest, entry.value, level - 1);
            prefetch->visited++;
            if (level > 1) {
                prefetch_ranks(prefetch, child, level - 1, rank);
            }
        }
        rank += count;
    }
}

static void prefetch_span(struct tree *tree, bool skips_flagged, uint64_t rank, uint64_t count) {
    uint32_t level = top_level(tree);
    if (level > 0 && count > 0) {
        struct rank_prefetch prefetch = {tree->forest, skips_flagged, rank,
                                         count > UINT64_MAX - rank ? UINT64_MAX : rank + count, 0};
        prefetch_ranks(&prefetch, tree->root->bytes, level, 0);
    }
}

void tree_prefetch_ranks(struct tree *tree, uint64_t rank, uint64_t count) {
    prefetch_span(tree, false, rank, count);
}

void tree_prefetch_unflagged(struct tree *tree, uint64_t rank, uint64_t count) {
    prefetch_span(tree, true, rank, count);
}

struct view tree_prefetch_key(struct tree *tree, struct view key) {
    struct view node = tree->root->bytes;
    struct node_position position;
    struct node_entry entry;
    for (uint32_t level = top_level(tree); level > 0; level--) {
        if (!node_find(node, key, &position) || node_floor(&position) == 0 ||
            !node_read(node, node_floor(&position), &entry)) {
            return (struct view){0};
        }
        node = prefetch_child(tree->forest, entry.value, level - 1);
    }
    bool has_entry = node_has_level(node, 0) && node_find(node, key, &position) && position.is_exact &&
                     node_read(node, position.offset, &entry);
    return has_entry ? arena_copy(tree->forest->arena, entry.value) : (struct view){0};
}
