#include "shared/origin.h"

#include "shared/shard_state.h"
#include "wire/operation.h"

/* Whether the cluster is at fault, and not the request. */
static bool is_failure(const struct result *result) {
    if (result->outcome == OUTCOME_REFUSED) {
        return view_starts_with(result->detail, VIEW("IOERR ")) || view_starts_with(result->detail, VIEW("BUSY ")) ||
               view_starts_with(result->detail, VIEW("NOQUORUM "));
    }
    const bool is_postponed = result->outcome == OUTCOME_BUSY && result->context.size > 0;
    return result->outcome != OUTCOME_DONE && result->outcome != OUTCOME_UNCHANGED && !is_postponed;
}

/* A session tracks its writes for WAIT only if their results name a region. */
static void answer_client(struct shard *shard, const struct origin *origin, const struct result *result) {
    struct result local;
    shard->load.failed += is_failure(result) ? 1 : 0;
    if (shard->shipping != NULL && result->regions == 0) {
        local = *result;
        local.regions = (uint8_t)(1U << ring_home(shard->ring).value);
        result = &local;
    }
    origin->client->complete(origin->client->self, origin->token, result);
}

bool origin_client_has_left(const struct origin *origin, bool may_write) {
    return origin->kind == ORIGIN_CLIENT && origin->client->is_abandoned != NULL &&
           origin->client->is_abandoned(origin->client->self, origin->token, may_write);
}

void origin_answer(struct shard *shard, const struct origin *origin, const struct result *result) {
    switch (origin->kind) {
    case ORIGIN_MESSAGE:
        shard->up.send_result(shard, origin, result);
        break;
    case ORIGIN_CLIENT:
        answer_client(shard, origin, result);
        break;
    case ORIGIN_MODULE:
        origin->requester->answer(shard, origin->token, result);
        break;
    case ORIGIN_NOBODY:
        break;
    }
}

void origin_answer_outcome(struct shard *shard, const struct origin *origin, enum outcome outcome, const char *detail) {
    origin_answer_because(shard, origin, outcome, REASON_NONE, detail);
}

void origin_answer_because(struct shard *shard, const struct origin *origin, enum outcome outcome, enum reason reason,
                           const char *detail) {
    struct result result = {.outcome = outcome, .reason = reason, .detail = view_of_string(detail)};
    origin_answer(shard, origin, &result);
}

void origin_answer_problem(struct shard *shard, const struct origin *origin, const char *problem) {
    buffer_clear(&shard->encoded);
    buffer_append_view(&shard->encoded, VIEW("ERR "));
    buffer_append_view(&shard->encoded, view_of_string(problem == NULL ? "" : problem));
    struct result result = {.outcome = problem == NULL ? OUTCOME_DONE : OUTCOME_REFUSED};
    if (problem != NULL) {
        result.detail = arena_copy(&shard->scratch, buffer_view(&shard->encoded));
    }
    origin_answer(shard, origin, &result);
}

bool origin_is_remote(const struct origin *origin, const struct operation *operation) {
    return origin->source.lane != NULL || operation->stamp_ms != 0;
}
