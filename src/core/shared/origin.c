#include "shared/origin.h"

#include "shared/shard_state.h"

void origin_answer(struct shard *shard, const struct origin *origin, const struct result *result) {
    shard->up.answer(shard, origin, result);
}

void origin_answer_outcome(struct shard *shard, const struct origin *origin, enum outcome outcome, const char *detail) {
    origin_answer_because(shard, origin, outcome, REASON_NONE, detail);
}

void origin_answer_because(struct shard *shard, const struct origin *origin, enum outcome outcome, enum reason reason,
                           const char *detail) {
    struct result result = {.outcome = outcome, .reason = reason, .detail = view_of_string(detail)};
    origin_answer(shard, origin, &result);
}
