/* HANDED_OVER: the former coordinator of a partition has finished its writes (coordinator/handover.h). */
#ifndef GRAMME_WIRE_HANDOVER_MESSAGE_H
#define GRAMME_WIRE_HANDOVER_MESSAGE_H

#include "base/codec.h"

enum { MESSAGE_HANDED_OVER = 17 };

void message_encode_handed_over(struct buffer *buffer, struct partition partition);
bool message_decode_handed_over(struct view body, struct partition *ret_partition);

#endif
