#include "coordinator/repeats.h"

#include "base/mutant.h"
#include "failover/attempts.h"
#include "links/notifications.h"
#include "shared/shard_state.h"

static uint64_t horizon_of(const struct partition_log *log, struct attempt_id id) {
    return log_receipts_horizon(&log->receipts, log->head.floor, id);
}

bool repeats_admit(const struct shard *shard, struct partition partition, const struct attempt *attempt) {
    if (!attempt_is_logged(attempt)) {
        return !attempt_exists(attempt);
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

/* An attempt with witnesses comes from a node that takes the key for an eventually consistent one. */
struct result repeats_refusal(const struct leader *leader, const struct attempt *attempt) {
    ENSURE(attempt_exists(attempt) && leader->role == LEADER_SERVES);
    if (!attempt_is_logged(attempt)) {
        return (struct result){.outcome = OUTCOME_NOREPLICAS, .reason = REASON_NO_RECEIPT};
    }
    const bool is_undecided = partition_log_prepares_receipt(leader_log(leader), attempt->id);
    return result_stale_attempt(is_undecided ? 0 : horizon_of(leader_log(leader), attempt->id));
}

void repeats_log_reply(struct shard *shard, struct leader *leader, const struct attempt *attempt,
                       const struct result *result) {
    struct buffer *receipts = &shard->attempts->receipts;
    ENSURE(attempt_is_logged(attempt) && (outcome_is_good(result->outcome) || result->outcome == OUTCOME_REFUSED));
    buffer_clear(receipts);
    receipt_add(receipts, &shard->attempts->field, attempt,
                leader_keeps_replies(shard, leader) ? &(struct receipt_body){.result = *result} : NULL);
    (void)leader_append(shard, leader, &(struct log_change){.kind = LOG_WRITE, .receipts = buffer_view(receipts)});
}

void repeats_publish(struct shard *shard, const struct receipt_body *body) {
    if (body->events.size > 0) {
        notifications_publish(shard, body->events);
    }
    if (body->messages.size > 0) {
        const struct operation publish = {.kind = OPERATION_PUBLISH,
                                          .publish.mode = PUBLISH_SEQUENCED,
                                          .deadline_ms = shard->options.deadline_ms,
                                          .value = body->messages};
        shard->up.route(shard, &publish, &(struct origin){.kind = ORIGIN_NOBODY});
    }
}

struct result repeats_replay(struct shard *shard, struct view bytes) {
    struct receipt_body body;
    if (!receipt_body_decode(bytes, &body)) {
        return (struct result){.outcome = OUTCOME_INDOUBT, .is_logged = true};
    }
    repeats_publish(shard, &body);
    body.result.is_logged = true;
    return body.result;
}
