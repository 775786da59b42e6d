#include "sim/checkers/convergence.h"

#include "members/membership/roster.h"
#include "sim/checkers/final.h"
#include "sim/checkers/stored_logs.h"
#include "sim/faults/recent_faults.h"
#include "sim/checkers/redo_check.h"
#include "sim/clients/solo.h"
#include "replica/parking.h"
#include "replica/replica_answers.h"
#include "shared/shard_state.h"

enum { LOOK_MS = 250 };

/* A paused node, or a message that waits behind a network partition, can hold a write for any length of time. So can a
 * redo record that no disk shows. */
static bool is_stalled(const struct cluster *cluster) {
    bool is_stalled = instant_after_ms(cluster->network.last_wait, LOOK_MS).ns >= cluster->world->now.ns;
    for (uint32_t index = 0; index < cluster->node_count; index++) {
        is_stalled = is_stalled || (cluster->nodes[index].is_up && cluster->nodes[index].is_paused);
    }
    return is_stalled || redo_may_be_unseen(cluster);
}

static void extend_landing_time(struct key_record *key, struct instant now) {
    if (key->may_land_until.ns >= now.ns) {
        history_note_landing(key, instant_after_ms(now, LANDING_MS));
    }
}

/* A write in doubt may be replayed for as long as a disk has its redo record. */
static void note_recorded(void *self, struct view name) {
    const struct convergence *convergence = self;
    extend_landing_time(history_find_key(convergence->history, name), convergence->cluster->world->now);
}

/* A replica keeps a write in memory for as long as its disk takes to read the key, which can hang. */
static void note_parked_puts(struct convergence *convergence, const struct node *node) {
    for (uint32_t at = 0; node->is_up && at < node->shard_count; at++) {
        struct map_cursor cursor = {0};
        for (struct map_node *each; (each = map_each(&node->shards[at].shard->parking->parked, &cursor)) != NULL;) {
            LIST_FOR_EACH (struct parked, parked, link, &CONTAINER_OF(each, struct key_queue, node)->parked) {
                if (parked->receive == replica_on_parked_put &&
                    history_find_key(convergence->history, blob_view(&parked->key)) != NULL) {
                    note_recorded(convergence, blob_view(&parked->key));
                }
            }
        }
    }
}

static void extend_landing_times(struct convergence *convergence) {
    struct cluster *cluster = convergence->cluster;
    if (!is_stalled(cluster)) {
        redo_each_key(cluster, note_recorded, convergence);
        for (const struct node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
            if (node->disk_delay_ns != 0 || instant_after_ms(node->repaired, LOOK_MS).ns > cluster->world->now.ns) {
                note_parked_puts(convergence, node);
            }
        }
        return;
    }
    for (uint32_t index = 0; index < convergence->history->key_count; index++) {
        extend_landing_time(&convergence->history->keys[index], cluster->world->now);
    }
}

/* Equal disks prove nothing about a key while a node serves a write of it that its hung disk has not stored. A
 * failed store also serves the writes that its disk has refused. Unless one is in doubt, other disks show it. */
static void forget_repaired_disks(struct convergence *convergence) {
    const struct cluster *cluster = convergence->cluster;
    uint32_t stalled = 0;
    uint32_t failed = 0;
    for (const struct node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        const bool was_just_repaired = instant_after_ms(node->repaired, LOOK_MS).ns > cluster->world->now.ns;
        stalled |= node->is_up && (node->disk_delay_ns != 0 || was_just_repaired) ? 1U << node->index : 0;
        failed |= node->is_up && node_has_failed(node) ? 1U << node->index : 0;
    }
    for (uint32_t index = 0; index < convergence->history->key_count; index++) {
        struct key_record *key = &convergence->history->keys[index];
        const bool may_be_in_doubt = key->writes_pending > 0 || (key->windows.open & EXCUSE_BIT(IN_DOUBT)) != 0;
        key->stalled_disks &= stalled | (may_be_in_doubt ? failed : 0);
    }
}

static bool members_are_at_rest(const struct cluster *cluster) {
    bool are_at_rest = ring_phase(cluster->ring) == RING_REST;
    for (uint32_t index = 0; index < cluster->node_count; index++) {
        const struct node *node = &cluster->nodes[index];
        for (uint32_t at = 0; node->is_up && at < node->shard_count; at++) {
            are_at_rest = are_at_rest && roster_version(node->shards[at].shard) == ring_version(cluster->ring);
        }
    }
    return are_at_rest;
}

static bool flush_is_over(const struct convergence *convergence, struct view name) {
    const struct cluster *cluster = convergence->cluster;
    uint64_t latest = floors_of_key(&convergence->account->floor, name).value;
    bool is_over = convergence->history->flushes_pending == 0;
    for (uint32_t index = 0; index < cluster->node_count; index++) {
        const struct node *node = &cluster->nodes[index];
        is_over = is_over && (node->is_up || !node_takes_part(node));
        for (uint32_t at = 0; node->is_up && at < node->shard_count; at++) {
            struct floors floors = node->shards[at].shard->floor.of;
            is_over = is_over && floors_of_key(&floors, name).value == latest;
        }
    }
    return is_over;
}

/* Nothing that is under way can change the key any more. */
static bool is_quiet(const struct convergence *convergence, const struct key_record *key) {
    bool is_flushing = (key->windows.open & EXCUSE_BIT(FLUSH)) != 0;
    return key->writes_pending == 0 && key->stalled_disks == 0 &&
           key->may_land_until.ns < convergence->cluster->world->now.ns &&
           (!is_flushing || flush_is_over(convergence, view_of_string(key->name))) &&
           !stored_logs_write_key(convergence->cluster, view_of_string(key->name));
}

/* The two counters of a pair converge together; any other key is its own partner. */
static uint32_t partner_of(const struct history *history, uint32_t key) {
    return history->keys[key].part == PART_PAIR ? history->keys[key].twin : key;
}

static struct object agreed_object(struct convergence *convergence, const struct key_record *key) {
    return final_contents_of(convergence->cluster, convergence->account, key).object;
}

static void restart_expectations(struct convergence *convergence, uint32_t index, uint32_t closed) {
    struct key_record *key = &convergence->history->keys[index];
    if (key->is_solo && (closed & EXCUSES_OF_SOLO_KEYS) != 0) {
        const struct contents contents = final_contents_of(convergence->cluster, convergence->account, key);
        const struct hybrid_time floor = floors_of_key(&convergence->account->floor, view_of_string(key->name));
        if (!solo_adopt(key, &contents, floor, &convergence->cluster->world->scratch)) {
            excuse_open(key, EXCUSE_TYPE_CONFLICT, convergence->cluster->world->now);
        }
    }
    if (key->is_counter && (closed & EXCUSE_BIT(FLUSH)) != 0) {
        struct object object = agreed_object(convergence, key);
        key->added = account_sum_of(&object);
    }
    if (key->part == PART_PAIR && index < key->twin) {
        struct object first = agreed_object(convergence, key);
        struct object second = agreed_object(convergence, &convergence->history->keys[key->twin]);
        account_adopt_pair(convergence->account, index, &first, &second);
        key->added = account_sum_of(&second) < key->added ? account_sum_of(&second) : key->added;
    }
}

/* A key can converge during a read, which can then still miss the next write of another region. */
static uint32_t regions_still_reading(const struct history *history, const struct key_record *key) {
    uint32_t regions = 0;
    for (size_t index = 0; key->recent_regions != 0 && index < history->count; index++) {
        const struct op_record *operation = &history->operations[index];
        if (operation->outcome == OP_PENDING && operation_only_reads(operation->name) &&
            operation_is_on(history, operation, key)) {
            regions |= operation->regions;
        }
    }
    return regions;
}

static void close_windows(struct convergence *convergence) {
    struct history *history = convergence->history;
    struct world *world = convergence->cluster->world;
    bool *has_converged = ARENA_ARRAY(&world->scratch, bool, history->key_count);
    bool has_candidates = false;
    for (uint32_t index = 0; index < history->key_count; index++) {
        const struct key_record *key = &history->keys[index];
        uint32_t open = key->windows.open | history->keys[partner_of(history, index)].windows.open;
        has_converged[index] =
            (open != 0 || (key->recent_regions | history->keys[partner_of(history, index)].recent_regions) != 0) &&
            is_quiet(convergence, key);
        has_candidates = has_candidates || has_converged[index];
    }
    if (!has_candidates) {
        return;
    }
    final_keep_agreed(convergence->cluster, history, has_converged);
    for (uint32_t index = 0; index < history->key_count; index++) {
        if (has_converged[index] && has_converged[partner_of(history, index)]) {
            struct key_record *key = &history->keys[index];
            uint32_t closed = key->windows.open;
            world_trace(world, "the replicas of %s have converged", key->name);
            excuse_close(key, closed, world->now);
            key->recent_regions &= regions_still_reading(history, key);
            key->writing_regions = 0;
            restart_expectations(convergence, index, closed);
        }
    }
}

static void look(struct world *world, struct world_event *event) {
    struct convergence *convergence = CONTAINER_OF(event, struct convergence, look);
    extend_landing_times(convergence);
    forget_repaired_disks(convergence);
    if (members_are_at_rest(convergence->cluster)) {
        close_windows(convergence);
    }
    silences_record(convergence->cluster, convergence->history);
    world_schedule(world, event, LOOK_MS * NS_PER_MS);
}

void convergence_init(struct convergence *convergence, struct cluster *cluster, struct history *history,
                      struct account *account) {
    *convergence =
        (struct convergence){.cluster = cluster, .history = history, .account = account, .look.happen = look};
    world_schedule(cluster->world, &convergence->look, LOOK_MS * NS_PER_MS);
}

void convergence_release(struct convergence *convergence) {
    world_cancel(convergence->cluster->world, &convergence->look);
}
