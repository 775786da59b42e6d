#include "coordinator/deadlines/timeouts.h"

#include "coordinator/log/agreement.h"
#include "coordinator/locks/key_lock.h"
#include "coordinator/deadlines/key_queues.h"
#include "coordinator/lifecycle.h"
#include "coordinator/locks/locks.h"
#include "coordinator/reads/long_reads.h"
#include "coordinator/writes/long_writes.h"
#include "coordinator/reads/read.h"
#include "links/lane.h"
#include "links/progress.h"
#include "links/speed.h"

static bool is_behind_large_value(const struct shard *shard, const struct request *request) {
    const struct request *holder = key_lock_holder(shard, request->operation.key);
    return holder != NULL && holder->operation.kind != OPERATION_LOCK &&
           (key_lock_holder_is_idle(holder) || holder->large_bytes > 0);
}

static bool participant_makes_progress(struct shard *shard, const struct request *request, uint32_t index) {
    const struct participant *participant = &request->quorum.participants[index];
    uint64_t patience_ms = request->operation.deadline_ms;
    if (participant->state != PARTICIPANT_ASKED) {
        return false;
    }
    return index == request->quorum.self ? progress_disk_moves(shard, patience_ms)
                                         : progress_peer_moves(shard, peer_of(shard, participant->member), patience_ms);
}

static bool phase_makes_progress(struct shard *shard, const struct request *request, uint64_t since_ms) {
    uint64_t deadline_ms = request->operation.deadline_ms;
    /* An answer to a read cannot be merged while a long task has frozen the key. */
    bool awaits_disk = (request->wait != WAIT_NONE && request->wait != WAIT_TIMESTAMP) ||
                       replica_is_frozen(shard, request->operation.key);
    bool makes_progress = since_ms < deadline_ms + progress_pace_ms(shard->load.bytes) ||
                          progress_is_back(shard->progress, shard_now(shard)) ||
                          speed_excuses_delay(shard, request->begun, deadline_ms) ||
                          (awaits_disk && progress_disk_reads(shard, deadline_ms)) || fetches_delay(request);
    for (uint32_t i = 0; i < request->quorum.count; i++) {
        makes_progress = makes_progress || participant_makes_progress(shard, request, i);
    }
    return makes_progress;
}

/* The followers of a batch have no timers, and end with its leader. */
static bool has_reached_end(const struct shard *shard, const struct request *request) {
    uint64_t end_ns = request_ends_at(shard, request).ns;
    LIST_FOR_EACH (const struct request, follower, waiter.link, &request->write.followers) {
        end_ns = min_u64(end_ns, request_ends_at(shard, follower).ns);
    }
    return shard_now(shard).ns >= end_ns;
}

static bool may_outlive_deadline(struct shard *shard, const struct request *request) {
    uint64_t since_ms = (shard_now(shard).ns - request->begun.ns) / NS_PER_MS;
    uint64_t deadline_ms = request->operation.deadline_ms;
    if (request->write.length == WRITE_LONG_IN_TASK) {
        return since_ms < deadline_ms || progress_disk_reads(shard, deadline_ms);
    }
    if (request->write.length == WRITE_LONG && since_ms < deadline_ms) {
        return true;
    }
    if (has_reached_end(shard, request)) {
        return false;
    }
    switch (request->state) {
    case REQUEST_QUEUED:
    case REQUEST_THROTTLED:
        return is_behind_large_value(shard, request);
    case REQUEST_DEFERRED:
        return true;
    case REQUEST_READING: /* a lock's deadline is that of its transaction, which could not use it any more */
        return request->operation.kind != OPERATION_LOCK && phase_makes_progress(shard, request, since_ms);
    case REQUEST_COMMITTING:
        return phase_makes_progress(shard, request, since_ms);
    case REQUEST_APPLYING: /* a command on many elements may need thousands of tree nodes from the disk */
        return request->wait == WAIT_DISK &&
               (operation_is(&request->operation, TRAIT_COMMAND) || request->operation.kind == OPERATION_PROGRAM) &&
               request_is_local(request) && progress_disk_reads(shard, deadline_ms);
    case REQUEST_CONFIRMING: /* its section may follow a large one */
        return phase_makes_progress(shard, request, since_ms);
    case REQUEST_COMPUTING:
    case REQUEST_AGREEING:
    case REQUEST_LOCKING:
    case REQUEST_LOCKED:
        break;
    }
    return false;
}

/* Such a request keeps its key busy, which another replica could serve. */
static bool awaits_bad_disk(const struct shard *shard, const struct request *request) {
    return request->state == REQUEST_READING && request->wait == WAIT_DISK &&
           peer_yields(shard, shard->self, request->partition);
}

/* The origin hears of the wait only if the request needs no version any more, because it could not get one now. */
static void go_on_waiting(struct shard *shard, struct request *request) {
    if (request->state == REQUEST_APPLYING && request_is_local(request)) {
        request->version_until.ns = max_u64(request->version_until.ns, request_ends_at(shard, request).ns);
    }
    request_schedule_progress_check(shard, request);
    if (long_write_is_at_work(shard, request)) {
        progress_report(shard, &request->origin, PROGRESS_WORK, 0);
    } else if (request->state == REQUEST_READING && request->wait == WAIT_NONE) {
        if (operation_is_read(&request->operation) && fetches_delay(request)) {
            progress_report(shard, &request->origin, PROGRESS_WAITING, 0);
        }
        read_on_hedge(shard, request); /* a replica may have become reachable since the last hedge */
    } else if (request->write.is_sent) {
        progress_report(shard, &request->origin, PROGRESS_WAITING, 0);
    }
}

void timeouts_on_deadline(struct shard *shard, struct alarm *alarm) {
    struct request *request = CONTAINER_OF(alarm, struct request, deadline);
    if (locks_outlast_deadline(shard, request) || key_queues_end_wait(shard, request)) {
        return;
    }
    if (request->state == REQUEST_AGREEING) {
        agreement_on_deadline(shard, request);
    } else if (request->state == REQUEST_COMPUTING) {
        long_read_on_deadline(shard, request);
    } else if (origin_has(&request->origin, REQUESTER_COMMITS_LOCKS) && !request->write.is_sent) {
        request->origin.requester->resume(shard, request->origin.token, true);
    } else if (request->state == REQUEST_LOCKED) {
        request_leave(shard, request);
    } else if (request->state == REQUEST_READING && read_can_settle(request) && !awaits_bad_disk(shard, request)) {
        read_on_deadline(shard, request, may_outlive_deadline(shard, request));
    } else if (may_outlive_deadline(shard, request) && !awaits_bad_disk(shard, request)) {
        go_on_waiting(shard, request);
    } else if (key_lock_holder_is_idle(request) || request->state == REQUEST_DEFERRED) {
        request_finish_with(shard, request, OUTCOME_BUSY, "");
    } else {
        request_fail(shard, request);
    }
}
