/* A leader's shard asks a follower's for a lease, and that one returns the request as its grant (consensus/lease.h).
 *
 *      LEASE_REQUEST, LEASE_GRANT = u64 holder's incarnation, u64 holder's time in ns, varint grantor's votes
 */
#ifndef GRAMME_WIRE_LOG_LEASE_MESSAGE_H
#define GRAMME_WIRE_LOG_LEASE_MESSAGE_H

#include "base/codec.h"
#include "base/identity.h"
#include "wire/frame.h"

enum { MESSAGE_LEASE_REQUEST = 205, MESSAGE_LEASE_GRANT = 206 };

struct message_lease {
    uint64_t holder;
    struct instant asked_at;
    uint64_t votes; /* 0 in a request */
};

static inline void message_encode_lease(struct buffer *buffer, uint8_t kind, const struct message_lease *lease) {
    const size_t frame = frame_begin(buffer, kind);
    write_u64(buffer, lease->holder);
    write_u64(buffer, lease->asked_at.ns);
    write_varint(buffer, lease->votes);
    frame_end(buffer, frame);
}

static inline bool message_decode_lease(struct view body, struct message_lease *ret_lease) {
    struct reader reader = reader_of(body);
    ret_lease->holder = read_u64(&reader);
    ret_lease->asked_at.ns = read_u64(&reader);
    ret_lease->votes = read_varint(&reader);
    return reader_finished(&reader);
}

#endif
