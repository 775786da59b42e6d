#include "sim/tracking_run.h"

#include "sim/tracking_clients.h"

#include <inttypes.h>
#include <stdio.h>

enum { READING_MS = 6000, REPAIR_MS = 40000, CLOCK_SPREAD_MS = 120000, PATIENCE_S = 180 };

static void spend_ms(struct tracking_clients *clients, enum tracking_phase phase, uint64_t ms) {
    struct world *world = clients->cluster->world;
    clients->phase = phase;
    world_run(world, instant_after_ms(world->now, ms));
}

/* Healing flushes many caches. The clients therefore fill them again, while the replicas still differ. */
void tracking_run(struct nemesis *nemesis, const struct run_options *options, struct rng rng,
                  struct run_result *result) {
    struct tracking_clients clients;
    tracking_clients_start(&clients, nemesis->cluster, rng);
    (options->is_quiet_network ? nemesis_heal : nemesis_start)(nemesis);
    spend_ms(&clients, TRACKING_LOAD, options->time_ns / NS_PER_MS);
    nemesis_heal(nemesis);
    spend_ms(&clients, TRACKING_READS, READING_MS);
    for (uint32_t waited = 0; waited < PATIENCE_S && !steward_is_done(&nemesis->steward); waited++) {
        spend_ms(&clients, TRACKING_READS, 1000);
    }
    spend_ms(&clients, TRACKING_IDLE, REPAIR_MS + (nemesis->fired[FAULT_CLOCK] > 0 ? CLOCK_SPREAD_MS : 0));
    for (uint32_t waited = 0; waited < PATIENCE_S && clients.audited_keys < TRACKING_KEYS; waited++) {
        spend_ms(&clients, TRACKING_AUDIT, 1000);
    }
    if (clients.violation[0] != '\0' || (!nemesis->world->failed && clients.audited_keys < TRACKING_KEYS)) {
        (void)snprintf(result->violation, sizeof(result->violation), "%s",
                       nemesis->world->failed ? clients.violation : "liveness: a key cannot be read after healing");
        nemesis->world->failed = true;
    }
    (void)snprintf(result->plan, sizeof(result->plan),
                   "%" PRIu64 " invalidations, %" PRIu64 " flushes, %" PRIu64 " cached values audited",
                   clients.invalidations, clients.flushes, clients.audited_values);
    result->ok = clients.ok;
    result->failed = clients.failed;
    tracking_clients_stop(&clients);
}
