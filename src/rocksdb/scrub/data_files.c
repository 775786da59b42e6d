/* Scrubs a table or a blob file, and tries the repairs that lose nothing before the one that needs a restart:
 *
 *      structure   the spare, or the page cache --> a compaction, with the index in RocksDB's memory
 *      data        the page cache --> a note (rocksdb/damage.h) */
#include "base/numbers.h"
#include "rocksdb/cursor.h"
#include "rocksdb/damage.h"
#include "rocksdb/scrub/state.h"
#include "rocksdb/space/compaction.h"

#include <errno.h>
#include <stdio.h>

enum { PIECE_BYTES = 1024 * 1024 };

struct inspection {
    struct scrub *scrub;
    const struct live_file *file;
    struct file_name name;
    struct disk_file disk;
    struct file_layout layout;
    bool has_restored_data;
};

void scrub_list_data_files(const struct rocksdb_leaf *leaf, struct buffer *files) {
    for (uint32_t family = 0; family < LEAF_FAMILY_COUNT; family++) {
        struct store_files listed;
        store_files_init(&listed, leaf, (enum leaf_family)family);
        for (const struct store_file *at = listed.items; at < listed.items + listed.count; at++) {
            const struct live_file file = {
                .number = at->id.number,
                .bytes = at->bytes + (at->id.is_blob ? BLOB_FILE_HEADER_BYTES + BLOB_FILE_FOOTER_BYTES : 0),
                .sequence = at->last_sequence,
                .family = family,
                .is_blob = at->id.is_blob,
            };
            buffer_append(files, &file, sizeof(file));
        }
        store_files_release(&listed);
    }
}

static bool is_live(const struct inspection *inspection) {
    struct store_files files;
    store_files_init(&files, inspection->scrub->leaf, (enum leaf_family)inspection->file->family);
    const bool is_listed = store_files_contain(&files, (struct file_id){.number = inspection->file->number});
    store_files_release(&files);
    return is_listed;
}

/* The scrub is stopping, or a compaction has replaced the file. */
static bool is_cancelled(const struct inspection *inspection) {
    return inspection->disk.error == ECANCELED || !scrub_pace(inspection->scrub, 0) || !is_live(inspection);
}

static void report(const struct inspection *inspection, enum scrub_outcome outcome) {
    scrub_report(inspection->scrub, inspection->name.text, outcome, inspection->disk.error);
}

/* The repair at a start never takes an I/O error for damage, so a restart would not help with one. */
static void note_table(const struct inspection *inspection, struct extent extent) {
    struct damage damage = {.block = {.offset = extent.offset, .bytes = extent.bytes}};
    (void)snprintf(damage.block.file, sizeof(damage.block.file), "%.*s", DAMAGE_FILE_BYTES - 1, inspection->name.text);
    if (inspection->disk.error == 0) {
        rocksdb_leaf_note(inspection->scrub->leaf, &damage);
    }
    if (!rocksdb_leaf_is_damaged(inspection->scrub->leaf)) {
        report(inspection, SCRUB_UNREPAIRED);
    }
}

/* ---- structure ---- */

static enum file_verdict check_structure(struct inspection *inspection) {
    return disk_file_size(&inspection->disk) != inspection->file->bytes
               ? FILE_DAMAGED
               : file_check_structure(inspection->file, disk_file_source(&inspection->disk), &inspection->layout);
}

static void rewrite_table(const struct inspection *inspection) {
    struct store_files files;
    store_files_init(&files, inspection->scrub->leaf, (enum leaf_family)inspection->file->family);
    for (size_t i = 0; i < files.table_count; i++) {
        if (files.items[i].id.number == inspection->file->number) {
            compaction_rewrite(inspection->scrub->leaf, files.family, &files.items[i]);
        }
    }
    store_files_release(&files);
}

/* Returns whether the file is still in use, and now has an intact structure. */
static bool repair_structure(struct inspection *inspection) {
    struct rocksdb_leaf *leaf = inspection->scrub->leaf;
    spare_save(leaf->path, inspection->file, READ_FROM_CACHE);
    (void)spare_restore(leaf->path, inspection->file, &inspection->disk);
    if (check_structure(inspection) == FILE_INTACT) {
        report(inspection, SCRUB_REPAIRED);
        inspection->disk.error = 0;
        return true;
    }
    if (is_cancelled(inspection)) {
        return false;
    }
    if (!rocksdb_leaf_is_full(leaf) && inspection->disk.descriptor >= 0) {
        rewrite_table(inspection);
    }
    /* A restart would lose the whole file, which the node can still read. */
    report(inspection, is_live(inspection) ? SCRUB_UNREPAIRED : SCRUB_REPAIRED);
    return false;
}

/* ---- data ---- */

static bool restore_from_cache(struct inspection *inspection, struct extent extent) {
    struct disk_file cache;
    bool has_written = false;
    (void)disk_file_open(&cache, inspection->scrub->leaf->path, inspection->name.text, READ_FROM_CACHE);
    for (uint64_t at = extent.offset, end = at + extent.bytes; at < end; at += PIECE_BYTES) {
        const struct view bytes = disk_file_read(&cache, (struct extent){at, min_u64(end - at, PIECE_BYTES)});
        if (!disk_file_has(&inspection->disk, at, bytes) && inspection->disk.error != ECANCELED) {
            has_written |= disk_file_overwrite(&inspection->disk, at, bytes);
        }
    }
    disk_file_close(&cache);
    return has_written;
}

struct page {
    struct buffer next_key;
    size_t bytes;
};

static bool read_page(void *self, struct view key, struct view value) {
    struct page *page = self;
    buffer_set(&page->next_key, key);
    buffer_append_byte(&page->next_key, 0);
    page->bytes += key.size + value.size;
    return page->bytes < PIECE_BYTES;
}

/* Only RocksDB knows whether a key still refers to a damaged blob, so the records after the last intact one are read.
 * That scan notes the damage if it meets any. Otherwise the blob is garbage, and the result is true. */
static bool note_blob(const struct inspection *inspection, struct buffer *from) {
    struct rocksdb_leaf *leaf = inspection->scrub->leaf;
    struct page page = {.bytes = PIECE_BYTES};
    enum leaf_status status = LEAF_DONE;
    while (status == LEAF_DONE && page.bytes >= PIECE_BYTES && scrub_pace(inspection->scrub, page.bytes)) {
        page.bytes = 0;
        status = rocksdb_leaf_scan(leaf, (enum leaf_family)inspection->file->family, buffer_view(from), AFTER_ALL_KEYS,
                                   read_page, &page);
        buffer_swap(from, &page.next_key);
    }
    buffer_release(&page.next_key);
    const bool is_garbage = status == LEAF_DONE && inspection->disk.error == 0;
    if (!is_garbage && !rocksdb_leaf_is_damaged(leaf)) {
        report(inspection, SCRUB_UNREPAIRED);
    }
    return is_garbage;
}

/* Reads on, and repairs what it can from the page cache. Returns true if it has stopped at other damage. */
static bool find_lasting_damage(struct inspection *inspection, struct file_position *position,
                                struct extent *ret_damage) {
    uint64_t restored_offset = UINT64_MAX;
    for (;;) {
        const bool is_damaged = file_find_damage(inspection->file, disk_file_source(&inspection->disk),
                                                 &inspection->layout, position, ret_damage);
        if (is_damaged && ret_damage->offset == restored_offset) {
            return true;
        }
        inspection->has_restored_data |= restored_offset != UINT64_MAX;
        if (!is_damaged || is_cancelled(inspection) || !restore_from_cache(inspection, *ret_damage)) {
            return is_damaged;
        }
        restored_offset = ret_damage->offset;
    }
}

/* A damaged blob that is garbage stays in its file, and must not hide the blobs after it from the scrub. */
static void check_blobs_after(struct inspection *inspection, struct extent damage) {
    struct file_position position = {0};
    do {
        position.next = damage.offset + damage.bytes - inspection->layout.data.offset;
    } while (find_lasting_damage(inspection, &position, &damage) && !is_cancelled(inspection));
    buffer_release(&position.last_key);
}

static void check_data(struct inspection *inspection) {
    struct file_position position = {0};
    struct extent damage;
    bool is_usable = !find_lasting_damage(inspection, &position, &damage);
    if (!is_usable && !is_cancelled(inspection)) {
        if (inspection->file->is_blob) {
            check_blobs_after(inspection, damage);
            is_usable = !is_cancelled(inspection) && note_blob(inspection, &position.last_key);
        } else {
            note_table(inspection, damage);
        }
    }
    if (is_usable && inspection->has_restored_data) {
        report(inspection, SCRUB_REPAIRED);
    }
    buffer_release(&position.last_key);
}

void scrub_data_file(struct scrub *scrub, const struct live_file *file) {
    struct inspection inspection = {.scrub = scrub, .file = file, .name = live_file_name(file)};
    const bool is_open = disk_file_open(&inspection.disk, scrub->leaf->path, inspection.name.text, READ_FROM_DISK);
    if (is_open || inspection.disk.error == ENOENT) {
        inspection.disk.pace = scrub_pace;
        inspection.disk.pace_self = scrub;
        const enum file_verdict verdict = check_structure(&inspection);
        if (verdict == FILE_INTACT && !rocksdb_leaf_is_full(scrub->leaf)) {
            spare_save(scrub->leaf->path, file, READ_FROM_DISK);
        }
        if (verdict == FILE_INTACT ||
            (verdict == FILE_DAMAGED && !is_cancelled(&inspection) && repair_structure(&inspection))) {
            check_data(&inspection);
        }
    } else if (inspection.disk.error != EMFILE && inspection.disk.error != ENFILE) {
        report(&inspection, SCRUB_UNREPAIRED);
    }
    file_layout_release(&inspection.layout);
    disk_file_close(&inspection.disk);
}
