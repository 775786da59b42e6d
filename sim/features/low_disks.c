#include "sim/features/low_disks.h"

#include "sim/faults/machine_faults.h"

enum { LOW_MS_MAX = 2000, AMPLE_MS_MAX = 6000, SMALL_ROOM_BYTES_MAX = 8192 };

static void make_room(struct low_disks *disks) {
    for (uint32_t i = 0; disks->are_low && i < disks->cluster->options.node_count; i++) {
        node_force_room(&disks->cluster->nodes[i], UINT64_MAX);
    }
    disks->are_low = false;
}

static void toggle(struct world *world, struct world_event *event) {
    struct low_disks *disks = CONTAINER_OF(event, struct low_disks, next);
    struct cluster *cluster = disks->cluster;
    if (disks->are_low) {
        make_room(disks);
    } else {
        const uint64_t bytes = rng_below(&disks->rng, 4) == 0 ? rng_below(&disks->rng, SMALL_ROOM_BYTES_MAX) : 0;
        for (uint32_t i = 0; i < cluster->options.node_count; i++) {
            node_force_room(&cluster->nodes[i], rng_below(&disks->rng, 3) == 0 ? UINT64_MAX : bytes);
        }
        disks->are_low = true;
    }
    world_schedule(world, event, rng_between(&disks->rng, 1, disks->are_low ? LOW_MS_MAX : AMPLE_MS_MAX) * NS_PER_MS);
}

bool low_disks_start(struct low_disks *disks, struct cluster *cluster, uint64_t seed) {
    rng_init(&disks->rng, hash64(VIEW("low disks"), seed));
    if (rng_below(&disks->rng, 2) == 0) {
        return false;
    }
    disks->cluster = cluster;
    disks->next.happen = toggle;
    world_schedule(cluster->world, &disks->next, rng_between(&disks->rng, 1, AMPLE_MS_MAX) * NS_PER_MS);
    return true;
}

void low_disks_stop(struct low_disks *disks) {
    if (disks->cluster != NULL) {
        world_cancel(disks->cluster->world, &disks->next);
        make_room(disks);
    }
}
