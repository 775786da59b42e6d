#include "coordinator/lifecycle.h"

#include "consensus/availability.h"
#include "consensus/lease.h"
#include "coordinator/locks/write_turns.h"
#include "base/mutant.h"
#include "consensus/logs.h"
#include "coordinator/writes/batch.h"
#include "coordinator/locks/key_lock.h"
#include "coordinator/reads/large_reads.h"
#include "coordinator/locks/locks.h"
#include "coordinator/regions/no_ops.h"
#include "coordinator/quorums/participants.h"
#include "coordinator/reads/read.h"
#include "coordinator/log/repeats.h"
#include "coordinator/deadlines/retries.h"
#include "coordinator/request_events.h"
#include "coordinator/writes/versioning.h"
#include "queues/held_replies.h"
#include "queues/waits.h"
#include "queues/woken_clients.h"
#include "regions/shipping.h"
#include "replica/sync/missed_writes.h"
#include "shared/deadline.h"

/* At most this many bytes of large values are being written at once, or a single larger value. Disks and connections
 * work in order, so small writes would otherwise queue behind all the large ones. */
enum { LARGE_BYTES_IN_FLIGHT_MAX = 16 * 1024 * 1024 };

/* ---- starting ---- */

static uint32_t waited_us(const struct shard *shard, const struct request *request) {
    return (uint32_t)((shard_now(shard).ns - request->begun.ns) / NS_PER_US);
}

static bool skips_key_lock(const struct request *request) {
    return MUTANT(KEY_UNHELD) && request->operation.kind == OPERATION_LOCK;
}

/* A read that overlaps with a push could see the item before a blocked client has taken it. A wait that finds an item
 * gives its client the key, so no other pop may begin meanwhile. And a leader's read that overlaps with a write
 * could find the key expired just before that write renews it. */
static bool must_exclude_writes(const struct shard *shard, const struct operation *read) {
    const bool serves_in_turn = woken_clients_are_alone(shard) && !operation_reads_one_replica(read) &&
                                (operation_is(read, TRAIT_SLEEPS) || waits_has_any(shard, read->key));
    return (serves_in_turn || operation_needs_leader(read)) && key_lock_holder(shard, read->key) == NULL;
}

static void answer_known_attempt(struct shard *shard, struct request *request);

static void start(struct shard *shard, struct request *request) {
    request->queued_us += waited_us(shard, request);
    if (request_needs_leader(request)) {
        logs_check_leader(shard, request->partition);
        if (request->operation.kind == OPERATION_LOCK) {
            availability_check_leader(shard, request->partition, 0);
        }
        if (!leader_serves(shard, request->partition)) {
            request_redirect(shard, request);
            return;
        }
        if (!repeats_admit(shard, request->partition, &request->operation.attempt)) {
            answer_known_attempt(shard, request);
            return;
        }
        request->agreement.phase = AGREEMENT_STARTED;
    }
    if (operation_is_read(&request->operation)) {
        if (must_exclude_writes(shard, &request->operation)) {
            key_lock_acquire(shard, request);
        }
        read_begin(shard, request);
        return;
    }
    if (!request_reads_before_writing(request)) {
        batch_begin(shard, request);
        return;
    }
    if (!request->holds_key && !skips_key_lock(request)) {
        key_lock_acquire(shard, request);
    }
    read_begin(shard, request);
}

static bool has_room_for_large(const struct coordinator *coordinator, const struct request *request) {
    return coordinator->large_bytes == 0 ||
           coordinator->large_bytes + request->operation.value.size <= LARGE_BYTES_IN_FLIGHT_MAX;
}

static void count_as_large(struct coordinator *coordinator, struct request *request) {
    request->large_bytes = request->operation.value.size;
    coordinator->large_bytes += request->large_bytes;
}

/* Many short reads of collections add up to a long step, as when SUNION scans its sources. Their scratch memory is a
 * measure of their time. */
static bool must_defer(const struct shard *shard, const struct request *request) {
    enum { QUERY_STEP_BYTES = 1024 * 1024 };
    return load_step_is_full(shard) ||
           (request->operation.kind == OPERATION_QUERY && arena_bytes(&shard->scratch) > QUERY_STEP_BYTES &&
            !key_is_internal(request->operation.key));
}

static void await_next_step(struct shard *shard) {
    timers_schedule(&shard->timers, &shard->coordinator->next_step.timer, (struct instant){shard_now(shard).ns + 1});
}

/* A write locks its key while it is postponed, so that later requests for the key stay behind it. */
static void postpone(struct shard *shard, struct request *request, enum request_state state, struct list *list) {
    if (!operation_is_read(&request->operation) ||
        (request_needs_leader(request) && must_exclude_writes(shard, &request->operation))) {
        key_lock_acquire(shard, request);
    }
    request->state = state;
    list_push_back(list, &request->waiter.link);
}

/* Other requests have gone first. */
static void on_turn(struct shard *shard, struct waiter *waiter, bool has_happened) {
    (void)has_happened;
    request_queue_again(shard, CONTAINER_OF(waiter, struct request, waiter));
}

void request_enter(struct shard *shard, struct request *request) {
    struct coordinator *coordinator = shard->coordinator;
    if (request->was_queued) {
        timers_cancel(&shard->timers, &request->hedge.timer);
    }
    bool is_large = !operation_is_read(&request->operation) && request->operation.value.size >= LARGE_VALUE_BYTES;
    struct list *behind_woken = woken_clients_queue(shard, &request->operation);
    if (behind_woken != NULL) {
        request->has_yielded = true;
        waiter_wait(&request->waiter, behind_woken, on_turn);
    } else if (is_large && (!list_empty(&coordinator->throttled) || !has_room_for_large(coordinator, request))) {
        postpone(shard, request, REQUEST_THROTTLED, &coordinator->throttled);
    } else if (is_large) {
        count_as_large(coordinator, request);
        start(shard, request);
    } else if (must_defer(shard, request)) {
        postpone(shard, request, REQUEST_DEFERRED, &coordinator->deferred);
        await_next_step(shard);
    } else {
        start(shard, request);
    }
}

void request_queue_or_enter(struct shard *shard, struct request *request, struct key_lock *lock) {
    const enum turn_verdict verdict = write_turns_judge(shard, request, on_turn);
    if (verdict == TURN_REFUSES) {
        request_finish_with(shard, request, OUTCOME_UNCHANGED, "");
    }
    if (verdict != TURN_ADMITS) {
        return;
    }
    if (lock != NULL) {
        request->was_queued = true;
        key_lock_queue(shard, lock, request);
        if (key_lock_may_pass_transaction(&request->operation)) {
            timers_schedule(&shard->timers, &request->hedge.timer,
                            instant_after_ms(shard_now(shard), commit_wait_ms(shard)));
        }
    } else {
        request_enter(shard, request);
    }
}

void request_queue_again(struct shard *shard, struct request *request) {
    struct key_lock *lock = key_lock_blocking(shard, &request->operation);
    if (request->operation.kind == OPERATION_LOCK && lock != NULL &&
        !key_lock_admits_transaction(shard, lock, &request->operation)) {
        request_finish_with(shard, request, OUTCOME_UNCHANGED, "");
    } else {
        request_queue_or_enter(shard, request, lock);
    }
}

/* Starts queued requests until one of them holds the lock. The rest stay in the queue, where its batch finds them. A
 * request may end at once and release the lock again; this loop then goes on, so the stack does not grow. */
static void release_key(struct shard *shard, struct view key, bool is_in_time) {
    struct key_lock *lock = key_lock_find(shard, key);
    struct request *next;
    ENSURE(lock != NULL);
    lock->holder = 0;
    lock->moved = is_in_time ? shard_now(shard) : lock->moved;
    if (lock->is_handing_over) {
        return;
    }
    lock->is_handing_over = true;
    while (lock->holder == 0 && (next = key_lock_take_next(lock)) != NULL) {
        request_enter(shard, next);
    }
    lock->is_handing_over = false;
    if (lock->holder == 0) {
        key_lock_free(shard, lock);
    }
}

void request_unlock(struct shard *shard, struct request *request) {
    if (request->holds_key) {
        request->holds_key = false;
        release_key(shard, arena_copy(&shard->scratch, request->operation.key), true);
    }
}

bool request_is_local(const struct request *request) {
    return !origin_is_remote(&request->origin, &request->operation);
}

/* The deadline starts again, because the request was waiting behind work that made progress. */
static void start_postponed(struct shard *shard, struct request *request) {
    struct instant promised_until = request->version_until;
    list_remove(&request->waiter.link);
    request->state = REQUEST_QUEUED;
    request->queued_us += waited_us(shard, request);
    request_set_deadline(shard, request, request->operation.deadline_ms, 0);
    if (!request_is_local(request)) {
        request->version_until = promised_until;
    }
    struct view key = arena_copy(&shard->scratch, request->operation.key);
    const bool releases_key =
        !operation_is_read(&request->operation) && request->holds_key && !request_reads_before_writing(request);
    request->holds_key = request->holds_key && !releases_key;
    start(shard, request);
    if (releases_key) {
        release_key(shard, key, true);
    }
}

static void start_throttled(struct shard *shard) {
    struct coordinator *coordinator = shard->coordinator;
    struct list_node *node;
    while ((node = list_first(&coordinator->throttled)) != NULL) {
        struct request *request = CONTAINER_OF(node, struct request, waiter.link);
        if (!has_room_for_large(coordinator, request)) {
            return;
        }
        count_as_large(coordinator, request);
        start_postponed(shard, request);
    }
}

void request_start_deferred(struct shard *shard) {
    struct list_node *node;
    while ((node = list_first(&shard->coordinator->deferred)) != NULL) {
        struct request *request = CONTAINER_OF(node, struct request, waiter.link);
        if (must_defer(shard, request)) {
            await_next_step(shard);
            return;
        }
        start_postponed(shard, request);
    }
}

/* A read that passes may still be reading when the transaction commits, and would see an item of a blocked client.
 * Such a read therefore passes only if its wait for commits is over. */
void request_start_passing_reads(struct shard *shard, struct view key) {
    const struct request *holder = key_lock_holder(shard, key);
    struct list reads;
    struct list_node *node;
    if (holder == NULL) {
        return;
    }
    const bool only_overdue =
        holder->state == REQUEST_LOCKED && woken_clients_are_alone(shard) && waits_has_any(shard, key);
    key_lock_take_passing_reads(key_lock_find(shard, key), holder, only_overdue, &reads);
    while ((node = list_take_first(&reads)) != NULL) {
        request_enter(shard, CONTAINER_OF(node, struct request, waiter.link));
    }
}

/* Behind any other holder the read goes on waiting, and passes if a transaction takes the lock next. */
void request_end_commit_wait(struct shard *shard, struct request *request) {
    const struct request *holder = key_lock_holder(shard, request->operation.key);
    if (holder != NULL && (key_lock_lets_reads_pass(holder) || key_lock_may_read_stale(&request->operation, holder))) {
        list_remove(&request->waiter.link);
        request_enter(shard, request);
    }
}

void request_inspect(struct shard *shard, struct request *request) {
    struct copy copy;
    enum storage_status status = replica_load(shard, request->partition, request->operation.key, &copy);
    request->state = REQUEST_APPLYING;
    if (status == STORAGE_PENDING) {
        request_await_disk(shard, request, WAIT_DISK);
    } else if (status == STORAGE_FOUND || status == STORAGE_ABSENT) {
        request->write.has_no_op = request->operation.awaits_all_regions; /* transactions/no_op_keys.h */
        struct view object =
            status == STORAGE_FOUND && !request->write.has_no_op ? copy.record.object_bytes : (struct view){0};
        request_finish(shard, request, &(struct result){.outcome = OUTCOME_DONE, .object = object});
    } else {
        request_refuse_because(shard, request, REASON_STORE_FAILED,
                               VIEW("IOERR this node cannot read its copy of the key"));
    }
}

/* ---- ending ---- */

/* Frees the request, and returns its key in scratch memory. */
static struct view release(struct shard *shard, struct request *request) {
    struct view key = arena_copy(&shard->scratch, request->operation.key);
    bool holds_key = request->holds_key;
    const bool is_in_time =
        timer_is_scheduled(&request->deadline.timer) && request->deadline.timer.due.ns > shard_now(shard).ns;
    if (request->state == REQUEST_LOCKED) {
        locks_end(shard, request);
    }
    if (request->lock.may_be_in_record && !request->write.is_sent) {
        locks_give_up_dots(shard, request);
    }
    struct list yielding;
    list_init(&yielding);
    if (holds_key && request->operation.kind == OPERATION_LOCK && request->operation.footprint != 0) {
        write_turns_on_unlock(shard, request, &yielding);
    }
    shard->coordinator->confirming_bytes -= request->agreement.result.size;
    request_free(shard, request);
    if (holds_key) {
        release_key(shard, key, is_in_time);
    }
    LIST_DRAIN (struct request, transaction, waiter.link, &yielding) {
        request_queue_again(shard, transaction);
    }
    return key;
}

static struct result result_of_no_op(const struct shard *shard, const struct request *request, struct result result) {
    if (request->write.receipts.put == 0 && write_scope_is_unreachable(shard, &request->operation)) {
        return (struct result){.outcome = OUTCOME_NOREPLICAS};
    }
    result.no_ops = no_op_filter_of(shard, request->operation.key);
    result.sole_holders = request->read.sole_holder;
    return result;
}

static bool is_redirect(const struct result *result) {
    return retry_of(result) == RETRY_REDIRECTED;
}

/* Returns true if the router has taken over the operation of a client of this node. */
static bool returns_to_router(struct shard *shard, struct request *request, const struct result *result) {
    struct open_attempt *attempt = request->agreement.attempt;
    if (result->outcome == OUTCOME_INDOUBT && attempt != NULL) {
        request->agreement.attempt = NULL;
        shard->up.resend(shard, &request->operation, &request->origin, attempt);
        return true;
    }
    if (!is_redirect(result) || !request_is_local(request) || request->origin.kind == ORIGIN_NOBODY) {
        return false;
    }
    const struct operation again = request_remaining_operation(shard, request);
    shard->up.route_again(shard, &again, &request->origin, request->partition);
    return true;
}

static void answer(struct shard *shard, struct request *request, struct result result) {
    struct coordinator *coordinator = shard->coordinator;
    struct view key = request->operation.key;
    const bool is_own_fault = result.reason == REASON_STORE_FAILED;
    if (returns_to_router(shard, request, &result) ||
        (!is_own_fault && retries_take(shard, &request->operation, &request->origin, &result, request->begun))) {
        return;
    }
    if (request->agreement.phase == AGREEMENT_PROPOSED && outcome_is_good(result.outcome)) {
        result.judged_at_ms = request->agreement.judged_at.ms;
        result.is_logged = request->operation.attempt.is_repeated;
    }
    if (request->write.has_no_op && outcome_is_good(result.outcome)) {
        result = result_of_no_op(shard, request, result);
    }
    result.work_us += request->work_us;
    coordinator->no_replicas += result.outcome == OUTCOME_NOREPLICAS && !is_redirect(&result) ? 1 : 0;
    const bool is_left_to_origin = result.outcome == OUTCOME_INDOUBT && attempt_exists(&request->operation.attempt);
    coordinator->in_doubt += result.outcome == OUTCOME_INDOUBT && !is_left_to_origin ? 1 : 0;
    coordinator->no_quorum += result.outcome == OUTCOME_NOQUORUM ? 1 : 0;
    load_measured(shard, shard_now(shard).ns - request->begun.ns);
    if (request->events.records.size > 0 && !is_left_to_origin) {
        request_events_publish(shard, request, result.outcome);
    }
    if (outcome_is_good(result.outcome)) {
        result.detail = participants_describe_timing(shard, request);
        result.has_written = request_sole_client(request) != 0 && request->write.is_sent;
    }
    if (result.outcome == OUTCOME_NOREPLICAS && write_scope_is_unreachable(shard, &request->operation)) {
        result.detail = VIEW(WRITE_SCOPE_REFUSAL);
    }
    if ((outcome_is_good(result.outcome) && request->write.receipts.put != 0) ||
        (!key_filter_is_empty(result.no_ops) && write_scope_is_all_regions(shard, &request->operation))) {
        write_scope_hold(shard, request, &result);
        return;
    }
    if (large_reads_intercept(shard, &request->operation, &request->origin, &result)) {
        return;
    }
    bool wakes_mover = waits_has_mover(shard, key);
    if (!held_replies_take(shard, &request->operation, request->begun, wakes_mover, &request->origin, &result)) {
        origin_answer(shard, &request->origin, &result);
    }
}

void request_finish_followers(struct shard *shard, struct request *leader, const struct result *result) {
    LIST_DRAIN (struct request, follower, waiter.link, &leader->write.followers) {
        const struct result own = outcome_is_good(result->outcome) ? request_kept_reply(follower) : *result;
        follower->write.receipts = leader->write.receipts;
        follower->read.sole_holder = leader->read.sole_holder;
        follower->agreement.phase = leader->agreement.phase;
        follower->agreement.judged_at = leader->agreement.judged_at;
        request_finish(shard, follower, &own);
    }
}

/* ---- answers without an entry (agreement.h) ---- */

/* A lock is confirmed when its transaction commits, and a blocked client that is woken runs its command again. */
static bool needs_confirming(const struct request *request, const struct result *result) {
    return request->agreement.phase == AGREEMENT_STARTED &&
           (outcome_is_good(result->outcome) || result->outcome == OUTCOME_REFUSED) &&
           request->operation.kind != OPERATION_LOCK && !operation_is(&request->operation, TRAIT_SLEEPS) &&
           request->origin.kind != ORIGIN_NOBODY;
}

static bool sender_confirms(const struct shard *shard, const struct request *request) {
    return request->origin.confirms && !request->operation.attempt.is_repeated && request->ring == shard->ring &&
           leader_can_be_confirmed_by(shard, leader_find(shard, request->partition),
                                      request->origin.source.lane->peer->member);
}

static bool leases_confirm(struct shard *shard, const struct request *request) {
    return lease_may_serve(&request->operation, request->keyspace) && request->ring == shard->ring &&
           leases_cover(shard, request->partition);
}

static void on_confirmed(struct shard *shard, struct waiter *waiter, bool has_succeeded) {
    struct request *request = CONTAINER_OF(waiter, struct request, waiter);
    struct reader reader = reader_of(blob_view(&request->agreement.result));
    struct result result;
    if (!has_succeeded) {
        request_redirect(shard, request);
        return;
    }
    if (request->agreement.has_receipt) {
        result = repeats_replay(shard, reader.bytes);
    } else {
        const bool is_valid = result_decode(&reader, &result);
        ENSURE(is_valid);
    }
    request_finish(shard, request, &result);
}

/* The caller adds the waiter. */
static void enter_confirming(struct shard *shard, struct request *request, struct view encoded) {
    request_keep(shard, &request->agreement.result, encoded);
    shard->coordinator->confirming_bytes += request->agreement.result.size;
    request->state = REQUEST_CONFIRMING;
    request->agreement.phase = AGREEMENT_CONFIRMING;
    request->waiter.wake = on_confirmed;
    timers_cancel(&shard->timers, &request->hedge.timer);
    if (!timer_is_scheduled(&request->deadline.timer)) {
        timers_schedule(&shard->timers, &request->deadline.timer,
                        instant_after_ms(request->begun, request->operation.deadline_ms));
    }
}

/* The key need not stay locked, because the answer holds as of now if the term is confirmed. The answer to a repeated
 * attempt goes into the log instead, so that no other copy can write later. */
static void confirm(struct shard *shard, struct request *request, struct result result) {
    struct leader *leader = leader_find(shard, request->partition);
    struct buffer encoded = {0};
    result.judged_at_ms = request_wall(shard, request).ms;
    result.is_logged = request->operation.attempt.is_repeated;
    result_encode(&encoded, &result);
    if (result.is_logged) {
        repeats_log_reply(shard, leader, &request->operation.attempt, &result);
        leader_await_commit(shard, leader, &request->waiter);
    } else {
        leader_await_confirmation(shard, leader, &request->waiter);
    }
    request_finish_followers(shard, request, &result);
    enter_confirming(shard, request, buffer_view(&encoded));
    buffer_release(&encoded);
    request_unlock(shard, request);
}

static void answer_known_attempt(struct shard *shard, struct request *request) {
    struct leader *leader = leader_find(shard, request->partition);
    const struct log_receipt *receipt = log_receipts_find(&leader_log(leader)->receipts, request->operation.attempt.id);
    if (receipt == NULL) {
        const struct result refusal = repeats_refusal(leader, &request->operation.attempt);
        request_finish(shard, request, &refusal);
        return;
    }
    enter_confirming(shard, request, receipt->body);
    request->agreement.has_receipt = true;
    request->write.has_no_op = write_scope_is_all_regions(shard, &request->operation); /* it ships the key first */
    leader_await_commit(shard, leader, &request->waiter);
    request_unlock(shard, request);
}

/* Any number of reads can wait for one confirmation, and each keeps its result meanwhile. */
static bool has_room_to_confirm(const struct shard *shard, const struct request *request, const struct result *result) {
    return result->object.size < MEMORY_LARGE_BYTES ||
           !large_reads_may_postpone(shard, &request->operation, &request->origin) ||
           large_reads_fit_in_transit(shard, shard->coordinator->confirming_bytes, result->object.size);
}

/* ---- all answers ---- */

static struct result not_leader(const struct shard *shard, const struct request *request) {
    return (struct result){.outcome = OUTCOME_NOREPLICAS, .reason = availability_reason(shard, request->partition)};
}

void request_redirect(struct shard *shard, struct request *request) {
    ENSURE(!request->write.is_sent);
    const struct result result = not_leader(shard, request);
    request_finish(shard, request, &result);
}

static void publish_early(struct shard *shard, struct request *request) {
    if (request->events.records.size > 0) {
        request_events_publish(shard, request, request->reply.outcome);
        blob_give(&shard->blobs, &request->events.records);
    }
}

void request_await_copies(struct shard *shard, struct request *request) {
    ENSURE(request->state == REQUEST_AGREEING && request->holds_key);
    request->agreement.awaits_copies = request->agreement.needs_no_lock = true;
    publish_early(shard, request);
    LIST_FOR_EACH (struct request, follower, waiter.link, &request->write.followers) {
        publish_early(shard, follower);
    }
    if (request->write.arrivals > 0) {
        waits_wake(shard, request->operation.key, request->write.arrivals);
        request->write.arrivals = 0;
    }
    request_unlock(shard, request);
}

void request_disown(struct shard *shard, struct request *request) {
    const struct result in_doubt = {.outcome = OUTCOME_INDOUBT};
    if (request->origin.kind != ORIGIN_NOBODY) {
        answer(shard, request, in_doubt);
        request->origin = (struct origin){.kind = ORIGIN_NOBODY};
        blob_give(&shard->blobs, &request->events.records);
    }
    request_finish_followers(shard, request, &in_doubt);
}

/* With keyspace events, the transaction unlocks its keys when it has raised them. A replay raises none, and its
 * context has only the epoch (merge_write.h). */
static bool merge_ends_lock(const struct shard *shard, const struct request *request, enum outcome outcome) {
    const bool is_replay = request->operation.context.size == sizeof(uint64_t);
    return request->write.is_sent && outcome == OUTCOME_DONE && (shard->notify_flags == 0 || is_replay);
}

void request_finish(struct shard *shard, struct request *request, const struct result *result) {
    struct result replacement;
    if (needs_confirming(request, result)) {
        if (!leader_serves(shard, request->partition)) {
            replacement = not_leader(shard, request);
            result = &replacement;
        } else if (sender_confirms(shard, request)) {
            replacement = *result;
            replacement.judged_at_ms = request_wall(shard, request).ms;
            replacement.unconfirmed_term = leader_find(shard, request->partition)->term.counter;
            result = &replacement;
        } else if (leases_confirm(shard, request)) {
            replacement = *result;
            replacement.judged_at_ms = request_wall(shard, request).ms;
            result = &replacement;
        } else if (!has_room_to_confirm(shard, request, result)) {
            replacement = large_reads_postponement(shard, result->object.size);
            result = &replacement;
        } else {
            confirm(shard, request, *result);
            return;
        }
    }
    answer(shard, request, *result);
    request_finish_followers(shard, request, result);

    bool was_writing = request_is_writing(request);
    bool was_large = request->large_bytes > 0;
    uint32_t arrivals = outcome_is_good(result->outcome) ? request->write.arrivals : 0;
    /* Blocked clients go before the requests in the key's queue, which start when the lock is released. */
    const bool wakes_first = request->holds_key;
    if (arrivals > 0 && wakes_first) {
        waits_wake(shard, request->operation.key, arrivals);
    }
    const bool has_merged =
        request->operation.kind == OPERATION_MERGE && merge_ends_lock(shard, request, result->outcome);
    const struct hybrid_time locked_at = {has_merged ? request->operation.merge.locked_at : 0};
    struct view key = release(shard, request);
    if (locked_at.value != 0) {
        locks_release_granted(shard, key, locked_at);
    }
    if (arrivals > 0 && !wakes_first) {
        waits_wake(shard, key, arrivals);
    }
    if (was_writing) {
        locks_on_write_ended(shard, key);
    }
    if (was_large) {
        start_throttled(shard);
    }
}

void request_leave(struct shard *shard, struct request *request) {
    ENSURE(!request->write.is_sent);
    bool was_large = request->large_bytes > 0;
    if (request->lock.is_merged && request->write.arrivals > 0) {
        waits_wake(shard, request->operation.key, request->write.arrivals);
    }
    (void)release(shard, request);
    if (was_large) {
        start_throttled(shard);
    }
}

void request_finish_with(struct shard *shard, struct request *request, enum outcome outcome, const char *error) {
    request_finish(shard, request, &(struct result){.outcome = outcome, .detail = view_of_string(error)});
}

void request_finish_postponed(struct shard *shard, struct request *request, size_t bytes) {
    ENSURE(!request->write.is_sent && list_empty(&request->write.followers));
    const struct result result = large_reads_postponement(shard, bytes);
    request_finish(shard, request, &result);
}

void request_succeed(struct shard *shard, struct request *request) {
    const struct result result = request_kept_reply(request);
    request_finish(shard, request, &result);
}

/* A leader that only reads has no other way to learn that a reachable replica cannot vote. */
static uint64_t replicas_catching_up(const struct shard *shard, const struct request *request) {
    uint64_t places = 0;
    if (request->state != REQUEST_READING || request->ring != shard->ring) {
        return places;
    }
    for (uint32_t place = 0; place < request->quorum.replica_count; place++) {
        places |= request->quorum.participants[place].is_catching_up ? UINT64_C(1) << place : 0;
    }
    return places;
}

/* Its origin may then find a leader elsewhere, or make the request sloppy. */
static bool has_lost_majority(struct shard *shard, const struct request *request) {
    if (!request_needs_leader(request) || request_is_linearizable(request) ||
        request->agreement.phase == AGREEMENT_NONE) {
        return false;
    }
    availability_check_leader(shard, request->partition, replicas_catching_up(shard, request));
    if (missed_writes_expect_peers(shard)) {
        leader_depose(shard, request->partition); /* it has just woken, and its connections are being replaced */
    }
    return !leader_serves(shard, request->partition);
}

void request_fail(struct shard *shard, struct request *request) {
    if (request->write.is_sent) {
        request_finish_with(shard, request, MUTANT(INDOUBT_IS_FAILED) ? OUTCOME_NOREPLICAS : OUTCOME_INDOUBT, "");
    } else if (has_lost_majority(shard, request)) {
        request_redirect(shard, request);
    } else if (operation_is_read(&request->operation) || request->state == REQUEST_READING) {
        request_finish_with(shard, request, OUTCOME_NOQUORUM, "");
    } else {
        request_finish_with(shard, request, OUTCOME_NOREPLICAS, "");
    }
}

void request_fail_withheld(struct shard *shard, struct request *request) {
    if (request->write.is_sent) {
        request_fail(shard, request);
    } else {
        request_finish_with(shard, request, OUTCOME_NOQUORUM,
                            "NOQUORUM this region may have lost the key, and is catching up from the other regions");
    }
}

void request_refuse(struct shard *shard, struct request *request, struct view error) {
    request_refuse_because(shard, request, REASON_NONE, error);
}

void request_refuse_because(struct shard *shard, struct request *request, enum reason reason, struct view error) {
    if (request->write.is_sent) {
        request_fail(shard, request);
    } else {
        request_finish(shard, request, &(struct result){.outcome = OUTCOME_REFUSED, .reason = reason, .detail = error});
    }
}
