#include "rocksdb/space/collection.h"

#include "base/numbers.h"
#include "rocksdb/room.h"
#include "rocksdb/space/compaction.h"
#include "rocksdb/space/rebuild.h"
#include "rocksdb/space/rewrite.h"

#include <stdlib.h>

struct collection {
    struct rocksdb_leaf *leaf;
    struct store_files files; /* at the start, with the blob files sorted by their share of garbage */
    struct collection_plan plan;
    size_t emptied_blob_files; /* counted from the first one */
    uint64_t errors_before;
};

static bool goes_on(const struct collection *collection) {
    return !rocksdb_leaf_stops_reclaiming(collection->leaf) &&
           rocksdb_leaf_error_count(collection->leaf) == collection->errors_before;
}

/* A compaction drops a record only if it sees the newer one. A flush that lacks space is not waited for, because it may
 * need the space that this collection frees. */
static void flush_log(struct rocksdb_leaf *leaf) {
    const uint64_t last = journal_last_number(&leaf->journal);
    if (!atomic_load(&leaf->flush_lacks_room)) {
        journal_end_volume(&leaf->journal);
    }
    while (!journal_has_flushed(&leaf->journal, last) && !atomic_load(&leaf->flush_lacks_room) &&
           !rocksdb_leaf_stops_reclaiming(leaf)) {
        room_pause();
    }
}

/* Rewriting a file that a backup shares takes space instead of freeing it, and must not cost clients theirs. */
static bool is_affordable(const struct collection *collection) {
    const struct disk_space space = rocksdb_leaf_space(collection->leaf);
    uint64_t taken = 0;
    uint64_t freed = 0;
    for (size_t i = 0; i < collection->files.count; i++) {
        const struct store_file *file = &collection->files.items[i];
        if (collection_plan_touches(&collection->plan, file)) {
            const bool is_shared = store_file_is_shared(collection->leaf, file->id);
            taken += is_shared ? store_file_live_bytes(file) : 0;
            freed += is_shared ? 0 : file->garbage_bytes;
        }
    }
    return taken <= freed || taken - freed <= disk_space_until(&space, SPACE_LOW) / 2;
}

/* If a backup makes the plan unaffordable, the garbage of the other files may still be worth collecting. */
static bool make_affordable_plan(struct collection *collection, struct collection_terms terms) {
    struct store_files *files = &collection->files;
    if (collection_plan_make(files, terms, &collection->plan) && is_affordable(collection)) {
        return true;
    }
    for (struct store_file *file = files->items; file < files->items + files->count; file++) {
        if (file->garbage_bytes > 0 && store_file_is_shared(collection->leaf, file->id)) {
            file->garbage_bytes = 0;
        }
    }
    return collection_plan_make(files, terms, &collection->plan) && is_affordable(collection);
}

/* statvfs() does not show a quota, and meeting one inside RocksDB costs a restart. Until a collection has succeeded,
 * the space is therefore tested first, or the node could restart again and again. */
static bool fits_in_quota(const struct collection *collection) {
    struct rocksdb_leaf *leaf = collection->leaf;
    uint64_t bytes = ROOM_MARGIN_BYTES;
    for (size_t i = 0; i < collection->files.count; i++) {
        const struct store_file *file = &collection->files.items[i];
        bytes += collection_plan_touches(&collection->plan, file) ? store_file_live_bytes(file) : 0;
    }
    bytes = min_u64(bytes, compaction_usual_bytes(leaf));
    return leaf->reclaim.has_succeeded || bytes > room_for_tables(leaf) / 2 || room_is_available(leaf->path, bytes);
}

static int by_share_of_garbage(const void *a, const void *b) {
    const struct store_file *first = a;
    const struct store_file *second = b;
    return compare_u64(second->garbage_bytes * first->bytes, first->garbage_bytes * second->bytes);
}

/* Rewritten values exist twice until the compactions end. So a collection takes only the best victims: as many as the
 * reserve allows, or on an ample disk up to a sixteenth of the store. The victims that look best are often those whose
 * samples were misleading, so the budget counts the bytes that were really written. */
static void empty_blob_files(struct collection *collection, uint64_t spare_bytes) {
    enum { STORE_PARTS = 16 };
    struct rocksdb_leaf *leaf = collection->leaf;
    const struct store_files *files = &collection->files;
    struct store_file *blobs = files->items + files->table_count;
    const struct disk_space space = rocksdb_leaf_space(leaf);
    const uint64_t ample = min_u64(space.data_bytes / STORE_PARTS, disk_space_until(&space, SPACE_LOW) / 2);
    const uint64_t budget = max_u64(ample, room_for_rewrites(leaf));
    struct rewrite rewrite = {.leaf = leaf, .family = files->family};
    size_t count = 0;
    qsort(blobs, files->count - files->table_count, sizeof(*blobs), by_share_of_garbage);
    for (; count < files->count - files->table_count && !rewrite.has_failed; count++) {
        const uint64_t bytes = rewrite.written_bytes + store_file_live_bytes(&blobs[count]);
        if (!collection_plan_has_victim(&collection->plan, &blobs[count]) || bytes > spare_bytes ||
            (bytes > budget && count > 0)) {
            break;
        }
        rewrite_blob_file(&rewrite, blobs[count].id);
        atomic_store(&leaf->rewritten_bytes, rewrite.written_bytes);
    }
    collection->emptied_blob_files = rewrite_finish(&rewrite) ? count : 0;
    for (size_t i = 0; i < collection->emptied_blob_files; i++) {
        garbage_note_emptied(&leaf->garbage, files->family, blobs[i].id);
    }
}

/* A table of deletions survives the merge if it overlaps no other. An empty blob file survives if a repair has removed
 * a table that referred to it: RocksDB then deletes it only together with all older ones. */
static void handle_survivors(struct collection *collection) {
    const struct store_files *files = &collection->files;
    struct store_files left;
    store_files_init(&left, collection->leaf, files->family);
    for (size_t i = 0; i < files->table_count + collection->emptied_blob_files && goes_on(collection); i++) {
        const struct store_file *file = &files->items[i];
        if (!collection_plan_has_victim(&collection->plan, file) || !store_files_contain(&left, file->id)) {
            continue;
        }
        if (file->id.is_blob) {
            garbage_note_survivor(&collection->leaf->garbage, files->family, file->id);
        } else {
            compaction_rewrite(collection->leaf, files->family, file);
        }
    }
    store_files_release(&left);
}

/* Returns how much space would be left during the largest compaction, or 0 if that compaction does not fit. */
static uint64_t spare_bytes(const struct collection *collection) {
    struct store_files files;
    store_files_init(&files, collection->leaf, collection->files.family);
    (void)garbage_estimate(&collection->leaf->garbage, &files);
    const uint64_t needed = compaction_needed_bytes(collection->leaf, &files);
    const uint64_t room = room_for_tables(collection->leaf);
    store_files_release(&files);
    return room - min_u64(room, needed);
}

static bool is_in_last_level(const struct store_files *files, const struct store_file *table) {
    return table->level > 0 && table->level == files->items[files->table_count - 1].level;
}

/* This needs no space at all. RocksDB would not notice that a table's references to blob files are gone, and would
 * keep those files. */
static bool delete_empty_table(struct collection *collection) {
    const struct store_files *files = &collection->files;
    bool has_deleted = false;
    for (size_t i = 0; i < files->table_count && !has_deleted && goes_on(collection); i++) {
        const struct store_file *table = &files->items[i];
        has_deleted = (is_in_last_level(files, table) || i + 1 == files->table_count) &&
                      store_file_live_bytes(table) == 0 && !table->refers_to_blobs &&
                      rebuild_move_table(collection->leaf, files->family, table);
    }
    return has_deleted;
}

static bool squeeze_last_level(struct collection *collection) {
    const struct store_files *files = &collection->files;
    bool has_squeezed = false;
    for (size_t i = 0; i < files->table_count && goes_on(collection); i++) {
        const struct store_file *table = &files->items[i];
        if (is_in_last_level(files, table) && collection_plan_has_victim(&collection->plan, table) &&
            store_file_live_bytes(table) < room_for_tables(collection->leaf) &&
            compaction_squeeze(collection->leaf, files->family, table)) {
            has_squeezed = true;
            if (spare_bytes(collection) > 0) {
                break;
            }
        }
    }
    return has_squeezed;
}

static void collect(struct collection *collection) {
    const uint64_t spare = spare_bytes(collection);
    if ((spare == 0 || atomic_load(&collection->leaf->flush_lacks_room)) && delete_empty_table(collection)) {
        return;
    }
    if (spare == 0) {
        if (!squeeze_last_level(collection)) {
            rebuild_run(collection->leaf, collection->files.family);
        }
        return;
    }
    empty_blob_files(collection, spare);
    if (compaction_merge(collection->leaf, collection->files.family, collection->plan.first_key,
                         collection->plan.last_key)) {
        handle_survivors(collection);
    }
    atomic_store(&collection->leaf->rewritten_bytes, 0);
}

static bool has_removed_victim(const struct collection *collection) {
    struct store_files left;
    bool has_removed = false;
    store_files_init(&left, collection->leaf, collection->files.family);
    for (size_t i = 0; i < collection->files.count && !has_removed; i++) {
        const struct store_file *file = &collection->files.items[i];
        has_removed = collection_plan_has_victim(&collection->plan, file) && !store_files_contain(&left, file->id);
    }
    store_files_release(&left);
    return has_removed;
}

bool collection_run(struct rocksdb_leaf *leaf, enum leaf_family family, struct collection_terms terms) {
    struct collection collection = {.leaf = leaf, .errors_before = rocksdb_leaf_error_count(leaf)};
    bool has_succeeded = false;
    store_files_init(&collection.files, leaf, family);
    (void)garbage_estimate(&leaf->garbage, &collection.files);
    if (make_affordable_plan(&collection, terms) && fits_in_quota(&collection)) {
        rocksdb_leaf_resume_compactions(leaf);
        flush_log(leaf);
        collect(&collection);
        has_succeeded =
            goes_on(&collection) && !atomic_load(&leaf->flush_lacks_room) && has_removed_victim(&collection);
    }
    store_files_release(&collection.files);
    return has_succeeded;
}
