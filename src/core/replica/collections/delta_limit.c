#include "replica/collections/delta_limit.h"

#include "links/lane.h"
#include "replica/collections/catch_ups.h"
#include "replica/sync/missed_writes.h"
#include "shared/shard_state.h"

enum { STEPS_PER_KEY = 32, FULL_KEYS_MIN = 4, FULL_KEYS_MAX = 128 };

/* 8 MiB in a server. */
static size_t key_bytes_max(const struct shard *shard) {
    return STEPS_PER_KEY * shard->options.tree_step_bytes;
}

/* Enough for all open writes of two coordinators, so that a replica that keeps up stays below it. */
static size_t shard_bytes_max(const struct shard *shard) {
    const struct memory_budget *budget = shard->load.budget.shared;
    const size_t min = FULL_KEYS_MIN * key_bytes_max(shard);
    const size_t max = FULL_KEYS_MAX * key_bytes_max(shard);
    const size_t share = budget != NULL ? budget->write_bytes / shard->options.shard_count : max;
    return share < min ? min : share > max ? max : share;
}

static bool is_key_full(const struct shard *shard, struct view key) {
    return replica_parked_delta_bytes(shard, key) >= key_bytes_max(shard);
}

bool delta_limit_has_room(const struct shard *shard, struct view key) {
    return !is_key_full(shard, key) && shard->parking->delta_bytes < shard_bytes_max(shard);
}

static bool others_form_quorum(const struct shard *shard, struct partition partition, struct view key) {
    const struct keyspace *keyspace = keyspace_of_key(shard->options.keyspaces, key);
    const struct member_index *replicas = ring_preference(shard->ring, partition);
    const uint32_t count = ring_replica_count(shard->ring);
    uint32_t healthy = 0;
    for (uint32_t i = 0; i < count; i++) {
        const bool is_other = !member_index_equal(replicas[i], shard->self);
        healthy += is_other && peer_is_reachable(shard, replicas[i], partition) && !peer_is_impaired(shard, replicas[i])
                       ? 1
                       : 0;
    }
    return healthy >= (keyspace_is_linearizable(keyspace) ? count / 2 + 1 : keyspace->write_quorum);
}

bool delta_limit_only_catches_up(const struct shard *shard, struct partition partition, struct view key) {
    return catch_ups_replace_deltas(shard, key) && others_form_quorum(shard, partition, key);
}

/* A hint needs no catch-up. A region gets a refused shipment again, and all of its replicas may have refused it. */
void delta_limit_on_refused(struct shard *shard, const struct source *source, const struct message_put *put,
                            bool catches_up) {
    shard->catch_ups->refused_deltas++;
    missed_writes_note(shard, put->partition);
    if (catches_up && source->lane != NULL && !source->is_shipment &&
        replica_role(shard, put->partition) == ROLE_HOLDER) {
        catch_ups_begin_after_refusal(shard, put->partition, put->key, source->lane->peer->member,
                                      is_key_full(shard, put->key));
    }
}
