#include "base/codec.h"

/* A varint has one spelling: no needless zero at its end, and a tenth byte of at most one bit. */
/* Of one that ends within the word. No branch depends on its length, which for times differs from one to the next. */
static struct varint varint_of_word(uint64_t word, uint64_t last_bytes) {
    unsigned bits = (unsigned)__builtin_ctzll(last_bytes) + 1;
    word &= last_bytes ^ (last_bytes - 1);
    if (bits > 8 && word >> (bits - 8) == 0) {
        return (struct varint){0, 0};
    }
    word = (word & UINT64_C(0x7f007f007f007f00)) >> 1 | (word & UINT64_C(0x007f007f007f007f));
    word = (word & UINT64_C(0x3fff00003fff0000)) >> 2 | (word & UINT64_C(0x00003fff00003fff));
    word = (word & UINT64_C(0x0fffffff00000000)) >> 4 | (word & UINT64_C(0x000000000fffffff));
    return (struct varint){word, bits / 8};
}

struct varint varint_load(const uint8_t *from, size_t left) {
    uint64_t value = 0;
    if (left >= sizeof(uint64_t)) {
        uint64_t word;
        memcpy(&word, from, sizeof(word));
        uint64_t last_bytes = ~le64toh(word) & UINT64_C(0x8080808080808080);
        if (last_bytes != 0) {
            return varint_of_word(le64toh(word), last_bytes);
        }
    }
    for (unsigned at = 0; at < VARINT_BYTES_MOST && at < left; at++) {
        if ((at > 0 && from[at] == 0) || (at == VARINT_BYTES_MOST - 1 && from[at] > 1)) {
            break;
        }
        value |= (uint64_t)(from[at] & 0x7f) << 7 * at;
        if (from[at] < 0x80) {
            return (struct varint){value, at + 1};
        }
    }
    return (struct varint){0, 0};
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
