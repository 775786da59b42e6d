#include "routing/confirming.h"

#include "consensus/acceptor.h"
#include "links/lane.h"
#include "replica/replica.h"
#include "routing/relay_attempts.h"

static bool has_vote(const struct shard *shard, const struct relay *relay) {
    return relay->ring == shard->ring && replica_role(shard, relay->partition) == ROLE_HOLDER &&
           acceptor_of(shard, relay->partition) != NULL && acceptor_is_in_sync(shard, relay->partition);
}

bool confirming_is_offered(const struct shard *shard, const struct relay *relay) {
    return operation_is_linearizable(&relay->operation) && !relay->may_not_confirm && has_vote(shard, relay);
}

bool confirming_accepts(struct shard *shard, struct relay *relay, const struct peer *leader, struct result *result) {
    const struct term term = {result->unconfirmed_term, leader->id, leader->run};
    if (term.counter == 0) {
        return true;
    }
    result->unconfirmed_term = 0;
    if (has_vote(shard, relay) && term_compare(&acceptor_of(shard, relay->partition)->promise, &term) <= 0) {
        return true;
    }
    relay->may_not_confirm = true;
    relay_close(shard, relay, UINT64_MAX);
    if (!relay_is_resending(relay)) {
        relay_close_attempt(shard, relay);
    }
    relay_start_over(shard, relay, 0);
    return false;
}
