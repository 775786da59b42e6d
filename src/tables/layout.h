/* Where the rows of a table are stored. A table, and each of its global indexes, is a number of *buckets*: internal
 * keys (ring/database.h) that hold rows (types/rows.h). The hash of a partition key selects the bucket.
 *
 *     row                name                                              value
 *     item               'I', hash, partition key, sort key                the item
 *     of a local index   'L', u8 index, hash, index keys, primary keys     the whole item
 *     of a global index  'I', hash, index keys, primary keys               the projected item
 *     expiry             'E', time in seconds, the name of the item        1
 *     stream record      'R', time at which the stream began, sequence     tables/streams/records.h
 *     outbox entry       'O', sequence                                     tables/streams/records.h
 *     history            'P', epoch, time, the name of the item            1, the old item (tables/recovery/history.h)
 *     delivered          'D', source bucket                                the next sequence that it will take
 *     copy               'C'                                               odd while open, else even
 * (tables/recovery/copy.h) marker             'M', the name of a removed or undone row          1, or the time of the
 * undone change piece              'M~', the name of its first row, digest           staged rows
 * (tables/recovery/copy.h) dirty              'T', the name of a row to copy again              1
 * (tables/growth/split.h) stream shard       'Q', time at which the stream began, opening time tables/streams/shards.h
 *     stamp              'H', the name of the item without its 'I'         tables/stamps.h
 *     change             'F', sequence, the name of the item               the time of the write in ms
 *     tombstone          'G', epoch, the name of the item                  1
 *     token entry        'K', period, the name of the entry                time in ms, sequence (tables/tokens.h)
 *     cursor             'U', the id of another replica                    global/cursor.h
 *     state              'S'                                               tables/bucket.h
 *
 * A hash is a u32, and other numbers are u64, all big-endian. A number in a key keeps its encoding. A string or a
 * binary has each 00 written as 00 ff, and ends with 00 01. The byte order of names is therefore DynamoDB's order of
 * keys. */
#ifndef GRAMME_TABLES_LAYOUT_H
#define GRAMME_TABLES_LAYOUT_H

#include "tables/growth/directory.h"
#include "types/rows.h"

enum row_kind {
    ROW_DELIVERED = 'D',
    ROW_EXPIRY = 'E',
    ROW_CHANGE = 'F',
    ROW_TOMBSTONE = 'G',
    ROW_STAMP = 'H',
    ROW_ITEM = 'I',
    ROW_TOKEN = 'K',
    ROW_LOCAL = 'L',
    ROW_MARKER = 'M',
    ROW_OUTBOX = 'O',
    ROW_HISTORY = 'P',
    ROW_SHARD = 'Q',
    ROW_RECORD = 'R',
    ROW_DIRTY = 'T',
    ROW_CURSOR = 'U'
};

#define STATE_ROW   VIEW("S")
#define COPY_ROW    VIEW("C")
#define PIECE_ROWS  VIEW("M~") /* among the markers, so that the end of a copy drops any that are left */
#define ROW_PRESENT VIEW("\1") /* the value of a row whose name says everything */

/* ---- keys of the store ---- */

/* Its rows are the definitions of the tables, by name. An empty region stands for the shared catalogue. */
struct view catalogue_key(struct view region, struct arena *arena);
struct view token_key(const struct table *table, struct view token, struct arena *arena);
/* The keys of an index's buckets are spread evenly over the slots. A local index uses those of its table. */
struct view bucket_key(const struct table *table, const struct table_index *index, uint32_t bucket,
                       struct arena *arena);
struct view child_key(const struct table *table, const struct table_index *index, struct split split,
                      struct arena *arena);
/* Finds the id of the index in the key of a bucket. Returns false for the key of the catalogue. */
bool bucket_key_id(struct view key, uint64_t *ret_id);
/* It differs only while the index is rebuilt. */
struct view bucket_key_for_reads(const struct table *table, const struct table_index *index, uint32_t bucket,
                                 struct arena *arena);

/* Takes a value for each attribute of the index's partition key. */
uint32_t partition_key_hash(const struct table_index *index, const struct attribute *values);
uint32_t hash_of_item(const struct table_index *index, struct attribute item);
/* The `footprint` (wire/operation.h) of the items and local index rows that have a partition key. */
uint64_t partition_key_footprint(struct attribute value);
uint64_t item_footprint(const struct table *table, struct attribute item);
uint32_t bucket_of_item(const struct table *table, const struct table_index *index, struct attribute item);

/* ---- names of rows ---- */

/* Empty if the item is not in the index, because it lacks a suitable key. */
struct view row_of_item(const struct table *table, const struct table_index *index, struct attribute item,
                        struct arena *arena);
/* The beginning of the names with that hash. For HASHES it is the end of the index. */
struct view row_prefix_of_hash(const struct table_index *index, uint64_t hash, struct arena *arena);
/* Appends a key to the beginning of a name. Unless it `is_whole`, the result is what longer strings begin with. */
struct view row_prefix_add(struct view prefix, struct attribute value, bool is_whole, struct arena *arena);
/* The first name after all those that begin with the prefix, and the first after the name itself. */
struct view row_prefix_end(struct view prefix, struct arena *arena);
struct view row_after(struct view name, struct arena *arena);

struct view row_numbered(enum row_kind kind, uint64_t number, struct view rest, struct arena *arena);
struct view row_of_pair(enum row_kind kind, uint64_t first, uint64_t second, struct arena *arena);
/* The first or the second number in such a name. */
uint64_t row_number(struct view name, size_t which);
/* The name of the item or the token entry at the end of an expiry, change, tombstone or token row. */
struct view row_item_name(struct view name);
/* The name of an item's stamp. It also takes a prefix of such a name, and the end of all items. */
struct view row_of_stamp(struct view item_name, struct arena *arena);
/* The hash in the name of a row that belongs to one item. Other rows give 0, which no split moves. */
uint32_t row_hash(struct view name);
/* Whether the row is an item that a bucket whose range has that end has not handed over. */
bool row_is_own_item(struct view name, uint64_t end);
/* All rows of a kind, from the first. */
struct row_range rows_of_kind(enum row_kind kind, uint32_t count_max, struct arena *arena);

/* ---- items ---- */

static inline struct attribute item_of_row(struct view value) {
    return value.size > 0 ? (struct attribute){ATTRIBUTE_MAP, value} : NO_ATTRIBUTE;
}

/* The attributes that locate the item in the index, which include its primary key. */
struct attribute item_keys(const struct table *table, const struct table_index *index, struct attribute item,
                           struct arena *arena);
/* What any of the indexes shows of an item. */
struct attribute item_in_indexes(const struct table *table, const struct table_index *const *indexes, size_t count,
                                 struct attribute item, struct arena *arena);

static inline struct attribute item_in_index(const struct table *table, const struct table_index *index,
                                             struct attribute item, struct arena *arena) {
    return item_in_indexes(table, &index, 1, item, arena);
}

bool index_projects(const struct table *table, const struct table_index *index, struct view name);

/* Only the messages about an empty key of a table or an index begin like this. */
#define EMPTY_KEY_PROBLEM "One or more parameter values are not valid. "

/* These return DynamoDB's message, or an empty text. */
struct view key_value_problem(const struct key_attribute *key, bool is_partition_key, struct attribute value,
                              struct arena *arena);
/* The map must have exactly what item_keys() would give. */
struct view key_problem(const struct table *table, const struct table_index *index, struct attribute key,
                        struct arena *arena);
/* Whether the item can be stored. The index keys that `old` has too are not checked: they may predate their index. */
struct view item_problem(const struct table *table, struct attribute item, struct attribute old, struct arena *arena);

#endif
