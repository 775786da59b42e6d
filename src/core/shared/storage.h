/* What a shard asks of its storage. The calls return at once and never call back into the core: memory answers within
 * the step, everything slower answers later with an event (core/shard.h). The store (store/store.h) implements this
 * above a leaf. */
#ifndef GRAMME_CORE_SHARED_STORAGE_H
#define GRAMME_CORE_SHARED_STORAGE_H

#include "base/identity.h"
#include "base/limits.h"
#include "base/text/pattern.h"
#include "ring/doubt.h"
#include "ring/keyspace.h"
#include "version/floors.h"
#include "wire/members/table_id.h"

enum storage_status {
    STORAGE_FOUND,   /* read: the record is there. write: already as durable as asked, no event follows */
    STORAGE_ABSENT,  /* read: certainly nothing there */
    STORAGE_PENDING, /* an event follows */
    STORAGE_DAMAGED, /* read: a record was there, and its bytes are not what was written: it is lost */
    STORAGE_ERROR, /* read: unreadable, which is never the same as absent. write: nothing was done, the store has failed
                      for good or its disk is too far behind */
};

/* What this node holds as an owner, and what it keeps for owners that were out of reach: neither sees the other. */
enum storage_family { STORAGE_OBJECTS, STORAGE_HINTS };

/* The tree nodes of a partition's collections are STORAGE_OBJECTS records in a partition of their own, which no scan of
 * keys meets. The store does not refuse them for being behind, so they reach the same batch as a header that it took.
 */
static inline struct partition storage_nodes_of(struct partition partition) {
    return (struct partition){(uint16_t)(partition.value + PARTITION_COUNT_MOST)};
}

/* Redo records (replica/redo_log.h) are STORAGE_HINTS records, likewise in a partition of their own. */
static inline struct partition storage_redo_of(struct partition partition) {
    return (struct partition){(uint16_t)(partition.value + 2 * PARTITION_COUNT_MOST)};
}

/* So is a partition's promise and log (consensus/log_store.h). */
static inline struct partition storage_votes_of(struct partition partition) {
    return (struct partition){(uint16_t)(partition.value + 3 * PARTITION_COUNT_MOST)};
}

/* The inverse of the three functions above. */
static inline struct partition storage_keys_of(struct partition partition) {
    return (struct partition){(uint16_t)(partition.value % PARTITION_COUNT_MOST)};
}

static inline bool storage_holds_votes(struct partition partition) {
    return partition.value / PARTITION_COUNT_MOST == 3;
}

static inline bool storage_holds_nodes(struct partition partition) {
    return partition.value / PARTITION_COUNT_MOST == 1;
}

static inline bool storage_holds_keys(struct partition partition) {
    return partition.value < PARTITION_COUNT_MOST;
}

enum storage_membership {
    STORAGE_MEMBERSHIP_LOG,
    STORAGE_MEMBERSHIP_PROMISE,
    STORAGE_MEMBERSHIP_DATA_LOSS,   /* members/gossip/data_loss.h */
    STORAGE_MEMBERSHIP_EXCLUSION,   /* admin/forced_removal.h */
    STORAGE_MEMBERSHIP_ROLLED_BACK, /* members/gossip/witness.h; it is empty, and any shard may store it */
    STORAGE_MEMBERSHIP_TABLES,      /* two records for each cluster table */
    STORAGE_MEMBERSHIP_COUNT = STORAGE_MEMBERSHIP_TABLES + 2 * TABLE_COUNT,
};

static inline enum storage_membership storage_table_record(enum table_id id) {
    return (enum storage_membership)(STORAGE_MEMBERSHIP_TABLES + 2 * id);
}

static inline enum storage_membership storage_table_promise(enum table_id id) {
    return (enum storage_membership)(storage_table_record(id) + 1);
}

/* Why a store may lack any of its data. The values are stored. */
enum refill_cause {
    REFILL_NEW_STORE = 0,  /* it began empty and has not been filled since */
    REFILL_OLDER_DATA = 1, /* the operator accepted data that was rolled back */
    REFILL_DAMAGE = 2,
};

/* One record of a scan. */
struct storage_scanned {
    struct view key;
    uint64_t hash;              /* the key's place within its partition */
    enum storage_status status; /* FOUND or DAMAGED */
    struct view record;
    bool is_bad_on_disk; /* FOUND, as memory has it; what rests on the disk is damaged */
};

/* What storage->scan() takes. */
struct scan_range {
    enum storage_family family;
    struct partition partition;
    uint64_t from;
    uint64_t last;
    uint32_t records_max;
    size_t bytes_max;
};

/* It is valid during the step. */
struct scan_page {
    uint64_t id;                /* of the scan */
    enum storage_status status; /* FOUND or ERROR */
    const struct storage_scanned *records;
    uint32_t count;
    bool is_end;
    uint64_t next_hash; /* where the range continues, unless this is its end */
};

/* A record that a scan's pattern rejects is neither copied nor checked. That many of them count as one record. */
enum { STORAGE_SKIPS_PER_RECORD = 16 };

static inline bool storage_scan_selects(struct view pattern, struct view key) {
    return pattern.size == 0 || pattern_matches(pattern, key, CASE_COUNTS);
}

struct storage {
    void *self;

    /* The entries of shared/summary.h that a step appends here are stored atomically with its writes. NULL if nothing
     * outlives the process. */
    struct buffer *summary_entries;

    /* The record of a key (version/object_codec.h), written or not yet durable. Valid until the key is written or the
     * step ends. PENDING: shard_storage_read() for that key follows (one event per key, however often it was asked);
     * during the step of that event this call answers the key at once, with anything but PENDING. */
    enum storage_status (*read)(void *self, enum storage_family family, struct partition partition, struct view key,
                                struct view *ret_record);

    /* The key will be read soon: what that takes from far memory may come meanwhile. Tell of some keys before they are
     * read, one by one. It changes nothing, nor has it to be true. NULL: there is nothing to gain. */
    void (*expect)(void *self, enum storage_family family, struct partition partition, struct view key);

    /* Replaces the record; read() sees it at once. FOUND: done; PENDING: shard_storage_written() with the token follows
     * when the write is as durable as asked (writes become durable in the order in which they were made); ERROR:
     * the store takes no writes, for good or for now, and did nothing. Token 0 asks for no event. Views are copied. */
    enum storage_status (*write)(void *self, enum storage_family family, struct partition partition, struct view key,
                                 struct view record, enum durability durability, uint64_t token);

    /* Deletes the record, if there is one; answers as write(). read() says ABSENT at once. */
    enum storage_status (*remove)(void *self, enum storage_family family, struct partition partition, struct view key,
                                  enum durability durability, uint64_t token);

    /* These enclose the writes of an atomic batch, within one step, and may be nested. If the disk was not too far
     * behind at the beginning, none of those writes is refused for that reason. */
    void (*begin_atomic)(void *self);
    void (*end_atomic)(void *self);

    /* Writes again what memory has of the partition, because the disk has something else. No event follows. */
    void (*write_again)(void *self, enum storage_family family, struct partition partition);

    /* Drops the record from memory unless it is still being written, so that the next read() checks the disk. This ends
     * what read() has shown of it. NULL: memory keeps no records. */
    void (*evict)(void *self, enum storage_family family, struct partition partition, struct view key);

    /* Until unpin(), read() answers for the key at once. Returns false and does nothing if it would not now, or only
     * with an error. Pins of one key add up. NULL: read() always answers at once. */
    bool (*pin)(void *self, enum storage_family family, struct partition partition, struct view key);
    void (*unpin)(void *self, enum storage_family family, struct partition partition, struct view key);

    /* Asks for the records of a partition whose keys' places lie in [from, last], in that order, until about
     * so many records or bytes, all keys of one place together. PENDING: shard_storage_scanned() with the token
     * follows, and shows what is there in that step, written or not yet durable; or ERROR. Unless `pattern` is empty,
     * only the keys that match it are shown. */
    enum storage_status (*scan)(void *self, const struct scan_range *range, struct view pattern, uint64_t token);

    /* Collects a STORAGE_OBJECTS record for one ingestion (store/bulk.h), which has either keys or new tree nodes. NULL
     * for a store in memory, where a write costs no more. */
    bool (*stage)(void *self, struct partition partition, struct view key, struct view record);
    /* Durably stores the staged records whose keys are missing. shard_storage_written() follows, unless this returns
     * false because the store cannot do it now. */
    bool (*ingest)(void *self, struct partition partition, uint64_t token);
    /* Returns the next ingested key, and must be called until there is none. Before ingest(), it discards the records.
     */
    bool (*unstage)(void *self, struct partition partition, struct storage_scanned *ret_record);
    /* Durably deletes the partition's keys, and may delete its tree nodes if `with_nodes` is set. Answers as write().
     */
    enum storage_status (*drop)(void *self, struct partition partition, bool with_nodes, uint64_t token);

    /* As a write of nothing: answers when everything written before is as durable as asked. Later writes do not wait
     * for its sync, and may be answered before it. */
    enum storage_status (*barrier)(void *self, enum durability durability, uint64_t token);

    /* Replaces the record of what this shard may lack (replica/sync/informed.h). It is durable whenever a later write
     * is, and only after all earlier ones. No event follows. */
    enum storage_status (*remember_doubt)(void *self, const struct doubt *doubt);

    /* Makes the greatest fence's number durable, as remember_clock() does. */
    enum storage_status (*remember_fence)(void *self, uint64_t number, uint64_t token);

    /* Makes the cluster version durable, as remember_clock() does. Unless it returns STORAGE_ERROR, the releases that
     * the version excludes already refuse the store. */
    enum storage_status (*remember_cluster_version)(void *self, uint16_t version, uint64_t token);

    /* Makes the table of keyspaces durable, as remember_clock() does. */
    enum storage_status (*remember_keyspaces)(void *self, struct view table, uint64_t token);

    /* Makes a record of what the members agree on durable, as remember_clock() does: the log, or a cluster table; or
     * what this node promised as an acceptor of either (members/paxos/consensus.h). The first shard stores those. */
    enum storage_status (*remember_membership)(void *self, enum storage_membership which, struct view record,
                                               uint64_t token);

    /* Stores the shard's record of shared/incidents.h, durably. No event follows. It may be NULL. */
    void (*remember_incidents)(void *self, struct view record);

    /* Makes the floors of flushes durable, as remember_clock() does. */
    enum storage_status (*remember_flush)(void *self, const struct floors *floors, uint64_t token);

    /* Writes down what others told of their stores (members/gossip/witness.h), soon. No event follows. */
    enum storage_status (*remember_witness)(void *self, struct view list);

    /* The bytes of all records. NULL unless they are all in memory. */
    size_t (*memory_bytes)(void *self);
    /* Stores the shard's eviction horizons (struct horizon_report). They are durable whenever a later write is. No
     * event follows. NULL if nothing outlives the process. */
    void (*remember_horizons)(void *self, struct hybrid_time greatest, struct view list);

    /* Makes the hybrid clock's bound durable (fsynced, whatever the keyspaces say). */
    enum storage_status (*remember_clock)(void *self, struct hybrid_time bound, uint64_t token);
};

#endif
