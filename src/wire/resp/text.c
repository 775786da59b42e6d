#include "wire/resp/text.h"

void text_append_hexadecimal(struct buffer *text, uint64_t number) {
    for (int shift = 60; shift >= 0; shift -= 4) {
        buffer_append_byte(text, (uint8_t)"0123456789abcdef"[number >> shift & 15]);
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

/* The size of the first word. A code span counts as one word, so that no line breaks inside it. */
static size_t word_size(struct view text) {
    bool is_in_code = false;
    size_t size = 0;
    for (; size < text.size && (is_in_code || text.data[size] != ' '); size++) {
        is_in_code = is_in_code != (text.data[size] == '`');
    }
    return size;
}

void text_append_wrapped(struct buffer *text, struct view paragraph, struct view indent) {
    enum { LINE_COLUMNS_MAX = 120 };
    size_t column = 0;
    for (size_t at = 0; at < paragraph.size;) {
        struct view rest = view_slice(paragraph, at, paragraph.size - at);
        struct view word = view_slice(rest, 0, word_size(rest));
        if (column > 0 && column + 1 + word.size > LINE_COLUMNS_MAX) {
            buffer_append_string(text, "\n");
            buffer_append_view(text, indent);
            column = indent.size;
        } else if (column > 0) {
            buffer_append_string(text, " ");
            column++;
        }
        buffer_append_view(text, word);
        column += word.size;
        at += word.size + 1;
    }
    buffer_append_string(text, "\n");
}

void text_append_paragraphs(struct buffer *text, const char *paragraphs) {
    for (struct view rest = view_of_string(paragraphs); rest.size > 0;) {
        buffer_append_byte(text, '\n');
        text_append_wrapped(text, view_take_until(&rest, '\n'), VIEW(""));
    }
}
