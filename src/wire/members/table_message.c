#include "wire/members/table_message.h"

#include "base/limits.h"
#include "wire/frame.h"

void table_record_encode(struct buffer *buffer, const struct table_record *record) {
    for (uint32_t index = 0; index < TABLE_MARKS; index++) {
        write_u64(buffer, record->marks[index]);
    }
    write_sized(buffer, record->voters);
    write_sized(buffer, record->table);
}

bool table_record_decode(struct view bytes, struct table_record *ret_record) {
    struct reader reader = reader_of(bytes);
    struct table_record record;
    for (uint32_t index = 0; index < TABLE_MARKS; index++) {
        record.marks[index] = read_u64(&reader);
    }
    record.voters = read_sized(&reader);
    record.table = read_sized(&reader);
    if (!reader_finished(&reader) || record.voters.size == 0 || record.voters.size % sizeof(struct node_id) != 0 ||
        record.voters.size > LIMIT_MEMBERS * sizeof(struct node_id)) {
        return false;
    }
    *ret_record = record;
    return true;
}

static size_t begin(struct buffer *buffer, enum table_id id, uint8_t kind) {
    if (id == TABLE_USERS) {
        return frame_begin(buffer, kind);
    }
    size_t frame = frame_begin(buffer, MESSAGE_OF_TABLE);
    write_u8(buffer, (uint8_t)id);
    write_u8(buffer, kind);
    return frame;
}

bool table_message_unwrap(uint8_t *kind, struct view *body, enum table_id *ret_id) {
    if (*kind != MESSAGE_OF_TABLE) {
        *ret_id = TABLE_USERS;
        return true;
    }
    if (body->size < 2 || body->data[0] == TABLE_USERS || body->data[0] >= TABLE_COUNT) {
        return false;
    }
    *ret_id = (enum table_id)body->data[0];
    *kind = body->data[1];
    *body = view_slice(*body, 2, body->size - 2);
    return true;
}

void message_encode_table_vote(struct buffer *buffer, enum table_id id, const struct consensus_word *word) {
    size_t frame = begin(buffer, id, (uint8_t)(word->kind + CONSENSUS_OF_TABLE));
    consensus_word_write(buffer, word);
    frame_end(buffer, frame);
}

void message_encode_table(struct buffer *buffer, enum table_id id, const struct message_table *message) {
    size_t frame = begin(buffer, id, MESSAGE_TABLE);
    write_varint(buffer, message->version);
    write_bytes(buffer, message->record);
    frame_end(buffer, frame);
}

bool message_decode_table(struct view body, struct message_table *ret_message) {
    struct reader reader = reader_of(body);
    struct table_record record;
    struct message_table message = {.version = read_varint(&reader)};
    message.record = read_bytes(&reader, reader_left(&reader));
    if (reader.failed || message.version == 0 || message.version > CONSENSUS_VERSION_MOST ||
        message.record.size > CONSENSUS_ENTRY_BYTES_MOST || !table_record_decode(message.record, &record)) {
        return false;
    }
    *ret_message = message;
    return true;
}

void message_encode_table_progress(struct buffer *buffer, enum table_id id, const struct table_progress *message) {
    size_t frame = begin(buffer, id, MESSAGE_TABLE_PROGRESS);
    write_varint(buffer, message->version);
    write_varint(buffer, message->whole);
    write_u8(buffer, message->is_new ? 1 : 0);
    frame_end(buffer, frame);
}

bool message_decode_table_progress(struct view body, struct table_progress *ret_message) {
    struct reader reader = reader_of(body);
    struct table_progress message = {.version = read_varint(&reader)};
    message.whole = read_varint(&reader);
    message.is_new = read_u8(&reader) != 0;
    if (!reader_finished(&reader) || message.version > CONSENSUS_VERSION_MOST || message.whole > message.version) {
        return false;
    }
    *ret_message = message;
    return true;
}

void message_encode_table_check(struct buffer *buffer, enum table_id id, const struct table_check *message) {
    size_t frame = begin(buffer, id, MESSAGE_TABLE_CHECK);
    write_u8(buffer, (uint8_t)message->step);
    write_u64(buffer, message->mark);
    write_varint(buffer, message->version);
    frame_end(buffer, frame);
}

bool message_decode_table_check(struct view body, struct table_check *ret_message) {
    struct reader reader = reader_of(body);
    uint8_t step = read_u8(&reader);
    ret_message->step = (enum table_check_step)step;
    ret_message->mark = read_u64(&reader);
    ret_message->version = read_varint(&reader);
    return reader_finished(&reader) && step <= CHECK_DENIES;
}
