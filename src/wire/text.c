#include "wire/text.h"

void text_append_hexadecimal(struct buffer *text, uint64_t number) {
    for (int shift = 60; shift >= 0; shift -= 4) {
        buffer_append_byte(text, (uint8_t) "0123456789abcdef"[number >> shift & 15]);
    }
}

void text_append_upper(struct buffer *text, struct view word) {
    for (size_t i = 0; i < word.size; i++) {
        uint8_t byte = word.data[i];
        buffer_append_byte(text, byte >= 'a' && byte <= 'z' ? (uint8_t)(byte - 'a' + 'A') : byte);
    }
}

void text_append_line(struct buffer *text, struct view name, uint64_t number) {
    buffer_append_view(text, name);
    buffer_append_byte(text, ':');
    text_append_number(text, number);
    buffer_append_view(text, VIEW("\r\n"));
}

static void take_figure(void *self, struct view name, enum figure_kind kind, uint64_t value) {
    (void)kind;
    text_append_line(self, name, value);
}

struct figure_list text_figures(struct buffer *text) {
    return (struct figure_list){.self = text, .take = take_figure};
}
