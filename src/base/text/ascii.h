/* ASCII letters and digits. Unlike <ctype.h>, these functions ignore the locale and accept a negative char. */
#ifndef GRAMME_BASE_TEXT_ASCII_H
#define GRAMME_BASE_TEXT_ASCII_H

#include "base/view.h"

static inline bool ascii_is_digit(int byte) {
    return byte >= '0' && byte <= '9';
}

static inline bool ascii_is_letter(int byte) {
    return (byte | 0x20) >= 'a' && (byte | 0x20) <= 'z';
}

static inline uint8_t ascii_lower(uint8_t byte) {
    return byte >= 'A' && byte <= 'Z' ? byte | 0x20 : byte;
}

/* Whether the text has a control character other than a tab. */
bool ascii_has_control(struct view text);
/* Whether all bytes are printable, and none is a space. */
bool ascii_is_graphic(struct view text);

/* Stores two lower-case digits for each byte. */
void hex_encode(struct view bytes, void *ret_text);
/* Accepts exactly 2 * `size` digits of either case. It reads nothing past the first byte that is not a digit. */
bool hex_decode(struct view text, void *ret_bytes, size_t size);

#endif
