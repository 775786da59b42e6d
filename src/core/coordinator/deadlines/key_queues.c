#include "coordinator/deadlines/key_queues.h"

#include "coordinator/locks/key_lock.h"
#include "coordinator/lifecycle.h"
#include "coordinator/writes/long_writes.h"
#include "links/lane.h"
#include "links/speed.h"

#define LONG_LOCK_ERROR                                                                                                \
    "BUSY the key is locked by a long script or transaction; nothing was written. Retry shortly, or stop the script "  \
    "with SCRIPT KILL"

static bool is_long_lock(const struct request *holder) {
    return holder->state == REQUEST_LOCKED && (holder->lock.was_renewed || (holder->operation.kind == OPERATION_LOCK &&
                                                                            holder->operation.lock.lease_ms != 0));
}

/* A long write ends by itself if it stands still. A script can loop, and then saturates its shard by itself. */
static enum reason reason_for_wait(const struct shard *shard, const struct request *request) {
    const struct key_lock *lock = key_lock_find(shard, request->operation.key);
    const struct request *holder = lock != NULL ? request_find(shard, lock->holder) : NULL;
    if (holder == NULL) {
        return REASON_NONE;
    }
    const bool is_single = holder->state != REQUEST_LOCKED;
    if (is_single && long_write_is_at_work(shard, holder)) {
        return REASON_LONG_WRITE;
    }
    if (lock->moved.ns > request->begun.ns ||
        (is_single && (holder->write.length != WRITE_SHORT || speed_is_saturated(shard)))) {
        return REASON_QUEUE_MOVES;
    }
    return is_long_lock(holder) ? REASON_LONG_LOCK : REASON_NONE;
}

static bool is_last_moment(const struct shard *shard, const struct request *request) {
    enum { LAST_MOMENT_MS = 3 * HEARTBEAT_MS / 2 };
    return request_left_ms(shard, request, request->operation.deadline_ms) <= LAST_MOMENT_MS;
}

/* A transaction needs time for its other locks and its commit, and a script may become one. A module of this shard has
 * a time limit of its own. */
static bool is_due_back(const struct shard *shard, const struct request *request, uint32_t left_ms) {
    return request->operation.kind == OPERATION_LOCK ||
           ((request->origin.kind == ORIGIN_CLIENT || request->origin.kind == ORIGIN_MESSAGE) &&
            (request->operation.kind == OPERATION_PROGRAM || left_ms <= shard->options.deadline_ms / 6));
}

static bool has_waited_long(const struct shard *shard, const struct request *request) {
    return request->state == REQUEST_QUEUED && !operation_is(&request->operation, TRAIT_SLEEPS) &&
           shard_has_elapsed(shard, request->begun, request->operation.deadline_ms / 4);
}

static bool end_wait(struct shard *shard, struct request *request, bool keeps_place) {
    const enum reason reason = has_waited_long(shard, request) ? reason_for_wait(shard, request) : REASON_NONE;
    const uint32_t left_ms = request_left_ms(shard, request, request->operation.deadline_ms);
    if (reason == REASON_LONG_LOCK && left_ms < shard->options.deadline_ms / 5 + HEARTBEAT_MS) {
        request_refuse_because(shard, request, reason, VIEW(LONG_LOCK_ERROR));
        return true;
    }
    if (reason == REASON_NONE || reason == REASON_LONG_LOCK || keeps_place || !is_due_back(shard, request, left_ms)) {
        return false;
    }
    const struct result returned = {.outcome = OUTCOME_BUSY, .reason = reason, .detail = VIEW(LOCK_TIMEOUT_ERROR)};
    const struct result lock_returned = {.outcome = OUTCOME_UNCHANGED, .reason = REASON_QUEUE_MOVES};
    request_finish(shard, request, request->operation.kind == OPERATION_LOCK ? &lock_returned : &returned);
    return true;
}

bool key_queues_end_wait(struct shard *shard, struct request *request) {
    return end_wait(shard, request, false);
}

/* A request that ends may end others, so this collects their ids first. The first transaction in a queue keeps its
 * place while it has time, or single writes could keep all transactions from the lock. */
void key_queues_tick(struct shard *shard) {
    struct {
        uint64_t id;
        bool keeps_place;
    } *waits = NULL;
    size_t count = 0;
    LIST_FOR_EACH (const struct key_lock, lock, contended, &shard->coordinator->contended) {
        const struct request *first = NULL;
        LIST_FOR_EACH (const struct request, request, waiter.link, &lock->queue) {
            if (first == NULL && request->operation.kind == OPERATION_LOCK && !is_last_moment(shard, request)) {
                first = request;
            }
            if (has_waited_long(shard, request)) {
                waits = arena_grow(&shard->scratch, waits, count, sizeof(*waits));
                waits[count++] = (typeof(*waits)){request->id, request == first};
            }
        }
    }
    for (size_t i = 0; i < count; i++) {
        struct request *request = request_find(shard, waits[i].id);
        /* It may have joined a batch meanwhile, whose followers have no timers. */
        if (request != NULL && timer_is_scheduled(&request->deadline.timer)) {
            (void)end_wait(shard, request, waits[i].keeps_place);
        }
    }
}
