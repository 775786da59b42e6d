#include "consensus/open_logs.h"

#include "consensus/availability.h"
#include "consensus/terms.h"
#include "links/lane.h"
#include "ring/regional_key.h"
#include "shared/leader_region.h"
#include "shared/shard_state.h"

static const struct partition_log *log_of(const struct shard *shard, struct partition partition) {
    return &shard->acceptors->of[partition.value].log;
}

struct partition *open_logs_find(struct shard *shard, size_t *ret_count) {
    struct partition *partitions = NULL;
    size_t count = 0;
    LIST_FOR_EACH (const struct acceptor, acceptor, open, &shard->acceptors->open) {
        partitions = arena_grow(&shard->scratch, partitions, count, sizeof(*partitions));
        partitions[count++] = acceptor->partition;
    }
    *ret_count = count;
    return partitions;
}

bool open_log_is_orphaned(const struct shard *shard, struct partition partition) {
    const struct term *term = &log_of(shard, partition)->head.term;
    struct member_index leader;
    if (!ring_find_member(shard->ring, term->node, &leader)) {
        return true;
    }
    return member_index_equal(leader, shard->self)
               ? !leader_serves(shard, partition)
               : !peer_is_alive(shard, leader) || !peer_still_answers(shard, leader, partition) ||
                     shard->peers[leader.value].run != term->run;
}

bool open_log_has_transaction(const struct shard *shard, struct partition partition) {
    for (const struct log_entry *entry = NULL; (entry = partition_log_next(log_of(shard, partition), entry)) != NULL;) {
        if (entry->change.is_of_transaction) {
            return true;
        }
    }
    return false;
}

bool open_log_writes_key(const struct shard *shard, struct partition partition, struct view key) {
    for (const struct log_entry *entry = NULL; (entry = partition_log_next(log_of(shard, partition), entry)) != NULL;) {
        struct reader writes = reader_of(entry->change.writes);
        for (struct log_write write; log_write_read(&writes, &write);) {
            if (view_equal(write.key, key)) {
                return true;
            }
        }
    }
    return false;
}

bool open_logs_write_key(const struct shard *shard, struct view key) {
    return open_log_writes_key(shard, ring_partition_of_key(shard->ring, key), key);
}

bool open_log_pairs_with(const struct shard *shard, struct partition partition, const struct peer *other) {
    const struct acceptor *acceptor = acceptor_of(shard, partition);
    return acceptor != NULL && (leader_serves(shard, partition) || node_id_equal(acceptor->promise.node, other->id));
}

bool open_log_may_be_ahead(const struct shard *shard, struct partition partition, uint64_t placement_mark,
                           struct view key, const struct peer *asker) {
    enum { SEARCHED_BYTES_MAX = 16 * 1024 };
    const struct keyspace *keyspace = keyspace_of_key(shard->options.keyspaces, key);
    const struct acceptor *acceptor = acceptor_of(shard, partition);
    return acceptor == NULL || keyspace->is_switching || ring_phase(shard->ring) != RING_REST ||
           placement_mark != ring_placement_mark(shard->ring, partition) ||
           (asker != NULL && !open_log_pairs_with(shard, partition, asker)) ||
           acceptor->log.entry_bytes > SEARCHED_BYTES_MAX || open_log_writes_key(shard, partition, key);
}

static bool has_unmerged_past(const struct acceptor *acceptor) {
    for (const struct log_entry *entry = NULL; (entry = partition_log_next(&acceptor->log, entry)) != NULL;) {
        if (entry->first_index <= acceptor->stored.loaded_index && !log_entry_is_merged(entry)) {
            return true;
        }
    }
    return acceptor->state != ACCEPTOR_UNUSED && acceptor->state != ACCEPTOR_READY;
}

/* A listing asks this of every partition, so an idle shard answers without a cache miss. */
bool open_log_is_recovering(const struct shard *shard, struct partition partition) {
    const struct acceptors *acceptors = shard->acceptors;
    return acceptors->of != NULL && (acceptors->wanted + acceptors->loading > 0 || !list_empty(&acceptors->open)) &&
           has_unmerged_past(&acceptors->of[partition.value]) &&
           (ring_replica_count(shard->ring) == 1 || availability_reason(shard, partition) == REASON_NOT_LEADER);
}

bool open_logs_are_recovering(const struct shard *shard) {
    LIST_FOR_EACH (const struct acceptor, acceptor, open, &shard->acceptors->open) {
        if (open_log_is_recovering(shard, acceptor->partition)) {
            return true;
        }
    }
    return shard->acceptors->wanted + shard->acceptors->loading > 0;
}

bool open_log_outruns_only_store(const struct shard *shard, struct view key) {
    if (ring_replica_count(shard->ring) > 1) {
        return false;
    }
    const struct partition partition = ring_partition_of_key(shard->ring, key);
    const struct acceptor *acceptor = acceptor_of(shard, partition);
    return ring_is_owner(shard->ring, partition, shard->self) &&
           (acceptor == NULL || !list_empty(&acceptor->log.prepared) ||
            (!list_empty(&acceptor->log.entries) && !leader_serves(shard, partition)));
}

/* Regional keys stay in their region. */
static bool has_shipped_keys(const struct log_entry *entry) {
    struct reader writes = reader_of(entry->change.writes);
    for (struct log_write write; log_write_read(&writes, &write);) {
        if (!key_is_regional(write.key)) {
            return true;
        }
    }
    return false;
}

/* Only a leader's merge ships a write. */
struct instant open_logs_oldest_unshipped(const struct shard *shard) {
    struct instant oldest = {0};
    LIST_FOR_EACH (const struct acceptor, acceptor, open, &shard->acceptors->open) {
        const bool is_orphaned = open_log_is_orphaned(shard, acceptor->partition);
        if (!is_orphaned && !leader_serves(shard, acceptor->partition)) {
            continue;
        }
        for (const struct log_entry *entry = NULL; (entry = partition_log_next(&acceptor->log, entry)) != NULL;) {
            const struct instant added = is_orphaned || entry->is_inherited ? (struct instant){1} : entry->since;
            if ((is_orphaned || !log_entry_is_merged(entry)) && (oldest.ns == 0 || added.ns < oldest.ns) &&
                has_shipped_keys(entry)) {
                oldest = added;
            }
        }
    }
    return oldest;
}
