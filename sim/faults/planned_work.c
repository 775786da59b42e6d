#include "sim/faults/planned_work.h"

#include "core/shard.h"
#include "front/session.h"
#include "shared/shard_state.h"

enum { POLL_MS = 1, DOWN_MS_MAX = 1500, REST_MS_MAX = 1000, STOP_MS_MAX = 10000 };
/* A server that has started admits clients when it is ready, or after this time. */
enum { WELCOME_MS = 1000 };

struct planned_work {
    struct nemesis *nemesis;
    struct world_event next;
    struct node *restarting; /* or NULL */
    struct instant stop_by;
    bool awaits_sessions;
};

bool planned_work_spares(const struct node *node) {
    const struct ring *ring = node->cluster->ring;
    const struct member_index *members = ring_preference(ring, (struct partition){0});
    bool is_placed = false;
    for (size_t i = 0; i < ring_preference_length(ring); i++) {
        is_placed = is_placed || node_id_equal(ring_member(ring, members[i])->id, node->id);
    }
    return is_placed && node->is_up && !node->refuses_clients;
}

static bool all_are_ready(const struct cluster *cluster) {
    for (const struct node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        if (node_takes_part(node) && !(node_is_ready(node) && node_passes_probe(node))) {
            return false;
        }
    }
    return true;
}

/* Closes the connections that wait for no reply, as the server does. Returns true when none is left. */
static bool drain_sessions(const struct planned_work *work, struct node *node) {
    bool is_drained = true;
    for (uint32_t i = 0; i < node->shard_count; i++) {
        LIST_FOR_EACH_SAFE (struct sim_session, session, all, &node->shards[i].sessions) {
            const bool may_close = !work->awaits_sessions || session == &work->nemesis->steward.session;
            if (may_close && (session_is_between_commands(session->session) || session_sleeps(session->session))) {
                node_session_close(session);
                session->ended(session);
            }
            is_drained = false;
        }
    }
    return is_drained;
}

/* Returns the time until the next step. */
static uint64_t step(struct planned_work *work) {
    struct nemesis *nemesis = work->nemesis;
    struct cluster *cluster = nemesis->cluster;
    struct node *node = work->restarting;
    if (node == NULL) {
        node = &cluster->nodes[rng_below(&nemesis->rng, cluster->node_count)];
        if (planned_work_spares(node) && all_are_ready(cluster)) {
            work->restarting = node;
            work->stop_by = instant_after_ms(nemesis->world->now, STOP_MS_MAX);
            node->is_restarting = true;
            node->refuses_clients = true;
            node_leave(node);
        }
    } else if (!node_takes_part(node)) {
        work->restarting = NULL;
    } else if (!node->is_up) {
        node_start(node);
        nemesis->node_back(nemesis->self, node);
    } else if (!node->is_restarting) {
        if (node_is_ready(node) ||
            shard_has_elapsed(node->shards[0].shard, node->shards[0].shard->started, WELCOME_MS)) {
            node->refuses_clients = false;
            work->restarting = NULL;
            return rng_between(&nemesis->rng, 1, REST_MS_MAX);
        }
    } else if (drain_sessions(work, node) && node_has_left(node)) {
        nemesis->fired[FAULT_STOP]++;
        node_stop(node);
        nemesis->node_gone(nemesis->self, node);
        return rng_between(&nemesis->rng, 1, DOWN_MS_MAX);
    }
    return POLL_MS;
}

static void on_next(struct world *world, struct world_event *event) {
    world_schedule(world, event, step(CONTAINER_OF(event, struct planned_work, next)) * NS_PER_MS);
}

/* With fewer than three replicas, a node that restarts would leave no quorum. */
const char *planned_work_run(struct nemesis *nemesis, uint64_t time_ns, bool awaits_sessions) {
    struct planned_work work = {.nemesis = nemesis, .next.happen = on_next, .awaits_sessions = awaits_sessions};
    struct world *world = nemesis->world;
    const struct instant end = instant_after_ns(world->now, time_ns);
    nemesis->cluster->replicas_min = 3;
    nemesis->cluster->has_one_fault_at_most = true;
    nemesis->steward.is_resting = false;
    nemesis_start_steward(nemesis);
    world_schedule(world, &work.next, POLL_MS * NS_PER_MS);
    while (!world->failed && world->now.ns < (work.restarting != NULL ? work.stop_by : end).ns) {
        world_run(world, instant_after_ms(world->now, POLL_MS));
    }
    world_cancel(world, &work.next);
    nemesis->cluster->has_one_fault_at_most = false;
    return work.restarting != NULL && !world->failed ? "liveness: a node that stops does not finish its work" : NULL;
}
