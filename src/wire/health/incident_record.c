#include "wire/health/incident_record.h"

enum { RECORD_FORMAT = 1 };

void incident_record_encode(struct buffer *buffer, const struct incident_record *record) {
    write_u8(buffer, RECORD_FORMAT);
    write_varint(buffer, record->shard);
    write_u8(buffer, record->is_open ? 1 : 0);
    write_varint(buffer, record->quiet_since_ms);
    write_u64(buffer, record->configuration);
    write_varint(buffer, record->awaited_keyspaces);
}

bool incident_record_decode(struct view bytes, struct incident_record *ret_record) {
    struct reader reader = reader_of(bytes);
    reader_require(&reader, read_u8(&reader) == RECORD_FORMAT);
    ret_record->shard = read_varint(&reader);
    const uint8_t is_open = read_u8(&reader);
    ret_record->is_open = is_open == 1;
    ret_record->quiet_since_ms = read_varint(&reader);
    ret_record->configuration = read_u64(&reader);
    ret_record->awaited_keyspaces = read_varint(&reader);
    return is_open <= 1 && reader_finished(&reader);
}
