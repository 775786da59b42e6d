/* Breaks machines in one of many ways, with the shipped quorums and deadline (--bad-machines). The checks do not know
 * the way, and have no excuses. After the usual faults have healed, a run has three episodes:
 *
 * 1. One machine goes bad and returns, several times. The clients of the other nodes must get no error, and each of
 *    their writes must count once (G32, G35, bystanders.h). Then one link is cut and heals, and that holds for the
 *    clients of all nodes.
 * 2. Several machines go bad. A node whose clients keep failing must have a critical finding, and must name a bad
 *    machine or its own lack of a quorum (G33).
 * 3. All clocks jump, and are corrected. No request may fail afterwards, and TTLs must work again (timed_keys.h). */
#include "admin/findings.h"
#include "links/lane.h"
#include "links/path.h"
#include "shared/shard_state.h"
#include "sim/features/bystanders.h"
#include "sim/features/probes.h"
#include "sim/features/timed_keys.h"
#include "sim/faults/machine_faults.h"
#include "sim/world/self_checks.h"
#include "sim/regions/disk_loss.h"

#include <stdio.h>

enum { GRACE_S = 10, SERVING_S = 8, FAILING_S = 15, SETTLING_S = 3, RECOVERY_S_MAX = 300, HALF = 500000 };
enum { OUTAGES = 2, OUTAGE_MS_MAX = 8000, BUSY_THINK_MS = 2, STEADY_THINK_MS = 100, CALM_THINK_MS = 400 };
/* The longest waits of a bystander. */
enum { AFTER_CRASH_MS = 1000, AFTER_FAILURE_MS = 2000, BESIDE_SLOW_MACHINE_MS = 7000 };

enum defect {
    DEFECT_CRASH,
    DEFECT_PAUSE,
    DEFECT_ISOLATED,
    DEFECT_DEAF,
    DEFECT_MUTE,
    DEFECT_DISTANT,
    DEFECT_NARROW,
    DEFECT_FULL_DISK,
    DEFECT_SLOW_DISK,
    DEFECT_HUNG_DISK,
    DEFECT_FAILED_DISK,
    DEFECT_FULL_MEMORY,
    DEFECT_CLOCK,
    DEFECT_BOOT_CLOCK,
    DEFECTS
};

static const char *const defect_names[DEFECTS] = {"crash",       "pause",       "isolated",  "deaf",      "mute",
                                                  "distant",     "narrow",      "full-disk", "slow-disk", "hung-disk",
                                                  "failed-disk", "full-memory", "clock",     "boot-clock"};

struct machine {
    struct node *node;
    struct probe probe;
    struct self_checks checks;
    bool is_bad;
    uint64_t failures; /* of its probe, a second ago */
    uint32_t failing_s;
};

struct machines {
    struct feature_run *run;
    struct timed_keys timed_keys;
    uint32_t count;
    struct machine of[SIM_NODES_MOST];
};

static void fail(struct machines *machines, const char *problem, const struct machine *machine) {
    char text[sizeof(machines->run->result->violation)];
    (void)snprintf(text, sizeof(text), "%s: node %u: %s", problem, machine->node->index, machine->probe.failure);
    feature_run_fail(machines->run, text);
}

/* ---- defects ---- */

static void break_links(struct node *node, enum defect defect, uint64_t delay_ns) {
    struct network *network = &node->cluster->network;
    for (uint32_t other = 0; other < node->cluster->node_count; other++) {
        network->cut[other][node->index] |= defect == DEFECT_ISOLATED || defect == DEFECT_DEAF;
        network->cut[node->index][other] |= defect == DEFECT_ISOLATED || defect == DEFECT_MUTE;
        if (defect == DEFECT_DISTANT) {
            network->slow_ns[node->index][other] = network->slow_ns[other][node->index] = delay_ns / 2;
        }
    }
}

static void break_clock(struct node *node, struct rng *rng, bool reboots) {
    const int64_t offset_ms = far_clock_offset_ms(rng);
    node_set_clock(node, rng_chance(rng, HALF) ? offset_ms : offset_ms % CLOCK_SKEW_LIMIT_MS, 0);
    if (reboots) {
        node_crash(node, 0);
        node_start(node);
    }
}

static void break_machine(struct feature_run *run, struct machine *machine, enum defect defect) {
    struct node *node = machine->node;
    const uint64_t scale = UINT64_C(1) << rng_below(&run->rng, 6);
    const uint64_t delay_ns = rng_between(&run->rng, 40, 80) * scale * NS_PER_MS;
    machine->is_bad = true;
    feature_run_describe(run, " %u:%s", node->index, defect_names[defect]);
    world_trace(&run->world, "node %u goes bad: %s, %llu ms", node->index, defect_names[defect],
                (unsigned long long)(delay_ns / NS_PER_MS));
    switch (defect) {
    case DEFECT_CRASH:
        node_crash(node, 0);
        break;
    case DEFECT_PAUSE:
        node_pause(node, true);
        break;
    case DEFECT_NARROW:
        node_set_bandwidth(node, (uint32_t)(delay_ns / NS_PER_MS / 16));
        break;
    case DEFECT_FULL_DISK:
        node_set_disk_full(node, true);
        break;
    case DEFECT_SLOW_DISK:
    case DEFECT_HUNG_DISK:
        node_set_disk_delay(node, defect == DEFECT_HUNG_DISK ? DISK_HANGS : delay_ns);
        break;
    case DEFECT_FAILED_DISK:
        node->fails_next_sync = true;
        break;
    case DEFECT_FULL_MEMORY:
        node_set_memory(node, true);
        break;
    case DEFECT_CLOCK:
    case DEFECT_BOOT_CLOCK:
        break_clock(node, &run->rng, defect == DEFECT_BOOT_CLOCK);
        break;
    default:
        break_links(node, defect, delay_ns);
    }
}

/* ---- the status ---- */

struct verdict {
    const struct machines *machines;
    bool is_critical;
    bool names_cause;
};

static bool is_address_of(const struct machine *machine, struct view address) {
    return view_equal(address, view_of_string(machine->node->addresses.client));
}

static void take_finding(void *context, const struct finding *finding) {
    struct verdict *verdict = context;
    const bool is_symptom = finding->kind == FINDING_REQUESTS_FAILING || finding->kind == FINDING_REQUESTS_SLOW ||
                            finding->kind == FINDING_OVERLOADED || finding_severity(finding->kind) == SEVERITY_NOTE;
    verdict->is_critical |= finding_severity(finding->kind) == SEVERITY_CRITICAL;
    for (const struct machine *machine = verdict->machines->of;
         machine < verdict->machines->of + verdict->machines->count; machine++) {
        verdict->names_cause |= !is_symptom && machine->is_bad &&
                                (is_address_of(machine, finding->member) || is_address_of(machine, finding->peer));
    }
}

static void check_status(struct machines *machines, struct machine *machine) {
    struct verdict verdict = {.machines = machines};
    machine->failing_s = machine->probe.failures > machine->failures ? machine->failing_s + 1 : 0;
    machine->failures = machine->probe.failures;
    if (machine->failing_s < FAILING_S || !machine->node->is_up) {
        return;
    }
    findings_each(machine->node->shards[0].shard, take_finding, &verdict);
    if (!verdict.is_critical) {
        fail(machines, "G33: requests keep failing, but no finding is critical", machine);
    } else if (!verdict.names_cause) {
        fail(machines, "G33: requests keep failing, but no finding names a bad machine", machine);
    }
}

static void pass_s(struct machines *machines, uint32_t seconds) {
    for (; seconds > 0 && !machines->run->world.failed; seconds--) {
        feature_run_pass_s(machines->run, 1);
        for (struct machine *machine = machines->of; machine < machines->of + machines->count; machine++) {
            self_checks_run(&machine->checks, machine->node);
            check_status(machines, machine);
        }
    }
}

/* ---- episodes ---- */

static void expect_service(struct machines *machines, struct instant from, uint32_t seconds) {
    for (uint32_t i = 0; i < machines->count; i++) {
        machines->of[i].probe.successes = 0;
    }
    pass_s(machines, seconds);
    for (const struct machine *machine = machines->of; machine < machines->of + machines->count; machine++) {
        if (!machine->is_bad && (machine->probe.failure_sent.ns >= from.ns || machine->probe.successes == 0)) {
            fail(machines, "G32: a healthy majority does not serve", machine);
        }
    }
}

static void set_clocks(struct machines *machines, int64_t offset_ms) {
    for (uint32_t i = 0; i < machines->count; i++) {
        node_set_clock(machines->of[i].node, offset_ms, machines->of[i].node->clock_drift_ppm);
    }
}

static void repair_all(struct machines *machines) {
    machines->timed_keys.steady_since.ns = 0;
    nemesis_heal(&machines->run->nemesis);
    set_clocks(machines, 0);
    for (uint32_t i = 0; i < machines->count; i++) {
        machines->of[i].is_bad = false;
        machines->of[i].failing_s = 0;
    }
    pass_s(machines, SETTLING_S);
}

/* The first table creates a keyspace, which fails while a member is reachable but cannot store it. */
static void await_table(struct machines *machines) {
    for (const struct machine *machine = machines->of; machine < machines->of + machines->count; machine++) {
        for (uint32_t waited_s = 0; waited_s < GRACE_S && !machine->probe.has_table; waited_s++) {
            pass_s(machines, 1);
        }
        if (!machine->probe.has_table) {
            fail(machines, "liveness: a healthy cluster does not create a table", machine);
        }
    }
}

static uint32_t wait_ms_max(enum defect defect) {
    const bool is_slow = defect == DEFECT_DEAF || defect == DEFECT_DISTANT || defect == DEFECT_NARROW ||
                         defect == DEFECT_SLOW_DISK || defect == DEFECT_HUNG_DISK;
    return defect == DEFECT_CRASH ? AFTER_CRASH_MS : is_slow ? BESIDE_SLOW_MACHINE_MS : AFTER_FAILURE_MS;
}

static void pass_some_ms(struct feature_run *run, uint64_t least_ms, uint64_t most_ms) {
    world_run(&run->world,
              instant_after_ns(run->world.now, rng_between(&run->rng, least_ms * NS_PER_MS, most_ms * NS_PER_MS)));
}

static const struct machine *find_impaired(const struct machines *machines) {
    for (const struct machine *machine = machines->of; machine < machines->of + machines->count; machine++) {
        const struct shard *shard = machine->node->shards[0].shard;
        if (machine->node->is_up && peer_is_impaired(shard, shard->self)) {
            return machine;
        }
    }
    return NULL;
}

/* G32 covers one impaired node, and a node that was slow stays impaired for up to five minutes after its repair. */
static void await_recovery(struct machines *machines) {
    for (uint32_t waited_s = 0; find_impaired(machines) != NULL && !machines->run->world.failed; waited_s++) {
        if (waited_s == RECOVERY_S_MAX) {
            fail(machines, "liveness: a repaired machine stays impaired", find_impaired(machines));
        }
        pass_s(machines, 1);
    }
}

/* The clients are busiest just before the fault, so that it meets writes in every state. */
static void break_and_repair_one(struct machines *machines, enum defect defect, uint32_t number) {
    struct feature_run *run = machines->run;
    struct machine *victim = &machines->of[rng_below(&run->rng, machines->count)];
    struct bystanders *bystanders = bystanders_start(run, victim->node, number);
    bystanders_set_think_ms(bystanders, BUSY_THINK_MS);
    pass_some_ms(run, 30, 80);
    run->cluster.has_one_fault_at_most = true;
    break_machine(run, victim, defect);
    bystanders_set_think_ms(bystanders, CALM_THINK_MS);
    pass_some_ms(run, 1, rng_chance(&run->rng, HALF) ? OUTAGE_MS_MAX : OUTAGE_MS_MAX / 16);
    repair_all(machines);
    bystanders_limit_waits(bystanders, wait_ms_max(defect));
    bystanders_finish(bystanders);
    run->cluster.has_one_fault_at_most = false;
    feature_run_fail(run, disk_loss_await_ready(&run->cluster));
    await_recovery(machines);
    pass_s(machines, SETTLING_S);
}

static bool is_relayed(const struct node *from, const struct node *to) {
    const struct shard *shard = from->shards[0].shard;
    struct member_index member;
    struct member_index relay;
    return ring_find_member(shard->ring, to->id, &member) && peer_find_relay(shard, member, &relay);
}

/* The sum grows with every connection that the layers above the links see. */
static uint64_t count_connections(const struct node *node) {
    uint64_t count = 0;
    for (uint32_t index = 0; index < node->shard_count; index++) {
        LIST_FOR_EACH (const struct lane, lane, all, &node->shards[index].shard->lanes) {
            count += lane->generation;
        }
    }
    return count;
}

static void heal_link(struct machines *machines, const struct machine *from, const struct machine *to) {
    const uint64_t connections = count_connections(from->node);
    repair_all(machines);
    for (uint32_t waited_s = 0; is_relayed(from->node, to->node) && !machines->run->world.failed; waited_s++) {
        if (waited_s == PATH_HOLD_MS_MAX / 1000) {
            fail(machines, "liveness: a link that has healed stays unused", from);
        }
        pass_s(machines, 1);
    }
    if (count_connections(from->node) != connections) {
        fail(machines, "G32: the return to a healed link has lost a connection", from);
    }
}

static void cut_and_heal_one_link(struct machines *machines) {
    struct feature_run *run = machines->run;
    const uint64_t first = rng_below(&run->rng, machines->count);
    const struct machine *from = &machines->of[first];
    const struct machine *to = &machines->of[(first + 1 + rng_below(&run->rng, machines->count - 1)) % machines->count];
    struct bystanders *bystanders = bystanders_start(run, NULL, OUTAGES);
    bystanders_set_think_ms(bystanders, BUSY_THINK_MS);
    pass_some_ms(run, 30, 80);
    run->cluster.has_one_fault_at_most = true;
    feature_run_describe(run, " %u-%u:cut", from->node->index, to->node->index);
    nemesis_cut_link(&run->nemesis, from->node, to->node);
    pass_some_ms(run, 10, 20);
    bystanders_set_think_ms(bystanders, CALM_THINK_MS);
    pass_some_ms(run, 1000, OUTAGE_MS_MAX);
    if (!is_relayed(from->node, to->node) || !is_relayed(to->node, from->node)) {
        fail(machines, "G32: no third node relays around a cut link", from);
    }
    bystanders_set_think_ms(bystanders, STEADY_THINK_MS);
    heal_link(machines, from, to);
    bystanders_limit_waits(bystanders, AFTER_FAILURE_MS);
    bystanders_finish(bystanders);
    run->cluster.has_one_fault_at_most = false;
}

/* The probes rest meanwhile, which saves most of the run's time. */
static void run_outages(struct machines *machines) {
    struct feature_run *run = machines->run;
    for (uint32_t i = 0; i < machines->count; i++) {
        probe_stop(&machines->of[i].probe);
    }
    for (uint32_t i = 0; i < OUTAGES && !run->world.failed; i++) {
        break_and_repair_one(machines, (enum defect)((i == 0 ? run->options->seed : rng_next(&run->rng)) % DEFECTS), i);
    }
    if (machines->count >= 3 && !run->world.failed) {
        cut_and_heal_one_link(machines);
    }
    for (uint32_t i = 0; i < machines->count; i++) {
        probe_start(&machines->of[i].probe, run, machines->of[i].node);
    }
}

static void break_one(struct machines *machines) {
    struct feature_run *run = machines->run;
    machines->timed_keys.steady_since = run->world.now;
    pass_s(machines, 1);
    break_machine(run, &machines->of[rng_below(&run->rng, machines->count)],
                  (enum defect)(run->options->seed % DEFECTS));
    expect_service(machines, machines->timed_keys.steady_since, GRACE_S + SERVING_S);
}

/* The first bad machine stays so. */
static void break_more(struct machines *machines) {
    struct feature_run *run = machines->run;
    machines->timed_keys.steady_since.ns = 0;
    for (struct machine *machine = machines->of; machine < machines->of + machines->count; machine++) {
        if (!machine->is_bad && rng_below(&run->rng, 3) != 0) {
            const uint64_t defect = rng_chance(&run->rng, HALF) ? run->options->seed : rng_next(&run->rng);
            break_machine(run, machine, (enum defect)(defect % DEFECTS));
        }
    }
    pass_s(machines, FAILING_S + SETTLING_S);
}

static void shift_all_clocks(struct machines *machines) {
    set_clocks(machines, far_clock_offset_ms(&machines->run->rng));
    pass_s(machines, GRACE_S - 2 * SETTLING_S);
    repair_all(machines);
    machines->timed_keys.steady_since = machines->run->world.now;
    expect_service(machines, machines->run->world.now, SERVING_S);
}

/* ---- phases of the run ---- */

static void configure(struct feature_run *run, void *state) {
    struct keyspace *eventual = feature_run_add_keyspace(run, VIEW(PROBE_EVENTUAL));
    eventual->primary_read_quorum = eventual->primary_write_quorum = 0;
    keyspace_make_linearizable(feature_run_add_keyspace(run, VIEW(PROBE_LINEARIZABLE)));
    run->cluster_options.deadline_ms = 1000;
    ((struct machines *)state)->run = run;
}

static void start(struct feature_run *run, void *state) {
    timed_keys_start(&((struct machines *)state)->timed_keys, run);
}

static void stop(struct feature_run *run, void *state) {
    (void)run;
    line_client_stop(&((struct machines *)state)->timed_keys.client);
}

static void run_episodes(struct feature_run *run, void *state) {
    struct machines *machines = state;
    feature_run_await_equal_replicas(run);
    feature_run_fail(run, disk_loss_await_ready(&run->cluster));
    for (struct node *node = run->cluster.nodes; node < run->cluster.nodes + run->cluster.node_count; node++) {
        if (node_takes_part(node)) {
            machines->of[machines->count].node = node;
            probe_start(&machines->of[machines->count++].probe, run, node);
        }
    }
    repair_all(machines);
    await_table(machines);
    run_outages(machines);
    start(run, state);
    break_one(machines);
    break_more(machines);
    repair_all(machines);
    shift_all_clocks(machines);
    stop(run, state);
    for (uint32_t i = 0; i < machines->count; i++) {
        probe_stop(&machines->of[i].probe);
    }
    feature_run_await_equal_replicas(run);
}

const struct feature bad_machines_feature = {
    .name = "bad-machines",
    .state_bytes = sizeof(struct machines),
    .phases = {[FEATURE_CONFIGURE] = configure,
               [FEATURE_START] = start,
               [FEATURE_STOP] = stop,
               [FEATURE_CHECK] = run_episodes},
};
