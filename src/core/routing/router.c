#include "routing/router.h"

#include "consensus/lookahead.h"
#include "coordinator/consistency.h"
#include "coordinator/coordinator.h"
#include "coordinator/reads/large_reads.h"
#include "members/leaders/preferred_leader.h"
#include "routing/read_batch.h"
#include "coordinator/regions/region_choice.h"
#include "routing/relay.h"
#include "coordinator/router_choice.h"
#include "coordinator/locks/write_obstacle.h"
#include "links/lane.h"
#include "links/progress.h"
#include "links/speed.h"
#include "members/settings/keyspaces.h"
#include "replica/replica_answers.h"
#include "ring/regional_key.h"
#include "shared/shard_state.h"
#include "coordinator/coordinator_state.h"
#include "wire/operations/operation_message.h"

/* The client's shard cannot see whether this one is saturated (shared/deadline.h). */
static enum reason reason_to_send(const struct shard *shard, const struct result *result) {
    const bool has_timed_out = result->outcome == OUTCOME_NOREPLICAS || result->outcome == OUTCOME_NOQUORUM;
    return has_timed_out && result->reason == REASON_NONE && speed_is_saturated(shard) ? REASON_LOAD : result->reason;
}

void router_send_result(struct shard *shard, const struct origin *origin, const struct result *result) {
    struct buffer *output = source_output(shard, &origin->source, result->object.size);
    if (output != NULL) {
        struct message_result message = {.request = origin->token, .result = *result};
        const struct lane *lane = origin->source.lane;
        if (result->carries_floors) {
            message.flushed = &shard->floor.of;
        }
        message.result.reason = reason_to_send(shard, result);
        message.result.delay_us = load_delay_to_report_us(shard, result);
        message_encode_result(output, &message);
        if (lane == NULL) {
            large_reads_mail_sent(shard, result);
        }
    }
}

static void route_to_target(struct shard *shard, const struct operation *operation, const struct origin *origin,
                            struct partition partition, bool hopped) {
    struct member_index target;
    if (!ring_find_member(shard->ring, operation->target, &target)) {
        origin_answer_outcome(shard, origin, OUTCOME_REFUSED, "ERR no such node");
    } else if (member_index_equal(target, shard->self)) {
        shard->up.serve(shard, operation, origin);
    } else if (hopped) {
        origin_answer_outcome(shard, origin, OUTCOME_NOREPLICAS, "");
    } else {
        relay_to_member(shard, operation, origin, partition, target);
    }
}

void router_ask_shard(struct shard *shard, const struct operation *operation, const struct origin *origin,
                      uint32_t to_shard) {
    relay_to_shard(shard, operation, origin, (struct partition){0}, to_shard, false);
}

/* Any partition of this shard names a link to the member: to the shard that has it there. */
void router_ask_member(struct shard *shard, const struct operation *operation, const struct origin *origin,
                       struct member_index member) {
    struct partition way = {0};
    for (uint32_t index = 0; index < ring_partition_count(shard->ring); index++) {
        struct partition partition = {(uint16_t)index};
        if (shard_of_partition(shard, partition) == shard->options.shard_index &&
            peer_is_reachable(shard, member, partition)) {
            way = partition;
            break;
        }
    }
    relay_to_member(shard, operation, origin, way, member);
}

/* The keyspaces are changed at the first reachable member, and everything else at the node that was asked. */
static void route_in_first_shard(struct shard *shard, const struct operation *operation, const struct origin *origin,
                                 bool hopped) {
    const struct member_index first =
        operation->kind == OPERATION_KEYSPACES ? keyspaces_coordinator(shard) : shard->self;
    struct operation timed = *operation;
    if (!hopped && operation_is_write(operation)) {
        timed.deadline_ms = progress_cluster_deadline_ms(shard, operation->deadline_ms);
    }
    if (timed.deadline_ms > operation->deadline_ms) {
        progress_report(shard, origin, PROGRESS_WORK, timed.deadline_ms - operation->deadline_ms);
    }
    operation = &timed;
    if (member_index_equal(shard->self, first)) {
        shard->up.serve(shard, operation, origin);
    } else if (hopped || !peer_is_reachable(shard, first, (struct partition){0})) {
        origin_answer_outcome(shard, origin, OUTCOME_NOREPLICAS, "");
    } else {
        /* Partition 0 is the first shard's on any node. */
        relay_to_member(shard, operation, origin, (struct partition){0}, first);
    }
}

/* To an owner of its key that can take it: this node, another, or a stand-in where none can. */
static void route_by_owner(struct shard *shard, const struct operation *operation, const struct origin *origin,
                           struct partition partition) {
    int place = router_choose_owner(shard, shard->ring, operation, partition, 0);
    if (operation_needs_leader(operation) && place < 0) {
        relay_to_replica(shard, operation, origin, partition, shard->ring); /* it may wait for a replica to be fit */
        return;
    }
    if (place < 0 && router_may_stand_in(shard, operation, partition)) {
        coordinator_begin(shard, operation, origin, partition);
        return;
    }
    if (place < 0 && operation_is_write(operation) && shard->has_failed_store) {
        origin_answer_because(shard, origin, OUTCOME_REFUSED, REASON_STORE_FAILED, STORE_FAILED_DETAIL);
        return;
    }
    if (place < 0 && !load_fits_disk(shard, operation)) {
        origin_answer_because(shard, origin, OUTCOME_REFUSED, REASON_DISK_FULL, DISK_FULL_DETAIL);
        return;
    }
    if (place < 0) {
        enum outcome outcome = operation_is_write(operation) ? OUTCOME_NOREPLICAS : OUTCOME_NOQUORUM;
        origin_answer_outcome(shard, origin, outcome, "");
        return;
    }
    if (member_index_equal(ring_preference(shard->ring, partition)[place], shard->self)) {
        coordinator_begin(shard, operation, origin, partition);
        return;
    }
    relay_to_replica(shard, operation, origin, partition, shard->ring);
}

void router_route_again(struct shard *shard, const struct operation *operation, const struct origin *origin,
                        struct partition partition) {
    relay_to_replica(shard, operation, origin, partition, shard->ring);
}

void router_route_key(struct shard *shard, const struct operation *operation, const struct origin *origin,
                      struct partition partition, bool hopped) {
    if (operation_place(operation) == PLACE_TARGET) {
        route_to_target(shard, operation, origin, partition, hopped);
        return;
    }
    if (origin->kind != ORIGIN_MODULE && operation_is_write(operation)) { /* a transaction has prefetched its keys */
        replica_prefetch(shard, partition, operation->key);
        lookahead_partition(shard, partition);
    }
    if (!hopped) {
        route_by_owner(shard, operation, origin, partition);
    } else if (operation_needs_leader(operation) || router_may_take_over(shard, operation, partition)) {
        coordinator_begin(shard, operation, origin, partition);
    } else if (load_fits_disk(shard, operation)) {
        origin_answer_outcome(shard, origin, OUTCOME_NOREPLICAS, "");
    } else {
        origin_answer_because(shard, origin, OUTCOME_NOREPLICAS, REASON_DISK_FULL, DISK_FULL_DETAIL);
    }
}

#define HOME_IS_UNREACHABLE "the region that coordinates this key (home-region) is unreachable"

/* A transaction that also names keys of other regions runs here, and locks each key in its own region. */
static void route_to_region(struct shard *shard, const struct operation *operation, const struct origin *origin,
                            struct partition partition, struct ring *ring) {
    if (operation_transaction(operation).on_keys && !region_has_transaction(shard, ring, operation)) {
        coordinator_begin(shard, operation, origin, partition);
    } else if (shard_of_partition(shard, partition) != shard->options.shard_index) {
        relay_to_shard(shard, operation, origin, partition, shard_of_partition(shard, partition), false);
    } else if (router_choose_owner(shard, ring, operation, partition, 0) >= 0) {
        relay_to_replica(shard, operation, origin, partition, ring);
    } else if (operation_is_write(operation)) {
        origin_answer_outcome(shard, origin, OUTCOME_NOREPLICAS,
                              "NOREPLICAS " HOME_IS_UNREACHABLE "; nothing was done");
    } else {
        origin_answer_outcome(shard, origin, OUTCOME_NOQUORUM, "NOQUORUM " HOME_IS_UNREACHABLE);
    }
}

/* Whether the operation is only valid within the node or the shard that it was submitted to. */
static bool has_come_too_far(const struct operation *operation, const struct origin *origin) {
    if (operation->kind == OPERATION_THREAD || operation->kind == OPERATION_WAIT ||
        operation->kind == OPERATION_PUBLISH) {
        return origin->source.lane != NULL;
    }
    return operation_is(operation, TRAIT_RECIPE) || operation->kind == OPERATION_INSTALL;
}

/* An impaired node would hold a transaction's locks for long, and so fail the clients of healthy nodes. */
static bool runs_in_this_shard(const struct shard *shard, const struct operation *operation, bool hopped) {
    const struct transaction_options transaction = operation_transaction(operation);
    if (!transaction.in_steps && !transaction.may_fall_back) {
        return false;
    }
    return hopped || !peer_is_impaired(shard, shard->self) || operation->kind != OPERATION_PROGRAM ||
           operation->key.size == 0 || operation->value.size > BULK_BYTES;
}

static struct partition partition_of(const struct shard *shard, const struct operation *operation) {
    return operation->kind == OPERATION_ASK_LEADER
               ? (struct partition){(uint16_t)(operation->ask_leader.partition % ring_partition_count(shard->ring))}
               : ring_partition_of_key(shard->ring, operation->key);
}

/* `hopped`: the operation came over a link, and may not go over another. */
static void route(struct shard *shard, const struct operation *operation, const struct origin *origin, bool hopped) {
    struct operation classified = *operation;
    classified.flags &= hopped ? UINT32_MAX : ~(uint32_t)OPERATION_WITHOUT_MAJORITY; /* each try decides again */
    classified = consistency_classify(shard, &classified);
    operation = &classified;
    const struct partition partition = partition_of(shard, operation);
    const enum operation_place place = operation_place(operation);
    const uint32_t to_shard = place == PLACE_FIRST_SHARD ? 0
                              : place == PLACE_HERE      ? shard->options.shard_index
                              : place == PLACE_THREAD    ? operation->thread.index % shard->options.shard_count
                                                         : shard_of_partition(shard, partition);
    if (origin->kind == ORIGIN_MESSAGE && has_come_too_far(operation, origin)) {
        origin_answer_outcome(shard, origin, OUTCOME_REFUSED,
                              "ERR internal error: this request cannot be sent by another node");
        return;
    }
    if (!load_admits(shard, operation)) {
        bool is_full = shard->load.memory_is_short && (origin->kind == ORIGIN_CLIENT || hopped);
        origin_answer_because(shard, origin, OUTCOME_BUSY, is_full ? REASON_MEMORY_FULL : REASON_NONE,
                              is_full ? MEMORY_FULL_ADVICE : "");
        return;
    }
    const char *problem = key_is_regional(operation->key) ? region_problem_of_key(shard, operation, hopped) : NULL;
    if (problem != NULL) {
        origin_answer_outcome(shard, origin, OUTCOME_NOREPLICAS, problem);
        return;
    }
    struct ring *ring = hopped ? shard->ring : region_choose(shard, operation);
    if (origin->kind == ORIGIN_CLIENT && ring == shard->ring && operation->key.size > 0) {
        preferred_leader_count(shard, partition);
    }
    if (ring != shard->ring) {
        shard->region_rings->asked_at[region_serving(ring).value] = shard_now(shard);
        route_to_region(shard, operation, origin, partition, ring);
    } else if (runs_in_this_shard(shard, operation, hopped)) {
        coordinator_begin(shard, operation, origin, partition);
    } else if (to_shard != shard->options.shard_index) {
        relay_to_shard(shard, operation, origin, partition, to_shard, hopped);
    } else if (place == PLACE_FIRST_SHARD) {
        route_in_first_shard(shard, operation, origin, hopped);
    } else if (place == PLACE_THREAD || place == PLACE_HERE) {
        shard->up.serve(shard, operation, origin);
    } else if (hopped || !read_batches_take(shard, operation, origin, partition)) {
        router_route_key(shard, operation, origin, partition, hopped);
    }
}

/* A front end that submits commands again gives their first try, but no end. Their deadline must fit before that. */
void router_route(struct shard *shard, const struct operation *operation, const struct origin *origin) {
    if (operation->first_try.ns != 0 && operation->limit_ms == 0) {
        struct operation later = *operation;
        if (!deadline_renew(shard, &later, shard_now(shard), 0, 0)) {
            later.deadline_ms = shard->options.deadline_ms;
        }
        route(shard, &later, origin, false);
        return;
    }
    route(shard, operation, origin, false);
}

/* Within a process clocks are one; but its shards may have been stopped between writing and reading. */
static uint64_t mail_age_ns(const struct shard *shard, struct instant sent) {
    return shard_now(shard).ns > sent.ns ? shard_now(shard).ns - sent.ns : 0;
}

void router_on_operation(struct shard *shard, const struct source *source, struct view body, struct view tagged) {
    struct message_operation message;
    const bool is_valid = message_decode_operation(body, &message);
    struct origin origin = {.source = *source, .token = message.request};
    if (!is_valid) { /* without an answer, its sender would take this node for dead, and send it to the next one */
        origin_answer_outcome(shard, &origin, OUTCOME_REFUSED,
                              "ERR the key's coordinator cannot read this request, which is too large or needs a later "
                              "release; nothing was done");
        return;
    }
    if (tagged.size > 0) {
        message_decode_operation_fields(tagged, &message);
    }
    bool is_mail = source->lane == NULL;
    if (message.operation.may_postpone) {
        origin.may_postpone = true;
        message.operation.may_postpone = false;
    }
    /* Nothing repeats these messages for a replica that is merely slow. The record's epoch limits their age. */
    const bool can_expire = message.operation.kind != OPERATION_REDO || message.operation.redo.verb == REDO_STORE;
    if ((message.hopped || is_mail) && can_expire) {
        struct operation *operation = &message.operation;
        uint64_t age_ms =
            (is_mail ? mail_age_ns(shard, message.sent) : peer_age_ns(shard, source->lane->peer, message.sent)) /
            NS_PER_MS;
        const uint64_t most_ms = message.hopped ? operation->deadline_ms : deadline_mail_age_ms(operation);
        if (age_ms >= most_ms || (operation->stamp_ms != 0 && age_ms >= operation->stamp_ms)) {
            /* It lay somewhere until its sender had given it up, and perhaps done it elsewhere. */
            origin_answer_outcome(shard, &origin, OUTCOME_NOREPLICAS, "");
            return;
        }
        if (message.hopped && operation->first_try.ns != 0) { /* it is in the sender's clock */
            const uint64_t since_ns = message.sent.ns - operation->first_try.ns + age_ms * NS_PER_MS;
            operation->first_try.ns = shard_now(shard).ns - min_u64(since_ns, shard_now(shard).ns - 1);
        }
        if (message.hopped && operation->stamp_ms == 0) {
            operation->stamp_ms = operation->deadline_ms; /* whoever forwarded it tells its client an end by then */
        }
        operation->deadline_ms -= message.hopped ? (uint32_t)age_ms : 0;
        operation->stamp_ms -= operation->stamp_ms == 0 ? 0 : (uint32_t)age_ms;
    }
    origin.confirms =
        message.sender_confirms && !is_mail &&
        message.placement_mark == ring_placement_mark(shard->ring, partition_of(shard, &message.operation));
    route(shard, &message.operation, &origin, message.hopped);
}
