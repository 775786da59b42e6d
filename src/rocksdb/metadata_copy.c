#include "rocksdb/metadata_copy.h"

#include "rocksdb/cursor.h"
#include "rocksdb/metadata_copy_format.h"
#include "rocksdb/small_file.h"

#include <errno.h>

static char *collect_range(struct rocksdb_leaf *leaf, struct view from, struct view to, struct leaf_batch *batch) {
    struct cursor cursor;
    cursor_init(&cursor, leaf->database, leaf->families[LEAF_METADATA], from, to);
    for (; cursor.has_record; cursor_next(&cursor)) {
        leaf_batch_put(batch, LEAF_METADATA, cursor.key, cursor.value);
    }
    char *error = cursor_take_error(&cursor);
    cursor_release(&cursor);
    return error;
}

char *metadata_copy_collect(struct rocksdb_leaf *leaf, struct buffer *entries) {
    struct leaf_batch batch = {0};
    /* A node can start without the records whose keys begin with "tree" (store/metadata.h). */
    char *error = collect_range(leaf, VIEW(""), VIEW("tree"), &batch);
    error = error == NULL ? collect_range(leaf, VIEW("tref"), AFTER_ALL_KEYS, &batch) : error;
    if (error == NULL) {
        buffer_append_view(entries, buffer_view(&batch.entries));
    }
    leaf_batch_release(&batch);
    return error;
}

static bool is_saved(const char *folder, struct view contents) {
    struct buffer saved = {0};
    bool is_equal =
        small_file_read(folder, METADATA_COPY_FILE, &saved) == 0 && view_equal(buffer_view(&saved), contents);
    buffer_release(&saved);
    return is_equal;
}

static int save(const char *folder, struct view contents) {
    if (is_saved(folder, contents) || small_file_replace(folder, METADATA_COPY_FILE, contents) == 0) {
        return 0;
    }
    return small_file_remove(folder, METADATA_COPY_FILE);
}

char *metadata_copy_refresh(struct rocksdb_leaf *leaf) {
    struct buffer entries = {0};
    struct buffer contents = {0};
    char *error = metadata_copy_collect(leaf, &entries);
    if (error == NULL) {
        metadata_copy_encode(&contents, buffer_view(&entries));
        error = rocksdb_leaf_error("cannot remove the outdated " METADATA_COPY_FILE,
                                   save(leaf->path, buffer_view(&contents)));
    }
    buffer_release(&entries);
    buffer_release(&contents);
    return error;
}

int metadata_copy_load(const char *folder, struct buffer *entries) {
    struct buffer contents = {0};
    struct view found = {0};
    int error = small_file_read(folder, METADATA_COPY_FILE, &contents);
    if (error == 0 && !metadata_copy_decode(buffer_view(&contents), &found)) {
        error = ENOENT;
    }
    if (error == 0) {
        buffer_append_view(entries, found);
    }
    buffer_release(&contents);
    return error;
}
