#include "sim/checkers/leases.h"

#include "consensus/terms.h"
#include "shared/shard_state.h"

void leases_ensure(const struct sim_shard *shard, const struct trace_record *record) {
    const struct cluster *cluster = shard->node->cluster;
    const struct partition partition = {(uint16_t)record->dot.actor};
    if (shard->node->boot_clock_stopped_at.ns != 0) {
        return;
    }
    for (const struct node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        const struct shard *other = node->is_up && node->region == shard->node->region
                                        ? node->shards[partition_shard(partition, node->shard_count)].shard
                                        : NULL;
        const struct leader *leader = other != NULL ? leader_find(other, partition) : NULL;
        if (leader_owns_log(leader) && leader->term.counter > record->dot.n) {
            ensure_failed("no greater term is opened while a leader reads under its leases", __FILE__, __LINE__);
        }
    }
}
