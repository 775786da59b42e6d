#include "base/text/ascii.h"

bool ascii_has_control(struct view text) {
    for (size_t i = 0; i < text.size; i++) {
        if ((text.data[i] < ' ' && text.data[i] != '\t') || text.data[i] == 0x7f) {
            return true;
        }
    }
    return false;
}

void hex_encode(struct view bytes, void *ret_text) {
    static const char digits[] = "0123456789abcdef";
    char *text = ret_text;
    for (size_t i = 0; i < bytes.size; i++) {
        text[2 * i] = digits[bytes.data[i] >> 4];
        text[2 * i + 1] = digits[bytes.data[i] & 15];
    }
}

static int digit_value(uint8_t digit) {
    const uint8_t letter = ascii_lower(digit);
    return ascii_is_digit(digit) ? digit - '0' : letter >= 'a' && letter <= 'f' ? letter - 'a' + 10 : -1;
}

bool hex_decode(struct view text, void *ret_bytes, size_t size) {
    if (text.size != 2 * size) {
        return false;
    }
    for (size_t i = 0; i < size; i++) {
        const int high = digit_value(text.data[2 * i]);
        const int low = high < 0 ? -1 : digit_value(text.data[2 * i + 1]);
        if (low < 0) {
            return false;
        }
        ((uint8_t *)ret_bytes)[i] = (uint8_t)(high << 4 | low);
    }
    return true;
}

bool ascii_is_graphic(struct view text) {
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] < '!' || text.data[i] > '~') {
            return false;
        }
    }
    return true;
}
