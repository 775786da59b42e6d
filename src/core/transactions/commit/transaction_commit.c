#include "transactions/commit/transaction_commit.h"

#include "coordinator/deadlines/key_queues.h"
#include "coordinator/quorums/commit.h"
#include "routing/router.h"
#include "coordinator/regions/write_scope.h"
#include "links/progress.h"
#include "members/settings/flush.h"
#include "regions/shipping.h"
#include "replica/collections/staging.h"
#include "replica/label.h"
#include "shared/renewals.h"
#include "shared/shard_state.h"
#include "transactions/commit/redo.h"
#include "transactions/execution/drafts.h"
#include "transactions/transaction_queue.h"
#include "transactions/commit/transaction_receipts.h"
#include "transactions/execution/transfer.h"
#include "transactions/commit/one_round.h"
#include "wire/limit_errors.h"
#include "transactions/lock_leases.h"
#include "links/lane.h"

/* Without a record, a SETTLE is valid for less time than a paused holder counts as reachable (links/lane.h). After
 * that time another node may lock the key. */
enum { SETTLE_MS = 250 };
/* A SETTLE must fit into one message. */
enum { SETTLE_BYTES_MAX = LIMIT_MESSAGE_BYTES - 1024 * 1024 };

static struct transaction_key *key_of(const struct list_node *node) {
    return node == NULL ? NULL : CONTAINER_OF(node, struct transaction_key, link);
}

static bool is_changed(const struct transaction_key *key) {
    return key->commit.written_bytes > 0;
}

static size_t settle_bytes(const struct transaction_key *key) {
    return key->name.size + buffer_size(&key->changes) + 3 * VARINT_BYTES_MOST;
}

static bool is_decided(const struct transaction *transaction) {
    return transaction->commit.is_decided;
}

static void refuse(struct shard *shard, struct transaction *transaction, enum reason reason, const char *error) {
    const struct result refusal = result_refused(reason, view_of_string(error));
    transaction_take_failure(shard, transaction, &refusal);
}

/* ---- batches ---- */

enum batch_kind {
    BATCH_WRITES,
    BATCH_UNLOCKS_UNCHANGED, /* leaves out the keys that have changes */
    BATCH_UNLOCKS,
};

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

/* Whether the SETTLE of that kind takes a key. A changed key that is not in the batch waits for the record. */
static bool takes(enum batch_kind kind, const struct transaction_key *key) {
    const struct transaction_commit *commit = &key->transaction->commit;
    return !is_changed(key) || kind == BATCH_UNLOCKS || (kind == BATCH_WRITES && key == commit->batch);
}

/* Sends one SETTLE for the locked keys that have the same partition and holder as `lead`. Nobody waits for the answer
 * to one that writes nothing. */
static void send_batch(struct shard *shard, struct transaction_key *lead, enum batch_kind kind) {
    const struct transaction *transaction = lead->transaction;
    const bool writes = kind == BATCH_WRITES;
    struct buffer parts = {0};
    bool has_changes = false;
    for (struct transaction_key *key = lead->first_in_partition; key != NULL; key = key->next_in_partition) {
        if (key->state != KEY_HELD || !transaction_keys_share_holder(lead, key) || !takes(kind, key)) {
            continue;
        }
        const struct view changes = writes ? buffer_view(&key->changes) : (struct view){0};
        ENSURE(!writes || is_changed(key) == (changes.size > 0));
        settle_add(&parts, &(struct settle_part){.hold = key->hold, .key = blob_view(&key->name), .changes = changes});
        has_changes = has_changes || is_changed(key);
        key->state = KEY_FREE;
        key->commit.is_in_batch = writes;
    }
    const bool is_written = transaction->commit.stage == STAGE_MERGING && !transaction->is_in_doubt;
    const struct operation operation = {
        .value = buffer_view(&parts),
        .settle = {.is_decided = has_changes && is_decided(transaction), .is_written = has_changes && is_written},
    };
    ENSURE(!operation.settle.is_written || transaction->awaited == 0);
    send_settle(shard, lead, operation, writes);
    buffer_release(&parts);
}

static void unlock_unchanged(struct shard *shard, struct transaction *transaction) {
    LIST_FOR_EACH (struct transaction_key, key, link, &transaction->keys) {
        if (key->state == KEY_HELD && !is_changed(key)) {
            send_batch(shard, key, BATCH_UNLOCKS_UNCHANGED);
        }
    }
}

/* A lock whose change is in a record must linger and give up its dots, so its holder is told that it is decided. */
void transaction_unlock_all(struct shard *shard, struct transaction *transaction) {
    if (transaction_is_snapshot(transaction)) {
        return;
    }
    if (is_decided(transaction)) {
        unlock_unchanged(shard, transaction);
    }
    LIST_FOR_EACH (struct transaction_key, key, link, &transaction->keys) {
        if (key->state == KEY_HELD) {
            send_batch(shard, key, BATCH_UNLOCKS);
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
    transaction->commit = (struct transaction_commit){.label = shard->label->now};
}

void transaction_commit_release(struct shard *shard, struct transaction *transaction) {
    transaction_unlock_all(shard, transaction);
    abandon_record(shard, &transaction->commit);
    transaction_queue_leave(shard, &transaction->operation);
}

/* A transaction runs at the latest time of its keys' leaders, whatever this node's clock says. */
void transaction_commit_note_lock(const struct shard *shard, struct transaction_key *key,
                                  const struct held_message *held, const struct result *result) {
    uint8_t obstacle = result->context.size == 1 ? result->context.data[0] : WRITE_OBSTACLE_NONE;
    key->commit = (struct key_commit){
        .obstacle = obstacle <= WRITE_OBSTACLE_BUDGET ? (enum write_obstacle)obstacle : WRITE_OBSTACLE_NONE,
        .locked_at = held->stamp.time,
        .holder_shard = held->holder_shard,
        .judged_at = {result->judged_at_ms},
    };
    struct transaction *transaction = key->transaction;
    transaction->commit.lock_regions |=
        result->regions != 0 ? result->regions : (uint8_t)(1U << ring_home(shard->ring).value);
    transaction->commit.is_sloppy |=
        result->judged_at_ms == 0 || __builtin_popcount(transaction->commit.lock_regions) > 1;
    if (transaction->run == NULL && result->judged_at_ms != 0) {
        if (!transaction->commit.has_leaders_time || result->judged_at_ms > transaction->chance.wall.ms) {
            transaction->chance.wall.ms = result->judged_at_ms;
        }
        transaction->commit.has_leaders_time = true;
    }
}

static size_t count_changed(const struct transaction *transaction) {
    size_t count = 0;
    LIST_FOR_EACH (const struct transaction_key, key, link, &transaction->keys) {
        count += is_changed(key) ? 1 : 0;
    }
    return count;
}

void transaction_commit_plan(struct shard *shard, struct transaction *transaction) {
    struct transaction_commit *commit = &transaction->commit;
    abandon_record(shard, commit);
    commit->obstacle = WRITE_OBSTACLE_NONE;
    commit->is_too_large = false;
    commit->renewal_deadline = (struct wall_time){0};
    const bool installs_tree = commit->has_transferred && transaction->destination->commit.staged_tree != 0;
    commit->batch = installs_tree && !transaction_is_logged(transaction) ? transaction->destination : NULL;
    if (transaction_is_logged(transaction) || count_changed(transaction) == (commit->batch != NULL ? 1 : 0)) {
        return;
    }
    commit->redo = redo_new(shard, commit->label, transaction->operation.write_quorum);
    if (commit->batch != NULL) {
        /* No record can hold the tree, so this one applies only if the batch has installed it. */
        redo_set_condition(
            shard, commit->redo,
            (struct redo_condition){blob_view(&commit->batch->name), transfer_staged_dot(transaction->transfer)});
    }
}

static void note_obstacle(struct shard *shard, const struct transaction_key *key, const struct object *before,
                          const struct object *after) {
    enum write_obstacle obstacle = key->commit.obstacle;
    if (obstacle == WRITE_OBSTACLE_QUORUM ||
        (obstacle != WRITE_OBSTACLE_NONE && (key->commit.staged_tree != 0 || commit_grows(shard, before, after)))) {
        key->transaction->commit.obstacle = obstacle;
    }
}

static void note_renewal(struct transaction *transaction, const struct object *before, const struct object *after) {
    const struct wall_time deadline = renewal_deadline(before, after, transaction->chance.wall);
    if (deadline.ms != 0 && !expiry_is_due(transaction->commit.renewal_deadline, deadline)) {
        transaction->commit.renewal_deadline = deadline;
    }
}

static void record_key(struct shard *shard, struct transaction_key *key, const struct object *before,
                       const struct draft *after, const struct object *delta) {
    struct transaction_commit *commit = &key->transaction->commit;
    if (shard_traces_keys(shard)) {
        shard_trace(shard,
                    &(struct trace_record){.kind = TRACE_REDO_DELTA, .key = blob_view(&key->name), .object = delta});
    }
    buffer_clear(&shard->encoded);
    object_encode(&shard->encoded, delta);
    const struct redo_entry entry = {blob_view(&key->name), key->commit.locked_at, buffer_view(&shard->encoded)};
    /* A lock holder that is a fallback has read a hint, which may be from an earlier epoch. */
    bool has_read_hint = after->stamp.mark != LABEL_FIRST && !object_is_absent(before);
    const struct redo_lock lock = {key->holder, {after->stamp.dot.actor, after->stamp.dot.n - 1}, after->arrivals};
    redo_add(shard, commit->redo, &entry, &lock, has_read_hint ? before->mark : commit->label,
             (struct hybrid_time){after->stamp.time.value - 1});
    commit->is_too_large |= entry.delta.size > SETTLE_BYTES_MAX;
}

bool transaction_commit_prepare_key(struct shard *shard, struct transaction_key *key, const struct object *before,
                                    const struct draft *after, struct arena *arena) {
    struct transaction *transaction = key->transaction;
    struct key_delta delta;
    if (!draft_make_delta(after, key->commit.locked_at, key->commit.staged_tree, arena, &delta)) {
        return false;
    }
    if (shard->notify_flags != 0 && object_is_key(before) && !object_has_live(before, transaction->chance.wall)) {
        transaction->commit.expired = key;
    }
    /* A flush that is asked for from now on removes this write too. */
    struct hybrid_time last = {after->stamp.time.value - 1};
    clock_observe(&shard->clock, shard_wall(shard), last);
    flush_sum_carried(shard, last);
    note_obstacle(shard, key, before, &after->object);
    if (!transaction->is_linearizable) {
        note_renewal(transaction, before, &after->object);
    }
    if (transaction_is_logged(transaction)) {
        one_round_prepare_key(shard, key, after,
                              delta.staged_tree != 0 ? staging_name_in_delta(&delta.object, delta.staged_tree, arena)
                                                     : delta.object);
        return true;
    }
    if (transaction->commit.redo != NULL && delta.staged_tree == 0) {
        record_key(shard, key, before, after, &delta.object);
    }
    if (takes(BATCH_WRITES, key)) {
        key_delta_encode(&key->changes, &delta);
    }
    return true;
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

/* ---- the stages ---- */

static bool batch_fits_message(const struct transaction_key *lead) {
    size_t bytes = 0;
    for (const struct transaction_key *key = lead->first_in_partition; key != NULL; key = key->next_in_partition) {
        bytes += takes(BATCH_WRITES, key) ? settle_bytes(key) : 0;
    }
    return bytes <= SETTLE_BYTES_MAX;
}

static bool has_failed(const struct transaction *transaction) {
    return transaction->failure != OUTCOME_DONE || transaction->must_restart || transaction->is_in_doubt;
}

/* If not, the commit is certain, or has not begun. */
static bool depends_on_batch(const struct transaction_commit *commit) {
    return commit->stage == STAGE_BATCH;
}

/* The record's answer comes to a key that is not being written. */
static struct origin await_record(const struct shard *shard, struct transaction *transaction, enum commit_stage stage) {
    struct transaction_key *key = key_of(list_first(&transaction->keys));
    transaction->commit.stage = stage;
    transaction->awaited++;
    return origin_of(shard->transactions->of_keys, key->id);
}

/* The keys of a silent holder may have been locked elsewhere meanwhile. */
static bool misses_holder(const struct shard *shard, const struct transaction *transaction) {
    struct member_index holder = shard->self;
    LIST_FOR_EACH (const struct transaction_key, key, link, &transaction->keys) {
        const bool is_heard =
            node_id_equal(key->holder, ring_member(shard->ring, holder)->id) ||
            (ring_find_member(shard->ring, key->holder, &holder) &&
             (member_index_equal(holder, shard->self) || peer_is_heard(shard, &shard->peers[holder.value])));
        if (!is_heard) {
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
        refuse(shard, transaction, REASON_LIMIT, LIMIT_ERROR_SLOT_WRITES);
    } else if (commit->obstacle == WRITE_OBSTACLE_DISK) {
        refuse(shard, transaction, REASON_DISK_FULL, DISK_FULL_DETAIL);
    } else if (commit->obstacle == WRITE_OBSTACLE_MEMORY) {
        refuse(shard, transaction, REASON_MEMORY_FULL, MEMORY_SHORT_DETAIL);
    } else if (commit->obstacle == WRITE_OBSTACLE_BUDGET) {
        refuse(shard, transaction, REASON_NONE, BUDGET_FULL_DETAIL);
    } else if (commit->obstacle == WRITE_OBSTACLE_QUORUM && commit->needs_copies) {
        transaction_take_failure(shard, transaction, &(struct result){.outcome = OUTCOME_NOREPLICAS});
    } else if (obstacle == REDO_BACKLOG) {
        refuse(shard, transaction, REASON_NONE,
               "BUSY too many earlier transactions are waiting for their replicas; nothing was written. Retry shortly");
    } else if (commit->obstacle == WRITE_OBSTACLE_QUORUM || obstacle != REDO_NO_OBSTACLE ||
               flush_was_under_way(shard, transaction->flush_words) ||
               (!transaction_is_logged(transaction) && misses_holder(shard, transaction))) {
        transaction->must_restart = true;
    } else if (!transaction_has_time_to_commit(shard, transaction)) {
        refuse(shard, transaction, REASON_LOCK_TIMEOUT, LOCK_TIMEOUT_ERROR);
    }
}

static void store_record(struct shard *shard, struct transaction *transaction) {
    struct transaction_commit *commit = &transaction->commit;
    const struct origin origin = await_record(shard, transaction, STAGE_STORING);
    commit->is_decided = true;
    redo_store(shard, commit->redo, &origin, lock_leases_commit_deadline(transaction));
}

/* A transfer keeps its sources locked, so that it can resume if the batch fails. */
static void write_batch(struct shard *shard, struct transaction *transaction) {
    transaction->commit.stage = STAGE_BATCH;
    if (is_decided(transaction) && transaction_left_ms(shard, transaction) == 0) {
        transaction->must_restart = depends_on_batch(&transaction->commit);
        return;
    }
    send_batch(shard, transaction->commit.batch, BATCH_WRITES);
}

static void merge_record(struct shard *shard, struct transaction *transaction) {
    struct redo *redo = transaction->commit.redo;
    const struct origin origin = await_record(shard, transaction, STAGE_MERGING);
    unlock_unchanged(shard, transaction);
    transaction->commit.redo = NULL;
    redo_finish(
        shard, redo, &origin, lock_leases_commit_deadline(transaction),
        (struct redo_client){transaction->origin, transaction->operation.deadline_ms, extra_commit_ms(transaction)});
}

static enum commit_state abort_commit(struct shard *shard, struct transaction *transaction) {
    struct transaction_commit *commit = &transaction->commit;
    ENSURE(commit->stage == STAGE_PREPARING || depends_on_batch(commit));
    if (commit->is_decided) {
        redo_cancel(shard, commit->redo);
        commit->redo = NULL;
    }
    return transaction->must_restart ? COMMIT_LOST_LOCKS : COMMIT_REFUSED;
}

static enum commit_state advance_eventual(struct shard *shard, struct transaction *transaction) {
    const struct transaction_commit *commit = &transaction->commit;
    if (has_failed(transaction)) {
        return transaction->is_in_doubt ? COMMIT_IN_DOUBT : abort_commit(shard, transaction);
    }
    if (commit->redo != NULL && commit->stage < STAGE_STORING) {
        store_record(shard, transaction);
    } else if (transaction->published.size > 0) {
        send_messages(shard, transaction);
    } else if (commit->batch != NULL && commit->stage < STAGE_BATCH) {
        write_batch(shard, transaction);
    } else if (commit->redo != NULL) {
        merge_record(shard, transaction);
    } else {
        return expiry_is_due(commit->renewal_deadline, shard_wall(shard)) ? COMMIT_IN_DOUBT : COMMIT_DONE;
    }
    return COMMIT_UNDER_WAY;
}

/* Restarting would only repeat the transaction until its deadline. */
static void check_write_scope(struct shard *shard, struct transaction *transaction) {
    LIST_FOR_EACH (const struct transaction_key, key, link, &transaction->keys) {
        const struct operation write = {.kind = OPERATION_PUT, .key = blob_view(&key->name)};
        if (is_changed(key) && write_scope_is_unreachable(shard, &write)) {
            transaction_take_failure(
                shard, transaction,
                &(struct result){.outcome = OUTCOME_NOREPLICAS, .detail = VIEW(WRITE_SCOPE_REFUSAL)});
            transaction->must_restart = false;
            return;
        }
    }
}

/* The first stage begins in the same step as the checks. The holder of a batch without a record makes its own. */
void transaction_commit_begin(struct shard *shard, struct transaction *transaction) {
    const struct transaction_commit *commit = &transaction->commit;
    ENSURE(!transaction_is_snapshot(transaction));
    transaction->phase = PHASE_COMMITTING;
    shard->transactions->commits++;
    const bool has_remote_lock = commit->lock_regions != 1U << ring_home(shard->ring).value;
    if ((commit->is_sloppy || (!transaction->is_linearizable && has_remote_lock)) &&
        transaction_attempted_operation(transaction) != NULL) {
        /* No log of this region would have the receipt, so the client's node runs the transaction itself. */
        transaction_take_failure(shard, transaction,
                                 &(struct result){.outcome = OUTCOME_NOREPLICAS, .reason = REASON_NO_RECEIPT});
    } else if (transaction_is_logged(transaction) || commit->redo != NULL) {
        check_before_deciding(shard, transaction);
    }
    if (shipping_is_on(shard) && !transaction->is_linearizable) {
        check_write_scope(shard, transaction);
    }
    if (expiry_is_due(commit->renewal_deadline, shard_wall(shard))) {
        transaction->must_restart = true; /* the next run finds the key expired */
    }
    if (transaction_is_logged(transaction)) {
        return;
    }
    if (commit->batch != NULL && !batch_fits_message(commit->batch)) {
        refuse(shard, transaction, REASON_LIMIT, LIMIT_ERROR_SLOT_WRITES);
    }
    if (commit->redo != NULL && transaction->transfer == NULL) {
        lock_leases_watch_commit(shard, transaction);
    }
    (void)transaction_commit_advance(shard, transaction);
}

/* Messages are published only once the commit is certain. */
static enum commit_state advance_logged(struct shard *shard, struct transaction *transaction) {
    enum commit_state state = one_round_advance(shard, transaction);
    if (state == COMMIT_DONE && transaction->published.size > 0) {
        send_messages(shard, transaction);
        return COMMIT_UNDER_WAY;
    }
    state = state == COMMIT_DONE ? one_round_finish(shard, transaction) : state;
    return state == COMMIT_DONE && expiry_is_due(transaction->commit.renewal_deadline, shard_wall(shard))
               ? COMMIT_IN_DOUBT
               : state;
}

enum commit_state transaction_commit_advance(struct shard *shard, struct transaction *transaction) {
    transaction->is_asking = true;
    enum commit_state state =
        transaction_is_logged(transaction) ? advance_logged(shard, transaction) : advance_eventual(shard, transaction);
    transaction->is_asking = false;
    return state;
}

/* ---- answers ---- */

static void take_batch_answer(struct shard *shard, struct transaction *transaction, const struct result *result) {
    struct transaction_commit *commit = &transaction->commit;
    /* The holder may not have looked at a SETTLE that was too old, and then still has its locks. */
    const bool keeps_locks = result->outcome == OUTCOME_NOREPLICAS || result->outcome == OUTCOME_BUSY;
    for (struct transaction_key *key = commit->batch->first_in_partition; key != NULL; key = key->next_in_partition) {
        if (key->commit.is_in_batch) {
            key->state = keeps_locks ? KEY_HELD : KEY_FREE;
        }
    }
    if (result->outcome == OUTCOME_INDOUBT) {
        transaction->is_in_doubt = true;
    } else if (result->outcome == OUTCOME_REFUSED) {
        transaction_take_failure(shard, transaction, result);
    } else if (result->outcome != OUTCOME_DONE) {
        transaction->must_restart = true; /* nothing was written */
    }
}

void transaction_commit_answered(struct shard *shard, struct transaction_key *first, const struct result *result) {
    struct transaction *transaction = first->transaction;
    if (transaction_is_logged(transaction)) {
        one_round_answered(shard, transaction, result);
    } else if (transaction->commit.stage == STAGE_BATCH) {
        take_batch_answer(shard, transaction, result);
    } else {
        transaction->is_in_doubt = result->outcome != OUTCOME_DONE;
    }
}
