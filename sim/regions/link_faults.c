#include "sim/regions/link_faults.h"

#include "wire/regions/region_message.h"

enum { DOWN_MS_MAX = 5000, LATE_PER_MILLION = 200000 };

static void heal_links(struct link_faults *faults) {
    for (uint32_t from = 0; from < SIM_REGIONS_MAX; from++) {
        for (uint32_t to = 0; to < SIM_REGIONS_MAX; to++) {
            faults->cluster->network.links[from][to] =
                (struct region_link){.delay_ns = from != to ? faults->plan->delay_ns : 0};
        }
    }
}

static void disturb_link(struct link_faults *faults, enum region_fault fault, uint32_t from, uint32_t to) {
    struct region_link *link = &faults->cluster->network.links[from][to];
    world_trace(faults->world, "the link from r%u to r%u is %s", from, to,
                fault == REGION_FAULT_LINK ? "down" : "narrow");
    if (fault == REGION_FAULT_LINK) {
        link->is_down = true;
    } else {
        link->delay_ns = faults->plan->delay_ns + rng_below(&faults->plan->rng, 300) * NS_PER_MS;
        link->bytes_per_ms = (uint32_t)rng_between(&faults->plan->rng, 2, 32);
    }
}

static void strike_with(struct link_faults *faults, enum region_fault fault) {
    const uint32_t all = (1U << faults->plan->count) - 1;
    const uint32_t region = region_draw(faults->plan, all);
    const uint32_t other = region_draw(faults->plan, all & ~(1U << region));
    const bool heads = rng_chance(&faults->plan->rng, 500000);
    if (fault == REGION_FAULT_RELAY) {
        faults->awaits_shipment = faults->relay == NULL;
    } else if (fault == REGION_FAULT_DOWN) {
        for (uint32_t i = 0; heads && i < faults->cluster->node_count; i++) {
            if (faults->cluster->nodes[i].region == region) {
                (void)nemesis_crash(faults->nemesis, &faults->cluster->nodes[i], DOWN_MS_MAX);
            }
        }
    } else {
        disturb_link(faults, fault, region, other);
        if (heads) {
            disturb_link(faults, fault, other, region);
        }
    }
}

static void strike(struct world *world, struct world_event *event) {
    struct link_faults *faults = CONTAINER_OF(event, struct link_faults, next);
    const uint64_t choice = rng_below(&faults->plan->rng, REGION_FAULT_RELAY + 2);
    if (choice > REGION_FAULT_RELAY) {
        world_trace(world, "the links between regions heal");
        heal_links(faults);
    } else if ((faults->plan->faults >> choice & 1) != 0) {
        strike_with(faults, (enum region_fault)choice);
    }
    world_schedule(world, event, rng_between(&faults->plan->rng, 1, faults->interval_ms) * NS_PER_MS);
}

static void crash_relay(struct world *world, struct world_event *event) {
    struct link_faults *faults = CONTAINER_OF(event, struct link_faults, relay_crash);
    world_cancel(world, event);
    (void)nemesis_crash(faults->nemesis, faults->relay, DOWN_MS_MAX / 2);
    faults->cluster->network.unsent[faults->relay->index] = 0;
    faults->relay = NULL;
}

void link_faults_on_crossing(struct link_faults *faults, struct node *to, uint8_t kind) {
    if (kind == MESSAGE_SHIPMENT && faults->awaits_shipment) {
        faults->awaits_shipment = false;
        faults->relay = to;
        faults->cluster->network.unsent[to->index] = (uint32_t)rng_next(&faults->plan->rng);
        world_trace(faults->world, "node %u will crash while it passes a shipment on", to->index);
        world_schedule(faults->world, &faults->relay_crash,
                       faults->plan->delay_ns + rng_below(&faults->plan->rng, 8 * NS_PER_MS));
    }
}

void link_faults_init(struct link_faults *faults, struct region_plan *plan, struct nemesis *nemesis) {
    *faults = (struct link_faults){.plan = plan,
                                   .world = nemesis->world,
                                   .cluster = nemesis->cluster,
                                   .nemesis = nemesis,
                                   .next.happen = strike,
                                   .relay_crash.happen = crash_relay};
    heal_links(faults);
}

void link_faults_start(struct link_faults *faults) {
    faults->interval_ms = rng_between(&faults->plan->rng, 500, 2500);
    faults->cluster->network.faults.late_per_million =
        (faults->plan->faults & REGION_FAULT_BIT(LATE)) != 0 ? LATE_PER_MILLION : 0;
    world_schedule(faults->world, &faults->next, 0);
}

void link_faults_heal(struct link_faults *faults) {
    if (faults->relay != NULL) {
        crash_relay(faults->world, &faults->relay_crash);
    }
    world_cancel(faults->world, &faults->next);
    faults->awaits_shipment = false;
    faults->cluster->network.faults.late_per_million = 0;
    heal_links(faults);
}
