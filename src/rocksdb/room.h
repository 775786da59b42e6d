/* How much space the disk has, and how much of it the engine needs (base/load/disk_space.h).
 *
 * The engine's reserve covers a flush of the WAL, the largest compaction, and the large values that a collection
 * rewrites. RocksDB's own compactions are paused while they might not fit. Collections (space/collection.h) go on,
 * because they know how much of their input is garbage.
 *
 * Others fill disks too, and compactions need some: a write may find no space all the same. Then nothing of it was
 * acknowledged, and it is tried again until there is some. What fails is a write; when a *sync* finds no space nobody
 * knows what became of the pages, and the store has failed.
 *
 * An exhausted quota counts as a full disk.
 *
 * RocksDB retries a compaction that got ENOSPC. If its flush or its MANIFEST finds no space, or any of its writes meets
 * a quota, it stops writing. After ENOSPC it resumes by itself, but version 7.8 then stays marked as stopped: a flush
 * reports success before it has ended, and an ingestion aborts the process. So nothing more is flushed once RocksDB has
 * stopped, and the node restarts itself when there is space again (rocksdb_leaf_is_halted()). RocksDB waits a second
 * after a failed job, so rocksdb_leaf_look_for_errors() sees the error before it is cleared. */
#ifndef GRAMME_ROCKSDB_ROOM_H
#define GRAMME_ROCKSDB_ROOM_H

#include "rocksdb/internal.h"

/* Tables leave this much free for the MANIFEST and for the WAL. */
enum { ROOM_MARGIN_BYTES = 32 * 1024 };

/* Makes the store's files small enough for the disk that `folder` is on, or will be created on. */
void room_fit_options(const char *folder, struct rocksdb_leaf_options *options);
/* Whether so little is free that opening the database could fail. */
bool room_is_scarce(const char *folder);
/* The bytes that new tables and blob files can take now. */
uint64_t room_for_tables(const struct rocksdb_leaf *leaf);
/* The part of the reserve that is meant for rewriting large values. */
uint64_t room_for_rewrites(const struct rocksdb_leaf *leaf);
/* Whether RocksDB's own compactions of objects are paused for lack of space. */
bool room_pauses_compactions(const struct rocksdb_leaf *leaf);
/* Pauses them for a while. RocksDB would retry at once, and keep the disk full with what it cannot finish. */
void room_note_failed_compaction(struct rocksdb_leaf *leaf);
/* Frees the error of a write, which may be NULL. The store fails unless the cause is a lack of space. */
void room_take_error(struct rocksdb_leaf *leaf, char *error);

/* Whether the errno says that the disk or the quota is full. */
bool room_is_exhausted(int number);
/* Whether an error about a file in `folder` says the same of a write, and not of a sync. */
bool room_is_lacking(const char *folder, const char *error);
/* Whether a file of that size can be written now. Unlike statvfs(), this takes quotas into account. */
bool room_is_available(const char *folder, uint64_t bytes);
/* A moment, before what has to wait is tried again. */
void room_pause(void);

#endif
