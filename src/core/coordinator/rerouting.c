#include "coordinator/rerouting.h"

#include "coordinator/region_choice.h"
#include "coordinator/write_obstacle.h"
#include "coordinator/write_scope.h"
#include "links/impairment.h"
#include "links/lane.h"
#include "links/progress.h"
#include "shared/kept_operation.h"
#include "shared/shard_state.h"

/* A node announces that it is impaired in its next tick, and then hands its partitions over. */
enum { PAUSE_MS = 2 * HEARTBEAT_MS };
enum { RETRIES_MAX = 5 };

/* It is at the start of its own memory. */
struct rerouted {
    struct blob memory;
    struct alarm alarm;
    struct origin origin;
    struct operation operation; /* its views point into `bytes` */
    struct blob bytes;
};

/* These refusals are known by their text. A transaction gives them no reason, which would change DynamoDB's errors. */
static bool is_refusal_of_bad_node(const struct result *result) {
    return view_equal(result->detail, VIEW(STORE_FAILED_DETAIL)) ||
           view_equal(result->detail, VIEW(DISK_FULL_DETAIL)) ||
           view_equal(result->detail, VIEW(MEMORY_SHORT_DETAIL)) ||
           view_equal(result->detail, VIEW(MEMORY_FULL_ADVICE));
}

/* NOREPLICAS or NOQUORUM with a text of its own is about a region. */
static bool may_succeed_later(const struct shard *shard, const struct result *result) {
    const bool lacks_replicas =
        (result->outcome == OUTCOME_NOREPLICAS || result->outcome == OUTCOME_NOQUORUM) && result->detail.size == 0;
    return is_refusal_of_bad_node(result) ||
           ((lacks_replicas || view_equal(result->detail, VIEW(LOCK_TIMEOUT_ERROR))) &&
            (impairment_suspects_peer(shard) || result->reason == REASON_LOAD || speed_is_saturated(shard)));
}

/* A forwarded SET gets a bare BUSY when it times out behind a transaction, which may be waiting for the bad node. */
static bool was_stuck_behind_lock(const struct shard *shard, const struct operation *operation,
                                  const struct result *result, struct instant began) {
    return result->outcome == OUTCOME_BUSY && result->detail.size == 0 &&
           shard_has_elapsed(shard, began, operation->deadline_ms / 2) && impairment_suspects_peer(shard);
}

static bool sees_healthy_quorum(const struct shard *shard, const struct operation *operation) {
    const struct partition partition = ring_partition_of_key(shard->ring, operation->key);
    const struct keyspace *keyspace = keyspace_of_key(shard->options.keyspaces, operation->key);
    const struct member_index *replicas = ring_preference(shard->ring, partition);
    const uint32_t count = ring_replica_count(shard->ring);
    const uint64_t quorum = max_u64(max_u64(keyspace->read_quorum, operation->read_quorum),
                                    max_u64(keyspace->write_quorum, operation->write_quorum));
    uint32_t healthy = 0;
    for (uint32_t place = 0; place < count; place++) {
        healthy +=
            peer_is_reachable(shard, replicas[place], lanes_path(shard)) && !peer_is_impaired(shard, replicas[place]);
    }
    return quorum < count && healthy >= quorum && 2 * healthy > count;
}

/* A node that is only slow can be the cause of a timeout, but not of a refusal. */
static bool may_be_to_blame(const struct shard *shard, const struct result *result) {
    return shard->has_failed_store || shard->load.memory_is_short || load_disk_is_full(&shard->load) ||
           (peer_is_impaired(shard, shard->self) && !is_refusal_of_bad_node(result));
}

/* The operation may have been passed on with only the rest of its deadline. */
static uint32_t whole_deadline_ms(const struct shard *shard, const struct operation *operation) {
    return (uint32_t)max_u64(operation->deadline_ms, shard->options.deadline_ms);
}

bool rerouting_renew(const struct shard *shard, struct operation *operation, struct instant began, uint32_t pause_ms,
                     uint64_t allowance_ms) {
    const struct instant first_try = operation->first_try.ns != 0 ? operation->first_try : began;
    const uint32_t deadline_ms = whole_deadline_ms(shard, operation);
    if (operation->retries >= RETRIES_MAX ||
        instant_after_ms(shard_now(shard), pause_ms).ns >
            instant_after_ms(first_try, (DEADLINES_MOST - 2) * (uint64_t)deadline_ms + allowance_ms).ns) {
        return false;
    }
    operation->retries++;
    operation->first_try = first_try;
    operation->deadline_ms = deadline_ms;
    return true;
}

/* A module, or a client's operation with a short deadline, has its own reasons to end in time. */
bool rerouting_allows_waiting(const struct shard *shard, struct operation *operation, const struct origin *origin,
                              struct instant began) {
    const struct instant first_try = operation->first_try.ns != 0 ? operation->first_try : began;
    const bool has_client =
        origin->kind == ORIGIN_CLIENT || origin->kind == ORIGIN_MESSAGE || origin_has(origin, REQUESTER_SERVES_CLIENT);
    if (!has_client || operation->deadline_ms < shard->options.deadline_ms ||
        shard_has_elapsed(shard, first_try, (DEADLINES_MOST - 3) * (uint64_t)operation->deadline_ms)) {
        return false;
    }
    operation->first_try = first_try;
    return true;
}

static struct instant after_first_try(const struct shard *shard, const struct operation *operation,
                                      uint64_t deadlines) {
    const uint64_t limit_ms = deadlines * whole_deadline_ms(shard, operation) + progress_pace_ms(operation->value.size);
    return operation->first_try.ns != 0 ? instant_after_ms(operation->first_try, limit_ms)
                                        : (struct instant){UINT64_MAX};
}

struct instant rerouting_limit(const struct shard *shard, const struct operation *operation) {
    return after_first_try(shard, operation, DEADLINES_MOST - 1);
}

struct instant rerouting_end(const struct shard *shard, const struct operation *operation) {
    return after_first_try(shard, operation, DEADLINES_MOST);
}

uint32_t rerouting_excess_distance_ms(const struct shard *shard, uint32_t distance_ms) {
    return distance_ms - (uint32_t)min_u64(distance_ms, shard->options.deadline_ms);
}

uint32_t rerouting_distance_ms(const struct shard *shard, const struct operation *operation, struct region region,
                               struct partition partition) {
    const uint64_t limit_ms =
        max_u64((DEADLINES_MOST - 1) * (uint64_t)shard->options.deadline_ms, DISTANCE_LIMIT_MIN_MS);
    return (uint32_t)min_u64(region_round_trip_ms(shard, region, partition) + write_scope_delay_ms(shard, operation),
                             limit_ms);
}

static void route_again(struct shard *shard, struct alarm *alarm) {
    struct rerouted rerouted = *CONTAINER_OF(alarm, struct rerouted, alarm);
    load_ended(shard, rerouted.bytes.size);
    shard->up.route(shard, &rerouted.operation, &rerouted.origin);
    blob_give(&shard->blobs, &rerouted.bytes);
    blob_give(&shard->blobs, &rerouted.memory);
}

/* The commands of an impatient transaction run one by one instead, and are rerouted then (front/ordering/runs.h). */
bool rerouting_takes_failure(struct shard *shard, const struct operation *operation, const struct origin *origin,
                             const struct result *result, struct instant began) {
    if (origin->kind != ORIGIN_CLIENT || result->outcome == OUTCOME_INDOUBT ||
        !(may_succeed_later(shard, result) || was_stuck_behind_lock(shard, operation, result, began)) ||
        operation_place(operation) != PLACE_COORDINATOR || operation_is(operation, TRAIT_SLEEPS) ||
        operation_transaction(operation).is_impatient || may_be_to_blame(shard, result) ||
        !sees_healthy_quorum(shard, operation)) {
        return false;
    }
    struct operation again = *operation;
    const uint32_t distance_ms =
        rerouting_distance_ms(shard, operation, region_serving(region_choose(shard, operation)),
                              ring_partition_of_key(shard->ring, operation->key));
    if (!rerouting_renew(shard, &again, began, PAUSE_MS + rerouting_excess_distance_ms(shard, distance_ms), 0)) {
        return false;
    }
    const struct blob memory = blob_take(&shard->blobs, sizeof(struct rerouted));
    struct rerouted *rerouted = (void *)memory.data;
    *rerouted = (struct rerouted){.memory = memory, .alarm.ring = route_again, .origin = *origin};
    rerouted->bytes = operation_keep(shard, &again, &rerouted->operation);
    load_began(shard, rerouted->bytes.size);
    timers_schedule(&shard->timers, &rerouted->alarm.timer, instant_after_ms(shard_now(shard), PAUSE_MS));
    return true;
}
