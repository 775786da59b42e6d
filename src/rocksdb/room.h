/* Whether the disk has room. A store that runs into its end can't even delete: so writes of values are refused above
 * (see node_leaf_state()) while there is still enough for what lies in memory and has to go into tables, and for some
 * work.
 *
 *      room ----- less than that is left: tables are written, which frees the logs -----> FULL
 *        ^                                                                                  |
 *        +------------------------------- some more than that --------------------------- +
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

/* Whether the errno says that the disk or the quota is full. */
bool room_is_exhausted(int number);
/* Whether an error about a file in `folder` says the same of a write, and not of a sync. */
bool room_is_lacking(const char *folder, const char *error);
/* Whether a file of that size can be written now. Unlike statvfs(), this takes quotas into account. */
bool room_is_available(const char *folder, uint64_t bytes);
/* A moment, before what has to wait is tried again. */
void room_pause(void);

#endif
