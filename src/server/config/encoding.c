#include "server/config/encoding.h"

#include <errno.h>

static bool read_mark(struct text_decoder *decoder, struct view *bytes) {
    const bool is_utf32 =
        view_starts_with(*bytes, VIEW("\xff\xfe\0\0")) || view_starts_with(*bytes, VIEW("\0\0\xfe\xff"));
    decoder->has_begun = true;
    if (is_utf32 || view_starts_with(*bytes, VIEW("\xff\xfe")) || view_starts_with(*bytes, VIEW("\xfe\xff"))) {
        decoder->converter = iconv_open("UTF-8", is_utf32 ? "UTF-32" : "UTF-16");
        decoder->converts = (intptr_t)decoder->converter != -1;
        return decoder->converts;
    }
    *bytes = view_from(*bytes, view_starts_with(*bytes, VIEW("\xef\xbb\xbf")) ? 3 : 0);
    return true;
}

bool text_decoder_read(struct text_decoder *decoder, struct view *bytes, struct buffer *text) {
    if (!decoder->has_begun && !read_mark(decoder, bytes)) {
        return false;
    }
    if (!decoder->converts) {
        buffer_append_view(text, *bytes);
        *bytes = VIEW("");
        return true;
    }
    const size_t capacity = 2 * bytes->size;
    size_t room = capacity;
    char *to = (char *)buffer_reserve(text, capacity);
    char *from = (char *)bytes->data;
    const bool is_valid = iconv(decoder->converter, &from, &bytes->size, &to, &room) != (size_t)-1 || errno == EINVAL;
    bytes->data = (const uint8_t *)from;
    buffer_commit(text, capacity - room);
    return is_valid;
}

void text_decoder_release(struct text_decoder *decoder) {
    if (decoder->converts) {
        (void)iconv_close(decoder->converter);
    }
}

bool encoding_read(struct view bytes, struct buffer *text) {
    struct text_decoder decoder = {0};
    const size_t start = buffer_size(text);
    const bool is_whole = text_decoder_read(&decoder, &bytes, text) && bytes.size == 0;
    text_decoder_release(&decoder);
    const struct view appended = view_from(buffer_view(text), start);
    return is_whole && view_find(appended, '\0') == appended.size;
}
