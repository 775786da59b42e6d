/* Scrubs the files other than tables and blob files. The running node has a good copy of each. A start can do without
 * the summaries and RocksDB's OPTIONS, so those are left out. */
#include "rocksdb/metadata_copy.h"
#include "rocksdb/metadata_copy_format.h"
#include "rocksdb/scrub/state.h"
#include "rocksdb/small_file.h"

#include <errno.h>

void scrub_load_constants(struct scrub *scrub) {
    const char *const names[CONSTANT_FILES] = {"IDENTITY", "boot-id", scrub->leaf->options.constant_file};
    for (size_t i = 0; i < CONSTANT_FILES; i++) {
        struct constant_file *constant = &scrub->constants[i];
        constant->name = names[i];
        if (names[i] != NULL && small_file_read(scrub->leaf->path, names[i], &constant->contents) != 0) {
            buffer_clear(&constant->contents);
        }
    }
}

/* A new file avoids a bad sector, but a full disk may have no room for one. */
static void scrub_constant(struct scrub *scrub, const struct constant_file *constant) {
    const struct view contents = buffer_view(&constant->contents);
    struct disk_file file;
    const bool is_open = disk_file_open(&file, scrub->leaf->path, constant->name, READ_FROM_DISK);
    if ((is_open || file.error == ENOENT) && !view_equal(disk_file_read_all(&file), contents)) {
        const bool is_repaired = small_file_replace(scrub->leaf->path, constant->name, contents) == 0 ||
                                 (disk_file_size(&file) == contents.size && disk_file_overwrite(&file, 0, contents));
        scrub_report(scrub, constant->name, is_repaired ? SCRUB_REPAIRED : SCRUB_UNREPAIRED, file.error);
    }
    disk_file_close(&file);
}

/* The copy is removed first, because the refresh would otherwise compare it through the page cache. */
static void scrub_metadata_copy(struct scrub *scrub) {
    struct rocksdb_leaf *leaf = scrub->leaf;
    struct disk_file file;
    struct view entries;
    if (disk_file_open(&file, leaf->path, METADATA_COPY_FILE, READ_FROM_DISK) &&
        !metadata_copy_decode(disk_file_read_all(&file), &entries)) {
        pthread_mutex_lock(&leaf->flush_mutex);
        (void)small_file_remove(leaf->path, METADATA_COPY_FILE);
        char *error = metadata_copy_refresh(leaf);
        pthread_mutex_unlock(&leaf->flush_mutex);
        scrub_report(scrub, METADATA_COPY_FILE, error == NULL ? SCRUB_REPAIRED : SCRUB_UNREPAIRED, file.error);
        rocksdb_free(error);
    }
    disk_file_close(&file);
}

/* A segment's memtable has the same bytes as its file. A flush may delete the file once the segment has ended. The
 * reads are not paced, because no memtable is freed while the scrub looks at one. Returns false if only memory has the
 * segment's writes. */
static bool scrub_segment(struct scrub *scrub, const struct journal_volume *segment) {
    const struct view synced = view_of(segment->generation.image, atomic_load(&segment->synced));
    struct disk_file file;
    enum scrub_outcome outcome = SCRUB_INTACT;
    if (!disk_file_open(&file, scrub->leaf->path, segment->name, READ_FROM_DISK)) {
        outcome = file.error == ENOENT && !atomic_load(&segment->is_ended) ? SCRUB_UNREPAIRED : SCRUB_INTACT;
    } else if (!disk_file_has(&file, 0, synced) && !disk_file_is_deleted(&file)) {
        outcome =
            disk_file_overwrite(&file, 0, synced) || disk_file_is_deleted(&file) ? SCRUB_REPAIRED : SCRUB_UNREPAIRED;
    }
    scrub_report(scrub, segment->name, outcome, file.error);
    disk_file_close(&file);
    return outcome != SCRUB_UNREPAIRED;
}

static void scrub_segments(struct scrub *scrub) {
    struct journal *journal = &scrub->leaf->journal;
    struct journal_reader reader = {.epoch = 0};
    bool are_on_disk = true;
    journal_reader_join(journal, &reader);
    journal_look(journal, &reader);
    for (const struct journal_volume *at = journal_newest(journal); at != NULL; at = journal_older(at)) {
        are_on_disk &= scrub_segment(scrub, at);
    }
    journal_reader_leave(journal, &reader);
    if (!are_on_disk) {
        journal_end_volume(journal); /* the flush makes the writes durable again */
    }
}

void scrub_control_files(struct scrub *scrub) {
    const char *folder = scrub->leaf->path;
    const struct file_name manifest = manifest_name(scrub->manifest.number);
    scrub_report(scrub, "CURRENT", manifest_scrub_current(folder), 0);
    scrub_report(scrub, manifest.text, manifest_scrub(&scrub->manifest, folder), 0);
    for (size_t i = 0; i < CONSTANT_FILES; i++) {
        if (buffer_size(&scrub->constants[i].contents) > 0) {
            scrub_constant(scrub, &scrub->constants[i]);
        }
    }
    scrub_metadata_copy(scrub);
    scrub_segments(scrub);
}
