#include "server/config/encoding.h"

#include <iconv.h>

static bool convert(const char *encoding, struct view bytes, struct buffer *text) {
    iconv_t converter = iconv_open("UTF-8", encoding);
    if ((intptr_t)converter == -1) {
        return false;
    }
    const size_t capacity = 2 * bytes.size;
    size_t room = capacity;
    char *to = (char *)buffer_reserve(text, capacity);
    char *from = (char *)bytes.data;
    const bool is_whole = iconv(converter, &from, &bytes.size, &to, &room) != (size_t)-1;
    buffer_commit(text, capacity - room);
    (void)iconv_close(converter);
    return is_whole;
}

bool encoding_read(struct view bytes, struct buffer *text) {
    const bool is_utf32 =
        view_starts_with(bytes, VIEW("\xff\xfe\0\0")) || view_starts_with(bytes, VIEW("\0\0\xfe\xff"));
    const size_t start = buffer_size(text);
    bool is_whole = true;
    if (is_utf32 || view_starts_with(bytes, VIEW("\xff\xfe")) || view_starts_with(bytes, VIEW("\xfe\xff"))) {
        is_whole = convert(is_utf32 ? "UTF-32" : "UTF-16", bytes, text);
    } else {
        buffer_append_view(text, view_from(bytes, view_starts_with(bytes, VIEW("\xef\xbb\xbf")) ? 3 : 0));
    }
    const struct view appended = view_from(buffer_view(text), start);
    return is_whole && view_find(appended, '\0') == appended.size;
}
