#include "sim/run.h"

#include "shared/shard_state.h"

#include "core/shard.h"
#include "sim/checkers/element_check.h"
#include "sim/features/feature_run.h"
#include "sim/checkers/final.h"
#include "sim/faults/outage.h"
#include "sim/faults/planned_work.h"
#include "sim/faults/recent_faults.h"
#include "sim/regions/disk_loss.h"
#include "sim/play/play.h"
#include "sim/checkers/queues.h"
#include "sim/run_watch.h"
#include "types/collection.h"

#include <stdio.h>
#include <stdlib.h>

enum { CONVERGENCE_S = 30, MOVE_S = 60 };

/* ---- knobs ---- */

static void init_cluster(struct run *run, const struct run_options *options) {
    const struct run_plan *plan = &run->plan;
    struct keyspace_table keyspaces;
    plan_keyspaces(plan, &run->rng, &keyspaces);
    struct cluster_options cluster = {
        .node_count = options->node_count != 0 ? options->node_count : (uint32_t)rng_between(&run->rng, 3, 7),
        .spare_count = 3,
        .ordering = options->ordering,
        .shard_count = options->shard_count != 0 ? options->shard_count : (uint32_t)rng_between(&run->rng, 1, 3),
        .replica_count = plan->replica_count,
        .partition_count = rng_chance(&run->rng, 500000) ? 16 : 64,
        .deadline_ms = 350, /* what moves may take eight of them: a client waits a little longer */
        .buffer_bytes = rng_chance(&run->rng, 500000) ? 0 : 4096,
        .exchange_period_ms = (uint32_t)rng_between(&run->rng, 1000, 12000),
        .outline_bytes = rng_chance(&run->rng, 500000) ? 1 : 4096,
        .scan_records = (uint32_t)rng_between(&run->rng, 1, 4),
        .max_requests = rng_chance(&run->rng, 200000) ? (uint32_t)rng_between(&run->rng, 2, 6) : 4096,
        .slow_reads = rng_chance(&run->rng, 500000),
    };
    plan_trees(plan, &cluster);
    cluster.cpu_slowdown = options->has_peaks ? PEAKS_SLOWDOWN : 0;
    cluster.slow_reads = cluster.slow_reads && plan->may_read_slowly;
    if (options->has_regions) {
        region_plan_cluster(&run->region_plan, options, &cluster, &keyspaces);
    }
    cluster_init(&run->cluster, &run->world, cluster, &keyspaces, rng_split(&run->rng));
    /* Only the simplest runs change protocols at every start. The others have their turn with --upgrade. */
    run->cluster.mixes_protocols = run->cluster.mixes_protocols && !options->has_planned_work &&
                                   plan->hashes == HASHES_NONE && !plan->has_transactions && plan->scenarios == 0 &&
                                   !plan->has_upgrade && !plan->has_bank && !plan->has_groups && !options->has_regions;
    run->cluster.reconfigures = options->reconfigures;
    run_watch_cluster(run);
}

static void init_faults(struct run *run, const struct run_options *options) {
    nemesis_init(&run->nemesis, &run->world, &run->cluster, options->faults, rng_split(&run->rng));
    /* The idle scenario looks for writes at a node that missed the previous one, as in a network partition. */
    if (options->faults == 0 && (run->plan.scenarios & SCENARIO_BIT(IDLE)) != 0) {
        run->nemesis.enabled[FAULT_PARTITION] = true;
    }
    if (options->faults == 0 && !options->is_basic) {
        nemesis_draw_machine_faults(&run->nemesis);
    }
    run->cluster.trusts_own_clocks = plan_trusts_own_clocks(options);
    if (plan_has_wandering_load(options)) {
        wandering_load_start(&run->wandering_load, &run->cluster, options->seed);
    }
    run->nemesis.interval_ns /= options->has_frequent_faults ? 8 : 1;
    run_watch_faults(run);
    if (!run->region_plan.has_local_faults) {
        network_heal(&run->cluster.network);
        run->cluster.disk.slow_per_million = 0;
        run->cluster.disk.read_error_per_million = 0;
    }
}

static void init_workload(struct run *run, const struct run_options *options) {
    const struct run_plan *plan = &run->plan;
    struct workload *workload = &run->workload;
    plan_add_usual_keys(plan, &run->history);
    uint32_t usual_key_count = run->history.key_count;
    plan_add_transacted_keys(plan, &run->history);
    uint32_t first_scenario_key = run->history.key_count;
    scenarios_add_keys(&run->history, plan->scenarios);
    uint32_t scenario_keys_end = run->history.key_count;
    if (plan->has_bank) {
        bank_init(&run->bank, &run->history);
    }
    if (plan->has_groups) {
        groups_init(&run->groups, &run->history);
    }
    history_index_keys(&run->history);
    for (struct key_record *key = run->history.keys; key < run->history.keys + run->history.key_count; key++) {
        key->partition = ring_partition_of_key(run->cluster.ring, view_of_string(key->name)).value;
    }
    element_account_init(&run->elements, &run->account, &run->cluster);
    convergence_init(&run->convergence, &run->cluster, &run->history, &run->account);
    const uint32_t clients[CLIENT_ROLES] = {[CLIENT_USUAL] = options->client_count,
                                            [CLIENT_TRANSACTING] = plan->has_transactions ? TRANSACTING_CLIENTS : 0,
                                            [CLIENT_OF_SCENARIOS] = plan->scenarios != 0 ? SCENARIO_CLIENTS : 0,
                                            [CLIENT_OF_BANK] = plan->has_bank ? BANK_CLIENTS : 0,
                                            [CLIENT_OF_GROUPS] = plan->has_groups ? GROUP_CLIENTS : 0};
    uint64_t think_ns = NS_PER_S * options->client_count / (options->operations_per_s + 1) + 1;
    workload_init(workload, &run->world, &run->cluster, &run->history, clients, think_ns, &run->rng);
    workload->usual_key_count = usual_key_count;
    workload->first_scenario_key = first_scenario_key;
    workload->scenario_keys_end = scenario_keys_end;
    workload->bank = &run->bank;
    workload->groups = &run->groups;
    workload->has_all_commands = plan->has_all_commands;
    run_watch_workload(run);
    workload->keyspace_per_million = rng_chance(&run->rng, 250000) ? 1000 : 0;
    workload->keyspace_per_million += plan->changes_keyspaces ? 2000 : 0;
    workload->flush_per_million =
        rng_chance(&run->rng, 250000) || options->has_frequent_flushes ? plan->flush_per_million : 0;
    workload->large_per_million = rng_chance(&run->rng, 300000) ? 2000 : 0;
}

static void run_init(struct run *run, const struct run_options *options) {
    run->plan = plan_draw(options);
    run->region_plan = region_plan_draw(options, &run->plan);
    world_init(&run->world);
    rng_init(&run->rng, options->seed);
    history_init(&run->history);
    account_init(&run->account, &run->world, &run->history);
    init_cluster(run, options);
    init_faults(run, options);
    redo_check_init(&run->redo_check, &run->nemesis, &run->history);
    guests_init(&run->guests, &run->world, &run->cluster, &run->nemesis, options->seed);
    run->guests.history = &run->history;
    init_workload(run, options);
    if (options->has_regions) {
        run->regions = region_run_new(&run->region_plan, &run->nemesis, &run->workload, &run->elements);
    }
}

static void run_release(struct run *run) {
    workload_stop(&run->workload);
    ambush_stop(&run->ambush);
    region_run_free(run->regions);
    nemesis_release(&run->nemesis);
    bank_release(&run->bank);
    groups_release(&run->groups);
    redo_check_release(&run->redo_check);
    convergence_release(&run->convergence);
    guests_stop(&run->guests);
    guests_release(&run->guests);
    cluster_release(&run->cluster);
    peaks_release(&run->peaks);
    workload_release(&run->workload);
    element_account_release(&run->elements);
    account_release(&run->account);
    history_release(&run->history);
    world_release(&run->world);
}

/* ---- phases ---- */

static void pass(struct run *run, uint64_t ns) {
    world_run(&run->world, (struct instant){run->world.now.ns + ns});
}

static void fail(struct run *run, struct run_result *result, const char *why) {
    run->world.failed = true;
    if (result->violation[0] == 0) {
        snprintf(result->violation, sizeof(result->violation), "%s", why);
    }
}

static bool all_are_ready(const struct run *run) {
    bool are_ready = true;
    for (uint32_t index = 0; index < run->cluster.node_count; index++) {
        const struct node *node = &run->cluster.nodes[index];
        are_ready = are_ready && (!node_takes_part(node) || node_is_ready(node));
    }
    return are_ready;
}

/* Every shard knows where every other node is. */
static bool all_are_where_they_are_known(const struct run *run) {
    const struct cluster *cluster = &run->cluster;
    bool are_known = true;
    for (uint32_t at = 0; at < cluster->node_count * cluster->node_count * SIM_SHARDS_MOST; at++) {
        const struct node *node = &cluster->nodes[at / SIM_SHARDS_MOST / cluster->node_count];
        const struct node *other = &cluster->nodes[at / SIM_SHARDS_MOST % cluster->node_count];
        uint32_t shard = at % SIM_SHARDS_MOST;
        struct member_index member;
        bool is_asked = node_takes_part(node) && node_takes_part(other) && node->is_up && shard < node->shard_count;
        if (is_asked && ring_find_member(node->shards[shard].shard->ring, other->id, &member)) {
            const char *known = shard_peer_address(node->shards[shard].shard, member);
            are_known = are_known && strcmp(known, other->addresses.peer) == 0;
        }
    }
    return are_known;
}

/* A run with regions has many nodes, so it waits no longer than it must. */
static void await_recovery(struct run *run, uint32_t seconds_max) {
    for (uint32_t waited = 0; waited < seconds_max; waited++) {
        if (!workload_is_idle(&run->workload) || !all_are_ready(run) || !all_are_where_they_are_known(run) ||
            run->nemesis.awaits_verdict) {
            pass(run, NS_PER_S);
        }
    }
}

/* Liveness: everything is mended, so within bounded time every node serves and every operation is over. */
static void heal(struct run *run, struct run_result *result) {
    ambush_stop(&run->ambush);
    nemesis_heal(&run->nemesis);
    guests_heal(&run->guests);
    run->workload.is_quiet = true;
    pass(run, (run->regions != NULL && !run->plan.has_guests ? 1 : 10) * NS_PER_S);
    if (run->regions != NULL) {
        region_run_await_shipping(run->regions); /* while the clients go on */
    }
    workload_stop(&run->workload);
    guests_stop(&run->guests);
    if (run->regions != NULL) {
        await_recovery(run, 14);
    } else {
        pass(run, 5 * NS_PER_S);
    }
    for (uint32_t waited = 0; !steward_is_done(&run->nemesis.steward) && waited < MOVE_S * 10; waited++) {
        pass(run, 100 * NS_PER_MS);
    }
    if (!run->world.failed && !steward_is_done(&run->nemesis.steward)) {
        steward_tell(&run->nemesis.steward);
        fail(run, result, "liveness: a change of the members is not over though everything healed");
    }
    for (uint32_t waited = 0; !all_are_ready(run) && waited < 20; waited++) {
        pass(run, 100 * NS_PER_MS); /* a clock that took over a later time waits for its bound */
    }
    if (!all_are_ready(run)) {
        steward_tell(&run->nemesis.steward);
        fail(run, result, "liveness: a node is not ready ten seconds after everything healed");
    }
    if (!run->world.failed && !all_are_where_they_are_known(run)) {
        fail(run, result, "liveness: where a node is now is not known to all ten seconds after everything healed");
    }
    if (!run->world.failed && !workload_is_idle(&run->workload)) {
        fail(run, result, "G19: an operation is not over five seconds after its deadline");
    }
    for (uint32_t key = 0; !run->world.failed && key < run->history.key_count; key++) {
        /* A pending write would keep the key's excuses open until the end of the run. */
        ENSURE(run->history.keys[key].writes_pending == 0);
    }
}

static void read_at_the_end(struct run *run, struct run_result *result, uint32_t node, uint32_t key, bool is_typed) {
    enum { TRIES = 3, FEW_REQUESTS = 16 };
    const struct key_record *record = &run->history.keys[key];
    bool has_type = record->collection != COLLECTION_NONE || record->part == PART_QUEUE;
    /* A node that takes a handful of requests at once may be busy with background work. */
    uint32_t tries = run->cluster.options.max_requests < FEW_REQUESTS ? TRIES : 1;
    size_t index = workload_insist(&run->workload, node, key, is_typed ? key_read_operation(record) : OP_READ, tries);
    const struct op_record *read = &run->history.operations[index];
    /* GRAMME.GET reads a hash or a list, and then says that it is none of its own. What is a string now has no fields
     * to tell. */
    bool may_fail = has_type && (!is_typed || record->is_mixed);
    if (!run->world.failed && read->outcome != OP_OK && !may_fail) {
        fail(run, result, "liveness: a read at R=N fails though everything healed");
    }
    if (!run->world.failed && read->name == OP_COLLECTION_READ) {
        element_account_check_read(&run->elements, read);
    } else if (!run->world.failed && !has_type) {
        account_check_count(&run->account, read);
    }
}

/* Every key is read from two nodes: at R=N, which repairs it, and a collection also by the command of its type. */
static void read_everything(struct run *run, struct run_result *result) {
    for (uint32_t key = 0; !run->world.failed && key < run->history.key_count; key++) {
        const struct key_record *record = &run->history.keys[key];
        for (uint32_t time = 0; !run->world.failed && time < 2; time++) {
            uint32_t node = (key + time) % run->cluster.node_count;
            while (!node_takes_part(&run->cluster.nodes[node])) {
                node = (node + 1) % run->cluster.node_count;
            }
            bool has_type = record->collection != COLLECTION_NONE || record->part == PART_QUEUE;
            bool is_always_typed =
                record->part == PART_SCENARIO || record->part == PART_ACCOUNT || record->part == PART_GROUP_STREAM;
            read_at_the_end(run, result, node, key, (time == 1 && has_type) || is_always_typed);
        }
    }
    pass(run, 2 * NS_PER_S);
}

static void collect(struct run *run, const struct run_options *options, struct run_result *result) {
    (void)options;
    if (run->guests.violation[0] != 0) {
        snprintf(result->violation, sizeof(result->violation), "%s", run->guests.violation);
    } else if (run->workload.violation[0] != 0) {
        snprintf(result->violation, sizeof(result->violation), "%s", run->workload.violation);
    } else if (run->account.has_violation) {
        snprintf(result->violation, sizeof(result->violation), "%s", run->account.violation);
    }
    const struct op_record *breach = run->world.failed ? NULL : isolation_find_breach(&run->history);
    if (breach != NULL) {
        snprintf(result->violation, sizeof(result->violation), "G21 key %s, %s by client %u at %.6f s: %s",
                 run->history.keys[breach->key].name, operation_text(&run->history, breach), breach->client,
                 (double)breach->end.ns / 1e9, breach->suspect);
        run->world.failed = true;
    }
    if (!run->world.failed && !element_check(&run->history, result->violation, sizeof(result->violation))) {
        run->world.failed = true;
    }
    result->excuses = excuse_counts_of(&run->history);
    result->stamps = run->account.stamps;
    result->hints = run->hints;
    plan_describe(&run->plan, result->plan, sizeof(result->plan));
    region_plan_describe(&run->region_plan, result->plan, sizeof(result->plan));
    for (int name = 0; name < OP_NAMES; name++) {
        result->ok += run->history.outcomes[name][OP_OK];
        result->failed += run->history.outcomes[name][OP_FAILED];
        result->in_doubt += run->history.outcomes[name][OP_IN_DOUBT];
    }
    run_collect_totals(&run->nemesis, result);
}

void run_collect_totals(const struct nemesis *nemesis, struct run_result *result) {
    result->passed = !nemesis->world->failed;
    result->trace_hash = nemesis->world->trace_hash;
    result->simulated_ns = nemesis->world->now.ns;
    result->events = nemesis->world->event_count;
    result->deliveries = nemesis->cluster->network.deliveries;
    result->nodes = nemesis->cluster->node_count;
    result->shards = nemesis->cluster->options.shard_count;
    result->operations = result->ok + result->failed + result->in_doubt;
    size_t used = 0;
    for (int fault = 0; fault < FAULT_CLASSES; fault++) {
        result->has_fault[fault] = nemesis->enabled[fault];
        result->strikes[fault] = fault == FAULT_MEMBERS ? nemesis->steward.changed : nemesis->fired[fault];
        if (nemesis->enabled[fault] && used < sizeof(result->faults)) {
            used += (size_t)snprintf(result->faults + used, sizeof(result->faults) - used, " %s",
                                     fault_text((enum fault_class)fault));
        }
    }
}

/* All go by one table of keyspaces, which has every change that was answered. */
static void check_keyspaces(struct run *run, struct run_result *result) {
    const struct node *some = cluster_node_of_member(&run->cluster, ring_nth_by_id(run->cluster.ring, 0));
    const struct keyspace_table *first = shard_keyspaces(some->shards[0].shard);
    for (uint32_t index = 0; index < run->cluster.node_count; index++) {
        const struct node *node = &run->cluster.nodes[index];
        for (uint32_t shard = 0; node_takes_part(node) && shard < node->shard_count; shard++) {
            const struct keyspace_table *table = shard_keyspaces(node->shards[shard].shard);
            bool is_same = table->version == first->version &&
                           digest_equal(keyspace_table_digest(table), keyspace_table_digest(first));
            if (!run->world.failed && !is_same) {
                fail(run, result, "nodes go by different tables of keyspaces");
            }
        }
    }
    if (!run->world.failed && first->version < run->history.outcomes[OP_KEYSPACE][OP_OK]) {
        fail(run, result, "a change of the keyspaces that was answered is gone");
    }
}

/* What is reaped or pruned goes at one owner after the other: that is no difference. */
static void wait_for_words_under_way(struct run *run) {
    uint64_t let_go_before;
    uint32_t waited = 0;
    do {
        let_go_before = run->account.let_go;
        pass(run, 50 * NS_PER_MS);
        waited++;
    } while (run->account.let_go != let_go_before && waited < 20);
}

/* Hints and exchange alone make replicas equal: reading then finds nothing to repair. */
static void converge(struct run *run, struct run_result *result) {
    if (run->world.failed) {
        return;
    }
    workload_end_watches(&run->workload);
    if (run->regions != NULL) {
        region_run_await_convergence(run->regions);
    } else {
        pass(run, CONVERGENCE_S * NS_PER_S);
    }
    check_keyspaces(run, result);
    if (!run->world.failed) {
        (void)guests_are_settled(&run->guests);
    }
    if (run->regions == NULL) {
        wait_for_words_under_way(run);
    }
    run_check_redo(run, redo_check_final(&run->cluster));
    final_check(&run->cluster, &run->history, &run->elements, result->violation, sizeof(result->violation));
    if (!run->world.failed) {
        account_check_pairs(&run->account);
    }
    run->has_converged = true;
    uint64_t repairs_before = run->repairs;
    uint64_t let_go_before = run->account.let_go;
    size_t last_reads = run->history.count;
    read_everything(run, result);
    uint32_t id = 0;
    const char *what = run->world.failed ? NULL : queues_judge(&run->history, last_reads, &id);
    if (what != NULL) {
        run_report(run, "G22 id %u: %s", id, what);
    }
    if (!run->world.failed && run->plan.has_bank) {
        run->world.failed = !bank_check(&run->bank, &run->history, result->violation, sizeof(result->violation));
    }
    run_check_repairs(run, repairs_before, let_go_before);
}

static void pass_main_phase(struct run *run, const struct run_options *options, struct run_result *result) {
    if (options->has_peaks) {
        peaks_start(&run->peaks, &run->cluster, options->seed, false);
    }
    if (run->regions != NULL) {
        region_run_faults(run->regions, options->time_ns);
    } else if (options->has_planned_work) {
        pass(run, FAULT_RECOVERY_MS * NS_PER_MS); /* until the first start excuses nothing */
        const char *violation = planned_work_run(&run->nemesis, options->time_ns, false);
        if (violation != NULL) {
            fail(run, result, violation);
        }
    } else {
        pass(run, options->time_ns);
    }
    if (options->has_peaks) {
        peaks_stop(&run->peaks);
    }
}

static void run_workloads(const struct run_options *options, struct run_result *ret_result) {
    struct run *run = calloc(1, sizeof(*run));
    ENSURE(run != NULL);
    run_init(run, options);
    world_open_trace(&run->world, options->trace_path);
    if (cluster_copies_min(&run->cluster) == 1) {
        pass(run, NS_PER_MS); /* a sole owner is in sync from its first tick, and the core reads instant 0 as never */
    }
    if (run->plan.has_upgrade) {
        upgrades_prepare(&run->cluster);
    }
    for (uint32_t index = 0; index < run->cluster.node_count; index++) {
        if (node_takes_part(&run->cluster.nodes[index])) {
            node_start(&run->cluster.nodes[index]);
        }
    }
    if (run->plan.has_guests) {
        guests_start(&run->guests);
    }
    pass(run, 3 * NS_PER_S);
    if (run->plan.has_upgrade) {
        upgrades_start(&run->upgrades, &run->nemesis, options->time_ns, options->seed);
    }
    if (run->region_plan.has_local_faults) {
        nemesis_start(&run->nemesis);
    }
    if (run->region_plan.has_local_faults && run->plan.has_bank) {
        ambush_start(&run->ambush, &run->nemesis, &run->history, options->seed);
    }
    bank_backups_start(run, options);
    pass_main_phase(run, options, ret_result);
    bank_backups_wind_down(run);
    if (!run->world.failed) {
        heal(run, ret_result);
    }
    bank_backups_stop(run);
    converge(run, ret_result);
    if (!run->world.failed && run->regions != NULL && disk_loss_run(run->regions)) {
        converge(run, ret_result);
    }
    if (!run->world.failed && run->plan.has_groups) {
        groups_drain(&run->workload);
    }
    if (!run->world.failed && run->plan.has_outage) {
        outage_run(&run->workload, &run->nemesis, options->seed);
        if (run->regions != NULL) {
            region_run_await_shipping(run->regions);
        }
    }
    collect(run, options, ret_result);
    world_close_trace(&run->world);
    run_release(run);
    free(run);
}

void run_seed(const struct run_options *options, struct run_result *ret_result) {
    memset(ret_result, 0, sizeof(*ret_result));
#ifdef GRAMME_MUTANTS
    mutant_active = options->mutant;
#endif
    const struct run_options drawn = options->is_combined ? plan_combine(options) : *options;
    if (drawn.scenario_path != NULL) {
        play_run(&drawn, ret_result);
    } else if (run_has_features(&drawn)) {
        feature_run_seed(&drawn, ret_result);
    } else {
        run_workloads(&drawn, ret_result);
    }
}
