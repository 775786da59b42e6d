/* A collection's header and nodes in memory, for the fuzz targets. */
#ifndef GRAMME_FUZZ_ORSET_STORE_H
#define GRAMME_FUZZ_ORSET_STORE_H

#include "orset/merge.h"
#include "orset/upkeep.h"

enum { STORE_RECORDS = 4096, STORE_STEP_BYTES = 512, STORE_NOW_MS = 1000000 };

struct store {
    struct arena arena;
    struct view header;
    struct view records[STORE_RECORDS];
};

static inline enum forest_status store_load(void *self, struct tree_node_id id, struct view *ret_node) {
    const struct store *store = self;
    if (id.value >= STORE_RECORDS) {
        return FOREST_UNREADABLE;
    }
    *ret_node = store->records[id.value];
    return ret_node->size > 0 ? FOREST_COMPLETE : FOREST_DAMAGED;
}

static inline struct orset *store_open(struct store *store) {
    struct orset_options options = {{store, store_load}, {96, 96, 192}, {0}, STORE_STEP_BYTES};
    return orset_open(store->header, &options, &store->arena);
}

/* False if the view is incomplete. */
static inline bool store_commit(struct store *store, struct orset *set) {
    struct buffer header = {0};
    if (orset_status(set) != FOREST_COMPLETE) {
        return false;
    }
    struct orset_commit commit = orset_commit(set, &header);
    for (uint32_t i = 0; i < commit.node_count; i++) {
        if (commit.nodes[i].id.value < STORE_RECORDS) {
            store->records[commit.nodes[i].id.value] = commit.nodes[i].node;
        }
    }
    store->header = arena_copy(&store->arena, buffer_view(&header));
    buffer_release(&header);
    return true;
}

/* An update that decodes must never damage the collection, or make its header unreadable. */
static inline void store_merge(struct store *store, const struct update *update) {
    struct view from = {0};
    do {
        struct orset *set = store_open(store);
        ENSURE(set != NULL);
        from = orset_merge(set, update, from).paused_at;
        ENSURE(orset_status(set) != FOREST_DAMAGED);
        from = store_commit(store, set) ? from : (struct view){0};
    } while (from.size > 0);
}

/* A view on which commands can run, unless it is incomplete. */
static inline struct orset *store_prepare(struct store *store) {
    for (;;) {
        struct orset *set = store_open(store);
        ENSURE(set != NULL);
        if (orset_prepare(set, (struct wall_time){STORE_NOW_MS}) || !store_commit(store, set)) {
            return set;
        }
    }
}

#endif
