#include "rdb/reader.h"

#include "base/text/decimal.h"
#include "base/limits.h"
#include "base/compression/lzf.h"
#include "rdb/format.h"
#include "rdb/packed.h"

/* A stream's node can hold several values of the largest size, and an entry must fit into one command. */
enum { STRING_BYTES_MAX = 3 * LIMIT_VALUE_BYTES };

void rdb_fail(struct rdb_reader *reader, enum rdb_status status) {
    if (rdb_ok(reader)) {
        reader->status = status;
    }
}

bool rdb_expect(struct rdb_reader *reader, bool condition) {
    if (!condition) {
        rdb_fail(reader, RDB_DAMAGED);
    }
    return rdb_ok(reader);
}

bool rdb_spend(struct rdb_reader *reader, uint64_t bytes) {
    if (bytes > reader->budget_bytes) {
        rdb_fail(reader, RDB_OVER_BUDGET);
    } else {
        reader->budget_bytes -= bytes;
    }
    return rdb_ok(reader);
}

const char *rdb_unsupported_text(enum rdb_unsupported reason) {
    switch (reason) {
    case RDB_LONG_STRING:
        return "it has a string that is longer than 16 MiB";
    case RDB_MODULE_TYPE:
        return "it has a module's type";
    case RDB_ARRAY_TYPE:
        return "it is an array, a type that Gramme does not have";
    case RDB_SUPPORTED:
        break;
    }
    return NULL;
}

static bool has_left(struct rdb_reader *reader, uint64_t bytes) {
    if (bytes > reader->input.end - reader->input.offset) {
        rdb_fail(reader, RDB_TRUNCATED);
    }
    return rdb_ok(reader);
}

static void advance(struct rdb_input *input, uint64_t bytes) {
    size_t used = bytes < input->window.size ? (size_t)bytes : input->window.size;
    input->window = view_slice(input->window, used, input->window.size - used);
    input->offset += bytes;
}

struct view rdb_read_bytes(struct rdb_reader *reader, size_t bytes) {
    struct rdb_input *input = &reader->input;
    if (!has_left(reader, bytes)) {
        return VIEW("");
    }
    if (input->window.size < bytes) {
        input->window = input->load(input->self, input->offset, bytes);
    }
    if (input->window.size < bytes) {
        rdb_fail(reader, RDB_TRUNCATED);
        return VIEW("");
    }
    struct view result = view_slice(input->window, 0, bytes);
    advance(input, bytes);
    return result;
}

uint64_t rdb_read_fixed(struct rdb_reader *reader, size_t bytes) {
    struct view stored = rdb_read_bytes(reader, bytes);
    uint64_t number = 0;
    for (size_t i = 0; i < stored.size; i++) {
        number |= (uint64_t)stored.data[i] << 8 * i;
    }
    return number;
}

static uint64_t finish_length(struct rdb_reader *reader, uint64_t first) {
    if (first < RDB_LENGTH_14_BITS) {
        return first;
    }
    if (first < RDB_LENGTH_32_BITS) {
        return (first - RDB_LENGTH_14_BITS) << 8 | rdb_read_fixed(reader, 1);
    }
    if (first == RDB_LENGTH_32_BITS) {
        return __builtin_bswap32((uint32_t)rdb_read_fixed(reader, 4));
    }
    rdb_expect(reader, first == RDB_LENGTH_64_BITS);
    return __builtin_bswap64(rdb_read_fixed(reader, 8));
}

uint64_t rdb_read_length(struct rdb_reader *reader) {
    return finish_length(reader, rdb_read_fixed(reader, 1));
}

void rdb_skip_lengths(struct rdb_reader *reader, int count) {
    for (int i = 0; i < count; i++) {
        (void)rdb_read_length(reader);
    }
}

/* Decides from a string's lengths whether to read it, before any memory is allocated. */
static bool admit_string(struct rdb_reader *reader, uint64_t stored_bytes, uint64_t bytes) {
    if (!has_left(reader, stored_bytes)) {
        return false;
    }
    if (bytes > STRING_BYTES_MAX || stored_bytes > STRING_BYTES_MAX) {
        reader->unsupported = RDB_LONG_STRING;
        advance(&reader->input, stored_bytes);
        return false;
    }
    return rdb_spend(reader, bytes);
}

static struct view read_compressed(struct rdb_reader *reader) {
    uint64_t stored_bytes = rdb_read_length(reader);
    uint64_t bytes = rdb_read_length(reader);
    if (!rdb_expect(reader, bytes > 0 && bytes / LZF_GROWTH_MOST <= stored_bytes) ||
        !admit_string(reader, stored_bytes, bytes)) {
        return VIEW("");
    }
    uint8_t *string = arena_take(reader->scratch, bytes);
    bool is_valid = lzf_unpack(rdb_read_bytes(reader, stored_bytes), string, bytes);
    return rdb_expect(reader, is_valid) ? view_of(string, bytes) : VIEW("");
}

struct view rdb_read_string(struct rdb_reader *reader) {
    uint64_t first = rdb_read_fixed(reader, 1);
    switch (first) {
    case RDB_STRING_INT8:
        return decimal_text((int8_t)rdb_read_fixed(reader, 1), reader->scratch);
    case RDB_STRING_INT16:
        return decimal_text((int16_t)rdb_read_fixed(reader, 2), reader->scratch);
    case RDB_STRING_INT32:
        return decimal_text((int32_t)rdb_read_fixed(reader, 4), reader->scratch);
    case RDB_STRING_LZF:
        return read_compressed(reader);
    default:
        break;
    }
    uint64_t bytes = finish_length(reader, first);
    if (!admit_string(reader, bytes, bytes)) {
        return VIEW("");
    }
    struct view string = rdb_read_bytes(reader, bytes);
    return reader->input.load == NULL ? string : arena_copy(reader->scratch, string);
}

void rdb_emit(struct rdb_reader *reader, const struct rdb_element *element) {
    const struct rdb_visitor *visitor = &reader->visitor;
    for (size_t i = 0; i < element->count; i++) {
        if (element->strings[i].size > LIMIT_VALUE_BYTES) {
            reader->unsupported = RDB_LONG_STRING;
        }
    }
    if (rdb_expect(reader, !__builtin_isnan(element->score)) && reader->unsupported == RDB_SUPPORTED &&
        visitor->element != NULL && !visitor->element(visitor->self, element)) {
        rdb_fail(reader, RDB_STOPPED);
    }
}
