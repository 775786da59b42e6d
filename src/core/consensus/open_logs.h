/* A replica's log is *open* while it has entries, whose writes the stores may still lack. Features that read the stores
 * directly, such as listings, backups and shipping, must allow for that.
 *
 * Invariant: an acknowledged write is in the stores of a majority, or in the open logs of a majority. */
#ifndef GRAMME_CORE_CONSENSUS_OPEN_LOGS_H
#define GRAMME_CORE_CONSENSUS_OPEN_LOGS_H

#include "base/codec.h"
#include "ring/ring.h"

struct peer;
struct shard;

/* Returns the partitions of this shard's open logs, in the scratch arena. */
struct partition *open_logs_find(struct shard *shard, size_t *ret_count);
/* Whether the log's leader may have gone, so that not even one store is sure to have its committed writes. */
bool open_log_is_orphaned(const struct shard *shard, struct partition partition);
/* Whether it has an entry of a transaction, whose other partitions may be ahead of this one. */
bool open_log_has_transaction(const struct shard *shard, struct partition partition);
bool open_log_writes_key(const struct shard *shard, struct partition partition, struct view key);
bool open_logs_write_key(const struct shard *shard, struct view key);
/* Whether this replica serves as the leader, or has promised a term of the other. If that holds for each of two
 * replicas, one is the leader, and the other has promised no greater term. */
bool open_log_pairs_with(const struct shard *shard, struct partition partition, const struct peer *other);
/* Whether this replica's copy of the key may lack a write of its log, the partition's replicas may be changing, or this
 * replica does not pair with `asker`. It is false for a key that has no log. `placement_mark` is that of the replica
 * that asks, and `asker` is NULL at that replica itself. */
bool open_log_may_be_ahead(const struct shard *shard, struct partition partition, uint64_t placement_mark,
                           struct view key, const struct peer *asker);
/* Since when a write may have been acknowledged that other regions need, and that is not being shipped. 0: none has. */
struct instant open_logs_oldest_unshipped(const struct shard *shard);

/* Whether this replica's store may still lack writes from before its start, because the log is not read or not merged
 * yet. It is false while the other replicas make no majority, since that log may then never be committed. */
bool open_log_is_recovering(const struct shard *shard, struct partition partition);
/* Whether any log of this shard is being read, or is recovering. */
bool open_logs_are_recovering(const struct shard *shard);

/* Whether this is the key's only replica, and its store may lack an acknowledged write. A transaction is only in the
 * log until its outcome has arrived, and after a crash so are the latest writes, until a term merges them. */
bool open_log_outruns_only_store(const struct shard *shard, struct view key);

#endif
