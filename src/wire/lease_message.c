#include "wire/lease_message.h"

#include "wire/frame.h"

void message_encode_lease(struct buffer *buffer, enum lease_message_kind kind, const struct message_lease *lease) {
    size_t frame = frame_begin(buffer, (uint8_t)kind);
    write_varint(buffer, lease->operation);
    write_varint(buffer, lease->request);
    write_u64(buffer, lease->since.ns);
    write_u32(buffer, lease->lease_ms);
    frame_end(buffer, frame);
}

bool message_decode_lease(struct view body, struct message_lease *ret_lease) {
    struct reader reader = reader_of(body);
    ret_lease->operation = read_varint(&reader);
    ret_lease->request = read_varint(&reader);
    ret_lease->since.ns = read_u64(&reader);
    ret_lease->lease_ms = read_u32(&reader);
    return reader_finished(&reader);
}
