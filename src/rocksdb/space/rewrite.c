#include "rocksdb/space/rewrite.h"

#include "base/codec.h"
#include "rocksdb/cursor.h"
#include "rocksdb/flush.h"
#include "rocksdb/room.h"
#include "rocksdb/space/file_keys.h"
#include "rocksdb/space/slices.h"

enum {
    YOUNG_TABLES_MAX = 16, /* each batch adds a table to level 0, where the flushes of the WAL need room */
    RECORD_OVERHEAD_BYTES = 32,
    BATCH_MS_MAX = 1000, /* flushes wait for a batch, which fills slowly if most records are garbage */
};

/* A mutex is not fair, so a rewrite lets a flush that is under way finish first. */
static void begin_batch(struct rewrite *rewrite) {
    struct rocksdb_leaf *leaf = rewrite->leaf;
    while (rocksdb_leaf_young_tables(leaf) >= YOUNG_TABLES_MAX && !room_pauses_compactions(leaf) &&
           !rocksdb_leaf_stops_reclaiming(leaf)) {
        room_pause();
    }
    pthread_mutex_lock(&leaf->flush_mutex);
    pthread_mutex_lock(&leaf->memtable_mutex);
    pthread_mutex_unlock(&leaf->flush_mutex);
    rewrite->is_locked = true;
    rewrite->batch_bytes = 0;
    rewrite->batch_deadline = instant_after_ms(instant_now(), BATCH_MS_MAX);
    rewrite->room_bytes = room_for_tables(leaf);
}

/* Takes the error, which may be NULL. */
static void end_batch(struct rewrite *rewrite, char *error) {
    error = flush_and_unlock_memtable(rewrite->leaf, rewrite->family, error);
    rewrite->is_locked = false;
    rewrite->has_failed = rewrite->has_failed || error != NULL;
    room_take_error(rewrite->leaf, error);
}

static bool goes_on(struct rewrite *rewrite) {
    rewrite->has_failed = rewrite->has_failed || rocksdb_leaf_stops_reclaiming(rewrite->leaf);
    return !rewrite->has_failed;
}

void rewrite_key(struct rewrite *rewrite, struct view key) {
    struct rocksdb_leaf *leaf = rewrite->leaf;
    rocksdb_column_family_handle_t *family = leaf->families[rewrite->family];
    rocksdb_pinnableslice_t *pinned = NULL;
    char *error = NULL;
    size_t size = 0;
    const uint32_t slice = slices_find(rewrite->slice_ends, key);
    if (rewrite->is_locked && slice != rewrite->slice) {
        end_batch(rewrite, NULL);
    }
    rewrite->slice = slice;
    if (!rewrite->is_locked) {
        begin_batch(rewrite);
    }
    const enum leaf_status status = rocksdb_leaf_get(leaf, rewrite->family, key, &pinned);
    const char *value = status == LEAF_DONE ? rocksdb_pinnableslice_value(pinned, &size) : NULL;
    rewrite->batch_bytes += RECORD_OVERHEAD_BYTES + key.size + size;
    rewrite->written_bytes += RECORD_OVERHEAD_BYTES + key.size + size;
    const bool may_write = goes_on(rewrite) && rewrite->batch_bytes <= rewrite->room_bytes;
    if (may_write && status == LEAF_DONE) {
        rocksdb_put_cf(leaf->database, leaf->write_unlogged, family, text_of(key), key.size, value, size, &error);
    } else if (may_write && status == LEAF_ABSENT) {
        rocksdb_delete_cf(leaf->database, leaf->write_unlogged, family, text_of(key), key.size, &error);
    } else {
        rewrite->has_failed = true;
    }
    if (pinned != NULL) {
        rocksdb_pinnableslice_destroy(pinned);
    }
    if (error != NULL || rewrite->batch_bytes >= leaf->journal.options.volume_bytes) {
        end_batch(rewrite, error);
    }
}

/* While the WAL cannot be flushed, its deletions must be able to free space from where they are. */
static bool is_deleted_in_stuck_log(struct rewrite *rewrite, struct view key) {
    struct journal *journal = &rewrite->leaf->journal;
    struct journal_reader reader = {.epoch = 0};
    struct patch_scratch scratch = {0};
    struct leaf_entry entry;
    if (!atomic_load(&rewrite->leaf->flush_lacks_room)) {
        return false;
    }
    journal_reader_join(journal, &reader);
    journal_look(journal, &reader);
    const bool is_deleted = journal_find(journal, rewrite->family, key, &scratch, &entry) && entry.is_delete;
    journal_reader_leave(journal, &reader);
    patch_scratch_release(&scratch);
    return is_deleted;
}

static void rewrite_if_held(struct rewrite *rewrite, struct file_id id, struct view key) {
    if (store_file_may_hold(rewrite->leaf, rewrite->family, id, key)) {
        rewrite_key(rewrite, key);
    }
    if (rewrite->is_locked && instant_now().ns >= rewrite->batch_deadline.ns) {
        end_batch(rewrite, NULL);
    }
}

/* If damage hides a key, its record merely stays where it is: RocksDB keeps a blob file while a table refers to it. */
void rewrite_blob_file(struct rewrite *rewrite, struct file_id id) {
    struct buffer keys = {0};
    (void)store_file_read_keys(rewrite->leaf, id, FILE_KEYS_ALL, &keys);
    for (struct reader reader = reader_of(buffer_view(&keys)); reader_left(&reader) > 0 && goes_on(rewrite);) {
        rewrite_if_held(rewrite, id, read_sized(&reader));
    }
    buffer_release(&keys);
}

/* The caller will delete the table, so its keys come from a cursor, which verifies checksums, and
 * whatever replaces the skipped records must be durable. */
void rewrite_table(struct rewrite *rewrite, const struct store_file *table) {
    struct rocksdb_leaf *leaf = rewrite->leaf;
    struct buffer end = {0};
    struct cursor cursor;
    buffer_set(&end, buffer_view(&table->last_key));
    buffer_append_byte(&end, 0);
    cursor_init(&cursor, leaf->database, leaf->families[rewrite->family], buffer_view(&table->first_key),
                buffer_view(&end));
    for (; cursor.has_record && goes_on(rewrite); cursor_next(&cursor)) {
        if (!is_deleted_in_stuck_log(rewrite, cursor.key)) {
            rewrite_if_held(rewrite, table->id, cursor.key);
        }
    }
    rewrite->has_failed = rewrite->has_failed || cursor.error != NULL || !rocksdb_leaf_sync(leaf);
    cursor_release(&cursor);
    buffer_release(&end);
    /* A record may have been skipped for a change that is still in RocksDB's memtable. A batch waits for its flush. */
    if (!rewrite->is_locked) {
        begin_batch(rewrite);
    }
}

bool rewrite_finish(struct rewrite *rewrite) {
    if (rewrite->is_locked) {
        end_batch(rewrite, NULL);
    }
    return goes_on(rewrite);
}
