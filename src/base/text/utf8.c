#include "base/text/utf8.h"

uint32_t utf8_first(struct view bytes, size_t *ret_size) {
    static const uint32_t least[] = {0, 0, 0x80, 0x800, 0x10000};
    uint8_t first = bytes.data[0];
    size_t size = first < 0x80 ? 1 : first >= 0xf0 ? 4 : first >= 0xe0 ? 3 : 2;
    *ret_size = 1;
    if (size == 1) {
        return first;
    }
    if (first < 0xc2 || first > 0xf4 || size > bytes.size) {
        return UTF8_REPLACEMENT;
    }
    uint32_t character = first & (0x7fU >> size);
    for (size_t i = 1; i < size; i++) {
        if ((bytes.data[i] & 0xc0) != 0x80) {
            return UTF8_REPLACEMENT;
        }
        character = character << 6 | (bytes.data[i] & 0x3f);
    }
    if (character < least[size] || character > 0x10ffff || (character >= 0xd800 && character < 0xe000)) {
        return UTF8_REPLACEMENT;
    }
    *ret_size = size;
    return character;
}

static bool are_ascii(const uint8_t bytes[sizeof(uint64_t)]) {
    uint64_t word;
    memcpy(&word, bytes, sizeof(word));
    return (word & UINT64_C(0x8080808080808080)) == 0;
}

bool utf8_is_valid(struct view bytes) {
    size_t size = 0;
    for (size_t at = 0; at < bytes.size; at += size) {
        if (bytes.size - at >= sizeof(uint64_t) && are_ascii(bytes.data + at)) {
            size = sizeof(uint64_t);
            continue;
        }
        bool is_one = utf8_first(view_slice(bytes, at, bytes.size - at), &size) != UTF8_REPLACEMENT || size > 1;
        if (!is_one) {
            return false;
        }
    }
    return true;
}

size_t utf8_store(uint8_t to[UTF8_BYTES_MAX], uint32_t character) {
    static const uint8_t first_bits[] = {0, 0x00, 0xc0, 0xe0, 0xf0};
    const size_t size = character < 0x80 ? 1 : character < 0x800 ? 2 : character < 0x10000 ? 3 : 4;
    for (size_t i = size - 1; i > 0; i--) {
        to[i] = (uint8_t)(0x80 | (character & 0x3f));
        character >>= 6;
    }
    to[0] = (uint8_t)(first_bits[size] | character);
    return size;
}

/* Characters that show as a blank, or as nothing at all. */
static bool is_special_blank(uint32_t character) {
    switch (character) {
    case 0x0085:
    case 0x00a0:
    case 0x00ad:
    case 0x1680:
    case 0x2028:
    case 0x2029:
    case 0x202f:
    case 0x205f:
    case 0x2060:
    case 0x3000:
    case 0xfeff:
        return true;
    default:
        return character >= 0x2000 && character <= 0x200f;
    }
}

size_t blank_size(struct view text) {
    size_t size = 1;
    if (text.size == 0 || text.data[0] == ' ' || text.data[0] == '\t') {
        return text.size == 0 ? 0 : 1;
    }
    return is_special_blank(utf8_first(text, &size)) ? size : 0;
}
