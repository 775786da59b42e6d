/* A coordinator sends this in place of a write that it leaves out for a replica (replica/missed_writes.h). The body is
 * a u16 partition. */
#ifndef GRAMME_WIRE_MISSED_MESSAGE_H
#define GRAMME_WIRE_MISSED_MESSAGE_H

#include "wire/message.h"
#include "wire/frame.h"

enum { PROTOCOL_WITH_MISSED_WRITES = 12 };
enum { MESSAGE_MISSED = 153 };

static inline void message_encode_missed(struct buffer *buffer, struct partition partition) {
    const size_t begun = frame_begin(buffer, MESSAGE_MISSED);
    write_u16(buffer, partition.value);
    frame_end(buffer, begun);
}

static inline bool message_decode_missed(struct view body, struct partition *ret_partition) {
    struct reader reader = reader_of(body);
    ret_partition->value = read_u16(&reader);
    return reader_finished(&reader);
}

#endif
