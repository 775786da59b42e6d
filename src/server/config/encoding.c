#include "server/config/encoding.h"

static uint32_t unit_at(struct view bytes, size_t at, bool big_end_first) {
    uint32_t first = bytes.data[at];
    uint32_t second = bytes.data[at + 1];
    return big_end_first ? first << 8 | second : second << 8 | first;
}

static enum encoding read_utf16(struct view bytes, bool big_end_first, struct buffer *text) {
    size_t at = 0;
    while (at + 2 <= bytes.size) {
        uint32_t character = unit_at(bytes, at, big_end_first);
        at += 2;
        if (character >= 0xd800 && character < 0xe000) {
            uint32_t low = at + 2 <= bytes.size ? unit_at(bytes, at, big_end_first) : 0;
            if (character >= 0xdc00 || low < 0xdc00 || low >= 0xe000) {
                return ENCODING_UNKNOWN;
            }
            character = 0x10000 + ((character - 0xd800) << 10) + (low - 0xdc00);
            at += 2;
        }
        buffer_commit(text, utf8_store(buffer_reserve(text, UTF8_BYTES_MAX), character));
    }
    return at == bytes.size ? ENCODING_UTF16 : ENCODING_UNKNOWN;
}

enum encoding encoding_read(struct view bytes, struct buffer *text) {
    if (view_starts_with(bytes, VIEW("\xff\xfe\0\0")) || view_starts_with(bytes, VIEW("\0\0\xfe\xff"))) {
        return ENCODING_UNKNOWN;
    }
    if (view_starts_with(bytes, VIEW("\xff\xfe")) || view_starts_with(bytes, VIEW("\xfe\xff"))) {
        return read_utf16(view_slice(bytes, 2, bytes.size - 2), bytes.data[0] == 0xfe, text);
    }
    /* Without a mark it shows by the zeros beside its first letter: no text that can be read otherwise has them. */
    if (bytes.size >= 2 && (bytes.data[0] == 0) != (bytes.data[1] == 0)) {
        return read_utf16(bytes, bytes.data[0] == 0, text);
    }
    size_t mark = view_starts_with(bytes, VIEW("\xef\xbb\xbf")) ? 3 : 0;
    buffer_append_view(text, view_slice(bytes, mark, bytes.size - mark));
    return ENCODING_AS_IT_IS;
}
