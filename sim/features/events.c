/* Keyspace notifications (--events), in four phases: no faults, one node that crashes and returns, the seed's faults,
 * and no faults again. In half of the seeds, an expiry queue holds only a few keys. */
#include "base/numbers.h"
#include "sim/clients/event_clients.h"
#include "sim/features/feature_run.h"
#include "wire/events/key_event.h"

#include <inttypes.h>
#include <stdio.h>

enum { CALM_MS = 4000, RECOVERY_MS = 8000, TINY_QUEUE_BYTES = 800, SCAN_RECORDS = 32 };

struct events {
    struct event_check check;
    struct event_clients clients;
};

static void pass_ms(struct events *events, uint64_t ms) {
    struct world *world = events->clients.cluster->world;
    world_run(world, instant_after_ms(world->now, ms));
}

static void write_for(struct events *events, enum event_demand demand, uint64_t ms) {
    events->clients.demand = demand;
    events->clients.are_writing = true;
    pass_ms(events, ms);
    events->clients.are_writing = false;
}

static void run_calm(struct events *events) {
    write_for(events, DEMAND_EXACT, CALM_MS);
    pass_ms(events, EVENT_TTL_MS_MAX + 1500);
}

/* No subscriber uses that node. */
static void run_failover(struct events *events) {
    struct node *node = &events->clients.cluster->nodes[EVENT_SUBSCRIBERS];
    write_for(events, DEMAND_FAILOVER, rng_between(&events->clients.rng, 2000, 3000));
    events->check.crash_ms = event_clients_now_ms(&events->clients);
    node_crash(node, 0);
    write_for(events, DEMAND_FAILOVER, rng_between(&events->clients.rng, 10, 5000));
    node_start(node);
    write_for(events, DEMAND_FAILOVER, 2000);
    pass_ms(events, RECOVERY_MS);
}

static void configure(struct feature_run *run, void *state) {
    (void)state;
    run->cluster_options.notify_flags = NOTIFY_ALL | NOTIFY_KEYEVENT;
    run->cluster_options.expiry_queue_bytes = run->options->seed % 2 == 1 ? TINY_QUEUE_BYTES : 0;
    run->cluster_options.scan_records = SCAN_RECORDS;
}

static void before_faults(struct feature_run *run, void *state) {
    struct events *events = state;
    feature_run_pass_s(run, 5);
    event_clients_start(&events->clients, &run->cluster, rng_split(&run->rng));
    events->clients.shares_cluster = run->feature_count > 1;
    run_calm(events);
    if (!run->options->is_quiet_network) {
        run_failover(events);
    }
}

static void start(struct feature_run *run, void *state) {
    struct events *events = state;
    (void)run;
    events->clients.demand = DEMAND_CAUSE;
    events->clients.are_writing = true;
}

static void stop(struct feature_run *run, void *state) {
    (void)run;
    ((struct events *)state)->clients.are_writing = false;
}

static void check(struct feature_run *run, void *state) {
    struct events *events = state;
    feature_run_await_shipping(run);
    pass_ms(events, RECOVERY_MS);
    run_calm(events);
    const struct event_clients *clients = &events->clients;
    const char *problem = clients->has_strange_message ? "a message names an unknown key or event" : NULL;
    uint32_t key = 0;
    for (uint32_t at = 0; problem == NULL && at < clients->key_count * EVENT_SUBSCRIBERS; at++) {
        key = at / EVENT_SUBSCRIBERS;
        const struct event_tally *tally = &clients->keys[key].tallies[at % EVENT_SUBSCRIBERS];
        const uint64_t since_ms =
            max_u64(clients->clients[at % EVENT_SUBSCRIBERS].subscribed_ms, clients->process_ended_ms);
        problem = event_check_is_deaf(&clients->keys[key], tally, since_ms)
                      ? "a subscriber missed an event, and was not disconnected"
                      : event_check_key(&events->check, &clients->keys[key], tally);
    }
    if (problem != NULL) {
        char text[sizeof(run->result->violation)];
        (void)snprintf(text, sizeof(text), "G25 key %u: %s", key, problem);
        feature_run_fail(run, text);
    }
}

static void release(struct feature_run *run, void *state) {
    struct events *events = state;
    event_clients_stop(&events->clients);
    feature_run_describe(run, "; %" PRIu64 " expiries", events->check.expiries);
    run->result->excuses.granted[EXCUSE_EXPIRY_FAILOVER] += events->check.near_crash;
    run->result->excuses.granted[EXCUSE_MISSED_RENEWAL] += events->check.missed_renewals;
    run->result->ok += events->clients.results[WRITE_APPLIED];
    run->result->failed += events->clients.results[WRITE_NOT_APPLIED];
    run->result->in_doubt += events->clients.results[WRITE_IN_DOUBT];
}

const struct feature events_feature = {
    .name = "events",
    .state_bytes = sizeof(struct events),
    .phases = {[FEATURE_CONFIGURE] = configure,
               [FEATURE_BEFORE_FAULTS] = before_faults,
               [FEATURE_START] = start,
               [FEATURE_HEALING] = stop,
               [FEATURE_RESUME] = start,
               [FEATURE_CHECK] = check,
               [FEATURE_RELEASE] = release},
};
