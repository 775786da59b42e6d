#include "wire/repair/catch_up_message.h"

#include "base/limits.h"
#include "wire/message.h"

void message_encode_catch_up(struct buffer *buffer, const struct message_catch_up *message) {
    size_t begun = frame_begin(buffer, MESSAGE_CATCH_UP);
    write_u64(buffer, message->request);
    write_u16(buffer, message->partition.value);
    write_u8(buffer, message->wants_cells ? 1 : 0);
    write_sized(buffer, message->key);
    write_sized(buffer, message->first);
    write_sized(buffer, message->end);
    frame_end(buffer, begun);
}

void message_encode_catch_up_answer(struct buffer *buffer, const struct message_catch_up_answer *message) {
    size_t begun = frame_begin(buffer, MESSAGE_CATCH_UP_ANSWER);
    write_u64(buffer, message->request);
    write_varint(buffer, message->epoch);
    write_sized(buffer, message->update);
    frame_end(buffer, begun);
}

bool message_decode_catch_up(struct view body, struct message_catch_up *ret_message) {
    struct reader reader = reader_of(body);
    struct message_catch_up message = {.request = read_u64(&reader)};
    message.partition.value = read_u16(&reader);
    uint8_t wants_cells = read_u8(&reader);
    message.wants_cells = wants_cells != 0;
    message.key = read_sized(&reader);
    message.first = read_sized(&reader);
    message.end = read_sized(&reader);
    if (!reader_finished(&reader) || wants_cells > 1 || message.key.size > LIMIT_KEY_BYTES) {
        return false;
    }
    *ret_message = message;
    return true;
}

bool message_decode_catch_up_answer(struct view body, struct message_catch_up_answer *ret_message) {
    struct reader reader = reader_of(body);
    struct message_catch_up_answer message = {.request = read_u64(&reader)};
    message.epoch = read_varint(&reader);
    message.update = read_sized(&reader);
    if (!reader_finished(&reader) || message.epoch > FENCE_NUMBER_MOST) {
        return false;
    }
    *ret_message = message;
    return true;
}
