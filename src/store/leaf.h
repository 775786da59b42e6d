/* The leaf: where bytes rest. get, batch, scan, sync, checkpoint and nothing about Gramme's meaning. Two of them:
 * memory (store/memory_engine.h) and RocksDB (rocksdb/rocksdb_leaf.h). A leaf is shared by the shards of a node; each
 * shard has a port of its own, used by its thread alone, and completions return through that port. */
#ifndef GRAMME_STORE_LEAF_H
#define GRAMME_STORE_LEAF_H

#include "base/buffer.h"
#include "base/identity.h"
#include "ring/keyspace.h"

/* Of a key in OBJECTS or HINTS: partition and hash, before the key itself. */
enum { LEAF_PLACE_BYTES = 10 };

/* The format of a data folder and of its backups. Every lower one is read too. */
enum { DATA_FORMAT_FIRST = 1, DATA_FORMAT_LATEST = 5 };

enum leaf_family { LEAF_OBJECTS, LEAF_HINTS, LEAF_METADATA, LEAF_FAMILY_COUNT };

enum leaf_status {
    LEAF_DONE,    /* get: found; batch: as durable as asked */
    LEAF_ABSENT,  /* get */
    LEAF_PENDING, /* a completion follows */
    LEAF_DAMAGED, /* get: the bytes there are surely not what was written */
    LEAF_FAILED,  /* I/O error; sticky for writes */
};

/* A run of entries in one buffer, in order: see leaf_batch_put() and leaf_batch_delete(). Starts as zero. */
struct leaf_batch {
    struct buffer entries;
    uint32_t count;
    struct buffer patches; /* shorter forms of some entries, which an engine may log instead */
};

void leaf_batch_release(struct leaf_batch *batch);
void leaf_batch_clear(struct leaf_batch *batch);
void leaf_batch_put(struct leaf_batch *batch, enum leaf_family family, struct view key, struct view value);
/* As leaf_batch_put(), for a value that is made in place: returns where its `value_bytes` go, valid until the next
 * call. */
uint8_t *leaf_batch_put_room(struct leaf_batch *batch, enum leaf_family family, struct view key, size_t value_bytes);
void leaf_batch_delete(struct leaf_batch *batch, enum leaf_family family, struct view key);

struct leaf_entry {
    enum leaf_family family;
    bool is_delete;
    bool is_patch; /* only in a WAL segment (rocksdb/wal/patch_chain.h) */
    struct view key;
    struct view value;
};
/* The entry at the position, which moves on; false when the bytes there are none. */
bool leaf_entry_read(struct view entries, size_t *position, struct leaf_entry *ret_entry);
/* Start with position 0; false at the end. */
bool leaf_batch_next(const struct leaf_batch *batch, size_t *position, struct leaf_entry *ret_entry);

/* Writes the start of a patch entry, and returns where its value goes. */
uint8_t *leaf_entry_begin_patch(uint8_t *to, enum leaf_family family, struct view key, size_t value_bytes);

struct leaf_patch {
    size_t entry_offset;
    struct view base_seal; /* identifies the version that the patch applies to (store/seal.h) */
    struct view steps;     /* store/patch.h */
};
/* Offers a patch for the next entry, which is to be the sealed `record`, unless that differs too much from `base`. */
void leaf_batch_offer_patch(struct leaf_batch *batch, struct view base, struct view record, uint64_t place);
/* Start with position 0; false at the end. */
bool leaf_batch_next_patch(const struct leaf_batch *batch, size_t *position, struct leaf_patch *ret_patch);

/* Records in order, up to a number of them or of bytes, but all that share the first LEAF_PLACE_BYTES of their keys
 * together: what a scan in pieces hands over. */
struct leaf_run {
    struct leaf_batch entries;
    enum leaf_family family;
    uint32_t records_most;
    size_t bytes_most;
    uint8_t last_place[LEAF_PLACE_BYTES];
    bool is_full;          /* there are more */
    struct buffer pattern; /* leaf_run_filter() */
    uint32_t skipped_records;
    size_t skipped_bytes;
};
void leaf_run_init(struct leaf_run *run, enum leaf_family family, uint32_t records_most, size_t bytes_most);
/* Leaves out the records whose names do not match, as for `scan` in shared/storage.h. */
void leaf_run_filter(struct leaf_run *run, struct view pattern);
void leaf_run_release(struct leaf_run *run);
/* A visitor: false once the run is full. */
bool leaf_run_visit(void *run, struct view key, struct view value);

enum leaf_bulk_kind { LEAF_BULK_INGEST, LEAF_BULK_DROP };

/* The keys [from, to) of LEAF_OBJECTS. */
struct leaf_range {
    uint8_t from[LEAF_PLACE_BYTES];
    uint8_t to[LEAF_PLACE_BYTES];
};

/* See store/bulk.h. A drop deletes the ranges, and an ingestion leaves out the keys that the engine has in them. */
struct leaf_bulk {
    enum leaf_bulk_kind kind;
    struct leaf_range ranges[2];
    uint32_t range_count;
    struct leaf_batch records; /* to ingest, with a deletion for each key to leave out */
};

/* A visitor that adds the key's deletion to a batch. */
bool leaf_batch_visit_delete(void *batch, struct view key, struct view value);
/* Sorts the batch, and keeps only the puts whose key occurs once in it. */
void leaf_batch_keep_unique(struct leaf_batch *batch);

enum leaf_completion_kind {
    LEAF_COMPLETION_GET,
    LEAF_COMPLETION_BATCH,
    LEAF_COMPLETION_SYNC,
    LEAF_COMPLETION_SCAN,
    LEAF_COMPLETION_BULK,
};

struct leaf_completion {
    enum leaf_completion_kind kind;
    enum leaf_status status; /* DONE, ABSENT or FAILED */
    uint64_t token;
    struct view key;            /* get: valid as long as the value */
    struct view value;          /* get, DONE: valid until the next call on the port */
    const struct leaf_run *run; /* scan, DONE: likewise */
};

struct leaf_port;

struct leaf_port_operations {
    /* DONE with *ret_value valid until the next call on this port, ABSENT, FAILED, or PENDING. */
    enum leaf_status (*get)(struct leaf_port *port, enum leaf_family family, struct view key, uint64_t token,
                            struct view *ret_value);
    /* Hands the batch down and empties it (buffers may be swapped). DONE when it is as durable as asked already;
     * PENDING: one completion with the token, and until then get() may or may not see it. Batches of a port apply and
     * complete in order; each applies whole or not at all. An empty batch is a barrier behind all that this port
     * submitted. */
    enum leaf_status (*submit)(struct leaf_port *port, struct leaf_batch *batch, enum durability durability,
                               uint64_t token);
    /* Makes durable the batches of this port that have completed. A completion follows, for which later batches do not
     * wait. Not for synchronous ports. */
    void (*sync)(struct leaf_port *port);
    /* Whether a bulk change would run without waiting for disk space or compactions. NULL: always. */
    bool (*accepts_bulk)(struct leaf_port *port, enum leaf_bulk_kind kind);
    /* Makes the completed batches durable, and then the change, which is atomic. The engine borrows `bulk` until the
     * completion, and leaves in it the records that it has ingested. Not for synchronous ports. */
    void (*submit_bulk)(struct leaf_port *port, struct leaf_bulk *bulk, uint64_t token);
    /* The next completion, or false. */
    bool (*take)(struct leaf_port *port, struct leaf_completion *ret_completion);
    /* Blocks until take() has something; false when nothing is under way. Start-up, clean stop, tests, offline tools.
     */
    bool (*wait)(struct leaf_port *port);
    /* Visits keys in [from, to) in order until `visit` says false. Blocking: start-up, tests and offline tools. */
    enum leaf_status (*scan)(struct leaf_port *port, enum leaf_family family, struct view from, struct view to,
                             bool (*visit)(void *self, struct view key, struct view value), void *self);
    /* The first records of [from, to): PENDING always, a completion follows. The scan may not start before the next
     * take() or wait(). Not for synchronous ports. */
    enum leaf_status (*scan_some)(struct leaf_port *port, enum leaf_family family, struct view from, struct view to,
                                  uint32_t records_most, size_t bytes_most, struct view pattern, uint64_t token);
    /* The bytes of all records. NULL unless they are all in memory. */
    size_t (*memory_bytes)(struct leaf_port *port);
    /* See shared/storage.h. NULL: there is nothing to gain. */
    void (*expect)(struct leaf_port *port, enum leaf_family family, struct partition partition, uint64_t hash);
    /* Appends the summary log (store/summary_log.h) as it was when the engine was opened. Only one call need return it.
     */
    void (*take_summary_log)(struct leaf_port *port, struct buffer *log);
};

struct leaf_port {
    const struct leaf_port_operations *operations;
    /* Neither get() nor submit() ever answers PENDING, and the view that get() returns holds until that key is written
     * or deleted: nothing above needs a copy or an event. */
    bool synchronous;
    /* The last get() was answered by what the leaf keeps in memory: ABSENT, or DONE with a view that holds until the
     * next take(). */
    bool is_near;
    /* Set by the caller: get() should answer PENDING instead of taking memory for a value. */
    bool defers_reads;
    bool takes_patches;
};

/* For a start, a clean stop and offline tools: nothing else may be under way on the port. Neither answers PENDING. */
enum leaf_status leaf_get_and_wait(struct leaf_port *port, enum leaf_family family, struct view key,
                                   struct view *ret_value);
/* Empties the batch. */
enum leaf_status leaf_submit_and_wait(struct leaf_port *port, struct leaf_batch *batch, enum durability durability);

#endif
