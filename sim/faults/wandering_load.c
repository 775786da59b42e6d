#include "sim/faults/wandering_load.h"

#include "members/leaders/preferred_leader.h"
#include "shared/shard_state.h"

enum { PERIOD_MS = 100, REQUESTS_PER_PERIOD = 1000, STAY_MS_MIN = 2000, STAY_MS_MAX = 4000 };

static uint32_t draw_node(struct wandering_load *load) {
    return UINT32_C(1) << rng_below(&load->rng, load->cluster->options.node_count);
}

static uint32_t draw_nodes(struct wandering_load *load) {
    const uint64_t kind = rng_below(&load->rng, 6);
    const uint32_t first = draw_node(load);
    return kind == 0 ? UINT32_MAX : kind == 1 ? first | draw_node(load) : first;
}

static void add_requests(struct world *world, struct world_event *event) {
    struct wandering_load *load = CONTAINER_OF(event, struct wandering_load, event);
    if (world->now.ns >= load->moves_at.ns) {
        load->nodes = draw_nodes(load);
        load->moves_at = instant_after_ms(world->now, rng_between(&load->rng, STAY_MS_MIN, STAY_MS_MAX));
    }
    for (uint32_t index = 0; index < load->cluster->node_count; index++) {
        const struct node *node = &load->cluster->nodes[index];
        struct shard *shard = node->is_up ? node->shards[node->shard_count - 1].shard : NULL;
        if ((load->nodes >> index & 1) != 0 && shard != NULL) {
            shard->preferred_leader->counts.requests += REQUESTS_PER_PERIOD;
            shard->preferred_leader->counts.avoidable += REQUESTS_PER_PERIOD;
        }
    }
    world_schedule(world, event, PERIOD_MS * NS_PER_MS);
}

void wandering_load_start(struct wandering_load *load, struct cluster *cluster, uint64_t seed) {
    *load = (struct wandering_load){.event.happen = add_requests, .cluster = cluster};
    rng_init(&load->rng, seed);
    world_schedule(cluster->world, &load->event, 0);
}
