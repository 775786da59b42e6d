/* Carries a report of base/load/rate_limiter.h, which also encodes its body. */
#ifndef GRAMME_WIRE_MEMBERS_DEMAND_MESSAGE_H
#define GRAMME_WIRE_MEMBERS_DEMAND_MESSAGE_H

#include "wire/frame.h"

enum { MESSAGE_DEMAND = 218 };

static inline void message_encode_demand(struct buffer *buffer, struct view report) {
    const size_t frame = frame_begin(buffer, MESSAGE_DEMAND);
    buffer_append_view(buffer, report);
    frame_end(buffer, frame);
}

#endif
