#include "transactions/transaction_commit.h"

#include "base/mutant.h"
#include "coordinator/commit.h"
#include "routing/router.h"
#include "coordinator/write_leases.h"
#include "coordinator/write_scope.h"
#include "links/progress.h"
#include "members/flush.h"
#include "regions/shipping.h"
#include "replica/label.h"
#include "shared/shard_state.h"
#include "transactions/atomic_batch.h"
#include "transactions/redo.h"
#include "transactions/transaction_queue.h"
#include "transactions/transfer.h"
#include "transactions/two_phase.h"
#include "wire/limit_errors.h"
#include "transactions/lock_leases.h"
#include "links/lane.h"
#include "links/impairment.h"

/* Without a record, a SETTLE is valid for less time than a paused holder counts as reachable (links/lane.h). After
 * that time another node may lock the key. */
enum { SETTLE_MS = WRITE_LEASE_MS };
/* A SETTLE must fit into one message. */
enum { SETTLE_BYTES_MAX = LIMIT_MESSAGE_BYTES - 1024 * 1024 };
/* A batch is written in one step, so a larger one would keep other clients waiting. A commit sends about this much at
 * a time, too. */
enum { BATCH_KEYS_MAX = 1024, BATCH_BYTES_MAX = 8 * 1024 * 1024 };

static struct transaction_key *key_of(const struct list_node *node) {
    return node == NULL ? NULL : CONTAINER_OF(node, struct transaction_key, link);
}

static bool is_changed(const struct transaction_key *key) {
    return buffer_size(&key->changes) > 0;
}

static size_t settle_bytes(const struct transaction_key *key) {
    return key->name.size + buffer_size(&key->changes) + 3 * VARINT_BYTES_MOST;
}

static bool is_decided(const struct transaction *transaction) {
    return transaction->commit.stage > STAGE_UNRECORDED;
}

static void refuse(struct shard *shard, struct transaction *transaction, enum outcome outcome, const char *error) {
    transaction_take_failure(shard, transaction, &(struct result){.outcome = outcome, .detail = view_of_string(error)});
}

static void refuse_large_slot(struct shard *shard, struct transaction *transaction) {
    const struct result refusal = result_refused(REASON_LIMIT, VIEW(LIMIT_ERROR_SLOT_WRITES));
    transaction_take_failure(shard, transaction, &refusal);
}

/* ---- batches ---- */

struct batch_size {
    uint32_t keys;
    size_t bytes;
};

static bool is_full(struct batch_size size) {
    return size.keys >= BATCH_KEYS_MAX || size.bytes >= BATCH_BYTES_MAX;
}

enum batch_kind {
    BATCH_WRITES,
    BATCH_UNLOCKS_UNCHANGED, /* leaves out the keys that have changes */
    BATCH_UNLOCKS,
};

static bool fits_batch(const struct transaction_key *key, struct batch_size size, enum batch_kind kind) {
    return kind != BATCH_WRITES || !is_decided(key->transaction) || size.keys == 0 ||
           (!is_full(size) && size.bytes + settle_bytes(key) <= SETTLE_BYTES_MAX);
}

static uint32_t extra_commit_ms(const struct transaction *transaction) {
    return (uint32_t)((lock_leases_commit_deadline(transaction).ns - transaction->until.ns) / NS_PER_MS);
}

static void send_settle(struct shard *shard, struct transaction_key *first, struct operation operation, bool writes) {
    struct transaction *transaction = first->transaction;
    uint32_t left_ms = transaction_left_ms(shard, transaction);
    operation.kind = OPERATION_SETTLE;
    operation.key = blob_view(&first->name);
    operation.target = first->holder;
    /* It is never too late to unlock. */
    operation.deadline_ms = !writes ? transaction->operation.deadline_ms : left_ms > 0 ? left_ms : 1;
    /* A message's age counts from the start of its step, but the time of a long run was not spent on the way. */
    uint32_t valid_ms = SETTLE_MS + (uint32_t)((shard_clock(shard).ns - shard_now(shard).ns) / NS_PER_MS);
    bool expires_early = writes && !is_decided(transaction) && valid_ms < operation.deadline_ms;
    operation.stamp_ms = expires_early ? valid_ms : operation.deadline_ms;
    if (writes) {
        operation.deadline_ms += extra_commit_ms(transaction);
    }
    first->state = writes ? KEY_SETTLING : KEY_FREE;
    transaction->awaited += writes ? 1 : 0;
    router_route(shard, &operation,
                 &(struct origin){.kind = writes ? ORIGIN_MODULE : ORIGIN_NOBODY,
                                  .requester = shard->transactions->of_keys,
                                  .token = first->id});
}

/* Sends one SETTLE for a locked key and for those after it that have the same partition and holder. Nobody waits for
 * the answer to one that writes nothing. */
static struct batch_size send_batch(struct shard *shard, struct transaction_key *first, enum batch_kind kind) {
    const struct transaction *transaction = first->transaction;
    struct batch_size size = {0};
    struct buffer parts = {0};
    struct buffer fingerprints = {0};
    bool has_changes = false;
    settle_begin(&parts, transaction->chance.wall);
    for (struct transaction_key *key = first; key != NULL && fits_batch(key, size, kind);
         key = key->next_in_partition) {
        if (key->state != KEY_HELD || !transaction_keys_share_holder(first, key) ||
            (kind == BATCH_UNLOCKS_UNCHANGED && is_changed(key))) {
            continue;
        }
        struct view changes = kind == BATCH_WRITES ? buffer_view(&key->changes) : (struct view){0};
        settle_add(&parts, &(struct settle_part){.hold = key->hold, .key = blob_view(&key->name), .changes = changes});
        if (changes.size > 0 && is_decided(transaction)) {
            write_u64(&fingerprints, key->commit.fingerprint);
        }
        has_changes = has_changes || is_changed(key);
        size.keys++;
        size.bytes += settle_bytes(key);
        key->state = KEY_FREE;
        key->commit.batch = first;
    }
    const struct operation operation = {
        .value = buffer_view(&parts),
        .context = buffer_view(&fingerprints),
        .settle.is_decided = has_changes && is_decided(transaction),
    };
    send_settle(shard, first, operation, has_changes && kind == BATCH_WRITES);
    buffer_release(&parts);
    buffer_release(&fingerprints);
    return size;
}

static void unlock_unchanged(struct shard *shard, struct transaction *transaction) {
    LIST_FOR_EACH (struct transaction_key, key, link, &transaction->keys) {
        if (key->state == KEY_HELD && !is_changed(key)) {
            (void)send_batch(shard, key, BATCH_UNLOCKS_UNCHANGED);
        }
    }
}

/* A lock whose change is in a record must linger and give up its dots, so its holder is told that it is decided. */
void transaction_unlock_all(struct shard *shard, struct transaction *transaction) {
    if (is_decided(transaction)) {
        unlock_unchanged(shard, transaction);
    }
    LIST_FOR_EACH (struct transaction_key, key, link, &transaction->keys) {
        if (key->state == KEY_HELD) {
            (void)send_batch(shard, key, BATCH_UNLOCKS);
        }
        buffer_clear(&key->changes);
    }
}

/* ---- preparing ---- */

static void abandon_record(struct shard *shard, struct transaction_commit *commit) {
    if (commit->redo != NULL) {
        redo_abandon(shard, commit->redo);
        commit->redo = NULL;
    }
}

void transaction_commit_reset(struct shard *shard, struct transaction *transaction) {
    abandon_record(shard, &transaction->commit);
    transaction->commit = (struct transaction_commit){
        .label = shard->label->now, .locking_since = shard_now(shard), .membership = ring_version(shard->ring)};
}

void transaction_commit_release(struct shard *shard, struct transaction *transaction) {
    transaction_unlock_all(shard, transaction);
    abandon_record(shard, &transaction->commit);
    transaction_queue_leave(shard, &transaction->operation);
}

/* A transaction on linearizable keys runs at the latest time of their leaders, whatever this node's clock says. */
void transaction_commit_note_lock(const struct shard *shard, struct transaction_key *key,
                                  const struct held_message *held, const struct result *result) {
    (void)shard;
    uint8_t obstacle = result->context.size == 1 ? result->context.data[0] : OBSTACLE_NONE;
    key->commit = (struct key_commit){
        .obstacle = obstacle <= OBSTACLE_BUDGET ? (enum write_obstacle)obstacle : OBSTACLE_NONE,
        .locked_at = held->stamp.time,
        .judged_at = {result->judged_at_ms},
    };
    struct transaction *transaction = key->transaction;
    if (transaction->run == NULL && result->judged_at_ms != 0) {
        if (!transaction->commit.has_leaders_time || result->judged_at_ms > transaction->chance.wall.ms) {
            transaction->chance.wall.ms = result->judged_at_ms;
        }
        transaction->commit.has_leaders_time = true;
    }
}

static bool share_slot(const struct transaction_key *a, const struct transaction_key *b) {
    return slot_of_key(blob_view(&a->name)).value == slot_of_key(blob_view(&b->name)).value;
}

enum commit_size { WRITES_NOTHING, WRITES_ONE_BATCH, WRITES_SEVERAL_BATCHES };

/* Keys in different slots count as several batches even if they share a partition, which a client cannot know. Without
 * a record, a batch in doubt is torn if its only copy is lost while repair copies it key by key. */
static enum commit_size size_of(const struct transaction *transaction) {
    const struct transaction_key *first = NULL;
    struct batch_size size = {0};
    LIST_FOR_EACH (const struct transaction_key, key, link, &transaction->keys) {
        if (!is_changed(key)) {
            continue;
        }
        first = first == NULL ? key : first;
        if (is_full(size) || !transaction_keys_share_holder(first, key) || (key != first && !share_slot(first, key))) {
            return WRITES_SEVERAL_BATCHES;
        }
        size.keys++;
        size.bytes += settle_bytes(key);
    }
    return first == NULL ? WRITES_NOTHING : WRITES_ONE_BATCH;
}

/* The destination of a transfer gets its change only later. */
static bool may_transfer(const struct transaction *transaction) {
    return transaction->operation.transaction.in_steps;
}

void transaction_commit_plan(struct shard *shard, struct transaction *transaction, bool publishes) {
    struct transaction_commit *commit = &transaction->commit;
    abandon_record(shard, commit);
    commit->obstacle = OBSTACLE_NONE;
    commit->is_too_large = false;
    enum commit_size size = size_of(transaction);
    bool may_need_record =
        size == WRITES_SEVERAL_BATCHES ||
        (size == WRITES_ONE_BATCH && (publishes || may_transfer(transaction) || transaction_converts(transaction)));
    if (may_need_record && !transaction->is_linearizable) {
        commit->redo = redo_new(shard, commit->label, transaction->operation.write_quorum);
    }
}

static void note_obstacle(struct shard *shard, const struct transaction_key *key, const struct object *before,
                          const struct object *after) {
    enum write_obstacle obstacle = key->commit.obstacle;
    if (obstacle == OBSTACLE_QUORUM || (obstacle != OBSTACLE_NONE && commit_grows(shard, before, after))) {
        key->transaction->commit.obstacle = obstacle;
    }
}

/* Returns false if a tree node is not in memory. */
static bool record_key(struct shard *shard, struct transaction_key *key, const struct object *before,
                       const struct draft *after, struct arena *arena) {
    struct transaction_commit *commit = &key->transaction->commit;
    struct object delta = after->object;
    if (delta.collection != NULL && !part_delta(&after->object, after->trees, arena, &delta)) {
        return false;
    }
    note_obstacle(shard, key, before, &after->object);
    if (shard_traces_keys(shard)) {
        shard_trace(shard,
                    &(struct trace_record){.kind = TRACE_REDO_DELTA, .key = blob_view(&key->name), .object = &delta});
    }
    buffer_clear(&shard->encoded);
    object_encode(&shard->encoded, &delta);
    const struct redo_entry entry = {blob_view(&key->name), key->commit.locked_at, buffer_view(&shard->encoded)};
    /* A lock holder that is a fallback has read a hint, which may be from an earlier epoch. */
    bool has_read_hint = after->stamp.mark != LABEL_FIRST && !object_is_absent(before);
    const struct redo_lock lock = {key->holder, {after->stamp.dot.actor, after->stamp.dot.n - 1}, after->arrivals};
    key->commit.entry = redo_add(shard, commit->redo, &entry, &lock, has_read_hint ? before->mark : commit->label,
                                 (struct hybrid_time){after->stamp.time.value - 1});
    key->commit.fingerprint = atomic_batch_fingerprint(after);
    commit->is_too_large |= entry.delta.size > SETTLE_BYTES_MAX || settle_bytes(key) > SETTLE_BYTES_MAX;
    return true;
}

bool transaction_commit_prepare_key(struct shard *shard, struct transaction_key *key, const struct object *before,
                                    const struct draft *after, struct arena *arena) {
    struct transaction *transaction = key->transaction;
    if (shard->notify_flags != 0 && object_is_key(before) && !object_has_live(before, transaction->chance.wall)) {
        transaction->commit.expired = key;
    }
    /* A flush that is asked for from now on removes this write too. */
    struct hybrid_time last = {after->stamp.time.value - 1};
    clock_observe(&shard->clock, shard_wall(shard), last);
    flush_sum_carried(shard, last);
    if (transaction->is_linearizable) {
        note_obstacle(shard, key, before, &after->object);
        return two_phase_prepare_key(shard, key, after, arena);
    }
    return !transaction_commit_has_record(transaction) || record_key(shard, key, before, after, arena);
}

/* ---- messages ---- */

/* The answer needs an entry of the transaction to come to. Each PUBLISH has left one, by asking for its subscribers. */
static void send_messages(struct shard *shard, struct transaction *transaction) {
    struct blob messages = transaction->published;
    const struct operation operation = {.kind = OPERATION_PUBLISH,
                                        .publish.mode = PUBLISH_SEQUENCED,
                                        .deadline_ms = shard->options.deadline_ms,
                                        .value = blob_view(&messages)};
    const struct origin origin =
        origin_of(shard->transactions->of_keys, key_of(list_first(&transaction->questions))->id);
    transaction->published = (struct blob){0};
    transaction->awaited++;
    router_route(shard, &operation, &origin);
    blob_give(&shard->blobs, &messages);
}

/* ---- without a record ---- */

static bool partitions_fit_messages(const struct transaction *transaction) {
    LIST_FOR_EACH (const struct transaction_key, first, link, &transaction->keys) {
        size_t bytes = 0;
        for (const struct transaction_key *key = first->first_in_partition == first ? first : NULL; key != NULL;
             key = key->next_in_partition) {
            bytes += settle_bytes(key);
        }
        if (bytes > SETTLE_BYTES_MAX) {
            return false;
        }
    }
    return true;
}

/* Sends the SETTLEs of the keys that are still locked. Returns false if there is none. The destination of a transfer
 * goes first, so that a failure cannot remove the source without it. */
static bool send_next_round(struct shard *shard, struct transaction *transaction) {
    const struct transaction_key *destination = transaction->transfer != NULL ? transaction->destination : NULL;
    const bool destination_goes_first = destination != NULL && destination->state == KEY_HELD;
    bool has_locks = false;
    LIST_FOR_EACH (struct transaction_key, key, link, &transaction->keys) {
        has_locks = has_locks || key->state == KEY_HELD;
        if (key->state == KEY_HELD && !transaction->must_restart &&
            (!destination_goes_first || key->first_in_partition == destination->first_in_partition)) {
            (void)send_batch(shard, key, BATCH_WRITES);
        }
    }
    return has_locks;
}

static bool has_failed(const struct transaction *transaction) {
    return transaction->failure != OUTCOME_DONE || transaction->must_restart || transaction->is_in_doubt;
}

static enum commit_state failed_state(const struct transaction *transaction) {
    if (transaction->has_written || transaction->is_in_doubt) {
        return COMMIT_IN_DOUBT;
    }
    return transaction->must_restart ? COMMIT_LOST_LOCKS : COMMIT_REFUSED;
}

static enum commit_state advance_unrecorded(struct shard *shard, struct transaction *transaction) {
    if (has_failed(transaction)) {
        return failed_state(transaction);
    }
    return send_next_round(shard, transaction) ? COMMIT_UNDER_WAY : COMMIT_DONE;
}

/* ---- with a record ---- */

/* The record's answer comes to a key that is not being written. */
static struct origin await_record(const struct shard *shard, struct transaction *transaction, enum commit_stage stage) {
    struct transaction_key *key = key_of(list_first(&transaction->keys));
    transaction->commit.stage = stage;
    transaction->awaited++;
    return origin_of(shard->transactions->of_keys, key->id);
}

/* The new coordinator waits only briefly for the locks of the former one (coordinator/handover.h). */
static bool has_handed_over(const struct shard *shard, const struct transaction_key *key, struct member_index holder) {
    const struct transaction *transaction = key->transaction;
    const bool may_have_moved = shard->impairment->changed.ns > transaction->commit.locking_since.ns ||
                                ring_version(shard->ring) != transaction->commit.membership;
    bool is_served;
    return may_have_moved && transaction->transfer == NULL && ring_is_local(shard->ring, holder) &&
           !member_index_equal(holder, lanes_primary(shard, key->partition, &is_served));
}

/* A holder that has failed, or that has not heard from this node for a while, may have given its keys to others. */
static bool may_have_lost_locks(const struct shard *shard, const struct transaction *transaction) {
    struct instant since = transaction->commit.locking_since;
    if (shard->progress->back.ns > since.ns && transaction->transfer == NULL) {
        return true;
    }
    struct member_index holder = shard->self;
    LIST_FOR_EACH (const struct transaction_key, key, link, &transaction->keys) {
        if (!node_id_equal(key->holder, ring_member(shard->ring, holder)->id) &&
            (!ring_find_member(shard->ring, key->holder, &holder) ||
             !(member_index_equal(holder, shard->self) || peer_is_heard(shard, &shard->peers[holder.value])))) {
            return true;
        }
        if (has_handed_over(shard, key, holder)) {
            return true;
        }
    }
    return false;
}

/* This is the last moment at which the transaction can be refused. */
static void check_before_deciding(struct shard *shard, struct transaction *transaction) {
    const struct transaction_commit *commit = &transaction->commit;
    enum redo_obstacle obstacle = commit->redo != NULL ? redo_obstacle(shard, commit->redo) : REDO_NO_OBSTACLE;
    if (commit->is_too_large) {
        refuse_large_slot(shard, transaction);
    } else if (commit->obstacle == OBSTACLE_DISK || commit->obstacle == OBSTACLE_MEMORY) {
        refuse(shard, transaction, OUTCOME_REFUSED,
               commit->obstacle == OBSTACLE_DISK ? DISK_FULL_DETAIL : MEMORY_SHORT_DETAIL);
    } else if (commit->obstacle == OBSTACLE_BUDGET) {
        refuse(shard, transaction, OUTCOME_REFUSED, BUDGET_FULL_DETAIL);
    } else if (obstacle == REDO_BACKLOG) {
        refuse(shard, transaction, OUTCOME_REFUSED,
               "BUSY too many earlier transactions are waiting for their replicas; nothing was written. Retry shortly");
    } else if (commit->obstacle == OBSTACLE_QUORUM || obstacle != REDO_NO_OBSTACLE ||
               flush_was_under_way(shard, transaction->flush_words) ||
               (!transaction->is_linearizable && may_have_lost_locks(shard, transaction))) {
        transaction->must_restart = true;
    } else if (!transaction_has_time_to_commit(shard, transaction)) {
        refuse(shard, transaction, OUTCOME_REFUSED, LOCK_TIMEOUT_ERROR);
    }
}

static void send_next_window(struct shard *shard, struct transaction *transaction) {
    struct transaction_commit *commit = &transaction->commit;
    struct batch_size sent = {0};
    commit->stage = STAGE_SETTLING;
    while (commit->next != NULL && !is_full(sent)) {
        struct transaction_key *key = key_of(commit->next);
        commit->next = list_next(&transaction->keys, commit->next);
        if (key->state == KEY_HELD && key->commit.batch == NULL) {
            struct batch_size size = send_batch(shard, key, BATCH_WRITES);
            sent.keys += size.keys;
            sent.bytes += size.bytes;
        }
    }
}

static enum commit_state advance_installing(struct shard *shard, struct transaction *transaction) {
    if (!has_failed(transaction)) {
        send_next_window(shard, transaction);
        return COMMIT_UNDER_WAY;
    }
    if (!transaction->is_in_doubt) {
        redo_cancel(shard, transaction->commit.redo);
        transaction->commit.redo = NULL;
    }
    return failed_state(transaction);
}

static enum commit_state advance_recorded(struct shard *shard, struct transaction *transaction) {
    struct transaction_commit *commit = &transaction->commit;
    bool has_window_left = commit->next != NULL && transaction_left_ms(shard, transaction) > 0;
    if (commit->stage == STAGE_INSTALLING) {
        return advance_installing(shard, transaction);
    }
    if (transaction->is_in_doubt || commit->stage == STAGE_MERGING) {
        return transaction->is_in_doubt ? COMMIT_IN_DOUBT : COMMIT_DONE;
    }
    if (MUTANT(REDO_RESTARTS) && transaction->must_restart) {
        return COMMIT_LOST_LOCKS;
    }
    if (transaction->published.size > 0) {
        send_messages(shard, transaction);
    } else if (commit->stage == STAGE_STORING && transaction->transfer != NULL) {
        transaction->must_restart = !has_window_left;
        commit->stage = STAGE_INSTALLING;
        if (has_window_left) {
            (void)send_batch(shard, transaction->destination, BATCH_WRITES);
        }
    } else if (has_window_left && commit->stage == STAGE_SETTLING) {
        const struct origin origin = await_record(shard, transaction, STAGE_PAUSING);
        redo_pause(shard, commit->redo, &origin);
    } else if (has_window_left) {
        send_next_window(shard, transaction);
    } else {
        struct redo *redo = commit->redo;
        const struct origin origin = await_record(shard, transaction, STAGE_MERGING);
        unlock_unchanged(shard, transaction);
        if (redo_took_one_step(redo)) {
            LIST_FOR_EACH (struct transaction_key, key, link, &transaction->keys) {
                key->state = KEY_FREE; /* dropping the record ends the locks that are left */
            }
        }
        commit->redo = NULL;
        redo_finish(shard, redo, &origin, lock_leases_commit_deadline(transaction),
                    (struct redo_client){transaction->origin, transaction->operation.deadline_ms,
                                         extra_commit_ms(transaction)});
    }
    return COMMIT_UNDER_WAY;
}

/* ---- both ---- */

/* A transfer's destination has no delta, so the record depends on a dot of its staged tree. */
static bool keeps_record(struct shard *shard, struct transaction *transaction) {
    if (!transaction_commit_has_record(transaction) || !may_transfer(transaction) || transaction->published.size > 0) {
        return transaction_commit_has_record(transaction);
    }
    struct dot dot = transaction->transfer != NULL ? transfer_staged_dot(transaction->transfer) : (struct dot){0, 0};
    if (size_of(transaction) != WRITES_SEVERAL_BATCHES || (transaction->transfer != NULL && dot.n == 0)) {
        return false;
    }
    if (dot.n != 0) {
        redo_set_condition(shard, transaction->commit.redo,
                           (struct redo_condition){blob_view(&transaction->destination->name), dot});
    }
    return true;
}

/* Restarting would only repeat the transaction until its deadline. */
static void check_write_scope(struct shard *shard, struct transaction *transaction) {
    LIST_FOR_EACH (const struct transaction_key, key, link, &transaction->keys) {
        const struct operation write = {.kind = OPERATION_PUT, .key = blob_view(&key->name)};
        if (is_changed(key) && write_scope_is_unreachable(shard, &write)) {
            refuse(shard, transaction, OUTCOME_NOREPLICAS, WRITE_SCOPE_REFUSAL);
            transaction->must_restart = false;
            return;
        }
    }
}

/* A commit in one slot has a record only because it publishes. Its keys must still reach each replica together. */
static bool needs_batches(const struct transaction *transaction) {
    return transaction->transfer != NULL || transaction_converts(transaction) ||
           (transaction->key_count > 1 && size_of(transaction) == WRITES_ONE_BATCH);
}

void transaction_commit_begin(struct shard *shard, struct transaction *transaction) {
    struct transaction_commit *commit = &transaction->commit;
    transaction->phase = PHASE_COMMITTING;
    shard->transactions->commits++;
    commit->stage = STAGE_UNRECORDED;
    if (transaction->is_linearizable) {
        check_before_deciding(shard, transaction);
        return;
    }
    if (keeps_record(shard, transaction)) {
        check_before_deciding(shard, transaction);
    } else {
        abandon_record(shard, commit);
    }
    if (!transaction_commit_has_record(transaction) && !partitions_fit_messages(transaction)) {
        refuse_large_slot(shard, transaction);
    }
    if (shipping_is_on(shard)) {
        check_write_scope(shard, transaction);
    }
    if (has_failed(transaction)) {
        return;
    }
    transaction->is_asking = true;
    if (transaction_commit_has_record(transaction)) {
        const struct origin origin = await_record(shard, transaction, STAGE_STORING);
        if (needs_batches(transaction)) {
            commit->next = list_first(&transaction->keys);
        } else {
            redo_allow_one_step(shard, commit->redo);
        }
        redo_store(shard, commit->redo, &origin, lock_leases_commit_deadline(transaction));
    } else if (transaction->published.size > 0) {
        send_messages(shard, transaction); /* it has no record, so it writes nothing */
    } else {
        (void)send_next_round(shard, transaction);
    }
    transaction->is_asking = false;
}

/* Messages are published only once the commit is certain. */
static enum commit_state advance_linearizable(struct shard *shard, struct transaction *transaction) {
    if (MUTANT(PUBLISH_BEFORE_COMMIT) && transaction->published.size > 0) {
        send_messages(shard, transaction);
        return COMMIT_UNDER_WAY;
    }
    const enum commit_state state = two_phase_advance(shard, transaction);
    if (state == COMMIT_DONE && transaction->published.size > 0) {
        transaction->commit.has_published = true;
        send_messages(shard, transaction);
        return COMMIT_UNDER_WAY;
    }
    if (state == COMMIT_DONE && transaction->commit.has_published) {
        two_phase_release(shard, transaction);
    }
    return state;
}

enum commit_state transaction_commit_advance(struct shard *shard, struct transaction *transaction) {
    transaction->is_asking = true;
    enum commit_state state = transaction->is_linearizable ? advance_linearizable(shard, transaction)
                              : is_decided(transaction)    ? advance_recorded(shard, transaction)
                                                           : advance_unrecorded(shard, transaction);
    transaction->is_asking = false;
    return state;
}

/* ---- answers ---- */

static void take_unrecorded(struct shard *shard, struct transaction *transaction, const struct result *result) {
    if (result->outcome == OUTCOME_DONE) {
        transaction->has_written = true;
    } else if (result->outcome == OUTCOME_INDOUBT) {
        transaction->is_in_doubt = true;
    } else if (result->outcome == OUTCOME_REFUSED) {
        transaction_take_failure(shard, transaction, result);
    } else {
        transaction->must_restart = true; /* nothing was written there */
    }
}

/* A failed batch's keys are unlocked, or block other writers until their deltas arrive. Those deltas therefore do not
 * wait for the other batches. */
static void merge_batch_early(struct shard *shard, const struct transaction_key *first) {
    struct transaction *transaction = first->transaction;
    const bool was_asking = transaction->is_asking;
    transaction->is_asking = true;
    for (const struct transaction_key *key = first; key != NULL && key->commit.batch == first;
         key = key->next_in_partition) {
        if (is_changed(key)) {
            redo_merge_early(shard, transaction->commit.redo, key->commit.entry);
        }
    }
    transaction->is_asking = was_asking;
}

void transaction_commit_answered(struct shard *shard, struct transaction_key *first, const struct result *result) {
    struct transaction *transaction = first->transaction;
    const enum commit_stage stage = transaction->commit.stage;
    if (transaction->is_linearizable) {
        two_phase_answered(shard, transaction, result);
        return;
    }
    if (stage == STAGE_STORING || stage == STAGE_PAUSING || stage == STAGE_MERGING) {
        transaction->is_in_doubt = result->outcome != OUTCOME_DONE;
        return;
    }
    /* The holder may not have looked at a SETTLE that was too old, and then still has its locks. */
    bool keeps_locks = result->outcome == OUTCOME_NOREPLICAS || result->outcome == OUTCOME_BUSY;
    bool is_in_record = stage == STAGE_SETTLING;
    for (struct transaction_key *key = first; key != NULL && key->commit.batch == first; key = key->next_in_partition) {
        key->state = keeps_locks ? KEY_HELD : KEY_FREE;
        if (is_in_record && result->outcome == OUTCOME_DONE && is_changed(key)) {
            redo_mark_written(transaction->commit.redo, key->commit.entry.number);
        }
    }
    if (is_in_record && result->outcome != OUTCOME_DONE &&
        (transaction->awaited > 0 || transaction->commit.next != NULL)) {
        merge_batch_early(shard, first);
    }
    if (!is_in_record || (MUTANT(REDO_RESTARTS) && result->outcome == OUTCOME_UNCHANGED)) {
        take_unrecorded(shard, transaction, result);
    }
}
