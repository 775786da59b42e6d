/* Bytes to numbers and back: little-endian, and LEB128 varints in their shortest form only. A reader goes on after an
 * error with zeros and remembers it (`failed`), so that a decoder checks once at its end. */
#ifndef GRAMME_BASE_CODEC_H
#define GRAMME_BASE_CODEC_H

#include "base/buffer.h"
#include "base/hashing/hash.h"
#include "base/identity.h"
#include "base/view.h"

#include <endian.h>

static inline uint64_t load_u64(const uint8_t *from) {
    uint64_t word;
    memcpy(&word, from, sizeof(word));
    return le64toh(word);
}

static inline void store_u64(uint8_t *to, uint64_t word) {
    word = htole64(word);
    memcpy(to, &word, sizeof(word));
}

struct reader {
    struct view bytes;
    size_t position;
    bool failed;
};

static inline struct reader reader_of(struct view bytes) {
    return (struct reader){bytes, 0, false};
}

static inline size_t reader_left(const struct reader *reader) {
    return reader->bytes.size - reader->position;
}

/* True when every byte was read and none of the reads failed. */
static inline bool reader_finished(const struct reader *reader) {
    return !reader->failed && reader->position == reader->bytes.size;
}

static inline void reader_require(struct reader *reader, bool condition) {
    reader->failed = reader->failed || !condition;
}

/* The next `bytes` bytes, or NULL: then the reader has failed, and every later read fails too. */
static inline const uint8_t *read_take(struct reader *reader, size_t bytes) {
    if (__builtin_expect(reader_left(reader) < bytes, 0)) {
        reader->failed = true;
        reader->position = reader->bytes.size;
    }
    if (__builtin_expect(reader->failed || reader->bytes.data == NULL, 0)) {
        return NULL;
    }
    const uint8_t *from = reader->bytes.data + reader->position;
    reader->position += bytes;
    return from;
}

static inline uint8_t read_u8(struct reader *reader) {
    const uint8_t *from = read_take(reader, 1);
    return from == NULL ? 0 : *from;
}

static inline uint16_t read_u16(struct reader *reader) {
    const uint8_t *from = read_take(reader, sizeof(uint16_t));
    uint16_t value = 0;
    if (from != NULL) {
        memcpy(&value, from, sizeof(value));
    }
    return le16toh(value);
}

static inline uint32_t read_u32(struct reader *reader) {
    const uint8_t *from = read_take(reader, sizeof(uint32_t));
    uint32_t value = 0;
    if (from != NULL) {
        memcpy(&value, from, sizeof(value));
    }
    return le32toh(value);
}

static inline uint64_t read_u64(struct reader *reader) {
    const uint8_t *from = read_take(reader, sizeof(uint64_t));
    uint64_t value = 0;
    if (from != NULL) {
        memcpy(&value, from, sizeof(value));
    }
    return le64toh(value);
}

struct varint {
    uint64_t value;
    size_t bytes; /* 0: there is none */
};

/* It gets no reader: one whose address is never handed on stays in registers. */
struct varint varint_load(const uint8_t *from, size_t left);

static inline uint64_t read_varint(struct reader *reader) {
    struct varint varint = {0, 0};
    if (__builtin_expect(reader_left(reader) > 0 && !reader->failed, 1)) {
        const uint8_t *from = reader->bytes.data + reader->position;
        if (*from < 0x80) {
            reader->position++;
            return *from;
        }
        varint = varint_load(from, reader_left(reader));
    }
    reader->failed = varint.bytes == 0;
    reader->position = varint.bytes == 0 ? reader->bytes.size : reader->position + varint.bytes;
    return varint.value;
}

static inline struct digest read_digest(struct reader *reader) {
    const uint8_t *from = read_take(reader, 16);
    if (from == NULL) {
        return (struct digest){0, 0};
    }
    uint64_t words[2];
    memcpy(words, from, sizeof(words));
    return (struct digest){le64toh(words[0]), le64toh(words[1])};
}

/* Borrowed from the input; empty on failure. */
static inline struct view read_bytes(struct reader *reader, size_t bytes) {
    const uint8_t *from = read_take(reader, bytes);
    return from == NULL ? view_of(NULL, 0) : view_of(from, bytes);
}

/* A varint length, then that many bytes. */
static inline struct view read_sized(struct reader *reader) {
    uint64_t bytes = read_varint(reader);
    if (bytes > reader_left(reader)) {
        reader->failed = true;
        reader->position = reader->bytes.size;
        return view_of(NULL, 0);
    }
    return read_bytes(reader, (size_t)bytes);
}

void read_into(struct reader *reader, void *data, size_t bytes); /* zeros on failure */

static inline void write_u8(struct buffer *buffer, uint8_t value) {
    buffer_append_byte(buffer, value);
}

static inline void write_u16(struct buffer *buffer, uint16_t value) {
    value = htole16(value);
    buffer_append(buffer, &value, sizeof(value));
}

static inline void write_u32(struct buffer *buffer, uint32_t value) {
    value = htole32(value);
    buffer_append(buffer, &value, sizeof(value));
}

static inline void write_u64(struct buffer *buffer, uint64_t value) {
    value = htole64(value);
    buffer_append(buffer, &value, sizeof(value));
}

enum { VARINT_BYTES_MOST = 10 };

/* `to` has room for VARINT_BYTES_MOST. Returns one past the last byte written. */
static inline uint8_t *varint_store(uint8_t *to, uint64_t value) {
    while (value >= 0x80) {
        *to++ = (uint8_t)(value | 0x80);
        value >>= 7;
    }
    *to++ = (uint8_t)value;
    return to;
}

static inline void write_varint(struct buffer *buffer, uint64_t value) {
    uint8_t *to = buffer_reserve(buffer, VARINT_BYTES_MOST);
    buffer->end += (size_t)(varint_store(to, value) - to);
}

static inline void write_digest(struct buffer *buffer, struct digest digest) {
    uint64_t words[2] = {htole64(digest.low), htole64(digest.high)};
    buffer_append(buffer, words, sizeof(words));
}

static inline void write_bytes(struct buffer *buffer, struct view bytes) {
    buffer_append_view(buffer, bytes);
}

static inline void write_sized(struct buffer *buffer, struct view bytes) {
    uint8_t *to = buffer_reserve(buffer, VARINT_BYTES_MOST + bytes.size);
    uint8_t *after = varint_store(to, bytes.size);
    view_store(after, bytes);
    buffer->end += (size_t)(after - to) + bytes.size;
}

#endif
