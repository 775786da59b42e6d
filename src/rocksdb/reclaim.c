/* Gives back the space of deleted records. A deletion is small, so even deleting everything may neither fill a WAL
 * segment nor make RocksDB compact. While deletions keep coming they do both sooner or later, so this file acts only
 * once they have stopped. */
#include "base/codec.h"
#include "rocksdb/flush.h"
#include "rocksdb/small_file.h"

#define DROPPED_FILE "dropped-bytes"

enum {
    FILE_BYTES_MIN = 4 * 1024 * 1024,
    /* A key that a client has deleted can have three entries: its value, its tombstone and its deletion. */
    ENTRIES_PER_DELETION_MAX = 6,
    TABLE_BYTES_PER_DROPPED_MAX = 12,
    QUIET_DIVISOR = 100, /* deletions have stopped if their number has changed by less than this part of the entries */
};

struct table_counts {
    uint64_t entries; /* deletions included */
    uint64_t deletions;
    uint64_t bytes; /* without large values */
};

static struct table_counts count_tables(const rocksdb_livefiles_t *files, enum leaf_family family) {
    struct table_counts counts = {0};
    for (int i = 0; i < rocksdb_livefiles_count(files); i++) {
        if (strcmp(rocksdb_livefiles_column_family_name(files, i), rocksdb_family_names[family]) == 0) {
            counts.bytes += rocksdb_livefiles_size(files, i);
            counts.entries += rocksdb_livefiles_entries(files, i);
            counts.deletions += rocksdb_livefiles_deletions(files, i);
        }
    }
    return counts;
}

static bool is_worth_compacting(struct table_counts counts) {
    return counts.deletions > 0 && counts.deletions * ENTRIES_PER_DELETION_MAX >= counts.entries;
}

static uint64_t dropped_bytes(const struct rocksdb_leaf *leaf) {
    struct buffer contents = {0};
    (void)small_file_read(leaf->path, DROPPED_FILE, &contents);
    struct reader reader = reader_of(buffer_view(&contents));
    const uint64_t bytes = read_u64(&reader);
    buffer_release(&contents);
    return bytes;
}

void rocksdb_leaf_note_dropped(struct rocksdb_leaf *leaf, uint64_t bytes) {
    bytes = htole64(dropped_bytes(leaf) + bytes);
    (void)small_file_replace(leaf->path, DROPPED_FILE, view_of(&bytes, sizeof(bytes)));
}

/* The last level is compacted too, because a table of deletions that overlaps no other is ingested there. A failure
 * becomes RocksDB's background error, like that of any compaction. */
static void *compact(void *self) {
    enum { FORCE_LAST_LEVEL_ONCE = 3 }; /* BottommostLevelCompaction::kForceOptimized */
    struct rocksdb_leaf *leaf = self;
    rocksdb_compactoptions_t *options = rocksdb_compactoptions_create();
    rocksdb_compactoptions_set_exclusive_manual_compaction(options, 0);
    rocksdb_compactoptions_set_bottommost_level_compaction(options, FORCE_LAST_LEVEL_ONCE);
    rocksdb_compact_range_cf_opt(leaf->database, leaf->families[leaf->reclaim.family], options, NULL, 0, NULL, 0);
    rocksdb_compactoptions_destroy(options);
    return NULL;
}

/* If there is no thread to be had, the next call tries again. */
static void start_compaction(struct rocksdb_leaf *leaf, enum leaf_family family) {
    leaf->reclaim.family = family;
    leaf->reclaim.has_thread = pthread_create(&leaf->reclaim.thread, NULL, compact, leaf) == 0;
}

void rocksdb_leaf_stop_reclaiming(struct rocksdb_leaf *leaf) {
    if (leaf->reclaim.has_thread) {
        rocksdb_disable_manual_compaction(leaf->database);
        pthread_join(leaf->reclaim.thread, NULL);
        leaf->reclaim.has_thread = false;
    }
}

void rocksdb_leaf_reclaim_space(struct rocksdb_leaf *leaf) {
    struct reclaim *reclaim = &leaf->reclaim;
    snapshots_close_idle(&leaf->snapshots);
    staged_checkpoint_delete_if_idle(leaf);
    flush_halt_if_there_is_room(leaf); /* a move may be waiting for that, with no WAL segment to flush */
    if (reclaim->has_thread && pthread_tryjoin_np(reclaim->thread, NULL) == 0) {
        reclaim->has_thread = false;
        if (reclaim->family == LEAF_OBJECTS && dropped_bytes(leaf) == reclaim->dropped_bytes_seen) {
            (void)small_file_remove(leaf->path, DROPPED_FILE);
        }
    }
    if (reclaim->has_thread || rocksdb_leaf_file_bytes(leaf) < FILE_BYTES_MIN || rocksdb_leaf_is_full(leaf) ||
        rocksdb_leaf_has_failed(leaf)) {
        return;
    }
    const rocksdb_livefiles_t *files = rocksdb_livefiles(leaf->database);
    const struct table_counts objects = count_tables(files, LEAF_OBJECTS);
    const struct table_counts hints = count_tables(files, LEAF_HINTS);
    rocksdb_livefiles_destroy(files);
    const uint64_t unflushed = atomic_load(&leaf->journal.deletions);
    const struct table_counts all = {.entries = objects.entries + hints.entries + unflushed,
                                     .deletions = objects.deletions + hints.deletions + unflushed};
    const uint64_t few = all.entries / QUIET_DIVISOR;
    const bool is_quiet =
        all.deletions <= reclaim->deletions_seen + few && reclaim->deletions_seen <= all.deletions + few;
    reclaim->deletions_seen = all.deletions;
    const uint64_t dropped = dropped_bytes(leaf);
    const bool has_stopped_dropping = dropped == reclaim->dropped_bytes_seen;
    reclaim->dropped_bytes_seen = dropped;
    if (has_stopped_dropping && dropped * TABLE_BYTES_PER_DROPPED_MAX > objects.bytes) {
        start_compaction(leaf, LEAF_OBJECTS);
    } else if (is_quiet && unflushed > few && is_worth_compacting(all)) {
        (void)journal_try_end_volume(&leaf->journal); /* or else at the next call */
    } else if (is_quiet && (is_worth_compacting(objects) || is_worth_compacting(hints))) {
        start_compaction(leaf, is_worth_compacting(objects) ? LEAF_OBJECTS : LEAF_HINTS);
    }
}
