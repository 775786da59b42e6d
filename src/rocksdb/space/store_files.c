#include "rocksdb/space/store_files.h"

#include "base/heap.h"
#include "rocksdb/file_calls.h"
#include "rocksdb/internal.h"
#include "rocksdb/wal/journal_files.h"
#include "rocksdb/space/file_keys.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

static uint64_t number_after(const char *line, const char *label) {
    const char *found = strstr(line, label);
    return found == NULL ? 0 : strtoull(found + strlen(label), NULL, 10);
}

static int digit_value(uint8_t digit) {
    return digit <= '9' ? digit - '0' : digit - 'A' + 10;
}

/* Decodes the next hexadecimal text in single quotes. */
static void take_key(struct view *rest, struct buffer *key) {
    (void)view_take_until(rest, '\'');
    const struct view digits = view_take_until(rest, '\'');
    for (size_t i = 0; i + 1 < digits.size; i += 2) {
        buffer_append_byte(key, (uint8_t)(digit_value(digits.data[i]) * 16 + digit_value(digits.data[i + 1])));
    }
}

/* The property "rocksdb.sstables" is the C API's only list of blob files. It has lines like these:
 *
 *     --- level 6 --- version# 9 ---
 *      17:4096[1 .. 124]['6B31' seq:1, type:1 .. '6B39' seq:7, type:17] blob_file:12(0)
 *     blob_file_number: 12 total_blob_count: 3 total_blob_bytes: 300000 ... */
static void parse_line(struct store_files *files, const char *line, uint32_t *level) {
    struct view rest = view_of_string(line);
    struct store_file *file = &files->items[files->count];
    if (view_starts_with(rest, VIEW("--- level "))) {
        *level = (uint32_t)number_after(line, "level ");
    } else if (view_starts_with(rest, VIEW(" "))) {
        file->id.number = number_after(line, " ");
        file->bytes = number_after(line, ":");
        file->last_sequence = number_after(line, " .. ");
        file->level = *level;
        file->refers_to_blobs = strstr(line, "blob_file:") != NULL;
        take_key(&rest, &file->first_key);
        take_key(&rest, &file->last_key);
        files->table_count = ++files->count;
    } else if (view_starts_with(rest, VIEW("blob_file_number: "))) {
        file->id = (struct file_id){number_after(line, ": "), .is_blob = true};
        file->bytes = number_after(line, "total_blob_bytes: ");
        files->count++;
    }
}

void store_files_init(struct store_files *files, const struct rocksdb_leaf *leaf, enum leaf_family family) {
    char *text = rocksdb_property_value_cf(leaf->database, leaf->families[family], "rocksdb.sstables");
    uint64_t base_level = 0;
    size_t lines = 1;
    uint32_t level = 0;
    ENSURE(text != NULL);
    for (const char *end = strchr(text, '\n'); end != NULL; end = strchr(end + 1, '\n')) {
        lines++;
    }
    rocksdb_property_int_cf(leaf->database, leaf->families[family], "rocksdb.base-level", &base_level);
    *files = (struct store_files){
        .family = family, .items = heap_take_zeroed(lines * sizeof(*files->items)), .base_level = (uint32_t)base_level};
    for (char *rest = text; rest != NULL;) {
        parse_line(files, strsep(&rest, "\n"), &level);
    }
    rocksdb_free(text);
}

void store_files_release(struct store_files *files) {
    for (size_t i = 0; i < files->table_count; i++) {
        buffer_release(&files->items[i].first_key);
        buffer_release(&files->items[i].last_key);
    }
    heap_give(files->items);
}

bool store_files_contain(const struct store_files *files, struct file_id id) {
    for (size_t i = 0; i < files->count; i++) {
        if (files->items[i].id.number == id.number) {
            return true;
        }
    }
    return false;
}

bool store_file_overlaps(const struct store_file *table, struct view first, struct view last) {
    return view_compare(buffer_view(&table->first_key), last) <= 0 &&
           view_compare(first, buffer_view(&table->last_key)) <= 0;
}

static void path_of(const struct rocksdb_leaf *leaf, struct file_id id, char path[JOURNAL_FILE_PATH_BYTES]) {
    (void)snprintf(path, JOURNAL_FILE_PATH_BYTES, "%s/%06" PRIu64 ".%s", leaf->path, id.number,
                   id.is_blob ? "blob" : "sst");
}

bool store_file_is_shared(const struct rocksdb_leaf *leaf, struct file_id id) {
    char path[JOURNAL_FILE_PATH_BYTES];
    struct stat status;
    path_of(leaf, id, path);
    return stat(path, &status) == 0 && status.st_nlink > 1;
}

bool store_file_read_keys(const struct rocksdb_leaf *leaf, struct file_id id, uint32_t samples, struct buffer *keys) {
    char path[JOURNAL_FILE_PATH_BYTES];
    path_of(leaf, id, path);
    const int descriptor = open(path, O_RDONLY | O_CLOEXEC);
    if (descriptor < 0) {
        return false;
    }
    (void)posix_fadvise(descriptor, 0, 0, POSIX_FADV_RANDOM);
    const bool is_whole = file_keys_read(descriptor, id.is_blob, samples, keys);
    (void)close(descriptor);
    return is_whole;
}

/* RocksDB has no block cache here, so the last table that a successful lookup reads is the one with the record. */
bool store_file_may_hold(struct rocksdb_leaf *leaf, enum leaf_family family, struct file_id id, struct view key) {
    struct read_trace trace = {0};
    char *error = NULL;
    file_calls_trace(&trace);
    rocksdb_pinnableslice_t *value = rocksdb_get_pinned_cf(leaf->database, leaf->read_options, leaf->families[family],
                                                           text_of(key), key.size, &error);
    file_calls_trace(NULL);
    const bool is_absent = value == NULL && error == NULL;
    const bool is_located = trace.table != 0 && (value != NULL || trace.blob != 0);
    rocksdb_free(error);
    if (value != NULL) {
        rocksdb_pinnableslice_destroy(value);
    }
    return is_located ? id.number == (id.is_blob ? trace.blob : trace.table) : !is_absent;
}
