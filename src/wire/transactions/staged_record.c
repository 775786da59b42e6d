#include "wire/transactions/staged_record.h"

enum { STAGED_RECORD_FORMAT = 1 };

void staged_record_add(struct buffer *record, const struct staged_item *item) {
    if (buffer_size(record) == 0) {
        write_u8(record, STAGED_RECORD_FORMAT);
    }
    write_u64(record, item->id);
    write_u64(record, item->generation);
    write_u64(record, item->first.actor);
    write_varint(record, item->first.n);
    write_varint(record, item->count);
    write_sized(record, item->key);
    write_sized(record, item->header);
}

bool staged_record_next(struct reader *record, struct staged_item *ret_item) {
    if (record->position == 0) {
        reader_require(record, read_u8(record) == STAGED_RECORD_FORMAT);
    }
    if (record->failed || reader_left(record) == 0) {
        return false;
    }
    ret_item->id = read_u64(record);
    ret_item->generation = read_u64(record);
    ret_item->first.actor = read_u64(record);
    ret_item->first.n = read_varint(record);
    ret_item->count = read_varint(record);
    ret_item->key = read_sized(record);
    ret_item->header = read_sized(record);
    reader_require(record, ret_item->id != 0 && ret_item->generation % 2 == 1);
    return !record->failed;
}
