#include "routing/resending.h"

#include "base/numbers.h"
#include "coordinator/coordinator.h"
#include "routing/router.h"
#include "routing/sloppy.h"
#include "shared/deadline.h"

/* After a refusal that the next copy would probably get too. */
enum { REFUSAL_PAUSE_MS = 100 };

void resending_open_attempt(struct shard *shard, struct relay *relay, struct operation *sent) {
    ENSURE(relay->attempt == NULL || relay_is_resending(relay));
    if (relay->attempt == NULL && relay->origin.kind != ORIGIN_NOBODY) {
        relay->attempt = attempt_open(shard, sent, relay->partition);
    }
    if (relay->attempt != NULL) {
        sent->attempt = relay->attempt->attempt;
    }
}

void resending_close_attempt(struct shard *shard, struct relay *relay) {
    if (relay->attempt != NULL) {
        attempt_close(shard, relay->attempt);
        relay->attempt = NULL;
    }
}

static bool renew_deadline(struct shard *shard, struct relay *relay) {
    return relay_reaches_majority(shard, relay) && relay_renew(shard, relay);
}

/* A replica that has let the deadline pass is asked last. */
void resending_begin(struct shard *shard, struct relay *relay) {
    const uint64_t late = relay_left_ms(shard, relay) == 0 ? relay->open : 0;
    ENSURE(relay->attempt != NULL);
    relay_close(shard, relay, UINT64_MAX);
    relay->attempt->attempt.is_repeated = true;
    relay->is_uncertain = true;
    shard->router->retried++;
    (void)renew_deadline(shard, relay);
    relay_start_over(shard, relay, late);
}

/* A copy that works and is then refused moves the end, which must not keep the request alive for ever. */
static bool has_time_for_copy(struct shard *shard, struct relay *relay) {
    if (relay->met_refusal) {
        const uint64_t limit_ms = deadline_usual_end_ms(shard) + relay->distance_ms;
        return relay_left_ms(shard, relay) > 0 && !shard_has_elapsed(shard, relay->began, limit_ms);
    }
    return relay_left_ms(shard, relay) > 0 || renew_deadline(shard, relay);
}

/* The answer waits for the deadline even without a majority, because an earlier copy can be applied until then. */
void resending_wait(struct shard *shard, struct relay *relay, uint32_t pause_ms) {
    ENSURE(relay_is_resending(relay) && relay->is_uncertain);
    relay_close(shard, relay, UINT64_MAX);
    if (has_time_for_copy(shard, relay)) {
        relay_rest(shard, relay, (uint32_t)min_u64(pause_ms, relay_left_ms(shard, relay)));
    } else if (!sloppy_repeats_set(shard, relay)) {
        relay_give_up(shard, relay);
    }
}

static void take_result(struct shard *shard, struct relay *relay, const struct result *result) {
    ENSURE(relay_is_resending(relay) && relay->open == 0);
    if (result->is_logged && result->outcome != OUTCOME_INDOUBT) {
        struct result reply = *result;
        reply.is_logged = false;
        relay_finish(shard, relay, &reply);
    } else if (result->is_logged || result->horizon != 0) {
        relay_give_up(shard, relay);
    } else if (result->outcome == OUTCOME_INDOUBT) {
        resending_begin(shard, relay);
    } else if (result->outcome == OUTCOME_NOREPLICAS && !reason_is_of_attempt(result->reason)) {
        relay_try(shard, relay);
    } else {
        relay->met_refusal = result->outcome == OUTCOME_REFUSED || result->reason == REASON_NO_RECEIPT;
        resending_wait(shard, relay, REFUSAL_PAUSE_MS);
    }
}

/* A transaction that does not lock the partition of its attempt can run here without one. */
static void take_refusal_of_attempt(struct shard *shard, struct relay *relay, const struct result *result) {
    resending_close_attempt(shard, relay);
    attempts_pass_horizon(shard, result->horizon);
    if (result->reason == REASON_NO_RECEIPT && relay->operation.kind == OPERATION_PROGRAM) {
        relay_run_transaction_here(shard, relay);
    } else {
        relay_start_over(shard, relay, 0);
    }
}

bool resending_takes_result(struct shard *shard, struct relay *relay, const struct result *result) {
    if (relay->attempt == NULL) {
        return false;
    }
    relay_close(shard, relay, UINT64_MAX);
    if (relay_is_resending(relay)) {
        take_result(shard, relay, result);
    } else if (result->outcome == OUTCOME_INDOUBT && !result->is_logged) {
        resending_begin(shard, relay);
    } else if (result->outcome == OUTCOME_NOREPLICAS && reason_is_of_attempt(result->reason)) {
        take_refusal_of_attempt(shard, relay, result);
    } else {
        resending_close_attempt(shard, relay);
        return false;
    }
    return true;
}

static void on_own_result(struct shard *shard, uint64_t id, const struct result *result) {
    struct relay *relay = relay_find(shard, id);
    if (relay != NULL) {
        take_result(shard, relay, result);
    }
}

/* With a time limit for its version, the coordinator treats the operation like one that another node has sent. */
void resending_try_here(struct shard *shard, struct relay *relay) {
    static const struct requester requester = {.answer = on_own_result};
    const struct origin origin = origin_of(&requester, relay->id);
    struct operation operation = relay->operation;
    ENSURE(relay_is_resending(relay) && relay->open == 0);
    operation.attempt = relay->attempt->attempt;
    operation.deadline_ms = operation.stamp_ms = (uint32_t)max_u64(relay_coordinator_deadline_ms(shard, relay), 1);
    relay->tries++;
    timers_schedule(&shard->timers, &relay->alarm.timer, relay->deadline);
    coordinator_begin(shard, &operation, &origin, relay->partition);
}

/* The caller is ending the request, so the first copy is sent in a later step. */
void resending_take_over(struct shard *shard, const struct operation *operation, const struct origin *origin,
                         struct open_attempt *attempt) {
    struct relay *relay = relay_new(shard, operation, origin, attempt->partition);
    ENSURE(attempt_exists(&attempt->attempt));
    relay->attempt = attempt;
    relay->began = attempt->began;
    relay->deadline = instant_after_ms(attempt->began, operation->deadline_ms);
    timers_schedule(&shard->timers, &relay->alarm.timer, instant_after_ns(shard_now(shard), 1));
}
