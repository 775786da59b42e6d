#include "base/codec.h"

/* A varint has one spelling: no needless zero at its end, and a tenth byte of at most one bit. */
uint64_t read_varint_slowly(struct reader *reader) {
    size_t left = reader->failed ? 0 : reader_left(reader);
    const uint8_t *from = left == 0 ? NULL : reader->bytes.data + reader->position;
    uint64_t value = 0;
    for (unsigned at = 0; at < VARINT_BYTES_MOST && at < left; at++) {
        if ((at > 0 && from[at] == 0) || (at == VARINT_BYTES_MOST - 1 && from[at] > 1)) {
            break;
        }
        value |= (uint64_t)(from[at] & 0x7f) << 7 * at;
        if (from[at] < 0x80) {
            reader->position += at + 1;
            return value;
        }
    }
    reader->failed = true;
    reader->position = reader->bytes.size;
    return 0;
}

void read_into(struct reader *reader, void *data, size_t bytes) {
    const uint8_t *from = read_take(reader, bytes);
    if (bytes == 0) {
        return;
    }
    if (from == NULL) {
        memset(data, 0, bytes);
    } else {
        memcpy(data, from, bytes);
    }
}
