#include "rocksdb/cursor.h"

#include <endian.h>

static void load_record(struct cursor *cursor) {
    cursor->has_record = rocksdb_iter_valid(cursor->iterator) != 0;
    if (!cursor->has_record) {
        rocksdb_iter_get_error(cursor->iterator, &cursor->error);
        return;
    }
    cursor->key.data = (const uint8_t *)rocksdb_iter_key(cursor->iterator, &cursor->key.size);
    cursor->value.data = (const uint8_t *)rocksdb_iter_value(cursor->iterator, &cursor->value.size);
}

void cursor_init(struct cursor *cursor, rocksdb_t *database, rocksdb_column_family_handle_t *family, struct view from,
                 struct view to) {
    *cursor = (struct cursor){.options = rocksdb_readoptions_create()};
    rocksdb_readoptions_set_fill_cache(cursor->options, 0);
    rocksdb_readoptions_set_iterate_upper_bound(cursor->options, (const char *)to.data, to.size);
    cursor->iterator = rocksdb_create_iterator_cf(database, cursor->options, family);
    cursor_seek(cursor, from);
}

void cursor_seek(struct cursor *cursor, struct view from) {
    rocksdb_free(cursor_take_error(cursor));
    rocksdb_iter_seek(cursor->iterator, from.size == 0 ? "" : (const char *)from.data, from.size);
    load_record(cursor);
}

void cursor_release(struct cursor *cursor) {
    rocksdb_iter_destroy(cursor->iterator);
    rocksdb_readoptions_destroy(cursor->options);
    rocksdb_free(cursor->error);
}

void cursor_next(struct cursor *cursor) {
    rocksdb_iter_next(cursor->iterator);
    load_record(cursor);
}

char *cursor_take_error(struct cursor *cursor) {
    char *error = cursor->error;
    cursor->error = NULL;
    return error;
}

/* The search runs over the first eight bytes of keys, as a number: a partition and most of a hash. */
static uint64_t prefix_of(struct view key) {
    uint64_t prefix = 0;
    if (key.size > 0) {
        memcpy(&prefix, key.data, key.size < sizeof(prefix) ? key.size : sizeof(prefix));
    }
    return be64toh(prefix);
}

static bool can_read_from(rocksdb_t *database, rocksdb_column_family_handle_t *family, uint64_t prefix,
                          struct view to) {
    struct cursor cursor;
    uint64_t from = htobe64(prefix);
    cursor_init(&cursor, database, family, view_of(&from, sizeof(from)), to);
    bool can_read = cursor.error == NULL;
    cursor_release(&cursor);
    return can_read;
}

/* RocksDB does not report which keys a damaged block held. Doubling steps find a key past it, and bisection the nearest
 * one. */
void cursor_find_resume(rocksdb_t *database, rocksdb_column_family_handle_t *family, struct view failed, struct view to,
                        struct buffer *resume) {
    const uint64_t start = prefix_of(failed);
    const uint64_t span = prefix_of(to) > start ? prefix_of(to) - start : 0;
    uint64_t bad = 0;
    uint64_t good = span == 0 ? 0 : 1;
    while (good < span && !can_read_from(database, family, start + good, to)) {
        bad = good;
        good = good > span / 2 ? span : good * 2;
    }
    while (good - bad > 1) {
        uint64_t middle = bad + (good - bad) / 2;
        if (can_read_from(database, family, start + middle, to)) {
            good = middle;
        } else {
            bad = middle;
        }
    }
    uint64_t prefix = htobe64(start + good);
    bool is_inside = good < span || (span > 0 && view_compare(view_of(&prefix, sizeof(prefix)), to) < 0 &&
                                     can_read_from(database, family, start + good, to));
    buffer_set(resume, is_inside ? view_of(&prefix, sizeof(prefix)) : to);
}
