#include "ring/default_quorums.h"

#include "base/numbers.h"
#include "ring/regions.h"

uint32_t default_quorums_replicas(const struct keyspace_table *table, const struct ring *ring) {
    return table->replicas != 0 ? table->replicas : ring_options_at_birth(ring).replica_count;
}

uint32_t default_quorums_wanted_replicas(const struct keyspace_table *table, const struct ring *ring) {
    const uint32_t present = default_quorums_replicas(table, ring);
    const struct replica_maximum most = ring_replica_maximum(ring);
    const uint64_t kept = ring_phase(ring) == RING_REST ? min_u64(present, most.configured) : present;
    return (uint32_t)max_u64(kept, most.placed);
}

void default_quorums_mark_others(struct keyspace *keyspace, uint32_t replicas) {
    keyspace->is_read_quorum_fixed |= keyspace->read_quorum != majority_of(replicas);
    keyspace->is_write_quorum_fixed |= keyspace->write_quorum != majority_of(replicas);
}

bool default_quorums_are_outdated(const struct keyspace_table *table, const struct ring *ring) {
    const uint32_t before = default_quorums_replicas(table, ring);
    if (majority_of(before) == majority_of(default_quorums_wanted_replicas(table, ring))) {
        return false;
    }
    for (size_t i = 0; i < table->count; i++) {
        struct keyspace keyspace = table->keyspaces[i];
        default_quorums_mark_others(&keyspace, before);
        if (!keyspace.is_read_quorum_fixed || !keyspace.is_write_quorum_fixed) {
            return true;
        }
    }
    return false;
}

static void set_quorum(uint8_t *quorum, uint8_t *primary, uint8_t majority) {
    *primary = *primary == *quorum || *primary > majority ? majority : *primary;
    *quorum = majority;
}

void default_quorums_adapt(struct keyspace_table *table, const struct ring *ring) {
    const uint32_t before = default_quorums_replicas(table, ring);
    table->replicas = (uint8_t)default_quorums_wanted_replicas(table, ring);
    for (struct keyspace *keyspace = table->keyspaces; keyspace < table->keyspaces + table->count; keyspace++) {
        default_quorums_mark_others(keyspace, before);
        if (!keyspace->is_read_quorum_fixed) {
            set_quorum(&keyspace->read_quorum, &keyspace->primary_read_quorum, majority_of(table->replicas));
        }
        if (!keyspace->is_write_quorum_fixed) {
            set_quorum(&keyspace->write_quorum, &keyspace->primary_write_quorum, majority_of(table->replicas));
        }
    }
}
