#include "transactions/transactions.h"

#include "coordinator/consistency.h"
#include "coordinator/deadlines/key_queues.h"
#include "coordinator/reads/large_reads.h"
#include "coordinator/writes/large_writes.h"
#include "coordinator/regions/region_choice.h"
#include "coordinator/deadlines/retries.h"
#include "routing/read_batch.h"
#include "routing/router.h"
#include "coordinator/regions/write_scope.h"
#include "links/lane.h"
#include "links/notifications.h"
#include "members/leaders/preferred_leader.h"
#include "members/settings/flush.h"
#include "replica/collections/tree_nodes.h"
#include "shared/deadline.h"
#include "shared/kept_operation.h"
#include "shared/shard_state.h"
#include "transactions/commit/commit_pause.h"
#include "transactions/commit/transaction_receipts.h"
#include "transactions/lock_leases.h"
#include "transactions/no_op_keys.h"
#include "transactions/execution/runners.h"
#include "transactions/execution/single_key.h"
#include "transactions/execution/snapshots.h"
#include "transactions/commit/transaction_commit.h"
#include "transactions/transaction_queue.h"
#include "transactions/execution/transaction_run.h"
#include "transactions/execution/transfer.h"
#include "version/object_codec.h"
#include "wire/limit_errors.h"
#include "ring/database.h"
#include "wire/operations/operation_cost.h"

enum { REST_MS = 5, TRANSFERS_MAX = 3, REPEATED_FAILURES = 3, NOTABLE_MEMORY_DIVISOR = 16 };
enum { CONTENDED_MS = 1000 };

/* Locks that are requested at once. More would crowd out other clients' requests at the coordinators. */
enum { LOCK_WINDOW = 256 };
enum { KEYS_FREED_AT_ONCE = 1024 };

#define MIXED_KEYS_ERROR                                                                                               \
    "ERR linearizable keys cannot be used atomically with keys of another home region; nothing was written. Give all " \
    "the keys one home"

static bool take_turn(struct shard *shard);
static void repeat_without_guesses(struct shard *shard, struct transaction *failed);
static void on_key_answer(struct shard *shard, uint64_t token, const struct result *result);
static void on_transfer_answer(struct shard *shard, uint64_t token, const struct result *result);

void transactions_init(struct shard *shard) {
    static const struct requester of_keys = {.answer = on_key_answer, .traits = REQUESTER_BATCHES_READS};
    static const struct requester of_transfers = {.answer = on_transfer_answer};
    shard->transactions->of_keys = &of_keys;
    shard->transactions->of_transfers = &of_transfers;
    map_init(&shard->transactions->keys, 64);
    map_init(&shard->transactions->names, 64);
    map_init(&shard->transactions->partitions, 64);
    list_init(&shard->transactions->all);
    list_init(&shard->transactions->with_transfers);
    list_init(&shard->transactions->ready);
    sliced_work_init(&shard->transactions->slices, shard, take_turn);
    runners_init(shard);
    pool_init(&shard->transactions->pool, sizeof(struct transaction), 16);
    pool_init(&shard->transactions->key_pool, sizeof(struct transaction_key), 64);
}

static void drop_transfer(struct transaction *transaction) {
    if (transaction->transfer != NULL) {
        transfer_free(transaction->transfer);
        list_remove(&transaction->with_transfer);
        transaction->transfer = NULL;
    }
}

void transactions_release(struct shard *shard) {
    sliced_work_release(&shard->transactions->slices);
    LIST_DRAIN (struct transaction, transaction, all, &shard->transactions->all) {
        transaction_run_end(transaction);
        drop_transfer(transaction);
        (void)transaction_keys_free(shard, &transaction->keys, SIZE_MAX);
        (void)transaction_keys_free(shard, &transaction->questions, SIZE_MAX);
        arena_release(&transaction->declared.arena);
    }
    runners_release(shard);
    buffer_release(&shard->transactions->encoded);
    map_release(&shard->transactions->keys);
    map_release(&shard->transactions->names);
    map_release(&shard->transactions->partitions);
    pool_release(&shard->transactions->pool);
    pool_release(&shard->transactions->key_pool);
}

/* ---- locking ---- */

static struct transaction_key *first_key(const struct transaction *transaction) {
    return CONTAINER_OF(list_first(&transaction->keys), struct transaction_key, link);
}

/* The router has counted a client's transaction once, for its first key. Each further partition has a leader of its
 * own, and so costs as much forwarding as a request. */
static void count_for_claim(struct shard *shard, const struct transaction_key *key) {
    const struct transaction *transaction = key->transaction;
    if (!transaction->is_forwarded && key->first_in_partition == key && key != first_key(transaction) &&
        region_choose_for_lock(shard, blob_view(&key->name)) == shard->ring) {
        preferred_leader_count(shard, key->partition);
    }
}

/* A transfer moves the transaction's end far on, but no wait for a lock takes longer than one deadline. */
static void ask(struct shard *shard, struct transaction_key *key, bool may_wait) {
    struct transaction *transaction = key->transaction;
    count_for_claim(shard, key);
    if (transaction_is_snapshot(transaction)) {
        snapshot_read_key(shard, key);
        return;
    }
    const uint32_t left = transaction_left_ms(shard, transaction);
    const uint32_t period = lock_leases_period_ms(shard, transaction);
    const struct origin origin = {.kind = ORIGIN_MODULE,
                                  .requester = shard->transactions->of_keys,
                                  .may_postpone =
                                      large_writes_may_postpone(shard, &transaction->operation, &transaction->origin),
                                  .token = key->id};
    key->state = KEY_ASKED;
    transaction->awaited++;
    const struct operation operation = {
        .kind = OPERATION_LOCK,
        .flags = transaction->operation.flags & (OPERATION_MAY_SKIP_READ | OPERATION_ALLOWS_OOM | OPERATION_FOR_MOVE),
        .write_quorum = transaction->operation.write_quorum,
        .key = blob_view(&key->name),
        .deadline_ms = left < period ? left : period,
        .lock = {.age = (int64_t)transaction->age,
                 .lease_ms = lock_leases_of_new_lock_ms(shard, transaction),
                 .may_wait = may_wait},
        .client = transaction->operation.client,
        .footprint = transaction->operation.footprint,
    };
    router_route(shard, &operation, &origin);
}

static bool has_more_declared(const struct transaction *transaction) {
    const struct declared_keys *declared = &transaction->declared;
    return declared->added < declared->message.key_count + declared->message.watched_count;
}

bool transactions_collide_on(const struct shard *shard, struct view key) {
    const uint64_t hash = hash64(key, 0);
    const struct contended_key *contended = &shard->transactions->contended[hash % CONTENDED_KEYS];
    return shard_now(shard).ns < contended->until.ns && contended->hash == hash;
}

/* Transactions with the same first key, such as the workers of a job queue, would each get some of their keys and
 * restart. While they collide, they queue for the first key before they ask for the others. */
static bool must_queue_first(struct shard *shard, const struct transaction *transaction) {
    return transaction->key_count > 1 && !transaction_is_snapshot(transaction) &&
           transactions_collide_on(shard, blob_view(&first_key(transaction)->name));
}

static void note_collision(struct shard *shard, struct transaction_key *key) {
    struct transaction *transaction = key->transaction;
    if (key == first_key(transaction)) {
        const uint64_t hash = hash64(blob_view(&key->name), 0);
        shard->transactions->contended[hash % CONTENDED_KEYS] =
            (struct contended_key){hash, instant_after_ms(shard_now(shard), CONTENDED_MS)};
    }
    transaction->busy = transaction->busy == first_key(transaction) ? transaction->busy : key;
}

/* A transaction with a single key may wait for anybody, since it holds nothing else. */
static void ask_next_keys(struct shard *shard, struct transaction *transaction) {
    struct declared_keys *declared = &transaction->declared;
    uint32_t asked = 0;
    if (transaction->attempt == 1 && must_queue_first(shard, transaction) &&
        first_key(transaction)->state == KEY_FREE) {
        transaction->waits_alone = true;
        ask(shard, first_key(transaction), true);
        return;
    }
    if (transaction->unasked == NULL) {
        declared->added +=
            transaction_keys_add_declared(shard, transaction, &declared->message, declared->added, LOCK_WINDOW);
    }
    const bool gathers = transaction_is_snapshot(transaction) && read_batches_try_gather(shard);
    while (transaction->unasked != NULL && asked < LOCK_WINDOW) {
        struct transaction_key *key = CONTAINER_OF(transaction->unasked, struct transaction_key, link);
        transaction->unasked = list_next(&transaction->keys, &key->link);
        if (key->state == KEY_FREE) {
            ask(shard, key, transaction->key_count == 1);
            asked++;
        }
    }
    if (gathers) {
        read_batches_start(shard);
    }
}

/* The answers of other threads are valid only under the locks that they were asked with. */
static void forget_thread_answers(struct shard *shard, struct transaction *transaction) {
    LIST_FOR_EACH (struct transaction_key, question, link, &transaction->questions) {
        struct operation operation;
        if (execution_question_decode(blob_view(&question->name), &operation)) {
            transaction_key_keep_read(shard, question, (struct view){0});
            question->state = KEY_FREE;
        }
    }
}

/* ---- ending ---- */

/* The commit knows best what it has left locked. */
static void begin_unlocking(struct shard *shard, struct transaction *transaction, enum transaction_phase phase) {
    transaction_run_end(transaction);
    lock_leases_stop(shard, transaction);
    if (transaction->phase == PHASE_COMMITTING) {
        transaction_unlock_all(shard, transaction);
    }
    const bool has_locks = transaction->phase != PHASE_COMMITTING && !transaction_is_snapshot(transaction);
    transaction->unlocking = has_locks ? list_first(&transaction->keys) : NULL;
    transaction->phase = phase;
}

/* Returns true once all keys are unlocked. Their holders get time for other requests in between. */
static bool unlock_some(struct shard *shard, struct transaction *transaction) {
    if (transaction->unlocking != NULL) {
        lock_leases_give_up_some(shard, transaction);
    }
    if (transaction->unlocking != NULL) {
        transaction_rest(shard, transaction, 1);
    }
    return transaction->unlocking == NULL;
}

/* The transaction answers with its `failure` and `detail`, or with its reply if it has not failed. */
static void begin_ending(struct shard *shard, struct transaction *transaction) {
    begin_unlocking(shard, transaction, PHASE_ENDING);
}

static void end_with_result(struct shard *shard, struct transaction *transaction, struct result result) {
    transaction_take_failure(shard, transaction, &result);
    begin_ending(shard, transaction);
}

static void end_with(struct shard *shard, struct transaction *transaction, enum outcome outcome, struct view detail) {
    end_with_result(shard, transaction, (struct result){.outcome = outcome, .detail = detail});
}

static void end_refused(struct shard *shard, struct transaction *transaction, enum reason reason, struct view error) {
    end_with_result(shard, transaction, result_refused(reason, error));
}

/* The coordinator of an expired key announces its expiry, and the events of a write that replaces it must follow. */
static void publish_events(struct shard *shard, const struct transaction *transaction) {
    const struct transaction_key *expired = transaction->commit.expired;
    if (expired != NULL) {
        notifications_publish_at_coordinator(shard, expired->partition, blob_view(&transaction->events));
    } else {
        notifications_publish(shard, blob_view(&transaction->events));
    }
}

static void end_done(struct shard *shard, struct transaction *transaction) {
    publish_events(shard, transaction);
    end_with(shard, transaction, OUTCOME_DONE, (struct view){0});
}

/* That a lock has found no leader says nothing about the node that runs the transaction. */
static enum reason reason_to_report(const struct transaction *transaction) {
    const bool has_failed = !outcome_is_good(transaction->failure) && transaction->failure != OUTCOME_INDOUBT;
    return has_failed && !reason_is_not_leader(transaction->reason) ? transaction->reason : REASON_NONE;
}

static void free_and_answer(struct shard *shard, struct transaction *transaction) {
    const struct origin origin = transaction->origin;
    struct blob reply = transaction->reply;
    struct blob detail = transaction->detail;
    struct result result = {
        .outcome = transaction->failure,
        .regions = transaction->regions,
        .work_us = reported_work_us(transaction->work_ns),
        .is_logged = transaction->commit.has_earlier_reply ||
                     (transaction->operation.attempt.is_repeated && transaction->commit.round == ROUND_COMMITTED),
        .horizon = transaction->commit.horizon,
        .no_ops = transaction->no_ops,
        .sole_holders = key_filter_is_empty(transaction->no_ops) ? 0 : transaction->sole_holders,
        .object = transaction->failure == OUTCOME_DONE ? blob_view(&reply) : (struct view){0},
        .reason = reason_to_report(transaction),
        .detail = blob_view(&detail),
    };
    if (transaction->is_linearizable && reason_is_limit(result.reason) &&
        !key_is_internal(transaction->operation.key)) {
        result.reason = REASON_NONE; /* the Redis front end must not run it in parts */
    }
    if (transaction->failure == OUTCOME_BUSY && transaction->postponed_bytes > 0) {
        result = large_reads_postponement(shard, transaction->postponed_bytes + transaction->read_bytes);
    }
    transaction->operation.transaction.reads_snapshot = false; /* it may be routed again */
    const bool is_postponed =
        (transaction_is_snapshot(transaction) && snapshot_end_reading(shard, transaction)) ||
        (result.outcome == OUTCOME_BUSY && large_reads_intercept(shard, &transaction->operation, &origin, &result)) ||
        retries_take(shard, &transaction->operation, &origin, &result, transaction->began);
    list_remove(&transaction->all);
    timers_cancel(&shard->timers, &transaction->alarm.timer);
    arena_release(&transaction->declared.arena);
    blob_give(&shard->blobs, &transaction->bytes);
    blob_give(&shard->blobs, &transaction->events);
    blob_give(&shard->blobs, &transaction->published);
    pool_give(&shard->transactions->pool, transaction);
    if (!is_postponed) {
        origin_answer(shard, &origin, &result);
    }
    blob_give(&shard->blobs, &reply);
    blob_give(&shard->blobs, &detail);
}

static void go_on_ending(struct shard *shard, struct transaction *transaction) {
    if (!unlock_some(shard, transaction)) {
        return;
    }
    transaction_commit_release(shard, transaction);
    drop_transfer(transaction);
    transaction->phase = transaction->unconfirmed != NULL ? PHASE_CONFIRMING : PHASE_FREEING;
}

/* Returns false once the transaction is gone. */
static bool go_on_freeing(struct shard *shard, struct transaction *transaction) {
    if (!transaction_keys_free(shard, &transaction->keys, KEYS_FREED_AT_ONCE) ||
        !transaction_keys_free(shard, &transaction->questions, KEYS_FREED_AT_ONCE)) {
        transaction_note_work(shard, transaction, KEYS_FREED_AT_ONCE);
        return true;
    }
    if (transaction->guesses == GUESSES_FAILED) {
        repeat_without_guesses(shard, transaction);
    }
    free_and_answer(shard, transaction);
    return false;
}

/* ---- restarting ---- */

/* Restarts in a later step. Within this one the time stands still, so nothing that was in the way would be gone. */
static void rest_and_restart(struct shard *shard, struct transaction *transaction) {
    begin_unlocking(shard, transaction, PHASE_RESTARTING);
    transaction->must_rest = true;
}

/* What was in its way twice within a moment, such as too few reachable replicas, will be there for a while. To try as
 * fast as answers come would take all of a core until the deadline. */
static void restart(struct shard *shard, struct transaction *transaction) {
    bool has_just_begun =
        transaction->attempt > 1 && shard_now(shard).ns < instant_after_ms(transaction->attempt_began, REST_MS).ns;
    begin_unlocking(shard, transaction, PHASE_RESTARTING);
    transaction->must_rest = transaction->busy == NULL ? has_just_begun : transaction->waits_alone;
    if (transaction->busy != NULL && transaction->busy != first_key(transaction) &&
        must_queue_first(shard, transaction)) {
        transaction->busy = first_key(transaction);
        transaction->must_rest = true;
    }
}

static void begin_attempt(struct shard *shard, struct transaction *transaction) {
    transaction->attempt++;
    transaction->rehearsals = 0;
    transaction->attempt_began = shard_now(shard);
    transaction->flush_words = shard->flush->words;
    transaction->chance.wall = shard_wall(shard);
    transaction->phase = PHASE_LOCKING;
    lock_leases_reset(transaction);
    transaction_commit_reset(shard, transaction);
}

/* It keeps its age and its keys, so it will not meet the same older transaction in the middle of its run again. */
static void lock_again(struct shard *shard, struct transaction *transaction) {
    struct transaction_key *busy = transaction->busy;
    shard->transactions->begun_anew++;
    transaction->queue_has_moved = false;
    forget_thread_answers(shard, transaction);
    blob_give(&shard->blobs, &transaction->published);
    transaction->unasked = list_first(&transaction->keys);
    transaction->waits_alone = busy != NULL;
    transaction->busy = NULL;
    transaction->failed_attempts += transaction->must_restart ? 1 : 0;
    transaction->must_restart = false;
    transaction->failure = OUTCOME_DONE;
    begin_attempt(shard, transaction);
    if (busy != NULL) {
        ask(shard, busy, true);
    }
}

/* A key that only a rehearsal has used may be unavailable, too large, or of another consistency. */
static void blame_guesses(const struct shard *shard, struct transaction *transaction) {
    if (transaction->guesses == GUESSES_MADE && transaction_has_time_to_commit(shard, transaction)) {
        transaction->guesses = GUESSES_FAILED;
    }
}

static bool has_failed_too_often(const struct shard *shard, const struct transaction *transaction) {
    return !transaction_has_time_to_commit(shard, transaction) ||
           ((transaction->operation.transaction.is_impatient || transaction->guesses == GUESSES_MADE) &&
            transaction->failed_attempts >= REPEATED_FAILURES);
}

static void go_on_restarting(struct shard *shard, struct transaction *transaction) {
    if (!unlock_some(shard, transaction)) {
        return;
    }
    if (transaction_is_snapshot(transaction)) {
        snapshot_fail(transaction, SNAPSHOT_OUTDATED);
        begin_ending(shard, transaction);
    } else if (transaction->must_rest || transaction->leases.awaited > 0 ||
               commit_pause_holds_back(shard, transaction)) {
        transaction->must_rest = false;
        transaction_rest(shard, transaction, REST_MS);
    } else if (transaction->must_restart && has_failed_too_often(shard, transaction)) {
        blame_guesses(shard, transaction);
        end_with(shard, transaction, OUTCOME_NOREPLICAS, (struct view){0});
    } else if (transaction->queue_has_moved && !transaction->must_restart &&
               !lock_leases_restart_deadline(shard, transaction) && lock_leases_must_return(shard, transaction)) {
        end_with_result(shard, transaction,
                        (struct result){.outcome = OUTCOME_NOREPLICAS, .reason = REASON_LONG_QUEUE});
    } else {
        lock_again(shard, transaction);
    }
}

/* ---- after the run ---- */

/* The run has left one write to a transfer. When that has finished, a second run makes all deltas. */
static void begin_transfer(struct shard *shard, struct transaction *transaction, const struct operation *write) {
    struct transfer_lock *locks = ARENA_ARRAY(&shard->scratch, struct transfer_lock, transaction->key_count);
    struct transfer_lock *lock = locks;
    const bool is_logged = transaction_is_logged(transaction);
    for (struct list_node *node = list_first(&transaction->keys); node != NULL;
         node = list_next(&transaction->keys, node), lock++) {
        struct transaction_key *key = CONTAINER_OF(node, struct transaction_key, link);
        lock->key = blob_view(&key->name);
        lock->held = transaction_key_decode(key, &shard->scratch, &lock->object);
        transaction->destination = view_equal(lock->key, write->key) ? key : transaction->destination;
    }
    if (transaction->transfer != NULL &&
        !transfer_resume(shard, transaction->transfer, locks, transaction->chance.wall, is_logged)) {
        drop_transfer(transaction);
    }
    if (attempt_exists(&transaction->operation.attempt)) { /* no log would have its receipt */
        end_with_result(shard, transaction,
                        (struct result){.outcome = OUTCOME_NOREPLICAS, .reason = REASON_NO_RECEIPT});
        return;
    }
    if (transaction->transfer == NULL && transaction->transfers++ == TRANSFERS_MAX) {
        end_with(
            shard, transaction, OUTCOME_REFUSED,
            VIEW("BUSY the keys or their replicas kept changing while the command copied a large collection; nothing "
                 "was written. Retry shortly"));
        return;
    }
    if (transaction->transfer == NULL) {
        transaction->transfer = transfer_new(shard, transaction->number, write, locks, transaction->key_count,
                                             transaction->chance.wall, is_logged);
        list_push_back(&shard->transactions->with_transfers, &transaction->with_transfer);
        shard->transactions->transfers++;
        (void)lock_leases_extend_transfer(shard, transaction, transfer_deadline(transaction->transfer));
    }
    transaction->phase = PHASE_TRANSFERRING;
    transaction_run_end(transaction);
    timers_schedule(&shard->timers, &transaction->alarm.timer, instant_after_ns(shard_now(shard), 1));
}

/* The run has expected elements. If there are none, the destination is deleted or left alone. */
static void correct_transfer_events(struct shard *shard, struct transaction *transaction, struct view reply) {
    const struct transaction_key *destination = transaction->destination;
    const struct key_events deletion = {destination->commit.written_bytes > 0 ? 1 : 0, {KEY_EVENT_DEL}};
    if (deletion.count == 0 || view_equal(reply, VIEW(":0\r\n"))) {
        buffer_clear(&shard->encoded);
        event_records_add(&shard->encoded, shard->notify_flags, &deletion, blob_view(&destination->name));
        blob_give(&shard->blobs, &transaction->events);
        transaction->events = blob_copy(&shard->blobs, buffer_view(&shard->encoded));
    }
}

static void commit_transfer(struct shard *shard, struct transaction *transaction) {
    struct view reply = transfer_reply(shard, transaction->transfer);
    if (reply.size > 0) {
        blob_give(&shard->blobs, &transaction->reply);
        transaction->reply = blob_copy(&shard->blobs, reply);
    }
    correct_transfer_events(shard, transaction, reply);
    transaction_run_end(transaction);
    transaction_commit_begin(shard, transaction);
}

static void finish_run(struct shard *shard, struct transaction *transaction) {
    const struct execution *execution = transaction_run_execution(transaction);
    if (transaction->commit.has_transferred && execution->run.transfer.kind != OPERATION_NONE) {
        commit_transfer(shard, transaction);
        return;
    }
    const size_t bytes = execution_large_bytes(shard, execution, &transaction->operation);
    if (execution->run.postponed_bytes > 0 ||
        large_writes_must_wait(shard, &transaction->operation, &transaction->origin, bytes)) {
        transaction->postponed_bytes = bytes;
        end_with(shard, transaction, OUTCOME_BUSY, (struct view){0});
        return;
    }
    blob_give(&shard->blobs, &transaction->reply);
    transaction->reply = blob_copy(&shard->blobs, buffer_view(&execution->reply));
    if (!no_op_keys_find(shard, transaction)) {
        end_with(shard, transaction, OUTCOME_NOREPLICAS, VIEW(WRITE_SCOPE_REFUSAL));
        return;
    }
    blob_give(&shard->blobs, &transaction->events);
    transaction->events = blob_copy(&shard->blobs, buffer_view(&execution->events.records));
    if (execution->run.transfer.kind != OPERATION_NONE) {
        begin_transfer(shard, transaction, &execution->run.transfer);
        return;
    }
    drop_transfer(transaction); /* of an earlier attempt, when the source was larger */
    transaction->published = blob_copy(&shard->blobs, buffer_view(&execution->published));
    if (execution->run.written_bytes == 0 && transaction->published.size == 0 &&
        (!transaction_is_logged(transaction) || transaction_is_snapshot(transaction))) {
        end_done(shard, transaction);
    } else {
        transaction_run_end(transaction);
        transaction_commit_begin(shard, transaction);
    }
}

/* ---- running ---- */

static bool must_await_backup(const struct shard *shard, struct transaction *transaction) {
    const struct execution *execution = transaction_run_execution(transaction);
    return (execution->run.written_bytes > 0 || execution->run.transfer.kind != OPERATION_NONE) &&
           commit_pause_holds_back(shard, transaction);
}

/* A transaction that finds no free runner gives up its locks, because the runners may be waiting for them. */
static void run(struct shard *shard, struct transaction *transaction, uint64_t slice_end_ns) {
    const bool meets_flush = flush_was_under_way(shard, transaction->flush_words);
    if (meets_flush || (transaction->run == NULL && !transaction_run_begin(shard, transaction))) {
        if (!meets_flush && transaction_is_snapshot(transaction)) {
            transaction_rest(shard, transaction, REST_MS);
        } else {
            rest_and_restart(shard, transaction);
        }
        return;
    }
    enum run_state state = transaction_run_resume(shard, transaction, slice_end_ns);
    /* A short run waits for a backup without its locks, so that it holds up no other command. */
    const bool awaits_backup = state == RUN_FINISHED && must_await_backup(shard, transaction);
    if (transaction_is_snapshot(transaction) && transaction_run_execution(transaction)->run.locking_operations > 0) {
        snapshot_fail(transaction, SNAPSHOT_NEEDS_LOCKS);
    } else if (state == RUN_MUST_REPEAT) {
        transaction_run_end(transaction);
    } else if (state == RUN_REFUSED) {
        if (transaction_run_execution(transaction)->run.reason == REASON_LIMIT &&
            transaction->read_bytes > shard->load.budget.transaction_bytes / NOTABLE_MEMORY_DIVISOR) {
            blame_guesses(shard, transaction);
        }
        end_with_result(shard, transaction, execution_refusal(transaction_run_execution(transaction)));
    } else if (state == RUN_IS_OUTDATED || (awaits_backup && !transaction->leases.is_long)) {
        rest_and_restart(shard, transaction);
    } else if (state == RUN_FINISHED && (awaits_backup || lock_leases_are_being_renewed(transaction) ||
                                         lock_leases_reserve_commit_time(shard, transaction))) {
        transaction_rest(shard, transaction, 1);
    } else if (state == RUN_FINISHED) {
        finish_run(shard, transaction);
    } else if (transaction_run_awaits_memory(transaction)) {
        transaction->leases.work += NS_PER_MS / WORK_UNIT_NS; /* the other command's work brings this one nearer too */
        transaction_rest(shard, transaction, 1);
    }
}

/* The oldest transaction goes first. If those whose clients have timed out stayed in the queue, the retries would wait
 * behind them and time out in turn, and no client would ever get a reply again. */
static bool has_queued_in_vain(const struct transaction *transaction) {
    return (transaction->attempt > 1 || transaction->waits_alone) && origin_client_has_left(&transaction->origin, true);
}

/* Returns false if the transaction has run out of time or memory, or a request has failed. */
static bool check_limits(struct shard *shard, struct transaction *transaction) {
    bool is_late = transaction_left_ms(shard, transaction) == 0;
    if (transaction->is_mixed && transaction->meets_switch) {
        end_refused(shard, transaction, REASON_NONE, VIEW(SWITCHING_ERROR));
    } else if (transaction->is_mixed) {
        end_refused(shard, transaction, REASON_MIXED_KEYS, VIEW(MIXED_KEYS_ERROR));
    } else if (transaction->is_linearizable && transaction->commit.is_sloppy) {
        end_with(shard, transaction, OUTCOME_NOREPLICAS, (struct view){0});
    } else if (transaction->read_bytes + transaction->postponed_bytes > shard->load.budget.transaction_bytes) {
        end_refused(shard, transaction, REASON_LIMIT, VIEW(LIMIT_ERROR_TRANSACTION_MEMORY));
    } else if (transaction->failure != OUTCOME_DONE) {
        begin_ending(shard, transaction);
    } else if (is_late && transaction->failed_attempts >= REPEATED_FAILURES) {
        end_with(shard, transaction, OUTCOME_NOREPLICAS, (struct view){0}); /* that is what has taken its time */
    } else if (is_late || has_queued_in_vain(transaction)) {
        end_refused(shard, transaction, REASON_LOCK_TIMEOUT, VIEW(LOCK_TIMEOUT_ERROR));
    }
    return transaction->phase == PHASE_LOCKING;
}

static void go_on_locking(struct shard *shard, struct transaction *transaction, uint64_t slice_end_ns) {
    const char *kill_error = transaction_run_kill_error(transaction);
    if (kill_error != NULL) {
        end_refused(shard, transaction, REASON_KILLED, view_of_string(kill_error));
        return;
    }
    if (transaction_is_snapshot(transaction) && !snapshot_is_valid(shard, transaction)) {
        begin_ending(shard, transaction);
        return;
    }
    if (!check_limits(shard, transaction)) {
        blame_guesses(shard, transaction);
        return;
    }
    if (transaction->busy != NULL && transaction->busy->is_guess) {
        blame_guesses(shard, transaction); /* instead of waiting for a key that it may not need */
    }
    if (transaction->guesses == GUESSES_FAILED) {
        begin_ending(shard, transaction);
        return;
    }
    if (transaction->busy != NULL || transaction->must_restart) {
        restart(shard, transaction);
        return;
    }
    transaction_note_work(shard, transaction, 0);
    if ((transaction->unasked != NULL || has_more_declared(transaction)) &&
        !transaction_run_is_rehearsal(transaction)) {
        ask_next_keys(shard, transaction);
        transaction->has_waited_in_run |= transaction->run != NULL && transaction->awaited > 0;
    } else {
        run(shard, transaction, slice_end_ns);
    }
}

static void go_on_committing(struct shard *shard, struct transaction *transaction) {
    transaction_note_work(shard, transaction, transaction->key_count);
    switch (transaction_commit_advance(shard, transaction)) {
    case COMMIT_UNDER_WAY:
        break;
    case COMMIT_DONE:
        end_done(shard, transaction);
        break;
    case COMMIT_IN_DOUBT:
        if (!transaction_is_logged(transaction)) {
            publish_events(shard, transaction);
        }
        end_with(shard, transaction, OUTCOME_INDOUBT, (struct view){0});
        break;
    case COMMIT_LOST_LOCKS:
        transaction->must_restart = true;
        restart(shard, transaction);
        break;
    case COMMIT_REFUSED:
        begin_ending(shard, transaction);
        break;
    }
}

/* ---- time slices ---- */

static bool can_go_on(const struct transaction *transaction) {
    return transaction->awaited == 0 && !transaction->is_resting && transaction->phase != PHASE_TRANSFERRING &&
           !list_node_linked(&transaction->ready);
}

/* Works for as long as all that it asks for is answered at once, and the slice lasts. */
static void work_until(struct shard *shard, struct transaction *transaction, uint64_t slice_end_ns) {
    transaction->is_advancing = true;
    while (can_go_on(transaction)) {
        if (transaction->phase == PHASE_LOCKING) {
            go_on_locking(shard, transaction, slice_end_ns);
        } else if (transaction->phase == PHASE_COMMITTING) {
            go_on_committing(shard, transaction);
        } else if (transaction->phase == PHASE_RESTARTING) {
            go_on_restarting(shard, transaction);
        } else if (transaction->phase == PHASE_ENDING) {
            go_on_ending(shard, transaction);
        } else if (transaction->phase == PHASE_CONFIRMING) {
            transaction->phase = no_op_keys_confirm(shard, transaction) ? PHASE_CONFIRMING : PHASE_FREEING;
        } else if (!go_on_freeing(shard, transaction)) {
            return;
        }
        if (can_go_on(transaction) && core_work_clock(shard) >= slice_end_ns) {
            list_push_back(&shard->transactions->ready, &transaction->ready);
            sliced_work_wake(&shard->transactions->slices);
        }
    }
    transaction->is_advancing = false;
}

static void go_on(struct shard *shard, struct transaction *transaction) {
    if (!transaction->is_advancing && !transaction->is_asking && can_go_on(transaction)) {
        work_until(shard, transaction, core_work_clock(shard) + runners_slice_ns(shard));
    }
}

/* All ready transactions share each slice, so other clients wait no longer if there are many. */
static bool take_turn(struct shard *shard) {
    struct list *ready = &shard->transactions->ready;
    const uint64_t slice_end_ns =
        core_work_clock(shard) + (sliced_work_has_real_time(shard) ? WORK_SLICE_NS : runners_slice_ns(shard));
    do {
        struct list_node *node = list_take_first(ready);
        if (node != NULL) {
            work_until(shard, CONTAINER_OF(node, struct transaction, ready), slice_end_ns);
        }
    } while (!list_empty(ready) && core_work_clock(shard) < slice_end_ns);
    return !list_empty(ready);
}

/* ---- answers ---- */

/* Keys of one partition that have different holders cannot be written together. */
static void note_holder(struct transaction_key *key) {
    struct transaction_key *first = key->first_in_partition;
    if (first->holder_attempt != key->transaction->attempt) {
        first->holder_attempt = key->transaction->attempt;
        first->partition_holder = key->holder;
    } else if (!node_id_equal(first->partition_holder, key->holder)) {
        key->transaction->must_restart = true;
    }
}

static void take_held(struct shard *shard, struct transaction_key *key, const struct result *result) {
    struct transaction *transaction = key->transaction;
    struct held_message held;
    struct object object;
    bool is_held = result->outcome == OUTCOME_DONE && held_message_decode(result->object, &held) &&
                   (held.object.size == 0 || object_decode(held.object, &shard->scratch, &object));
    key->state = KEY_FREE;
    if (is_held) {
        transaction_key_keep_read(shard, key, result->object);
        buffer_clear(&key->changes);
        buffer_clear(&key->fetched);
        key->used = NULL;
        transaction->sole_holders |= result->sole_holders;
        key->hold = held.hold;
        key->holder = held.holder;
        transaction_commit_note_lock(shard, key, &held, result);
        key->absent_since = result->absent_since;
        key->has_blocked = result->reason == REASON_HAS_BLOCKED;
        key->state = KEY_HELD;
        if (transaction->waits_alone) {
            transaction_queue_note_wait(shard, &transaction->operation);
            transaction->queue_has_moved = true;
        }
        transaction->waits_alone = false;
        note_holder(key);
    } else if (result->outcome == OUTCOME_UNCHANGED) {
        transaction->queue_has_moved |= result->reason == REASON_QUEUE_MOVES;
        note_collision(shard, key);
    } else if (result->outcome == OUTCOME_INDOUBT || result->outcome == OUTCOME_DONE) {
        /* The coordinator is gone, or its answer cannot be read. Nothing is written yet, so another may be asked. */
        transaction->must_restart = true;
    } else {
        transaction->postponed_bytes += large_reads_postponed_bytes(result);
        transaction_take_failure(shard, transaction, result);
    }
}

static void take_nodes(struct shard *shard, struct transaction_key *key, const struct result *result) {
    key->state = KEY_HELD;
    if (result->outcome == OUTCOME_DONE) {
        transaction_run_take_nodes(key, result->object);
    } else if (result->outcome == OUTCOME_REFUSED) {
        transaction_take_failure(shard, key->transaction, result);
    } else {
        key->transaction->must_restart = true;
    }
}

static void take_told(struct shard *shard, struct transaction_key *question, const struct result *result) {
    if (question->state != KEY_ASKED) {
        return; /* it has stood for the transaction's messages, whose failure cannot undo the commit */
    }
    question->state = KEY_FREE;
    if (result->outcome == OUTCOME_DONE) {
        transaction_key_keep_read(shard, question, result->object);
        question->state = KEY_HELD;
    } else {
        transaction_take_failure(shard, question->transaction, result);
    }
}

static void on_key_answer(struct shard *shard, uint64_t token, const struct result *result) {
    struct map_node *node = map_first(&shard->transactions->keys, token & ~RENEWAL_TOKEN_BIT);
    if (node == NULL) {
        return; /* nobody wanted to know */
    }
    struct transaction_key *key = CONTAINER_OF(node, struct transaction_key, node);
    struct transaction *transaction = key->transaction;
    if ((token & RENEWAL_TOKEN_BIT) != 0) {
        lock_leases_answered(transaction, result);
        return;
    }
    transaction->awaited--;
    transaction->regions |= regions_of_result(shard, result);
    transaction->leases.work += transaction->phase == PHASE_LOCKING && result->outcome == OUTCOME_DONE ? 1 : 0;
    if (transaction->phase == PHASE_CONFIRMING) {
        no_op_keys_answered(shard, transaction, result);
    } else if (key->is_question) {
        take_told(shard, key, result);
    } else if (key->state == KEY_ASKED) {
        (transaction_is_snapshot(transaction) ? snapshot_take_key : take_held)(shard, key, result);
    } else if (key->state == KEY_FETCHING) {
        take_nodes(shard, key, result);
    } else {
        transaction_commit_answered(shard, key, result);
    }
    go_on(shard, transaction);
}

/* ---- transfers ---- */

static void end_transfer_round(struct shard *shard, struct transaction *transaction) {
    enum transfer_state state = transfer_end_round(shard, transaction->transfer);
    if (!lock_leases_extend_transfer(shard, transaction, transfer_deadline(transaction->transfer)) ||
        (state == TRANSFER_FINISHED && !source_is_heard(&transaction->origin.source))) {
        end_with(shard, transaction, OUTCOME_NOREPLICAS, (struct view){0});
    } else if (state == TRANSFER_FAILED) {
        end_with_result(shard, transaction, transfer_refusal(transaction->transfer));
    } else if (state == TRANSFER_FINISHED) {
        transaction->commit.has_transferred = true;
        transaction->phase = PHASE_LOCKING;
    } else if (state == TRANSFER_LOST_LOCKS || transaction->must_restart) {
        transaction->must_restart = true;
        rest_and_restart(shard, transaction);
    } else {
        timers_schedule(&shard->timers, &transaction->alarm.timer, transfer_next_round(shard, transaction->transfer));
    }
    go_on(shard, transaction);
}

static void on_transfer_answer(struct shard *shard, uint64_t token, const struct result *result) {
    struct list *transactions = &shard->transactions->with_transfers;
    LIST_FOR_EACH (struct transaction, transaction, with_transfer, transactions) {
        if (transaction->number == transfer_id_of(token)) {
            if (transfer_take_answer(shard, transaction->transfer, token, result)) {
                end_transfer_round(shard, transaction);
            }
            return;
        }
    }
}

static void on_alarm(struct shard *shard, struct alarm *alarm) {
    struct transaction *transaction = CONTAINER_OF(alarm, struct transaction, alarm);
    if (transaction->is_resting) {
        transaction->is_resting = false;
        go_on(shard, transaction);
    } else if (commit_pause_holds_back(shard, transaction)) {
        timers_schedule(&shard->timers, &alarm->timer, instant_after_ms(shard_now(shard), REST_MS));
    } else if (transfer_begin_round(shard, transaction->transfer)) {
        end_transfer_round(shard, transaction);
    }
}

/* ---- the beginning ---- */

/* The keys past the first window are added when their turn comes, from a decoding that outlives this step. */
static void add_first_keys(struct shard *shard, struct transaction *transaction, const struct script_message *message) {
    struct declared_keys *declared = &transaction->declared;
    size_t count = message->key_count + message->watched_count;
    declared->added = transaction_keys_add_declared(shard, transaction, message, 0, LOCK_WINDOW);
    if (declared->added < count) {
        (void)transaction_decode_message(&transaction->operation, &declared->arena, &declared->message);
    }
}

/* Returns NULL if the operation is malformed, and has been answered. */
static struct transaction *transaction_new(struct shard *shard, const struct operation *operation,
                                           const struct origin *origin) {
    struct script_message message;
    if (!transaction_decode_message(operation, &shard->scratch, &message)) {
        origin_answer_outcome(shard, origin, OUTCOME_REFUSED,
                              "ERR internal error: the script or transaction request is malformed");
        return NULL;
    }
    struct transaction *transaction = pool_take(&shard->transactions->pool);
    transaction->origin = *origin;
    transaction->bytes = operation_keep(shard, operation, &transaction->operation);
    transaction->is_forwarded = transaction_attempted_operation(transaction) != NULL;
    list_init(&transaction->keys);
    list_init(&transaction->questions);
    list_push_back(&shard->transactions->all, &transaction->all);
    transaction->alarm.ring = on_alarm;
    transaction->began = shard_now(shard);
    transaction->until = instant_after_ms(transaction->began, operation->deadline_ms);
    transaction->chance.seed = rng_next(&shard->rng);
    /* Of two that began at the same time neither is older, so the time has some chance in its last bits. */
    transaction->age = (shard_time(shard).value << 8 | (rng_next(&shard->rng) & 0xff)) & INT64_MAX;
    transaction->number = shard->transactions->begun++;
    begin_attempt(shard, transaction);
    if (operation->transaction.reads_snapshot) {
        snapshot_begin_reading(shard, transaction);
    }
    add_first_keys(shard, transaction, &message);
    lock_leases_allow_for_distance(shard, transaction);
    return transaction;
}

static void repeat_without_guesses(struct shard *shard, struct transaction *failed) {
    struct transaction *transaction = transaction_new(shard, &failed->operation, &failed->origin);
    ENSURE(transaction != NULL);
    transaction->guesses = GUESSES_FORBIDDEN;
    transaction->began = failed->began;
    transaction->until = failed->until;
    transaction->age = failed->age;
    failed->origin = (struct origin){.kind = ORIGIN_NOBODY};
    failed->failure = OUTCOME_REFUSED;
    transaction_rest(shard, transaction, 1);
}

void transactions_begin_with(struct shard *shard, const struct operation *operation, const struct origin *origin,
                             const struct view *more_keys, size_t more_count) {
    struct transaction *transaction = transaction_new(shard, operation, origin);
    if (transaction == NULL) {
        return;
    }
    for (size_t i = 0; i < more_count; i++) {
        (void)transaction_keys_add(shard, transaction, &transaction->keys, more_keys[i]);
    }
    go_on(shard, transaction);
}

void transactions_begin(struct shard *shard, const struct operation *operation, const struct origin *origin) {
    transactions_begin_with(shard, operation, origin, NULL, 0);
}

uint64_t transactions_oldest_label(const struct shard *shard) {
    const struct list *all = &shard->transactions->all;
    uint64_t oldest = UINT64_MAX;
    LIST_FOR_EACH (struct transaction, transaction, all, all) {
        uint64_t label = transaction->commit.label;
        oldest = label < oldest ? label : oldest;
    }
    return oldest;
}

void transactions_figures(const struct shard *shard, const struct figure_list *list) {
    figure_count(list, VIEW("gramme_transactions"), shard->transactions->begun);
    figure_count(list, VIEW("gramme_transactions_begun_anew"), shard->transactions->begun_anew);
    figure_count(list, VIEW("gramme_transaction_rehearsals"), shard->transactions->rehearsals);
    figure_count(list, VIEW("gramme_transaction_snapshots"), shard->transactions->snapshots);
    figure_count(list, VIEW("gramme_transaction_snapshots_failed"), shard->transactions->failed_snapshots);
    figure_count(list, VIEW("gramme_collection_node_requests"), shard->transactions->node_requests);
    figure_count(list, VIEW("gramme_collection_transfers"), shard->transactions->transfers);
    figure_count(list, VIEW("gramme_keys_held"), shard->coordinator->locks_granted);
    figure_count(list, VIEW("gramme_groups_written"), shard->tree_nodes->installs);
}
