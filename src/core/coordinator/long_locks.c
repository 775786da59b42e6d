#include "coordinator/long_locks.h"

#include "coordinator/key_lock.h"
#include "coordinator/lifecycle.h"
#include "coordinator/locks.h"
#include "coordinator/moving_queues.h"

/* Several heartbeats, so that the answer also reaches a forwarding node in time. */
enum { ANSWER_MARGIN_MS = 300 };

/* A lock that lingers has a time limit of its own. */
static bool belongs_to_transaction(const struct request *request) {
    return request->state == REQUEST_LOCKED && request->origin.kind != ORIGIN_NOBODY;
}

bool long_locks_renew(struct shard *shard, struct view ids, uint32_t lease_ms) {
    struct reader reader = reader_of(ids);
    bool has_all = true;
    while (reader_left(&reader) > 0 && !reader.failed) {
        struct request *request = request_find(shard, read_varint(&reader));
        bool is_locked = request != NULL && belongs_to_transaction(request);
        if (is_locked) {
            request->lock.was_renewed |= lease_ms > SLOW_COMMIT_DEADLINES * shard->options.deadline_ms;
            timers_schedule(&shard->timers, &request->deadline.timer, instant_after_ms(shard_now(shard), lease_ms));
        }
        has_all = has_all && is_locked && !locks_is_broken(shard, request);
    }
    return has_all && !reader.failed;
}

bool long_locks_outlast_deadline(struct shard *shard, struct request *request) {
    if (!belongs_to_transaction(request)) {
        return false;
    }
    struct instant end = instant_after_ms(request->lock.since, request->operation.lock.lease_ms);
    if (end.ns > shard_now(shard).ns) {
        timers_schedule(&shard->timers, &request->deadline.timer, end);
    } else {
        /* If a SETTLE was lost, the transaction notices that only now, and then sends the delta. */
        locks_linger(shard, request);
    }
    return true;
}

static bool waits_in_vain(const struct shard *shard, const struct request *request) {
    if (request->state != REQUEST_QUEUED || operation_is(&request->operation, TRAIT_SLEEPS) ||
        request_left_ms(shard, request, request->operation.deadline_ms) >= ANSWER_MARGIN_MS ||
        moving_queues_will_send_back(shard, request)) {
        return false;
    }
    const struct request *holder = key_lock_holder(shard, request->operation.key);
    return holder != NULL && holder->state == REQUEST_LOCKED &&
           (holder->lock.was_renewed ||
            (holder->operation.kind == OPERATION_LOCK && holder->operation.lock.lease_ms != 0));
}

/* A request that ends may end others, so this collects their ids first. */
void long_locks_attend_queues(struct shard *shard) {
    const struct list *active = &shard->coordinator->active;
    uint64_t *ids = NULL;
    size_t count = 0;
    if (shard->load.locks == 0) {
        return;
    }
    LIST_FOR_EACH (const struct request, request, active, active) {
        if (waits_in_vain(shard, request)) {
            ids = arena_grow(&shard->scratch, ids, count, sizeof(*ids));
            ids[count++] = request->id;
        }
    }
    for (size_t i = 0; i < count; i++) {
        struct request *request = request_find(shard, ids[i]);
        if (request != NULL && request->state == REQUEST_QUEUED) {
            request_refuse(shard, request,
                           VIEW("BUSY the key is locked by a long script or transaction; nothing was written. Retry "
                                "shortly, or stop the script with SCRIPT KILL"));
        }
    }
}
