#include "wire/recovery_message.h"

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
    if (list->failed || (state != REPLICA_UNVERIFIED && state != REPLICA_LOST)) {
        list->failed = true;
        return false;
    }
    *ret_entry = (struct replica_state_entry){.partition = partition, .state = (enum replica_state)state};
    return true;
}
