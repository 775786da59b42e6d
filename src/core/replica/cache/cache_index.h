/* The keys of this shard that count against a `maxmemory`, with their sizes. The index is in memory only, and is empty
 * while no keyspace has a budget. Writes maintain it, and cache_scan.h adds what was stored before.
 *
 * A collection's header does not say how large its tree nodes are, so the index lists those too. */
#ifndef GRAMME_CORE_REPLICA_CACHE_CACHE_INDEX_H
#define GRAMME_CORE_REPLICA_CACHE_CACHE_INDEX_H

#include "base/blobs.h"
#include "base/map.h"
#include "base/rng.h"
#include "shared/alarm.h"
#include "tree/forest.h"
#include "version/object.h"

/* What a record costs in the store's tables and in this index, besides its key and its bytes. */
enum { CACHE_KEY_OVERHEAD_BYTES = 128, CACHE_NODE_OVERHEAD_BYTES = 96 };

enum entry_state {
    ENTRY_PROTECTED, /* the policy does not allow its eviction */
    ENTRY_CANDIDATE,
    ENTRY_QUEUED,  /* it was chosen, and waits for its check in other regions (eviction/victim_checks.h) */
    ENTRY_LEAVING, /* it was chosen, and waits for the disk or for its deletion */
};

struct cache_entry {
    struct map_node node; /* by trees_place() */
    struct cache_tree *tree;
    uint64_t used_ms;       /* wall clock */
    uint64_t expires_at_ms; /* 0: never; 1: it is a tombstone */
    struct hybrid_time written;
    uint32_t record_bytes;
    uint32_t position; /* among the candidates, or the queued entries */
    uint32_t key_bytes;
    uint8_t keyspace;  /* index in the table */
    uint8_t state;     /* enum entry_state */
    uint8_t frequency; /* cache_usage.h */
    uint8_t key[];
};

/* See eviction/eviction.h. */
enum gate_state { GATE_OPEN, GATE_CLOSED, GATE_STUCK };

struct gate {
    enum gate_state state;
    uint64_t level_bytes; /* writes pass up to this usage even if it is above the budget */
};

/* This shard's share of one keyspace. */
struct key_budget {
    enum eviction_policy policy;
    uint64_t max_bytes; /* 0: its keys are not indexed */
    bool is_implicit;   /* it has no `maxmemory`, and gets the memory that other records leave free */
    uint64_t used_bytes;
    uint64_t leaving_bytes;
    struct gate gate;
    struct buffer candidates, queued; /* struct cache_entry * */
};

enum cache_scan_state { CACHE_SCAN_DONE, CACHE_SCAN_WANTED, CACHE_SCAN_KEYS, CACHE_SCAN_NODES };

struct cache_scan {
    enum cache_scan_state state;
    struct partition partition;
    uint64_t next_hash;
    bool awaits_store;
};

struct cache_index {
    bool has_budgets;
    const struct keyspace_table *table;
    struct key_budget budgets[LIMIT_KEYSPACES];
    struct map entries, trees, nodes;
    struct blobs memory; /* of all three */
    struct cache_scan scan;
    struct alarm pressure; /* rings when a budget needs evictions (eviction/eviction.h) */
    struct rng rng;
    uint64_t delayed_writes;
};

void cache_index_init(struct shard *shard);
void cache_index_release(struct shard *shard);
void cache_index_follow_table(struct shard *shard);
/* For keys that were deleted as a range, which the index cannot list. */
void cache_index_rebuild(struct shard *shard);
/* Adjusts the implicit budgets to what the store holds now. */
void cache_index_share_memory(struct shard *shard);

/* ---- changes of the store ---- */

void cache_index_stored(struct shard *shard, struct view key, const struct object *object, size_t record_bytes);
void cache_index_remove(struct shard *shard, struct view key);
void cache_index_nodes_stored(struct shard *shard, struct view key, uint64_t generation,
                              const struct forest_change *changes, uint32_t count);
/* A scan has found a tree node of that size, or has deleted it if the size is 0. */
void cache_index_node_scanned(struct shard *shard, struct view record_key, size_t bytes);
/* Appends a struct forest_change that deletes each of the generation's nodes. False if some may be missing from that
 * list, and are left to the node sweep. */
bool cache_index_list_nodes(const struct shard *shard, uint64_t generation, struct buffer *deletions);

/* ---- entries and budgets ---- */

/* These return NULL if there is none. */
struct cache_entry *cache_index_find(const struct shard *shard, struct view key);
struct cache_entry *cache_index_find_hash(const struct shard *shard, uint64_t key_hash);
struct key_budget *cache_index_budget_of(const struct shard *shard, struct view key);
struct cache_entry *cache_index_sample(struct cache_index *index, const struct key_budget *budget);
struct cache_entry *cache_index_sample_queued(struct cache_index *index, const struct key_budget *budget);

void cache_index_set_queued(struct cache_index *index, struct cache_entry *entry);
/* Makes the entry LEAVING, or else whatever the policy says. */
void cache_index_set_leaving(struct cache_index *index, struct cache_entry *entry, bool is_leaving);
/* Schedules the `pressure` alarm for the next step. */
void cache_index_wake(struct shard *shard);

static inline uint64_t key_budget_staying_bytes(const struct key_budget *budget) {
    return budget->used_bytes - budget->leaving_bytes;
}

/* Eviction starts 2 % below the budget, so that writes seldom have to wait for it. */
static inline bool key_budget_needs_eviction(const struct key_budget *budget) {
    return key_budget_staying_bytes(budget) > budget->max_bytes - budget->max_bytes / 50 &&
           buffer_size(&budget->candidates) > 0;
}

/* The budget is used up, and nothing can be evicted. Without a `maxmemory`, only `memory-limit` refuses writes. */
static inline bool key_budget_is_full(const struct key_budget *budget) {
    return !budget->is_implicit && key_budget_staying_bytes(budget) > budget->max_bytes &&
           buffer_size(&budget->candidates) == 0;
}

/* Writes should wait for evictions. */
static inline bool key_budget_is_exceeded(const struct key_budget *budget) {
    uint64_t bytes = key_budget_staying_bytes(budget);
    return bytes > budget->max_bytes && bytes > budget->gate.level_bytes && buffer_size(&budget->candidates) > 0;
}

bool cache_index_is_full(const struct shard *shard, struct view key);
/* Whether a write of the key must wait at the gate. shard_wake_for_versions() follows when that opens. */
bool cache_index_delays(struct shard *shard, struct view key);

#endif
