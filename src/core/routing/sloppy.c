#include "routing/sloppy.h"

#include "base/numbers.h"
#include "consensus/availability.h"
#include "coordinator/consistency.h"
#include "coordinator/coordinator.h"
#include "coordinator/quorums/quorum.h"
#include "links/lane.h"
#include "replica/sync/missed_writes.h"
#include "routing/relay.h"
#include "routing/resending.h"
#include "routing/router.h"

enum { PAUSE_MS = 20, QUESTION_MS = 200 };

void sloppy_note_result(struct relay *relay, uint64_t bit, const struct result *result) {
    relay->non_voters = result->reason == REASON_NO_VOTE ? relay->non_voters | bit : relay->non_voters & ~bit;
    relay->is_seconded |= result->reason == REASON_NO_VOTE || result->reason == REASON_NO_MAJORITY;
}

static bool lacks_majority(const struct shard *shard, const struct relay *relay) {
    const struct operation *operation = &relay->operation;
    return operation_needs_leader(operation) && !operation_is_linearizable(operation) && relay->open == 0 &&
           !keyspace_is_linearizable(keyspace_of_key(shard->options.keyspaces, operation->key)) &&
           !(relay->is_uncertain && operation_is_write(operation) && !relay->repeats_set) &&
           !availability_reaches_majority(shard, relay->ring, relay->partition, relay->non_voters);
}

/* Returns the place of the first other node in the preference list that is reachable, or -1. */
static int first_other_node(const struct shard *shard, const struct relay *relay) {
    const struct member_index *nodes = ring_preference(relay->ring, relay->partition);
    for (size_t place = 0; place < ring_preference_length(relay->ring); place++) {
        if (!member_index_equal(nodes[place], shard->self) &&
            peer_is_reachable(shard, nodes[place], relay->partition)) {
            return (int)place;
        }
    }
    return -1;
}

/* A node that is alone cannot write to several, but with R=1 it can serve a command that turns out only to read. */
static bool needs_one_node(const struct shard *shard, const struct relay *relay) {
    const struct operation *operation = &relay->operation;
    const struct keyspace *keyspace = keyspace_of_key(shard->options.keyspaces, operation->key);
    return ring_replica_count(relay->ring) == 1 ||
           (operation_read_quorum(operation, keyspace) == 1 && first_other_node(shard, relay) < 0) ||
           (operation_is_read(operation) ? operation_read_quorum : operation_write_quorum)(operation, keyspace) == 1;
}

void sloppy_decide(struct shard *shard, struct relay *relay) {
    if (!lacks_majority(shard, relay) || missed_writes_expect_peers(shard) ||
        !(relay->is_seconded || needs_one_node(shard, relay))) {
        return;
    }
    ENSURE(relay->attempt == NULL);
    relay->operation.flags |= OPERATION_WITHOUT_MAJORITY;
    relay->operation = consistency_classify(shard, &relay->operation);
    ENSURE(operation_is_sloppy(&relay->operation) && !operation_needs_leader(&relay->operation));
    relay_forget_tries(shard, relay);
    shard->router->sloppy++;
    if (shard_traces_keys(shard)) {
        shard_trace(shard, &(struct trace_record){.kind = TRACE_SLOPPY,
                                                  .key = relay->operation.key,
                                                  .peer = shard->self,
                                                  .dot.n = needs_one_node(shard, relay) ? 1 : 2});
    }
}

/* The earlier copies have run out of time, so none of them can get a later version than this one. */
bool sloppy_repeats_set(struct shard *shard, struct relay *relay) {
    struct operation *operation = &relay->operation;
    ENSURE(relay_is_resending(relay) && relay->open == 0);
    if (!operation_may_skip_read(operation) || operation->kind != OPERATION_PUT ||
        (operation->flags & OPERATION_PLAIN) == 0 ||
        availability_reaches_majority(shard, relay->ring, relay->partition, relay->non_voters) ||
        !relay_renew(shard, relay)) {
        return false;
    }
    resending_close_attempt(shard, relay);
    relay->repeats_set = true;
    relay_rest(shard, relay, 1);
    return true;
}

static void on_own_result(struct shard *shard, uint64_t id, const struct result *result) {
    struct relay *relay = relay_find(shard, id);
    if (relay != NULL && outcome_is_good(result->outcome)) {
        relay_finish(shard, relay, result);
    } else if (relay != NULL) {
        relay_give_up(shard, relay);
    }
}

void sloppy_repeat_here(struct shard *shard, struct relay *relay) {
    static const struct requester requester = {.answer = on_own_result};
    const struct origin origin = origin_of(&requester, relay->id);
    struct operation operation = relay->operation;
    ENSURE(relay->repeats_set && operation_is_sloppy(&operation) && !operation_needs_leader(&operation));
    operation.deadline_ms = operation.stamp_ms = (uint32_t)max_u64(relay_coordinator_deadline_ms(shard, relay), 1);
    timers_schedule(&shard->timers, &relay->alarm.timer, relay->deadline);
    coordinator_begin(shard, &operation, &origin, relay->partition);
}

static void on_opinion(struct shard *shard, uint64_t id, const struct result *result) {
    struct relay *relay = relay_find(shard, id);
    if (relay == NULL) {
        return;
    }
    ENSURE(relay->is_resting);
    relay->is_seconded = result->outcome == OUTCOME_DONE;
    sloppy_decide(shard, relay);
    relay_rest(shard, relay, operation_needs_leader(&relay->operation) ? PAUSE_MS : 0);
}

/* A node that has just returned needs longer than a deadline until it can tell that a replica is down. */
static void wait_for_peers(struct shard *shard, struct relay *relay, bool reaches_other) {
    if (reaches_other && !relay->is_uncertain) {
        (void)relay_renew_for_client(shard, relay);
    }
    relay_rest(shard, relay, PAUSE_MS);
}

bool sloppy_awaits_opinion(struct shard *shard, struct relay *relay) {
    static const struct requester requester = {.answer = on_opinion};
    if (!lacks_majority(shard, relay) || relay_left_ms(shard, relay) <= relay->distance_ms + 2 * PAUSE_MS) {
        return false;
    }
    const int place = first_other_node(shard, relay);
    if (missed_writes_expect_peers(shard)) {
        wait_for_peers(shard, relay, place >= 0);
    } else if (place >= 0) {
        const struct member_index member = ring_preference(relay->ring, relay->partition)[place];
        const struct operation question = {.kind = OPERATION_INSPECT,
                                           .key = relay->operation.key,
                                           .target = ring_member(shard->ring, member)->id,
                                           .deadline_ms =
                                               (uint32_t)max_u64(QUESTION_MS, relay_left_ms(shard, relay) / 2),
                                           .inspect.asks_majority = true};
        const struct origin origin = origin_of(&requester, relay->id);
        relay_rest(shard, relay, (uint32_t)relay_left_ms(shard, relay));
        relay_to_member(shard, &question, &origin, relay->partition, member);
    }
    return missed_writes_expect_peers(shard) || place >= 0;
}
