/* A shard repeats this while its node is impaired (links/impairment.h). */
#ifndef GRAMME_WIRE_LINKS_IMPAIRED_MESSAGE_H
#define GRAMME_WIRE_LINKS_IMPAIRED_MESSAGE_H

#include "base/codec.h"
#include "wire/frame.h"

enum { MESSAGE_IMPAIRED = 27 };

/* The part of a machine that works, but much more slowly than at the other members. */
enum slowness { SLOWNESS_NONE, SLOWNESS_CPU, SLOWNESS_DISK };

struct message_impaired {
    uint16_t lasts_ms;
    enum slowness slowness; /* NONE: the node has a fault */
};

static inline void message_encode_impaired(struct buffer *buffer, struct message_impaired message) {
    const size_t frame = frame_begin(buffer, MESSAGE_IMPAIRED);
    write_u16(buffer, message.lasts_ms);
    if (message.slowness != SLOWNESS_NONE) {
        write_u8(buffer, (uint8_t)message.slowness);
    }
    frame_end(buffer, frame);
}

/* Missing fields are 0, and an unknown slowness counts as a fault. */
static inline struct message_impaired message_decode_impaired(struct view body) {
    struct reader reader = reader_of(body);
    const uint16_t lasts_ms = read_u16(&reader);
    const uint8_t slowness = read_u8(&reader);
    return (struct message_impaired){lasts_ms, slowness <= SLOWNESS_DISK ? (enum slowness)slowness : SLOWNESS_NONE};
}

#endif
