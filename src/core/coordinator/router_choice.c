#include "coordinator/router_choice.h"

#include "consensus/availability.h"
#include "consensus/terms.h"
#include "links/lane.h"
#include "links/member_space.h"
#include "members/leaders/preferred_leader.h"
#include "members/membership/roster.h"
#include "replica/replica.h"
#include "shared/shard_state.h"
#include "wire/operation.h"

/* SET NX and its like serialise at one place per key: the first owner in reach. Who waits for a push does so there. */
static bool operation_is_conditional(const struct operation *operation) {
    return operation_reads_first(operation) || operation_is(operation, TRAIT_SLEEPS) ||
           (operation->flags & OPERATION_AT_FIRST) != 0;
}

/* The delta of a redo record goes where its key's lock most likely is. Keyspace events are raised at the replica that
 * announces expiries, so that `expired` comes before the `set` that follows it. */
bool router_needs_first_replica(const struct shard *shard, const struct operation *operation) {
    return operation_is_conditional(operation) || operation_needs_leader(operation) ||
           operation->kind == OPERATION_MERGE ||
           (operation_is(operation, TRAIT_WRITES_VALUE) && shard->notify_flags != 0);
}

bool router_may_read(const struct shard *shard) {
    return !shard->is_rolled_back && roster_has_heard(shard);
}

bool router_may_stamp(const struct shard *shard) {
    return !lanes_clock_is_off(shard) && !shard->has_failed_store && !shard->is_rolled_back;
}

/* It is to see all that was written, as the one does that coordinates the writes. */
static bool follows_writes(const struct shard *shard, const struct operation *operation) {
    return (operation->flags & OPERATION_AT_FIRST) != 0 && ring_replica_count(shard->ring) > 1;
}

bool router_leaves_write_to_others(const struct shard *shard, const struct operation *operation,
                                   struct partition partition) {
    return !load_fits_disk(shard, operation) && ring_replica_count(shard->ring) > 1 &&
           member_space_others_suffice(shard, partition);
}

static bool may_coordinate(const struct shard *shard, const struct operation *operation, struct partition partition) {
    if (router_leaves_write_to_others(shard, operation, partition)) {
        return false;
    }
    if (operation_needs_leader(operation)) {
        return leader_serves(shard, partition) || (leader_may_serve(shard, partition) &&
                                                   (operation_is_linearizable(operation) ||
                                                    availability_reaches_majority(shard, shard->ring, partition, 0)));
    }
    return router_may_read(shard) && (!follows_writes(shard, operation) || router_may_stamp(shard)) &&
           (!operation_is_write(operation) || (router_may_stamp(shard) && load_fits_disk(shard, operation)));
}

/* How long an operation that is forwarded there is expected to take: the queue before it, and the way (after C3, NSDI
 * '15, which weighs queues more, as many coordinators choose at once). */
static uint64_t cost_of(const struct shard *shard, struct member_index member) {
    const struct peer *peer = &shard->peers[member.value];
    return peer->latency_p95_ns * (1 + peer->relays_open);
}

static bool reaches_quorum(const struct shard *shard, const struct operation *operation, struct partition partition) {
    const struct keyspace *keyspace = keyspace_of_key(shard->options.keyspaces, operation->key);
    const struct member_index *list = ring_preference(shard->ring, partition);
    uint32_t owners = ring_replica_count(shard->ring);
    uint32_t in_reach = 0;
    for (uint32_t place = 0; place < owners; place++) {
        in_reach += peer_is_reachable(shard, list[place], partition) ? 1 : 0;
    }
    uint32_t read = operation->read_quorum != 0 ? operation->read_quorum : keyspace->read_quorum;
    uint32_t written = operation->write_quorum != 0 ? operation->write_quorum : keyspace->write_quorum;
    bool writes = operation_is_write(operation);
    bool reads = !writes || operation_is_conditional(operation);
    /* After a crash, this replica's "no such key" may not count towards R. */
    read += replica_is_informed(shard, keyspace, partition) ? 0 : 1;
    return in_reach == owners || ((!reads || in_reach >= read) && (!writes || in_reach >= written));
}

/* After a start, a pause or a network partition, links come up one by one. Replicas that are still unreachable may be
 * serving the key, and would miss what is written here and at a fallback node. This replica therefore leaves the key to
 * the next one, for its own clients as for those of other nodes. */
static bool awaits_links(const struct shard *shard, const struct operation *operation, struct partition partition) {
    return !operation_needs_leader(operation) && lanes_are_coming_up(shard) &&
           !reaches_quorum(shard, operation, partition);
}

int router_choose_owner(const struct shard *shard, const struct ring *ring, const struct operation *operation,
                        struct partition partition, uint64_t tried) {
    const struct member_index *list = ring_preference(ring, partition);
    int owners = (int)ring_replica_count(ring);
    int chosen = -1;
    for (int rank = 0; rank < owners; rank++) {
        const int place = operation_needs_leader(operation)
                              ? (int)preferred_leader_place(shard, ring, partition, (uint32_t)rank)
                              : rank;
        bool is_self = member_index_equal(list[place], shard->self);
        if ((tried & (UINT64_C(1) << place)) != 0 || !peer_is_reachable(shard, list[place], partition) ||
            peer_yields(shard, list[place], partition) || (is_self && !may_coordinate(shard, operation, partition))) {
            continue;
        }
        if (is_self && router_needs_first_replica(shard, operation) &&
            (shard->is_leaving || awaits_links(shard, operation, partition))) {
            chosen = place; /* only if no later replica is left */
            continue;
        }
        if (router_needs_first_replica(shard, operation) || is_self) {
            return place;
        }
        if (chosen < 0 || cost_of(shard, list[place]) < cost_of(shard, list[chosen])) {
            chosen = place;
        }
    }
    return chosen;
}

/* A node that is leaving, has left or was declared dead would exit with its hints undelivered. The ring stops calling a
 * node leaving once it has left, but the process serves its clients until it has shut down. */
static bool stays_to_deliver_hints(const struct shard *shard) {
    return ring_is_awaited(shard->ring, shard->self) && !ring_is_leaving(shard->ring, shard->self);
}

bool router_may_stand_in(const struct shard *shard, const struct operation *operation, struct partition partition) {
    return !operation_is(operation, TRAIT_INSPECTS) && !operation_needs_leader(operation) &&
           !ring_is_owner(shard->ring, partition, shard->self) && stays_to_deliver_hints(shard) &&
           replica_role(shard, partition) != ROLE_FORMER && may_coordinate(shard, operation, partition);
}

/* A later replica that is impaired would refuse the operation too. */
static bool is_last_of_several(const struct shard *shard, struct partition partition) {
    const struct member_index *list = ring_preference(shard->ring, partition);
    uint32_t reachable = 0;
    bool is_last = false;
    for (uint32_t place = 0; place < ring_replica_count(shard->ring); place++) {
        if (peer_is_reachable(shard, list[place], partition)) {
            reachable++;
            is_last =
                peer_yields(shard, list[place], partition) ? is_last : member_index_equal(list[place], shard->self);
        }
    }
    return is_last && reachable > 1;
}

/* The last of several replicas that all await their links takes the operation, or each would coordinate for itself. */
bool router_may_take_over(const struct shard *shard, const struct operation *operation, struct partition partition) {
    /* The sender of a read may reach no other replica. */
    const bool is_plain_read = operation_is_read(operation) && !router_needs_first_replica(shard, operation);
    return ring_is_owner(shard->ring, partition, shard->self) &&
           (is_plain_read || !peer_yields(shard, shard->self, partition)) &&
           may_coordinate(shard, operation, partition) &&
           (!awaits_links(shard, operation, partition) || is_last_of_several(shard, partition));
}
