#include "sim/regions/shipping_check.h"

#include "links/lane.h"
#include "regions/shipping.h"
#include "sim/checkers/account_state.h"
#include "sim/checkers/element_account_state.h"
#include "sim/checkers/final.h"
#include "sim/faults/recent_faults.h"
#include "sim/regions/region_state.h"

#include <stdio.h>

enum { ALL_REGIONS = (1 << SIM_REGIONS_MAX) - 1, RELAY_MS = 50 };

struct acknowledged_write {
    uint32_t operation;
    struct dot dot;   /* of an element */
    uint32_t sources; /* the regions that had it when it was acknowledged */
    uint32_t arrived;
    bool was_on_replica;
    bool is_excused;
};

static struct acknowledged_write *write_at(const struct region_run *run, size_t index) {
    return (struct acknowledged_write *)(void *)run->shipping.writes.data + index;
}

static size_t write_count(const struct region_run *run) {
    return buffer_size(&run->shipping.writes) / sizeof(struct acknowledged_write);
}

static struct op_record *operation_of(const struct region_run *run, const struct acknowledged_write *write) {
    return &run->history->operations[write->operation];
}

static struct key_record *key_of(const struct region_run *run, const struct acknowledged_write *write) {
    return &run->history->keys[operation_of(run, write)->key];
}

void shipping_check_release(struct shipping_check *check) {
    buffer_release(&check->writes);
}

static void violate(struct region_run *run, const struct acknowledged_write *write, uint32_t region, const char *what) {
    char text[200];
    snprintf(text, sizeof(text), "r%u %s", region, what);
    shipping_check_trace(run);
    account_report(run->elements->account, text, "regions", key_of(run, write)->name, write->dot,
                   operation_of(run, write)->value_id);
}

/* ---- disks ---- */

static struct durable_copies copies_in(struct region_run *run, const struct acknowledged_write *write,
                                       uint32_t regions) {
    const struct view name = view_of_string(key_of(run, write)->name);
    return write->dot.n != 0 ? final_durable_copies_of_dot(run->cluster, regions, name, write->dot)
                             : final_durable_copies(run->cluster, regions, run->elements->account, name,
                                                    operation_of(run, write)->value_id);
}

/* The account learns of a transaction's values when they are merged, which can be after the reply. */
static uint32_t prepared_copies(struct region_run *run, const struct acknowledged_write *write, uint32_t region) {
    const struct key_record *key = key_of(run, write);
    const struct prepared_delta *prepared = &key->prepared[region];
    if (prepared->time.value == 0 || prepared->at.ns < operation_of(run, write)->start.ns) {
        return 0;
    }
    return final_logged_copies(run->cluster, 1U << region, view_of_string(key->name), prepared->time).all;
}

/* A write that was flushed or purged leaves no trace on a disk. */
static bool is_traceless(struct region_run *run, const struct acknowledged_write *write) {
    const struct op_record *operation = operation_of(run, write);
    const struct view name = view_of_string(key_of(run, write)->name);
    struct dot dot;
    if (write->dot.n != 0) {
        return !element_account_dot_of(run->elements, key_of(run, write), operation, &dot);
    }
    const struct account_key *key = account_key_of(run->elements->account, name);
    for (size_t i = 0; i < key->count; i++) {
        if (key->stamps[i]->value_id == operation->value_id && key->stamps[i]->is_buried) {
            return true;
        }
    }
    return account_value_is_below(run->elements->account, name, operation->value_id);
}

static bool may_have_lost(const struct region_run *run, const struct acknowledged_write *write, uint32_t regions) {
    const struct node *victim = run->nemesis->victim;
    return victim != NULL && regions_have(regions, victim->region) &&
           excuse_between(key_of(run, write), EXCUSE_BIT(LOST_DATA), operation_of(run, write)->start,
                          run->world->now) != EXCUSE_NONE;
}

static bool has_copies(struct region_run *run, const struct acknowledged_write *write, uint32_t regions,
                       uint32_t wanted) {
    const uint32_t copies = copies_in(run, write, regions).all;
    return copies >= wanted || is_traceless(run, write) ||
           (copies + 1 == wanted && may_have_lost(run, write, regions) &&
            excuse_grant(run->history, EXCUSE_LOST_DATA, NULL));
}

/* ---- the reported lag ---- */

/* The shard says that the region has every write from before the result. */
static uint64_t shipped_until_ns(const struct node *node, const struct shard *shard, uint32_t to) {
    struct region region;
    if (!ring_find_region(shard->ring, sim_region_name(to), &region) ||
        ring_region_state(shard->ring, region) == REGION_EMPTY) {
        return 0;
    }
    const struct instant since = shipping_progress_to(shard, region).unshipped_since;
    return since.ns == 0 ? UINT64_MAX : node_world_time_of(node, since).ns;
}

static uint64_t reported_until_ns(const struct region_run *run, uint32_t sources, uint32_t to) {
    uint64_t until_ns = UINT64_MAX;
    for (const struct node *node = run->cluster->nodes; node < run->cluster->nodes + run->cluster->node_count; node++) {
        for (uint32_t i = 0;
             node->is_up && node->region != to && regions_have(sources, node->region) && i < node->shard_count; i++) {
            const uint64_t own_ns = shipped_until_ns(node, node->shards[i].shard, to);
            until_ns = own_ns < until_ns ? own_ns : until_ns;
        }
    }
    return until_ns;
}

static uint32_t count_down(const struct region_run *run, uint32_t regions) {
    uint32_t down = 0;
    for (const struct node *node = run->cluster->nodes; node < run->cluster->nodes + run->cluster->node_count; node++) {
        down += node_takes_part(node) && (!node->is_up || node_has_failed(node)) && regions_have(regions, node->region)
                    ? 1
                    : 0;
    }
    return down;
}

/* Whether a node still takes an incarnation of a neighbour for reachable that has ended. */
static bool is_failure_unnoticed(struct region_run *run, uint32_t regions, struct partition partition) {
    for (const struct node *node = run->cluster->nodes; node < run->cluster->nodes + run->cluster->node_count; node++) {
        const struct shard *shard = node->shards[partition_shard(partition, node->shard_count)].shard;
        for (uint16_t i = 0; node->is_up && regions_have(regions, node->region) && i < ring_member_count(shard->ring);
             i++) {
            const struct node *other =
                cluster_node_of(run->cluster, ring_member(shard->ring, (struct member_index){i})->id);
            if (other != node && other->region == node->region &&
                (!other->is_up || other->run != shard->peers[i].run) &&
                peer_still_answers(shard, (struct member_index){i}, partition)) {
                return faults_are_recent(run->cluster, run->history);
            }
        }
    }
    return false;
}

/* As cluster_copies_min(), for those regions. */
static uint32_t write_quorum_min(const struct region_run *run, uint32_t regions) {
    for (uint32_t region = 0; region < run->plan.count; region++) {
        if (regions_have(regions, region) && run->plan.layout.replicas[region] == 1) {
            return 1;
        }
    }
    return 2;
}

/* Running nodes cannot report a write while W nodes have failed, or before they have noticed a failure. */
static enum excuse excuse_for_lag(struct region_run *run, const struct acknowledged_write *write, uint32_t sources) {
    const bool has_lost = may_have_lost(run, write, sources);
    if (count_down(run, sources) + (has_lost ? 1 : 0) >= write_quorum_min(run, sources) ||
        is_failure_unnoticed(run, sources, (struct partition){key_of(run, write)->partition})) {
        return EXCUSE_LAG_UNKNOWN;
    }
    return has_lost && run->nemesis->fired[FAULT_FORGET] + run->nemesis->fired[FAULT_CORRUPT] > 0 ? EXCUSE_LOST_DATA
                                                                                                  : EXCUSE_NONE;
}

static void check_lag_to(struct region_run *run, uint32_t to) {
    uint64_t until_ns[ALL_REGIONS + 1];
    uint32_t known = 0;
    for (size_t i = run->shipping.first_open; i < write_count(run) && !run->world->failed; i++) {
        struct acknowledged_write *write = write_at(run, i);
        /* A region that leaves hands its writes off to any other. */
        const uint32_t sources = (write->sources & ~run->shipping.serving) != 0 ? ALL_REGIONS : write->sources;
        if (regions_have(write->arrived, to)) {
            continue;
        }
        until_ns[sources] = (known >> sources & 1) != 0 ? until_ns[sources] : reported_until_ns(run, sources, to);
        known |= 1U << sources;
        if (operation_of(run, write)->end.ns >= until_ns[sources]) {
            continue;
        }
        const enum excuse excuse = excuse_for_lag(run, write, sources);
        if (write->is_excused && excuse != EXCUSE_NONE) {
            continue;
        }
        if (has_copies(run, write, 1U << to, 1)) {
            write->arrived |= 1U << to;
        } else if (excuse_grant(run->history, excuse, NULL)) {
            write->is_excused = true;
        } else {
            violate(run, write, to, "lacks a write that is older than the reported lag");
        }
    }
}

static void note_safe(struct region_run *run, uint32_t from, uint32_t to) {
    struct instant *safe = &run->shipping.safe_until[from];
    const uint64_t until_ns = reported_until_ns(run, 1U << from, to);
    if (until_ns > safe->ns && from != to && count_down(run, 1U << from) == 0) {
        safe->ns = until_ns < run->world->now.ns ? until_ns : run->world->now.ns;
    }
}

/* A log without a majority cannot commit the entries that it has, so they count as unshipped. */
static bool may_lack_majority(const struct region_run *run) {
    for (uint32_t region = 0; region < run->plan.count; region++) {
        const uint32_t down = count_down(run, 1U << region);
        if (down > 0 && 2 * down >= run->plan.layout.replicas[region]) {
            return true;
        }
    }
    return false;
}

bool shipping_check_has_shipped(const struct region_run *run, struct instant until) {
    bool has_shipped = true;
    for (uint32_t to = 0; to < SIM_REGIONS_MAX; to++) {
        has_shipped = has_shipped &&
                      (!regions_have(run->shipping.serving, to) || reported_until_ns(run, ALL_REGIONS, to) > until.ns);
    }
    const bool is_unknown = count_down(run, ALL_REGIONS) >= cluster_copies_min(run->cluster) || may_lack_majority(run);
    return has_shipped || excuse_grant(run->history, is_unknown ? EXCUSE_BACKLOG_STUCK : EXCUSE_NONE, NULL);
}

void shipping_check_trace(const struct region_run *run) {
    for (const struct node *node = run->cluster->nodes; node < run->cluster->nodes + run->cluster->node_count; node++) {
        for (uint32_t i = 0; node->is_up && i < node->shard_count * run->plan.count; i++) {
            const uint64_t until_ns =
                shipped_until_ns(node, node->shards[i / run->plan.count].shard, i % run->plan.count);
            if (until_ns != UINT64_MAX) {
                world_trace(run->world, "node %u has shipped to r%u until %.6f", node->index, i % run->plan.count,
                            (double)until_ns / 1e9);
            }
        }
    }
}

/* ---- a new region ---- */

/* A write that only fallback nodes had can follow later, as it does in its own region. */
static void check_filled(struct region_run *run, uint32_t region) {
    const uint32_t replicas = run->plan.layout.replicas[region];
    for (size_t i = 0; i < write_count(run) && !run->world->failed; i++) {
        const struct acknowledged_write *write = write_at(run, i);
        if (write->was_on_replica && operation_of(run, write)->end.ns < run->shipping.fill_began.ns &&
            !has_copies(run, write, 1U << region, replicas)) {
            violate(run, write, region, "begins to serve, but a replica lacks a write from before its fill");
        }
    }
    run->shipping.first_open = 0;
}

/* ---- atomic batches ---- */

static void check_batch(struct region_run *run, const struct acknowledged_write *write) {
    struct op_record *operation = operation_of(run, write);
    const struct key_record *first = key_of(run, write);
    const struct key_record *second = &run->history->keys[first->twin];
    for (const struct node *node = run->cluster->nodes; node < run->cluster->nodes + run->cluster->node_count; node++) {
        if (regions_have(write->sources, node->region) ||
            !final_has_half(run->cluster, run->elements->account, node, view_of_string(first->name),
                            view_of_string(second->name), operation->value_id)) {
            continue;
        }
        const bool was_repaired = first->mended.ns >= operation->start.ns || second->mended.ns >= operation->start.ns ||
                                  operation->may_be_from_record || ring_phase(run->cluster->ring) != RING_REST;
        const enum excuse loss =
            node == run->nemesis->victim ? excuse_during(run->history, operation, EXCUSE_BIT(LOST_DATA)) : EXCUSE_NONE;
        const bool has_just_lost = node == run->nemesis->victim && run->nemesis->last_loss.ns >= operation->start.ns;
        if (!is_traceless(run, write) && !excuse_grant(run->history,
                                                       was_repaired    ? EXCUSE_KEY_BY_KEY
                                                       : has_just_lost ? EXCUSE_LOST_DATA
                                                                       : loss,
                                                       operation)) {
            violate(run, write, node->region, "has a replica with half of an atomic batch");
        }
    }
}

static void check_batches(struct region_run *run) {
    for (size_t *next = &run->shipping.next_batch; *next < write_count(run); ++*next) {
        const struct acknowledged_write *write = write_at(run, *next);
        if (instant_after_ms(operation_of(run, write)->end, RELAY_MS).ns + run->plan.delay_ns > run->world->now.ns) {
            return;
        }
        if (operation_of(run, write)->name == OP_PAIR_ADD && !key_of(run, write)->is_apart) {
            check_batch(run, write);
        }
    }
}

/* ---- events ---- */

void shipping_check_tick(struct region_run *run) {
    struct shipping_check *check = &run->shipping;
    const uint32_t served = check->serving;
    check->serving = cluster_serving_regions(run->cluster) & ~run->changes.lost;
    check->fill_began = ring_phase(run->cluster->ring) == RING_GATHERING ? run->world->now : check->fill_began;
    for (uint32_t to = 0; to < SIM_REGIONS_MAX; to++) {
        if (!regions_have(check->serving, to)) {
            continue;
        }
        if (!regions_have(served, to)) {
            check_filled(run, to);
        }
        check_lag_to(run, to);
        for (uint32_t from = 0; (run->changes.pending & REGION_FAULT_BIT(LOSE)) != 0 && from < SIM_REGIONS_MAX;
             from++) {
            note_safe(run, from, to);
        }
    }
    while (check->first_open < write_count(run) && (check->serving & ~write_at(run, check->first_open)->arrived) == 0) {
        check->first_open++;
    }
    check_batches(run);
}

static void check_all_regions(struct region_run *run, const struct acknowledged_write *write) {
    /* Until the change is over, the coordinator may not know that a new region serves. */
    const uint32_t known =
        ring_phase(run->cluster->ring) == RING_REST ? ALL_REGIONS : (1U << run->plan.layout.founders) - 1;
    const uint32_t regions = cluster_serving_regions(run->cluster) & ~run->changes.lost & known;
    for (uint32_t region = 0; region < SIM_REGIONS_MAX; region++) {
        if (!regions_have(regions, region)) {
            continue;
        }
        const uint32_t wanted = write_quorum_min(run, 1U << region);
        if (prepared_copies(run, write, region) < wanted && !has_copies(run, write, 1U << region, wanted)) {
            violate(run, write, region, "has too few copies of a write that was acknowledged with all-regions");
        }
    }
    operation_of(run, write)->has_left_region = __builtin_popcount(regions) > 1;
}

/* The reply to WAIT is W - 1, plus the copies outside the region that coordinated each write. */
static void check_wait(struct region_run *run, const struct client *client, int64_t reply) {
    const uint32_t replicas = ring_replica_count(client->session.node->shards[0].shard->ring);
    const uint32_t quorum = run->cluster->keyspaces.keyspaces[0].write_quorum;
    const int64_t remote =
        reply + 1 - (quorum < replicas || ring_phase(run->cluster->ring) != RING_REST ? quorum : replicas);
    if (remote <= 0 || run->changes.lost != 0) {
        return;
    }
    for (size_t i = 0; i < write_count(run); i++) {
        const struct acknowledged_write *write = write_at(run, i);
        const uint32_t others = __builtin_popcount(write->sources) == 1 ? ALL_REGIONS & ~write->sources : ALL_REGIONS;
        if (write->operation >= client->first_operation && operation_of(run, write)->client == client->index &&
            !has_copies(run, write, others, (uint32_t)remote) &&
            !excuse_grant(run->history, may_have_lost(run, write, write->sources) ? EXCUSE_LOST_DATA : EXCUSE_NONE,
                          NULL)) {
            violate(run, write, client->session.node->region, "has answered WAIT with more remote copies than exist");
        }
    }
    for (size_t i = client->first_operation; i < run->history->count; i++) {
        run->history->operations[i].has_left_region |= run->history->operations[i].client == client->index;
    }
}

static void add_write(struct region_run *run, uint32_t operation) {
    struct acknowledged_write write = {.operation = operation};
    const struct key_record *key = key_of(run, &write);
    if (!key_has_causal_account(key) &&
        !element_account_dot_of(run->elements, key, operation_of(run, &write), &write.dot)) {
        return;
    }
    for (uint32_t region = 0; region < run->plan.count; region++) {
        const struct durable_copies copies = copies_in(run, &write, 1U << region);
        write.sources |= copies.all > 0 || prepared_copies(run, &write, region) > 0 ? 1U << region : 0;
        write.was_on_replica = write.was_on_replica || copies.owners >= cluster_copies_min(run->cluster);
    }
    write.arrived = write.sources;
    if (key->awaits_all_regions) {
        check_all_regions(run, &write);
    }
    buffer_append_view(&run->shipping.writes, view_of(&write, sizeof(write)));
}

void shipping_check_on_answer(struct region_run *run, struct client *client, const struct resp_reply *reply) {
    const struct op_record *operation = &run->history->operations[client->operation];
    if (operation->outcome == OP_OK && operation->name == OP_WAIT) {
        check_wait(run, client, reply->integer);
    }
    if (operation->outcome == OP_OK && operation->value_id != 0 && run->history->keys[operation->key].is_durable) {
        add_write(run, (uint32_t)client->operation);
    }
}

static void put_in_doubt(struct region_run *run, struct op_record *operation) {
    struct history *history = run->history;
    operation->outcome = OP_IN_DOUBT;
    if (operation->name == OP_ADD || operation->name == OP_PAIR_ADD) {
        uint64_t *added = &history->keys[operation->key].added;
        *added -= operation->value_id < *added ? operation->value_id : *added;
    }
    for (uint32_t i = 0; i < operation->key_count; i++) {
        history_note_doubt(&history->keys[operation->keys[i]], operation->start, run->world->now);
    }
    (void)excuse_grant(history, EXCUSE_REGION_LOST, operation);
}

/* A write that removes elements can arrive in part: its value is stored, and its removals wait for a catch-up. */
static bool has_survived_whole(struct region_run *run, const struct acknowledged_write *write) {
    const struct view name = view_of_string(key_of(run, write)->name);
    uint32_t partial = 0;
    for (const struct node *node = run->cluster->nodes; node < run->cluster->nodes + run->cluster->node_count; node++) {
        const struct object object = final_durable_object(run->cluster, node, name);
        partial += contents_of_header(&object, &run->world->scratch).partial.count > 0 ? 1 : 0;
    }
    return copies_in(run, write, ALL_REGIONS).all > partial;
}

void shipping_check_region_lost(struct region_run *run, uint32_t region) {
    struct history *history = run->history;
    for (size_t i = 0; i < write_count(run); i++) {
        struct op_record *operation = operation_of(run, write_at(run, i));
        operation->has_left_region |= operation->key_count == 1 && has_survived_whole(run, write_at(run, i));
    }
    for (struct op_record *operation = history->operations; operation < history->operations + history->count;
         operation++) {
        /* The client's node has the redo record of a commit that is not over. */
        const bool was_there = regions_have(operation->regions, region) ||
                               (operation->outcome != OP_OK && run->cluster->nodes[operation->node].region == region);
        const bool is_safe = operation->outcome == OP_OK &&
                             (operation->has_left_region || operation->end.ns < run->shipping.safe_until[region].ns);
        operation->is_in_lost_region = operation_writes_its_keys(operation->name) && was_there && !is_safe;
        if (operation->is_in_lost_region && operation->outcome == OP_OK) {
            put_in_doubt(run, operation);
        }
    }
    /* No node reports a lag for what one survivor has and another lacks. */
    for (size_t i = 0; i < write_count(run); i++) {
        write_at(run, i)->arrived |= regions_have(write_at(run, i)->sources, region) ? ALL_REGIONS : 0;
    }
}
