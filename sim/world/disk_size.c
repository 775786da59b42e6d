#include "sim/world/disk_size.h"

#include "core/shard.h"
#include "shared/shard_state.h"

enum { MEASURE_MS = 200, ENGINE_PARTS = 5 };

static struct disk_space with_forced_room(const struct node *node) {
    struct disk_space space = {.total_bytes = UINT64_C(1) << 40, .free_bytes = UINT64_C(1) << 40};
    space.free_bytes -= disk_space_until(&space, SPACE_LOW) - node->forced_room_bytes;
    space.level = node->forced_room_bytes == 0 ? SPACE_LOW : SPACE_AMPLE;
    return space;
}

void node_measure_disk(struct node *node) {
    struct disk_space *space = &node->disk_space;
    const enum space_level before = space->level;
    space->data_bytes = space->total_bytes == 0 ? 0 : memory_leaf_bytes(node->leaf);
    space->free_bytes = space->total_bytes > space->data_bytes ? space->total_bytes - space->data_bytes : 0;
    space->engine_bytes = space->total_bytes / ENGINE_PARTS;
    space->minimum_bytes = space->engine_bytes / 2;
    space->level = node->disk_is_full ? SPACE_EXHAUSTED : disk_space_level(space);
    if (space->level != before && space->total_bytes != 0) {
        world_trace(node->cluster->world, "node %u's disk has level %d, with %llu of %llu bytes free", node->index,
                    (int)space->level, (unsigned long long)space->free_bytes, (unsigned long long)space->total_bytes);
    }
    for (uint32_t index = 0; node->is_up && index < node->shard_count; index++) {
        const struct disk_space reported =
            node->has_forced_room && space->level == SPACE_AMPLE
                ? with_forced_room(node)
                : store_space_after_backlog(node->shards[index].store, *space, node->shard_count);
        /* A shard also subtracts its log records from the last report. */
        const struct disk_space *estimated = &node->shards[index].shard->load.disk;
        node->cluster->has_had_low_disk |=
            disk_space_until(&reported, SPACE_LOW) == 0 || disk_space_until(estimated, SPACE_LOW) == 0;
        shard_disk_space(node->shards[index].shard, reported);
    }
}

static void on_measurement(struct world *world, struct world_event *event) {
    node_measure_disk(CONTAINER_OF(event, struct node, disk_measurement));
    world_schedule(world, event, MEASURE_MS * NS_PER_MS);
}

void node_set_disk_size(struct node *node, uint64_t bytes) {
    node->disk_space.total_bytes = bytes;
    node->disk_measurement.happen = on_measurement;
    on_measurement(node->cluster->world, &node->disk_measurement);
}

bool node_disk_overflows(const struct node *node) {
    return node->disk_space.total_bytes != 0 && memory_leaf_bytes(node->leaf) > node->disk_space.total_bytes;
}
