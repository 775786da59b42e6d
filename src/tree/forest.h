/* A copy-on-write view of the nodes that some trees share (tree.h). */
#ifndef GRAMME_TREE_FOREST_H
#define GRAMME_TREE_FOREST_H

#include "base/arena.h"

/* Names a record. Ids start at 1 and are never reused; a changed node keeps its id. */
struct tree_node_id {
    uint64_t value;
};

enum forest_status {
    FOREST_COMPLETE,
    FOREST_WAITING,    /* for the store to read a node */
    FOREST_UNREADABLE, /* the store reported an error; the node may still exist */
    FOREST_DAMAGED,    /* a node is missing, malformed or outdated; the tree that needed it knows its keys */
};

struct forest_source {
    void *self;
    /* FOREST_COMPLETE: the bytes are in `ret_node`, and stay valid for as long as the forest is used. */
    enum forest_status (*load)(void *self, struct tree_node_id id, struct view *ret_node);
};

/* A node splits when it grows past its limit. Tests use tiny limits to get deep trees from a few entries. The limits
 * may change between uses of the same nodes. */
struct forest_limits {
    uint32_t root_bytes; /* a root that is not a leaf is also held to `inner_bytes` */
    uint32_t leaf_bytes;
    uint32_t inner_bytes;
};

/* A write stores one whole node for each level, so smaller nodes write fewer bytes. They also make more levels, and
 * each level costs a lookup in the store. bench/collection-bench.c measures both. */
#define FOREST_DEFAULT_LIMITS ((struct forest_limits){.root_bytes = 1280, .leaf_bytes = 512, .inner_bytes = 448})
/* Without a disk, the overhead of each record matters more than the bytes that a write copies. */
#define FOREST_MEMORY_LIMITS ((struct forest_limits){.root_bytes = 1280, .leaf_bytes = 1280, .inner_bytes = 1024})

/* The owner stores this beside the roots. It starts as zeros. */
struct forest_state {
    uint64_t last_id;
    struct tree_node_id garbage;   /* the top of a stack of unlinked subtrees; 0: none */
    struct tree_node_id unchecked; /* tree_reclaim() has yet to check the ids up to this one */
};

struct forest;

struct forest *forest_open(struct forest_source source, struct forest_limits limits, struct forest_state state,
                           struct arena *arena);
enum forest_status forest_status(const struct forest *forest);
/* The bytes of all nodes loaded so far. Callers that work in bounded steps stop when it reaches their budget. */
size_t forest_loaded_bytes(const struct forest *forest);

/* Deletes unlinked nodes, about `max` of them. Leaves are deleted without being read. A damaged node is deleted too,
 * and its children are left to tree_reclaim(). If it needs a node that is not in memory after making some progress, it
 * stops early and leaves the forest complete. The work is finished when forest_state() has no garbage. */
void forest_collect(struct forest *forest, uint32_t max);

struct forest_change {
    struct tree_node_id id;
    struct view node; /* empty: delete the record */
};

/* One change for each record that differs from the store, in a deterministic order. The forest must be complete. Call
 * it after tree_root() of every tree, and take forest_state() last. */
const struct forest_change *forest_changes(struct forest *forest, uint32_t *ret_count);
struct forest_state forest_state(const struct forest *forest);

#endif
