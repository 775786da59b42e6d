/* How many requests the clients of a node have sent, and whether it claims to lead
 * (members/leaders/preferred_leader.h).
 *
 *      REQUESTS = varint requests, varint avoidable, u8 is saturated    since the sender's last such message
 *      CLAIM    = u16 member, u8 claims                                 a receiver on another node ignores the member
 */
#ifndef GRAMME_WIRE_MEMBERS_REQUESTS_MESSAGE_H
#define GRAMME_WIRE_MEMBERS_REQUESTS_MESSAGE_H

#include "base/codec.h"
#include "ring/ring.h"
#include "wire/frame.h"

enum { MESSAGE_REQUESTS = 223, MESSAGE_CLAIM = 224 };

/* The fields are those of `struct claim_window`. Another node uses only the first. */
struct request_counts {
    uint64_t requests;
    uint64_t avoidable;
    bool is_saturated;
};

struct message_claim {
    struct member_index member;
    bool claims;
};

static inline void message_encode_requests(struct buffer *buffer, const struct request_counts *counts) {
    const size_t frame = frame_begin(buffer, MESSAGE_REQUESTS);
    write_varint(buffer, counts->requests);
    write_varint(buffer, counts->avoidable);
    write_u8(buffer, counts->is_saturated ? 1 : 0);
    frame_end(buffer, frame);
}

static inline bool message_decode_requests(struct view body, struct request_counts *ret_counts) {
    struct reader reader = reader_of(body);
    ret_counts->requests = read_varint(&reader);
    ret_counts->avoidable = read_varint(&reader);
    ret_counts->is_saturated = read_u8(&reader) != 0;
    return reader_finished(&reader) && ret_counts->requests <= UINT32_MAX;
}

static inline void message_encode_claim(struct buffer *buffer, struct message_claim claim) {
    const size_t frame = frame_begin(buffer, MESSAGE_CLAIM);
    write_u16(buffer, claim.member.value);
    write_u8(buffer, claim.claims ? 1 : 0);
    frame_end(buffer, frame);
}

static inline bool message_decode_claim(struct view body, struct message_claim *ret_claim) {
    struct reader reader = reader_of(body);
    ret_claim->member.value = read_u16(&reader);
    ret_claim->claims = read_u8(&reader) != 0;
    return reader_finished(&reader);
}

#endif
