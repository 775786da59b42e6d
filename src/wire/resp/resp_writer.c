#include "wire/resp/resp_writer.h"

struct resp_limit resp_limit_begin(struct buffer *buffer, size_t max_bytes) {
    const struct resp_limit limit = {.start = buffer_size(buffer), .outer = buffer->reply_limit};
    ENSURE(max_bytes > RESP_LIMIT_EXCEEDED);
    buffer->reply_limit = limit.start + max_bytes;
    return limit;
}

bool resp_limit_end(struct buffer *buffer, struct resp_limit limit) {
    bool fits = buffer->reply_limit != RESP_LIMIT_EXCEEDED && resp_fits(buffer, 0);
    buffer->reply_limit = limit.outer;
    if (!fits) {
        buffer_truncate(buffer, limit.start);
    }
    return fits;
}

static void write_text_line(struct buffer *buffer, char marker, struct view text) {
    if (!resp_fits(buffer, text.size + 3)) {
        return;
    }
    uint8_t *to = buffer_reserve(buffer, text.size + 3);
    *to++ = (uint8_t)marker;
    for (size_t i = 0; i < text.size; i++) {
        *to++ = text.data[i] == '\r' || text.data[i] == '\n' ? ' ' : text.data[i];
    }
    *to++ = '\r';
    *to++ = '\n';
    buffer_commit(buffer, text.size + 3);
}

void resp_write_simple(struct buffer *buffer, struct view text) {
    write_text_line(buffer, '+', text);
}

void resp_write_error(struct buffer *buffer, struct view text) {
    write_text_line(buffer, '-', text);
}

void resp_write_double(struct buffer *buffer, struct view text, int protocol) {
    if (protocol >= 3) {
        write_text_line(buffer, ',', text);
    } else {
        resp_write_bulk(buffer, text);
    }
}

void resp_write_verbatim(struct buffer *buffer, const char format[3], struct view text, int protocol) {
    if (protocol < 3) {
        resp_write_bulk(buffer, text);
        return;
    }
    resp_write_line(buffer, '=', text.size + 4);
    buffer_append(buffer, format, 3);
    buffer_append_byte(buffer, ':');
    buffer_append_view(buffer, text);
    buffer_append_view(buffer, VIEW("\r\n"));
}

void resp_write_command(struct buffer *buffer, const struct view *arguments, size_t count) {
    resp_write_array(buffer, count);
    for (size_t i = 0; i < count; i++) {
        resp_write_bulk(buffer, arguments[i]);
    }
}

void resp_write_decimal(struct buffer *buffer, uint64_t number) {
    uint8_t digits[DECIMAL_BYTES_MOST];
    resp_write_bulk(buffer, view_of(digits, (size_t)(decimal_store(digits, number) - digits)));
}

void resp_write_text_field(struct buffer *buffer, struct view name, struct view value) {
    resp_write_bulk(buffer, name);
    resp_write_bulk(buffer, value);
}

void resp_write_count_field(struct buffer *buffer, struct view name, uint64_t value) {
    resp_write_bulk(buffer, name);
    resp_write_integer(buffer, (int64_t)value);
}
