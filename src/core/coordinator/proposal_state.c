#include "coordinator/proposal_state.h"

#include "base/ensure.h"
#include "coordinator/participants.h"
#include "failover/attempts.h"

/* ---- receipts ---- */

const struct attempt *proposal_attempt_of(const struct request *request) {
    if (attempt_exists(&request->operation.attempt)) {
        return &request->operation.attempt;
    }
    LIST_FOR_EACH (const struct request, follower, waiting, &request->write.followers) {
        if (attempt_exists(&follower->operation.attempt)) {
            return &follower->operation.attempt;
        }
    }
    return NULL;
}

static void add_receipt(struct shard *shard, const struct request *leader, const struct request *request,
                        bool has_reply) {
    const struct open_attempt *own = request->agreement.attempt;
    const struct attempt *attempt = own != NULL ? &own->attempt : &request->operation.attempt;
    if (attempt_exists(attempt)) {
        struct receipt_body body = {.result = request_kept_reply(request),
                                    .events = blob_view(&request->events.records)};
        body.result.judged_at_ms = leader->agreement.judged_at.ms;
        receipt_add(&shard->attempts->receipts, &shard->attempts->field, attempt, has_reply ? &body : NULL);
    }
}

struct view proposal_receipts(struct shard *shard, const struct request *request, bool has_replies) {
    buffer_clear(&shard->attempts->receipts);
    add_receipt(shard, request, request, has_replies);
    LIST_FOR_EACH (const struct request, follower, waiting, &request->write.followers) {
        add_receipt(shard, request, follower, has_replies);
    }
    return buffer_view(&shard->attempts->receipts);
}

/* ---- the state PROPOSED ---- */

void proposal_enter(struct shard *shard, struct request *request, const struct copy *copy) {
    ENSURE(request->holds_key && request->write.whole.size > 0);
    request->state = REQUEST_PROPOSED;
    request->write.round++;
    request->write.version.after = copy->record.local;
    request->write.base_fingerprint = copy->object.collection != NULL ? copy->object.collection->fingerprint : 0;
    if (request->write.mode == WRITE_OPTIMISTIC) {
        request->read.own_digest = replica_digest(shard, copy->record.object_bytes);
    }
    timers_cancel(&shard->timers, &request->hedge.timer);
    participants_begin_write(shard, request);
}

void proposal_withdraw(struct shard *shard, struct request *request) {
    ENSURE(request->state == REQUEST_PROPOSED && request->write.round == 1);
    request_trace(shard, request, (struct trace_record){.kind = TRACE_UNSTAMPED, .dot = request->write.dot});
    timers_cancel(&shard->timers, &request->hedge.timer);
    request->state = REQUEST_APPLYING;
    request->write.round = 0;
    request->write.dot = (struct dot){0, 0};
    request->write.arrivals = 0;
    blob_give(&shard->blobs, &request->write.whole);
}
