#include "sim/regions/region_run.h"

#include "sim/checkers/final.h"
#include "sim/regions/region_state.h"

#include <stdlib.h>

enum { TICK_MS = 40, SHIPPING_S_MAX = 40, SCRUB_S = 2 * SIM_SCRUB_PERIOD_MS / 1000, CONVERGENCE_S_MAX = 120 };

static void tick(struct world *world, struct world_event *event) {
    struct region_run *run = CONTAINER_OF(event, struct region_run, tick);
    shipping_check_tick(run);
    region_changes_tick(run);
    locality_tick(run);
    world_schedule(world, event, TICK_MS * NS_PER_MS);
}

static void on_crossing(void *self, struct node *from, struct node *to, uint8_t kind, struct view body) {
    struct region_run *run = self;
    link_faults_on_crossing(&run->faults, to, kind);
    locality_on_crossing(run, from, to, kind, body);
}

static void on_sending(void *self, struct client *client) {
    locality_on_sending(self, client);
}

static void on_answered(void *self, struct client *client, const struct resp_reply *reply) {
    locality_on_answer(self, client);
    shipping_check_on_answer(self, client, reply);
}

static void limit_local_faults(struct region_run *run) {
    uint32_t disabled = run->plan.has_local_faults ? 0 : UINT32_MAX;
    if ((run->plan.faults & REGION_FAULT_BIT(LOSE)) != 0) { /* one remote copy must be enough */
        disabled |= FAULT_BIT(WIPE) | FAULT_BIT(CORRUPT) | FAULT_BIT(FORGET) | FAULT_BIT(RESTORE);
    }
    for (int fault = 0; fault < FAULT_CLASSES; fault++) {
        run->nemesis->enabled[fault] = run->nemesis->enabled[fault] && (disabled >> fault & 1) == 0;
    }
}

struct region_run *region_run_new(const struct region_plan *plan, struct nemesis *nemesis, struct workload *workload,
                                  struct element_account *elements) {
    struct region_run *run = malloc(sizeof(*run));
    ENSURE(run != NULL);
    *run = (struct region_run){.plan = *plan,
                               .world = nemesis->world,
                               .cluster = nemesis->cluster,
                               .history = workload->history,
                               .nemesis = nemesis,
                               .workload = workload,
                               .elements = elements,
                               .tick.happen = tick};
    limit_local_faults(run);
    run->cluster->network.on_crossing = on_crossing;
    run->cluster->network.observer = run;
    workload->on_sending = on_sending;
    workload->on_answered = on_answered;
    workload->observer = run;
    workload->wait_per_million = rng_chance(&run->plan.rng, 500000) ? 100000 : 0;
    for (struct key_record *key = run->history->keys; key < run->history->keys + run->history->key_count; key++) {
        const struct keyspace *keyspace = keyspace_of_key(&run->cluster->keyspaces, view_of_string(key->name));
        key->has_home = keyspace->regions.home[0] != '\0';
        key->awaits_all_regions = keyspace->regions.scope == WRITE_SCOPE_ALL_REGIONS;
    }
    link_faults_init(&run->faults, &run->plan, nemesis);
    locality_init(run);
    world_schedule(run->world, &run->tick, TICK_MS * NS_PER_MS);
    return run;
}

void region_run_free(struct region_run *run) {
    if (run != NULL) {
        run->cluster->network.on_crossing = NULL;
        world_cancel(run->world, &run->tick);
        shipping_check_release(&run->shipping);
        free(run);
    }
}

static void pass_ms(struct region_run *run, uint64_t ms) {
    world_run(run->world, instant_after_ms(run->world->now, ms));
}

void region_run_faults(struct region_run *run, uint64_t time_ns) {
    link_faults_start(&run->faults);
    region_changes_start(run, time_ns);
    pass_ms(run, time_ns / NS_PER_MS);
    link_faults_heal(&run->faults);
}

void region_run_await_shipping(struct region_run *run) {
    const struct instant began = run->world->now;
    for (uint32_t waited = 0; waited < 4 * SHIPPING_S_MAX && !shipping_check_has_shipped(run, began); waited++) {
        pass_ms(run, 250);
    }
    if (!run->world->failed && !shipping_check_has_shipped(run, began)) {
        shipping_check_trace(run);
        account_report(run->elements->account,
                       "a node does not deliver its backlog, although the other region is reachable", "liveness",
                       "(any)", (struct dot){0}, 0);
    }
}

/* Only a routine sync delivers a write in doubt, and a purge may need another one, so the limit is generous. */
void region_run_await_convergence(struct region_run *run) {
    region_run_await_shipping(run);
    if (run->nemesis->fired[FAULT_CORRUPT] + run->nemesis->fired[FAULT_FORGET] > 0) {
        pass_ms(run, SCRUB_S * UINT64_C(1000));
    }
    for (uint32_t waited = 0; waited < 2 * CONVERGENCE_S_MAX && !run->world->failed; waited++) {
        const uint64_t purged = run->elements->account->let_go;
        pass_ms(run, 500);
        if (run->elements->account->let_go == purged && final_is_tidy(run->cluster, run->elements->account)) {
            return;
        }
    }
}
