#include "server/config/values.h"

#include "base/text/ascii.h"
#include "server/config/quantities.h"
#include "server/config/config_text.h"

#include <stdio.h>

bool parse_number(struct parser *parser, const char *name, struct view word, uint32_t low, uint32_t high,
                  uint32_t *ret) {
    uint64_t number;
    if (!view_to_uint64(word, &number) || number < low || number > high) {
        return parser_fail(parser, "%s must be a number from %u to %u, not '%.*s'", name, low, high, SHOWN(word));
    }
    *ret = (uint32_t)number;
    return true;
}

bool parse_size(struct parser *parser, const char *name, struct view word, uint64_t least, uint64_t *ret) {
    uint64_t bytes = 0;
    if (!size_from_text(word, &bytes) || bytes < least || bytes > SIZE_BYTES_MAX) {
        char low[SIZE_TEXT_BYTES];
        char high[SIZE_TEXT_BYTES];
        size_to_text(least, low);
        size_to_text(SIZE_BYTES_MAX, high);
        return parser_fail(parser, "%s must be a size from %s to %s, not '%.*s'", name, low, high, SHOWN(word));
    }
    *ret = bytes;
    return true;
}

bool value_take_unit(struct parser *parser, struct view *number, struct view unit) {
    const struct view joined = parser_join(parser, *number, unit);
    uint64_t ignored;
    const bool is_quantity = size_from_text(joined, &ignored) || duration_from_text(joined, UNIT_US, &ignored);
    *number = is_quantity ? joined : *number;
    return is_quantity;
}

/* YAML and templates turn yes and no into these words. */
static bool is_synonym(struct view word, const char *choice) {
    if (strcmp(choice, "yes") == 0) {
        return word_is(word, "true") || word_is(word, "on") || word_is(word, "1");
    }
    return strcmp(choice, "no") == 0 && (word_is(word, "false") || word_is(word, "off") || word_is(word, "0"));
}

bool parse_choice(struct parser *parser, const char *name, struct view word, const char *const *choices, int *ret) {
    char all[128] = "";
    size_t used = 0;
    for (int i = 0; choices[i] != NULL; i++) {
        if (word_is(word, choices[i]) || is_synonym(word, choices[i])) {
            *ret = i;
            return true;
        }
        used += (size_t)snprintf(all + used, sizeof(all) - used, "%s%s", i == 0 ? "" : " or ", choices[i]);
    }
    const char *meant = suggest(word, choices);
    if (meant != NULL) {
        return parser_fail(parser, "%s must be %s, not '%.*s'; did you mean '%s'?", name, all, SHOWN(word), meant);
    }
    return parser_fail(parser, "%s must be %s, not '%.*s'", name, all, SHOWN(word));
}

bool parse_hex16(struct parser *parser, const char *name, struct view word, uint8_t ret[16]) {
    if (!hex_decode(word, ret, 16)) {
        /* The word may be a secret that is in the wrong line. */
        return parser_fail(parser, "%s must be 32 hexadecimal digits", name);
    }
    static const uint8_t zeros[16];
    if (memcmp(ret, zeros, sizeof(zeros)) == 0) {
        return parser_fail(parser, "%s must not be all zeros", name);
    }
    return true;
}

bool parse_text(struct parser *parser, const char *name, struct view word, char *ret, size_t size) {
    if (word.size == 0 || word.size >= size) {
        return parser_fail(parser, "%s must be 1 to %zu bytes long", name, size - 1);
    }
    memcpy(ret, word.data, word.size);
    ret[word.size] = '\0';
    return true;
}

bool parse_plain(struct parser *parser, const char *name, struct view word, char *ret, size_t size) {
    for (size_t i = 0; i < word.size; i++) {
        if (word.data[i] <= ' ' || word.data[i] > '~') {
            return parser_fail(parser, "%s must be printable ASCII without spaces", name);
        }
    }
    return parse_text(parser, name, word, ret, size);
}

bool parse_address(struct parser *parser, const char *name, struct view word, char *ret) {
    char host[MEMBER_ADDRESS_SIZE];
    uint16_t port;
    if (!parse_plain(parser, name, word, ret, MEMBER_ADDRESS_SIZE)) {
        return false;
    }
    if (!config_split_address(ret, host, &port) || strchr(ret, '@') != NULL) {
        return parser_fail(parser, "%s must be HOST:PORT or [IPV6]:PORT, not '%.*s'", name, SHOWN(word));
    }
    return true;
}
