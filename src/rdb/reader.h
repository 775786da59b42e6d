/* Reads the numbers and strings of RDB from untrusted bytes, which need not fit into memory.
 *
 * Errors are sticky: after one, every read returns zero or an empty string. A loop over a count from the input must
 * therefore check rdb_ok(). A value that is valid but that Gramme cannot store is no error. The reader notes the reason
 * in `unsupported` and reads on, so that the caller can continue with the next key. */
#ifndef GRAMME_RDB_READER_H
#define GRAMME_RDB_READER_H

#include "base/arena.h"
#include "rdb/visitor.h"

enum rdb_status {
    RDB_OK,
    RDB_TRUNCATED,
    RDB_DAMAGED,
    RDB_TOO_NEW,     /* an unknown type or opcode, in a version that is newer than this parser */
    RDB_OVER_BUDGET, /* see `budget_bytes` */
    RDB_STOPPED,     /* by the visitor */
};

enum rdb_unsupported {
    RDB_SUPPORTED,
    RDB_LONG_STRING,
    RDB_MODULE_TYPE,
    RDB_ARRAY_TYPE,
};

struct rdb_input {
    struct view window; /* the bytes from `offset` on that are in memory */
    uint64_t offset;
    uint64_t end;
    uint32_t version;
    /* NULL if the window holds everything. Otherwise it returns a new window at `offset`, which replaces the last one.
     * That window has at least `bytes`, unless reading has failed. */
    struct view (*load)(void *self, uint64_t offset, size_t bytes);
    void *self;
};

enum { RDB_MODULE_NAME_SIZE = 10 };

struct rdb_reader {
    struct rdb_input input;
    enum rdb_status status;
    enum rdb_unsupported unsupported;
    char module[RDB_MODULE_NAME_SIZE]; /* with RDB_MODULE_TYPE */
    uint64_t budget_bytes;             /* how much more it may decode; bounds the work for a small, compressed input */
    struct arena *scratch;             /* holds the strings; is reset between elements */
    struct rdb_visitor visitor;
};

static inline struct rdb_input rdb_input_of(struct view bytes, uint32_t version) {
    return (struct rdb_input){.window = bytes, .end = bytes.size, .version = version};
}

static inline struct rdb_reader rdb_reader_of(struct rdb_input input, struct arena *scratch) {
    return (struct rdb_reader){.input = input, .budget_bytes = UINT64_MAX, .scratch = scratch};
}

static inline bool rdb_ok(const struct rdb_reader *reader) {
    return reader->status == RDB_OK;
}

void rdb_fail(struct rdb_reader *reader, enum rdb_status status);
/* Fails with RDB_DAMAGED unless the condition holds. Both return rdb_ok(). */
bool rdb_expect(struct rdb_reader *reader, bool condition);
bool rdb_spend(struct rdb_reader *reader, uint64_t bytes);
/* A clause such as "it has a module's type". */
const char *rdb_unsupported_text(enum rdb_unsupported reason);

/* The result is valid until the next read. */
struct view rdb_read_bytes(struct rdb_reader *reader, size_t bytes);
/* A little-endian number of up to 8 bytes. */
uint64_t rdb_read_fixed(struct rdb_reader *reader, size_t bytes);
uint64_t rdb_read_length(struct rdb_reader *reader);
void rdb_skip_lengths(struct rdb_reader *reader, int count);
/* The result is valid until `scratch` is reset. A string above 48 MiB is skipped as RDB_LONG_STRING. */
struct view rdb_read_string(struct rdb_reader *reader);
/* Passes an element to the visitor, unless the value has turned out to be damaged or unsupported. */
void rdb_emit(struct rdb_reader *reader, const struct rdb_element *element);

#endif
