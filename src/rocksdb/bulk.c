/* The thread for ingestions and range deletions (store/bulk.h). Both change the tables directly. A WAL entry counts as
 * newer than any table, also after a crash, so neither may touch a key that the WAL has. */
#include "rocksdb/flush.h"
#include "rocksdb/room.h"
#include "base/list.h"

#include <stdio.h>
#include <unistd.h>

/* Each change can add a table to level 0. This leaves room there for the flushes of the WAL. */
enum { YOUNG_TABLES_MAX = 16 };

/* Fewer bytes are not worth a file, and go to the WAL. */
enum { TABLE_BYTES_MIN = 32 * 1024 };

/* Writes to its range wait for a table, so its pauses for other threads add up to no more than this. */
enum { TABLE_REST_MS = 20 };

/* A flush of the WAL scatters clients' writes over the ranges that are still to be copied. Every later table would then
 * be ingested above those writes, and be rewritten on its way down. So flushes wait this long for the next table. */
enum { FLUSH_HOLD_MS = 10000 };

/* Range deletions that follow each other within this time share a table, because a few tables start a compaction. */
enum { DROP_GATHER_MS = 300 };

static struct rocksdb_work *work_of(struct work_item *item) {
    return CONTAINER_OF(item, struct rocksdb_work, item);
}

/* A drop may use the reserve of a full disk. */
bool rocksdb_leaf_accepts_bulk(struct rocksdb_leaf *leaf, enum leaf_bulk_kind kind) {
    return !atomic_load(&leaf->must_reopen) && !atomic_load(&leaf->flush_lacks_room) &&
           (kind == LEAF_BULK_DROP || rocksdb_leaf_young_tables(leaf) < YOUNG_TABLES_MAX);
}

static void leave_out_entry(void *records, const struct leaf_entry *entry) {
    leaf_batch_delete(records, LEAF_OBJECTS, entry->key);
}

/* A scan alone would miss the deletions in the WAL. */
static bool leave_out_own_keys(struct rocksdb_leaf *leaf, struct leaf_bulk *bulk) {
    const struct view from = view_of(bulk->ranges[0].from, LEAF_PLACE_BYTES);
    const struct view to = view_of(bulk->ranges[0].to, LEAF_PLACE_BYTES);
    struct journal_reader reader = {.epoch = 0};
    journal_reader_join(&leaf->journal, &reader);
    journal_look(&leaf->journal, &reader);
    for (const struct journal_volume *volume = journal_newest(&leaf->journal); volume != NULL;
         volume = journal_older(volume)) {
        generation_each(&volume->generation, LEAF_OBJECTS, from, to, leave_out_entry, &bulk->records);
    }
    journal_reader_leave(&leaf->journal, &reader);
    return rocksdb_leaf_scan(leaf, LEAF_OBJECTS, from, to, leaf_batch_visit_delete, &bulk->records) == LEAF_DONE;
}

/* Takes the error. If RocksDB has stopped for lack of space, only the next start will show whether the change is there.
 * The range stays locked until then (room.h). */
static bool succeeded(struct rocksdb_leaf *leaf, char *error) {
    const bool has_error = error != NULL;
    room_take_error(leaf, error);
    while (has_error && atomic_load(&leaf->must_reopen) && !atomic_load(&leaf->gives_up) &&
           !atomic_load(&leaf->failed)) {
        room_pause();
    }
    return !has_error;
}

/* The table has the options of the last level, where RocksDB puts it if it overlaps no other. */
static char *ingest_table(struct rocksdb_leaf *leaf, const struct leaf_batch *records) {
    rocksdb_envoptions_t *environment = rocksdb_envoptions_create();
    rocksdb_sstfilewriter_t *writer = rocksdb_sstfilewriter_create(environment, leaf->family_options[LEAF_OBJECTS]);
    char path[ROCKSDB_LEAF_PATH_BYTES + sizeof("/ingested")];
    struct leaf_entry entry;
    struct pace pace = {.leisure_ns = TABLE_REST_MS * NS_PER_MS};
    char *error = NULL;
    (void)snprintf(path, sizeof(path), "%s/ingested", leaf->path);
    (void)unlink(path); /* after a crash it may be another name of a table that is in use */
    rocksdb_sstfilewriter_open(writer, path, &error);
    for (size_t position = 0; error == NULL && leaf_batch_next(records, &position, &entry);) {
        rocksdb_sstfilewriter_put(writer, text_of(entry.key), entry.key.size, text_of(entry.value), entry.value.size,
                                  &error);
        pace_step(&pace);
    }
    if (error == NULL) {
        rocksdb_sstfilewriter_finish(writer, &error);
    }
    rocksdb_sstfilewriter_destroy(writer);
    rocksdb_envoptions_destroy(environment);
    error = error == NULL ? flush_ingest_file(leaf, LEAF_OBJECTS, path) : error;
    (void)unlink(path);
    return error;
}

/* Only a flush of RocksDB's memtable can put large values into files of their own. */
static char *ingest_with_large_values(struct rocksdb_leaf *leaf, const struct leaf_batch *records) {
    rocksdb_writebatch_t *batch = rocksdb_writebatch_create();
    struct leaf_entry entry;
    for (size_t position = 0; leaf_batch_next(records, &position, &entry);) {
        rocksdb_writebatch_put_cf(batch, leaf->families[LEAF_OBJECTS], text_of(entry.key), entry.key.size,
                                  text_of(entry.value), entry.value.size);
    }
    char *error = flush_write_batch(leaf, LEAF_OBJECTS, batch);
    rocksdb_writebatch_destroy(batch);
    return error;
}

static bool sync_log(struct rocksdb_leaf *leaf) {
    return rocksdb_leaf_sync(leaf) && !atomic_load(&leaf->failed);
}

static bool ingest(struct rocksdb_leaf *leaf, struct leaf_bulk *bulk) {
    struct leaf_batch *records = &bulk->records;
    struct leaf_entry entry;
    bool has_large = false;
    if (bulk->range_count > 0 && !leave_out_own_keys(leaf, bulk)) {
        return false;
    }
    leaf_batch_keep_unique(records);
    if (records->count == 0 || (buffer_size(&records->entries) < TABLE_BYTES_MIN &&
                                rocksdb_leaf_write_inline(leaf, records, DURABILITY_INTERVAL))) {
        return sync_log(leaf);
    }
    for (size_t position = 0; !has_large && leaf_batch_next(records, &position, &entry);) {
        has_large = entry.value.size >= LARGE_VALUE_BYTES;
    }
    journal_hold_flushes(&leaf->journal, instant_after_ms(instant_now(), FLUSH_HOLD_MS));
    return sync_log(leaf) &&
           succeeded(leaf, has_large ? ingest_with_large_values(leaf, records) : ingest_table(leaf, records));
}

static void note_dropped(struct rocksdb_leaf *leaf, const struct leaf_bulk *bulk) {
    for (const struct leaf_range *range = bulk->ranges; range < bulk->ranges + bulk->range_count; range++) {
        garbage_note_dropped(&leaf->garbage, view_of(range->from, LEAF_PLACE_BYTES),
                             view_of(range->to, LEAF_PLACE_BYTES));
    }
}

/* Draining the WAL leaves none of the ranges' keys in it. */
static bool drop(struct rocksdb_leaf *leaf, const struct work_list *drops) {
    if (!journal_drain(&leaf->journal) || !sync_log(leaf)) {
        return false;
    }
    rocksdb_writebatch_t *batch = rocksdb_writebatch_create();
    for (struct work_item *item = drops->first; item != NULL; item = item->next) {
        const struct leaf_bulk *bulk = work_of(item)->bulk;
        for (const struct leaf_range *range = bulk->ranges; range < bulk->ranges + bulk->range_count; range++) {
            rocksdb_writebatch_delete_range_cf(batch, leaf->families[LEAF_OBJECTS], (const char *)range->from,
                                               LEAF_PLACE_BYTES, (const char *)range->to, LEAF_PLACE_BYTES);
        }
    }
    char *error = flush_write_batch(leaf, LEAF_OBJECTS, batch);
    rocksdb_writebatch_destroy(batch);
    for (struct work_item *item = drops->first; item != NULL; item = item->next) {
        note_dropped(leaf, work_of(item)->bulk);
    }
    return succeeded(leaf, error);
}

void *rocksdb_bulk_main(void *self) {
    struct rocksdb_leaf *leaf = self;
    struct work_list drops = {0};
    struct instant drops_due = {0};
    for (struct work_list next; work_queue_take(&leaf->bulks, drops_due, 1, &next) || drops.first != NULL;) {
        rocksdb_leaf_resume_compactions(leaf);
        if (next.first == NULL) {
            rocksdb_complete_all(&drops, !drop(leaf, &drops));
            drops_due = (struct instant){0};
        } else if (work_of(next.first)->bulk->kind == LEAF_BULK_DROP) {
            work_list_push(&drops, work_list_take(&next));
            drops_due = instant_after_ms(instant_now(), DROP_GATHER_MS);
        } else {
            rocksdb_complete_all(&next, !ingest(leaf, work_of(next.first)->bulk));
        }
    }
    return NULL;
}
