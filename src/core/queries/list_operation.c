#include "queries/list_operation.h"

#include "queries/census.h"
#include "queries/gathering.h"
#include "queries/listing.h"
#include "queries/thread_questions.h"
#include "routing/router.h"
#include "shared/shard_state.h"
#include "wire/operation.h"

static void serve_share(struct shard *shard, const struct share_ask *ask, uint32_t deadline_ms,
                        const struct origin *origin) {
    static const struct gathering_kind relay = {.answer_here = listing_begin_share, .conclude = gathering_pass_on};
    const bool is_of_other_node = origin->source.lane != NULL;
    if (ask->question == SHARE_THREADS && is_of_other_node) {
        thread_questions_relay(shard, ask, deadline_ms, origin);
    } else if (ask->question == SHARE_THREADS) {
        thread_questions_answer(shard, ask, origin);
    } else if (is_of_other_node) {
        gathering_ask_own_shards(shard, gathering_new(shard, &relay, sizeof(struct gathering), origin, deadline_ms),
                                 ask);
    } else {
        listing_begin_share(shard, ask, origin);
    }
}

void list_operation_serve(struct shard *shard, const struct operation *operation, const struct origin *origin) {
    struct share_ask share;
    struct listing_ask ask;
    if (share_ask_decode(operation->value, &share)) {
        serve_share(shard, &share, operation->deadline_ms, origin);
    } else if (origin->source.lane != NULL || !listing_ask_decode(operation->value, &ask)) {
        origin_answer_outcome(shard, origin, OUTCOME_REFUSED,
                              "ERR the request is malformed, or this node's version does not support it");
    } else if (ask.is_of_cluster && ask.question == LISTING_THREADS) {
        thread_questions_begin(shard, ask.text, operation->deadline_ms, origin);
    } else if (ask.is_of_cluster) {
        census_begin(shard, &ask, operation->deadline_ms, origin);
    } else if (listing_shard(shard, &ask) == shard->options.shard_index) {
        listing_begin(shard, &ask, origin);
    } else {
        router_ask_shard(shard, operation, origin, listing_shard(shard, &ask));
    }
}
