/* UNHEARD has no body. It follows each ping on a connection on which the sender hears nothing, so that the receiver
 * learns that the connection works in one direction only (links/keepalive.h). */
#ifndef GRAMME_WIRE_LINKS_UNHEARD_MESSAGE_H
#define GRAMME_WIRE_LINKS_UNHEARD_MESSAGE_H

#include "wire/frame.h"

enum { MESSAGE_UNHEARD = 222 };

static inline void message_encode_unheard(struct buffer *buffer) {
    frame_end(buffer, frame_begin(buffer, MESSAGE_UNHEARD));
}

#endif
