#include "dynamodb/request/json_surrogates.h"

enum surrogate { NO_SURROGATE, HIGH_SURROGATE, LOW_SURROGATE };
enum { UNICODE_ESCAPE_BYTES = 6 };

static enum surrogate surrogate_at(struct view text, size_t at) {
    if (text.size - at < UNICODE_ESCAPE_BYTES || text.data[at] != '\\' || text.data[at + 1] != 'u' ||
        (text.data[at + 2] | 0x20) != 'd') {
        return NO_SURROGATE;
    }
    const struct view digits = VIEW("0123456789abcdefABCDEF");
    for (size_t i = 3; i < UNICODE_ESCAPE_BYTES; i++) {
        if (view_find(digits, text.data[at + i]) == digits.size) {
            return NO_SURROGATE;
        }
    }
    const uint8_t digit = text.data[at + 3] | 0x20;
    return digit < '8' ? NO_SURROGATE : digit < 'c' ? HIGH_SURROGATE : LOW_SURROGATE;
}

struct view json_without_lone_surrogates(struct view document, struct arena *arena) {
    uint8_t *copy = NULL;
    size_t at = 0;
    while ((at += view_find(view_slice(document, at, document.size - at), '\\')) + 1 < document.size) {
        const enum surrogate first = surrogate_at(document, at);
        if (first == HIGH_SURROGATE && surrogate_at(document, at + UNICODE_ESCAPE_BYTES) == LOW_SURROGATE) {
            at += UNICODE_ESCAPE_BYTES;
        } else if (first != NO_SURROGATE) {
            copy = copy != NULL ? copy : memcpy(arena_take(arena, document.size), document.data, document.size);
            memcpy(copy + at, VIEW("\\u003f").data, UNICODE_ESCAPE_BYTES);
        }
        at += 2;
    }
    return copy != NULL ? view_of(copy, document.size) : document;
}
