#include "sim/regions/link_faults.h"

#include "sim/regions/region_state.h"
#include "wire/region_message.h"

enum { DOWN_MS_MAX = 5000, LATE_PER_MILLION = 200000 };

static void heal_links(struct region_run *run) {
    for (uint32_t from = 0; from < SIM_REGIONS_MAX; from++) {
        for (uint32_t to = 0; to < SIM_REGIONS_MAX; to++) {
            run->cluster->network.links[from][to] =
                (struct region_link){.delay_ns = from != to ? run->plan.delay_ns : 0};
        }
    }
}

static void disturb_link(struct region_run *run, enum region_fault fault, uint32_t from, uint32_t to) {
    struct region_link *link = &run->cluster->network.links[from][to];
    world_trace(run->world, "the link from r%u to r%u is %s", from, to, fault == REGION_FAULT_LINK ? "down" : "narrow");
    if (fault == REGION_FAULT_LINK) {
        link->is_down = true;
    } else {
        link->delay_ns = run->plan.delay_ns + rng_below(&run->plan.rng, 300) * NS_PER_MS;
        link->bytes_per_ms = (uint32_t)rng_between(&run->plan.rng, 2, 32);
    }
}

static void strike_with(struct region_run *run, enum region_fault fault) {
    const uint32_t all = (1U << run->plan.count) - 1;
    const uint32_t region = region_draw(run, all);
    const uint32_t other = region_draw(run, all & ~(1U << region));
    const bool heads = rng_chance(&run->plan.rng, 500000);
    if (fault == REGION_FAULT_RELAY) {
        run->faults.awaits_shipment = run->faults.relay == NULL;
    } else if (fault == REGION_FAULT_DOWN) {
        for (uint32_t i = 0; heads && i < run->cluster->node_count; i++) {
            if (run->cluster->nodes[i].region == region) {
                (void)nemesis_crash(run->nemesis, &run->cluster->nodes[i], DOWN_MS_MAX);
            }
        }
    } else {
        disturb_link(run, fault, region, other);
        if (heads) {
            disturb_link(run, fault, other, region);
        }
    }
}

static void strike(struct world *world, struct world_event *event) {
    struct region_run *run = CONTAINER_OF(event, struct region_run, faults.next);
    const uint64_t choice = rng_below(&run->plan.rng, REGION_FAULT_RELAY + 2);
    if (choice > REGION_FAULT_RELAY) {
        world_trace(world, "the links between regions heal");
        heal_links(run);
    } else if ((run->plan.faults >> choice & 1) != 0) {
        strike_with(run, (enum region_fault)choice);
    }
    world_schedule(world, event, rng_between(&run->plan.rng, 1, run->faults.interval_ms) * NS_PER_MS);
}

static void crash_relay(struct world *world, struct world_event *event) {
    struct region_run *run = CONTAINER_OF(event, struct region_run, faults.relay_crash);
    world_cancel(world, event);
    (void)nemesis_crash(run->nemesis, run->faults.relay, DOWN_MS_MAX / 2);
    run->cluster->network.unsent[run->faults.relay->index] = 0;
    run->faults.relay = NULL;
}

void link_faults_on_crossing(struct region_run *run, struct node *to, uint8_t kind) {
    if (kind == MESSAGE_SHIPMENT && run->faults.awaits_shipment) {
        run->faults.awaits_shipment = false;
        run->faults.relay = to;
        run->cluster->network.unsent[to->index] = (uint32_t)rng_next(&run->plan.rng);
        world_trace(run->world, "node %u will crash while it passes a shipment on", to->index);
        world_schedule(run->world, &run->faults.relay_crash,
                       run->plan.delay_ns + rng_below(&run->plan.rng, 8 * NS_PER_MS));
    }
}

void link_faults_start(struct region_run *run) {
    run->faults = (struct link_faults){.next.happen = strike,
                                       .relay_crash.happen = crash_relay,
                                       .interval_ms = rng_between(&run->plan.rng, 500, 2500)};
    run->cluster->network.faults.late_per_million =
        (run->plan.faults & REGION_FAULT_BIT(LATE)) != 0 ? LATE_PER_MILLION : 0;
    world_schedule(run->world, &run->faults.next, 0);
}

void link_faults_heal(struct region_run *run) {
    if (run->faults.relay != NULL) {
        crash_relay(run->world, &run->faults.relay_crash);
    }
    world_cancel(run->world, &run->faults.next);
    run->faults.awaits_shipment = false;
    run->cluster->network.faults.late_per_million = 0;
    heal_links(run);
}
