/* A copy of this node's store in a new folder, made while it serves, by a thread of libuv's pool.
 *
 *      FOLDER.partial-RUN/db            a checkpoint of RocksDB: hard links where it is the same file system
 *      FOLDER.partial-RUN/gramme.backup the manifest: lines of name and value, that of the format first
 *      all fsynced, then renamed to FOLDER, which must not be there: a backup that was cut short has another name
 *
 * It has all that was in the WAL when it began. */
#ifndef GRAMME_SERVER_STORAGE_BACKUP_H
#define GRAMME_SERVER_STORAGE_BACKUP_H

#include "server/storage/backup_format.h"
#include "server/loop/loop.h"

#define BACKUP_MANIFEST "gramme.backup"

/* As driver->backup (front/front.h): NULL, and its result follows; or why not. One at a time.
 * The argument is an absolute path, the decimal id of a checkpoint to stage, or such an id, one digit with the
 * manifest's marks, and the path to move that checkpoint to (rocksdb/backup/staged_checkpoint.h). */
const char *backup_begin(struct loop *loop, struct view argument, uint64_t token);
/* Serves GRAMME.SNAPSHOT (rocksdb/backup/snapshots.h) in the same way. OPEN is answered with the manifest. */
const char *backup_serve(struct loop *loop, struct view argument, uint64_t token);

#endif
