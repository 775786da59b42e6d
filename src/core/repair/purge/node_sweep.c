#include "repair/purge/node_sweep.h"

#include "base/mutant.h"
#include "base/sort.h"
#include "repair/filling.h"
#include "replica/collections/collection_work.h"
#include "replica/replica.h"
#include "replica/collections/staging.h"
#include "replica/collections/tree_nodes.h"
#include "replica/sync/trees.h"
#include "shared/cleanup.h"
#include "shared/shard_state.h"

enum { SCANS_PER_TICK = 64, TICKS_PER_CLEANUP_CHECK = 10, SCAN_BYTES = 512 * 1024 };

static scan_handler on_scanned;

void node_sweep_release(struct shard *shard) {
    buffer_release(&shard->node_sweep->live);
}

static void enter(struct shard *shard, enum node_sweep_state state) {
    struct node_sweep *sweep = shard->node_sweep;
    sweep->state = state;
    sweep->next_hash = 0;
    shard->tree_nodes->notes_births = state != SWEEP_IDLE;
    if (state == SWEEP_IDLE) {
        buffer_clear(&sweep->live);
        buffer_clear(&shard->tree_nodes->born);
    }
}

static bool choose_partition(struct shard *shard) {
    struct tree_nodes *nodes = shard->tree_nodes;
    struct partition *partition = &shard->node_sweep->partition;
    if (nodes->orphaned == 0) {
        return false;
    }
    do {
        partition->value = (uint16_t)((partition->value + 1U) % ring_partition_count(shard->ring));
    } while (!nodes->has_orphans[partition->value]);
    if (filling_is_pulling(shard, *partition)) {
        return false; /* its headers arrive after their nodes */
    }
    nodes->has_orphans[partition->value] = false;
    nodes->orphaned--;
    enter(shard, SWEEP_PROBING);
    staging_list_generations(shard, &nodes->born);
    return true;
}

static void scan_on(struct shard *shard) {
    struct node_sweep *sweep = shard->node_sweep;
    if (sweep->is_scanning || sweep->scans_left == 0 || (sweep->state == SWEEP_IDLE && !choose_partition(shard))) {
        return;
    }
    if (sweep->state == SWEEP_NODES && !staging_load(shard, sweep->partition)) {
        return;
    }
    bool scans_nodes = sweep->state == SWEEP_PROBING || sweep->state == SWEEP_NODES;
    sweep->scans_left--;
    const struct scan_range range = {sweep->state == SWEEP_HINTS ? STORAGE_HINTS : STORAGE_OBJECTS,
                                     scans_nodes ? storage_nodes_of(sweep->partition) : sweep->partition,
                                     sweep->next_hash,
                                     UINT64_MAX,
                                     sweep->state == SWEEP_PROBING ? 1 : load_scan_records(shard),
                                     SCAN_BYTES};
    sweep->is_scanning = scan_begin(shard, &range, on_scanned, 0);
}

/* This sweep is the last stage of every cleanup, so it also records which partitions have none left. A partition that
 * has not been scanned since the start may have untidy collections that are not queued yet. */
static void note_finished_cleanups(struct shard *shard) {
    const struct trees *trees = shard->trees;
    uint32_t partitions = ring_partition_count(shard->ring);
    struct map_cursor cursor = {0};
    struct map_node *node;
    if (floor_is_mixed(&shard->floor)) {
        return;
    }
    bool *is_busy = ARENA_ARRAY(&shard->scratch, bool, partitions);
    memcpy(is_busy, shard->tree_nodes->has_orphans, partitions * sizeof(bool));
    is_busy[shard->node_sweep->partition.value] |= shard->node_sweep->state != SWEEP_IDLE;
    is_busy[trees->building] |= trees->is_building;
    staging_mark_partitions(shard, is_busy);
    while ((node = map_each(&shard->collection_work->items, &cursor)) != NULL) {
        is_busy[CONTAINER_OF(node, struct work_item, node)->partition.value] = true;
    }
    for (uint32_t index = 0; index < partitions; index++) {
        struct partition partition = {(uint16_t)index};
        bool is_unread = trees->of[index] != NULL && trees->states[index] != TREE_BUILT;
        if (!is_busy[index] && !shard->collection_work->is_unfinished[index] && !is_unread &&
            replica_role(shard, partition) != ROLE_NONE) {
            cleanup_note_done(shard, partition);
        }
    }
}

void node_sweep_beat(struct shard *shard) {
    if (++shard->node_sweep->ticks % TICKS_PER_CLEANUP_CHECK == 0) {
        note_finished_cleanups(shard);
    }
    shard->node_sweep->scans_left = load_share(shard, SCANS_PER_TICK);
    scan_on(shard);
}

/* Returns false if a record cannot be read, since it may be a header. */
static bool note_headers(struct shard *shard, const struct storage_scanned *records, uint32_t count) {
    enum storage_family family = shard->node_sweep->state == SWEEP_HINTS ? STORAGE_HINTS : STORAGE_OBJECTS;
    for (uint32_t i = 0; i < count; i++) {
        struct copy copy = {0};
        if (records[i].status != STORAGE_FOUND || !replica_copy_open(family, records[i].record, &copy)) {
            return false;
        }
        if (!object_bytes_have_collection(copy.record.object_bytes)) {
            continue;
        }
        if (!object_decode(copy.record.object_bytes, &shard->scratch, &copy.object)) {
            return false;
        }
        if (copy.object.collection->generation != 0) {
            buffer_append(&shard->node_sweep->live, &copy.object.collection->generation, sizeof(uint64_t));
        }
    }
    return true;
}

static int compare_generations(const void *a, const void *b) {
    return memcmp(a, b, sizeof(uint64_t));
}

/* Moves the generations that began since the last call into the sorted ones. */
static void sort_live(struct shard *shard) {
    struct buffer *live = &shard->node_sweep->live;
    buffer_append_view(live, buffer_view(&shard->tree_nodes->born));
    buffer_clear(&shard->tree_nodes->born);
    if (buffer_size(live) > 0) {
        memmove(live->data,
                sort_stable(live->data, buffer_size(live) / sizeof(uint64_t), sizeof(uint64_t), compare_generations,
                            &shard->scratch),
                buffer_size(live));
    }
}

static bool is_live(const struct buffer *live, uint64_t generation) {
    const size_t count = buffer_size(live) / sizeof(generation);
    return sorted_find(&generation, live->data, count, sizeof(generation), compare_generations) != NULL;
}

static void delete_orphans(struct shard *shard, const struct storage_scanned *records, uint32_t count) {
    struct node_sweep *sweep = shard->node_sweep;
    if (sweep->next_hash == 0 || buffer_size(&shard->tree_nodes->born) > 0) {
        sort_live(shard);
    }
    for (uint32_t i = 0; i < count; i++) {
        const uint64_t generation = tree_nodes_generation_of(records[i].key);
        bool is_useless = records[i].status == STORAGE_DAMAGED ||
                          (generation != STAGING_GENERATION && !is_live(&sweep->live, generation));
        if (is_useless && !MUTANT(NODES_UNSWEPT)) {
            tree_nodes_delete_record(shard, sweep->partition, records[i].key);
        }
    }
}

static void on_scanned(struct shard *shard, const struct scan_page *page) {
    struct node_sweep *sweep = shard->node_sweep;
    enum node_sweep_state next = sweep->state == SWEEP_NODES ? SWEEP_IDLE : sweep->state + 1;
    sweep->is_scanning = false;
    if (page->status == STORAGE_ERROR || (sweep->state != SWEEP_PROBING && sweep->state != SWEEP_NODES &&
                                          !note_headers(shard, page->records, page->count))) {
        enter(shard, SWEEP_IDLE);
        tree_nodes_note_orphans(shard, sweep->partition); /* it is tried again after the other partitions */
        return;
    }
    if (sweep->state == SWEEP_NODES) {
        delete_orphans(shard, page->records, page->count);
    }
    sweep->next_hash = page->next_hash;
    if (sweep->state == SWEEP_PROBING) {
        enter(shard, page->count == 0 && page->is_end ? SWEEP_IDLE : next);
    } else if (page->is_end) {
        enter(shard, next);
    }
    scan_on(shard);
}
