#include "wire/operations/listing_message.h"

#include "ring/database.h"

void listing_ask_encode(struct buffer *buffer, const struct listing_ask *ask) {
    write_u8(buffer, (uint8_t)ask->question);
    write_u64(buffer, ask->cursor);
    write_u32(buffer, ask->most);
    write_u8(buffer, ask->is_of_cluster ? 1 : 0);
    write_u8(buffer, ask->database);
    write_sized(buffer, ask->text);
    if (ask->question == LISTING_SLOT) {
        write_u16(buffer, ask->slot.value);
    }
}

bool listing_ask_decode(struct view bytes, struct listing_ask *ret_ask) {
    struct reader reader = reader_of(bytes);
    uint8_t question = read_u8(&reader);
    struct listing_ask ask = {.question = (enum listing_question)question};
    ask.cursor = read_u64(&reader);
    ask.most = read_u32(&reader);
    ask.is_of_cluster = read_u8(&reader) != 0;
    ask.database = read_u8(&reader);
    ask.text = read_sized(&reader);
    ask.slot.value = question == LISTING_SLOT ? read_u16(&reader) : 0;
    if (!reader_finished(&reader) || question < LISTING_KEYS || question > LISTING_SLOT ||
        ask.slot.value >= SLOT_COUNT || !database_is_listable(ask.database)) {
        return false;
    }
    *ret_ask = ask;
    return true;
}

void listing_answer_encode(struct buffer *buffer, const struct listing_answer *answer) {
    write_u64(buffer, answer->cursor);
    write_u64(buffer, answer->count);
    write_sized(buffer, answer->keys);
}

bool listing_answer_decode(struct view bytes, struct listing_answer *ret_answer) {
    struct reader reader = reader_of(bytes);
    struct listing_answer answer;
    answer.cursor = read_u64(&reader);
    answer.count = read_u64(&reader);
    answer.keys = read_sized(&reader);
    if (!reader_finished(&reader)) {
        return false;
    }
    *ret_answer = answer;
    return true;
}

void listing_write_key(struct buffer *keys, enum value_type kind, struct view key) {
    write_u8(keys, (uint8_t)kind);
    write_sized(keys, key);
}

bool listing_next_key(struct reader *keys, enum value_type *ret_kind, struct view *ret_key) {
    if (reader_left(keys) == 0) {
        return false;
    }
    *ret_kind = (enum value_type)read_u8(keys);
    *ret_key = read_sized(keys);
    return !keys->failed;
}
