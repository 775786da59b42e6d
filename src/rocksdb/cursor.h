/* Reads a range of keys from the tables of one column family, in order, and finds where reading can resume after
 * damage. A cursor does not see the journal. */
#ifndef GRAMME_ROCKSDB_CURSOR_H
#define GRAMME_ROCKSDB_CURSOR_H

#include "base/buffer.h"

#include <rocksdb/c.h>

/* Greater than every key: object keys begin with a partition below 0xffff, and metadata keys with a letter. */
#define AFTER_ALL_KEYS VIEW("\xff\xff\xff\xff\xff\xff\xff\xff")

struct cursor {
    rocksdb_readoptions_t *options;
    rocksdb_iterator_t *iterator;
    bool has_record; /* false at the end of the range, and after an error */
    struct view key; /* key and value are valid until the cursor moves */
    struct view value;
    char *error; /* RocksDB's message, or NULL */
};

/* Positions the cursor at the first record in [from, to). The bytes of `to` must outlive the cursor. */
void cursor_init(struct cursor *cursor, rocksdb_t *database, rocksdb_column_family_handle_t *family, struct view from,
                 struct view to);
void cursor_release(struct cursor *cursor);
/* Also clears the error. The cursor still sees the tables as they were at cursor_init(). */
void cursor_seek(struct cursor *cursor, struct view from);
void cursor_next(struct cursor *cursor);
/* The caller frees the error. */
char *cursor_take_error(struct cursor *cursor);

/* Reading failed at or just after `failed`. Stores in `resume` a nearby greater key from which reading works again, or
 * `to` if there is none before it. */
void cursor_find_resume(rocksdb_t *database, rocksdb_column_family_handle_t *family, struct view failed, struct view to,
                        struct buffer *resume);

#endif
