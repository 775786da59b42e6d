#include "rocksdb/rocksdb_leaf.h"

#include "base/heap.h"
#include "rocksdb/boot.h"
#include "rocksdb/cursor.h"
#include "rocksdb/damage.h"
#include "rocksdb/file_calls.h"
#include "rocksdb/flush.h"
#include "rocksdb/internal.h"
#include "rocksdb/metadata_copy.h"
#include "rocksdb/repair.h"
#include "rocksdb/room.h"
#include "rocksdb/scrub/scrub.h"
#include "rocksdb/space/compaction.h"
#include "rocksdb/space/leftovers.h"
#include "store/metadata.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    MIB = 1024 * 1024,
    BLOOM_BITS_PER_KEY = 10,
    YOUNG_BLOOM_BITS_PER_KEY = 16, /* a read checks every young table, so their false positives add up */
    RESTART_INTERVAL = 4,          /* hashed keys share no long prefixes, and a read searches this many linearly */
    VOLUMES_WAITING_MOST = 4,
    OPEN_ATTEMPTS_MAX = 8,
};

/* A mark is a family without records. A program refuses to open a database with a family that it does not know, and
 * prints the family's name. Only the last mark is written; the others can be in a folder of an older release. */
const char *const rocksdb_family_names[FAMILIES] = {
    "objects",
    "hints",
    "metadata",
    "default",
    "a newer Gramme did not end here: start and stop that one first",
    "data format 2: this folder needs Gramme 0.3.0 or later",
    "data format 3: this folder needs a Gramme later than 0.3.0",
    "data format 4: this folder needs a Gramme later than 0.5.0",
    "data format 5: this folder needs a Gramme later than 0.6.0",
};

struct rocksdb_leaf_options rocksdb_leaf_defaults(void) {
    return (struct rocksdb_leaf_options){
        .write_buffer_bytes = (size_t)64 * MIB,
        .held_segments = 16,
        .reader_threads = 2,
        .sync_interval_ms = 1000,
    };
}

static void tell(char ret_text[ROCKSDB_LEAF_TEXT_BYTES], const char *text) {
    snprintf(ret_text, ROCKSDB_LEAF_TEXT_BYTES, "%s", text);
}

/* What the C interface has no function for.
 *
 * max_bgerror_resume_count: RocksDB would heal itself from a failed flush or log write and go on; after a failed fsync
 * that means acknowledging again over pages that the kernel may have dropped. Here the first error is the last.
 * periodic_compaction_seconds: with a compaction filter, RocksDB would rewrite all tables every month.
 * stats_*: nobody reads them, and they are written to the log file. */
static const char *const option_text = "max_bgerror_resume_count=0;"
                                       "periodic_compaction_seconds=0;"
                                       "stats_dump_period_sec=0;"
                                       "stats_persist_period_sec=0";

/* Files beside the tables: bounded logs, a small note book, and a manifest that is begun anew before it is large. */
static void limit_files(rocksdb_options_t *options, const struct rocksdb_leaf_options *wanted) {
    /* A start after a crash reads all logs, and the few records of a family that is seldom written keep each of them
     * until they are in a table, which this brings about. With less, buffers would go to tables before they are full.
     */
    rocksdb_options_set_max_total_wal_size(options, 2 * (uint64_t)wanted->write_buffer_bytes);
    rocksdb_options_set_max_manifest_file_size(options, (size_t)16 * MIB);
    rocksdb_options_set_max_log_file_size(options, (size_t)1 * MIB);
    rocksdb_options_set_keep_log_file_num(options, 2);
    /* Nothing but what it says when it opens: once its note book cannot grow, on a full disk, the next line in it ends
     * the process (an assertion of WritableFileWriter, in Debian's build). Errors come to us, and into our log. */
    rocksdb_options_set_info_log_level(options, 4);
    /* A log that is written over an old one ends in records of that one, which can't be told from damage. */
    rocksdb_options_set_recycle_log_file_num(options, 0);
    /* Pages go to the disk as they come, so that the fsync of each second, or of a new table, finds little left. */
    rocksdb_options_set_bytes_per_sync(options, (uint64_t)1 * MIB);
    rocksdb_options_set_wal_bytes_per_sync(options, (uint64_t)MIB / 2);
}

/* The recovery mode: RocksDB's own choice (point in time) reads a log up to the first record that is wrong and drops
 * the rest without a word, be it torn by a crash, never acknowledged, or synced long ago and rotten since. This one
 * stops quietly only where a log ends within a record, which it does nowhere else once damage_mend_logs() has seen to
 * it.
 */
static bool configure_database(struct rocksdb_leaf *leaf, char ret_text[ROCKSDB_LEAF_TEXT_BYTES]) {
    rocksdb_options_t *plain = rocksdb_options_create();
    leaf->database_options = rocksdb_options_create();
    char *error = NULL;
    char text[ROCKSDB_LEAF_TEXT_BYTES];
    /* RocksDB would allocate megabytes ahead of what it writes. */
    (void)snprintf(text, sizeof(text), "%s;allow_fallocate=%d", option_text, !room_is_scarce(leaf->path));
    rocksdb_get_options_from_string(plain, text, leaf->database_options, &error);
    rocksdb_options_destroy(plain);
    if (error != NULL) {
        tell(ret_text, error);
        rocksdb_free(error);
        return false;
    }
    rocksdb_options_t *options = leaf->database_options;
    rocksdb_options_set_create_if_missing(options, 1);
    rocksdb_options_set_create_missing_column_families(options, 1);
    rocksdb_options_set_wal_recovery_mode(options, leaf->options.is_read_only
                                                       ? rocksdb_skip_any_corrupted_records_recovery
                                                       : rocksdb_tolerate_corrupted_tail_records_recovery);
    rocksdb_options_set_max_background_jobs(options, 2);
    /* Merging reads tables from end to end: by so much at once, not block by block. */
    rocksdb_options_compaction_readahead_size(options, (size_t)MIB / 2);
    /* There is one writer. */
    rocksdb_options_set_allow_concurrent_memtable_write(options, 0);
    limit_files(options, &leaf->options);
    return true;
}

/* The upper levels are rewritten often, so only the last one is compressed. Each read of it decompresses a block, for
 * which zstd would take longer than all the rest of the read. */
static void compress_last_level(rocksdb_options_t *options) {
    rocksdb_options_set_compression(options, rocksdb_no_compression);
    rocksdb_options_set_bottommost_compression(options, rocksdb_lz4_compression);
}

void rocksdb_use_table_options(rocksdb_options_t *options, rocksdb_block_based_table_options_t *table) {
    enum { TABLE_FORMAT_OF_ROCKSDB_7 = 5 };
    rocksdb_block_based_options_set_format_version(table, TABLE_FORMAT_OF_ROCKSDB_7);
    rocksdb_options_set_block_based_table_factory(options, table);
    rocksdb_block_based_options_destroy(table);
}

/* There is no block cache. Keys are ordered by their hashes, so a hot record's neighbours are cold, and the memory is
 * better spent on the record cache. Filters and indexes stay in memory, so most missing keys need no read. */
static void set_table_format(rocksdb_options_t *options, double bloom_bits_per_key) {
    rocksdb_block_based_table_options_t *table = rocksdb_block_based_options_create();
    rocksdb_block_based_options_set_no_block_cache(table, 1);
    rocksdb_block_based_options_set_block_restart_interval(table, RESTART_INTERVAL);
    rocksdb_block_based_options_set_filter_policy(table, rocksdb_filterpolicy_create_bloom_full(bloom_bits_per_key));
    rocksdb_use_table_options(options, table);
}

/* A large value rests in a file of its own kind, and its key among the others. In one block with small neighbours it
 * would be read with each of them: a scan of a few hundred records then costs what sixteen megabytes cost. Files of
 * values are not compacted; rocksdb/space/collection.h removes their garbage. */
static void keep_large_values_apart(rocksdb_options_t *options) {
    rocksdb_options_set_enable_blob_files(options, 1);
    rocksdb_options_set_min_blob_size(options, LARGE_VALUE_BYTES);
}

static void configure_family(struct rocksdb_leaf *leaf, enum leaf_family family) {
    rocksdb_options_t *options = rocksdb_options_create_copy(leaf->database_options);
    size_t write_buffer = leaf->options.write_buffer_bytes;
    write_buffer = family == LEAF_OBJECTS ? write_buffer : family == LEAF_HINTS ? write_buffer / 4 : (size_t)1 * MIB;
    rocksdb_options_set_write_buffer_size(options, write_buffer);
    rocksdb_options_set_max_write_buffer_number(options, 3);
    compaction_configure(leaf, family, options);
    /* A new key is looked for before it is written; this spares the search of the memtable. Every start
     * clears the filter, so it is small: 16 bits for a record of 100 bytes. */
    rocksdb_options_set_memtable_prefix_bloom_size_ratio(options, 0.02);
    rocksdb_options_set_memtable_whole_key_filtering(options, 1);
    compress_last_level(options);
    if (family != LEAF_METADATA) {
        keep_large_values_apart(options);
    }
    set_table_format(options, BLOOM_BITS_PER_KEY);
    leaf->family_options[family] = options;
}

/* Returns how many families to open: the usual ones, and the marks that the database has. If the families cannot be
 * listed, the database is new, or opening it reports the same error. */
static int choose_families(const struct rocksdb_leaf *leaf, int ret_families[FAMILIES]) {
    char *error = NULL;
    size_t listed = 0;
    int count = 0;
    char **names = rocksdb_list_column_families(leaf->database_options, leaf->path, &listed, &error);
    for (int family = 0; family < FAMILIES; family++) {
        bool is_wanted = family < MARK_FAMILY;
        for (size_t i = 0; i < listed; i++) {
            is_wanted = is_wanted || strcmp(names[i], rocksdb_family_names[family]) == 0;
        }
        if (is_wanted) {
            ret_families[count++] = family;
        }
    }
    rocksdb_list_column_families_destroy(names, listed);
    rocksdb_free(error);
    return count;
}

static char *open_for_writing(struct rocksdb_leaf *leaf, const rocksdb_options_t *const options[FAMILIES]) {
    int families[FAMILIES];
    const char *names[FAMILIES];
    rocksdb_column_family_handle_t *handles[FAMILIES] = {0};
    char *error = NULL;
    file_calls_discard_info_log(room_is_scarce(leaf->path));
    const int count = choose_families(leaf, families);
    for (int i = 0; i < count; i++) {
        names[i] = rocksdb_family_names[families[i]];
    }
    /* All marks have the same options, so `options` fits whichever are left out. */
    leaf->database =
        rocksdb_open_column_families(leaf->database_options, leaf->path, count, names, options, handles, &error);
    file_calls_discard_info_log(false);
    for (int i = 0; i < count; i++) {
        leaf->families[families[i]] = handles[i];
    }
    return error;
}

char *rocksdb_leaf_open_database(struct rocksdb_leaf *leaf, enum open_mode mode) {
    const rocksdb_options_t *options[FAMILIES];
    for (size_t i = 0; i < FAMILIES; i++) {
        rocksdb_options_t *family = leaf->family_options[i < LEAF_FAMILY_COUNT ? i : LEAF_METADATA];
        bool is_deferred = i == LEAF_OBJECTS && atomic_load(&leaf->defers_compactions);
        rocksdb_options_set_disable_auto_compactions(family, mode == OPEN_FOR_REPAIR || is_deferred);
        options[i] = family;
    }
    leaf->compactions_are_off[LEAF_OBJECTS] = atomic_load(&leaf->defers_compactions);
    rocksdb_options_set_paranoid_checks(leaf->database_options, mode == OPEN_NORMALLY);
    memset((void *)leaf->families, 0, sizeof(leaf->families));
    if (!leaf->options.is_read_only) {
        return open_for_writing(leaf, options);
    }
    char *error = NULL;
    leaf->database = rocksdb_open_for_read_only_column_families(
        leaf->database_options, leaf->path, MARK_FAMILY, rocksdb_family_names, options, leaf->families, 0, &error);
    return error;
}

void rocksdb_leaf_close_database(struct rocksdb_leaf *leaf) {
    if (leaf->database == NULL) {
        return;
    }
    for (size_t i = 0; i < FAMILIES; i++) {
        if (leaf->families[i] != NULL) {
            rocksdb_column_family_handle_destroy(leaf->families[i]);
        }
    }
    rocksdb_close(leaf->database);
    leaf->database = NULL;
}

/* Takes the error, which may be NULL. Damage is noted, so that the next attempt to open the leaf repairs it. */
static bool succeeded(struct rocksdb_leaf *leaf, char *error, char ret_text[ROCKSDB_LEAF_TEXT_BYTES]) {
    if (error == NULL) {
        return true;
    }
    rocksdb_leaf_note_compaction(leaf, error);
    tell(ret_text, error);
    rocksdb_free(error);
    return false;
}

bool rocksdb_leaf_mark_format(struct rocksdb_leaf *leaf, char ret_text[ROCKSDB_LEAF_TEXT_BYTES]) {
    char *error = NULL;
    if (leaf->families[FORMAT_FAMILY] == NULL) {
        rocksdb_column_family_handle_t *family = rocksdb_create_column_family(
            leaf->database, leaf->family_options[LEAF_METADATA], rocksdb_family_names[FORMAT_FAMILY], &error);
        leaf->families[FORMAT_FAMILY] = error == NULL ? family : NULL;
        if (error != NULL && family != NULL) {
            rocksdb_column_family_handle_destroy(family);
        }
    }
    return succeeded(leaf, error, ret_text);
}

bool rocksdb_leaf_is_marked(const struct rocksdb_leaf *leaf) {
    return leaf->families[FORMAT_FAMILY] != NULL;
}

/* Checking every table against its spare takes a while, so a start does that only after a sign of damage. */
static char *open_with_spares(struct rocksdb_leaf *leaf) {
    if (leaf->options.is_read_only) {
        return rocksdb_leaf_open_database(leaf, OPEN_NORMALLY);
    }
    bool is_repaired = manifest_restore(leaf->path);
    char *error = rocksdb_leaf_open_database(leaf, OPEN_NORMALLY);
    if ((error == NULL ? damage_is_noted(leaf->path) : damage_is_corruption(error)) && spares_restore_all(leaf->path)) {
        is_repaired = true;
        rocksdb_free(error);
        rocksdb_leaf_close_database(leaf);
        error = rocksdb_leaf_open_database(leaf, OPEN_NORMALLY);
    }
    leaf->recovery = is_repaired ? ROCKSDB_LEAF_REPAIRED : leaf->recovery;
    return error;
}

/* The repair comes before the journal is flushed, because RocksDB reads existing tables when it takes in a new one. */
static bool open_tables(struct rocksdb_leaf *leaf, char ret_text[ROCKSDB_LEAF_TEXT_BYTES]) {
    char *error = open_with_spares(leaf);
    bool needs_repair = error == NULL ? damage_is_noted(leaf->path) : damage_is_corruption(error);
    if (needs_repair && !leaf->options.is_read_only) {
        enum repair_scope scope = error == NULL ? REPAIR_NOTED : REPAIR_UNOPENABLE;
        rocksdb_free(error);
        rocksdb_leaf_close_database(leaf);
        error = repair_tables(leaf, scope);
        if (error != NULL) {
            (void)snprintf(ret_text, ROCKSDB_LEAF_TEXT_BYTES, "%s: %s",
                           room_is_lacking(leaf->path, error)
                               ? "free some disk space and start the node again, so that it can repair its tables"
                               : "the tables cannot be read or repaired",
                           error);
            rocksdb_free(error);
            return false;
        }
        error = rocksdb_leaf_open_database(leaf, OPEN_NORMALLY);
    }
    bool is_open = error == NULL;
    if (!is_open) {
        tell(ret_text, error);
        rocksdb_free(error);
    }
    return is_open;
}

static char *raise_doubt(struct rocksdb_leaf *leaf, const struct doubt *loss) {
    rocksdb_column_family_handle_t *family = leaf->families[LEAF_METADATA];
    const struct view key = METADATA_DOUBT_KEY;
    char *error = NULL;
    size_t size = 0;
    char *stored = rocksdb_get_cf(leaf->database, leaf->read_options, family, text_of(key), key.size, &size, &error);
    if (error != NULL) {
        return error;
    }
    struct buffer sealed = {0};
    metadata_widen_doubt(view_of(stored, size), loss, &sealed);
    rocksdb_put_cf(leaf->database, leaf->write_synced, family, text_of(key), key.size, text_of(buffer_view(&sealed)),
                   buffer_size(&sealed), &error);
    buffer_release(&sealed);
    rocksdb_free(stored);
    /* The flush frees the space that RocksDB has reserved for its own log. */
    return error == NULL ? rocksdb_leaf_flush_memtable(leaf, leaf->families[LEAF_METADATA]) : error;
}

/* The journal is flushed before the doubt is written: it may hold an older deletion of that record, which would win. */
static bool report_losses(struct rocksdb_leaf *leaf, char ret_text[ROCKSDB_LEAF_TEXT_BYTES]) {
    struct buffer notes = {0};
    struct doubt loss = {0};
    damage_read_notes(leaf->path, &notes);
    damage_report_losses(buffer_view(&notes), &leaf->report, &loss);
    buffer_release(&notes);
    if (buffer_size(&leaf->report) == 0) {
        leaf->recovery = leaf->recovery == ROCKSDB_LEAF_WHOLE ? ROCKSDB_LEAF_REPAIRED : leaf->recovery;
        return true;
    }
    leaf->recovery = ROCKSDB_LEAF_MENDED;
    if (!flush_waiting(leaf)) {
        (void)snprintf(ret_text, ROCKSDB_LEAF_TEXT_BYTES, "cannot flush the write-ahead log to tables: %.400s",
                       leaf->failure[0] != '\0' ? leaf->failure : "the disk is full");
        return false;
    }
    return succeeded(leaf, raise_doubt(leaf, &loss), ret_text);
}

/* Its records go into the tables by and by. */
static bool open_journal(struct rocksdb_leaf *leaf, char ret_text[ROCKSDB_LEAF_TEXT_BYTES]) {
    struct journal_recovery recovery;
    struct journal_options options = {
        .volume_bytes = leaf->options.write_buffer_bytes / 2,
        .waiting_most = VOLUMES_WAITING_MOST,
        .bytes_max = leaf->options.wal_memory_bytes,
        .held_max = leaf->options.held_segments,
        .is_read_only = leaf->options.is_read_only,
        /* Owners are told to write the same. Were their volumes full at the same time, all of them would sort and merge
         * tables together, and none be quick to answer. */
        .first_spread = leaf->options.write_buffer_bytes / 4,
        .has_lost_power = boot_is_another(leaf->path),
    };
    bool is_open = journal_open(&leaf->journal, leaf->path, options, &recovery);
    if (is_open && !leaf->options.is_read_only) {
        boot_note(leaf->path);
        summary_file_open(&leaf->summary_file, &leaf->journal, &leaf->summary_log);
    }
    struct view report = buffer_view(&recovery.report);
    (void)snprintf(ret_text, ROCKSDB_LEAF_TEXT_BYTES, "cannot open the write-ahead log: %.*s%s", (int)report.size,
                   report.size > 0 ? text_of(report) : "", report.size > 0 ? "" : strerrordesc_np(recovery.error));
    if (recovery.corrected_bits > 0) {
        leaf->recovery = ROCKSDB_LEAF_REPAIRED;
    } else if (recovery.is_torn && leaf->recovery == ROCKSDB_LEAF_WHOLE) {
        leaf->recovery = ROCKSDB_LEAF_TORN_TAIL;
    }
    if (is_open && report.size > 0 && !leaf->options.is_read_only) {
        buffer_append_view(&leaf->report, report);
        is_open = damage_note_log(leaf->path, "journal");
    }
    buffer_release(&recovery.report);
    return is_open;
}

static bool open_database(struct rocksdb_leaf *leaf, char ret_text[ROCKSDB_LEAF_TEXT_BYTES]) {
    if (leaf->options.is_read_only) {
        return open_tables(leaf, ret_text) && open_journal(leaf, ret_text);
    }
    bool is_torn = false;
    if (!damage_mend_logs(leaf->path, &leaf->report, &is_torn, ret_text, ROCKSDB_LEAF_TEXT_BYTES)) {
        return false;
    }
    leaf->recovery = is_torn ? ROCKSDB_LEAF_TORN_TAIL : ROCKSDB_LEAF_WHOLE;
    if (!open_tables(leaf, ret_text) || !open_journal(leaf, ret_text)) {
        return false;
    }
    bool has_notes = damage_is_noted(leaf->path);
    if ((has_notes && !report_losses(leaf, ret_text)) || !succeeded(leaf, metadata_copy_refresh(leaf), ret_text)) {
        return false;
    }
    if (has_notes) {
        damage_forget(leaf->path);
    }
    return true;
}

/* Of tables that flushes write: young, so not compressed. */
static rocksdb_options_t *configure_tables(void) {
    rocksdb_options_t *options = rocksdb_options_create();
    set_table_format(options, YOUNG_BLOOM_BITS_PER_KEY);
    rocksdb_options_set_compression(options, rocksdb_no_compression);
    rocksdb_options_set_bytes_per_sync(options, (uint64_t)1 * MIB);
    return options;
}

static void configure_access(struct rocksdb_leaf *leaf) {
    leaf->read_options = rocksdb_readoptions_create();
    leaf->write_unlogged = rocksdb_writeoptions_create();
    rocksdb_writeoptions_disable_WAL(leaf->write_unlogged, 1);
    leaf->write_probe = rocksdb_writeoptions_create();
    rocksdb_writeoptions_disable_WAL(leaf->write_probe, 1);
    rocksdb_writeoptions_set_no_slowdown(leaf->write_probe, 1);
    leaf->write_synced = rocksdb_writeoptions_create();
    rocksdb_writeoptions_set_sync(leaf->write_synced, 1);
    leaf->table_options = configure_tables();
}

void rocksdb_leaf_start_thread(pthread_t *thread, void *(*body)(void *leaf), struct rocksdb_leaf *leaf,
                               const char *name) {
    int started = pthread_create(thread, NULL, body, leaf);
    ENSURE(started == 0);
    pthread_setname_np(*thread, name);
}

static void free_leaf(struct rocksdb_leaf *leaf) {
    snapshots_release(&leaf->snapshots);
    pthread_mutex_destroy(&leaf->staged.mutex);
    rocksdb_leaf_close_database(leaf);
    if (leaf->journal.path[0] != '\0') {
        journal_close(&leaf->journal);
    }
    rocksdb_readoptions_destroy(leaf->read_options);
    rocksdb_writeoptions_destroy(leaf->write_unlogged);
    rocksdb_writeoptions_destroy(leaf->write_probe);
    rocksdb_writeoptions_destroy(leaf->write_synced);
    rocksdb_options_destroy(leaf->table_options);
    buffer_release(&leaf->report);
    buffer_release(&leaf->summary_log);
    for (size_t i = 0; i < LEAF_FAMILY_COUNT; i++) {
        if (leaf->family_options[i] != NULL) {
            rocksdb_options_destroy(leaf->family_options[i]);
        }
    }
    rocksdb_options_destroy(leaf->database_options);
    work_queue_release(&leaf->writes);
    work_queue_release(&leaf->reads);
    work_queue_release(&leaf->scans);
    work_queue_release(&leaf->bulks);
    pthread_cond_destroy(&leaf->sync_asked);
    pthread_mutex_destroy(&leaf->due_mutex);
    pthread_mutex_destroy(&leaf->sync_mutex);
    pthread_mutex_destroy(&leaf->space_mutex);
    pthread_mutex_destroy(&leaf->compactions_mutex);
    garbage_release(&leaf->garbage);
    pthread_mutex_destroy(&leaf->flush_mutex);
    pthread_mutex_destroy(&leaf->memtable_mutex);
    pthread_mutex_destroy(&leaf->failure_mutex);
    heap_give(leaf);
}

static void init_locks(struct rocksdb_leaf *leaf) {
    condition_init(&leaf->sync_asked);
    pthread_mutex_init(&leaf->due_mutex, NULL);
    rng_init(&leaf->sync_rng, instant_now().ns);
    pthread_mutex_init(&leaf->sync_mutex, NULL);
    pthread_mutex_init(&leaf->space_mutex, NULL);
    pthread_mutex_init(&leaf->compactions_mutex, NULL);
    pthread_mutex_init(&leaf->flush_mutex, NULL);
    pthread_mutex_init(&leaf->memtable_mutex, NULL);
    pthread_mutex_init(&leaf->failure_mutex, NULL);
}

static void start_threads(struct rocksdb_leaf *leaf) {
    rocksdb_leaf_start_thread(&leaf->writer, rocksdb_writer_main, leaf, "gramme-store");
    if (!leaf->options.is_read_only) {
        rocksdb_leaf_start_thread(&leaf->flusher, flush_main, leaf, "gramme-flush");
        rocksdb_leaf_start_thread(&leaf->syncer, rocksdb_syncer_main, leaf, "gramme-sync");
        rocksdb_leaf_start_thread(&leaf->bulk_thread, rocksdb_bulk_main, leaf, "gramme-bulk");
    }
    for (; leaf->reader_count < leaf->options.reader_threads; leaf->reader_count++) {
        rocksdb_leaf_start_thread(&leaf->readers[leaf->reader_count], rocksdb_reader_main, leaf, "gramme-read");
        rocksdb_leaf_start_thread(&leaf->scanners[leaf->reader_count], rocksdb_scanner_main, leaf, "gramme-scan");
    }
}

static struct rocksdb_leaf *new_leaf(const char *path, const struct rocksdb_leaf_options *options,
                                     char ret_text[ROCKSDB_LEAF_TEXT_BYTES]) {
    struct rocksdb_leaf *leaf = heap_take_zeroed(sizeof(*leaf));
    leaf->options = *options;
    room_fit_options(path, &leaf->options);
    garbage_init(&leaf->garbage);
    atomic_store(&leaf->defers_compactions, options->defers_compactions);
    work_queue_init(&leaf->writes);
    work_queue_init(&leaf->reads);
    work_queue_init(&leaf->scans);
    work_queue_init(&leaf->bulks);
    init_locks(leaf);
    snapshots_init(&leaf->snapshots);
    pthread_mutex_init(&leaf->staged.mutex, NULL);
    (void)snprintf(leaf->path, sizeof(leaf->path), "%s", path);
    configure_access(leaf);
    if (!configure_database(leaf, ret_text)) {
        free_leaf(leaf);
        return NULL;
    }
    for (size_t i = 0; i < LEAF_FAMILY_COUNT; i++) {
        configure_family(leaf, (enum leaf_family)i);
    }
    return leaf;
}

/* Opening reads and writes tables, so it can find damage that only the next attempt repairs. */
struct rocksdb_leaf *rocksdb_leaf_open(const char *path, const struct rocksdb_leaf_options *options,
                                       char ret_text[ROCKSDB_LEAF_TEXT_BYTES]) {
    ENSURE(options->reader_threads >= 1 && options->reader_threads <= READERS_MOST);
    bool may_retry = true;
    bool has_lacked_room = false;
    for (int attempt = 0; may_retry && attempt < OPEN_ATTEMPTS_MAX; attempt++) {
        if (!options->is_read_only && (has_lacked_room || room_is_scarce(path))) {
            leftovers_delete(path, has_lacked_room);
        }
        struct rocksdb_leaf *leaf = new_leaf(path, options, ret_text);
        if (leaf == NULL) {
            return NULL;
        }
        if (open_database(leaf, ret_text)) {
            if (!options->is_read_only) {
                leftovers_reserve_manifest(path);
                rocksdb_leaf_look_for_room(leaf, false);
            }
            if (rocksdb_leaf_file_bytes(leaf) < leaf->options.write_buffer_bytes) {
                rocksdb_leaf_resume_compactions(leaf); /* there is too little data to matter */
            }
            start_threads(leaf);
            scrub_start(leaf);
            return leaf;
        }
        const bool lacks_room = room_is_lacking(path, ret_text);
        may_retry = rocksdb_leaf_is_damaged(leaf) || rocksdb_leaf_is_halted(leaf) || (lacks_room && !has_lacked_room);
        has_lacked_room = lacks_room;
        free_leaf(leaf);
    }
    return NULL;
}

/* All that the journal has goes into tables, unless there is no room: then the next start finds it there. */
static void empty_journal(struct rocksdb_leaf *leaf) {
    rocksdb_leaf_end_syncer(leaf);
    pthread_join(leaf->syncer, NULL);
    journal_end_volume(&leaf->journal);
    journal_begin_close(&leaf->journal);
    pthread_join(leaf->flusher, NULL);
}

bool rocksdb_leaf_close(struct rocksdb_leaf *leaf) {
    rocksdb_leaf_stop_reclaiming(leaf);
    work_queue_stop(&leaf->writes);
    work_queue_stop(&leaf->reads);
    work_queue_stop(&leaf->scans);
    pthread_join(leaf->writer, NULL);
    for (uint32_t i = 0; i < leaf->reader_count; i++) {
        pthread_join(leaf->readers[i], NULL);
        pthread_join(leaf->scanners[i], NULL);
    }
    if (!leaf->options.is_read_only) {
        work_queue_stop(&leaf->bulks);
        pthread_join(leaf->bulk_thread, NULL);
        empty_journal(leaf);
    }
    scrub_stop(leaf);
    bool whole = !atomic_load(&leaf->failed);
    free_leaf(leaf);
    return whole;
}

enum rocksdb_leaf_recovery rocksdb_leaf_recovery(const struct rocksdb_leaf *leaf) {
    return leaf->recovery;
}

struct view rocksdb_leaf_report(const struct rocksdb_leaf *leaf) {
    return buffer_view(&leaf->report);
}

bool rocksdb_leaf_is_damaged(const struct rocksdb_leaf *leaf) {
    return atomic_load(&leaf->is_damaged);
}

bool rocksdb_leaf_is_halted(const struct rocksdb_leaf *leaf) {
    return atomic_load(&leaf->is_halted);
}

bool rocksdb_leaf_pass_damage(struct rocksdb_leaf *leaf, enum leaf_family family, struct view reached,
                              struct buffer *ret_next) {
    cursor_find_resume(leaf->database, leaf->families[family], reached, AFTER_ALL_KEYS, ret_next);
    return !view_equal(buffer_view(ret_next), AFTER_ALL_KEYS);
}

/* Once a run: all that is found until the database is opened again is found by that, too. */
void rocksdb_leaf_note(struct rocksdb_leaf *leaf, const struct damage *damage) {
    if (!leaf->options.is_read_only && !atomic_exchange(&leaf->is_damaged, true) && !damage_note(leaf->path, damage)) {
        atomic_store(&leaf->is_damaged, false); /* the disk is full, say: it is met again */
    }
}

static void note(struct rocksdb_leaf *leaf, const char *error, struct damage damage) {
    if (damage_parse(error, &damage.block)) {
        rocksdb_leaf_note(leaf, &damage);
    }
}

void rocksdb_leaf_note_damage(struct rocksdb_leaf *leaf, const char *error, enum leaf_family family, struct view key) {
    struct damage damage = {.has_key = true, .family = family};
    damage.key_bytes = key.size < sizeof(damage.key) ? key.size : sizeof(damage.key);
    if (damage.key_bytes > 0) {
        memcpy(damage.key, key.data, damage.key_bytes);
    }
    note(leaf, error, damage);
}

void rocksdb_leaf_note_compaction(struct rocksdb_leaf *leaf, const char *error) {
    note(leaf, error, (struct damage){.has_key = false});
}

void rocksdb_leaf_fail(struct rocksdb_leaf *leaf, char *text) {
    rocksdb_leaf_note_compaction(leaf, text);
    pthread_mutex_lock(&leaf->failure_mutex);
    if (leaf->failure[0] == '\0') {
        tell(leaf->failure, text);
    }
    pthread_mutex_unlock(&leaf->failure_mutex);
    const bool awaits_repair = damage_is_corruption(text) && rocksdb_leaf_is_damaged(leaf);
    atomic_store(awaits_repair ? &leaf->must_reopen : &leaf->failed, true);
    rocksdb_free(text);
    journal_give_up(&leaf->journal);
}

char *rocksdb_leaf_error(const char *what, int number) {
    char *text = NULL;
    if (number != 0) {
        int size = asprintf(&text, "%s: %s", what, strerrordesc_np(number));
        ENSURE(size > 0);
    }
    return text;
}

void rocksdb_leaf_fail_by(struct rocksdb_leaf *leaf, const char *what, int error) {
    rocksdb_leaf_fail(leaf, rocksdb_leaf_error(what, error));
}

uint64_t rocksdb_leaf_sync_delay_ns(const struct rocksdb_leaf *leaf) {
    uint64_t began_ns = atomic_load_explicit(&leaf->sync_began_ns, memory_order_relaxed);
    uint64_t delay_ns = atomic_load_explicit(&leaf->sync_delay_ns, memory_order_relaxed);
    uint64_t now_ns = instant_now().ns;
    uint64_t under_way_ns = began_ns == 0 || began_ns > now_ns ? 0 : now_ns - began_ns;
    return under_way_ns > delay_ns ? under_way_ns : delay_ns;
}

void rocksdb_leaf_failure(struct rocksdb_leaf *leaf, char ret_text[ROCKSDB_LEAF_TEXT_BYTES]) {
    pthread_mutex_lock(&leaf->failure_mutex);
    memcpy(ret_text, leaf->failure, ROCKSDB_LEAF_TEXT_BYTES);
    pthread_mutex_unlock(&leaf->failure_mutex);
}

char *rocksdb_leaf_flush_memtable(struct rocksdb_leaf *leaf, rocksdb_column_family_handle_t *family) {
    char *error = NULL;
    rocksdb_flushoptions_t *options = rocksdb_flushoptions_create();
    rocksdb_flush_cf(leaf->database, options, family, &error);
    rocksdb_flushoptions_destroy(options);
    return error;
}

char *rocksdb_leaf_link_files(struct rocksdb_leaf *leaf, const char *path) {
    char *error = NULL;
    rocksdb_checkpoint_t *checkpoint = rocksdb_checkpoint_object_create(leaf->database, &error);
    if (error == NULL) {
        rocksdb_checkpoint_create(checkpoint, path, 0, &error);
        rocksdb_checkpoint_object_destroy(checkpoint);
    }
    return error;
}

bool rocksdb_leaf_drain(struct rocksdb_leaf *leaf, char ret_text[ROCKSDB_LEAF_TEXT_BYTES]) {
    if (!journal_drain(&leaf->journal)) {
        tell(ret_text, atomic_load(&leaf->failed)
                           ? "cannot flush the write-ahead log to tables: storage has failed"
                           : "cannot flush the write-ahead log to tables: the disk is full, or the node is stopping");
        return false;
    }
    return true;
}

bool rocksdb_leaf_checkpoint(struct rocksdb_leaf *leaf, const char *path, char ret_text[ROCKSDB_LEAF_TEXT_BYTES]) {
    if (!rocksdb_leaf_drain(leaf, ret_text)) {
        return false;
    }
    pthread_mutex_lock(&leaf->flush_mutex);
    char *error = rocksdb_leaf_link_files(leaf, path);
    pthread_mutex_unlock(&leaf->flush_mutex);
    if (error != NULL) {
        tell(ret_text, error);
    }
    bool made = error == NULL;
    rocksdb_free(error);
    return made;
}

uint64_t rocksdb_leaf_sum(const struct rocksdb_leaf *leaf, const char *property) {
    uint64_t sum = 0;
    for (size_t i = 0; i < LEAF_FAMILY_COUNT; i++) {
        uint64_t value = 0;
        rocksdb_property_int_cf(leaf->database, leaf->families[i], property, &value);
        sum += value;
    }
    return sum;
}

uint64_t rocksdb_leaf_file_bytes(const struct rocksdb_leaf *leaf) {
    return rocksdb_leaf_sum(leaf, "rocksdb.live-sst-files-size") +
           rocksdb_leaf_sum(leaf, "rocksdb.live-blob-file-size");
}

uint64_t rocksdb_leaf_tables_in_level(const struct rocksdb_leaf *leaf, enum leaf_family family, uint32_t level) {
    char property[sizeof("rocksdb.num-files-at-level4294967295")];
    (void)snprintf(property, sizeof(property), "rocksdb.num-files-at-level%u", level);
    char *count = rocksdb_property_value_cf(leaf->database, leaf->families[family], property);
    uint64_t tables = count == NULL ? 0 : strtoull(count, NULL, 10);
    rocksdb_free(count);
    return tables;
}

uint64_t rocksdb_leaf_young_tables(const struct rocksdb_leaf *leaf) {
    return rocksdb_leaf_tables_in_level(leaf, LEAF_OBJECTS, 0);
}

static uint64_t objects_about(const struct rocksdb_leaf *leaf) {
    uint64_t count = 0;
    rocksdb_property_int_cf(leaf->database, leaf->families[LEAF_OBJECTS], "rocksdb.estimate-num-keys", &count);
    return count;
}

size_t rocksdb_leaf_oversized_bytes(const struct rocksdb_leaf *leaf) {
    return atomic_load_explicit(&leaf->journal.oversized_bytes, memory_order_relaxed);
}

void rocksdb_leaf_statistics(struct rocksdb_leaf *leaf, struct rocksdb_leaf_statistics *ret_statistics) {
    *ret_statistics = (struct rocksdb_leaf_statistics){
        .batches = atomic_load_explicit(&leaf->batches, memory_order_relaxed),
        .groups = atomic_load_explicit(&leaf->groups, memory_order_relaxed),
        .syncs = atomic_load_explicit(&leaf->syncs, memory_order_relaxed),
        .open_snapshots = atomic_load(&leaf->snapshots.open_count),
        .memory_reads = atomic_load_explicit(&leaf->memory_reads, memory_order_relaxed),
        .disk_reads = atomic_load_explicit(&leaf->disk_reads, memory_order_relaxed),
        .memtable_bytes =
            rocksdb_leaf_sum(leaf, "rocksdb.cur-size-all-mem-tables") + atomic_load(&leaf->journal.memory_bytes),
        .table_reader_bytes = rocksdb_leaf_sum(leaf, "rocksdb.estimate-table-readers-mem"),
        .file_bytes = rocksdb_leaf_file_bytes(leaf),
        .objects_about = objects_about(leaf),
        .is_stalled = rocksdb_leaf_sum(leaf, "rocksdb.is-write-stopped") > 0 || atomic_load(&leaf->is_behind),
        .is_full = rocksdb_leaf_is_full(leaf),
        .has_failed = atomic_load(&leaf->failed),
    };
}

/* RocksDB reports the error only to a write. An empty one is enough. */
char *rocksdb_leaf_background_error(struct rocksdb_leaf *leaf) {
    char *error = NULL;
    rocksdb_writebatch_t *batch = rocksdb_writebatch_create();
    rocksdb_write(leaf->database, leaf->write_probe, batch, &error);
    rocksdb_writebatch_destroy(batch);
    if (error != NULL && view_starts_with(view_of_string(error), VIEW("Result incomplete"))) {
        rocksdb_free(error); /* writes only wait for a compaction */
        return NULL;
    }
    return error;
}

uint64_t rocksdb_leaf_error_count(const struct rocksdb_leaf *leaf) {
    uint64_t errors = 0;
    rocksdb_property_int_cf(leaf->database, leaf->families[DEFAULT_FAMILY], "rocksdb.background-errors", &errors);
    return errors;
}

void rocksdb_leaf_look_for_errors(struct rocksdb_leaf *leaf) {
    const uint64_t errors = rocksdb_leaf_error_count(leaf);
    if (errors == leaf->errors_seen || atomic_load(&leaf->failed)) {
        return;
    }
    leaf->errors_seen = errors;
    char *error = rocksdb_leaf_background_error(leaf);
    if (error != NULL && !room_is_lacking(leaf->path, error)) {
        rocksdb_leaf_fail(leaf, error);
    } else if (error != NULL) {
        atomic_store(&leaf->must_reopen, true);
        rocksdb_free(error);
    } else {
        room_note_failed_compaction(leaf);
    }
}

bool rocksdb_leaf_is_full(const struct rocksdb_leaf *leaf) {
    return atomic_load(&leaf->is_full) || atomic_load(&leaf->lacks_room) || atomic_load(&leaf->flush_lacks_room);
}

bool rocksdb_leaf_has_failed(const struct rocksdb_leaf *leaf) {
    return atomic_load(&leaf->failed);
}

void rocksdb_leaf_give_up(struct rocksdb_leaf *leaf) {
    atomic_store(&leaf->gives_up, true);
    journal_give_up(&leaf->journal);
}

#if defined(__has_feature)
#if __has_feature(thread_sanitizer)
/* RocksDB isn't instrumented, so ThreadSanitizer doesn't see the reference counts by which one of its threads frees
 * what another has just read; nor how it hands zstd's buffers on. Races of ours have no frame of either in them. */
const char *__tsan_default_suppressions(void);
const char *__tsan_default_suppressions(void) {
    return "race:librocksdb.so\nrace:libzstd.so\n";
}
#endif
#endif
