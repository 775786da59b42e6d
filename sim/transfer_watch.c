#include "sim/transfer_watch.h"

#include "replica/tree_nodes.h"
#include "sim/final.h"
#include "store/object_buffer.h"

struct headerless_tree {
    uint64_t generation;
    uint64_t bytes;
    uint32_t node;
};

/* One pass over a node's disk. */
struct tree_search {
    struct node *node;
    struct partition partition; /* of tree nodes */
    struct buffer *trees;
};

static struct headerless_tree *find_tree(const struct buffer *trees, uint32_t node, uint64_t generation) {
    struct headerless_tree *items = (void *)trees->data;
    for (size_t i = 0; i < buffer_size(trees) / sizeof(*items); i++) {
        if (items[i].node == node && items[i].generation == generation) {
            return &items[i];
        }
    }
    return NULL;
}

static bool add_tree_node(void *self, struct view leaf_key, struct view sealed) {
    const struct tree_search *search = self;
    struct partition partition;
    struct view key;
    uint64_t place;
    if (!object_place_read(leaf_key, &partition, &place, &key) || partition.value != search->partition.value) {
        return true;
    }
    const struct headerless_tree found = {tree_nodes_generation_of(key), sealed.size, search->node->index};
    struct headerless_tree *known = find_tree(search->trees, found.node, found.generation);
    if (known != NULL) {
        known->bytes += found.bytes;
    } else if (final_owner_of_node(search->node->cluster, search->node, key).size == 0) {
        buffer_append(search->trees, &found, sizeof(found));
    }
    return true;
}

static bool has_tree_grown(const struct buffer *before, const struct buffer *now) {
    const struct headerless_tree *items = (const void *)now->data;
    for (size_t i = 0; i < buffer_size(now) / sizeof(*items); i++) {
        const struct headerless_tree *earlier = find_tree(before, items[i].node, items[i].generation);
        if (earlier != NULL && earlier->bytes < items[i].bytes) {
            return true;
        }
    }
    return false;
}

bool transfer_watch_look(struct transfer_watch *watch, struct cluster *cluster, const struct history *history,
                         const struct op_record *operation) {
    struct buffer trees = {0};
    /* A copy has a source and a destination. */
    for (uint32_t i = 0; operation->key_count > 1 && i < operation->key_count; i++) {
        const struct partition partition = {history->keys[operation->keys[i]].partition};
        for (struct node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
            struct tree_search search = {node, storage_nodes_of(partition), &trees};
            memory_leaf_each(node->leaf, LEAF_OBJECTS, add_tree_node, &search);
        }
    }
    const bool has_grown = has_tree_grown(&watch->trees, &trees);
    buffer_release(&watch->trees);
    watch->trees = trees;
    return has_grown;
}

void transfer_watch_clear(struct transfer_watch *watch) {
    buffer_clear(&watch->trees);
}

void transfer_watch_release(struct transfer_watch *watch) {
    buffer_release(&watch->trees);
}
