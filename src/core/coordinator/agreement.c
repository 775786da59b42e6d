#include "coordinator/agreement.h"

#include "consensus/expiry_time.h"
#include "coordinator/intents.h"
#include "coordinator/lifecycle.h"
#include "coordinator/proposal_state.h"
#include "failover/attempts.h"
#include "links/progress.h"
#include "links/speed.h"
#include "queues/waits.h"

/* ---- terms ---- */

static void on_term(struct shard *shard, struct round_waiter *waiter, enum round_end end) {
    struct request *request = CONTAINER_OF(waiter, struct request, agreement.waiter);
    request->has_yielded = true;
    if (end == ROUND_SUCCEEDED) {
        request_queue_again(shard, request);
    } else {
        request_redirect(shard, request);
    }
}

void agreement_await_term(struct shard *shard, struct request *request) {
    request->agreement.waiter.on_end = on_term;
    leader_await_term(shard, request->partition, &request->agreement.waiter);
}

/* Followers end with the leader of their batch, and a merge only stores what is committed. */
static bool ends_with_term(const struct request *request, struct partition partition) {
    return request->partition.value == partition.value && request_is_linearizable(request) &&
           request->operation.kind != OPERATION_MERGE;
}

/* A request that ends may end others, so this collects their ids first. */
void agreement_end_term(struct shard *shard, struct partition partition) {
    const struct list *lists[] = {&shard->coordinator->active, &shard->coordinator->locked};
    uint64_t *ids = NULL;
    size_t count = 0;
    intents_end_term(shard, partition);
    for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++) {
        LIST_FOR_EACH (const struct request, request, active, lists[i]) {
            if (ends_with_term(request, partition)) {
                ids = arena_grow(&shard->scratch, ids, count, sizeof(*ids));
                ids[count++] = request->id;
            }
        }
    }
    for (size_t i = 0; i < count; i++) {
        struct request *request = request_find(shard, ids[i]);
        if (request != NULL && request->state == REQUEST_LOCKED) {
            request_leave(shard, request);
        } else if (request != NULL && request->agreement.kept == LOCK_KEPT_AFTER_MERGE) {
            request_succeed(shard, request);
        } else if (request != NULL) {
            request_redirect(shard, request);
        }
    }
    waits_wake_partition(shard, partition);
}

/* ---- rewinds ---- */

/* Waiting for a round keeps the operation from spinning if the upkeep write fails at once. */
static void restart_after_upkeep(struct shard *shard, struct request *request) {
    const struct operation upkeep = {.kind = OPERATION_UPKEEP,
                                     .flags = OPERATION_LINEARIZABLE,
                                     .key = request->operation.key,
                                     .deadline_ms = shard->options.deadline_ms};
    const struct operation operation = request_remaining_operation(shard, request);
    struct request *again = request_new(shard, &operation, &request->origin, request->partition);
    again->agreement.waiter.on_end = on_term;
    leader_await_round(shard, leader_find(shard, request->partition), NEEDS_ACCEPT, &again->agreement.waiter);
    request_queue_again(shard,
                        request_new(shard, &upkeep, &(struct origin){.kind = ORIGIN_NOBODY}, request->partition));
    request_leave(shard, request);
}

bool agreement_awaits_expiries(struct shard *shard, struct request *request, const struct object *object) {
    const struct intent_list *list = &leader_find(shard, request->partition)->list;
    const struct wall_time from = expiry_time_rewound_from(list, object_greatest_time(object));
    if (from.ms == 0 || expiry_time_between(object, list->time, from, &shard->scratch).ms == 0) {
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

/* ---- proposing ---- */

void agreement_enter(struct request *request) {
    request->state = REQUEST_AGREEING;
    request->write.round = 1;
    request->agreement.phase = AGREEMENT_PROPOSED;
}

void agreement_count_as_part(struct shard *shard, struct request *request) {
    ENSURE(!request->agreement.is_part && request->state != REQUEST_LOCKED);
    request->agreement.is_part = true;
    shard->load.intent_parts++;
}

/* The term can end during the round, so the clients of this node need attempts too. */
static void open_own_attempt(struct shard *shard, struct request *request) {
    if (request_is_local(request) && request->origin.kind != ORIGIN_NOBODY && ring_replica_count(shard->ring) > 1) {
        request->agreement.attempt =
            attempt_open(shard, &request->operation, shard->ring, request->partition, shard->self);
    }
    const struct open_attempt *own = request->agreement.attempt;
    ENSURE(!attempt_is_stale(own != NULL ? &own->attempt : &request->operation.attempt,
                             leader_term(shard, request->partition)));
}

void agreement_propose(struct shard *shard, struct request *request, struct view delta, struct hybrid_time latest) {
    struct leader *leader = leader_find(shard, request->partition);
    struct buffer *intent = &shard->record;
    if (!leader_serves(shard, request->partition)) {
        request_redirect(shard, request);
        return;
    }
    request->agreement.judged_at = request_wall(shard, request);
    open_own_attempt(shard, request);
    LIST_FOR_EACH (struct request, follower, waiting, &request->write.followers) {
        open_own_attempt(shard, follower);
    }
    buffer_clear(intent);
    intent_body_begin(intent, &(struct intent_body){.kind = INTENT_WRITE,
                                                    .epoch = request->epoch,
                                                    .receipts = proposal_receipts(shard, request, true)});
    intent_write_add(intent, &(struct intent_write){request->operation.key, delta});
    const char *problem = intents_room_problem(leader, buffer_size(intent));
    if (problem != NULL) {
        request_refuse(shard, request, view_of_string(problem));
        return;
    }
    agreement_enter(request);
    request->agreement.bytes = buffer_size(intent);
    (void)intent_propose(shard, leader, buffer_view(intent), &request->id, latest);
}

void agreement_release(struct shard *shard, struct request *request) {
    const bool is_merged = request->agreement.kept == LOCK_KEPT_AFTER_MERGE;
    request->agreement.kept = LOCK_ENDS_WITH_MERGE;
    if (is_merged) {
        request_succeed(shard, request);
    }
}

/* A large intent takes time to send, and a long task to merge. */
void agreement_on_deadline(struct shard *shard, struct request *request) {
    if (request->agreement.kept == LOCK_KEPT_AFTER_MERGE) {
        agreement_release(shard, request);
        return;
    }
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
