#include "coordinator/moving_queues.h"

#include "coordinator/key_lock.h"
#include "coordinator/lifecycle.h"
#include "coordinator/rerouting.h"
#include "links/lane.h"
#include "links/speed.h"
#include "wire/lease_message.h"

enum { RENEWALS_PER_DEADLINE = 4, LAST_MOMENT_MS = 3 * HEARTBEAT_MS / 2 };

/* The followers of a batch have no timer, and end with its leader. */
static bool has_waited_long(const struct shard *shard, const struct request *request) {
    return request->state == REQUEST_QUEUED && timer_is_scheduled(&request->deadline.timer) &&
           shard_has_elapsed(shard, request->begun, request->operation.deadline_ms / RENEWALS_PER_DEADLINE) &&
           !operation_is(&request->operation, TRAIT_SLEEPS);
}

/* A long write ends by itself if it stands still. A script can loop, and then saturates its shard by itself. */
static bool is_in_moving_queue(const struct shard *shard, const struct request *request) {
    const struct key_lock *lock = key_lock_find(shard, request->operation.key);
    const struct request *holder = lock != NULL ? request_find(shard, lock->holder) : NULL;
    return holder != NULL &&
           (lock->moved.ns > request->begun.ns ||
            (holder->state != REQUEST_LOCKED && (holder->write.length != WRITE_SHORT || speed_is_saturated(shard))));
}

/* Other limits are computed from `begun`, so for a forwarded request that must not be later than its lease began. */
static void restart_deadline(struct shard *shard, struct request *request, struct instant from) {
    const struct instant until = instant_after_ms(from, request->operation.deadline_ms);
    request->queued_us += (uint32_t)((from.ns - request->begun.ns) / NS_PER_US);
    request->begun = from;
    request->version_until = request_is_local(request) ? until : request->version_until;
    timers_schedule(&shard->timers, &request->deadline.timer, until);
}

static bool sender_asks_again(const struct request *request) {
    return request_is_local(request) || request->origin.source.lane != NULL;
}

bool moving_queues_will_send_back(const struct shard *shard, const struct request *request) {
    return request->operation.kind == OPERATION_LOCK && has_waited_long(shard, request) &&
           is_in_moving_queue(shard, request) && sender_asks_again(request);
}

/* The first transaction in a queue stays for as long as it can, or the other requests could keep all from its head. */
static bool may_send_back(const struct shard *shard, const struct request *request) {
    const struct key_lock *lock = key_lock_find(shard, request->operation.key);
    const struct request *first = lock != NULL ? key_lock_next_queued(lock, NULL) : NULL;
    while (first != NULL && first->operation.kind != OPERATION_LOCK) {
        first = key_lock_next_queued(lock, first);
    }
    const bool must_leave = request_left_ms(shard, request, request->operation.deadline_ms) <= LAST_MOMENT_MS;
    return (first != request || must_leave) && sender_asks_again(request);
}

static void ask_for_deadline(struct shard *shard, const struct request *request) {
    const struct source *sender = &request->origin.source;
    struct buffer *output = sender->lane != NULL && source_is_heard(sender) ? source_output(shard, sender, 0) : NULL;
    if (output != NULL) {
        message_encode_lease(output, MESSAGE_RENEW_LEASE,
                             &(struct message_lease){.operation = request->origin.token,
                                                     .request = request->id,
                                                     .since = shard_now(shard),
                                                     .lease_ms = request->operation.deadline_ms});
    }
}

static void give_more_time(struct shard *shard, struct request *request) {
    if (request->operation.kind == OPERATION_LOCK) {
        if (may_send_back(shard, request)) {
            request_finish(shard, request, &(struct result){.outcome = OUTCOME_UNCHANGED, .reason = REASON_LOAD});
        }
    } else if (!request_is_local(request)) {
        ask_for_deadline(shard, request);
    } else if (rerouting_allows_waiting(shard, &request->operation, &request->origin, request->begun)) {
        restart_deadline(shard, request, shard_now(shard));
        shard->up.still_working(shard, &request->origin);
    }
}

/* A request that ends may end others, so this collects their ids first. */
void moving_queues_tick(struct shard *shard) {
    const struct list *active = &shard->coordinator->active;
    uint64_t *ids = NULL;
    size_t count = 0;
    LIST_FOR_EACH (const struct request, request, active, active) {
        if (has_waited_long(shard, request) && is_in_moving_queue(shard, request)) {
            ids = arena_grow(&shard->scratch, ids, count, sizeof(*ids));
            ids[count++] = request->id;
        }
    }
    for (size_t i = 0; i < count; i++) {
        struct request *request = request_find(shard, ids[i]);
        if (request != NULL && has_waited_long(shard, request)) {
            give_more_time(shard, request);
        }
    }
}

/* The time counts from when this node asked, and at the sender from when it agreed. A late message can therefore only
 * make this node's deadline the earlier one. */
void moving_queues_on_renewed(struct shard *shard, const struct source *source, struct view body) {
    struct message_lease lease;
    struct request *request = message_decode_lease(body, &lease) ? request_find(shard, lease.request) : NULL;
    if (request == NULL || source->lane == NULL || request->origin.source.lane == NULL ||
        lease.since.ns > shard_now(shard).ns || request->origin.source.lane->peer != source->lane->peer ||
        request->origin.token != lease.operation) {
        return;
    }
    request->version_until.ns = max_u64(request->version_until.ns, instant_after_ms(lease.since, lease.lease_ms).ns);
    if (lease.since.ns > request->begun.ns && has_waited_long(shard, request) && is_in_moving_queue(shard, request)) {
        restart_deadline(shard, request, lease.since);
    }
}
