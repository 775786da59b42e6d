#include "coordinator/log/repeats.h"

#include "base/mutant.h"
#include "coordinator/log/attempts.h"
#include "links/notifications.h"
#include "shared/shard_state.h"

static uint64_t horizon_of(const struct partition_log *log, struct attempt_id id) {
    return log_receipts_horizon(&log->receipts, log->head.floor, id);
}

bool repeats_admit(const struct shard *shard, struct partition partition, const struct attempt *attempt) {
    if (!attempt_exists(attempt)) {
        return true;
    }
    const struct partition_log *log = leader_log(leader_find(shard, partition));
    return attempt->id.number > horizon_of(log, attempt->id) &&
           (log_receipts_find(&log->receipts, attempt->id) == NULL || MUTANT(RECEIPT_IGNORED)) &&
           !partition_log_prepares_receipt(log, attempt->id);
}

bool repeats_may_be_answered(const struct shard *shard, struct partition partition, const struct attempt *attempt) {
    const struct acceptor *acceptor = attempt->is_repeated ? acceptor_of(shard, partition) : NULL;
    return acceptor != NULL && log_receipts_find(&acceptor->log.receipts, attempt->id) != NULL;
}

struct result repeats_refusal(const struct leader *leader, const struct attempt *attempt) {
    ENSURE(attempt_exists(attempt) && leader->role == LEADER_SERVES);
    const bool is_undecided = partition_log_prepares_receipt(leader_log(leader), attempt->id);
    return result_stale_attempt(is_undecided ? 0 : horizon_of(leader_log(leader), attempt->id));
}

static void add_receipt(struct shard *shard, const struct request *first, const struct request *request,
                        bool has_reply) {
    const struct open_attempt *own = request->agreement.attempt;
    const struct attempt *attempt = own != NULL ? &own->attempt : &request->operation.attempt;
    if (attempt_exists(attempt)) {
        struct receipt_body body = {.result = request_kept_reply(request),
                                    .events = blob_view(&request->events.records)};
        body.result.judged_at_ms = first->agreement.judged_at.ms;
        receipt_add(&shard->attempts->receipts, &shard->attempts->field, attempt, has_reply ? &body : NULL);
    }
}

struct view repeats_receipts(struct shard *shard, const struct request *request, bool has_replies) {
    buffer_clear(&shard->attempts->receipts);
    add_receipt(shard, request, request, has_replies);
    LIST_FOR_EACH (const struct request, follower, waiter.link, &request->write.followers) {
        add_receipt(shard, request, follower, has_replies);
    }
    return buffer_view(&shard->attempts->receipts);
}

void repeats_log_reply(struct shard *shard, struct leader *leader, const struct attempt *attempt,
                       const struct result *result) {
    struct buffer *receipts = &shard->attempts->receipts;
    ENSURE(attempt_exists(attempt) && (outcome_is_good(result->outcome) || result->outcome == OUTCOME_REFUSED));
    buffer_clear(receipts);
    receipt_add(receipts, &shard->attempts->field, attempt,
                leader_keeps_replies(shard, leader) ? &(struct receipt_body){.result = *result} : NULL);
    (void)leader_append(shard, leader, &(struct log_change){.kind = LOG_WRITE, .receipts = buffer_view(receipts)});
}

/* The first leader may have published the events and messages too, but losing them would be worse. */
static void publish(struct shard *shard, const struct receipt_body *body) {
    if (body->events.size > 0) {
        notifications_publish(shard, body->events);
    }
    if (body->messages.size > 0) {
        const struct operation operation = {.kind = OPERATION_PUBLISH,
                                            .publish.mode = PUBLISH_SEQUENCED,
                                            .deadline_ms = shard->options.deadline_ms,
                                            .value = body->messages};
        shard->up.route(shard, &operation, &(struct origin){.kind = ORIGIN_NOBODY});
    }
}

struct result repeats_replay(struct shard *shard, struct view bytes) {
    struct receipt_body body;
    if (!receipt_body_decode(bytes, &body)) {
        return (struct result){.outcome = OUTCOME_INDOUBT, .is_logged = true};
    }
    publish(shard, &body);
    body.result.is_logged = true;
    return body.result;
}
