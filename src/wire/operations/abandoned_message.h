/* Answers PROGRESS for a read whose client has left, so that the read need not begin. */
#ifndef GRAMME_WIRE_OPERATIONS_ABANDONED_MESSAGE_H
#define GRAMME_WIRE_OPERATIONS_ABANDONED_MESSAGE_H

#include "base/codec.h"
#include "wire/frame.h"

enum { MESSAGE_ABANDONED = 214 };

static inline void message_encode_abandoned(struct buffer *buffer, uint64_t request) {
    const size_t frame = frame_begin(buffer, MESSAGE_ABANDONED);
    write_varint(buffer, request);
    frame_end(buffer, frame);
}

static inline bool message_decode_abandoned(struct view body, uint64_t *ret_request) {
    struct reader reader = reader_of(body);
    *ret_request = read_varint(&reader);
    return reader_finished(&reader);
}

#endif
