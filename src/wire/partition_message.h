/* The messages whose body is a u16 partition. */
#ifndef GRAMME_WIRE_PARTITION_MESSAGE_H
#define GRAMME_WIRE_PARTITION_MESSAGE_H

#include "wire/message.h"
#include "wire/frame.h"

enum partition_message_kind {
    MESSAGE_MISSED = 153, /* in place of a write that a coordinator leaves out (replica/sync/missed_writes.h) */
};

static inline void message_encode_partition(struct buffer *buffer, enum partition_message_kind kind,
                                            struct partition partition) {
    const size_t begun = frame_begin(buffer, (uint8_t)kind);
    write_u16(buffer, partition.value);
    frame_end(buffer, begun);
}

static inline bool message_decode_partition(struct view body, struct partition *ret_partition) {
    struct reader reader = reader_of(body);
    ret_partition->value = read_u16(&reader);
    return reader_finished(&reader);
}

#endif
