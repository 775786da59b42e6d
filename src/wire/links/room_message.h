/* Claims for memory at other nodes (links/room_claims.h). */
#ifndef GRAMME_WIRE_LINKS_ROOM_MESSAGE_H
#define GRAMME_WIRE_LINKS_ROOM_MESSAGE_H

#include "base/codec.h"
#include "wire/frame.h"

enum { MESSAGE_ROOM = 230 };

enum room_verb {
    ROOM_ASK, /* repeated for as long as the claim lasts */
    ROOM_GRANT,
    ROOM_RELEASE,
};

struct message_room {
    enum room_verb verb;
    uint64_t id;
    uint64_t bytes; /* of ROOM_ASK */
};

static inline void message_encode_room(struct buffer *buffer, struct message_room message) {
    const size_t frame = frame_begin(buffer, MESSAGE_ROOM);
    write_u8(buffer, (uint8_t)message.verb);
    write_u64(buffer, message.id);
    write_varint(buffer, message.bytes);
    frame_end(buffer, frame);
}

static inline bool message_decode_room(struct view body, struct message_room *ret_message) {
    struct reader reader = reader_of(body);
    const uint8_t verb = read_u8(&reader);
    const uint64_t id = read_u64(&reader);
    const uint64_t bytes = read_varint(&reader);
    if (reader.failed || verb > ROOM_RELEASE) {
        return false;
    }
    *ret_message = (struct message_room){(enum room_verb)verb, id, bytes};
    return true;
}

#endif
