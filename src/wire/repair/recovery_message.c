#include "wire/repair/recovery_message.h"

#include "wire/frame.h"

void message_add_replica_state(struct buffer *list, struct replica_state_entry entry) {
    write_u16(list, entry.partition.value);
    write_u8(list, (uint8_t)entry.state);
}

bool message_next_replica_state(struct reader *list, struct replica_state_entry *ret_entry) {
    if (list->failed || reader_left(list) == 0) {
        return false;
    }
    struct partition partition = {read_u16(list)};
    uint8_t state = read_u8(list);
    if (list->failed || state == REPLICA_COMPLETE || state > REPLICA_REFILLING) {
        list->failed = true;
        return false;
    }
    *ret_entry = (struct replica_state_entry){.partition = partition, .state = (enum replica_state)state};
    return true;
}

void message_encode_refill(struct buffer *buffer, enum recovery_message_kind kind,
                           const struct message_refill *message) {
    size_t begun = frame_begin(buffer, (uint8_t)kind);
    write_u64(buffer, message->id);
    write_u16(buffer, message->partition.value);
    write_u8(buffer, message->is_lost ? 1 : 0);
    frame_end(buffer, begun);
}

bool message_decode_refill(struct view body, struct message_refill *ret_message) {
    struct reader reader = reader_of(body);
    ret_message->id = read_u64(&reader);
    ret_message->partition.value = read_u16(&reader);
    uint8_t is_lost = read_u8(&reader);
    ret_message->is_lost = is_lost == 1;
    return reader_finished(&reader) && ret_message->id != 0 && is_lost <= 1;
}
