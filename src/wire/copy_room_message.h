/* How many more bytes copies may store on the sender's disk (links/copy_room.h). */
#ifndef GRAMME_WIRE_COPY_ROOM_MESSAGE_H
#define GRAMME_WIRE_COPY_ROOM_MESSAGE_H

#include "base/codec.h"
#include "wire/frame.h"

enum { MESSAGE_COPY_ROOM = 216, PROTOCOL_WITH_COPY_ROOM = 13 };

static inline void message_encode_copy_room(struct buffer *buffer, uint64_t bytes) {
    const size_t frame = frame_begin(buffer, MESSAGE_COPY_ROOM);
    write_u64(buffer, bytes);
    frame_end(buffer, frame);
}

/* Returns UINT64_MAX, which stands for no limit, if the body is too short. */
static inline uint64_t message_decode_copy_room(struct view body) {
    struct reader reader = reader_of(body);
    const uint64_t bytes = read_u64(&reader);
    return reader.failed ? UINT64_MAX : bytes;
}

#endif
