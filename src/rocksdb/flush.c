#include "rocksdb/flush.h"

#include "base/heap.h"
#include "base/numbers.h"
#include "rocksdb/metadata_copy.h"
#include "rocksdb/room.h"
#include "rocksdb/space/compaction.h"
#include "rocksdb/space/leftovers.h"
#include "rocksdb/space/slices.h"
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
    YOUNG_TABLES_MOST = 24,
    PROBE_MS = 1000,
};

static_assert(SEAL_BYTES + PATCH_RECORD_BYTES_MAX < LARGE_VALUE_BYTES, "a patched record is never a large value");

/* The entries of one family. */
struct sorted_list {
    const struct generation *generation;
    const uint64_t *offsets;
    uint32_t count;
    struct pace *pace;
    bool is_recovered; /* from the WAL of an earlier process */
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

/* Running out of space inside RocksDB costs a restart, so the disk is tested first if it is nearly full, or if
 * these values may have caused the last restart. The free space is read again, because another program can fill the
 * disk between two measurements. */
static bool large_values_fit(struct rocksdb_leaf *leaf, const struct sorted_list *list) {
    if (!rocksdb_leaf_is_full(leaf) && !list->is_recovered && room_for_tables(leaf) > list->generation->capacity) {
        return true;
    }
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < list->count; i++) {
        const size_t size = generation_entry(list->generation, list->offsets[i]).value.size;
        bytes += size >= LARGE_VALUE_BYTES ? size : 0;
    }
    return bytes == 0 || room_is_available(leaf->path, bytes + ROOM_MARGIN_BYTES);
}

char *flush_and_unlock_memtable(struct rocksdb_leaf *leaf, enum leaf_family family, char *error) {
    error = note_database_error(leaf, error);
    error =
        note_database_error(leaf, error == NULL ? rocksdb_leaf_flush_memtable(leaf, leaf->families[family]) : error);
    pthread_mutex_unlock(&leaf->memtable_mutex);
    return error;
}

char *flush_write_batch(struct rocksdb_leaf *leaf, enum leaf_family family, rocksdb_writebatch_t *batch) {
    pthread_mutex_lock(&leaf->memtable_mutex);
    char *error = note_database_error(leaf, NULL);
    if (error == NULL) {
        rocksdb_write(leaf->database, leaf->write_unlogged, batch, &error);
        rocksdb_writebatch_clear(batch);
    }
    return flush_and_unlock_memtable(leaf, family, error);
}

/* The journal is their log until RocksDB's memory is in files, which this waits for. Each value is put by itself,
 * because a batch would copy them again whenever it grows. */
static char *flush_large(struct rocksdb_leaf *leaf, enum leaf_family family, const struct sorted_list *list) {
    if (atomic_load(&leaf->must_reopen) || !large_values_fit(leaf, list)) {
        return no_space();
    }
    char *error = NULL;
    bool has_any = false;
    for (uint32_t i = 0; error == NULL && i < list->count; i++) {
        struct leaf_entry entry = next_entry(list, i);
        if (entry.value.size < LARGE_VALUE_BYTES) {
            continue;
        }
        if (!has_any) {
            pthread_mutex_lock(&leaf->memtable_mutex);
        }
        has_any = true;
        rocksdb_put_cf(leaf->database, leaf->write_unlogged, leaf->families[family], text_of(entry.key), entry.key.size,
                       text_of(entry.value), entry.value.size, &error);
    }
    return has_any ? flush_and_unlock_memtable(leaf, family, error) : NULL;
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

/* RocksDB ingests a table above the first level that has one of its keys. A flush of its memtable always goes to level
 * 0, so one entry that takes that way keeps the table there. */
static char *anchor_in_level_0(struct rocksdb_leaf *leaf, enum leaf_family family, const struct sorted_list *list) {
    struct leaf_entry entry = generation_entry(list->generation, list->offsets[0]);
    for (uint32_t i = 1; i < list->count && entry.value.size >= LARGE_VALUE_BYTES; i++) {
        entry = generation_entry(list->generation, list->offsets[i]);
    }
    struct patch_scratch scratch = {0};
    rocksdb_writebatch_t *batch = rocksdb_writebatch_create();
    if (entry.is_delete) {
        rocksdb_writebatch_delete_cf(batch, leaf->families[family], text_of(entry.key), entry.key.size);
    } else {
        const struct view value = patch_chain_value(list->generation, &entry, &scratch);
        rocksdb_writebatch_put_cf(batch, leaf->families[family], text_of(entry.key), entry.key.size, text_of(value),
                                  value.size);
    }
    char *error = flush_write_batch(leaf, family, batch);
    rocksdb_writebatch_destroy(batch);
    patch_scratch_release(&scratch);
    return error;
}

static char *flush_small(struct rocksdb_leaf *leaf, enum leaf_family family, const struct sorted_list *list) {
    char path[ROCKSDB_LEAF_PATH_BYTES + sizeof("/flushed.0")];
    bool has_any;
    (void)snprintf(path, sizeof(path), "%s/flushed.%d", leaf->path, (int)family);
    /* After a crash it may be another name of a table that is in use, which must not be written over. */
    (void)unlink(path);
    char *error = write_table(leaf, path, list, &has_any);
    /* A table that sinks during a rebuild would keep RocksDB from deleting the tables above it. */
    const bool is_rebuilding = leaf->slice_ends[family].size > 0;
    if (error == NULL && has_any && (is_rebuilding || compaction_could_span_store(leaf, family)) &&
        room_for_tables(leaf) > LARGE_VALUE_BYTES) {
        error = anchor_in_level_0(leaf, family, list);
    }
    error = error == NULL && has_any ? flush_ingest_file(leaf, family, path) : error;
    (void)unlink(path);
    return error;
}

/* A flush usually takes one segment. If that does not fit on the disk, it takes all segments up to `newest` together,
 * and leaves out the entries that a later one of them replaces. */
struct flush_group {
    const struct journal_volume *newest;
    const struct journal_volume *current;
    uint64_t table_bytes;
};

static bool is_replaced(const struct flush_group *group, const struct leaf_entry *entry) {
    const struct journal_volume *newer = group->newest;
    struct leaf_entry found;
    while (newer != NULL && newer != group->current &&
           !generation_find(&newer->generation, entry->family, entry->key, &found)) {
        newer = journal_older(newer);
    }
    return newer != group->current;
}

static void count_entry(void *self, const struct leaf_entry *entry) {
    enum { ENTRY_OVERHEAD_BYTES = 16 };
    struct flush_group *group = self;
    group->table_bytes += is_replaced(group, entry) ? 0 : ENTRY_OVERHEAD_BYTES + entry->key.size + entry->value.size;
}

uint64_t flush_table_bytes(const struct journal_volume *newest) {
    struct flush_group group = {.newest = newest};
    for (group.current = newest; group.current != NULL; group.current = journal_older(group.current)) {
        for (int family = 0; family < LEAF_FAMILY_COUNT; family++) {
            generation_each(&group.current->generation, (enum leaf_family)family, VIEW(""), VIEW(""), count_entry,
                            &group);
        }
    }
    return group.table_bytes;
}

/* Returns how many offsets are left. */
static uint32_t leave_out_replaced(const struct flush_group *group, uint64_t *offsets, uint32_t count) {
    uint32_t kept = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct leaf_entry entry = generation_entry(&group->current->generation, offsets[i]);
        if (!is_replaced(group, &entry)) {
            offsets[kept++] = offsets[i];
        }
    }
    return kept;
}

/* Shortens the list to the entries that are in the same slice as its first one. */
static void keep_first_slice(struct sorted_list *list, struct view ends) {
    const uint32_t slice = slices_find(ends, generation_entry(list->generation, list->offsets[0]).key);
    for (uint32_t i = 1; ends.size > 0 && i < list->count; i++) {
        if (slices_find(ends, next_entry(list, i).key) != slice) {
            list->count = i;
        }
    }
}

static char *flush_family(struct rocksdb_leaf *leaf, enum leaf_family family, const struct flush_group *group,
                          struct pace *pace) {
    const struct generation *generation = &group->current->generation;
    uint64_t *offsets = heap_take((generation->key_count + 1) * sizeof(*offsets));
    uint32_t count = generation_sort(generation, family, pace, offsets);
    count = group->current == group->newest ? count : leave_out_replaced(group, offsets, count);
    char *error = NULL;
    for (uint32_t done = 0; done < count && error == NULL;) {
        struct sorted_list list = {generation, offsets + done, count - done, pace,
                                   .is_recovered = group->current->filled_ms == 0};
        keep_first_slice(&list, leaf->slice_ends[family]);
        error = flush_large(leaf, family, &list);
        error = error != NULL ? error : flush_small(leaf, family, &list);
        done += list.count;
    }
    heap_give(offsets);
    return error;
}

static char *retire_oldest(struct rocksdb_leaf *leaf, struct pace *pace) {
    struct journal_volume *volume = journal_oldest_full(&leaf->journal);
    char what[sizeof("cannot delete ") + JOURNAL_NAME_BYTES];
    (void)snprintf(what, sizeof(what), "cannot delete %s", volume->name);
    garbage_note_flushed(&leaf->garbage, &volume->generation);
    summary_file_append(&leaf->summary_file, leaf->path, volume);
    return rocksdb_leaf_error(what, journal_retire(&leaf->journal, volume, pace));
}

/* Flushes the segments up to `newest`. A copy of the database has all of them or none. So has the machine after a power
 * failure: the tables of one family may be all that is durable, and the segments' files have the rest. */
static char *flush_segments(struct rocksdb_leaf *leaf, const struct journal_volume *newest) {
    struct flush_group group = {.newest = newest};
    uint32_t count = 0;
    char *error = NULL;
    if (!rocksdb_leaf_sync(leaf)) {
        return no_space();
    }
    struct pace pace = {.leisure_ns = journal_leisure_ms(&leaf->journal, newest) * NS_PER_MS};
    if (rocksdb_leaf_is_full(leaf)) {
        leftovers_reserve_manifest(leaf->path);
    }
    pthread_mutex_lock(&leaf->flush_mutex);
    for (group.current = newest; group.current != NULL; group.current = journal_older(group.current), count++) {
        for (int family = 0; error == NULL && family < LEAF_FAMILY_COUNT; family++) {
            error = flush_family(leaf, (enum leaf_family)family, &group, &pace);
        }
    }
    error = error == NULL ? metadata_copy_refresh(leaf) : error;
    pthread_mutex_unlock(&leaf->flush_mutex);
    for (; error == NULL && count > 0; count--) {
        error = retire_oldest(leaf, &pace);
    }
    journal_free_retired(&leaf->journal, &pace);
    return error;
}

static bool has_background_error(struct rocksdb_leaf *leaf) {
    char *error = rocksdb_leaf_background_error(leaf);
    bool has_error = error != NULL;
    rocksdb_free(error);
    return has_error;
}

/* Tables that wait to be merged make reading dear: there are no more of them than this for long. A compaction that
 * lacks space is not waited for, because the deletions that would make it fit may still be in the WAL. */
static void wait_for_compaction(struct rocksdb_leaf *leaf) {
    const uint64_t errors_before = rocksdb_leaf_error_count(leaf);
    while (rocksdb_leaf_young_tables(leaf) > YOUNG_TABLES_MOST && !atomic_load(&leaf->gives_up) &&
           !atomic_load(&leaf->failed) && !has_background_error(leaf) && !room_pauses_compactions(leaf)) {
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

/* The next start writes a new MANIFEST, which lists all files. */
void flush_halt_if_there_is_room(struct rocksdb_leaf *leaf) {
    enum { START_BYTES = 128 * 1024, FILE_BYTES_PER_MANIFEST_BYTE = 4096 };
    if (atomic_load(&leaf->must_reopen) && !atomic_load(&leaf->failed) &&
        room_is_available(leaf->path,
                          START_BYTES + min_u64(rocksdb_leaf_file_bytes(leaf) / FILE_BYTES_PER_MANIFEST_BYTE,
                                                leaf->options.write_buffer_bytes))) {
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

/* Returns the newest segment of the smallest group whose tables fit on the disk, or NULL. */
static const struct journal_volume *find_group_that_fits(struct rocksdb_leaf *leaf) {
    const struct journal_volume *found = NULL;
    const uint64_t room = room_for_tables(leaf);
    for (const struct journal_volume *newest = journal_newest(&leaf->journal); newest != NULL;
         newest = journal_older(newest)) {
        found =
            atomic_load(&leaf->journal.memory_bytes) < room / 2 || flush_table_bytes(newest) <= room ? newest : found;
    }
    if (found != NULL && !atomic_load(&found->is_ended)) {
        journal_end_volume(&leaf->journal);
    }
    return found;
}

/* Retries for as long as there is no space, unless RocksDB has stopped (rocksdb/room.h). An attempt that cannot succeed
 * is left out, because it would take the last bytes from the deletions and compactions that free some. */
static char *flush_when_there_is_room(struct rocksdb_leaf *leaf, const struct journal_volume *oldest) {
    struct instant next_search = {0};
    char *error = flush_segments(leaf, oldest);
    while (error != NULL && room_is_lacking(leaf->path, error) && !atomic_load(&leaf->gives_up)) {
        atomic_store(&leaf->flush_lacks_room, true);
        if (atomic_load(&leaf->must_reopen)) {
            halt_when_there_is_room(leaf);
            return error;
        }
        room_pause();
        if (instant_now().ns < next_search.ns) {
            continue;
        }
        const struct journal_volume *newest = find_group_that_fits(leaf);
        if (newest == NULL) {
            journal_set_stuck(&leaf->journal, true);
            next_search = instant_after_ms(instant_now(), PROBE_MS);
        } else {
            rocksdb_free(error);
            error = flush_segments(leaf, newest);
        }
    }
    journal_set_stuck(&leaf->journal, false);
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
