/* How many more bytes copies may store on the sender's disk (links/copy_room.h), and that disk's level. */
#ifndef GRAMME_WIRE_COPY_ROOM_MESSAGE_H
#define GRAMME_WIRE_COPY_ROOM_MESSAGE_H

#include "base/codec.h"
#include "base/disk_space.h"
#include "wire/frame.h"

enum { MESSAGE_COPY_ROOM = 216, PROTOCOL_WITH_COPY_ROOM = 13 };

struct message_copy_room {
    uint64_t bytes;
    enum space_level level;
};

static inline void message_encode_copy_room(struct buffer *buffer, struct message_copy_room room) {
    const size_t frame = frame_begin(buffer, MESSAGE_COPY_ROOM);
    write_u64(buffer, room.bytes);
    write_u8(buffer, (uint8_t)room.level);
    frame_end(buffer, frame);
}

/* A malformed body reports no limit. */
static inline struct message_copy_room message_decode_copy_room(struct view body) {
    struct reader reader = reader_of(body);
    const uint64_t bytes = read_u64(&reader);
    const uint8_t level = read_u8(&reader);
    if (reader.failed || level > SPACE_EXHAUSTED) {
        return (struct message_copy_room){UINT64_MAX, SPACE_AMPLE};
    }
    return (struct message_copy_room){bytes, (enum space_level)level};
}

#endif
