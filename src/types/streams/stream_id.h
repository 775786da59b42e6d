/* Ids of a stream's entries: a time and a number within it, "1526919030474-55". As an entry's name an id is both,
 * big-endian, so that the order of names is that of ids. */
#ifndef GRAMME_TYPES_STREAMS_STREAM_ID_H
#define GRAMME_TYPES_STREAMS_STREAM_ID_H

#include "base/arena.h"
#include "base/codec.h"

struct stream_id {
    uint64_t ms;
    uint64_t number;
};

/* Both ends are included. */
struct stream_range {
    struct stream_id first;
    struct stream_id last;
};

#define STREAM_ID_MIN  ((struct stream_id){0, 0})
#define STREAM_ID_MAX  ((struct stream_id){UINT64_MAX, UINT64_MAX})
#define ALL_STREAM_IDS ((struct stream_range){STREAM_ID_MIN, STREAM_ID_MAX})

enum { STREAM_ID_BYTES = 16, STREAM_ID_TEXT_BYTES_MOST = 41 };

/* "5-1", or "5" with the number that is meant then. */
bool stream_id_parse(struct view text, uint64_t number, struct stream_id *ret);
struct view stream_id_text(struct stream_id id, uint8_t to[STREAM_ID_TEXT_BYTES_MOST]);
struct view stream_id_name(struct stream_id id, struct arena *arena);
/* The least id, if it is no name. */
struct stream_id stream_id_of_name(struct view name);

int stream_id_compare(struct stream_id a, struct stream_id b);
/* The one right after it, or before it. False: it is the last, or the first. */
bool stream_id_next(struct stream_id *id);
bool stream_id_previous(struct stream_id *id);

static inline struct stream_id stream_id_min(struct stream_id a, struct stream_id b) {
    return stream_id_compare(a, b) < 0 ? a : b;
}

static inline struct stream_id stream_id_max(struct stream_id a, struct stream_id b) {
    return stream_id_compare(a, b) > 0 ? a : b;
}

/* Encodes an id as two varints. */
static inline void stream_id_write(struct buffer *buffer, struct stream_id id) {
    write_varint(buffer, id.ms);
    write_varint(buffer, id.number);
}

static inline struct stream_id stream_id_read(struct reader *reader) {
    uint64_t ms = read_varint(reader);
    return (struct stream_id){ms, read_varint(reader)};
}

#endif
