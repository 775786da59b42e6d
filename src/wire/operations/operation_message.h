/* The message that takes an operation to another shard or node. message.h has its result. */
#ifndef GRAMME_WIRE_OPERATIONS_OPERATION_MESSAGE_H
#define GRAMME_WIRE_OPERATIONS_OPERATION_MESSAGE_H

#include "wire/message.h"
#include "wire/operation.h"

struct message_operation {
    uint64_t request;
    bool hopped; /* came over a link already: coordinate it or refuse it, do not forward it */
    uint64_t placement_mark;
    struct instant sent; /* the sender's monotonic time: an operation older than its deadline is not begun */
    struct operation operation;
    bool sender_confirms; /* routing/confirming.h */
};

/* Encodes one whole frame at the end of the buffer. */
void message_encode_operation(struct buffer *buffer, const struct message_operation *message);
/* Sets `request` even if it fails; to 0 if that is unreadable too. */
bool message_decode_operation(struct view body, struct message_operation *ret_message);
void message_decode_operation_fields(struct view tagged, struct message_operation *message);

#endif
