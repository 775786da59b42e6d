/* How much memory one reply, one command, one transaction and one step may take. By default it follows from
 * `memory-limit`, and this is the only place that says how. */
#ifndef GRAMME_CORE_SHARED_BUDGET_H
#define GRAMME_CORE_SHARED_BUDGET_H

#include "base/load/memory_budget.h"

struct budget {
    struct memory_budget *shared; /* by all shards of the node; NULL: no limit */
    size_t reply_bytes;
    /* `script-memory-limit`: for the keys that a transaction has read, its changes, its messages and its Lua values. */
    size_t transaction_bytes;
    /* For the elements of collections that one command decodes or writes (types/element_cost.h). */
    size_t command_bytes;
    /* Of the keys that one shard keeps locked for all transactions. It is more than transaction_bytes, so a transaction
     * that is too large learns that instead of being told that the shard is busy. */
    size_t locked_bytes;
    /* Scratch memory after which a step starts no more requests. */
    size_t step_bytes;
    /* Of the keys whose expiries one shard will announce next. */
    size_t expiry_queue_bytes;
    /* Of writes that wait for the disk, beyond which even those without durability are not acknowledged at once. */
    size_t unwritten_bytes;
    /* Of writes that wait in memory for one other region. */
    size_t outbox_bytes;
    /* Of the receipts that one shard keeps, beyond which it keeps only their ids. */
    size_t receipt_bytes;
    /* Of the log records between two checkpoints. Most are then replaced before the WAL's segment is flushed. */
    size_t log_record_bytes;
    /* For each of a shard's tables of client-side caching: tracked keys, watches, and expiries under prefixes.
     */
    size_t tracking_bytes;
    /* Of one shard's records, beyond which caches without a `maxmemory` evict. 0: the records are on disk. */
    size_t record_bytes;
};

/* `memory_limit` is that of the whole node; 0: none. The largest value can always be read and renamed. */
size_t budget_default_transaction_bytes(uint64_t memory_limit);
/* How much of `memory_limit` the records of a node with `storage memory` can safely fill. */
size_t budget_record_bytes(uint64_t memory_limit);
struct budget budget_for(uint64_t memory_limit, uint32_t shard_count);
void budget_init_shared(struct memory_budget *shared, uint64_t memory_limit);
/* Whether the locks or the scripts of all shards take too much. `least_bytes` is always allowed. */
bool budget_is_exceeded(const struct budget *budget, enum memory_use use, size_t least_bytes);
void budget_set_transaction_bytes(struct budget *budget, size_t bytes);

#endif
