#include "routing/relay_attempts.h"

#include "base/ensure.h"
#include "coordinator/rerouting.h"
#include "failover/receipts.h"
#include "links/progress.h"
#include "routing/inquiry.h"
#include "routing/relay_state.h"
#include "routing/resending.h"
#include "routing/router.h"
#include "shared/shard_state.h"

void relay_close_attempt(struct shard *shard, struct relay *relay) {
    if (relay->inquiry != NULL) {
        inquiry_cancel(shard, relay->inquiry);
        relay->inquiry = NULL;
    }
    if (relay->attempt != NULL) {
        receipts_free_own(shard, relay->attempt->attempt.id);
        attempt_close(shard, relay->attempt);
        relay->attempt = NULL;
    }
}

void relay_open_attempt(struct shard *shard, struct relay *relay, struct operation *sent) {
    ENSURE(relay->attempt == NULL || relay_is_resending(relay));
    if (relay->attempt == NULL && !relay->is_without_attempts && relay->origin.kind != ORIGIN_NOBODY) {
        relay->attempt = attempt_open(shard, sent, relay->ring, relay->partition, relay->target);
    }
    if (relay->attempt != NULL) {
        sent->attempt = relay->attempt->attempt;
    }
}

/* The attempt will never be stored. A replica that has let the deadline pass is not asked again. */
static void relay_retry_void(struct shard *shard, struct relay *relay) {
    const uint64_t allowance_ms = progress_pace_ms(relay->bytes.size) + relay->distance_ms;
    const uint64_t excluded = relay_left_ms(shard, relay) == 0 ? relay->open : 0;
    relay_close_attempt(shard, relay);
    relay_close(shard, relay, UINT64_MAX);
    if (!rerouting_renew(shard, &relay->operation, relay->began,
                         rerouting_excess_distance_ms(shard, relay->distance_ms),
                         progress_pace_ms(relay->bytes.size))) {
        relay_give_up(shard, relay);
        return;
    }
    relay->deadline = instant_after_ms(shard_now(shard), relay->operation.deadline_ms + allowance_ms);
    shard->router->retried++;
    relay_start_over(shard, relay, excluded);
}

static void on_inquiry_ended(struct shard *shard, void *owner, enum inquiry_verdict verdict,
                             const struct result *result) {
    struct relay *relay = owner;
    relay->inquiry = NULL;
    if (verdict == INQUIRY_FOUND) {
        relay_finish(shard, relay, result);
    } else if (verdict == INQUIRY_VOID) {
        relay_retry_void(shard, relay);
    } else if (relay->open != 0 && relay_left_ms(shard, relay) > 0) {
        relay_close_attempt(shard, relay); /* the coordinator may still answer, or write */
        timers_schedule(&shard->timers, &relay->alarm.timer, relay->deadline);
    } else {
        relay->is_uncertain = true;
        relay_give_up(shard, relay);
    }
}

void relay_inquire(struct shard *shard, struct relay *relay) {
    if (attempt_is_logged(&relay->attempt->attempt)) {
        resending_begin(shard, relay);
        return;
    }
    timers_cancel(&shard->timers, &relay->alarm.timer);
    if (relay->inquiry == NULL) {
        relay->inquiry = inquiry_begin(shard, &(struct inquiry_job){.attempt = relay->attempt,
                                                                    .operation = &relay->operation,
                                                                    .ring = relay->ring,
                                                                    .began = relay->began,
                                                                    .waits_until = relay->deadline,
                                                                    .distance_ms = relay->distance_ms,
                                                                    .owner = relay,
                                                                    .ended = on_inquiry_ended});
    }
}

/* A transaction that does not lock the partition of its logged attempt can run here without one. */
static void relay_take_refusal_of_attempt(struct shard *shard, struct relay *relay, const struct result *result) {
    const bool is_logged = attempt_is_logged(&relay->attempt->attempt);
    relay_close_attempt(shard, relay);
    attempts_pass_horizon(shard, result->horizon);
    if (result->reason == REASON_NO_RECEIPT && is_logged && relay->operation.kind == OPERATION_PROGRAM) {
        relay_run_transaction_here(shard, relay);
        return;
    }
    relay->is_without_attempts = result->reason == REASON_NO_RECEIPT;
    relay_start_over(shard, relay, 0);
}

bool relay_takes_attempt_result(struct shard *shard, struct relay *relay, const struct result *result) {
    if (relay->attempt == NULL) {
        return false;
    }
    relay_close(shard, relay, UINT64_MAX);
    if (relay_is_resending(relay)) {
        resending_take_result(shard, relay, result);
    } else if (result->outcome == OUTCOME_INDOUBT) {
        relay_inquire(shard, relay);
    } else if (relay->inquiry != NULL &&
               (result->outcome == OUTCOME_NOREPLICAS || result->outcome == OUTCOME_NOQUORUM)) {
        relay_retry_void(shard, relay);
    } else if (result->outcome == OUTCOME_NOREPLICAS && reason_is_of_attempt(result->reason)) {
        relay_take_refusal_of_attempt(shard, relay, result);
    } else {
        relay_close_attempt(shard, relay);
        return false;
    }
    return true;
}
