#include "http/json.h"

#include "base/text/decimal.h"
#include "base/text/utf8.h"

static void add_escaped(struct buffer *output, uint8_t character) {
    static const char digits[] = "0123456789abcdef";
    buffer_append_view(output, VIEW("\\u00"));
    buffer_append_byte(output, (uint8_t)digits[character >> 4]);
    buffer_append_byte(output, (uint8_t)digits[character & 15]);
}

static bool is_plain(uint8_t byte) {
    return byte >= ' ' && byte < 0x7f && byte != '"' && byte != '\\' && byte != '<';
}

static void add_string(struct buffer *output, struct view text) {
    buffer_append_byte(output, '"');
    for (size_t at = 0; at < text.size;) {
        size_t size = 0;
        while (at + size < text.size && is_plain(text.data[at + size])) {
            size++;
        }
        if (size > 0) {
            buffer_append(output, text.data + at, size);
            at += size;
            continue;
        }
        uint8_t first = text.data[at];
        bool is_damaged = utf8_first(view_slice(text, at, text.size - at), &size) == UTF8_REPLACEMENT && size == 1;
        if (is_damaged) {
            buffer_append_view(output, VIEW("\\ufffd"));
        } else if (first < 0x80) {
            add_escaped(output, first);
        } else {
            buffer_append_view(output, view_slice(text, at, size));
        }
        at += size;
    }
    buffer_append_byte(output, '"');
}

static void begin_value(struct json *json, struct view name) {
    if (json->is_next) {
        buffer_append_byte(json->output, ',');
    }
    json->is_next = true;
    if (name.data != NULL) {
        add_string(json->output, name);
        buffer_append_byte(json->output, ':');
    }
}

void json_begin(struct json *json, struct view name, char bracket) {
    begin_value(json, name);
    buffer_append_byte(json->output, (uint8_t)bracket);
    json->is_next = false;
}

void json_end(struct json *json, char bracket) {
    buffer_append_byte(json->output, (uint8_t)bracket);
    json->is_next = true;
}

void json_text(struct json *json, struct view name, struct view text) {
    begin_value(json, name);
    add_string(json->output, text);
}

void json_number(struct json *json, struct view name, uint64_t number) {
    begin_value(json, name);
    text_append_number(json->output, number);
}

void json_bool(struct json *json, struct view name, bool value) {
    json_as_is(json, name, value ? VIEW("true") : VIEW("false"));
}

void json_as_is(struct json *json, struct view name, struct view value) {
    begin_value(json, name);
    buffer_append_view(json->output, value);
}
