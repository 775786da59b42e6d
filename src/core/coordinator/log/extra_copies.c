#include "coordinator/log/extra_copies.h"

#include "base/numbers.h"
#include "coordinator/quorums/quorum.h"
#include "coordinator/regions/write_scope.h"
#include "ring/regions.h"
#include "shared/shard_state.h"

bool extra_copies_are_local(const struct shard *shard, const struct operation *write) {
    const struct keyspace *keyspace = keyspace_of_key(shard->options.keyspaces, write->key);
    const uint32_t replicas = ring_replica_count(shard->ring);
    const uint64_t nodes = min_u64(operation_write_quorum(write, keyspace), replicas);
    const bool is_read_anywhere = keyspace->read_quorum == 1 && nodes == replicas && replicas > 1;
    return !keyspace_is_linearizable(keyspace) && (nodes > majority_of(replicas) || is_read_anywhere ||
                                                   ring_region_is_leaving(shard->ring, ring_home(shard->ring)));
}

bool extra_copies_are_needed(const struct shard *shard, const struct operation *write) {
    return write_scope_is_all_regions(shard, write) || extra_copies_are_local(shard, write);
}

void extra_copies_write(struct shard *shard, const struct operation *write, struct view delta, uint64_t epoch,
                        const struct origin *origin) {
    struct buffer context = {0};
    ENSURE(delta.size > 0);
    write_u64(&context, epoch);
    const struct operation merge = {.kind = OPERATION_MERGE,
                                    .write_quorum = write->write_quorum,
                                    .primary_write_quorum = write->primary_write_quorum,
                                    .awaits_all_regions = write_scope_is_all_regions(shard, write),
                                    .key = write->key,
                                    .value = delta,
                                    .context = buffer_view(&context),
                                    .deadline_ms = write->deadline_ms,
                                    .client = write->client};
    shard->up.route(shard, &merge, origin);
    buffer_release(&context);
}
