/* A shard repeats this while its node is impaired (links/impairment.h). */
#ifndef GRAMME_WIRE_IMPAIRED_MESSAGE_H
#define GRAMME_WIRE_IMPAIRED_MESSAGE_H

#include "base/codec.h"
#include "wire/frame.h"

enum { MESSAGE_IMPAIRED = 27 };

static inline void message_encode_impaired(struct buffer *buffer, uint16_t lasts_ms) {
    const size_t frame = frame_begin(buffer, MESSAGE_IMPAIRED);
    write_u16(buffer, lasts_ms);
    frame_end(buffer, frame);
}

/* Returns how many milliseconds the announcement lasts, or 0 if the body is too short. */
static inline uint16_t message_decode_impaired(struct view body) {
    struct reader reader = reader_of(body);
    return read_u16(&reader);
}

#endif
