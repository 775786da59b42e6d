/* A collection as an ordered map from names to values, for front ends that build tables on it. The rows are stored as
 * the items of a list, whose names can be any bytes. No Redis client can send these commands.
 *
 *     ranges  = (sized first, sized end, u8 is backwards, varint count max, varint bytes max)*
 *     reply   = '+', and for each range: u32 rows in the range, u32 rows that follow, (sized name, sized value)*
 *     changes = (sized name, sized value)*           an empty value removes the row; the reply is '+'
 *               The removal of a range is two changes with empty names, whose values are its first name and its end.
 *
 * Any other reply is an error line. */
#ifndef GRAMME_TYPES_ROWS_H
#define GRAMME_TYPES_ROWS_H

#include "base/arena.h"
#include "base/codec.h"

/* Deleting the tree nodes of a much larger range would delay the shard's clients. */
enum { ROWS_REMOVED_MAX = 1024 };

struct row {
    struct view name;
    struct view value;
};

struct row_range {
    struct view first;
    struct view end; /* just past the last name. Empty: the range is the row `first` alone */
    bool is_backwards;
    uint32_t count_max;
    uint32_t bytes_max; /* the row that reaches this many bytes is the last one */
};

struct row_page {
    uint32_t total; /* of the whole range */
    uint32_t count;
    const struct row *rows;
};

static inline struct row_range row_named(struct view name) {
    return (struct row_range){.first = name};
}

/* The value of the first row, or an empty one. */
static inline struct view row_page_value(struct row_page page) {
    return page.count > 0 ? page.rows[0].value : (struct view){0};
}

/* The value of an OPERATION_QUERY. */
struct view rows_query(const struct row_range *ranges, size_t count, struct arena *arena);
/* Returns false if the reply is an error, or malformed. */
bool rows_decode(struct view reply, struct arena *arena, struct row_page *ret_pages, size_t count);

/* Of several changes of one row, the last one counts. */
void rows_add_change(struct buffer *changes, struct view name, struct view value);
/* Removes up to ROWS_REMOVED_MAX rows of a range without reading them. It must be the first change. */
void rows_add_removal(struct buffer *changes, struct view first, struct view end);
/* The value of an OPERATION_UPDATE. */
struct view rows_update(struct view changes, struct arena *arena);

#endif
