#include "items/text.h"

#include "base/text/decimal.h"

struct view text_format(struct arena *arena, const char *pattern, const struct view *pieces, size_t count) {
    struct buffer text = {0};
    size_t used = 0;
    for (const char *at = pattern; *at != '\0'; at++) {
        if (*at == '%') {
            ENSURE(used < count);
            buffer_append_view(&text, pieces[used++]);
        } else {
            buffer_append_byte(&text, (uint8_t)*at);
        }
    }
    return arena_adopt(arena, &text);
}

struct view text_of_integer(struct arena *arena, int64_t number) {
    return decimal_text(number, arena);
}

struct view text_of_digits(struct arena *arena, uint64_t number, size_t digits) {
    uint8_t *text = arena_take(arena, digits);
    for (size_t i = digits; i-- > 0; number /= 10) {
        text[i] = (uint8_t)('0' + number % 10);
    }
    return view_of(text, digits);
}

void text_list_add(struct buffer *list, struct view element) {
    if (buffer_size(list) > 0) {
        buffer_append_view(list, VIEW(", "));
    }
    buffer_append_view(list, element);
}
