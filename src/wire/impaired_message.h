/* A shard repeats this while its node is impaired (links/impairment.h). It has no body, and release 0.4.0 skips it. */
#ifndef GRAMME_WIRE_IMPAIRED_MESSAGE_H
#define GRAMME_WIRE_IMPAIRED_MESSAGE_H

#include "wire/frame.h"

enum { MESSAGE_IMPAIRED = 27, PROTOCOL_WITH_IMPAIRMENT = 12 };

static inline void message_encode_impaired(struct buffer *buffer) {
    frame_end(buffer, frame_begin(buffer, MESSAGE_IMPAIRED));
}

#endif
