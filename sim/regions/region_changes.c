#include "sim/regions/region_changes.h"

#include "sim/regions/region_state.h"

#include <stdio.h>

enum { RETRY_MS = 400, LINE_BYTES = 2048 };

static bool is_member(const struct region_run *run, const struct node *node) {
    struct member_index member;
    return ring_find_member(run->cluster->ring, node->id, &member);
}

/* Sends a change that has `verb` for each node of those regions to which it applies. Returns false if there is none. */
static bool send_for_nodes(struct region_run *run, const char *head, const char *verb, uint32_t regions) {
    const bool joins = strcmp(verb, "JOIN") == 0;
    char line[LINE_BYTES];
    char id[NODE_ID_TEXT_SIZE];
    const size_t head_bytes = (size_t)snprintf(line, sizeof(line), "GRAMME.MEMBERS CHANGE%s", head);
    size_t used = head_bytes;
    for (const struct node *node = run->cluster->nodes; node < run->cluster->nodes + run->cluster->node_count; node++) {
        if (!regions_have(regions, node->region) || (joins ? node->standing != NODE_SPARE : !is_member(run, node))) {
            continue;
        }
        node_id_to_text(node->id, id);
        used += (size_t)snprintf(line + used, sizeof(line) - used, " %s %s", verb, id);
        if (joins) {
            used += (size_t)snprintf(line + used, sizeof(line) - used, " %sz%u 1 %s %s", node_zone_prefix(node),
                                     node->index % 3, node->addresses.client, node->addresses.peer);
        }
    }
    snprintf(line + used, sizeof(line) - used, "\r\n");
    if (used > head_bytes || regions == 0) {
        (void)steward_send(&run->nemesis->steward, line);
    }
    return used > head_bytes;
}

/* Each of the three steps returns true when it is over. */
static bool add_region(struct region_run *run) {
    const uint32_t region = run->plan.count - 1;
    char head[32];
    if (!ring_has_regions(run->cluster->ring)) {
        snprintf(head, sizeof(head), " REGION r0 %u", ring_configured_replica_count(run->cluster->ring));
        return send_for_nodes(run, head, "", 0);
    }
    snprintf(head, sizeof(head), " REGION r%u %u", region, run->plan.layout.replicas[region]);
    return !send_for_nodes(run, head, "JOIN", 1U << region);
}

static bool choose_leaving(struct region_run *run) {
    const uint32_t serving = cluster_serving_regions(run->cluster);
    if (run->changes.leaving == 0 && __builtin_popcount(serving) > 1) {
        run->changes.leaving = 1U << region_draw(&run->plan, serving);
    }
    return run->changes.leaving != 0;
}

static bool remove_region(struct region_run *run) {
    return !choose_leaving(run) || !send_for_nodes(run, "", "LEAVE", run->changes.leaving);
}

static void destroy(struct region_run *run, uint32_t region) {
    world_trace(run->world, "region r%u is destroyed", region);
    for (struct node *node = run->cluster->nodes; node < run->cluster->nodes + run->cluster->node_count; node++) {
        if (node->region == region) {
            (void)nemesis_crash(run->nemesis, node, 1);
            node->standing = NODE_OUT;
            memory_leaf_wipe(node->leaf);
            element_account_forget_node(run->elements, node);
        }
    }
    run->changes.lost |= 1U << region;
    shipping_check_region_lost(run, region);
}

static bool lose_region(struct region_run *run) {
    if (!choose_leaving(run)) {
        return true;
    }
    if (run->changes.lost == 0) {
        /* The checkers know which writes a region has coordinated, but not which it took over from a removed one. */
        if (run->changes.removed_at.ns != 0 && !shipping_check_has_shipped(run, run->changes.removed_at)) {
            return false;
        }
        destroy(run, (uint32_t)__builtin_ctz(run->changes.leaving));
    }
    const bool is_declared_dead = (cluster_serving_regions(run->cluster) & run->changes.lost) == 0;
    return is_declared_dead ? remove_region(run) : !send_for_nodes(run, " FORCE", "DEAD", run->changes.lost);
}

void region_changes_start(struct region_run *run, uint64_t time_ns) {
    run->changes.pending =
        run->plan.faults & (REGION_FAULT_BIT(ADD) | REGION_FAULT_BIT(REMOVE) | REGION_FAULT_BIT(LOSE));
    const bool adds = (run->changes.pending & REGION_FAULT_BIT(ADD)) != 0;
    run->changes.next_try = instant_after_ns(run->world->now, rng_below(&run->plan.rng, adds ? time_ns / 3 : time_ns));
    run->nemesis->steward.has_other_work = run->changes.pending != 0;
    if (run->changes.pending != 0) {
        nemesis_start_steward(run->nemesis);
        run->nemesis->steward.is_resting =
            !run->nemesis->enabled[FAULT_MEMBERS] || (run->changes.pending & REGION_FAULT_BIT(LOSE)) != 0;
    }
}

void region_changes_tick(struct region_run *run) {
    struct region_changes *changes = &run->changes;
    if (changes->pending == 0 || run->world->now.ns < changes->next_try.ns ||
        ring_phase(run->cluster->ring) != RING_REST) {
        return;
    }
    const int step = __builtin_ctz(changes->pending);
    changes->next_try = instant_after_ms(run->world->now, RETRY_MS);
    if (step == REGION_FAULT_ADD      ? add_region(run)
        : step == REGION_FAULT_REMOVE ? remove_region(run)
                                      : lose_region(run)) {
        changes->pending ^= 1U << step;
        changes->removed_at = step == REGION_FAULT_REMOVE ? run->world->now : changes->removed_at;
        changes->leaving = 0;
        run->nemesis->steward.has_other_work = changes->pending != 0;
    }
}
