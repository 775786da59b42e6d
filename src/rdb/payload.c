#include "rdb/payload.h"

#include "base/codec.h"
#include "base/hashing/crc64.h"
#include "base/pacer.h"
#include "rdb/format.h"

enum { FOOTER_BYTES = 2 + RDB_CHECKSUM_BYTES };

void rdb_payload_finish_paced(struct buffer *payload, uint32_t version, const struct arena *arena) {
    write_u16(payload, (uint16_t)version);
    uint64_t checksum = 0;
    for (struct reader rest = reader_of(buffer_view(payload)); reader_left(&rest) > 0;) {
        const size_t bytes = reader_left(&rest) < PACE_PIECE_BYTES ? reader_left(&rest) : PACE_PIECE_BYTES;
        checksum = crc64(checksum, read_bytes(&rest, bytes));
        pace_bytes(arena, bytes);
    }
    write_u64(payload, checksum);
}

void rdb_payload_finish(struct buffer *payload, uint32_t version) {
    rdb_payload_finish_paced(payload, version, &(struct arena){0});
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
