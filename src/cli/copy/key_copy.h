/* One side's copy of a key: where its value can be read, and a summary by which two copies are compared. */
#ifndef GRAMME_CLI_COPY_KEY_COPY_H
#define GRAMME_CLI_COPY_KEY_COPY_H

#include "base/hashing/hash.h"
#include "rdb/reader.h"

/* A place in a Redis server's replication stream. */
struct stream_position {
    uint64_t history; /* a hash of the replication id; 0: unknown */
    uint64_t offset;
};

enum copy_state {
    COPY_ABSENT,
    COPY_ENCODED,     /* `input` has the value */
    COPY_PAGED,       /* it is in Gramme, and must be read with pages.h */
    COPY_UNSUPPORTED, /* see `problem` */
};

/* The digest does not depend on the encoding, nor on the order of a hash, set or sorted set. It leaves out the times
 * and statistics of a stream's groups, which differ between a primary and its replicas too. */
struct value_summary {
    struct digest digest;
    enum rdb_kind kind;
    uint64_t count; /* of the elements and pending entries */
    uint64_t bytes;
    bool has_field_ttls;
    uint64_t horizon_ms; /* the fields that expire by then are left out */
};

struct key_copy {
    struct view key;
    enum copy_state state;
    uint64_t expires_at_ms; /* 0: never */
    uint64_t estimated_bytes;
    uint8_t type;
    struct rdb_input input; /* starts after the type; can be read any number of times */
    struct value_summary summary;
    struct stream_position position; /* at which it was read, if that was asked for */
    char problem[80];
};

struct rdb_visitor value_summary_visitor(struct value_summary *summary);
/* Reads a value of the copy's type. Sets `state`, `input`, `summary` and `problem`, unless the reader fails. */
void key_copy_parse(struct key_copy *copy, struct rdb_reader *reader);
void key_copy_refuse(struct key_copy *copy, const char *problem);
enum rdb_status key_copy_visit(const struct key_copy *copy, struct rdb_visitor visitor);
/* Whether the value is a collection that should be read and written in parts. */
bool key_copy_is_large(const struct key_copy *copy);
bool key_copy_exists_at(const struct key_copy *copy, uint64_t time_ms);

#endif
