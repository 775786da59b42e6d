/* A shard's store: a record cache (the object buffer of Dynamo, section 6.1) and group commit, above a leaf port. All
 * writes of a turn go down as one batch at store_end_turn(); acknowledgements leave when their batch is as durable as
 * the keyspace asks. Every record rests with an XXH3-64 checksum that is verified when it comes up from the leaf.
 *
 * Leaf keys are partition (2 bytes, big-endian) | hash64(key) (8 bytes, big-endian) | key, so that a partition, and any
 * range of its hashes, is one contiguous run. */
#ifndef GRAMME_STORE_STORE_H
#define GRAMME_STORE_STORE_H

#include "base/load/disk_space.h"
#include "base/hashing/hash.h"
#include "ring/unsynced_keys.h"
#include "shared/storage.h"
#include "shared/summary.h"
#include "store/leaf.h"
#include "version/lineage.h"

struct store;

/* A disk that hangs without failing must not fill the memory: the others' quorums go on sending writes to it. While a
 * batch this large waits behind those under way, writes of objects are refused before anything is done; not the clock's
 * bound, which is small and lets the node go on at once afterwards. */
enum { STORE_BACKLOG_BYTES_MOST = 128 * 1024 * 1024 };

struct store_options {
    size_t buffer_bytes; /* the most that the record cache may take */
    /* Records stay in memory until their turn ends. After reading so much, a turn reads no more. 0: no limit. */
    size_t turn_read_bytes;
    size_t pacing_bytes; /* see group_commit_ask(); 0: none */
    uint64_t hash_seed;  /* of the cluster: the place of a key within its partition */
    uint32_t shard_index;
};

static inline uint64_t store_hash_seed(struct cluster_id cluster) {
    return hash64(view_of(&cluster, sizeof(cluster)), 0);
}

enum store_event_kind { STORE_EVENT_READ, STORE_EVENT_WRITTEN, STORE_EVENT_SCANNED };

struct store_event {
    enum store_event_kind kind;
    enum storage_status status; /* READ: FOUND, ABSENT, ERROR; WRITTEN: FOUND or ERROR */
    uint64_t token;             /* WRITTEN */
    struct partition partition; /* READ */
    struct view key;            /* READ; valid until the next call */
    struct scan_page page;      /* SCANNED; valid until the next call */
};

struct store *store_new(struct leaf_port *port, struct store_options options);
void store_free(struct store *store);

/* The functions of shared/storage.h, bound to this store. */
struct storage store_storage(struct store *store);

/* Takes completions from the leaf and hands out, one by one, the events they cause; false when there is none. Between
 * two calls the caller steps the core with the event: a key whose READ was just handed out answers read() at once. */
bool store_next_event(struct store *store, struct store_event *ret_event);

/* Ends a turn: submits what was written as one batch, forgets answers held for the turn, brings the buffer back to its
 * budget. Durability `interval` and `none` of a batch: the strongest asked by any of its writes. */
void store_end_turn(struct store *store);
/* Lets the next store_end_turn() keep a small batch that nobody waits for, so that it joins a later one. */
void store_allow_delay(struct store *store);

size_t store_cache_bytes(const struct store *store);
/* The memory of the records that the engine has not taken yet, which are in the store and in their batches. */
size_t store_unwritten_bytes(const struct store *store);
/* Sets the record cache's budget, up to `buffer_bytes`, and frees what is over it. This is safe within a step. */
void store_limit_cache(struct store *store, size_t bytes);
/* Deducts the writes that are queued for a slow disk, assuming that each of the node's shards has as many. */
struct disk_space store_space_after_backlog(const struct store *store, struct disk_space space, uint32_t shards);

/* Writes that wait for a completion. */
bool store_is_idle(const struct store *store);
bool store_has_failed(const struct store *store);

struct store_statistics {
    uint64_t hits, misses, batches, batched_writes, evictions, corrupt_records;
    uint64_t refusals; /* writes, of a disk too far behind */
    size_t buffer_bytes, buffer_records, dirty_records;
};
void store_statistics(const struct store *store, struct store_statistics *ret_statistics);

/* Node-wide metadata, blocking, at start and clean stop: the clock bound to begin above, the clean-stop mark (present
 * only after a clean stop; start removes it before it returns), the format. */
struct store_birth {
    struct node_id node;             /* whose store it is, unless it is new */
    struct cluster_id cluster;       /* likewise */
    struct hybrid_time clock_floor;  /* greatest bound that any shard remembered */
    struct keyspace_table keyspaces; /* the latest that any shard remembered; version 0: none */
    struct floors flush_floor;       /* the greatest of each that any shard remembered (members/settings/flush.h) */
    struct hybrid_time horizon;      /* the greatest eviction horizon of any shard (replica/cache/horizons.h) */
    struct buffer incidents;         /* sized records (shared/incidents.h); an empty one is a loss; owned */
    struct buffer horizon_lists;     /* the horizons by keyspace, as a sized list for each shard; owned */
    uint64_t fence_floor;            /* greatest fence that any shard remembered; 0: none */
    bool is_new;                     /* nothing was ever stored here */
    uint64_t cluster_version;        /* the greatest that a shard has stored; 0: none has */
    bool was_clean;                  /* the last run stopped cleanly */
    bool doubts_all;                 /* new, or not filled since it was: any record may be missing */
    enum refill_cause refill_cause;  /* of `doubts_all` */
    bool doubts_unsynced;            /* so may what was not synced: the last stop was not clean, or an earlier one */
    struct unsynced_keys unsynced;   /* the keys that `doubts_unsynced` applies to */
    struct partition_set damaged;    /* any record of these partitions may be missing */
    struct partition_set unverified; /* ring/doubt.h */
    bool is_rolled_back;             /* found so by an earlier process, and not accepted since: refuse */
    bool is_foreign;                 /* belongs to another node or cluster: refuse */
    struct lineage lineage;          /* the processes that ran on it, this one the last */
    struct buffer witnessed;  /* what its shards remembered of others' stores (members/gossip/witness.h); owned */
    struct buffer membership; /* the log (ring/membership.h); empty: none was kept yet; owned */
    struct buffer promise;    /* of this node as an acceptor (members/paxos/consensus.h); owned */
    struct buffer tables[TABLE_COUNT];         /* with their versions (members/tables/cluster_table.h); owned */
    struct buffer table_promises[TABLE_COUNT]; /* as `promise`, of those tables; owned */
    struct buffer exclusion;                   /* admin/forced_removal.h; empty: none; owned */
    struct buffer data_loss;    /* the report of lost data (members/gossip/data_loss.h); empty: none; owned */
    struct buffer redo_records; /* a u16 partition and a sized piece each (replica/redo_log.h); owned */
    struct summaries summaries; /* owned */
};
/* Whose store it should be, and who opens it. */
struct store_opening {
    struct node_id node;
    struct cluster_id cluster;
    uint64_t run;
    uint32_t shard_count;
    bool accepts_older_data;                           /* it may be a rolled-back one: all of it is in doubt */
    const struct keyspace_table *configured_keyspaces; /* NULL: the default table */
    bool was_repaired; /* the engine has found damage, so the summaries are rebuilt from the data */
};
enum leaf_status store_open_metadata(struct leaf_port *port, const struct store_opening *opening,
                                     struct store_birth *ret_birth);
/* For a node that has learnt its `configured_keyspaces` only after opening the store, and before its shards start. */
enum leaf_status store_replace_keyspaces(struct leaf_port *port, uint32_t shard_count,
                                         const struct keyspace_table *configured);
void store_birth_release(struct store_birth *birth);
/* Nothing may be written afterwards. `stop` is a number that no other stop has, not 0. */
enum leaf_status store_mark_clean_stop(struct leaf_port *port, uint64_t stop);

#endif
