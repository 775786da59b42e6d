/* Writes values in RDB 9, 10, 12 or 80, uncompressed and in the simplest encoding of each type. Version 10 adds the
 * counters of streams and groups. Redis' 12 and Valkey's 80 add the TTLs of fields, each in its own way.
 *
 * A collection starts with a count, which is known only at its end. The writer therefore produces what follows the
 * count, and the caller puts `count` before it. The caller may drain `output` between any two elements. */
#ifndef GRAMME_RDB_WRITER_H
#define GRAMME_RDB_WRITER_H

#include "rdb/packed.h"
#include "rdb/visitor.h"

struct rdb_writer {
    struct buffer *output;
    uint32_t version;
    uint64_t count;      /* of the elements, or of a stream's nodes */
    bool has_field_ttls; /* the caller sets this first; it needs version 12 or 80 */

    /* The rest is only used for streams. It starts as zero, except that the caller may set `node.omits_padding`. */
    uint64_t entry_count;
    struct rdb_id first_id;
    struct listpack node; /* the entries that are not in `output` yet */
    uint32_t node_entry_count;
    struct rdb_id node_base;
};

void rdb_writer_release(struct rdb_writer *writer);
void rdb_write_element(struct rdb_writer *writer, const struct rdb_element *element);
/* Ends a stream. */
void rdb_write_stream(struct rdb_writer *writer, const struct rdb_stream *stream);
uint8_t rdb_written_type(const struct rdb_writer *writer, enum rdb_kind kind);
/* What a value of that type has before its count. */
void rdb_write_preamble(struct buffer *output, uint8_t type);

void rdb_write_length(struct buffer *output, uint64_t length);
/* Always takes nine bytes, so that it can be overwritten in place. */
void rdb_write_wide_length(struct buffer *output, uint64_t length);
void rdb_write_string(struct buffer *output, struct view string);

void rdb_write_header(struct buffer *output, uint32_t version);
void rdb_write_database(struct buffer *output, uint32_t database);
/* What precedes a value in a file. An expiry time of 0 means never. */
void rdb_write_key(struct buffer *output, struct view key, uint8_t type, uint64_t expires_at_ms);

#endif
