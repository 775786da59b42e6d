#include "sim/run_watch.h"

#include "base/numbers.h"
#include "shared/shard_state.h"

#include "core/shard.h"
#include "replica/replica.h"
#include "sim/checkers/detection.h"
#include "sim/checkers/final.h"
#include "sim/checkers/parts.h"
#include "sim/faults/recent_faults.h"
#include "sim/world/trace_line.h"
#include "types/collection.h"
#include "version/counter.h"
#include "version/freed.h"
#include "version/object_codec.h"
#include "wire/operation.h"

#include <stdarg.h>
#include <stdio.h>

void run_report(struct run *run, const char *format, ...) {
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
        run_report(run, "G9 key %.*s: a hint was taken for delivered that its owner would lose in a crash",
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

static bool records_expiry(struct run *run, const struct object *object) {
    struct orset_header header;
    return object != NULL && object->collection != NULL &&
           orset_header_decode(object->collection->bytes, &run->world.scratch, &header) &&
           registers_passed(&header.state.registers).ms != 0;
}

/* A read that finds a collection's TTL due records that, so the next read may find a replica that lacks the record. */
static void count_repair(struct run *run, const struct trace_record *record) {
    if (record->kind == TRACE_REPAIRED) {
        const bool is_late = history_find_key(&run->history, record->key)->has_late_expiry;
        run->repairs += excuse_grant(&run->history, is_late ? EXCUSE_LATE_EXPIRY : EXCUSE_NONE, NULL) ? 0 : 1;
    } else if (record->kind == TRACE_STORED && run->has_converged && records_expiry(run, record->object)) {
        history_find_key(&run->history, record->key)->has_late_expiry = true;
    }
}

/* Replicas purge one after the other, and a read in between repairs what is being purged. */
void run_check_repairs(struct run *run, uint64_t repairs_before, uint64_t purges_before) {
    const enum excuse excuse = run->account.let_go != purges_before ? EXCUSE_PURGE_UNDER_WAY : EXCUSE_NONE;
    if (run->repairs != repairs_before && !excuse_grant(&run->history, excuse, NULL)) {
        run_report(run, "G5: reads still repair after exchange made all replicas equal");
    }
}

/* G10: a former owner deletes its copy only when every owner has, durably, all that it has. */
static void check_let_go(struct run *run, const struct shard *shard, const struct trace_record *record) {
    struct ring *ring = ring_seen_from(run->cluster.ring, ring_home(shard->ring));
    struct partition partition = ring_partition_of_key(ring, record->key);
    const struct member_index *list = ring_preference(ring, partition);
    for (uint32_t place = 0; place < ring_replica_count(ring); place++) {
        if (!is_held_at(run, cluster_node_of_member(&run->cluster, list[place]), record)) {
            run_report(run, "G10 key %.*s: a former owner deletes what an owner has not", (int)record->key.size,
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
            run_report(run, "G10 key %s: id %u is on %u of the owners that reads are to ask from now on, not %u",
                       key->name, key->last_set, copies.owners, cluster_copies_min(&run->cluster));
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

/* A node may find damage long after the fault, and then cannot answer for a while. */
static bool replica_may_fail(struct run *run) {
    return run->nemesis.last_loss.ns != 0 || faults_are_recent(&run->cluster, &run->history);
}

static void note_unread(struct run *run, struct key_record *key) {
    if (replica_may_fail(run)) {
        key->unread = run->world.now;
        excuse_open(key, EXCUSE_UNREAD, run->world.now);
    }
}

/* Strict quorums overlap, so they excuse nothing. */
static void note_sloppy(struct run *run, struct view name) {
    struct key_record *key = history_find_key(&run->history, name);
    if (key != NULL && !reads_are_strict(run) && replica_may_fail(run)) {
        excuse_open(key, EXCUSE_SLOPPY_QUORUM, run->world.now);
    }
}

/* A hint counts towards W even while there is a leader, and a read of one replica does not ask that leader. */
static void note_hint(struct run *run, struct view name) {
    run->hints++;
    if (run->plan.reads_one) {
        note_sloppy(run, name);
    }
}

/* G15: nobody else would take it. */
static void check_stamped(struct run *run, const struct trace_record *record) {
    if (!object_is_whole(record->object)) {
        run_report(run, "G15 key %.*s: what is written has a value whose bytes are not those of its hash",
                   (int)record->key.size, (const char *)record->key.data);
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
        run_report(run, "G5: a hash tree kept up by writes is not the one built from the data");
    } else if (record->kind == TRACE_DAMAGED) {
        run_report(run, "G15 key %.*s: a node with a sound disk takes its copy for damaged", (int)record->key.size,
                   (const char *)record->key.data);
    } else if (record->kind == TRACE_HINT_GONE && !final_hint_is_intact(&run->cluster, node, record->key)) {
        run_report(run, "G9 key %.*s: a hint has lost tree nodes", (int)record->key.size,
                   (const char *)record->key.data);
    }
}

/* A node gives up a damaged range when it finds it, and with it any write that it has stored there since the fault. */
static void note_given_up(struct run *run, struct view key) {
    run->nemesis.last_loss = run->world.now;
    excuse_open(history_find_key(&run->history, key), EXCUSE_LOST_DATA, run->world.now);
}

void run_check_redo(struct run *run, const char *problem) {
    if (problem != NULL) {
        run_report(run, "G21: %s", problem);
    }
}

/* G1: a value loses its bytes only after it has expired, by a margin that covers the skew of the clocks. */
static void check_freed(struct run *run, const struct trace_record *record) {
    for (uint32_t i = 0; record->kind == TRACE_STORED && record->object != NULL && i < record->object->value_count;
         i++) {
        const struct value *value = &record->object->values[i];
        if (!value_is_freed(value)) {
            continue;
        }
        run->fastest_clock_ms = max_u64(run->fastest_clock_ms, corrected_clocks(&run->cluster).fastest_ms);
        if (value->expiry.at.ms + CLOCK_SKEW_LIMIT_MS > run->fastest_clock_ms) {
            run_report(run, "G1 key %.*s: a value was freed that has not expired", (int)record->key.size,
                       (const char *)record->key.data);
        }
    }
}

/* Returns the latest operation that is still pending and began before `later`, which may be NULL; or NULL. */
static struct op_record *earlier_pending(struct run *run, struct op_record *later) {
    enum { OPERATION_MS_MAX = 10 * 1000 };
    struct history *history = &run->history;
    for (size_t i = later != NULL ? (size_t)(later - history->operations) : history->count; i > 0; i--) {
        struct op_record *operation = &history->operations[i - 1];
        if (instant_after_ms(operation->start, OPERATION_MS_MAX).ns < run->world.now.ns) {
            return NULL;
        }
        if (operation->outcome == OP_PENDING) {
            return operation;
        }
    }
    return NULL;
}

/* A commit whose batch has failed is finished from its record, key by key. */
static void note_merged(struct run *run, const struct key_record *key) {
    struct history *history = &run->history;
    if (key == NULL || key->part != PART_PAIR || key->is_apart || !faults_are_recent(&run->cluster, history)) {
        return;
    }
    for (struct op_record *operation = NULL; (operation = earlier_pending(run, operation)) != NULL;) {
        operation->may_be_from_record |= operation->key == key->twin || &history->keys[operation->key] == key;
    }
}

/* A transaction that commits outside the log is not isolated during a fault, whatever its quorums are. */
static void note_outside_log(struct run *run, struct view name) {
    const struct key_record *key = history_find_key(&run->history, name);
    if (key == NULL || key->part == PART_NONE || !faults_are_recent(&run->cluster, &run->history)) {
        return;
    }
    for (struct op_record *operation = NULL; (operation = earlier_pending(run, operation)) != NULL;) {
        operation->is_outside_log |= operation_is_on(&run->history, operation, key);
    }
}

static void note_prepared(struct run *run, const struct node *node, const struct trace_record *record) {
    struct key_record *key = history_find_key(&run->history, record->key);
    if (key == NULL) {
        return;
    }
    key->regions |= key->regions != 0 ? 1U << node->region : 0; /* a transaction may lock it in another region */
    struct prepared_delta *prepared = &key->prepared[node->region];
    if (record->kind == TRACE_PREPARED_DELTA) {
        *prepared = (struct prepared_delta){run->world.now, record->object->context.greatest};
    } else if (prepared->at.ns != 0) {
        key->merged_at = run->world.now;
        key->merged_since = prepared->at;
        prepared->time.value = prepared->time.value > record->object->context.greatest.value ? prepared->time.value : 0;
    }
}

static void note_repair(struct run *run, const struct trace_record *record) {
    count_repair(run, record);
    if (record->kind == TRACE_REPAIRED || record->kind == TRACE_SYNCED || record->kind == TRACE_HINTED ||
        record->kind == TRACE_HINT_HOME || record->is_repair) {
        history_find_key(&run->history, record->key)->mended = run->world.now;
    }
}

static void watch(void *watcher, struct sim_shard *shard, const struct trace_record *record) {
    struct run *run = watcher;
    struct node *node = shard->node;
    if (world_traces(&run->world)) {
        trace_line(&run->world, node->index, record);
    }
    if (record->kind == TRACE_SLOPPY || record->kind == TRACE_REDO_DELTA) {
        note_outside_log(run, record->key);
    }
    if (record->kind == TRACE_SLOPPY) {
        note_sloppy(run, record->key);
        return;
    }
    struct workload *workload = &run->workload;
    if (!detection_holds(&run->cluster, &run->history, node, record, workload->violation,
                         sizeof(workload->violation))) {
        run->world.failed = true;
    }
    check_freed(run, record);
    ambush_watch(&run->ambush, node, record);
    run_check_redo(run, redo_check_watch(&run->redo_check, record));
    if (shard->index == 0) {
        guests_watch(&run->guests, node, record);
    }
    if (record->kind == TRACE_HINTED) {
        note_hint(run, record->key);
    } else if (record->kind == TRACE_UNREAD) {
        note_unread(run, history_find_key(&run->history, record->key));
    } else if (record->kind == TRACE_STAMPED) {
        check_stamped(run, record);
    } else if (record->kind == TRACE_REDO_MERGE) {
        note_merged(run, history_find_key(&run->history, record->key));
        note_prepared(run, node, record);
    } else if (record->kind == TRACE_PREPARED_DELTA) {
        note_prepared(run, node, record);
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
    note_repair(run, record);
    if (record->kind == TRACE_STORED || record->kind == TRACE_STAMPED || record->kind == TRACE_EXPIRY_SET) {
        note_stamps(run, record);
    }
    if (record->kind == TRACE_CUT_OFF) {
        run->cut_off_at[record->peer.value] = run->world.now;
    }
    if (record->key.size > 0 && !is_followed(run, record->key)) {
        element_account_watch(&run->elements, node, record);
        return;
    }
    /* What a rolled-back store holds is nobody's business: all that counts is that nobody takes it. */
    bool is_on_trial = nemesis_tries(&run->nemesis, node);
    if (is_on_trial && record->kind != TRACE_STAMPED && record->kind != TRACE_PROPOSED &&
        record->kind != TRACE_REDO_MERGE && record->kind != TRACE_DRAFTED) {
        return;
    }
    account_watch(&run->account, node->index, shard->index, shard_wall(shard->shard), record);
}

static void watch_record(void *watcher, struct sim_shard *shard, const struct watched_record *record) {
    struct run *run = watcher;
    const struct node *node = shard->node;
    const struct view key = buffer_view(&record->key);
    struct copy copy = {0};
    history_find_key(&run->history, key)->stalled_disks |= 1U << node->index;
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
 * nothing. Later hints, reads and exchange bring it key by key, and so does the redo record of a batch that has failed.
 * An owner whose memory is short refuses what makes a key larger. */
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
        excuse = was_short || was_just_mended(run, pair) || operation->may_be_from_record ? EXCUSE_KEY_BY_KEY : excuse;
        if (!excuse_grant(history, excuse, operation)) {
            run_report(
                run,
                "G21 key %s: after a crash node %u would have id %u there, and not at the other counter of the pair",
                pair->name, node->index, operation->value_id);
        }
    }
}

static void node_gone(void *self, struct node *node) {
    struct run *run = self;
    check_groups(run, node, 100 * NS_PER_MS);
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
        run_report(run, "G14 key %.*s: node %u starts with a header whose tree nodes it lacks", (int)key.size,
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
        run_report(run, "G5: node %u %s", node->index, problem);
    }
}

static void report(void *self, const char *problem) {
    run_report(self, "%s", problem);
}

static void node_back(void *self, struct node *node) {
    struct run *run = self;
    element_account_forget_node(&run->elements, node);
    final_each_object(node, &run->world.scratch, recall, run);
}

/* Returns false if there is nothing to demand: a flush may have taken the value, or it has no id. */
static bool count_copies(struct run *run, const struct key_record *key, uint32_t value_id,
                         struct durable_copies *ret_copies) {
    struct view name = view_of_string(key->name);
    const struct op_record *writer = &run->history.operations[run->history.writer_of[value_id]];
    for (const struct prepared_delta *prepared = key->prepared; prepared < key->prepared + SIM_REGIONS_MAX;
         prepared++) {
        if (prepared->time.value == 0 || prepared->at.ns < writer->start.ns) {
            continue;
        }
        /* Either this is the write, or a later transaction has locked the key after the write's own entry. */
        *ret_copies = final_logged_copies(&run->cluster, key->regions, name, prepared->time);
        if (ret_copies->owners >= cluster_copies_min(&run->cluster)) {
            return true;
        }
    }
    if (!key_has_causal_account(key)) {
        struct dot dot;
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
            run_report(run, "G17 key %s: node %u keeps id %u beside id %u, whose SET began later", key->name, index,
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
    /* One that had stored it may have lost its disk before the last answer came. */
    struct op_record *operation = &run->history.operations[run->history.writer_of[value_id]];
    bool lacks_one = copies.all + 1 >= least && copies.owners + 1 >= owners_least;
    enum excuse excuse = lacks_one && run->nemesis.last_loss.ns >= operation->start.ns ? EXCUSE_LOST_DATA : EXCUSE_NONE;
    if ((copies.all < least || copies.owners < owners_least) && !excuse_grant(&run->history, excuse, operation)) {
        run_report(run,
                   "G14 key %s: id %u was acknowledged and would survive on %u nodes, %u of them owners, not %u and %u",
                   key->name, value_id, copies.all, copies.owners, least, owners_least);
    }
}

static void flushed(void *self, const struct op_record *flush) {
    struct run *run = self;
    struct floors least = run->account.floor;
    for (uint32_t index = 0; index < run->cluster.node_count; index++) {
        const struct node *node = &run->cluster.nodes[index];
        /* The clients of a member that the flush has left out must not see flushed values either. */
        const bool was_absent = run->cut_off_at[index].ns >= flush->start.ns;
        for (uint32_t shard = 0; node->is_up && !was_absent && shard < node->shard_count; shard++) {
            struct floors floor = node->shards[shard].shard->floor.of;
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

void run_watch_cluster(struct run *run) {
    run->cluster.watch = watch;
    run->cluster.watch_record = watch_record;
    run->cluster.watch_summary = watch_summary;
    run->cluster.report = report;
    run->cluster.watcher = run;
}

void run_watch_faults(struct run *run) {
    run->nemesis.node_gone = node_gone;
    run->nemesis.node_back = node_back;
    run->nemesis.node_wiped = node_wiped;
    run->nemesis.record_lost = record_lost;
    run->nemesis.self = run;
}

void run_watch_workload(struct run *run) {
    run->workload.acknowledged = acknowledged;
    run->workload.flushed = flushed;
    run->workload.is_flushed = is_flushed;
    run->workload.problem_of_field = problem_of_field;
    run->workload.self = run;
}
