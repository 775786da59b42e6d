#include "coordinator/log/agreement.h"

#include "consensus/expiry_time.h"
#include "coordinator/quorums/commit.h"
#include "coordinator/consistency.h"
#include "coordinator/log/extra_copies.h"
#include "coordinator/locks/key_lock.h"
#include "coordinator/lifecycle.h"
#include "coordinator/writes/merge_write.h"
#include "coordinator/regions/no_ops.h"
#include "coordinator/log/repeats.h"
#include "coordinator/log/tree_search.h"
#include "coordinator/writes/versioning.h"
#include "coordinator/log/attempts.h"
#include "links/lane.h"
#include "links/progress.h"
#include "links/speed.h"
#include "queues/waits.h"
#include "queues/woken_clients.h"
#include "regions/shipping.h"

/* ---- terms ---- */

static void on_term(struct shard *shard, struct waiter *waiter, bool has_succeeded) {
    struct request *request = CONTAINER_OF(waiter, struct request, waiter);
    request->has_yielded = true;
    if (has_succeeded && request->operation.kind == OPERATION_MERGE) {
        merge_write_begin(shard, request);
    } else if (has_succeeded && woken_clients_take_report(shard, &request->operation)) {
        request_finish_with(shard, request, OUTCOME_DONE, "");
    } else if (has_succeeded) {
        request_queue_again(shard, request);
    } else {
        request_redirect(shard, request);
    }
}

void agreement_await_term(struct shard *shard, struct request *request) {
    request->waiter.wake = on_term;
    leader_await_term(shard, request->partition, &request->waiter);
}

/* A request that needs no leader can have the key when a term begins. It ends, unless it only waits for W nodes. */
static void take_lock_from(struct shard *shard, struct request *sloppy, struct request *request) {
    ENSURE(!request_needs_leader(sloppy));
    key_lock_take_over(shard, sloppy, request);
    if (sloppy->write.is_sent) {
        sloppy->agreement.needs_no_lock = true;
    } else if (sloppy->state == REQUEST_LOCKED) {
        request_leave(shard, sloppy);
    } else {
        request_finish_with(shard, sloppy, OUTCOME_NOREPLICAS, "");
    }
}

/* No request of an earlier term is left, so only another prepared entry or such a request could have the key. */
static void lock_again(struct shard *shard, const struct log_entry *prepared, struct view key) {
    struct operation operation = consistency_classify(
        shard,
        &(struct operation){
            .kind = OPERATION_LOCK, .key = key, .deadline_ms = shard->options.deadline_ms, .lock.age = INT64_MAX});
    operation.flags |= OPERATION_NEEDS_LEADER; /* its keyspace may have been switched */
    struct request *holder = key_lock_holder(shard, key);
    if (holder != NULL && request_needs_leader(holder)) {
        return;
    }
    struct request *request =
        request_new(shard, &operation, &(struct origin){.kind = ORIGIN_NOBODY}, prepared->partition);
    if (holder != NULL) {
        take_lock_from(shard, holder, request);
    } else {
        key_lock_acquire(shard, request);
    }
    agreement_hold_for_transaction(shard, request, prepared->first_index);
}

void agreement_begin_term(struct shard *shard, const struct leader *leader) {
    LIST_FOR_EACH (const struct log_entry, prepared, link, &leader_log(leader)->prepared) {
        struct reader writes = reader_of(prepared->change.writes);
        for (struct log_write write; log_write_read(&writes, &write);) {
            lock_again(shard, prepared, write.key);
        }
    }
}

/* The dots of an entry are in this replica's record only once it is merged. A write of an eventual key may
 * need more than its commit, so it is sent again even then. */
static void end_with_term(struct shard *shard, const struct leader *leader, struct request *request) {
    if (request->state == REQUEST_LOCKED) {
        request_leave(shard, request);
        return;
    }
    if (request->state == REQUEST_COMMITTING || request->agreement.awaits_copies) {
        request->agreement.needs_no_lock = true;
        LIST_FOR_EACH (struct request, follower, waiter.link, &request->write.followers) {
            follower->agreement.needs_no_lock = true;
        }
        request_unlock(shard, request);
    }
    if (request->agreement.needs_no_lock) {
        return;
    }
    if (request->state != REQUEST_AGREEING) {
        request_redirect(shard, request);
        return;
    }
    versioning_retire_actor(shard, request);
    if (request->agreement.index <= leader->commit && !request->agreement.is_part && request_is_linearizable(request)) {
        request_succeed(shard, request);
    } else {
        request_fail(shard, request);
    }
}

/* The successor gets the places before the vote of this replica, and so before it serves. */
static void hand_over_blocked_clients(struct shard *shard, const struct leader *leader) {
    struct buffer messages = {0};
    const struct handed_clients clients = waits_hand_over(shard, leader->partition, &messages);
    struct buffer *output =
        buffer_size(&messages) > 0 ? lane_output(shard, leader->successor, leader->partition, 0) : NULL;
    if (output != NULL) {
        buffer_append_view(output, buffer_view(&messages));
    }
    buffer_release(&messages);
    waits_ask_again(shard, clients);
}

/* A request that ends may end others, so this collects their ids first. The followers of a batch end with the request
 * that leads it, so those that have written go first. */
void agreement_end_term(struct shard *shard, const struct leader *leader) {
    uint64_t *ids = NULL;
    size_t count = 0;
    LIST_FOR_EACH (const struct request, request, in_partition, requests_of_partition(shard, leader->partition)) {
        if (request_needs_leader(request)) {
            ids = arena_grow(&shard->scratch, ids, count, sizeof(*ids));
            ids[count++] = request->id;
        }
    }
    for (size_t i = 0; i < 2 * count; i++) {
        struct request *request = request_find(shard, ids[i % count]);
        if (request != NULL && (i >= count || request->write.is_sent)) {
            end_with_term(shard, leader, request);
        }
    }
    if (leader->has_successor) {
        hand_over_blocked_clients(shard, leader);
    }
    waits_wake_partition(shard, leader->partition);
}

/* ---- rewinds ---- */

/* Waiting for a confirmation keeps the operation from spinning if the upkeep write fails at once. */
static void restart_after_upkeep(struct shard *shard, struct request *request) {
    const struct operation upkeep = {.kind = OPERATION_UPKEEP,
                                     .flags =
                                         OPERATION_NEEDS_LEADER | (request->operation.flags & OPERATION_LINEARIZABLE),
                                     .key = request->operation.key,
                                     .deadline_ms = shard->options.deadline_ms};
    const struct operation operation = request_remaining_operation(shard, request);
    struct request *again = request_new(shard, &operation, &request->origin, request->partition);
    again->waiter.wake = on_term;
    leader_await_confirmation(shard, leader_find(shard, request->partition), &again->waiter);
    request_queue_again(shard,
                        request_new(shard, &upkeep, &(struct origin){.kind = ORIGIN_NOBODY}, request->partition));
    request_leave(shard, request);
}

bool agreement_awaits_expiries(struct shard *shard, struct request *request, const struct object *object) {
    const struct log_head *head = &leader_log(leader_find(shard, request->partition))->head;
    const struct wall_time from = expiry_time_rewound_from(head, object_greatest_time(object));
    if (from.ms == 0 || expiry_time_between(object, head->time, from, &shard->scratch).ms == 0) {
        return false;
    }
    if (request->operation.kind == OPERATION_UPKEEP) {
        request->operation.flags |= OPERATION_GIVES_WAY;
        request->operation.upkeep.reclaims_until_ms = from.ms;
        return false;
    }
    if (!leader_serves(shard, request->partition)) {
        request_redirect(shard, request);
    } else if (request_left_ms(shard, request, request->operation.deadline_ms) <= 1) {
        request_finish_with(shard, request, OUTCOME_BUSY, "");
    } else {
        restart_after_upkeep(shard, request);
    }
    return true;
}

/* ---- entries ---- */

static void enter(struct request *request, uint64_t index) {
    ENSURE(request->holds_key && index > 0);
    request->state = REQUEST_AGREEING;
    request->write.is_sent = true;
    request->agreement.phase = AGREEMENT_PROPOSED;
    request->agreement.index = index;
}

void agreement_hold_for_transaction(struct shard *shard, struct request *request, uint64_t index) {
    ENSURE(!request->agreement.is_part && request->origin.kind == ORIGIN_NOBODY);
    enter(request, index);
    request->agreement.is_part = true;
    shard->load.intent_parts++;
}

/* The term can end before the entry is committed, so the clients of this node need attempts too. */
static void open_own_attempt(struct shard *shard, struct request *request) {
    if (request_is_local(request) && request->origin.kind != ORIGIN_NOBODY &&
        (ring_replica_count(shard->ring) > 1 || ring_phase(shard->ring) != RING_REST)) {
        request->agreement.attempt = attempt_open(shard, &request->operation, request->partition);
    }
}

/* If not, the receipt has no reply, because it cannot tell whether W nodes have the write or a renewal was in time. */
static bool commit_is_enough(const struct shard *shard, const struct request *request) {
    const uint64_t end_ns =
        max_u64(request_ends_at(shard, request).ns, instant_after_ms(shard_now(shard), shard->options.deadline_ms).ns);
    const struct wall_time last_reply = {shard_wall(shard).ms + (end_ns - shard_now(shard).ns) / NS_PER_MS};
    return request_is_linearizable(request) || (!extra_copies_are_local(shard, &request->operation) &&
                                                !expiry_is_due(request->write.renewal_deadline, last_reply));
}

void agreement_propose(struct shard *shard, struct request *request, struct view delta, struct hybrid_time latest) {
    struct leader *leader = leader_find(shard, request->partition);
    struct buffer *change = &shard->record;
    if (!leader_serves(shard, request->partition)) {
        request_redirect(shard, request);
        return;
    }
    request->agreement.judged_at = request_wall(shard, request);
    attempts_pass_horizon(shard, leader_log(leader)->head.floor);
    open_own_attempt(shard, request);
    LIST_FOR_EACH (struct request, follower, waiter.link, &request->write.followers) {
        open_own_attempt(shard, follower);
    }
    const bool has_replies = leader_keeps_replies(shard, leader) && commit_is_enough(shard, request);
    const struct view receipts = repeats_receipts(shard, request, has_replies);
    buffer_clear(change);
    log_change_write(change, &(struct log_change){
                                 .kind = LOG_WRITE, .epoch = request->epoch, .latest = latest, .receipts = receipts});
    log_write_add(change, &(struct log_write){request->operation.key, delta});
    buffer_release_if_large(&shard->encoded); /* it may have had the delta */
    const char *problem = leader_room_problem(leader, buffer_size(change));
    if (problem != NULL) {
        request_refuse(shard, request, view_of_string(problem));
        return;
    }
    request->agreement.bytes = buffer_size(change);
    enter(request,
          leader_append_encoded(shard, leader, buffer_view(change), request->keyspace->durability != DURABILITY_SYNC));
    buffer_release_if_large(change);
}

struct request *agreement_holder(const struct shard *shard, const struct log_entry *entry, struct view key) {
    struct request *holder = key_lock_holder(shard, key);
    const bool is_of_entry = holder != NULL && holder->state == REQUEST_AGREEING && !holder->agreement.awaits_copies &&
                             holder->agreement.index == entry->first_index;
    return is_of_entry ? holder : NULL;
}

/* Other replicas may have purged a collection whose renewal comes after its deadline (shared/renewals.h). */
static void finish_merged(struct shard *shard, struct request *request) {
    (expiry_is_due(request->write.renewal_deadline, shard_wall(shard)) ? request_fail : request_succeed)(shard,
                                                                                                         request);
}

/* The write is committed, so another copy of the request would only find its receipt and wait again. */
static void give_up_copies(struct shard *shard, struct request *request) {
    if (request->agreement.attempt != NULL) {
        attempt_close(shard, request->agreement.attempt);
        request->agreement.attempt = NULL;
    }
}

static void on_copies_written(struct shard *shard, uint64_t id, const struct result *result) {
    struct request *request = request_find(shard, id);
    ENSURE(request != NULL && request->agreement.awaits_copies);
    /* A pop is committed, and an error would lose its item. */
    if (result->outcome == OUTCOME_DONE || operation_is_pop(&request->operation)) {
        finish_merged(shard, request);
        return;
    }
    give_up_copies(shard, request);
    request_finish(shard, request, &(struct result){.outcome = OUTCOME_INDOUBT, .is_logged = true});
}

static bool may_need_hints(const struct shard *shard, const struct request *request) {
    return !request_is_linearizable(request) && !lanes_reach_all(shard) &&
           ring_preference_length(request->ring) > ring_replica_count(request->ring);
}

/* A transaction's own node makes its extra copies. */
static void take_merge(struct shard *shard, struct request *request, struct view delta) {
    static const struct requester requester = {.answer = on_copies_written};
    if (!request->agreement.is_part && extra_copies_are_needed(shard, &request->operation)) {
        write_scope_allow_for_distance(shard, &request->operation, request->begun);
        struct operation write = request_remaining_operation(shard, request);
        write.deadline_ms /= operation_is_pop(&write) ? 2 : 1; /* its item must reach the client in time */
        const struct origin origin = origin_of(&requester, request->id);
        request_await_copies(shard, request);
        extra_copies_write(shard, &write, delta, request->epoch, &origin);
        return;
    }
    if (delta.size > 0 && may_need_hints(shard, request)) {
        commit_send_hints(shard, request, delta);
    }
    finish_merged(shard, request);
}

/* A transaction may have been acknowledged at any time since its entry was appended. */
void agreement_ship(struct shard *shard, const struct log_entry *entry) {
    if (!shipping_is_on(shard)) {
        return;
    }
    struct message_put *puts = NULL;
    size_t count = 0;
    struct reader writes = reader_of(entry->change.writes);
    for (struct log_write write; log_write_read(&writes, &write);) {
        if (write.delta.size > 0) {
            puts = arena_grow(&shard->scratch, puts, count, sizeof(*puts));
            puts[count++] = replica_put_message(shard, shard->ring, entry->partition, write.key, write.delta);
        }
    }
    shipping_add_puts(shard, puts, count, entry->is_inherited ? (struct instant){1} : entry->since);
}

enum storage_status agreement_merge(struct shard *shard, const struct log_entry *entry, const struct log_write *write) {
    struct request *holder = agreement_holder(shard, entry, write->key);
    const enum storage_status status =
        write->delta.size > 0 ? merge_write_from_log(shard, entry->partition, write, holder) : STORAGE_FOUND;
    if (status == STORAGE_FOUND && holder != NULL) {
        take_merge(shard, holder, write->delta);
    } else if (status == STORAGE_ERROR) {
        tree_search_begin(shard, entry->partition, write);
    }
    return status;
}

/* A request that has spent most of its deadline in a queue would otherwise be in doubt right away. */
static bool has_just_left_queue(const struct shard *shard, const struct request *request) {
    return request->was_queued && !request->agreement.is_part && request->origin.kind != ORIGIN_NOBODY &&
           !shard_has_elapsed(shard, request->read.began, shard->options.deadline_ms);
}

/* A large entry takes time to send, and a long task to merge. Extra copies have a deadline of their own. */
void agreement_on_deadline(struct shard *shard, struct request *request) {
    const uint64_t limit_ms =
        request->operation.deadline_ms + 2 * (request->write.task_ms + progress_pace_ms(request->agreement.bytes));
    const bool is_at_work = !shard_has_elapsed(shard, request->begun, limit_ms);
    const bool may_wait = request->agreement.awaits_copies || has_just_left_queue(shard, request) ||
                          speed_excuses_delay(shard, request->begun, limit_ms);
    if (is_at_work || progress_is_back(shard->progress, shard_now(shard)) ||
        (may_wait && shard_now(shard).ns < request_ends_at(shard, request).ns)) {
        progress_report(shard, &request->origin, is_at_work ? PROGRESS_WORK : PROGRESS_WAITING, 0);
        request_schedule_progress_check(shard, request);
        return;
    }
    timers_schedule(&shard->timers, &request->deadline.timer,
                    instant_after_ms(shard_now(shard), shard->options.deadline_ms));
    if (request->agreement.awaits_copies) {
        give_up_copies(shard, request);
    }
    request_disown(shard, request);
}
