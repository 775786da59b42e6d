#include "sim/features/low_disks.h"

#include "sim/machine_faults.h"

enum { LOW_MS_MAX = 2000, AMPLE_MS_MAX = 6000, SMALL_ROOM_BYTES_MAX = 8192 };

static void make_room(struct low_disks *disks) {
    if (disks->low != NULL) {
        node_force_room(disks->low, UINT64_MAX);
    }
    disks->low = NULL;
}

static void toggle(struct world *world, struct world_event *event) {
    struct low_disks *disks = CONTAINER_OF(event, struct low_disks, next);
    struct cluster *cluster = disks->cluster;
    if (disks->low != NULL) {
        make_room(disks);
    } else {
        disks->low = &cluster->nodes[rng_below(&disks->rng, cluster->options.node_count)];
        disks->has_struck = true;
        node_force_room(disks->low, rng_below(&disks->rng, 4) == 0 ? rng_below(&disks->rng, SMALL_ROOM_BYTES_MAX) : 0);
    }
    world_schedule(world, event,
                   rng_between(&disks->rng, 1, disks->low != NULL ? LOW_MS_MAX : AMPLE_MS_MAX) * NS_PER_MS);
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
