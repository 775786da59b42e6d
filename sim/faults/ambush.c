#include "sim/faults/ambush.h"

enum { WAIT_MS = 400, DELAY_US_MAX = 6000 };

static const enum trace_kind redo_steps[] = {TRACE_REDO_SENT,    TRACE_REDO_STORED,   TRACE_REDO_DECIDED,
                                             TRACE_REDO_DECIDED, TRACE_STAMPED,       TRACE_STAMPED,
                                             TRACE_REDO_DROPPED, TRACE_REDO_REPLAYED, TRACE_REDO_MERGE};

static struct world *world_of(const struct ambush *ambush) {
    return ambush->nemesis->world;
}

static bool one_in(struct ambush *ambush, uint64_t count) {
    return rng_below(&ambush->rng, count) == 0;
}

/* Mostly too short for the failure detector, and sometimes longer than any deadline. */
static uint64_t draw_outage_ms_max(struct ambush *ambush) {
    return one_in(ambush, 3) ? 4000 : 400;
}

static void heal(struct world *world, struct world_event *event) {
    struct network *network = &CONTAINER_OF(event, struct ambush, heal)->nemesis->cluster->network;
    memset(network->cut, 0, sizeof(network->cut));
    world_trace(world, "the network is whole again");
}

static void isolate(struct ambush *ambush, const struct node *node) {
    struct cluster *cluster = ambush->nemesis->cluster;
    const bool still_hears = one_in(ambush, 4);
    world_trace(world_of(ambush), "node %u is cut off%s", node->index, still_hears ? ", one way" : "");
    for (uint32_t other = 0; other < cluster->node_count; other++) {
        network_cut(&cluster->network, node->index, other, other != node->index);
        network_cut(&cluster->network, other, node->index, other != node->index && !still_hears);
    }
    world_schedule(world_of(ambush), &ambush->heal,
                   rng_between(&ambush->rng, 1, draw_outage_ms_max(ambush)) * NS_PER_MS);
}

static bool crash_all(struct ambush *ambush) {
    struct cluster *cluster = ambush->nemesis->cluster;
    bool has_crashed = false;
    for (uint32_t index = 0; index < cluster->node_count; index++) {
        has_crashed = nemesis_crash(ambush->nemesis, &cluster->nodes[index], draw_outage_ms_max(ambush)) || has_crashed;
    }
    return has_crashed;
}

static bool strike_with(struct ambush *ambush, enum fault_class fault, struct node *node) {
    switch (fault) {
    case FAULT_CRASH:
        return nemesis_crash(ambush->nemesis, node, draw_outage_ms_max(ambush));
    case FAULT_CRASH_ALL:
        return crash_all(ambush);
    case FAULT_WIPE:
        return nemesis_wipe(ambush->nemesis, node);
    case FAULT_CORRUPT:
        return nemesis_damage_redo_records(ambush->nemesis, node) &&
               nemesis_crash(ambush->nemesis, node, draw_outage_ms_max(ambush));
    case FAULT_PAUSE:
        return nemesis_pause(ambush->nemesis, node, draw_outage_ms_max(ambush));
    case FAULT_STOP:
        return nemesis_restart(ambush->nemesis, node);
    default:
        isolate(ambush, node);
        return true;
    }
}

static void strike(struct ambush *ambush) {
    static const enum fault_class faults[] = {FAULT_CRASH,     FAULT_CRASH, FAULT_CRASH,  FAULT_CRASH_ALL,
                                              FAULT_WIPE,      FAULT_PAUSE, FAULT_PAUSE,  FAULT_PARTITION,
                                              FAULT_PARTITION, FAULT_STOP,  FAULT_CORRUPT};
    enum { FAULTS = sizeof(faults) / sizeof(faults[0]) };
    struct nemesis *nemesis = ambush->nemesis;
    struct cluster *cluster = nemesis->cluster;
    struct node *node =
        one_in(ambush, 3) ? &cluster->nodes[rng_below(&ambush->rng, cluster->node_count)] : ambush->node;
    node = node_takes_part(node) ? node : ambush->node;
    for (uint32_t tried = 0; tried < FAULTS; tried++) {
        const enum fault_class fault = faults[rng_below(&ambush->rng, FAULTS)];
        if (nemesis->enabled[fault] && strike_with(ambush, fault, node)) {
            nemesis->fired[fault]++;
            return;
        }
    }
}

static void advance(struct world *world, struct world_event *event) {
    struct ambush *ambush = CONTAINER_OF(event, struct ambush, next);
    if (ambush->state == AMBUSH_STRIKING) {
        world_trace(world, "an ambush strikes");
        strike(ambush);
        /* A second fault soon afterwards can hit the recovery from the first. */
        const uint64_t rest_ms = one_in(ambush, 4) ? 0 : rng_below(&ambush->rng, ambush->rest_ms_max);
        ambush->state = AMBUSH_RESTING;
        world_schedule(world, event, rest_ms * NS_PER_MS);
        return;
    }
    /* Some steps are rare, so it waits for each only for a while. */
    ambush->state = AMBUSH_WAITING;
    ambush->step = ambush->steps[rng_below(&ambush->rng, ambush->step_count)];
    world_schedule(world, event, WAIT_MS * NS_PER_MS);
}

void ambush_start(struct ambush *ambush, struct nemesis *nemesis, const struct history *history, uint64_t seed) {
    *ambush = (struct ambush){
        .nemesis = nemesis, .history = history, .state = AMBUSH_RESTING, .next.happen = advance, .heal.happen = heal};
    ambush_aim(ambush, redo_steps, sizeof(redo_steps) / sizeof(redo_steps[0]));
    rng_init(&ambush->rng, hash64(VIEW("ambush"), seed));
    ambush->rest_ms_max = rng_between(&ambush->rng, 500, 4000);
    world_schedule(nemesis->world, &ambush->next, 0);
}

void ambush_aim(struct ambush *ambush, const enum trace_kind *steps, size_t step_count) {
    ambush->steps = steps;
    ambush->step_count = step_count;
}

void ambush_stop(struct ambush *ambush) {
    if (ambush->state != AMBUSH_OFF) {
        world_cancel(world_of(ambush), &ambush->next);
        world_cancel(world_of(ambush), &ambush->heal);
        ambush->state = AMBUSH_OFF;
    }
}

void ambush_watch(struct ambush *ambush, struct node *node, const struct trace_record *record) {
    if (ambush->state != AMBUSH_WAITING || record->kind != ambush->step || ambush->nemesis->lull.is_on ||
        (record->key.size > 0 && ambush->history != NULL &&
         history_find_key(ambush->history, record->key)->part == PART_NONE)) {
        return;
    }
    ambush->state = AMBUSH_STRIKING;
    ambush->node = node;
    const uint64_t delay_us = one_in(ambush, 3) ? 0 : rng_below(&ambush->rng, DELAY_US_MAX);
    world_schedule(world_of(ambush), &ambush->next, delay_us * NS_PER_US);
}
