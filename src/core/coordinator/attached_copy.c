#include "coordinator/attached_copy.h"

#include "coordinator/key_lock.h"
#include "handover/handover.h"
#include "links/lane.h"
#include "replica/replica.h"

enum { TRAVEL_MS_MAX = 20 };
/* The copy must be younger than the last write of a former coordinator, which this node may lack. */
enum { SERVED_MS_MIN = 10 * TRAVEL_MS_MAX };

/* A cache's replica also answers a read with what it has evicted, which a digest does not tell. */
void attached_copy_add(struct shard *shard, struct partition partition, struct message_operation *message) {
    const struct operation *operation = &message->operation;
    if (!operation_reads_first(operation) || !operation_is_write(operation) || operation_is_linearizable(operation) ||
        operation_transaction(operation).on_keys || replica_role(shard, partition) != ROLE_HOLDER ||
        ring_phase(shard->ring) != RING_REST || key_lock_find(shard, operation->key) != NULL) {
        return;
    }
    const struct keyspace *keyspace = keyspace_of_key(shard->options.keyspaces, operation->key);
    struct view object;
    message->has_copy = !keyspace_is_cache(keyspace) && replica_is_informed(shard, keyspace, partition) &&
                        replica_peek(shard, partition, operation->key, &object);
    if (message->has_copy) {
        message->copy = replica_digest(shard, object);
    }
}

const struct digest *attached_copy_of(const struct shard *shard, const struct request *request) {
    const struct message_operation *message = shard->coordinator->arriving;
    const struct lane *lane = request->origin.source.lane;
    if (message == NULL || lane == NULL || lane != shard->coordinator->arriving_by ||
        message->request != request->origin.token || request->was_queued || request_is_linearizable(request)) {
        return NULL;
    }
    const bool is_settled = ring_phase(shard->ring) == RING_REST &&
                            handover_has_served(shard, request->partition, SERVED_MS_MIN) &&
                            message->placement_mark == ring_placement_mark(shard->ring, request->partition) &&
                            member_index_equal(ring_preference(shard->ring, request->partition)[0], shard->self);
    return is_settled && ring_is_local(shard->ring, lane->peer->member) &&
                   peer_age_ns(shard, lane->peer, message->sent) <= TRAVEL_MS_MAX * NS_PER_MS
               ? &message->copy
               : NULL;
}
