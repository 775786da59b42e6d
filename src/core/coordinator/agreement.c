#include "coordinator/agreement.h"

#include "consensus/expiry_time.h"
#include "coordinator/key_lock.h"
#include "coordinator/lifecycle.h"
#include "coordinator/merge_write.h"
#include "coordinator/proposal_state.h"
#include "coordinator/versioning.h"
#include "failover/attempts.h"
#include "links/progress.h"
#include "links/speed.h"
#include "queues/waits.h"

/* ---- terms ---- */

static void on_term(struct shard *shard, struct log_waiter *waiter, bool has_succeeded) {
    struct request *request = CONTAINER_OF(waiter, struct request, agreement.waiter);
    request->has_yielded = true;
    if (has_succeeded) {
        request_queue_again(shard, request);
    } else {
        request_redirect(shard, request);
    }
}

void agreement_await_term(struct shard *shard, struct request *request) {
    request->agreement.waiter.on_end = on_term;
    leader_await_term(shard, request->partition, &request->agreement.waiter);
}

/* No request of an earlier term is left, so only another prepared entry could have the key. */
static void lock_again(struct shard *shard, const struct log_entry *prepared, struct view key) {
    const struct operation operation = {.kind = OPERATION_LOCK,
                                        .flags = OPERATION_LINEARIZABLE,
                                        .key = key,
                                        .deadline_ms = shard->options.deadline_ms,
                                        .lock.age = INT64_MAX};
    if (key_lock_find(shard, key) == NULL) {
        struct request *request =
            request_new(shard, &operation, &(struct origin){.kind = ORIGIN_NOBODY}, prepared->partition);
        key_lock_acquire(shard, request);
        agreement_hold_for_transaction(shard, request, prepared->first_index);
    }
}

void agreement_begin_term(struct shard *shard, const struct leader *leader) {
    LIST_FOR_EACH (const struct log_entry, prepared, link, &leader_log(leader)->prepared) {
        struct reader writes = reader_of(prepared->change.writes);
        for (struct log_write write; log_write_read(&writes, &write);) {
            lock_again(shard, prepared, write.key);
        }
    }
}

/* The dots of an entry are in this replica's record only once it is merged. */
static void end_with_term(struct shard *shard, const struct leader *leader, struct request *request) {
    if (request->state == REQUEST_LOCKED) {
        request_leave(shard, request);
        return;
    }
    if (request->state != REQUEST_AGREEING) {
        request_redirect(shard, request);
        return;
    }
    versioning_retire_actor(shard, request);
    if (request->agreement.index <= leader->commit && !request->agreement.is_part) {
        request_succeed(shard, request);
    } else {
        request_fail(shard, request);
    }
}

/* A request that ends may end others, so this collects their ids first. The followers of a batch end with the request
 * that leads it, so the AGREEING ones go first. */
void agreement_end_term(struct shard *shard, const struct leader *leader) {
    const struct list *lists[] = {&shard->coordinator->active, &shard->coordinator->locked};
    uint64_t *ids = NULL;
    size_t count = 0;
    for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++) {
        LIST_FOR_EACH (const struct request, request, active, lists[i]) {
            if (request->partition.value == leader->partition.value && request_is_linearizable(request)) {
                ids = arena_grow(&shard->scratch, ids, count, sizeof(*ids));
                ids[count++] = request->id;
            }
        }
    }
    for (size_t i = 0; i < 2 * count; i++) {
        struct request *request = request_find(shard, ids[i % count]);
        if (request != NULL && (i >= count || request->state == REQUEST_AGREEING)) {
            end_with_term(shard, leader, request);
        }
    }
    waits_wake_partition(shard, leader->partition);
}

/* ---- rewinds ---- */

/* Waiting for a confirmation keeps the operation from spinning if the upkeep write fails at once. */
static void restart_after_upkeep(struct shard *shard, struct request *request) {
    const struct operation upkeep = {.kind = OPERATION_UPKEEP,
                                     .flags = OPERATION_LINEARIZABLE,
                                     .key = request->operation.key,
                                     .deadline_ms = shard->options.deadline_ms};
    const struct operation operation = request_remaining_operation(shard, request);
    struct request *again = request_new(shard, &operation, &request->origin, request->partition);
    again->agreement.waiter.on_end = on_term;
    leader_await_confirmation(shard, leader_find(shard, request->partition), &again->agreement.waiter);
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
    request->write.round = 1;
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
    if (request_is_local(request) && request->origin.kind != ORIGIN_NOBODY && ring_replica_count(shard->ring) > 1) {
        request->agreement.attempt =
            attempt_open(shard, &request->operation, shard->ring, request->partition, shard->self);
    }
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
    LIST_FOR_EACH (struct request, follower, waiting, &request->write.followers) {
        open_own_attempt(shard, follower);
    }
    const struct view receipts = proposal_receipts(shard, request, leader_keeps_replies(shard, leader));
    buffer_clear(change);
    log_change_write(change, &(struct log_change){
                                 .kind = LOG_WRITE, .epoch = request->epoch, .latest = latest, .receipts = receipts});
    log_write_add(change, &(struct log_write){request->operation.key, delta});
    const char *problem = leader_room_problem(leader, buffer_size(change));
    if (problem != NULL) {
        request_refuse(shard, request, view_of_string(problem));
        return;
    }
    request->agreement.bytes = buffer_size(change);
    enter(request, leader_append_encoded(shard, leader, buffer_view(change)));
}

struct request *agreement_holder(const struct shard *shard, const struct log_entry *entry, struct view key) {
    struct request *holder = key_lock_holder(shard, key);
    const bool is_of_entry =
        holder != NULL && holder->state == REQUEST_AGREEING && holder->agreement.index == entry->first_index;
    return is_of_entry ? holder : NULL;
}

enum storage_status agreement_merge(struct shard *shard, const struct log_entry *entry, const struct log_write *write) {
    struct request *holder = agreement_holder(shard, entry, write->key);
    const enum storage_status status = merge_write_from_log(shard, entry->partition, write, holder);
    if (status == STORAGE_FOUND && holder != NULL) {
        request_succeed(shard, holder);
    }
    return status;
}

/* A large entry takes time to send, and a long task to merge. */
void agreement_on_deadline(struct shard *shard, struct request *request) {
    const uint64_t limit_ms =
        request->operation.deadline_ms + 2 * (request->write.task_ms + progress_pace_ms(request->agreement.bytes));
    if (shard_now(shard).ns < instant_after_ms(request->begun, limit_ms).ns ||
        progress_is_back(shard->progress, shard_now(shard)) || speed_excuses_delay(shard, request->begun, limit_ms)) {
        shard->up.still_working(shard, &request->origin);
        request_schedule_progress_check(shard, request);
        return;
    }
    timers_schedule(&shard->timers, &request->deadline.timer,
                    instant_after_ms(shard_now(shard), shard->options.deadline_ms));
    request_disown(shard, request);
}
