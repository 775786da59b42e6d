/* What a shard says to those who may wait for its disk: it is slow, and it moves (links/progress.h). No body; who does
 * not know the kind passes over it, and goes by the answers alone. */
#ifndef GRAMME_WIRE_LINKS_MOVING_MESSAGE_H
#define GRAMME_WIRE_LINKS_MOVING_MESSAGE_H

#include "wire/frame.h"

enum { MESSAGE_MOVING = 97 };

static inline void message_encode_moving(struct buffer *buffer) {
    frame_end(buffer, frame_begin(buffer, MESSAGE_MOVING));
}

#endif
