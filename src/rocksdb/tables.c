#include "rocksdb/tables.h"

#include "base/codec.h"
#include "base/heap.h"
#include "rocksdb/log_tail.h"
#include "rocksdb/small_file.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

enum { TAG_DELETED_FILE = 6, TAG_COLUMN_FAMILY = 200, MANIFEST_NAME_BYTES = 32 };

static size_t family_index(const char *name) {
    size_t family = 0;
    while (family < MARK_FAMILY && strcmp(rocksdb_family_names[family], name) != 0) {
        family++;
    }
    return family;
}

static void describe(struct table *table, const struct rocksdb_leaf *leaf, const rocksdb_livefiles_t *files, int at) {
    const char *name = rocksdb_livefiles_name(files, at);
    (void)snprintf(table->name, sizeof(table->name), "%s", name[0] == '/' ? name + 1 : name);
    table->family = family_index(rocksdb_livefiles_column_family_name(files, at));
    table->family_id = rocksdb_column_family_handle_get_id(leaf->families[table->family]);
    table->level = (uint32_t)rocksdb_livefiles_level(files, at);
    table->bytes = rocksdb_livefiles_size(files, at);
    table->records = rocksdb_livefiles_entries(files, at);
    size_t size = 0;
    const char *key = rocksdb_livefiles_smallestkey(files, at, &size);
    buffer_append(&table->from, key, size);
    key = rocksdb_livefiles_largestkey(files, at, &size);
    buffer_append(&table->to, key, size);
    buffer_append_byte(&table->to, 0);
}

void tables_init(struct tables *tables, const struct rocksdb_leaf *leaf) {
    const rocksdb_livefiles_t *files = rocksdb_livefiles(leaf->database);
    tables->count = (size_t)rocksdb_livefiles_count(files);
    tables->items = heap_take_zeroed((tables->count + 1) * sizeof(*tables->items));
    for (size_t i = 0; i < tables->count; i++) {
        describe(&tables->items[i], leaf, files, (int)i);
    }
    rocksdb_livefiles_destroy(files);
}

void tables_release(struct tables *tables) {
    for (size_t i = 0; i < tables->count; i++) {
        buffer_release(&tables->items[i].from);
        buffer_release(&tables->items[i].to);
    }
    heap_give(tables->items);
}

/* The file CURRENT holds the name of the MANIFEST and a newline. */
static int read_manifest(const char *folder, char ret_name[MANIFEST_NAME_BYTES], struct buffer *manifest) {
    struct buffer current = {0};
    int error = small_file_read(folder, "CURRENT", &current);
    size_t size = buffer_size(&current);
    if (error == 0 && (size < 2 || size > MANIFEST_NAME_BYTES)) {
        error = EINVAL;
    }
    if (error == 0) {
        memcpy(ret_name, buffer_view(&current).data, size - 1);
        ret_name[size - 1] = '\0';
        error = small_file_read(folder, ret_name, manifest);
    }
    buffer_release(&current);
    return error;
}

bool rocksdb_leaf_manifest_is_whole(const struct rocksdb_leaf *leaf) {
    struct buffer manifest = {0};
    char name[MANIFEST_NAME_BYTES];
    size_t end = 0;
    bool is_whole =
        read_manifest(leaf->path, name, &manifest) == 0 && log_examine(buffer_view(&manifest), &end) == LOG_WHOLE;
    buffer_release(&manifest);
    return is_whole;
}

/* All selected tables of one column family go in one edit, so RocksDB never sees some of them without the others. */
static void append_removal(struct buffer *manifest, const struct tables *tables, size_t family) {
    struct buffer edit = {0};
    for (size_t i = 0; i < tables->count; i++) {
        const struct table *table = &tables->items[i];
        if (!table->is_selected || table->family != family) {
            continue;
        }
        if (buffer_size(&edit) == 0) {
            write_varint(&edit, TAG_COLUMN_FAMILY);
            write_varint(&edit, table->family_id);
        }
        write_varint(&edit, TAG_DELETED_FILE);
        write_varint(&edit, table->level);
        write_varint(&edit, strtoull(table->name, NULL, 10));
    }
    if (buffer_size(&edit) > 0) {
        log_append(manifest, buffer_view(&edit));
    }
    buffer_release(&edit);
}

int tables_remove_selected(const struct tables *tables, const char *source, const char *target) {
    char name[MANIFEST_NAME_BYTES];
    struct buffer manifest = {0};
    int error = read_manifest(source, name, &manifest);
    for (size_t family = 0; error == 0 && family < FAMILIES; family++) {
        append_removal(&manifest, tables, family);
    }
    error = error == 0 ? small_file_replace(target, name, buffer_view(&manifest)) : error;
    buffer_release(&manifest);
    return error;
}
