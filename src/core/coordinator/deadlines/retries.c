#include "coordinator/deadlines/retries.h"

#include "coordinator/regions/region_choice.h"
#include "coordinator/regions/write_scope.h"
#include "links/impairment.h"
#include "links/lane.h"
#include "links/speed.h"
#include "shared/deadline.h"
#include "shared/kept_operation.h"
#include "shared/shard_state.h"
#include "wire/operation.h"

/* A node announces that it is impaired in its next tick, and then hands its partitions over. */
static_assert(RETRY_PAUSE_MS >= 2 * HEARTBEAT_MS);

/* It is at the start of its own memory. */
struct next_try {
    struct blob memory;
    struct alarm alarm;
    struct origin origin;
    struct operation operation; /* its views point into `bytes` */
    struct blob bytes;
};

static void route_again(struct shard *shard, struct alarm *alarm) {
    struct next_try try = *CONTAINER_OF(alarm, struct next_try, alarm);
    load_ended(shard, try.bytes.size);
    shard->up.route(shard, &try.operation, &try.origin);
    blob_give(&shard->blobs, &try.bytes);
    blob_give(&shard->blobs, &try.memory);
}

static void schedule(struct shard *shard, const struct operation *operation, const struct origin *origin,
                     uint32_t pause_ms) {
    const struct blob memory = blob_take(&shard->blobs, sizeof(struct next_try));
    struct next_try *try = (void *)memory.data;
    *try = (struct next_try){.memory = memory, .alarm.ring = route_again, .origin = *origin};
    try->bytes = operation_keep(shard, operation, &try->operation);
    load_began(shard, try->bytes.size);
    timers_schedule(&shard->timers, &try->alarm.timer, instant_after_ms(shard_now(shard), pause_ms));
}

static uint32_t distance_of(struct shard *shard, const struct operation *operation) {
    return write_scope_distance_ms(shard, operation, region_serving(region_choose(shard, operation)),
                                   ring_partition_of_key(shard->ring, operation->key));
}

/* ---- from a key's queue ---- */

/* A module has its own reasons to end in time, so its operation goes on with the rest of its deadline. */
static bool queue_again(struct shard *shard, struct operation again, const struct origin *origin, enum retry retry,
                        struct instant began) {
    const uint64_t waited_ms = (shard_now(shard).ns - began.ns) / NS_PER_MS;
    deadline_add_work(shard, &again, began, retry == RETRY_BEHIND_WORK ? waited_ms : 0);
    const uint32_t distance_ms = distance_of(shard, &again);
    if (distance_ms > 0) { /* the trip back was no time in the queue */
        (void)deadline_add_distance(shard, &again, began,
                                    instant_after_ms(deadline_end(shard, &again, began), distance_ms));
    }
    if (origin->kind != ORIGIN_CLIENT) {
        again.deadline_ms -= (uint32_t)min_u64(waited_ms, again.deadline_ms);
    }
    if (again.deadline_ms == 0 || again.stamp_ms != 0 ||
        (origin->kind == ORIGIN_CLIENT && !deadline_renew(shard, &again, began, 0, distance_ms))) {
        return false;
    }
    schedule(shard, &again, origin, 0);
    return true;
}

/* ---- after a pause ---- */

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
static bool may_be_to_blame(const struct shard *shard, enum retry retry) {
    return shard->has_failed_store || shard->load.memory_is_short || load_disk_is_full(&shard->load) ||
           (peer_is_impaired(shard, shard->self) && retry != RETRY_WITHOUT_NODE);
}

/* The commands of an impatient transaction run one by one instead, and are tried again then (front/ordering/runs.h). */
static bool may_succeed_later(const struct shard *shard, const struct operation *operation, enum retry retry) {
    return (retry != RETRY_IF_DISTURBED || impairment_suspects_peer(shard) || speed_is_saturated(shard)) &&
           operation->retries < RETRIES_MAX && !operation_transaction(operation).is_impatient &&
           !may_be_to_blame(shard, retry) && sees_healthy_quorum(shard, operation);
}

bool retries_take_failure(struct shard *shard, const struct operation *operation, const struct origin *origin,
                          const struct result *result, struct instant began) {
    /* A redirect gets here only if the router has had no time left to follow it. A transaction that was to run at its
     * sender gets here only if the relay has found that unsafe. */
    const enum retry retry = retry_of(result) == RETRY_REDIRECTED ? RETRY_IF_DISTURBED : retry_of(result);
    if (retry == RETRY_NEVER || retry == RETRY_AT_SENDER || origin->kind == ORIGIN_MESSAGE ||
        operation_place(operation) != PLACE_COORDINATOR || operation_is(operation, TRAIT_SLEEPS)) {
        return false;
    }
    if (retry == RETRY_IN_QUEUE || retry == RETRY_BEHIND_WORK) {
        return queue_again(shard, *operation, origin, retry, began);
    }
    struct operation again = *operation;
    if (origin->kind != ORIGIN_CLIENT || !may_succeed_later(shard, operation, retry) ||
        !deadline_renew(shard, &again, began, RETRY_PAUSE_MS, distance_of(shard, operation))) {
        return false;
    }
    again.retries++;
    schedule(shard, &again, origin, RETRY_PAUSE_MS);
    return true;
}
