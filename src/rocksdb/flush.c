#include "rocksdb/flush.h"

#include "base/heap.h"
#include "rocksdb/metadata_copy.h"
#include "rocksdb/room.h"
#include "store/patch.h"
#include "store/seal.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

/* jemalloc's, where it is linked. */
extern int mallctl(const char *name, void *old, size_t *old_size, void *new, size_t new_size) __attribute__((weak));

enum {
    BATCH_BYTES_MOST = 4 * 1024 * 1024,
    YOUNG_TABLES_MOST = 24,
    PROBE_MS = 1000,
};

_Static_assert(SEAL_BYTES + PATCH_RECORD_BYTES_MAX < LARGE_VALUE_BYTES, "a patched record is never a large value");

/* The entries of one family. */
struct sorted_list {
    const struct generation *generation;
    const uint64_t *offsets;
    uint32_t count;
    struct pace *pace;
};

/* The list is passed from its begin to its end. */
static struct leaf_entry next_entry(const struct sorted_list *list, uint32_t index) {
    pace_step(list->pace);
    if (index + GENERATION_AHEAD < list->count) {
        generation_fetch(list->generation, list->offsets[index + GENERATION_AHEAD]);
    }
    return generation_entry(list->generation, list->offsets[index]);
}

static char *no_space(void) {
    return strdup(strerrordesc_np(ENOSPC));
}

/* Takes the result of a call that writes to the database. No success counts once RocksDB has stopped (room.h). */
static char *note_database_error(struct rocksdb_leaf *leaf, char *error) {
    if (error != NULL) {
        atomic_store(&leaf->must_reopen, true);
    }
    return error == NULL && atomic_load(&leaf->must_reopen) ? no_space() : error;
}

/* ---- large values ---- */

/* Running out of space inside RocksDB costs a restart, so a disk that is nearly full is tested first. */
static bool large_values_fit(struct rocksdb_leaf *leaf, const struct sorted_list *list) {
    if (!rocksdb_leaf_is_full(leaf)) {
        return true;
    }
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < list->count; i++) {
        const size_t size = generation_entry(list->generation, list->offsets[i]).value.size;
        bytes += size >= LARGE_VALUE_BYTES ? size : 0;
    }
    return bytes == 0 || room_is_available(leaf->path, bytes + BATCH_BYTES_MOST);
}

static char *write_batch(struct rocksdb_leaf *leaf, rocksdb_writebatch_t *batch) {
    char *error = NULL;
    rocksdb_write(leaf->database, leaf->write_unlogged, batch, &error);
    rocksdb_writebatch_clear(batch);
    return error;
}

/* Writes the last batch unless there is an error already, flushes the memtable and unlocks it. */
static char *finish_memtable(struct rocksdb_leaf *leaf, enum leaf_family family, rocksdb_writebatch_t *batch,
                             char *error) {
    error = note_database_error(leaf, error == NULL ? write_batch(leaf, batch) : error);
    error =
        note_database_error(leaf, error == NULL ? rocksdb_leaf_flush_memtable(leaf, leaf->families[family]) : error);
    pthread_mutex_unlock(&leaf->memtable_mutex);
    return error;
}

char *flush_write_batch(struct rocksdb_leaf *leaf, enum leaf_family family, rocksdb_writebatch_t *batch) {
    pthread_mutex_lock(&leaf->memtable_mutex);
    return finish_memtable(leaf, family, batch, note_database_error(leaf, NULL));
}

/* The journal is their log until RocksDB's memory is in files, which this waits for. */
static char *flush_large(struct rocksdb_leaf *leaf, enum leaf_family family, const struct sorted_list *list) {
    if (atomic_load(&leaf->must_reopen) || !large_values_fit(leaf, list)) {
        return no_space();
    }
    rocksdb_writebatch_t *batch = rocksdb_writebatch_create();
    char *error = NULL;
    size_t bytes = 0;
    bool has_any = false;
    for (uint32_t i = 0; error == NULL && i < list->count; i++) {
        struct leaf_entry entry = next_entry(list, i);
        if (entry.value.size < LARGE_VALUE_BYTES) {
            continue;
        }
        rocksdb_writebatch_put_cf(batch, leaf->families[family], text_of(entry.key), entry.key.size,
                                  text_of(entry.value), entry.value.size);
        if (!has_any) {
            pthread_mutex_lock(&leaf->memtable_mutex);
        }
        has_any = true;
        bytes += entry.value.size;
        if (bytes >= BATCH_BYTES_MOST) {
            error = write_batch(leaf, batch);
            bytes = 0;
        }
    }
    error = has_any ? finish_memtable(leaf, family, batch, error) : NULL;
    rocksdb_writebatch_destroy(batch);
    return error;
}

/* ---- the rest ---- */

static char *write_table(struct rocksdb_leaf *leaf, const char *path, const struct sorted_list *list,
                         bool *ret_has_any) {
    rocksdb_envoptions_t *environment = rocksdb_envoptions_create();
    rocksdb_sstfilewriter_t *writer = rocksdb_sstfilewriter_create(environment, leaf->table_options);
    struct patch_scratch scratch = {0};
    char *error = NULL;
    *ret_has_any = false;
    rocksdb_sstfilewriter_open(writer, path, &error);
    for (uint32_t i = 0; error == NULL && i < list->count; i++) {
        struct leaf_entry entry = next_entry(list, i);
        if (entry.is_delete) {
            rocksdb_sstfilewriter_delete(writer, text_of(entry.key), entry.key.size, &error);
            *ret_has_any = true;
        } else if (entry.value.size < LARGE_VALUE_BYTES) {
            const struct view value = patch_chain_value(list->generation, &entry, &scratch);
            rocksdb_sstfilewriter_put(writer, text_of(entry.key), entry.key.size, text_of(value), value.size, &error);
            *ret_has_any = true;
        }
    }
    if (error == NULL && *ret_has_any) {
        rocksdb_sstfilewriter_finish(writer, &error);
    }
    patch_scratch_release(&scratch);
    rocksdb_sstfilewriter_destroy(writer);
    rocksdb_envoptions_destroy(environment);
    return error;
}

/* RocksDB's table writer drops what it has written from the page cache, and its C API cannot turn that off. A
 * compaction will soon read the table anyway. The kernel shortens a request for more than the device's read-ahead. */
static void read_back(const char *path) {
    enum { PIECE_BYTES = 128 * 1024 };
    int file = open(path, O_RDONLY | O_CLOEXEC);
    if (file < 0) {
        return;
    }
    for (off_t at = 0, size = lseek(file, 0, SEEK_END); at < size; at += PIECE_BYTES) {
        (void)posix_fadvise(file, at, PIECE_BYTES, POSIX_FADV_WILLNEED);
    }
    close(file);
}

char *flush_ingest_file(struct rocksdb_leaf *leaf, enum leaf_family family, const char *path) {
    char *error = NULL;
    const char *const files[] = {path};
    rocksdb_ingestexternalfileoptions_t *options = rocksdb_ingestexternalfileoptions_create();
    read_back(path);
    rocksdb_ingestexternalfileoptions_set_move_files(options, 1);
    pthread_mutex_lock(&leaf->memtable_mutex);
    if (!atomic_load(&leaf->must_reopen)) {
        rocksdb_ingest_external_file_cf(leaf->database, leaf->families[family], files, 1, options, &error);
    }
    error = note_database_error(leaf, error);
    pthread_mutex_unlock(&leaf->memtable_mutex);
    rocksdb_ingestexternalfileoptions_destroy(options);
    return error;
}

static char *flush_small(struct rocksdb_leaf *leaf, enum leaf_family family, const struct sorted_list *list) {
    char path[ROCKSDB_LEAF_PATH_BYTES + sizeof("/flushed.0")];
    bool has_any;
    (void)snprintf(path, sizeof(path), "%s/flushed.%d", leaf->path, (int)family);
    /* After a crash it may be another name of a table that is in use, which must not be written over. */
    (void)unlink(path);
    char *error = write_table(leaf, path, list, &has_any);
    error = error == NULL && has_any ? flush_ingest_file(leaf, family, path) : error;
    (void)unlink(path);
    return error;
}

static char *flush_family(struct rocksdb_leaf *leaf, enum leaf_family family, const struct generation *generation,
                          struct pace *pace) {
    uint64_t *offsets = heap_take((generation->key_count + 1) * sizeof(*offsets));
    uint32_t count = generation_sort(generation, family, pace, offsets);
    const struct sorted_list list = {generation, offsets, count, pace};
    char *error = count == 0 ? NULL : flush_large(leaf, family, &list);
    error = count == 0 || error != NULL ? error : flush_small(leaf, family, &list);
    heap_give(offsets);
    return error;
}

/* A copy of the database has a volume whole or not at all. So has the machine after a power failure: the tables of one
 * family may be all that is durable, and the file has the rest. */
static char *flush_volume(struct rocksdb_leaf *leaf, struct journal_volume *volume) {
    char *error = NULL;
    if (!rocksdb_leaf_sync(leaf)) {
        return no_space();
    }
    struct pace pace = {.leisure_ns = journal_leisure_ms(&leaf->journal, volume) * NS_PER_MS};
    pthread_mutex_lock(&leaf->flush_mutex);
    for (int family = 0; error == NULL && family < LEAF_FAMILY_COUNT; family++) {
        error = flush_family(leaf, (enum leaf_family)family, &volume->generation, &pace);
    }
    pthread_mutex_unlock(&leaf->flush_mutex);
    error = error == NULL ? metadata_copy_refresh(leaf) : error;
    if (error == NULL) {
        summary_file_append(&leaf->summary_file, leaf->path, volume);
    }
    int number = error == NULL ? journal_retire(&leaf->journal, volume, &pace) : 0;
    journal_free_retired(&leaf->journal, &pace);
    if (number != 0 && asprintf(&error, "cannot delete %s: %s", volume->name, strerrordesc_np(number)) < 0) {
        error = NULL;
    }
    return error;
}

static bool has_background_error(struct rocksdb_leaf *leaf) {
    char *error = rocksdb_leaf_background_error(leaf);
    bool has_error = error != NULL;
    rocksdb_free(error);
    return has_error;
}

/* Tables that wait to be merged make reading dear: there are no more of them than this for long. A compaction that
 * fails without stopping RocksDB has found no space. */
static void wait_for_compaction(struct rocksdb_leaf *leaf) {
    const uint64_t errors_before = rocksdb_leaf_error_count(leaf);
    while (rocksdb_leaf_young_tables(leaf) > YOUNG_TABLES_MOST && !atomic_load(&leaf->gives_up) &&
           !atomic_load(&leaf->failed) && !has_background_error(leaf)) {
        rocksdb_leaf_resume_compactions(leaf);
        atomic_store(&leaf->is_behind, true);
        atomic_store(&leaf->flush_lacks_room, rocksdb_leaf_error_count(leaf) != errors_before);
        room_pause();
    }
    atomic_store(&leaf->is_behind, false);
}

/* RocksDB takes about as much memory for a while as a volume holds, and the allocator would keep that for this thread
 * until the next one is full. */
static void tidy_memory(void) {
    unsigned arena;
    size_t size = sizeof(arena);
    char purge[32];
    if (mallctl == NULL || mallctl("thread.tcache.flush", NULL, NULL, NULL, 0) != 0 ||
        mallctl("thread.arena", &arena, &size, NULL, 0) != 0) {
        return;
    }
    (void)snprintf(purge, sizeof(purge), "arena.%u.purge", arena);
    (void)mallctl(purge, NULL, NULL, NULL, 0);
}

/* The next start must be able to flush all segments, or the node would restart again and again. */
void flush_halt_if_there_is_room(struct rocksdb_leaf *leaf) {
    if (atomic_load(&leaf->must_reopen) && !atomic_load(&leaf->failed) &&
        room_is_available(leaf->path, atomic_load(&leaf->journal.memory_bytes) + BATCH_BYTES_MOST)) {
        atomic_store(&leaf->is_halted, true);
        journal_give_up(&leaf->journal); /* a backup that waits for a flush would hold up the restart */
    }
}

static void halt_when_there_is_room(struct rocksdb_leaf *leaf) {
    struct instant next_probe = instant_after_ms(instant_now(), PROBE_MS);
    while (!atomic_load(&leaf->gives_up) && !atomic_load(&leaf->is_halted) && !atomic_load(&leaf->failed)) {
        room_pause();
        if (instant_now().ns >= next_probe.ns) {
            flush_halt_if_there_is_room(leaf);
            next_probe = instant_after_ms(instant_now(), PROBE_MS);
        }
    }
}

/* Retries for as long as there is no space, unless RocksDB has stopped (rocksdb/room.h). */
static char *flush_when_there_is_room(struct rocksdb_leaf *leaf, struct journal_volume *volume) {
    char *error = flush_volume(leaf, volume);
    while (error != NULL && room_is_lacking(leaf->path, error) && !atomic_load(&leaf->gives_up)) {
        atomic_store(&leaf->flush_lacks_room, true);
        if (atomic_load(&leaf->must_reopen)) {
            halt_when_there_is_room(leaf);
            return error;
        }
        rocksdb_free(error);
        room_pause();
        error = flush_volume(leaf, volume);
    }
    atomic_store(&leaf->flush_lacks_room, false);
    return error;
}

/* False: no more can be flushed. */
static bool flush_one(struct rocksdb_leaf *leaf, struct journal_volume *volume) {
    if (volume->filled_ms != 0) {
        rocksdb_leaf_resume_compactions(leaf);
    }
    wait_for_compaction(leaf);
    char *error = atomic_load(&leaf->failed) ? NULL : flush_when_there_is_room(leaf, volume);
    bool is_flushed = error == NULL;
    tidy_memory();
    if (error != NULL && room_is_lacking(leaf->path, error)) {
        rocksdb_free(error); /* the journal keeps it for the next start */
    } else if (error != NULL) {
        rocksdb_leaf_fail(leaf, error);
    }
    return is_flushed && !atomic_load(&leaf->failed);
}

bool flush_waiting(struct rocksdb_leaf *leaf) {
    struct journal_volume *volume;
    bool is_flushed = true;
    while (is_flushed && (volume = journal_oldest_full(&leaf->journal)) != NULL) {
        is_flushed = flush_one(leaf, volume);
    }
    return is_flushed;
}

void *flush_main(void *self) {
    struct rocksdb_leaf *leaf = self;
    struct journal_volume *volume;
    while ((volume = journal_next_full(&leaf->journal)) != NULL && flush_one(leaf, volume)) {
    }
    return NULL;
}
