#include "wire/handover_message.h"

#include "wire/frame.h"

void message_encode_handed_over(struct buffer *buffer, struct partition partition) {
    size_t frame = frame_begin(buffer, MESSAGE_HANDED_OVER);
    write_u16(buffer, partition.value);
    frame_end(buffer, frame);
}

bool message_decode_handed_over(struct view body, struct partition *ret_partition) {
    struct reader reader = reader_of(body);
    ret_partition->value = read_u16(&reader);
    return reader_finished(&reader);
}
