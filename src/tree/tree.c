#include "tree/tree.h"

#include "base/hashing/hash.h"
#include "tree/path.h"
#include "tree/pointer.h"
#include "tree/records.h"

void tree_open(struct tree *tree, struct forest *forest, struct view root, tree_measure *measure, const void *context) {
    struct tree_node *node = ARENA_ARRAY(forest->arena, struct tree_node, 1);
    *node = (struct tree_node){.bytes = root};
    struct tree_lookup *lookup = ARENA_ARRAY(forest->arena, struct tree_lookup, 1);
    *lookup = (struct tree_lookup){0};
    *tree = (struct tree){.forest = forest, .measure = measure, .context = context, .root = node, .lookup = lookup};
}

struct view tree_root(struct tree *tree) {
    tree->root->capacity = 0;
    return tree->root->bytes;
}

bool tree_is_empty(const struct tree *tree) {
    return tree->root->bytes.size == 0;
}

bool tree_is_inline(const struct tree *tree) {
    return tree_is_empty(tree) || node_has_level(tree->root->bytes, 0);
}

bool tree_get(struct tree *tree, struct view key, struct view *ret_value) {
    struct tree_lookup *lookup = tree->lookup;
    if (key.size == 0 || !tree_look_up(tree, key)) {
        return false;
    }
    struct tree_node *leaf = lookup->path->steps[0].node;
    if (lookup->key.size == 0) {
        key_buffer_advance(&lookup->key, &(struct node_entry){.suffix = key}, tree->forest->arena);
    }
    struct node_entry entry;
    if (!lookup->position.is_exact || !node_read(leaf->bytes, lookup->position.offset, &entry)) {
        return false;
    }
    *ret_value = tree_stable_value(tree, leaf, entry.value);
    return true;
}

static uint64_t hash_link(struct tree_node_id id, uint16_t version) {
    const uint64_t link[] = {id.value, version};
    return hash64(view_of(link, sizeof(link)), 0);
}

uint64_t tree_link_checksum(struct tree_node_id id, struct view node) {
    if (!node_is_root(node)) {
        return node.size + id.value; /* only an empty root is valid */
    }
    uint64_t sum = id.value == 0 ? 0 : hash_link(id, node_version(node));
    for (struct node_entry entry = {.end = NODE_HEADER_BYTES};
         !node_has_level(node, 0) && node_read(node, entry.end, &entry);) {
        sum -= hash_link(pointer_id(entry.value), pointer_version(entry.value));
    }
    return sum;
}
