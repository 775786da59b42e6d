/* A Redis value as a sequence of calls, independent of its encoding. The parser makes these calls and the writer
 * accepts them, so neither has to hold a whole collection. */
#ifndef GRAMME_RDB_VISITOR_H
#define GRAMME_RDB_VISITOR_H

#include "base/view.h"

enum rdb_kind { RDB_STRING, RDB_LIST, RDB_SET, RDB_SORTED_SET, RDB_HASH, RDB_STREAM };

struct rdb_id {
    uint64_t ms;
    uint64_t sequence;
};

/* Compares two ids, or two structs that begin with one. */
static inline int rdb_id_compare(const void *left, const void *right) {
    const struct rdb_id *a = left;
    const struct rdb_id *b = right;
    if (a->ms != b->ms) {
        return a->ms < b->ms ? -1 : 1;
    }
    return (a->sequence > b->sequence) - (a->sequence < b->sequence);
}

/* A string is a value with one element. */
struct rdb_element {
    enum rdb_kind kind;
    const struct view *strings; /* a hash's field and value, an entry's fields and values in turns, or else one */
    size_t count;
    double score;           /* in a sorted set */
    struct rdb_id id;       /* in a stream */
    uint64_t expires_at_ms; /* in a hash; 0: never */
};

struct rdb_pending {
    struct rdb_id id;
    uint64_t delivered_at_ms;
    uint64_t deliveries;
    size_t consumer; /* an index into the group's consumers */
};

struct rdb_consumer {
    struct view name;
    uint64_t seen_at_ms;
    uint64_t active_at_ms; /* 0: never. The writer leaves it out, as Redis 7.0 does */
};

struct rdb_group {
    struct view name;
    struct rdb_id last_delivered;
    int64_t entries_read;        /* -1: unknown */
    struct rdb_pending *pending; /* in id order */
    size_t pending_count;
    struct rdb_consumer *consumers;
    size_t consumer_count;
};

/* All of a stream except its entries. */
struct rdb_stream {
    struct rdb_id last_id;
    struct rdb_id max_deleted_id;
    uint64_t entries_added;
    struct rdb_group *groups;
    size_t group_count;
};

/* The arguments are valid only during a call. A function returns false to stop the visit, and may be NULL. */
struct rdb_visitor {
    void *self;
    bool (*element)(void *self, const struct rdb_element *element);
    bool (*stream)(void *self, const struct rdb_stream *stream); /* once, after a stream's entries */
};

#endif
