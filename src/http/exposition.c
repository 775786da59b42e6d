#include "http/exposition.h"

#include "base/text/decimal.h"
#include "base/text/utf8.h"

static void add_escaped(struct buffer *output, struct view text, bool is_label) {
    for (size_t at = 0; at < text.size;) {
        size_t size;
        bool is_damaged = utf8_first(view_slice(text, at, text.size - at), &size) == UTF8_REPLACEMENT && size == 1;
        if (is_damaged) {
            buffer_append_byte(output, '?');
        } else if (text.data[at] == '\n') {
            buffer_append_view(output, VIEW("\\n"));
        } else if (text.data[at] == '\\' || (is_label && text.data[at] == '"')) {
            buffer_append_byte(output, '\\');
            buffer_append_byte(output, text.data[at]);
        } else {
            buffer_append_view(output, view_slice(text, at, size));
        }
        at += size;
    }
}

void exposition_family(struct buffer *output, struct view name, enum exposition_kind kind, struct view help) {
    static const char *const kinds[] = {"counter", "gauge", "histogram"};
    buffer_append_view(output, VIEW("# HELP "));
    buffer_append_view(output, name);
    buffer_append_byte(output, ' ');
    add_escaped(output, help, false);
    buffer_append_view(output, VIEW("\n# TYPE "));
    buffer_append_view(output, name);
    buffer_append_byte(output, ' ');
    buffer_append_view(output, view_of_string(kinds[kind]));
    buffer_append_byte(output, '\n');
}

void exposition_number(struct buffer *output, uint64_t value, uint32_t decimals) {
    uint64_t divisor = 1;
    for (uint32_t i = 0; i < decimals; i++) {
        divisor *= 10;
    }
    text_append_number(output, value / divisor);
    uint64_t rest = value % divisor;
    if (rest > 0) {
        buffer_append_byte(output, '.');
    }
    while (rest > 0) {
        divisor /= 10;
        buffer_append_byte(output, (uint8_t)('0' + rest / divisor));
        rest %= divisor;
    }
}

void exposition_sample(struct buffer *output, const struct exposition_sample *sample) {
    buffer_append_view(output, sample->name);
    buffer_append_view(output, sample->suffix);
    char before = '{';
    for (size_t i = 0; i < sizeof(sample->labels) / sizeof(sample->labels[0]); i++) {
        if (sample->labels[i].name.size > 0) {
            buffer_append_byte(output, (uint8_t)before);
            buffer_append_view(output, sample->labels[i].name);
            buffer_append_view(output, VIEW("=\""));
            add_escaped(output, sample->labels[i].value, true);
            buffer_append_byte(output, '"');
            before = ',';
        }
    }
    if (before == ',') {
        buffer_append_byte(output, '}');
    }
    buffer_append_byte(output, ' ');
    exposition_number(output, sample->value, sample->decimals);
    buffer_append_byte(output, '\n');
}
