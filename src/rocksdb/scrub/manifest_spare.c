#include "rocksdb/scrub/manifest_spare.h"

#include "rocksdb/log_tail.h"
#include "rocksdb/scrub/spare_format.h"
#include "rocksdb/small_file.h"

#include <dirent.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define PREFIX "MANIFEST-"

enum { LOG_BLOCK_BYTES = 32 * 1024 }; /* rocksdb/log_tail.h */

struct file_name manifest_name(uint64_t number) {
    struct file_name name;
    (void)snprintf(name.text, sizeof(name.text), PREFIX "%06" PRIu64, number);
    return name;
}

/* ---- CURRENT ---- */

/* Returns 0 for any other name. */
static uint64_t number_in(const char *name) {
    const uint64_t number = strlen(name) > strlen(PREFIX) ? strtoull(name + strlen(PREFIX), NULL, 10) : 0;
    return strcmp(name, manifest_name(number).text) == 0 ? number : 0;
}

/* A lack of descriptors or memory says nothing about the file. */
static bool was_examined(const struct disk_file *file) {
    return file->descriptor >= 0 || file->error == ENOENT;
}

/* Sets the number to 0 unless CURRENT names a MANIFEST that exists. Returns false if it cannot tell. */
static bool read_current(const char *folder, enum read_path path, uint64_t *ret_number) {
    struct disk_file file;
    char name[FILE_NAME_BYTES] = "";
    char manifest[JOURNAL_FILE_PATH_BYTES];
    (void)disk_file_open(&file, folder, "CURRENT", path);
    const struct view line = disk_file_read_all(&file);
    if (line.size > 1 && line.size <= sizeof(name) && line.data[line.size - 1] == '\n') {
        memcpy(name, line.data, line.size - 1);
    }
    const bool is_known = was_examined(&file);
    disk_file_close(&file);
    journal_file_path(manifest, folder, name, "");
    *ret_number = access(manifest, F_OK) == 0 ? number_in(name) : 0;
    return is_known;
}

/* Returns 0 if there are several, because the newest may be incomplete and the oldest outdated. */
static uint64_t find_only_manifest(const char *folder) {
    DIR *directory = opendir(folder);
    if (directory == NULL) {
        return 0;
    }
    uint64_t found = 0;
    size_t count = 0;
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread has this stream */
    for (const struct dirent *entry; (entry = readdir(directory)) != NULL;) {
        if (number_in(entry->d_name) != 0) {
            found = number_in(entry->d_name);
            count++;
        }
    }
    closedir(directory);
    return count == 1 ? found : 0;
}

enum scrub_outcome manifest_scrub_current(const char *folder) {
    uint64_t number = 0;
    /* RocksDB may replace the MANIFEST during the first attempt. */
    for (int attempt = 0; attempt < 2; attempt++) {
        if (!read_current(folder, READ_FROM_DISK, &number) || number != 0) {
            return SCRUB_INTACT;
        }
    }
    /* The spare proves that the MANIFEST has been the current one. */
    number = find_only_manifest(folder);
    if (number == 0 || !spare_exists(folder, number)) {
        return SCRUB_UNREPAIRED;
    }
    char line[FILE_NAME_BYTES + 1];
    (void)snprintf(line, sizeof(line), "%s\n", manifest_name(number).text);
    return small_file_replace(folder, "CURRENT", view_of_string(line)) == 0 ? SCRUB_REPAIRED : SCRUB_UNREPAIRED;
}

/* ---- the MANIFEST ---- */

static void append_piece(struct manifest_spare *spare, const char *folder, struct view records) {
    const struct live_file file = {.number = spare->number};
    struct buffer contents = {0};
    if (spare->spare_bytes == 0) {
        spare_write_header(&contents, &file);
    }
    spare_write_piece(&contents, &file, (struct spare_piece){spare->copied_bytes, records});
    if (spare_write(folder, spare->number, spare->spare_bytes, buffer_view(&contents))) {
        spare->copied_bytes += records.size;
        spare->spare_bytes += buffer_size(&contents);
    }
    buffer_release(&contents);
}

void manifest_spare_update(struct manifest_spare *spare, const char *folder) {
    uint64_t number = 0;
    if (read_current(folder, READ_FROM_CACHE, &number) && number != 0 && number != spare->number) {
        *spare = (struct manifest_spare){.number = number};
    }
    struct disk_file manifest;
    (void)disk_file_open(&manifest, folder, manifest_name(spare->number).text, READ_FROM_CACHE);
    const uint64_t size = disk_file_size(&manifest);
    if (size > spare->copied_bytes) {
        const size_t known = spare->copied_bytes % LOG_BLOCK_BYTES;
        const uint64_t block = spare->copied_bytes - known;
        const struct view tail = disk_file_read(&manifest, (struct extent){block, size - block});
        size_t intact = 0;
        (void)log_examine(tail, &intact);
        if (intact > known) {
            append_piece(spare, folder, view_slice(tail, known, intact - known));
        }
    }
    disk_file_close(&manifest);
}

/* The last record may be incomplete, because RocksDB may be writing it. */
static enum scrub_outcome restore_and_check(struct manifest_spare *spare, const char *folder) {
    struct disk_file manifest;
    enum scrub_outcome outcome = SCRUB_INTACT;
    if (disk_file_open(&manifest, folder, manifest_name(spare->number).text, READ_FROM_DISK)) {
        const struct restoration restoration =
            spare_restore(folder, &(struct live_file){.number = spare->number}, &manifest);
        size_t intact = 0;
        const bool is_damaged =
            log_examine(disk_file_read_all(&manifest), &intact) == LOG_DAMAGED || intact < spare->copied_bytes;
        outcome = is_damaged ? SCRUB_UNREPAIRED : restoration.has_written ? SCRUB_REPAIRED : SCRUB_INTACT;
        if (!is_damaged && restoration.end < spare->copied_bytes) {
            *spare = (struct manifest_spare){.number = spare->number};
        }
    }
    disk_file_close(&manifest);
    return outcome;
}

/* Damage can appear between the two steps of one attempt. */
enum scrub_outcome manifest_scrub(struct manifest_spare *spare, const char *folder) {
    enum scrub_outcome outcome = restore_and_check(spare, folder);
    outcome = outcome == SCRUB_UNREPAIRED ? restore_and_check(spare, folder) : outcome;
    manifest_spare_update(spare, folder);
    return outcome;
}

static bool is_whole(struct view manifest) {
    size_t intact = 0;
    return log_examine(manifest, &intact) == LOG_WHOLE && intact == manifest.size;
}

/* Returns false if the spare is longer than the MANIFEST. */
static bool overlay_spare(const char *folder, uint64_t number, struct buffer *manifest) {
    struct buffer spare = {0};
    struct spare_piece piece;
    bool fits = small_file_read(folder, spare_name(number).text, &spare) == 0;
    struct reader reader = reader_of(buffer_view(&spare));
    (void)spare_read_header(&reader);
    while (fits && spare_read_piece(&reader, &(struct live_file){.number = number}, &piece)) {
        fits = piece.offset + piece.bytes.size <= buffer_size(manifest);
        if (fits) {
            view_store(manifest->data + piece.offset, piece.bytes);
        }
    }
    buffer_release(&spare);
    return fits;
}

/* The spare may lack the last records, so the MANIFEST is repaired only if that makes it whole up to its own end.
 * Anything less would open the database in an earlier state, and hide the loss. */
bool manifest_restore(const char *folder) {
    bool is_repaired = manifest_scrub_current(folder) == SCRUB_REPAIRED;
    struct buffer manifest = {0};
    uint64_t number = 0;
    if (read_current(folder, READ_FROM_CACHE, &number) &&
        small_file_read(folder, manifest_name(number).text, &manifest) == 0 && !is_whole(buffer_view(&manifest)) &&
        overlay_spare(folder, number, &manifest) && is_whole(buffer_view(&manifest))) {
        is_repaired |= small_file_write_at(folder, manifest_name(number).text, 0, buffer_view(&manifest)) == 0;
    }
    buffer_release(&manifest);
    return is_repaired;
}
