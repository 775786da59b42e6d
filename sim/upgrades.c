#include "sim/upgrades.h"

#include "wire/message.h"

enum { LOOK_MS = 100 };

static void look(struct world *world, struct world_event *event) {
    struct upgrades *upgrades = CONTAINER_OF(event, struct upgrades, look);
    struct cluster *cluster = upgrades->nemesis->cluster;
    bool has_old_nodes = false;
    for (struct node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        const bool is_old = node_takes_part(node) && node->protocol < PROTOCOL_VERSION;
        if (is_old && world->now.ns >= node->upgraded.ns) {
            (void)nemesis_restart(upgrades->nemesis, node);
        }
        has_old_nodes = has_old_nodes || is_old;
    }
    if (has_old_nodes) {
        world_schedule(world, event, LOOK_MS * NS_PER_MS);
    }
}

void upgrades_prepare(struct cluster *cluster, uint16_t old_protocol) {
    cluster->old_protocol = old_protocol;
    for (uint32_t index = 0; index < cluster->options.node_count; index++) {
        cluster->nodes[index].upgraded.ns = UINT64_MAX;
    }
}

void upgrades_start(struct upgrades *upgrades, struct nemesis *nemesis, uint64_t time_ns, uint64_t seed) {
    struct cluster *cluster = nemesis->cluster;
    const struct instant from = cluster->world->now;
    const struct instant until = instant_after_ns(from, time_ns * 3 / 4);
    struct rng rng;
    rng_init(&rng, hash64(VIEW("upgrades"), seed));
    *upgrades = (struct upgrades){.nemesis = nemesis, .look.happen = look};
    const uint64_t last_ns = rng_between(&rng, (from.ns + until.ns) / 2, until.ns);
    for (uint32_t index = 0; index < cluster->options.node_count; index++) {
        cluster->nodes[index].upgraded.ns = rng_between(&rng, from.ns, last_ns);
    }
    world_schedule(cluster->world, &upgrades->look, 0);
}
