#include "rdb/value_reader.h"

#include "base/text/float_text.h"
#include "rdb/format.h"
#include "rdb/packed.h"
#include "rdb/stream_reader.h"

enum layout {
    LAYOUT_UNKNOWN,
    LAYOUT_SINGLE,       /* one element */
    LAYOUT_ELEMENTS,     /* a count, and that many elements */
    LAYOUT_NODE,         /* one packed string */
    LAYOUT_NODES,        /* a count, and that many packed strings */
    LAYOUT_TAGGED_NODES, /* a count, and that many packed strings or single elements */
    LAYOUT_STREAM,
    LAYOUT_MODULE,
    LAYOUT_ARRAY,
};

/* What each element has besides its strings. */
enum extra { EXTRA_NONE, EXTRA_BINARY_SCORE, EXTRA_TEXT_SCORE, EXTRA_TTL_BEFORE, EXTRA_TTL_AFTER };

struct encoding {
    enum layout layout;
    enum rdb_kind kind;
    enum extra extra;
    enum packed_encoding packed;
};

static const struct encoding encodings[] = {
    [RDB_TYPE_STRING] = {LAYOUT_SINGLE, RDB_STRING, EXTRA_NONE, 0},
    [RDB_TYPE_LIST] = {LAYOUT_ELEMENTS, RDB_LIST, EXTRA_NONE, 0},
    [RDB_TYPE_LIST_ZIPLIST] = {LAYOUT_NODE, RDB_LIST, EXTRA_NONE, PACKED_ZIPLIST},
    [RDB_TYPE_LIST_ZIPLISTS] = {LAYOUT_NODES, RDB_LIST, EXTRA_NONE, PACKED_ZIPLIST},
    [RDB_TYPE_LIST_LISTPACKS] = {LAYOUT_TAGGED_NODES, RDB_LIST, EXTRA_NONE, PACKED_LISTPACK},
    [RDB_TYPE_SET] = {LAYOUT_ELEMENTS, RDB_SET, EXTRA_NONE, 0},
    [RDB_TYPE_SET_INTSET] = {LAYOUT_NODE, RDB_SET, EXTRA_NONE, PACKED_INTSET},
    [RDB_TYPE_SET_LISTPACK] = {LAYOUT_NODE, RDB_SET, EXTRA_NONE, PACKED_LISTPACK},
    [RDB_TYPE_SORTED_SET] = {LAYOUT_ELEMENTS, RDB_SORTED_SET, EXTRA_BINARY_SCORE, 0},
    [RDB_TYPE_SORTED_SET_TEXT] = {LAYOUT_ELEMENTS, RDB_SORTED_SET, EXTRA_TEXT_SCORE, 0},
    [RDB_TYPE_SORTED_SET_ZIPLIST] = {LAYOUT_NODE, RDB_SORTED_SET, EXTRA_TEXT_SCORE, PACKED_ZIPLIST},
    [RDB_TYPE_SORTED_SET_LISTPACK] = {LAYOUT_NODE, RDB_SORTED_SET, EXTRA_TEXT_SCORE, PACKED_LISTPACK},
    [RDB_TYPE_HASH] = {LAYOUT_ELEMENTS, RDB_HASH, EXTRA_NONE, 0},
    [RDB_TYPE_HASH_ZIPMAP] = {LAYOUT_NODE, RDB_HASH, EXTRA_NONE, PACKED_ZIPMAP},
    [RDB_TYPE_HASH_ZIPLIST] = {LAYOUT_NODE, RDB_HASH, EXTRA_NONE, PACKED_ZIPLIST},
    [RDB_TYPE_HASH_LISTPACK] = {LAYOUT_NODE, RDB_HASH, EXTRA_NONE, PACKED_LISTPACK},
    [RDB_TYPE_HASH_TTLS_PREVIEW] = {LAYOUT_ELEMENTS, RDB_HASH, EXTRA_TTL_BEFORE, 0},
    [RDB_TYPE_HASH_TTLS] = {LAYOUT_ELEMENTS, RDB_HASH, EXTRA_TTL_BEFORE, 0},
    [RDB_TYPE_HASH_LISTPACK_TTLS_PREVIEW] = {LAYOUT_NODE, RDB_HASH, EXTRA_TTL_AFTER, PACKED_LISTPACK},
    [RDB_TYPE_HASH_LISTPACK_TTLS] = {LAYOUT_NODE, RDB_HASH, EXTRA_TTL_AFTER, PACKED_LISTPACK},
    [RDB_TYPE_STREAM] = {.layout = LAYOUT_STREAM},
    [RDB_TYPE_STREAM_COUNTERS] = {.layout = LAYOUT_STREAM},
    [RDB_TYPE_STREAM_ACTIVE_TIMES] = {.layout = LAYOUT_STREAM},
    [RDB_TYPE_STREAM_PRODUCERS] = {.layout = LAYOUT_STREAM},
    [RDB_TYPE_STREAM_RELEASED] = {.layout = LAYOUT_STREAM},
    [RDB_TYPE_MODULE] = {.layout = LAYOUT_MODULE},
    [RDB_TYPE_ARRAY] = {.layout = LAYOUT_ARRAY},
};

static struct encoding encoding_of(uint8_t type, uint32_t version) {
    bool is_valkey = version >= RDB_VERSION_VALKEY_9;
    if (is_valkey && type == RDB_TYPE_VALKEY_HASH_TTLS) {
        return (struct encoding){LAYOUT_ELEMENTS, RDB_HASH, EXTRA_TTL_AFTER, 0};
    }
    uint8_t last = is_valkey || version < RDB_VERSION_REDIS_7_4 ? RDB_TYPE_STREAM_ACTIVE_TIMES : RDB_TYPE_ARRAY;
    return type <= last ? encodings[type] : (struct encoding){.layout = LAYOUT_UNKNOWN};
}

/* A new version of RDB adds types and leaves the old ones as they are, so only the new types are refused. */
bool rdb_expect_type(struct rdb_reader *reader, uint8_t type) {
    uint32_t version = reader->input.version;
    if (encoding_of(type, version).layout == LAYOUT_UNKNOWN) {
        rdb_fail(reader,
                 version <= RDB_VERSION_REDIS_8_8 || version == RDB_VERSION_VALKEY_9 ? RDB_DAMAGED : RDB_TOO_NEW);
    }
    return rdb_ok(reader);
}

static double parse_score(struct rdb_reader *reader, struct view text) {
    double score = 0;
    rdb_expect(reader, double_read(text, &score));
    return score;
}

static double read_text_score(struct rdb_reader *reader) {
    enum { NOT_A_NUMBER = 253, PLUS_INFINITY = 254 };
    uint64_t bytes = rdb_read_fixed(reader, 1);
    if (bytes < NOT_A_NUMBER) {
        return parse_score(reader, rdb_read_bytes(reader, bytes));
    }
    rdb_expect(reader, bytes != NOT_A_NUMBER);
    return bytes == PLUS_INFINITY ? __builtin_inf() : -__builtin_inf();
}

static uint64_t field_expiry(uint64_t ms) {
    return ms == 0 ? 1 : ms < RDB_FIELD_EXPIRY_MS_MAX ? ms : RDB_FIELD_EXPIRY_MS_MAX;
}

/* With EXTRA_TTL_BEFORE, 0 means no TTL and 1 means `base_ms`. */
static void read_element(struct rdb_reader *reader, const struct encoding *encoding, uint64_t base_ms) {
    struct view strings[2];
    struct rdb_element element = {.kind = encoding->kind, .strings = strings};
    if (encoding->extra == EXTRA_TTL_BEFORE) {
        uint64_t offset_ms = rdb_read_length(reader);
        element.expires_at_ms = offset_ms == 0 ? 0 : field_expiry(base_ms + offset_ms - 1);
    }
    strings[element.count++] = rdb_read_string(reader);
    if (encoding->kind == RDB_HASH) {
        strings[element.count++] = rdb_read_string(reader);
    }
    if (encoding->extra == EXTRA_BINARY_SCORE) {
        uint64_t bits = rdb_read_fixed(reader, sizeof(bits));
        memcpy(&element.score, &bits, sizeof(bits));
    } else if (encoding->extra == EXTRA_TEXT_SCORE) {
        element.score = read_text_score(reader);
    } else if (encoding->extra == EXTRA_TTL_AFTER) {
        uint64_t ms = rdb_read_fixed(reader, 8);
        element.expires_at_ms = ms == UINT64_MAX ? 0 : field_expiry(ms);
    }
    rdb_emit(reader, &element);
}

static void read_node(struct rdb_reader *reader, const struct encoding *encoding) {
    struct packed packed = packed_open(encoding->packed, rdb_read_string(reader));
    while (rdb_ok(reader) && reader->unsupported == RDB_SUPPORTED && packed_has_more(&packed)) {
        struct view strings[2] = {packed_text(&packed, reader->scratch)};
        struct rdb_element element = {.kind = encoding->kind, .strings = strings, .count = 1};
        if (encoding->kind == RDB_HASH) {
            strings[element.count++] = packed_text(&packed, reader->scratch);
        }
        if (encoding->extra == EXTRA_TEXT_SCORE) {
            element.score = parse_score(reader, packed_text(&packed, reader->scratch));
        } else if (encoding->extra == EXTRA_TTL_AFTER) {
            uint64_t ms = (uint64_t)packed_integer(&packed);
            element.expires_at_ms = ms == 0 ? 0 : field_expiry(ms);
        }
        rdb_expect(reader, !packed.reader.failed);
        rdb_emit(reader, &element);
    }
    rdb_expect(reader, !packed.reader.failed || reader->unsupported == RDB_LONG_STRING);
}

static void read_elements(struct rdb_reader *reader, const struct encoding *encoding, uint64_t base_ms) {
    enum { TAG_ELEMENT = 1, TAG_NODE = 2 };
    enum layout layout = encoding->layout;
    uint64_t count = layout == LAYOUT_SINGLE || layout == LAYOUT_NODE ? 1 : rdb_read_length(reader);
    uint64_t implied_tag = layout == LAYOUT_SINGLE || layout == LAYOUT_ELEMENTS ? TAG_ELEMENT : TAG_NODE;
    for (; count > 0 && rdb_ok(reader); count--) {
        uint64_t tag = layout == LAYOUT_TAGGED_NODES ? rdb_read_length(reader) : implied_tag;
        arena_reset(reader->scratch);
        if (tag == TAG_ELEMENT) {
            read_element(reader, encoding, base_ms);
        } else if (rdb_expect(reader, tag == TAG_NODE)) {
            read_node(reader, encoding);
        }
    }
}

void rdb_skip_module_fields(struct rdb_reader *reader) {
    enum { END, SIGNED, UNSIGNED, FLOAT, DOUBLE, STRING };
    for (uint64_t tag; (tag = rdb_read_length(reader)) != END;) {
        arena_reset(reader->scratch);
        if (tag == SIGNED || tag == UNSIGNED) {
            (void)rdb_read_length(reader);
        } else if (tag == FLOAT || tag == DOUBLE) {
            (void)rdb_read_bytes(reader, tag == FLOAT ? 4 : 8);
        } else if (rdb_expect(reader, tag == STRING)) {
            (void)rdb_read_string(reader);
        }
    }
}

/* A module type's id is its name in nine characters of six bits, followed by ten bits of version. */
static void skip_module_value(struct rdb_reader *reader) {
    static const char alphabet[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    uint64_t id = rdb_read_length(reader);
    for (int i = 0; i < RDB_MODULE_NAME_SIZE - 1; i++) {
        reader->module[i] = alphabet[id >> (58 - 6 * i) & 63];
    }
    rdb_skip_module_fields(reader);
    reader->unsupported = RDB_MODULE_TYPE;
}

static void skip_array(struct rdb_reader *reader) {
    enum { STRING, INTEGER, DOUBLE, SHORT_STRING };
    uint64_t count = rdb_read_length(reader);
    bool has_cursor = rdb_read_length(reader) != 0;
    rdb_skip_lengths(reader, has_cursor ? 1 : 0);
    for (; count > 0 && rdb_ok(reader); count--) {
        (void)rdb_read_length(reader); /* the index */
        uint64_t tag = rdb_read_length(reader);
        arena_reset(reader->scratch);
        if (tag == INTEGER || tag == DOUBLE) {
            (void)rdb_read_bytes(reader, 8);
        } else if (rdb_expect(reader, tag == STRING || tag == SHORT_STRING)) {
            (void)rdb_read_string(reader);
        }
    }
    reader->unsupported = RDB_ARRAY_TYPE;
}

void rdb_read_value(struct rdb_reader *reader, uint8_t type, struct rdb_visitor visitor) {
    struct encoding encoding = encoding_of(type, reader->input.version);
    reader->visitor = visitor;
    if (!rdb_expect_type(reader, type)) {
        return;
    }
    uint64_t base_ms =
        type == RDB_TYPE_HASH_TTLS || type == RDB_TYPE_HASH_LISTPACK_TTLS ? rdb_read_fixed(reader, 8) : 1;
    if (encoding.layout == LAYOUT_STREAM) {
        rdb_read_stream(reader, type);
    } else if (encoding.layout == LAYOUT_MODULE) {
        skip_module_value(reader);
    } else if (encoding.layout == LAYOUT_ARRAY) {
        skip_array(reader);
    } else {
        read_elements(reader, &encoding, base_ms);
    }
}
