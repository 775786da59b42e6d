/* Writes a value in RDB, element by element, to a file or to memory. */
#ifndef GRAMME_CLI_COPY_VALUE_WRITER_H
#define GRAMME_CLI_COPY_VALUE_WRITER_H

#include "cli/copy/key_copy.h"
#include "cli/copy/pages.h"

/* What the server that reads the value understands. */
struct rdb_dialect {
    uint32_t version;   /* the latest */
    bool omits_padding; /* see rdb/packed.h */
};

struct rdb_output {
    struct job *job;
    const char *path;
    int descriptor; /* -1: everything stays in `bytes` */
    struct buffer bytes;
    uint64_t offset; /* of `bytes` in the file */
};

static inline uint64_t rdb_output_size(const struct rdb_output *output) {
    return output->offset + buffer_size(&output->bytes);
}

/* Fails the job with errno's message unless `is_written`, which it returns. */
bool rdb_output_check(struct rdb_output *output, bool is_written);
/* Writes `bytes` to the file if it has at least `bytes_min`. Returns job_ok(). */
bool rdb_output_flush(struct rdb_output *output, size_t bytes_min);
/* Replaces bytes that were appended between two flushes. */
void rdb_output_overwrite(struct rdb_output *output, uint64_t offset, struct view bytes);

/* A value that can be read any number of times. */
struct value_source {
    enum pages_status (*visit)(void *self, struct rdb_visitor visitor);
    void *self;
    struct view key;
    uint64_t expires_at_ms;
    bool may_repeat; /* a member or a field, for which Redis would refuse the value */
};

/* A key of Gramme, whose elements come from its DUMP if that has all of them, and otherwise in pages. */
struct live_value {
    struct remote *gramme;
    uint32_t database;
    const struct key_copy *copy;
};

struct value_source value_source_of_live(struct live_value *live);
/* Whether the copy's DUMP suits every server. Those of streams and of field TTLs depend on the version of RDB, and a
 * stream's may lack its counters. */
bool dump_suits_all(const struct key_copy *copy);

enum value_outcome { VALUE_WRITTEN, VALUE_GONE, VALUE_NEEDS_FIELD_TTLS };

struct written_value {
    enum value_outcome outcome; /* unless it is WRITTEN, the output is unchanged */
    uint32_t version;           /* the oldest that has this encoding */
    bool has_ambiguous_item;    /* so `omits_padding` matters */
};

/* A file gets the TTL, the type, the key and the value. Memory gets the type and the value, as in a DUMP. */
struct written_value value_write(struct rdb_output *output, struct rdb_dialect dialect,
                                 const struct value_source *source);

#endif
