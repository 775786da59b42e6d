#include "sim/faults/recent_faults.h"

#include "consensus/expiry_time.h"
#include "links/clocks.h"
#include "shared/shard_state.h"
#include "sim/faults/machine_faults.h"

/* A node refuses to coordinate only when its clock is much further off. */
enum { HARMLESS_SKEW_MS = 20000 };

static bool path_is_faulty(const struct network *network, const struct node *from, const struct node *to) {
    const struct region_link *link = &network->links[from->region][to->region];
    return network->cut[from->index][to->index] || network->slow_ns[from->index][to->index] != 0 ||
           network->unsent[from->index] != 0 || link->is_down || link->bytes_per_ms != 0;
}

static bool node_is_faulty(const struct node *node) {
    const struct cluster *cluster = node->cluster;
    bool is_faulty = !node->is_up || node->is_paused || node->memory_is_short || node_has_failed(node) ||
                     node_has_machine_fault(node);
    for (uint32_t i = 0; !is_faulty && i < cluster->node_count; i++) {
        is_faulty = path_is_faulty(&cluster->network, node, &cluster->nodes[i]);
    }
    /* Only node_leave() sets this flag. */
    return is_faulty || node->shards[0].shard->is_leaving;
}

static bool has_fault_now(const struct cluster *cluster) {
    const struct network_faults *network = &cluster->network.faults;
    const struct clock_range clocks = cluster_clocks(cluster);
    bool has_fault = network->loss_per_million != 0 || network->tail_per_million != 0 ||
                     network->break_per_million != 0 || cluster->disk.slow_per_million != 0 ||
                     cluster->disk.read_error_per_million != 0 ||
                     clocks.fastest_ms > clocks.slowest_ms + HARMLESS_SKEW_MS;
    for (const struct node *node = cluster->nodes; !has_fault && node < cluster->nodes + cluster->node_count; node++) {
        has_fault = node_takes_part(node) && !node->is_restarting && node_is_faulty(node);
    }
    return has_fault;
}

static struct instant later(struct instant a, struct instant b) {
    return a.ns > b.ns ? a : b;
}

bool faults_are_recent(const struct cluster *cluster, struct history *history) {
    const struct instant now = cluster->world->now;
    struct instant last = history->last_fault;
    /* A fault may begin and end between two calls. */
    if (has_fault_now(cluster)) {
        last = now;
    }
    for (const struct node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        last = later(later(last, later(node->recovered, node->repaired)), later(node->resumed, node->relieved));
    }
    history->last_fault = later(last, cluster->network.last_wait);
    return now.ns <= instant_after_ms(history->last_fault, FAULT_RECOVERY_MS).ns;
}

void silences_record(const struct cluster *cluster, struct history *history) {
    const struct network *network = &cluster->network;
    const struct node *end = cluster->nodes + cluster->node_count;
    const bool is_lossy = network->faults.loss_per_million != 0 || network->faults.break_per_million != 0;
    for (const struct node *listener = cluster->nodes; listener < end; listener++) {
        for (const struct node *speaker = cluster->nodes; speaker < end; speaker++) {
            if (is_lossy || speaker->is_paused || path_is_faulty(network, speaker, listener) ||
                path_is_faulty(network, listener, speaker)) {
                history->last_silence[listener->index][speaker->index] = cluster->world->now;
            }
        }
    }
}

bool silence_is_recent(const struct cluster *cluster, struct history *history, const struct node *listener,
                       const struct node *speaker) {
    silences_record(cluster, history);
    const struct instant last = history->last_silence[listener->index][speaker->index];
    return last.ns != 0 && cluster->world->now.ns <= instant_after_ms(last, FAULT_RECOVERY_MS).ns;
}

/* A corrected clock lags by the delay of the messages that it was taken from. Only a small lag counts here. */
static uint64_t slowest_after_delays(const struct cluster *cluster, uint64_t of_machines_ms) {
    uint64_t slowest_ms = of_machines_ms;
    for (const struct node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        for (uint32_t i = 0; node_takes_part(node) && node->is_up && i < node->shard_count; i++) {
            const struct shard *shard = node->shards[i].shard;
            const uint64_t used_ms = node_wall_ms(node) + shard_wall(shard).ms - shard->machine_wall.ms;
            slowest_ms = used_ms < slowest_ms && used_ms + CLOCK_TOLERANCE_MS >= of_machines_ms ? used_ms : slowest_ms;
        }
    }
    return slowest_ms;
}

struct clock_range corrected_clocks(const struct cluster *cluster) {
    struct clock_range range = cluster_clocks(cluster);
    range.slowest_ms = slowest_after_delays(cluster, range.slowest_ms);
    if (!cluster->has_had_far_clock) {
        return range;
    }
    for (const struct node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        for (uint32_t i = 0; node_takes_part(node) && node->is_up && !node->is_paused && i < node->shard_count; i++) {
            const struct shard *shard = node->shards[i].shard;
            const uint64_t used_ms = shard_wall(shard).ms;
            const bool is_slower = used_ms + CLOCK_TOLERANCE_MS < range.slowest_ms;
            const bool is_faster = used_ms > range.fastest_ms + CLOCK_TOLERANCE_MS;
            if (used_ms != shard->machine_wall.ms) {
                range.slowest_ms = is_slower ? used_ms : range.slowest_ms;
                range.fastest_ms = is_faster ? used_ms : range.fastest_ms;
            }
            /* A leader follows a jump of its clock only when it has heard of its peers' clocks. */
            const uint64_t leader_ms = expiry_time_plausible_clock(shard).ms;
            if (leader_ms < used_ms && leader_ms < range.slowest_ms) {
                range.slowest_ms = leader_ms;
            }
        }
    }
    return range;
}

struct clock_range clocks_in_use(const struct cluster *cluster, struct history *history) {
    const struct clock_range machines = cluster_clocks(cluster);
    const struct clock_range corrected = corrected_clocks(cluster);
    const bool do_differ = corrected.slowest_ms != machines.slowest_ms || corrected.fastest_ms != machines.fastest_ms;
    return do_differ && faults_are_recent(cluster, history) ? corrected : machines;
}
