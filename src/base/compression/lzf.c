#include "base/compression/lzf.h"

enum { LITERALS_MOST = 32, SIZE_GOES_ON = 7, LEAST_COPY = 2 };

/* A control byte below 32: so many bytes, and one more, follow as they are. Else its upper three bits are a size less
 * two, to which another byte is added when all are set, and the lower five with the next byte say how far back, less
 * one, the bytes lie that come again. They may overlap what they become. */
bool lzf_unpack(struct view packed, uint8_t *to, size_t size) {
    size_t from = 0;
    size_t at = 0;
    while (from < packed.size) {
        uint8_t control = packed.data[from++];
        if (control < LITERALS_MOST) {
            size_t count = (size_t)control + 1;
            if (count > packed.size - from || count > size - at) {
                return false;
            }
            memcpy(to + at, packed.data + from, count);
            from += count;
            at += count;
            continue;
        }
        size_t count = control >> 5;
        if (count == SIZE_GOES_ON && from < packed.size) {
            count += packed.data[from++];
        }
        count += LEAST_COPY;
        if (from == packed.size) {
            return false;
        }
        size_t back = ((size_t)(control & 31) << 8 | packed.data[from++]) + 1;
        if (back > at || count > size - at) {
            return false;
        }
        for (size_t i = 0; i < count; i++, at++) {
            to[at] = to[at - back];
        }
    }
    return at == size;
}
