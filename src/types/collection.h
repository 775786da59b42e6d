/* A collection as one command sees it: the stored elements of a key (element_source.h), plus the changes that the
 * command has made so far. When the command ends, collection_changes() reports those changes, and nothing else of the
 * key is written. All memory comes from the arena.
 *
 * Lookups by name, `count` and collection_list() include the changes. Ranks, scans and cursors see only the stored
 * elements, so a command must ask for them before its first change; an ENSURE checks that. A cursor that is already
 * open goes on returning stored elements, so a command may remove elements as it reads them.
 *
 * After a source has missed data, cursors and lists can be shorter than `count` promised. A command must therefore
 * loop over what it was given, and not up to `count`. */
#ifndef GRAMME_TYPES_COLLECTION_H
#define GRAMME_TYPES_COLLECTION_H

#include "base/name_index.h"
#include "base/pacer.h"
#include "types/element_source.h"
#include "version/element.h"

enum { ITEM_BYTES_MORE = 32 /* the overhead that size limits add to each element's name and value */ };

struct collection {
    enum value_type kind;
    uint32_t count;         /* of the elements, after the changes so far */
    bool replaces_all;      /* the key becomes exactly this collection, whatever it held */
    uint64_t expires_at_ms; /* with replaces_all: the new expiry time, or 0 for none */
    struct arena *arena;

    /* Commands do not use the rest. */
    struct element_source *source;
    bool is_changed;
    struct name_index index;         /* of the names in `changes` */
    struct pending_change **changes; /* `index.count` of them */
    struct name_range *ranges;       /* that were removed */
    uint32_t range_count;
};

/* `now` seeds a hash table, so that a client cannot prepare names that collide. */
struct collection *collection_open(struct element_source *source, struct wall_time now, struct arena *arena);

/* ---- lookups by name ---- */

/* Returns NULL if there is no such element. */
const struct item *collection_find(const struct collection *collection, struct view name);
bool collection_contains(const struct collection *collection, struct view name);
struct context_check collection_check_context(const struct collection *hash, struct view name,
                                              const struct context *context);
/* Returns one item for each stored value of a stream's element, and at least one. */
const struct item *collection_siblings(const struct collection *stream, const struct item *item, uint32_t *ret_count);
/* Whether the replica has heard of the write, but has not applied it. */
bool collection_awaits(const struct collection *collection, struct dot dot);

/* ---- ordered reads ---- */

/* Returns the number of elements before the bound, which is at most `count`. */
uint32_t collection_rank(const struct collection *collection, enum element_order order, struct element_bound bound);
/* `rank` must be below `count`. If the source misses the element, the result has an empty name and value. */
struct item collection_at(const struct collection *collection, enum element_order order, uint32_t rank);
/* Finds the first or last position that a list uses. Hidden items count, because they may return to their places. */
bool collection_end_position(const struct collection *list, bool is_last, struct view *ret_position);

/* Reads a span in chunks that start small and double, so a command that stops early has read little more than it
 * used. */
struct collection_cursor {
    const struct collection *collection;
    enum element_order order;
    enum direction direction;
    struct span unread;
    struct item *chunk;
    uint32_t chunk_capacity;
    uint32_t chunk_count;
    uint32_t chunk_next;
};

struct collection_cursor collection_cursor(const struct collection *collection, enum element_order order,
                                           struct span span, enum direction direction);
/* A cursor over all elements, in whichever order costs least. */
struct collection_cursor collection_walk(const struct collection *collection);
/* Returns NULL at the end. The next call may overwrite the item, but not the bytes that it points to. */
const struct item *collection_next(struct collection_cursor *cursor);

/* Up to `wanted` ranks from the start of the collection, or from its end. */
struct span collection_end_span(const struct collection *collection, uint64_t wanted, bool is_last);

struct item_list {
    const struct item **items;
    uint32_t count;
};

/* All elements. Lists and streams are in name order. Other kinds are in dot order, followed by the elements that the
 * command has added, in the order of adding. No range may have been removed. */
struct item_list collection_list(const struct collection *collection);
/* One batch of a scan, in dot order if it is the only one. `ret_next` is the next cursor, or 0 after the last batch. */
struct item_list collection_scan(const struct collection *collection, uint64_t cursor, uint64_t wanted,
                                 uint64_t *ret_next);

typedef int item_comparison(const struct item *a, const struct item *b);
int item_compare_names(const struct item *a, const struct item *b);
int item_compare_scores(const struct item *a, const struct item *b);
/* A stable sort that takes linear time if the list is ascending or descending. It may reuse the array of `list`. */
struct item_list item_list_sorted(struct item_list list, item_comparison *compare, struct arena *arena);

/* ---- changes ---- */

/* Returns true if the element is new. The name and the bytes are borrowed until the changes have been written. */
bool collection_set(struct collection *collection, struct view name, struct view bytes);
/* collection_set() removes a field's TTL. These two give it a new one, or keep it. */
bool collection_set_expiring(struct collection *hash, struct view name, struct view bytes, struct wall_time expires_at);
void collection_set_keeping_ttl(struct collection *hash, struct view name, struct view bytes);
/* Changes only the TTL of a field that a lookup has returned; 0 removes it. The command must not increment it too. */
void collection_expire(struct collection *hash, const struct item *field, struct wall_time at, enum merge_rule rule);
/* collection_set() for a score that was written with GT or LT. */
bool collection_set_score(struct collection *set, struct view name, struct view bytes, enum merge_rule rule);
/* Replaces the element's values that the context covers, and keeps its other values as siblings. */
void collection_set_following(struct collection *collection, struct view name, struct view bytes,
                              const struct context *follows);
/* Increments the element, so that concurrent increments add up. `bytes` is the value after the increment. */
void collection_add(struct collection *collection, struct view name, struct fixed addend, struct view bytes);
/* Removes an element that a lookup or a read has returned. */
void collection_remove(struct collection *collection, const struct item *item);
/* Removes each of the named elements that exists, and returns how many did. */
uint32_t collection_remove_names(struct collection *collection, const struct view *names, size_t count);
/* Removes all elements without reading them. The source must remove ranges, and the command change nothing else. */
void collection_clear(struct collection *collection);
/* Removes spans of a list or a stream that do not overlap. This must be the command's first change. If the source
 * removes ranges, only the ends of the spans are read. */
void collection_remove_spans(struct collection *collection, const struct span *spans, size_t count);

/* Returns false if the command changed nothing. */
bool collection_changes(const struct collection *collection, struct element_write *ret_write);
/* The bytes that the changes add, less the bytes that they remove by name. Removed ranges are not counted. */
int64_t collection_growth(const struct collection *collection);

static inline bool collection_grew(const struct collection *collection) {
    return collection_growth(collection) > 0;
}

static inline size_t item_size(const struct item *item) {
    return item->name.size + item->bytes.size + ITEM_BYTES_MORE;
}

/* A loop over a long list takes each item with this function, which paces it (base/pacer.h). Cursors, lookups and
 * changes pace themselves. */
static inline const struct item *item_list_at(struct item_list list, uint32_t index, const struct arena *arena) {
    pace(arena, PACE_ELEMENT + item_size(list.items[index]) / PACE_BYTES_PER_UNIT);
    return list.items[index];
}

/* ---- scores ---- */

double score_read(struct view bytes);
struct view score_bytes(double score, struct arena *arena);

/* The sum uses doubles, so an increment and its opposite restore the score exactly. */
static inline double score_sum(double set, struct fixed added) {
    return set + (double)fixed_number(added);
}

/* ---- collections that are stored in one object (object_source.c) ---- */

/* The elements of that kind that are live at `now`. */
struct collection *collection_of(const struct object *object, enum value_type kind, struct wall_time now,
                                 struct arena *arena);
/* A source that borrows the items, whose names must all differ. */
struct element_source *element_source_of_items(enum value_type kind, struct item *items, uint32_t count,
                                               struct arena *arena);
/* An empty collection, in which a command can build a result. */
struct collection *collection_new(enum value_type kind, struct wall_time now, struct arena *arena);

/* The size after the changes. The collection must come from one of the two functions above. */
size_t collection_bytes(const struct collection *collection);

/* All live values of a field, and the context that covers them (element_context()). */
struct siblings {
    struct view *values;
    uint32_t count;
    struct context context;
};
struct siblings siblings_of_field(const struct object *object, struct view name, struct wall_time now,
                                  struct arena *arena);

#endif
