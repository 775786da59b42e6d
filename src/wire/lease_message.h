/* Renews the deadline of a forwarded request (coordinator/moving_queues.h). The coordinator sends RENEW_LEASE, and the
 * forwarding node agrees by returning the same body as LEASE_RENEWED. */
#ifndef GRAMME_WIRE_LEASE_MESSAGE_H
#define GRAMME_WIRE_LEASE_MESSAGE_H

#include "base/codec.h"
#include "base/identity.h"

enum lease_message_kind { MESSAGE_RENEW_LEASE = 15, MESSAGE_LEASE_RENEWED = 16 };

struct message_lease {
    uint64_t operation;   /* the id in the OPERATION message */
    uint64_t request;     /* the coordinator's own id for that operation */
    struct instant since; /* on the coordinator's clock */
    uint32_t lease_ms;
};

void message_encode_lease(struct buffer *buffer, enum lease_message_kind kind, const struct message_lease *lease);
bool message_decode_lease(struct view body, struct message_lease *ret_lease);

#endif
