/* Unchanging views of a running store, which clients read with GRAMME.SNAPSHOT (store/snapshot_page.h).
 *
 * A snapshot writes no files, but keeps compaction from deleting the tables that it reads. It therefore ends when it
 * has been idle for five minutes, when a new one needs its place, or when clients need its space (pinned_files.h). */
#ifndef GRAMME_ROCKSDB_BACKUP_SNAPSHOTS_H
#define GRAMME_ROCKSDB_BACKUP_SNAPSHOTS_H

#include "rocksdb/rocksdb_leaf.h"
#include "store/snapshot_page.h"

#include <pthread.h>

enum { SNAPSHOTS_MAX = 4 };

struct snapshots {
    pthread_mutex_t mutex;
    struct store_snapshot *open[SNAPSHOTS_MAX];
    _Atomic uint32_t open_count;           /* for threads that must not wait for the mutex */
    uint64_t cancelled_ids[SNAPSHOTS_MAX]; /* of the last ones that have yielded their space */
};

void snapshots_init(struct snapshots *snapshots);
void snapshots_release(struct snapshots *snapshots);
/* These two do not wait for a request that is being served. */
void snapshots_yield(struct rocksdb_leaf *leaf);
void snapshots_close_idle(struct snapshots *snapshots);

/* Blocks, and may be called from any thread. A snapshot contains every batch that had completed when it was opened. */
bool snapshots_serve(struct rocksdb_leaf *leaf, const struct snapshot_request *request, struct buffer *reply,
                     char ret_error[ROCKSDB_LEAF_TEXT_BYTES]);

#endif
