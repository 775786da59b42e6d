/* What the parts of the RocksDB leaf share: the database, the queues and the threads behind them. Nothing outside
 * this folder includes it. */
#ifndef GRAMME_ROCKSDB_INTERNAL_H
#define GRAMME_ROCKSDB_INTERNAL_H

#include "base/rng.h"
#include "rocksdb/backup/snapshots.h"
#include "rocksdb/backup/staged_checkpoint.h"
#include "rocksdb/wal/journal.h"
#include "rocksdb/rocksdb_leaf.h"
#include "rocksdb/space/garbage.h"
#include "rocksdb/space/reclaim.h"
#include "rocksdb/summary_file.h"
#include "rocksdb/work_queue.h"

#include <rocksdb/c.h>

#include <stdatomic.h>

enum { READERS_MOST = 64, SYNCS_REMEMBERED = 4, LARGE_VALUE_BYTES = 64 * 1024 };

/* RocksDB's column families: those of the leaf, the default one that RocksDB insists on, and the empty marks of
 * rocksdb_leaf.c, which a database need not have. */
enum { DEFAULT_FAMILY = LEAF_FAMILY_COUNT, MARK_FAMILY, FORMAT_FAMILY = MARK_FAMILY + 4, FAMILIES };

extern const char *const rocksdb_family_names[FAMILIES];

struct rocksdb_leaf {
    struct rocksdb_leaf_options options;
    enum rocksdb_leaf_recovery recovery;
    rocksdb_t *database;
    rocksdb_options_t *database_options;
    rocksdb_options_t *family_options[LEAF_FAMILY_COUNT];
    rocksdb_column_family_handle_t *families[FAMILIES];
    rocksdb_readoptions_t *read_options;
    rocksdb_writeoptions_t *write_synced;
    rocksdb_writeoptions_t *write_unlogged; /* what the journal has */
    rocksdb_writeoptions_t *write_probe;    /* never waits */
    rocksdb_options_t *table_options;       /* of tables that flushes write */
    char path[ROCKSDB_LEAF_PATH_BYTES];
    struct buffer report; /* one line for each repair made while opening */

    struct journal journal;
    struct summary_file summary_file;
    struct buffer summary_log; /* from the opening until the store takes it */
    struct garbage garbage;
    struct reclaim reclaim;
    atomic_bool is_squeezing;             /* see compaction_squeeze() */
    atomic_uint_fast64_t rewritten_bytes; /* large values that exist twice until the current collection ends */
    struct scrub *scrub;                  /* NULL if there is none */
    /* Empty except during a rebuild (space/rebuild.h). The collector sets them under `flush_mutex`. */
    struct view slice_ends[LEAF_FAMILY_COUNT];
    struct snapshots snapshots;
    struct staged_checkpoint staged;
    struct work_queue writes;
    struct work_queue reads;
    struct work_queue scans; /* a client's read must not wait behind these */
    struct work_queue bulks;
    pthread_t bulk_thread;
    pthread_t writer;
    pthread_t flusher;
    pthread_t syncer;
    pthread_t readers[READERS_MOST], scanners[READERS_MOST];
    uint32_t reader_count;

    pthread_mutex_t flush_mutex; /* held while a volume goes into tables, family by family, and while a copy is made */
    pthread_mutex_t sync_mutex;  /* held by whoever syncs */
    /* Keeps RocksDB's memtable empty while a table is ingested, so that sequence numbers in level 0 never overlap. */
    pthread_mutex_t memtable_mutex;
    pthread_mutex_t due_mutex;
    struct rng sync_rng;           /* held by its mutex */
    pthread_cond_t sync_asked;     /* measured on CLOCK_MONOTONIC */
    struct work_list syncs_wanted; /* by ports; held by that mutex too */
    bool syncer_ends;
    atomic_uint_fast64_t sync_due_ns;   /* when an fsync must follow what was written; 0: only when somebody asks */
    uint64_t sync_ns[SYNCS_REMEMBERED]; /* that the last ones took */

    uint64_t errors_seen; /* of merging tables */
    atomic_bool failed;
    pthread_mutex_t space_mutex;
    struct disk_space space;
    atomic_bool is_full;       /* little room is left on the disk */
    bool has_flushed_for_room; /* since `is_full` was set */
    atomic_bool lacks_room;    /* a write has found none */
    atomic_bool flush_lacks_room;
    atomic_bool must_reopen; /* RocksDB has stopped writing (room.h) */
    atomic_bool is_behind;   /* more young tables wait to be merged than reading can bear */
    atomic_bool defers_compactions;
    atomic_bool compactions_lack_room[LEAF_FAMILY_COUNT];
    pthread_mutex_t compactions_mutex;
    bool compactions_are_off[LEAF_FAMILY_COUNT];  /* RocksDB's setting; guarded by that mutex */
    uint64_t compaction_bytes[LEAF_FAMILY_COUNT]; /* the space that compactions needed at `measured_version` */
    uint64_t measured_version;
    struct instant compactions_retry_at; /* after one has found no space */
    atomic_bool gives_up;
    atomic_bool is_damaged; /* noted: the next opening mends it */
    atomic_bool is_halted;  /* RocksDB ran out of space, and writes again only after it is reopened */
    pthread_mutex_t failure_mutex;
    char failure[ROCKSDB_LEAF_TEXT_BYTES];

    atomic_uint_fast64_t batches;
    atomic_uint_fast64_t groups;
    atomic_uint_fast64_t syncs;
    atomic_uint_fast64_t sync_began_ns; /* the one under way; 0: none is */
    atomic_uint_fast64_t sync_ended_ns; /* the last one */
    atomic_uint_fast64_t sync_delay_ns; /* the least of the last ones */
    atomic_uint_fast64_t memory_reads;
    atomic_uint_fast64_t disk_reads;
    _Atomic size_t large_result_bytes;         /* of gets and scans that their shards have not finished with */
    atomic_uint_fast64_t scans_alone_until_ns; /* see begin_scan() */
    atomic_bool has_lone_scan;
    _Atomic uint64_t last_scan_number;
};

struct rocksdb_port {
    struct leaf_port port;
    struct rocksdb_leaf *leaf;
    void (*wake)(void *self);
    void *wake_self;

    /* The shard's alone. */
    struct work_list taken;     /* completions that take() hands out one by one */
    struct work_list new_scans; /* they start at the next take() or wait() */
    struct rocksdb_work *lent;  /* whose views the last take() lent */
    struct work_list spare;     /* used ones, so that a warm port allocates nothing */
    struct work_list spare_batches;
    rocksdb_pinnableslice_t *pinned; /* what the last get() lent */
    struct journal_reader reader;    /* or what it found in the journal */
    struct patch_scratch patched;    /* or rebuilt from it */
    size_t under_way;
    size_t batches_under_way;

    pthread_mutex_t mutex;
    pthread_cond_t completed;
    struct work_list completions;
    struct work_list postponed;  /* gets that wait until the shard has taken the values in `completions` */
    size_t completed_bytes;      /* of those values */
    atomic_bool has_completions; /* spares take() the lock when there are none */
};

/* A batch, a sync, a get or a scan on its way down and back. */
struct rocksdb_work {
    struct work_item item;
    struct rocksdb_port *port;
    uint64_t token;
    enum leaf_completion_kind kind;
    enum leaf_status status;
    size_t large_result_bytes; /* its part of the leaf's */
    /* Of a batch. */
    struct leaf_batch batch;
    enum durability durability;
    /* Of a get. */
    enum leaf_family family;
    struct buffer key; /* scan: from */
    rocksdb_pinnableslice_t *value;
    /* Of a scan. */
    struct buffer to;
    struct leaf_run run;
    uint64_t scan_number; /* in the order of their submission */
    /* Of an ingestion or a range deletion. */
    struct leaf_bulk *bulk;
};

/* The work is done, its status set: gives it back to the port and wakes that. From any thread. */
/* Returns true if the get must wait, because its port has not taken earlier values. The port queues it again. */
bool rocksdb_port_postpones(struct rocksdb_work *work);
void rocksdb_port_complete(struct rocksdb_work *work);
/* Empties the list. */
void rocksdb_complete_all(struct work_list *list, bool has_failed);

void rocksdb_leaf_start_thread(pthread_t *thread, void *(*body)(void *leaf), struct rocksdb_leaf *leaf,
                               const char *name);
/* The bodies of the threads; each ends when its queue is over. */
void *rocksdb_writer_main(void *leaf);
void *rocksdb_reader_main(void *leaf);
void *rocksdb_scanner_main(void *leaf);
void *rocksdb_bulk_main(void *leaf);
bool rocksdb_leaf_accepts_bulk(struct rocksdb_leaf *leaf, enum leaf_bulk_kind kind);
/* Everything that was written before is durable, or the leaf has failed. False: there is no room to prove it
 * (journal_prove()), and it is tried again with the next sync. */
bool rocksdb_leaf_sync(struct rocksdb_leaf *leaf);
/* Syncs in time what was written with durability `interval`, and at once when it is asked; ends with
 * rocksdb_leaf_end_syncer(). */
void *rocksdb_syncer_main(void *leaf);
/* The work completes when all that was written before is durable. */
void rocksdb_leaf_ask_syncer(struct rocksdb_leaf *leaf, struct rocksdb_work *work);
void rocksdb_leaf_end_syncer(struct rocksdb_leaf *leaf);
/* A batch on the caller's own thread, as durable as asked. False when it isn't written, for whatever reason: the writer
 * is to see to it. */
bool rocksdb_leaf_write_inline(struct rocksdb_leaf *leaf, const struct leaf_batch *batch, enum durability durability);

/* The first failure wins; the leaf has failed from now on. Frees the text. A damaged table stops only RocksDB,
 * so that the node can still stop cleanly for the repair, and need not doubt its unsynced writes afterwards. */
void rocksdb_leaf_fail(struct rocksdb_leaf *leaf, char *text);
void rocksdb_leaf_fail_by(struct rocksdb_leaf *leaf, const char *what, int error);

/* Waits until every completed batch is in the tables. */
bool rocksdb_leaf_drain(struct rocksdb_leaf *leaf, char ret_text[ROCKSDB_LEAF_TEXT_BYTES]);

/* An error of reading or writing, met at a key or by a compaction. Damage to files is noted, so that the next opening
 * mends it. From threads that may block. */
void rocksdb_leaf_note_damage(struct rocksdb_leaf *leaf, const char *error, enum leaf_family family, struct view key);
void rocksdb_leaf_note_compaction(struct rocksdb_leaf *leaf, const char *error);
struct damage;
void rocksdb_leaf_note(struct rocksdb_leaf *leaf, const struct damage *damage);

enum open_mode {
    OPEN_NORMALLY,
    OPEN_FOR_REPAIR, /* tolerates tables that cannot be opened, and runs no compactions */
};

/* The next five calls return NULL, or an error to be freed. */
char *rocksdb_leaf_open_database(struct rocksdb_leaf *leaf, enum open_mode mode);
/* Waits until RocksDB's own memtable of the family is in a table. */
char *rocksdb_leaf_flush_memtable(struct rocksdb_leaf *leaf, rocksdb_column_family_handle_t *family);
/* Makes a RocksDB checkpoint in the new folder `path`. It does not include the journal. */
char *rocksdb_leaf_link_files(struct rocksdb_leaf *leaf, const char *path);
/* Returns the error of a compaction or flush that has made RocksDB refuse writes. */
char *rocksdb_leaf_background_error(struct rocksdb_leaf *leaf);
/* Describes an errno in the form of RocksDB's errors; 0 is no error. */
char *rocksdb_leaf_error(const char *what, int number);
void rocksdb_leaf_close_database(struct rocksdb_leaf *leaf);

/* Takes `table`, and sets the table format that the oldest supported RocksDB reads. All options that write tables need
 * this, because the default of a newer RocksDB would tie data folders and backups to that version. */
void rocksdb_use_table_options(rocksdb_options_t *options, rocksdb_block_based_table_options_t *table);

/* Of a number that RocksDB tells of each family. */
uint64_t rocksdb_leaf_sum(const struct rocksdb_leaf *leaf, const char *property);
/* How many of RocksDB's flushes and compactions have failed. */
uint64_t rocksdb_leaf_error_count(const struct rocksdb_leaf *leaf);
/* The size of all tables and blob files. */
uint64_t rocksdb_leaf_file_bytes(const struct rocksdb_leaf *leaf);
uint64_t rocksdb_leaf_tables_in_level(const struct rocksdb_leaf *leaf, enum leaf_family family, uint32_t level);
/* Tables of objects that were flushed and not merged yet. */
uint64_t rocksdb_leaf_young_tables(const struct rocksdb_leaf *leaf);

/* Reads from the tables, and may wait for the disk. DONE with the value pinned, ABSENT, DAMAGED or FAILED. */
enum leaf_status rocksdb_leaf_get(struct rocksdb_leaf *leaf, enum leaf_family family, struct view key,
                                  rocksdb_pinnableslice_t **ret_value);

/* Reads several ranges of one family. Opening it costs as much as reading about twenty records. It shows all that was
 * written before it was opened, and keeps those memtables and tables until it is closed. It must not be moved. */
struct leaf_scanner {
    struct rocksdb_leaf *leaf;
    enum leaf_family family;
    struct journal_reader reader;
    struct buffer volumes; /* their addresses */
    struct buffer found;   /* their entries in the current range */
    rocksdb_readoptions_t *options;
    rocksdb_iterator_t *iterator;
};

void leaf_scanner_open(struct leaf_scanner *scanner, struct rocksdb_leaf *leaf, enum leaf_family family);
void leaf_scanner_close(struct leaf_scanner *scanner);
/* What lies in [from, to), in the journal or in tables, in order. DONE or FAILED. */
enum leaf_status leaf_scanner_read(struct leaf_scanner *scanner, struct view from, struct view to,
                                   bool (*visit)(void *self, struct view key, struct view value), void *self);
/* The same with a scanner of its own. */
enum leaf_status rocksdb_leaf_scan(struct rocksdb_leaf *leaf, enum leaf_family family, struct view from, struct view to,
                                   bool (*visit)(void *self, struct view key, struct view value), void *self);

static inline const char *text_of(struct view view) {
    return (const char *)view.data;
}

#endif
