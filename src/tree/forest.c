#include "tree/forest.h"

#include "base/ensure.h"
#include "base/pacer.h"
#include "tree/pointer.h"
#include "base/prefetch.h"
#include "tree/records.h"

enum { SLOTS_MIN = 32, PREFETCHED_BYTES_MAX = 1024 };

struct forest *forest_open(struct forest_source source, struct forest_limits limits, struct forest_state state,
                           struct arena *arena) {
    struct forest *forest = ARENA_ARRAY(arena, struct forest, 1);
    *forest = (struct forest){
        .source = source,
        .limits = limits,
        .state = state,
        .stored_last_id = state.last_id,
        .arena = arena,
        .last_link = &forest->first,
    };
    return forest;
}

enum forest_status forest_status(const struct forest *forest) {
    return forest->status;
}

size_t forest_loaded_bytes(const struct forest *forest) {
    return forest->loaded_bytes;
}

struct forest_state forest_state(const struct forest *forest) {
    return forest->state;
}

/* The slot that holds the record, or the empty slot where it belongs. */
static struct forest_record **find_slot(const struct forest *forest, struct tree_node_id id) {
    size_t mask = forest->slot_count - 1;
    size_t index = (size_t)((id.value * UINT64_C(0x9e3779b97f4a7c15)) >> 32) & mask;
    while (forest->slots[index] != NULL && forest->slots[index]->node.id.value != id.value) {
        index = (index + 1) & mask;
    }
    return &forest->slots[index];
}

static void grow_table(struct forest *forest) {
    forest->slot_count = forest->slot_count == 0 ? SLOTS_MIN : 2 * forest->slot_count;
    forest->slots = ARENA_ZEROED(forest->arena, struct forest_record *, forest->slot_count);
    for (struct forest_record *record = forest->first; record != NULL; record = record->next) {
        *find_slot(forest, record->node.id) = record;
        pace(forest->arena, PACE_COMPARISON);
    }
}

static struct forest_record *find_or_add(struct forest *forest, struct tree_node_id id, bool *ret_is_added) {
    if (2 * forest->record_count >= forest->slot_count) {
        grow_table(forest);
    }
    struct forest_record **slot = find_slot(forest, id);
    *ret_is_added = *slot == NULL;
    if (*slot == NULL) {
        *slot = ARENA_ARRAY(forest->arena, struct forest_record, 1);
        **slot = (struct forest_record){.node.id = id, .status = FOREST_DAMAGED};
        *forest->last_link = *slot;
        forest->last_link = &(*slot)->next;
        forest->record_count++;
    }
    return *slot;
}

static bool may_be_stored(const struct forest *forest, struct tree_node_id id) {
    return id.value != 0 && id.value <= forest->stored_last_id;
}

/* A search reads a node entry by entry, and would otherwise wait for each cache line in turn. */
static void prefetch_lines(struct view node) {
    prefetch_bytes(node.data, node.size < PREFETCHED_BYTES_MAX ? node.size : PREFETCHED_BYTES_MAX);
}

struct forest_record *forest_load(struct forest *forest, struct tree_node_id id) {
    bool is_added;
    pace(forest->arena, PACE_TREE_NODE);
    struct forest_record *record = find_or_add(forest, id, &is_added);
    if (is_added && may_be_stored(forest, id)) {
        struct view bytes = {0};
        record->status = forest->source.load(forest->source.self, id, &bytes);
        if (record->status == FOREST_COMPLETE) {
            prefetch_lines(bytes);
            record->stored = bytes;
            record->node.bytes = bytes;
            forest->loaded_bytes += bytes.size;
        }
    }
    return record;
}

struct tree_node *forest_try_load(struct forest *forest, struct view pointer, uint32_t level) {
    struct tree_node *node = &forest_load(forest, pointer_id(pointer))->node;
    return pointer_matches(pointer, node->bytes, level) ? node : NULL;
}

uint16_t forest_set_version(struct forest *forest, struct tree_node *node) {
    struct view stored = ((const struct forest_record *)node)->stored;
    uint16_t version = stored.size == 0 ? 0 : (uint16_t)(node_version(stored) + 1);
    if (node_version(node->bytes) != version) {
        uint16_t bytes = htole16(version);
        memcpy(node_splice(node, NODE_VERSION_OFFSET, sizeof(bytes), sizeof(bytes), forest->arena), &bytes,
               sizeof(bytes));
    }
    return version;
}

void forest_require(struct forest *forest, struct forest_record *record) {
    ENSURE(record->status == FOREST_WAITING || record->status == FOREST_UNREADABLE);
    forest->status = record->status;
}

/* Returns the record's node without any bytes, whatever the store has. */
static struct tree_node *overwrite(struct forest *forest, struct tree_node_id id) {
    bool is_added;
    struct forest_record *record = find_or_add(forest, id, &is_added);
    forest->reshapes++;
    record->status = FOREST_COMPLETE;
    record->node = (struct tree_node){.id = id};
    return &record->node;
}

struct tree_node *forest_create(struct forest *forest) {
    return overwrite(forest, (struct tree_node_id){++forest->state.last_id});
}

void forest_delete(struct forest *forest, struct tree_node_id id) {
    overwrite(forest, id);
}

static bool is_changed(const struct forest *forest, const struct forest_record *record) {
    struct view bytes = record->node.bytes;
    if (bytes.size == 0) {
        return record->status == FOREST_COMPLETE && may_be_stored(forest, record->node.id);
    }
    return bytes.data != record->stored.data && !view_equal(bytes, record->stored);
}

const struct forest_change *forest_changes(struct forest *forest, uint32_t *ret_count) {
    ENSURE(forest->status == FOREST_COMPLETE);
    struct forest_change *changes = ARENA_ARRAY(forest->arena, struct forest_change, forest->record_count);
    uint32_t count = 0;
    for (struct forest_record *record = forest->first; record != NULL; record = record->next) {
        if (is_changed(forest, record)) {
            record->node.capacity = 0;
            changes[count++] = (struct forest_change){record->node.id, record->node.bytes};
        }
    }
    *ret_count = count;
    return changes;
}
