#include "rdb/payload.h"

#include "base/codec.h"
#include "base/crc64.h"
#include "rdb/format.h"

enum { FOOTER_BYTES = 2 + RDB_CHECKSUM_BYTES };

void rdb_payload_finish(struct buffer *payload, uint32_t version) {
    write_u16(payload, (uint16_t)version);
    write_u64(payload, crc64(0, buffer_view(payload)));
}

bool rdb_payload_open(struct view payload, struct rdb_input *ret_input) {
    if (payload.size < FOOTER_BYTES) {
        return false;
    }
    struct reader reader = reader_of(payload);
    struct view body = read_bytes(&reader, payload.size - FOOTER_BYTES);
    *ret_input = rdb_input_of(body, read_u16(&reader));
    return read_u64(&reader) == crc64(0, view_slice(payload, 0, payload.size - RDB_CHECKSUM_BYTES));
}
