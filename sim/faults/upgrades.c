#include "sim/faults/upgrades.h"

#include "members/membership/cluster_version.h"
#include "wire/message.h"

enum { LOOK_MS = 100, LOOKS_PER_ATTEMPT = 20 };

static void ignore_reply(struct sim_session *session, struct view bytes) {
    (void)session;
    (void)bytes;
}

static void ignore_end(struct sim_session *session) {
    (void)session;
}

/* The operator is impatient, and also tries while some members are old or down. */
static void try_to_finish(struct upgrades *upgrades, struct node *node) {
    if (upgrades->session.node != NULL) {
        node_session_close(&upgrades->session);
    }
    upgrades->session = (struct sim_session){.received = ignore_reply, .ended = ignore_end};
    if (node_takes_part(node) && node->protocol == PROTOCOL_VERSION_NEXT &&
        node_session_open(node, 0, &upgrades->session)) {
        node_session_send(&upgrades->session, VIEW("GRAMME.MEMBERS FINISH-UPGRADE\r\n"));
    }
}

static void look(struct world *world, struct world_event *event) {
    struct upgrades *upgrades = CONTAINER_OF(event, struct upgrades, look);
    struct cluster *cluster = upgrades->nemesis->cluster;
    ENSURE(cluster->node_count > 0);
    bool has_old_nodes = false;
    bool is_finished = false;
    for (struct node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        const bool is_old = node_takes_part(node) && node->protocol < PROTOCOL_VERSION_NEXT;
        if (is_old && world->now.ns >= node->upgraded.ns) {
            (void)nemesis_restart(upgrades->nemesis, node);
        }
        has_old_nodes = has_old_nodes || is_old;
        is_finished = is_finished || (node->is_up && cluster_version_has(node->shards[0].shard, PROTOCOL_VERSION_NEXT));
    }
    if (!is_finished && ++upgrades->looks % LOOKS_PER_ATTEMPT == 0 && world->now.ns < upgrades->ends.ns) {
        try_to_finish(upgrades, &cluster->nodes[upgrades->looks / LOOKS_PER_ATTEMPT % cluster->node_count]);
    }
    if (has_old_nodes || world->now.ns < upgrades->ends.ns) {
        world_schedule(world, event, LOOK_MS * NS_PER_MS);
    } else if (upgrades->session.node != NULL) {
        node_session_close(&upgrades->session);
    }
}

void upgrades_prepare(struct cluster *cluster) {
    cluster->has_upgrade = true;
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
    *upgrades = (struct upgrades){.nemesis = nemesis, .look.happen = look, .ends = instant_after_ns(from, time_ns)};
    const uint64_t last_ns = rng_between(&rng, (from.ns + until.ns) / 2, until.ns);
    for (uint32_t index = 0; index < cluster->options.node_count; index++) {
        cluster->nodes[index].upgraded.ns = rng_between(&rng, from.ns, last_ns);
    }
    world_schedule(cluster->world, &upgrades->look, 0);
}
