/* A shard sends this when its cluster version has risen (members/membership/cluster_version.h). */
#ifndef GRAMME_WIRE_MEMBERS_CLUSTER_VERSION_MESSAGE_H
#define GRAMME_WIRE_MEMBERS_CLUSTER_VERSION_MESSAGE_H

#include "base/codec.h"
#include "wire/frame.h"

enum { MESSAGE_CLUSTER_VERSION = 210 };

/* The version of a new store. It is below every real version. */
enum { CLUSTER_VERSION_UNDECIDED = 1 };

static inline void message_encode_cluster_version(struct buffer *buffer, uint16_t version) {
    const size_t frame = frame_begin(buffer, MESSAGE_CLUSTER_VERSION);
    write_u16(buffer, version);
    frame_end(buffer, frame);
}

static inline bool message_decode_cluster_version(struct view body, uint16_t *ret_version) {
    struct reader reader = reader_of(body);
    *ret_version = read_u16(&reader);
    return reader_finished(&reader);
}

#endif
