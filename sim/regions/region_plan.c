#include "sim/regions/region_plan.h"

#include "sim/clients/scenarios.h"

#include <stdio.h>

const char *region_fault_name(enum region_fault fault) {
    static const char *const names[REGION_FAULTS] = {"down", "link",   "narrow", "relay", "late",
                                                     "add",  "remove", "lose",   "wipe"};
    return names[fault];
}

static bool one_in(struct region_plan *plan, uint64_t count) {
    return rng_below(&plan->rng, count) == 0;
}

uint32_t region_draw(struct region_plan *plan, uint32_t regions) {
    uint32_t region;
    do {
        region = (uint32_t)rng_below(&plan->rng, SIM_REGIONS_MAX);
    } while ((regions >> region & 1) == 0);
    return region;
}

static uint32_t draw_faults(struct region_plan *plan) {
    static const uint32_t changes[8] = {REGION_FAULT_BIT(ADD), REGION_FAULT_BIT(REMOVE),
                                        REGION_FAULT_BIT(ADD) | REGION_FAULT_BIT(REMOVE), REGION_FAULT_BIT(LOSE)};
    const uint32_t faults = (uint32_t)rng_below(&plan->rng, REGION_FAULT_BIT(ADD));
    return faults | changes[rng_below(&plan->rng, 8)];
}

static void draw_layout(struct region_plan *plan, const struct run_plan *run) {
    struct region_layout *layout = &plan->layout;
    layout->founders = plan->count - ((plan->faults & REGION_FAULT_BIT(ADD)) != 0 ? 1 : 0);
    for (uint32_t region = 0; region < plan->count; region++) {
        const bool has_one = run->replica_count == 1 || (!run->is_basic && one_in(plan, 16));
        layout->replicas[region] = has_one ? 1 : one_in(plan, 3) ? 2 : 3;
        layout->nodes[region] = layout->replicas[region] + (one_in(plan, 3) ? 1 : 0);
    }
}

struct region_plan region_plan_draw(const struct run_options *options, struct run_plan *run) {
    struct region_plan plan = {.has_local_faults = !options->is_quiet_network};
    if (!options->has_regions) {
        return plan;
    }
    rng_init(&plan.rng, hash64(VIEW("regions"), options->seed));
    plan.count = one_in(&plan, 4) ? 3 : 2;
    plan.faults = draw_faults(&plan) | (hash64(VIEW("wipe"), options->seed) % 4 == 0 ? REGION_FAULT_BIT(WIPE) : 0);
    if (options->region_faults != 0 || options->is_quiet_network) {
        plan.faults = options->region_faults;
    }
    plan.faults &= run_has_features(options) ? (REGION_FAULT_BIT(ADD) - 1) | REGION_FAULT_BIT(WIPE) : UINT32_MAX;
    if (one_in(&plan, 4) && options->faults == 0 && !options->has_upgrade) {
        plan.has_local_faults = false;
    }
    /* Without local faults, the link is so long that a request's latency shows whether it has crossed. */
    plan.delay_ns =
        rng_between(&plan.rng, plan.has_local_faults ? 5 : 100, plan.has_local_faults ? 80 : 130) * NS_PER_MS;
    plan.has_stronger_keyspaces = one_in(&plan, 2) && !run_has_features(options);
    draw_layout(&plan, run);

    run->has_outage = options->has_outage || (run->has_outage && one_in(&plan, 2));
    run->has_upgrade = options->has_upgrade;
    if ((plan.faults & REGION_FAULT_BIT(LOSE)) != 0) {
        /* A lost region can take along a flush or a change of users that only it knew of. */
        run->has_guests = run->has_groups = false;
        run->flush_per_million = 0;
    }
    return plan;
}

static void add_keyspace(struct keyspace_table *table, const char *prefix, struct region_options options) {
    struct keyspace keyspace = table->keyspaces[0];
    keyspace.regions = options;
    keyspace.prefix_bytes = (uint8_t)strlen(prefix);
    memcpy(keyspace.prefix, prefix, keyspace.prefix_bytes);
    bool is_added = keyspace_table_add(table, &keyspace);
    ENSURE(is_added);
}

/* Each kind of key has both options, and one pair of counters mixes them. */
static void add_stronger_keyspaces(struct keyspace_table *table) {
    static const char *const at_home[] = {"counter:0", "solo:1",  "hash:", "{lock",   "{number",
                                          "{pair1",    "pair2:a", "queue", "events:0"};
    static const char *const everywhere[] = {"shared:1", "counter:2", "solo:2", "set:", "sorted:", "{pair0", "pair2:b"};
    for (size_t i = 0; i < sizeof(at_home) / sizeof(at_home[0]); i++) {
        add_keyspace(table, at_home[i], (struct region_options){.home = "r0"});
    }
    for (size_t i = 0; i < sizeof(everywhere) / sizeof(everywhere[0]); i++) {
        add_keyspace(table, everywhere[i], (struct region_options){.scope = WRITE_SCOPE_ALL_REGIONS});
    }
}

void region_plan_cluster(struct region_plan *plan, const struct run_options *options, struct cluster_options *cluster,
                         struct keyspace_table *keyspaces) {
    static const size_t outbox_bytes[] = {200, 2000, 20000, 1000000};
    const struct region_layout *layout = &plan->layout;
    cluster->regions = *layout;
    cluster->node_count = 0;
    cluster->spare_count = layout->founders;
    for (uint32_t region = 0; region < plan->count; region++) {
        *(region < layout->founders ? &cluster->node_count : &cluster->spare_count) += layout->nodes[region];
    }
    cluster->replica_count = layout->replicas[0];
    cluster->shard_count = options->shard_count != 0 ? options->shard_count : one_in(plan, 8) ? 2 : 1;
    cluster->partition_count = 16;
    cluster->exchange_period_ms = (uint32_t)rng_between(&plan->rng, 800, 2000);
    cluster->outbox_bytes = outbox_bytes[rng_below(&plan->rng, 4)];
    if (plan->has_stronger_keyspaces) {
        add_stronger_keyspaces(keyspaces);
    }
}

void region_plan_describe(const struct region_plan *plan, char *text, size_t text_bytes) {
    for (uint32_t region = 0; region < plan->count; region++) {
        snprintf(text + strlen(text), text_bytes - strlen(text), " r%u=%u/%u", region, plan->layout.replicas[region],
                 plan->layout.nodes[region]);
    }
    for (int fault = 0; fault < REGION_FAULTS; fault++) {
        if ((plan->faults >> fault & 1) != 0) {
            snprintf(text + strlen(text), text_bytes - strlen(text), " %s",
                     region_fault_name((enum region_fault)fault));
        }
    }
}
