#include "script/libraries/format.h"

#include "base/text/ascii.h"
#include "script/libraries/libraries.h"
#include "script/libraries/library_text.h"

#include <lauxlib.h>
#include <stdint.h>
#include <stdio.h>

/* What stands between `%` and the letter is copied, once it is known to be harmless, into a format for snprintf(). */
enum {
    FLAGS_MOST = 5,
    DIGITS_MOST = 2,  /* of a width and of a precision */
    SPEC_BYTES = 16,  /* % flags width . precision ll letter, and a zero */
    ITEM_BYTES = 512, /* a number of 99 places behind the point has 309 before it */
    SHORT_TEXT_BYTES = 100,
};

struct spec {
    char text[SPEC_BYTES];
    size_t size; /* without the letter */
    bool has_precision;
    char letter;
};

static const char *skip_digits(const char *at) {
    for (int i = 0; i < DIGITS_MOST && ascii_is_digit(*at); i++) {
        at++;
    }
    return at;
}

/* `at`: behind the `%`; Lua's strings have a zero at their end. Returns what is behind the letter. */
static const char *read_spec(lua_State *lua, const char *at, struct spec *spec) {
    const char *begin = at;
    while (*at != '\0' && strchr("-+ #0", *at) != NULL) {
        at++;
    }
    if (at - begin > FLAGS_MOST) {
        luaL_error(lua, "invalid format (repeated flags)");
    }
    at = skip_digits(at);
    spec->has_precision = *at == '.';
    if (spec->has_precision) {
        at = skip_digits(at + 1);
    }
    if (ascii_is_digit(*at)) {
        luaL_error(lua, "invalid format (width or precision too long)");
    }
    spec->text[0] = '%';
    spec->size = 1 + (size_t)(at - begin);
    memcpy(spec->text + 1, begin, (size_t)(at - begin));
    spec->letter = *at;
    return at + 1;
}

/* Completes the format: with the letter, and what says how large the argument is. */
static const char *end_spec(struct spec *spec, const char *size, char letter) {
    size_t bytes = strlen(size);
    memcpy(spec->text + spec->size, size, bytes);
    spec->text[spec->size + bytes] = letter;
    spec->text[spec->size + bytes + 1] = '\0';
    return spec->text;
}

/* What the processor makes of a number that does not fit is what scripts see in Redis. */
static long long to_integer(double number) {
    return number >= -0x1p63 && number < 0x1p63 ? (long long)number : INT64_MIN;
}

static unsigned long long to_unsigned(double number) {
    return number >= 0x1p63 && number < 0x1p64 ? (unsigned long long)number : (unsigned long long)to_integer(number);
}

static void append_quoted(lua_State *lua, struct library_text *text, int argument) {
    size_t size;
    const char *bytes = luaL_checklstring(lua, argument, &size);
    text_append_byte(text, '"');
    for (size_t i = 0; i < size; i++) {
        switch (bytes[i]) {
        case '"':
        case '\\':
        case '\n':
            text_append_byte(text, '\\');
            text_append_byte(text, bytes[i]);
            break;
        case '\r':
            text_append(text, "\\r", 2);
            break;
        case '\0':
            text_append(text, "\\000", 4);
            break;
        default:
            text_append_byte(text, bytes[i]);
        }
    }
    text_append_byte(text, '"');
}

static void append_text(lua_State *lua, struct library_text *text, int argument, struct spec *spec) {
    size_t size;
    const char *bytes = luaL_checklstring(lua, argument, &size);
    if (!spec->has_precision && size >= SHORT_TEXT_BYTES) {
        text_append(text, bytes, size); /* longer than any width */
        return;
    }
    char item[ITEM_BYTES];
    int written = snprintf(item, sizeof(item), end_spec(spec, "", 's'), bytes);
    text_append(text, item, (size_t)written);
}

/* False: no such letter. */
static bool append_item(lua_State *lua, struct library_text *text, int argument, struct spec *spec) {
    char item[ITEM_BYTES];
    int written = 0;
    switch (spec->letter) {
    case 'c':
        written =
            snprintf(item, sizeof(item), end_spec(spec, "", 'c'), (int)to_integer(luaL_checknumber(lua, argument)));
        written = (int)strnlen(item, (size_t)written); /* as Redis: nothing of a zero */
        break;
    case 'd':
    case 'i':
        written = snprintf(item, sizeof(item), end_spec(spec, "ll", spec->letter),
                           to_integer(luaL_checknumber(lua, argument)));
        break;
    case 'o':
    case 'u':
    case 'x':
    case 'X':
        written = snprintf(item, sizeof(item), end_spec(spec, "ll", spec->letter),
                           to_unsigned(luaL_checknumber(lua, argument)));
        break;
    case 'e':
    case 'E':
    case 'f':
    case 'g':
    case 'G':
        written = snprintf(item, sizeof(item), end_spec(spec, "", spec->letter), luaL_checknumber(lua, argument));
        break;
    case 'q':
        append_quoted(lua, text, argument);
        return true;
    case 's':
        append_text(lua, text, argument, spec);
        return true;
    default:
        return false;
    }
    text_append(text, item, (size_t)written);
    return true;
}

int format_text(lua_State *lua) {
    int arguments = lua_gettop(lua);
    int argument = 1;
    size_t size;
    const char *at = luaL_checklstring(lua, 1, &size);
    const char *end = at + size;
    struct library_text text;
    text_begin(&text, lua);
    while (at < end) {
        if (*at != '%') {
            text_append_byte(&text, *at++);
            continue;
        }
        if (*++at == '%') {
            text_append_byte(&text, *at++);
            continue;
        }
        if (++argument > arguments) {
            return luaL_argerror(lua, argument, "no value");
        }
        struct spec spec;
        script_spend(lua, 1);
        at = read_spec(lua, at, &spec);
        if (!append_item(lua, &text, argument, &spec)) {
            return luaL_error(lua, "invalid option '%%%c' to 'format'", spec.letter);
        }
    }
    text_push(&text);
    return 1;
}
