#include "sim/run.h"

#include "shared/shard_state.h"

#include "core/shard.h"
#include "replica/replica.h"
#include "sim/account.h"
#include "sim/ambush.h"
#include "sim/bank_check.h"
#include "sim/cache_run.h"
#include "sim/client.h"
#include "sim/convergence.h"
#include "sim/detection.h"
#include "sim/element_account.h"
#include "sim/element_check.h"
#include "sim/final.h"
#include "sim/guests.h"
#include "sim/isolation.h"
#include "sim/nemesis.h"
#include "sim/old_pages.h"
#include "sim/outage.h"
#include "sim/parts.h"
#include "sim/plan.h"
#include "sim/queues.h"
#include "sim/redo_check.h"
#include "sim/regions/region_run.h"
#include "sim/trace_line.h"
#include "sim/upgrades.h"
#include "types/collection.h"
#include "version/counter.h"
#include "version/object_codec.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

enum { CONVERGENCE_S = 30, MOVE_S = 60 };

struct run {
    struct run_plan plan;
    struct region_plan region_plan;
    struct region_run *regions; /* NULL without regions */
    struct world world;
    struct cluster cluster;
    struct history history;
    struct account account;
    struct element_account elements;
    struct nemesis nemesis;
    struct workload workload;
    struct isolation isolation;
    struct convergence convergence;
    struct guests guests;
    struct upgrades upgrades;
    struct bank bank;
    struct groups groups;
    struct ambush ambush;
    struct redo_check redo_check;
    struct rng rng;
    uint64_t second_rounds;
    uint64_t repairs;
    uint64_t reaped;  /* by reads */
    uint64_t hints;   /* writes that a fallback took for an owner */
    uint64_t version; /* of the membership log: the greatest that was adopted */
};

/* The first violation counts. */
__attribute__((format(printf, 2, 3))) static void report(struct run *run, const char *format, ...) {
    if (run->world.failed) {
        return;
    }
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(run->workload.violation, sizeof(run->workload.violation), format, arguments);
    va_end(arguments);
    run->world.failed = true;
}

static bool is_followed(const struct run *run, struct view key) {
    return key_has_causal_account(history_find_key(&run->history, key));
}

static bool has_durably(struct run *run, const struct node *node, struct view key, const struct object *object) {
    if (is_followed(run, key)) {
        return account_was_reaped(&run->account, key, object) || final_is_home(&run->cluster, node, key, object);
    }
    const struct object copy = final_durable_object(&run->cluster, node, key);
    return element_account_includes(&run->elements, key, &copy, object);
}

/* The node should hold the object durably. Returns true if it does, or if it has an excuse. */
static bool is_held_at(struct run *run, const struct node *node, const struct trace_record *record) {
    const uint64_t under_way_most_ns = 6 * NS_PER_S; /* it may have lost its disk while its answer was under way */
    if (account_is_flushed(&run->account, record->key, record->object) ||
        has_durably(run, node, record->key, record->object)) {
        return true;
    }
    struct instant now = run->world.now;
    struct instant since = {now.ns > under_way_most_ns ? now.ns - under_way_most_ns : 0};
    enum excuse excuse =
        excuse_between(history_find_key(&run->history, record->key), EXCUSE_BIT(LOST_DATA), since, now);
    return node == run->nemesis.victim && excuse_grant(&run->history, excuse, NULL);
}

/* G9: an owner that acknowledged a hint keeps it through a crash, or what followed it. */
static void check_is_home(struct run *run, const struct trace_record *record) {
    if (!is_held_at(run, &run->cluster.nodes[record->peer.value], record)) {
        report(run, "G9 key %.*s: a hint was taken for delivered that its owner would lose in a crash",
               (int)record->key.size, (const char *)record->key.data);
    }
}

/* Records that vanished from its disk went without a word. */
static void note_left(struct run *run, const struct node *node, uint32_t partition) {
    for (uint32_t index = 0; index < run->history.key_count; index++) {
        struct view key = view_of_string(run->history.keys[index].name);
        if (ring_partition_of_key(run->cluster.ring, key).value == partition) {
            account_left(&run->account, node->index, key);
        }
    }
}

/* G10: a former owner deletes its copy only when every owner has, durably, all that it has. */
static void check_let_go(struct run *run, const struct shard *shard, const struct trace_record *record) {
    struct ring *ring = ring_seen_from(run->cluster.ring, ring_home(shard->ring));
    struct partition partition = ring_partition_of_key(ring, record->key);
    const struct member_index *list = ring_preference(ring, partition);
    for (uint32_t place = 0; place < ring_replica_count(ring); place++) {
        if (!is_held_at(run, cluster_node_of_member(&run->cluster, list[place]), record)) {
            report(run, "G10 key %.*s: a former owner deletes what an owner has not", (int)record->key.size,
                   (const char *)record->key.data);
        }
    }
    ring_free(ring);
}

/* G10: from the moment that reads ask the new owners, these have what was acknowledged, W of them each value. After
 * a sloppy quorum some of the copies may still be hints. */
static void check_committed(struct run *run) {
    for (uint32_t index = 0; index < run->history.key_count; index++) {
        const struct key_record *key = &run->history.keys[index];
        struct view name = view_of_string(key->name);
        bool is_checked = key_has_causal_account(key) && key->is_solo && key->last_set != 0 &&
                          key->last_set != ID_UNKNOWN && !account_value_is_below(&run->account, name, key->last_set);
        /* A region is promised only the writes that it has acknowledged itself. */
        const bool has_one_region =
            __builtin_popcount(key->regions) <= 1 && (key->regions & ~cluster_serving_regions(&run->cluster)) == 0;
        if (!is_checked || !has_one_region) {
            continue;
        }
        struct durable_copies copies =
            final_durable_copies(&run->cluster, key->regions, &run->account, name, key->last_set);
        uint32_t kinds =
            EXCUSES_OF_SOLO_KEYS | (copies.owners + 1 == cluster_copies_min(&run->cluster) ? EXCUSE_BIT(LOST_DATA) : 0);
        enum excuse excuse = excuse_between(key, kinds, run->world.now, run->world.now);
        if (copies.owners < cluster_copies_min(&run->cluster) && !excuse_grant(&run->history, excuse, NULL)) {
            report(run, "G10 key %s: id %u is on %u of the owners that reads are to ask from now on, not %u", key->name,
                   key->last_set, copies.owners, cluster_copies_min(&run->cluster));
        }
    }
}

static void note_version(struct run *run) {
    uint64_t version = ring_version(run->cluster.ring);
    if (version > run->version && ring_phase(run->cluster.ring) == RING_COMMITTED) {
        check_committed(run);
    }
    run->version = version;
}

/* Only owners that are in sync count for a read. */
static bool reads_are_strict(const struct run *run) {
    const struct keyspace *keyspace = &run->cluster.keyspaces.keyspaces[0];
    return keyspace->primary_read_quorum >= keyspace->read_quorum;
}

/* With strict quorums a fallback's copy is only an extra one, and excuses nothing. */
static void note_sloppy(struct run *run, struct view key) {
    if (!reads_are_strict(run)) {
        excuse_open(history_find_key(&run->history, key), EXCUSE_SLOPPY_QUORUM, run->world.now);
    }
}

/* A fallback that read for owners out of reach keeps what it saw, and unless quorums are strict that counts for R. So
 * does the copy of an owner that misses a write while the partition moves, and is a fallback afterwards. */
static void note_fallback(struct run *run, const struct node *node, struct view key) {
    struct partition partition = ring_partition_of_key(run->cluster.ring, key);
    const struct shard *shard = node->shards[partition_shard(partition, node->shard_count)].shard;
    uint32_t other_owners;
    (void)ring_other_owners(shard->ring, partition, &other_owners);
    if (replica_family(shard, partition) == STORAGE_HINTS || other_owners > 0) {
        note_sloppy(run, key);
    }
}

/* G15: nobody else would take it. G21: another may hold the key since the node has said that it leaves. */
static void check_stamped(struct run *run, const struct shard *shard, const struct trace_record *record) {
    if (!object_is_whole(record->object)) {
        report(run, "G15 key %.*s: what is written has a value whose bytes are not those of its hash",
               (int)record->key.size, (const char *)record->key.data);
    }
    if (shard->is_leaving && history_find_key(&run->history, record->key)->part == PART_PAIR) {
        report(run, "G21 key %.*s: a node that leaves writes it for a transaction", (int)record->key.size,
               (const char *)record->key.data);
    }
}

static void note_stamps(struct run *run, const struct trace_record *record) {
    struct element_log *log = &history_find_key(&run->history, record->key)->log;
    uint64_t stamp_ms = hybrid_time_wall(object_greatest_time(record->object)).ms;
    log->latest_stamp_ms = stamp_ms > log->latest_stamp_ms ? stamp_ms : log->latest_stamp_ms;
    struct hybrid_time *latest = &run->account.latest;
    if (!is_followed(run, record->key) && record->object->context.greatest.value > latest->value) {
        *latest = record->object->context.greatest;
    }
}

/* Only one node's disk is ever damaged. If another node finds damage, its own code has caused it. */
static void check_undamaged(struct run *run, const struct node *node, const struct trace_record *record) {
    if (record->kind == TRACE_TREE_DIVERGED) {
        report(run, "G5: a hash tree kept up by writes is not the one built from the data");
    } else if (record->kind == TRACE_DAMAGED) {
        report(run, "G15 key %.*s: a node with a sound disk takes its copy for damaged", (int)record->key.size,
               (const char *)record->key.data);
    } else if (record->kind == TRACE_HINT_GONE && !final_hint_is_intact(&run->cluster, node, record->key)) {
        report(run, "G9 key %.*s: a hint has lost tree nodes", (int)record->key.size, (const char *)record->key.data);
    }
}

/* A node gives up a damaged range when it finds it, and with it any write that it has stored there since the fault. */
static void note_given_up(struct run *run, struct view key) {
    run->nemesis.last_loss = run->world.now;
    excuse_open(history_find_key(&run->history, key), EXCUSE_LOST_DATA, run->world.now);
}

static void check_redo(struct run *run, const char *problem) {
    if (problem != NULL) {
        report(run, "G21: %s", problem);
    }
}

static void watch(void *watcher, struct sim_shard *shard, const struct trace_record *record) {
    struct run *run = watcher;
    struct node *node = shard->node;
    if (world_traces(&run->world)) {
        trace_line(&run->world, node->index, record);
    }
    struct workload *workload = &run->workload;
    if (!detection_holds(&run->nemesis, node, record, workload->violation, sizeof(workload->violation))) {
        run->world.failed = true;
    }
    isolation_watch(&run->isolation, record);
    ambush_watch(&run->ambush, node, record);
    check_redo(run, redo_check_watch(&run->redo_check, record));
    if (shard->index == 0) {
        guests_watch(&run->guests, node, record);
    }
    run->second_rounds += record->kind == TRACE_SECOND_ROUND ? 1 : 0;
    if (record->kind == TRACE_HINTED) {
        note_sloppy(run, record->key);
        run->hints++;
    } else if (record->kind == TRACE_UNREAD) {
        history_find_key(&run->history, record->key)->unread = run->world.now;
        excuse_open(history_find_key(&run->history, record->key), EXCUSE_UNREAD, run->world.now);
    } else if (record->kind == TRACE_STORED) {
        note_fallback(run, node, record->key);
    } else if (record->kind == TRACE_STAMPED) {
        check_stamped(run, shard->shard, record);
    } else if (record->kind == TRACE_LEFT) {
        note_left(run, node, (uint32_t)record->dot.n);
    } else if (record->kind == TRACE_LET_GO) {
        check_let_go(run, shard->shard, record);
    } else if (record->kind == TRACE_MEMBERSHIP) {
        note_version(run);
    } else if (record->kind == TRACE_HINT_HOME) {
        check_is_home(run, record);
    } else if (node != run->nemesis.victim) {
        check_undamaged(run, node, record);
    } else if (record->kind == TRACE_DAMAGED) {
        note_given_up(run, record->key);
    }
    run->repairs += record->kind == TRACE_REPAIRED ? 1 : 0;
    if (record->kind == TRACE_REPAIRED || record->kind == TRACE_HINTED || record->kind == TRACE_HINT_HOME ||
        record->is_repair) {
        history_find_key(&run->history, record->key)->mended = run->world.now;
    }
    if (record->kind == TRACE_STORED || record->kind == TRACE_STAMPED || record->kind == TRACE_EXPIRY_SET) {
        note_stamps(run, record);
    }
    if (record->key.size > 0 && !is_followed(run, record->key)) {
        element_account_watch(&run->elements, node, record);
        return;
    }
    /* What a rolled-back store holds is nobody's business: all that counts is that nobody takes it. */
    bool is_on_trial = nemesis_tries(&run->nemesis, node);
    if (is_on_trial && record->kind != TRACE_STAMPED && record->kind != TRACE_REDO_MERGE &&
        record->kind != TRACE_DRAFTED) {
        return;
    }
    account_watch(&run->account, node->index, shard->index, node_wall(node), record);
}

static void watch_record(void *watcher, struct sim_shard *shard, const struct watched_record *record) {
    struct run *run = watcher;
    const struct node *node = shard->node;
    const struct view key = buffer_view(&record->key);
    struct copy copy = {0};
    if (is_followed(run, key)) {
        return;
    }
    if (buffer_size(&record->bytes) > 0) {
        bool is_valid =
            replica_copy_open(record->is_hint ? STORAGE_HINTS : STORAGE_OBJECTS, buffer_view(&record->bytes), &copy) &&
            object_decode(copy.record.object_bytes, &run->world.scratch, &copy.object);
        ENSURE(is_valid);
    }
    const enum record_trust trust = nemesis_tries(&run->nemesis, node) ? RECORD_RECALLED
                                    : node == run->nemesis.victim      ? RECORD_MAY_HAVE_LOST
                                                                       : RECORD_SOUND;
    element_account_record(&run->elements, node, record->is_hint, key, &copy.object, trust);
}

static bool was_just_mended(const struct run *run, const struct key_record *pair) {
    const uint64_t just_now_ns = 100 * NS_PER_MS;
    uint64_t first = pair->mended.ns;
    uint64_t second = run->history.keys[pair->twin].mended.ns;
    uint64_t last = first > second ? first : second;
    return last > 0 && last + just_now_ns > run->world.now.ns;
}

/* G21: what a transaction writes in one slot reaches each owner in one piece, so that a crash leaves all of it or
 * nothing. Later hints, reads and exchange bring it key by key; and an owner whose memory is short refuses what makes a
 * key larger.
 */
static void check_groups(struct run *run, const struct node *node, uint64_t just_begun_ns) {
    struct history *history = &run->history;
    bool was_short =
        node->memory_is_short || (node->relieved.ns > 0 && node->relieved.ns + NS_PER_S > run->world.now.ns);
    for (size_t index = history->count; index-- > 0;) {
        struct op_record *operation = &history->operations[index];
        const struct key_record *pair = &history->keys[operation->key];
        if (operation->start.ns + just_begun_ns < run->world.now.ns) {
            return;
        }
        if (operation->name != OP_PAIR_ADD || pair->is_apart ||
            !final_has_half(&run->cluster, &run->account, node, view_of_string(pair->name),
                            view_of_string(history->keys[pair->twin].name), operation->value_id)) {
            continue;
        }
        enum excuse excuse = EXCUSE_NONE;
        for (uint32_t at = 0; node == run->nemesis.victim && excuse == EXCUSE_NONE && at < operation->key_count; at++) {
            excuse = excuse_between(&history->keys[operation->keys[at]], EXCUSE_BIT(LOST_DATA), operation->start,
                                    run->world.now);
        }
        excuse = was_short || was_just_mended(run, pair) ? EXCUSE_KEY_BY_KEY : excuse;
        if (!excuse_grant(history, excuse, operation)) {
            report(run,
                   "G21 key %s: after a crash node %u would have id %u there, and not at the other counter of the pair",
                   pair->name, node->index, operation->value_id);
        }
    }
}

static void node_gone(void *self, struct node *node) {
    struct run *run = self;
    check_groups(run, node, 100 * NS_PER_MS);
    isolation_look_again(&run->isolation);
    account_forget_node(&run->account, node->index);
}

static void note_lost(struct run *run, struct key_record *key, bool may_be_believed) {
    excuse_open(key, EXCUSE_LOST_DATA, run->world.now);
    if (may_be_believed) {
        excuse_open(key, EXCUSE_STALE_REPLICA, run->world.now);
    }
}

static void node_wiped(void *self, struct node *node) {
    struct run *run = self;
    account_wipe_node(&run->account, node->index);
    /* Unless quorums are strict, what an uninformed owner has counts for R, be it old. And where R is 1, a node that
     * was put back to an old disk answers alone until it meets one that knows better. */
    bool may_be_believed = !reads_are_strict(run) || run->cluster.keyspaces.keyspaces[0].read_quorum == 1;
    for (uint32_t index = 0; index < run->history.key_count; index++) {
        note_lost(run, &run->history.keys[index], may_be_believed);
    }
}

static void record_lost(void *self, struct node *node, struct view name, enum record_loss loss) {
    struct run *run = self;
    struct key_record *key = history_find_key(&run->history, name);
    const bool is_forgotten = loss == LOST_SILENTLY;
    if (key_has_causal_account(key)) {
        account_lose_record(&run->account, node->index, name, is_forgotten);
    }
    /* That a record vanished is noticed by a scrub at the earliest: until then it is believed to be absent. Damage is
     * noticed, but where quorums are not strict, what an uninformed owner has counts for R, be it old. */
    note_lost(run, key, is_forgotten || !reads_are_strict(run));
    /* The record may have been the only copy of a write in doubt. The node's memory may still have it, and a read or
     * the next scrub may bring it back. */
    if (is_forgotten && node->is_up && (key->writes_pending > 0 || (key->windows.open & EXCUSE_BIT(IN_DOUBT)) != 0)) {
        history_note_landing(key, instant_after_ms(run->world.now, 2 * (uint64_t)SIM_SCRUB_PERIOD_MS));
    }
}

static void recall(void *self, struct node *node, bool is_hint, struct view key, const struct object *object) {
    struct run *run = self;
    if (is_hint) {
        note_sloppy(run, key); /* a crash may bring back a hint that had been deleted */
    }
    if (object->collection != NULL && node != run->nemesis.victim && !parts_survey(node, key, object).is_intact) {
        report(run, "G14 key %.*s: node %u starts with a header whose tree nodes it lacks", (int)key.size,
               (const char *)key.data, node->index);
    }
    if (is_followed(run, key)) {
        account_recall(&run->account, node->index, is_hint, key, object);
    } else {
        element_account_record(&run->elements, node, is_hint, key, object, RECORD_RECALLED);
    }
}

static void watch_summary(void *self, const struct node *node, const char *problem) {
    struct run *run = self;
    if (problem != NULL && node != run->nemesis.victim) {
        report(run, "G5: node %u %s", node->index, problem);
    }
}

static void node_back(void *self, struct node *node) {
    struct run *run = self;
    isolation_look_again(&run->isolation);
    element_account_forget_node(&run->elements, node);
    final_each_object(node, &run->world.scratch, recall, run);
}

/* Returns false if there is nothing to demand: a flush may have taken the value, or it has no id. */
static bool count_copies(struct run *run, const struct key_record *key, uint32_t value_id,
                         struct durable_copies *ret_copies) {
    struct view name = view_of_string(key->name);
    if (!key_has_causal_account(key)) {
        struct dot dot;
        const struct op_record *writer = &run->history.operations[run->history.writer_of[value_id]];
        if (!element_account_dot_of(&run->elements, key, writer, &dot)) {
            return false;
        }
        *ret_copies = final_durable_copies_of_dot(&run->cluster, key->regions, name, dot);
        return true;
    }
    *ret_copies = final_durable_copies(&run->cluster, key->regions, &run->account, name, value_id);
    return !account_value_is_below(&run->account, name, value_id);
}

/* G17: the only writer of a key replaces its own earlier SETs, also through a coordinator that has missed them. */
static void check_replaced(struct run *run, const struct key_record *key, uint32_t value_id) {
    const struct view name = view_of_string(key->name);
    struct op_record *set = &run->history.operations[run->history.writer_of[value_id]];
    for (uint32_t index = 0; index < run->cluster.node_count; index++) {
        const struct object copy = final_durable_object(&run->cluster, &run->cluster.nodes[index], name);
        const struct op_record *earlier = account_kept_beside(&run->account, name, value_id, &copy);
        if (earlier != NULL &&
            !excuse_grant(&run->history, excuse_between(key, EXCUSES_OF_SOLO_KEYS, earlier->start, set->end), set)) {
            report(run, "G17 key %s: node %u keeps id %u beside id %u, whose SET began later", key->name, index,
                   earlier->value_id, value_id);
        }
    }
}

/* G14: a write that was acknowledged is durable on W nodes, PW owners among them. */
static void acknowledged(void *self, const struct key_record *key, uint32_t value_id) {
    struct run *run = self;
    struct durable_copies copies;
    for (uint32_t index = 0; key->part == PART_PAIR && index < run->cluster.node_count; index++) {
        if (run->cluster.nodes[index].is_up) {
            check_groups(run, &run->cluster.nodes[index], 10 * NS_PER_MS);
        }
    }
    if (key->is_solo && key_has_causal_account(key)) {
        check_replaced(run, key, value_id);
    }
    if (!key->is_durable || !count_copies(run, key, value_id, &copies)) {
        return;
    }
    uint32_t least = cluster_copies_min(&run->cluster);
    uint32_t primary = run->cluster.keyspaces.keyspaces[0].primary_write_quorum;
    uint32_t owners_least = primary < least ? primary : least;
    if ((key->regions & ~cluster_serving_regions(&run->cluster)) != 0 &&
        ring_phase(run->cluster.ring) == RING_COMMITTED) {
        owners_least = 0; /* the replicas of a region that leaves are no longer in the latest ring */
    }
    /* One that had stored it may have lost its disk before the last answer came. */
    struct op_record *operation = &run->history.operations[run->history.writer_of[value_id]];
    bool lacks_one = copies.all + 1 >= least && copies.owners + 1 >= owners_least;
    enum excuse excuse = lacks_one && run->nemesis.last_loss.ns >= operation->start.ns ? EXCUSE_LOST_DATA : EXCUSE_NONE;
    if ((copies.all < least || copies.owners < owners_least) && !excuse_grant(&run->history, excuse, operation)) {
        report(run,
               "G14 key %s: id %u was acknowledged and would survive on %u nodes, %u of them owners, not %u and %u",
               key->name, value_id, copies.all, copies.owners, least, owners_least);
    }
}

static void flushed(void *self, const struct op_record *flush) {
    struct run *run = self;
    struct floors least = run->account.floor;
    for (uint32_t index = 0; index < run->cluster.node_count; index++) {
        const struct node *node = &run->cluster.nodes[index];
        for (uint32_t shard = 0; node->is_up && shard < node->shard_count; shard++) {
            struct floors floor = shard_flush_floor(node->shards[shard].shard);
            for (uint32_t database = 0; database < DATABASE_COUNT; database++) {
                bool is_less = floor.of[database].value < least.of[database].value;
                least.of[database] = is_less ? floor.of[database] : least.of[database];
            }
        }
    }
    account_flush_answered(&run->account, flush, &least);
}

static bool is_flushed(void *self, const struct key_record *key, uint32_t value_id, struct instant time) {
    struct run *run = self;
    const struct view name = view_of_string(key->name);
    return key_has_causal_account(key) ? account_value_is_flushed(&run->account, name, value_id, time)
                                       : element_account_is_flushed(&run->elements, key, value_id,
                                                                    account_answered_flush(&run->account, name, time));
}

static const char *problem_of_field(void *self, const struct op_record *read, uint32_t field, uint32_t id) {
    struct run *run = self;
    return element_account_judge_field(&run->elements, read, field, id);
}

/* ---- knobs ---- */

static void init_cluster(struct run *run, const struct run_options *options) {
    const struct run_plan *plan = &run->plan;
    struct keyspace_table keyspaces;
    plan_keyspaces(plan, &run->rng, &keyspaces);
    struct cluster_options cluster = {
        .node_count = options->node_count != 0 ? options->node_count : (uint32_t)rng_between(&run->rng, 3, 7),
        .spare_count = 3,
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
    cluster.slow_reads = cluster.slow_reads && plan->may_read_slowly;
    if (options->has_regions) {
        region_plan_cluster(&run->region_plan, options, &cluster, &keyspaces);
    }
    cluster_init(&run->cluster, &run->world, cluster, &keyspaces, rng_split(&run->rng));
    /* A node that has stored a collection part refuses older peers, so only runs without collections downgrade. */
    run->cluster.mixes_protocols = run->cluster.mixes_protocols && plan->hashes == HASHES_NONE &&
                                   !plan->has_transactions && plan->scenarios == 0 && !plan->has_upgrade &&
                                   !plan->has_bank && !plan->has_groups && !options->has_regions;
    run->cluster.has_users = plan->has_guests;
    run->cluster.reconfigures = options->reconfigures;
    run->cluster.watch = watch;
    run->cluster.watch_record = watch_record;
    run->cluster.watch_summary = watch_summary;
    run->cluster.watcher = run;
}

static void init_faults(struct run *run, const struct run_options *options) {
    nemesis_init(&run->nemesis, &run->world, &run->cluster, options->faults, rng_split(&run->rng));
    /* The idle scenario looks for writes at a node that missed the previous one, as in a network partition. */
    if (options->faults == 0 && (run->plan.scenarios & SCENARIO_BIT(IDLE)) != 0) {
        run->nemesis.enabled[FAULT_PARTITION] = true;
    }
    run->nemesis.interval_ns /= options->has_frequent_faults ? 8 : 1;
    run->nemesis.node_gone = node_gone;
    run->nemesis.node_back = node_back;
    run->nemesis.node_wiped = node_wiped;
    run->nemesis.record_lost = record_lost;
    run->nemesis.self = run;
    if (!run->region_plan.has_local_faults) {
        network_heal(&run->cluster.network);
        run->cluster.disk.slow_per_million = 0;
        run->cluster.disk.read_error_per_million = 0;
    }
}

static void init_workload(struct run *run, const struct run_options *options) {
    const struct run_plan *plan = &run->plan;
    struct workload *workload = &run->workload;
    /* Databases other than the first are not used while a member may speak a protocol without them. */
    plan_add_usual_keys(plan, &run->history, !run->cluster.mixes_protocols);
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
    if (run->history.key_count > usual_key_count) {
        isolation_init(&run->isolation, &run->cluster, &run->history);
    }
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
    workload->acknowledged = acknowledged;
    workload->flushed = flushed;
    workload->is_flushed = is_flushed;
    workload->problem_of_field = problem_of_field;
    workload->self = run;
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
        run->regions =
            region_run_new(&run->region_plan, &run->nemesis, &run->workload, &run->elements, &run->isolation);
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
    if (run->isolation.cluster != NULL) {
        isolation_release(&run->isolation);
    }
    guests_stop(&run->guests);
    guests_release(&run->guests);
    cluster_release(&run->cluster);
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
}

static void read_at_the_end(struct run *run, struct run_result *result, uint32_t node, uint32_t key, bool is_typed) {
    enum { TRIES = 3, FEW_REQUESTS = 16 };
    const struct key_record *record = &run->history.keys[key];
    bool has_type = record->collection != COLLECTION_NONE || record->part == PART_QUEUE;
    /* A node that takes a handful of requests at once may be busy with a conversion. */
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
    result->second_rounds = run->second_rounds;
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

/* After a conversion, the pages, the root's version vector and the root's mark are purged one after the other. Each
 * needs a round of the reaper, so the run goes on for as long as the rounds purge something. Conversions and purges
 * both need epochs, which wait for a clock that is far behind. */
static void wait_for_purging(struct run *run) {
    enum { ROUND_S = 15, ROUNDS_MAX = 6, CLOCK_WAIT_MS_MAX = 120000 };
    uint64_t let_go_before;
    uint32_t rounds = 0;
    uint64_t latest_ms = hybrid_time_wall(run->account.latest).ms;
    uint64_t slowest_ms = cluster_clocks(&run->cluster).slowest_ms;
    if (latest_ms > slowest_ms) {
        pass(run,
             (latest_ms - slowest_ms < CLOCK_WAIT_MS_MAX ? latest_ms - slowest_ms : CLOCK_WAIT_MS_MAX) * NS_PER_MS);
    }
    do {
        let_go_before = run->account.let_go;
        pass(run, ROUND_S * NS_PER_S);
    } while (run->account.let_go != let_go_before && ++rounds < ROUNDS_MAX);
}

/* Hints and exchange alone make replicas equal: reading then finds nothing to repair. */
static void converge(struct run *run, struct run_result *result) {
    if (run->world.failed) {
        return;
    }
    if (run->regions != NULL) {
        region_run_await_convergence(run->regions);
    } else {
        pass(run, CONVERGENCE_S * NS_PER_S);
    }
    if ((run->plan.scenarios & SCENARIO_BIT(PAGED)) != 0) {
        wait_for_purging(run);
    }
    check_keyspaces(run, result);
    if (!run->world.failed) {
        (void)guests_are_settled(&run->guests);
    }
    if (run->regions == NULL) {
        wait_for_words_under_way(run);
    }
    check_redo(run, redo_check_final(&run->cluster));
    final_check(&run->cluster, &run->history, &run->elements, result->violation, sizeof(result->violation));
    if (!run->world.failed) {
        account_check_pairs(&run->account);
    }
    uint64_t repairs_before = run->repairs;
    uint64_t let_go_before = run->account.let_go;
    size_t last_reads = run->history.count;
    read_everything(run, result);
    uint32_t id = 0;
    const char *what = run->world.failed ? NULL : queues_judge(&run->history, last_reads, &id);
    if (what != NULL) {
        report(run, "G22 id %u: %s", id, what);
    }
    if (!run->world.failed && run->plan.has_bank) {
        run->world.failed = !bank_check(&run->bank, &run->history, result->violation, sizeof(result->violation));
    }
    /* Owners let go one after the other: a read in between repairs what is going. */
    if (!run->world.failed && run->repairs != repairs_before && run->account.let_go == let_go_before) {
        fail(run, result, "G5: reads still repair after exchange made all replicas equal");
    }
}

void run_seed(const struct run_options *options, struct run_result *ret_result) {
    memset(ret_result, 0, sizeof(*ret_result));
#ifdef GRAMME_MUTANTS
    mutant_active = options->mutant;
#endif
    if (options->is_cache) {
        cache_run_seed(options, ret_result);
        return;
    }
    struct run *run = calloc(1, sizeof(*run));
    ENSURE(run != NULL);
    run_init(run, options);
    world_open_trace(&run->world, options->trace_path);
    if (cluster_copies_min(&run->cluster) == 1) {
        pass(run, NS_PER_MS); /* a sole owner is in sync from its first tick, and the core reads instant 0 as never */
    }
    if (run->plan.has_upgrade) {
        upgrades_start(&run->upgrades, &run->nemesis, &run->history, (struct instant){3 * NS_PER_S},
                       (struct instant){3 * NS_PER_S + options->time_ns * 3 / 4}, options->seed);
    }
    for (uint32_t index = 0; index < run->cluster.node_count; index++) {
        if (node_takes_part(&run->cluster.nodes[index])) {
            node_start(&run->cluster.nodes[index]);
        }
    }
    if ((run->plan.scenarios & SCENARIO_BIT(PAGED)) != 0) {
        old_pages_plant(&run->nemesis, &run->history, !options->is_quiet_network);
    }
    if (run->plan.has_guests) {
        guests_start(&run->guests);
    }
    pass(run, 3 * NS_PER_S);
    if (run->region_plan.has_local_faults) {
        nemesis_start(&run->nemesis);
    }
    if (run->region_plan.has_local_faults && run->plan.has_bank) {
        ambush_start(&run->ambush, &run->nemesis, &run->history, options->seed);
    }
    if (run->regions != NULL) {
        region_run_faults(run->regions, options->time_ns);
    } else {
        pass(run, options->time_ns);
    }
    if (!run->world.failed) {
        heal(run, ret_result);
    }
    converge(run, ret_result);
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
