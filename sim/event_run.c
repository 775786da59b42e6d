#include "sim/event_run.h"

#include "sim/event_clients.h"
#include "sim/separate_run.h"
#include "wire/key_event.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { CALM_MS = 4000, RECOVERY_MS = 8000, TINY_QUEUE_BYTES = 800, SCAN_RECORDS = 32 };

struct event_run {
    struct separate_run base;
    struct rng rng;
    struct event_check check;
    struct event_clients clients;
};

static void pass_ms(struct event_run *run, uint64_t ms) {
    world_run(&run->base.world, instant_after_ms(run->base.world.now, ms));
}

static void watch(void *watcher, struct sim_shard *shard, const struct trace_record *record) {
    separate_run_watch(watcher, shard, record);
}

/* The checker cannot know when a key expires on a wrong clock. The failover needs a node without a subscriber. */
static void init_cluster(struct event_run *run, struct run_options *options) {
    struct run_plan plan = plan_draw(options);
    struct keyspace_table table;
    options->faults = (options->faults != 0 ? options->faults : (uint32_t)rng_next(&run->rng)) & ~FAULT_BIT(CLOCK);
    options->faults = options->faults != 0 ? options->faults : FAULT_BIT(CRASH);
    options->node_count = options->node_count > EVENT_SUBSCRIBERS ? options->node_count : 0;
    plan.replica_count = 3;
    plan.reads_one = false;
    plan.has_strict_quorums = true;
    plan_keyspaces(&plan, &run->rng, &table);
    run->base.options = options;
    separate_run_init(&run->base, &plan, &table, &run->rng);
    run->base.cluster.options.notify_flags = NOTIFY_ALL | NOTIFY_KEYEVENT;
    run->base.cluster.options.expiry_queue_bytes = options->seed % 2 == 1 ? TINY_QUEUE_BYTES : 0;
    run->base.cluster.options.scan_records = SCAN_RECORDS;
    run->base.cluster.watch = watch;
}

static void write_for(struct event_run *run, enum event_demand demand, uint64_t ms) {
    run->clients.demand = demand;
    run->clients.are_writing = true;
    pass_ms(run, ms);
    run->clients.are_writing = false;
}

static void run_calm(struct event_run *run) {
    write_for(run, DEMAND_EXACT, CALM_MS);
    pass_ms(run, EVENT_TTL_MS_MAX + 1500);
}

/* No subscriber uses that node. */
static void run_failover(struct event_run *run) {
    struct node *node = &run->base.cluster.nodes[EVENT_SUBSCRIBERS];
    write_for(run, DEMAND_FAILOVER, rng_between(&run->rng, 2000, 3000));
    run->check.crash_ms = event_clients_now_ms(&run->clients);
    node_crash(node, 0);
    write_for(run, DEMAND_FAILOVER, rng_between(&run->rng, 10, 5000));
    run->check.restart_ms = event_clients_now_ms(&run->clients);
    node_start(node);
    write_for(run, DEMAND_FAILOVER, 2000);
    pass_ms(run, RECOVERY_MS);
}

static void run_phases(struct event_run *run, const struct run_options *options) {
    const struct network_faults network = run->base.cluster.network.faults;
    const struct disk_faults disk = run->base.cluster.disk;
    separate_run_start_nodes(&run->base);
    separate_run_heal(&run->base);
    event_clients_start(&run->clients, &run->base.cluster, rng_split(&run->rng));
    run_calm(run);
    if (options->is_quiet_network) {
        return;
    }
    run_failover(run);
    run->base.cluster.network.faults = network;
    run->base.cluster.disk = disk;
    run->base.nemesis.steward.is_resting = false;
    nemesis_start(&run->base.nemesis);
    write_for(run, DEMAND_CAUSE, options->time_ns / NS_PER_MS);
    separate_run_heal(&run->base);
    pass_ms(run, RECOVERY_MS);
    run_calm(run);
}

static void judge(struct event_run *run, struct run_result *result) {
    const struct event_clients *clients = &run->clients;
    const char *problem = clients->has_strange_message ? "a message names an unknown key or event" : NULL;
    uint32_t key = 0;
    for (uint32_t at = 0; problem == NULL && at < clients->key_count * EVENT_SUBSCRIBERS; at++) {
        key = at / EVENT_SUBSCRIBERS;
        problem =
            event_check_key(&run->check, &clients->keys[key], &clients->keys[key].tallies[at % EVENT_SUBSCRIBERS]);
    }
    if (problem != NULL && !run->base.world.failed) {
        (void)snprintf(result->violation, sizeof(result->violation), "G25 key %u: %s", key, problem);
        run->base.world.failed = true;
    }
    (void)snprintf(result->plan, sizeof(result->plan),
                   "events: %" PRIu64 " expiries; excused %" PRIu64 " near a crash and %" PRIu64
                   " after a missed renewal",
                   run->check.expiries, run->check.near_crash, run->check.missed_renewals);
    result->ok = clients->results[WRITE_APPLIED];
    result->failed = clients->results[WRITE_NOT_APPLIED];
    result->in_doubt = clients->results[WRITE_IN_DOUBT];
}

void event_run_seed(const struct run_options *options, struct run_result *ret_result) {
    struct run_options adjusted = *options;
    struct event_run *run = calloc(1, sizeof(*run));
    ENSURE(run != NULL);
    run->base.result = ret_result;
    rng_init(&run->rng, options->seed);
    init_cluster(run, &adjusted);
    run_phases(run, &adjusted);
    event_clients_stop(&run->clients);
    judge(run, ret_result);
    separate_run_release(&run->base);
    free(run);
}
