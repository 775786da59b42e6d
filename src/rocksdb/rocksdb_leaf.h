/* A leaf on RocksDB: one database per node, a column family for each family of the leaf, one write-ahead log, so that
 * one fsync serves all shards.
 *
 *      shard threads                       "gramme-store"                      "gramme-read"
 *      submit() --- batches waiting ---->  one frame of all, one fsync
 *           +------ alone, unsynced ---->  the journal  -- "gramme-flush" ---->  tables
 *      get() in the journal or in memory? answered at once                       |
 *            on disk? --------------------------------------------------------> reads, blocking
 *      take() <---- completions of the port, and wake() ---------------------------+
 *
 * Writes go into a journal of our own (rocksdb/wal/journal.h), which is also where they are found until they are
 * flushed as finished tables (rocksdb/flush.h): RocksDB's log and skip list would cost twice as much. A shard takes one
 * lock for each batch, none for each write. Reads look into the journal and the page cache on the shard's own thread,
 * since a hand-over would cost more than the look.
 *
 * The first error of a write or an fsync is the last: nothing is written after it, and every batch fails until the
 * database is opened anew. What the kernel did with the pages is unknown by then. A disk without room is no such error
 * (rocksdb/room.h): writes wait until it has some. */
#ifndef GRAMME_ROCKSDB_ROCKSDB_LEAF_H
#define GRAMME_ROCKSDB_ROCKSDB_LEAF_H

#include "base/load/disk_space.h"
#include "store/leaf.h"

struct rocksdb_leaf;

struct rocksdb_leaf_options {
    size_t write_buffer_bytes; /* two volumes of the journal; up to five are in memory before they are in tables */
    uint32_t held_segments;    /* how many more may stay in memory while tables are being ingested */
    size_t wal_memory_bytes;   /* for segments that wait for their flush, unless there is only one; 0: any */
    size_t read_memory_bytes;  /* for large results of gets and scans; further ones wait. 0: any */
    uint32_t reader_threads;   /* for reads of single records; scans have as many of their own */
    uint32_t sync_interval_ms; /* durability `interval` */
    bool writes_inline;        /* submit() may answer DONE, and then has waited for the operating system */
    bool
        defers_compactions; /* until rocksdb_leaf_resume_compactions(), or until new writes have filled a WAL segment */
    /* For a copy that must stay as it is: nothing is written or mended, no lock is taken, submit() must not be called.
     * What is damaged of its logs is passed over. */
    bool is_read_only;
    uint64_t scrub_period_ms;  /* 0: no file scrub, and no spares (rocksdb/scrub/scrub.h) */
    const char *constant_file; /* NULL, or a small file for the scrub to protect too, relative to the folder */
};

/* 64 MiB, 16, 2, 1000 ms, no. */
struct rocksdb_leaf_options rocksdb_leaf_defaults(void);

enum rocksdb_leaf_recovery {
    ROCKSDB_LEAF_WHOLE,     /* the logs were read to their ends */
    ROCKSDB_LEAF_TORN_TAIL, /* the last batch wasn't whole, and so never acknowledged as synced: dropped */
    ROCKSDB_LEAF_REPAIRED,  /* damage was found, and no record is lost */
    ROCKSDB_LEAF_MENDED,    /* acknowledged writes are gone, and the store knows that it lacks something */
};

enum { ROCKSDB_LEAF_TEXT_BYTES = 512, ROCKSDB_LEAF_PATH_BYTES = 2048 };

/* Opens or creates the folder `path` (its parent must exist). NULL, with a sentence in `ret_text`, when it can't: in
 * use, no permission, damaged. */
struct rocksdb_leaf *rocksdb_leaf_open(const char *path, const struct rocksdb_leaf_options *options,
                                       char ret_text[ROCKSDB_LEAF_TEXT_BYTES]);
/* Its ports must be closed. Drains, syncs, flushes. False when something failed, now or earlier. */
bool rocksdb_leaf_close(struct rocksdb_leaf *leaf);

enum rocksdb_leaf_recovery rocksdb_leaf_recovery(const struct rocksdb_leaf *leaf);
/* MENDED: a line for each thing that was lost. */
struct view rocksdb_leaf_report(const struct rocksdb_leaf *leaf);
/* Damage to its files was found since: once it is closed and opened again, it is mended (rocksdb/damage.h). */
bool rocksdb_leaf_is_damaged(const struct rocksdb_leaf *leaf);
/* The disk has space again, but RocksDB refuses writes until it is closed and reopened (rocksdb/room.h). */
bool rocksdb_leaf_is_halted(const struct rocksdb_leaf *leaf);

/* `wake` is called from other threads when take() has something again after it had nothing; NULL: nobody sleeps.
 * Returns at once and must not call the leaf. */
struct leaf_port *rocksdb_leaf_open_port(struct rocksdb_leaf *leaf, void (*wake)(void *self), void *self);
/* Waits for what is under way on the port and drops its completions. No wake() follows. */
void rocksdb_leaf_close_port(struct leaf_port *port);

/* A copy of the database in a new folder, of hard links where it can be; what was completed before is in it. Blocking,
 * from any thread. False with a sentence. */
bool rocksdb_leaf_checkpoint(struct rocksdb_leaf *leaf, const char *path, char ret_text[ROCKSDB_LEAF_TEXT_BYTES]);

struct rocksdb_leaf_statistics {
    uint64_t batches; /* that shards submitted */
    uint64_t groups;  /* that they were written in */
    uint64_t syncs;
    uint64_t open_snapshots;
    uint64_t memory_reads; /* answered on the shard's thread */
    uint64_t disk_reads;   /* handed to a reader */
    uint64_t memtable_bytes;
    uint64_t table_reader_bytes; /* filters and indexes */
    uint64_t file_bytes;         /* of tables; logs aside */
    uint64_t objects_about;      /* records of objects in the tables: an estimate */
    bool is_stalled;             /* writes wait for compaction */
    bool is_full;                /* the disk has little or no room: values should not be written */
    bool has_failed;
};
/* From any thread. */
void rocksdb_leaf_statistics(struct rocksdb_leaf *leaf, struct rocksdb_leaf_statistics *ret_statistics);
/* How long an fsync takes at least: the quickest of the last few, or as long as the one under way has taken already.
 * From any thread, and cheap. */
uint64_t rocksdb_leaf_sync_delay_ns(const struct rocksdb_leaf *leaf);
/* Reading came to `reached` and failed behind it: where it can go on; false: nowhere. Blocking, for tools. */
bool rocksdb_leaf_pass_damage(struct rocksdb_leaf *leaf, enum leaf_family family, struct view reached,
                              struct buffer *ret_next);

/* RocksDB silently ignores a MANIFEST's last record if it is cut short. In a checkpoint that can only be damage. */
bool rocksdb_leaf_manifest_is_whole(const struct rocksdb_leaf *leaf);

/* Looks how much room the disk has. Every so often, from any thread that may wait for a disk. */
void rocksdb_leaf_look_for_room(struct rocksdb_leaf *leaf, bool memory_is_short);
/* The result of the latest look. From any thread. */
struct disk_space rocksdb_leaf_space(struct rocksdb_leaf *leaf);
/* Merging tables may have failed, which no write notices: then the leaf has failed. Likewise. */
void rocksdb_leaf_look_for_errors(struct rocksdb_leaf *leaf);
/* Has the garbage estimated, and collected if that pays. The thread that will close the leaf calls this every second.
 */
void rocksdb_leaf_reclaim_space(struct rocksdb_leaf *leaf);
/* Does nothing unless compactions are deferred. From any thread that may wait for a disk. */
void rocksdb_leaf_resume_compactions(struct rocksdb_leaf *leaf);
bool rocksdb_leaf_is_full(const struct rocksdb_leaf *leaf);
/* Durably marks the database as having DATA_FORMAT_LATEST, so that older programs refuse to open it. Call it before
 * storing anything that they could misread, and before other threads use the leaf. */
bool rocksdb_leaf_mark_format(struct rocksdb_leaf *leaf, char ret_text[ROCKSDB_LEAF_TEXT_BYTES]);
bool rocksdb_leaf_is_marked(const struct rocksdb_leaf *leaf);
bool rocksdb_leaf_has_failed(const struct rocksdb_leaf *leaf);
/* The leaf is to be closed: writes that wait for room fail. */
void rocksdb_leaf_give_up(struct rocksdb_leaf *leaf);

/* The sentence of the error that made the leaf fail; empty when it hasn't. */
void rocksdb_leaf_failure(struct rocksdb_leaf *leaf, char ret_text[ROCKSDB_LEAF_TEXT_BYTES]);

/* The WAL segments that were made for one large batch, and are not flushed yet. From any thread, and cheap. */
size_t rocksdb_leaf_oversized_bytes(const struct rocksdb_leaf *leaf);

#endif
