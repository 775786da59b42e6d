#include "rocksdb/backup/snapshots.h"

#include "base/heap.h"
#include "base/numbers.h"
#include "rocksdb/backup/pinned_files.h"
#include "rocksdb/cursor.h"
#include "rocksdb/internal.h"

#include <stdio.h>

enum { IDLE_MS_MAX = 5 * 60 * 1000 };

struct store_snapshot {
    uint64_t id;
    struct instant used;
    struct cursor cursors[LEAF_FAMILY_COUNT];
    struct buffer page; /* what the client has not fetched yet */
    struct compressor compressor;
};

static void close_snapshot(struct store_snapshot **place) {
    struct store_snapshot *snapshot = *place;
    if (snapshot == NULL) {
        return;
    }
    for (size_t i = 0; i < LEAF_FAMILY_COUNT; i++) {
        cursor_release(&snapshot->cursors[i]);
    }
    buffer_release(&snapshot->page);
    compressor_release(&snapshot->compressor);
    heap_give(snapshot);
    *place = NULL;
}

static void unlock(struct snapshots *snapshots) {
    uint32_t count = 0;
    for (size_t i = 0; i < SNAPSHOTS_MAX; i++) {
        count += snapshots->open[i] != NULL ? 1 : 0;
    }
    atomic_store(&snapshots->open_count, count);
    pthread_mutex_unlock(&snapshots->mutex);
}

void snapshots_init(struct snapshots *snapshots) {
    *snapshots = (struct snapshots){.mutex = PTHREAD_MUTEX_INITIALIZER};
}

void snapshots_release(struct snapshots *snapshots) {
    for (size_t i = 0; i < SNAPSHOTS_MAX; i++) {
        close_snapshot(&snapshots->open[i]);
    }
    pthread_mutex_destroy(&snapshots->mutex);
}

void snapshots_close_idle(struct snapshots *snapshots) {
    if (pthread_mutex_trylock(&snapshots->mutex) != 0) {
        return;
    }
    for (size_t i = 0; i < SNAPSHOTS_MAX; i++) {
        const struct store_snapshot *snapshot = snapshots->open[i];
        if (snapshot != NULL && instant_after_ms(snapshot->used, IDLE_MS_MAX).ns < instant_now().ns) {
            close_snapshot(&snapshots->open[i]);
        }
    }
    unlock(snapshots);
}

static uint64_t replaced_bytes(struct rocksdb_leaf *leaf) {
    const uint64_t all =
        rocksdb_leaf_sum(leaf, "rocksdb.total-sst-files-size") + rocksdb_leaf_sum(leaf, "rocksdb.total-blob-file-size");
    const uint64_t live =
        rocksdb_leaf_sum(leaf, "rocksdb.live-sst-files-size") + rocksdb_leaf_sum(leaf, "rocksdb.live-blob-file-size");
    return all - min_u64(all, live);
}

static void cancel_for_space(struct rocksdb_leaf *leaf) {
    struct snapshots *snapshots = &leaf->snapshots;
    for (size_t i = 0; i < SNAPSHOTS_MAX; i++) {
        if (snapshots->open[i] != NULL && pinned_files_must_yield(leaf, replaced_bytes)) {
            snapshots->cancelled_ids[i] = snapshots->open[i]->id;
            close_snapshot(&snapshots->open[i]);
        }
    }
}

void snapshots_yield(struct rocksdb_leaf *leaf) {
    if (pthread_mutex_trylock(&leaf->snapshots.mutex) == 0) {
        cancel_for_space(leaf);
        unlock(&leaf->snapshots);
    }
}

static const char *why_closed(const struct snapshots *snapshots, uint64_t id) {
    for (size_t i = 0; i < SNAPSHOTS_MAX; i++) {
        if (id != 0 && snapshots->cancelled_ids[i] == id) {
            return BACKUP_CANCELLED_ERROR;
        }
    }
    return "it has been closed after five idle minutes, or because four other backups are running";
}

/* The place of the snapshot with that id, or else an empty place, or else that of the least recently used one. */
static struct store_snapshot **find_place(struct snapshots *snapshots, uint64_t id) {
    struct store_snapshot **place = &snapshots->open[0];
    for (size_t i = 0; i < SNAPSHOTS_MAX; i++) {
        const struct store_snapshot *snapshot = snapshots->open[i];
        if (snapshot != NULL && snapshot->id == id) {
            return &snapshots->open[i];
        }
        if (*place != NULL && (snapshot == NULL || snapshot->used.ns < (*place)->used.ns)) {
            place = &snapshots->open[i];
        }
    }
    return place;
}

/* The WAL goes into tables only under the flush mutex, so the three cursors see the same batches. */
static struct store_snapshot *open_snapshot(struct rocksdb_leaf *leaf, uint64_t id) {
    struct store_snapshot *snapshot = heap_take_zeroed(sizeof(*snapshot));
    pthread_mutex_lock(&leaf->flush_mutex);
    for (size_t i = 0; i < LEAF_FAMILY_COUNT; i++) {
        cursor_init(&snapshot->cursors[i], leaf->database, leaf->families[i], AFTER_ALL_KEYS, AFTER_ALL_KEYS);
    }
    pthread_mutex_unlock(&leaf->flush_mutex);
    snapshot->id = id;
    snapshot->used = instant_now();
    return snapshot;
}

/* Returns an error, or NULL. */
static const char *read_page(struct rocksdb_leaf *leaf, struct store_snapshot *snapshot,
                             const struct snapshot_request *request) {
    struct cursor *cursor = &snapshot->cursors[request->family];
    struct page_writer writer = {.page = &snapshot->page};
    page_writer_begin(&writer, request->ranges);
    for (cursor_seek(cursor, request->from); cursor->has_record; cursor_next(cursor)) {
        if (!page_writer_add(&writer, cursor->key, cursor->value)) {
            return NULL;
        }
    }
    if (cursor->error != NULL) {
        rocksdb_leaf_note_compaction(leaf, cursor->error);
        return cursor->error;
    }
    page_writer_end(&writer);
    return NULL;
}

static const char *serve(struct rocksdb_leaf *leaf, const struct snapshot_request *request, struct buffer *reply) {
    struct store_snapshot **place = find_place(&leaf->snapshots, request->id);
    struct store_snapshot *snapshot = *place;
    if (request->verb == SNAPSHOT_OPEN) {
        close_snapshot(place);
        *place = open_snapshot(leaf, request->id);
        return NULL;
    }
    if (snapshot == NULL || snapshot->id != request->id) {
        return why_closed(&leaf->snapshots, request->id);
    }
    if (request->verb == SNAPSHOT_CLOSE) {
        close_snapshot(place);
        return NULL;
    }
    const char *error = request->verb == SNAPSHOT_READ ? read_page(leaf, snapshot, request) : NULL;
    snapshot_piece_encode(reply, &snapshot->page, &snapshot->compressor);
    buffer_shrink(&snapshot->page, 2 * (size_t)COMPRESS_BYTES_MOST);
    snapshot->used = instant_now();
    return error;
}

bool snapshots_serve(struct rocksdb_leaf *leaf, const struct snapshot_request *request, struct buffer *reply,
                     char ret_error[ROCKSDB_LEAF_TEXT_BYTES]) {
    if (request->verb == SNAPSHOT_OPEN && !rocksdb_leaf_drain(leaf, ret_error)) {
        return false;
    }
    pthread_mutex_lock(&leaf->snapshots.mutex);
    cancel_for_space(leaf);
    const char *error = serve(leaf, request, reply);
    (void)snprintf(ret_error, ROCKSDB_LEAF_TEXT_BYTES, "%s", error != NULL ? error : "");
    unlock(&leaf->snapshots);
    return error == NULL;
}
