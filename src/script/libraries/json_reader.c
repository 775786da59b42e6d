/* JSON as a value. Text is cut into tokens, each read whole before anybody asks whether it may stand there: the errors
 * tell so. What is not finished waits on Lua's stack and not on C's: a table, and the index or the key of what comes
 * into it.
 *
 * Lua ends every string with a zero byte, and no token goes beyond one, so nothing here counts what is left. */
#include "base/text/ascii.h"
#include "base/text/utf8.h"
#include "script/libraries/json.h"

#include "script/libraries/library_text.h"
#include "script/libraries/libraries.h"

#include <lauxlib.h>
#include <stdint.h>
#include <stdlib.h>

enum {
    LEVEL_SLOTS = 2,
    SHORT_DIGITS_MOST = 15, /* of an integer that a double holds whatever it is */
};

enum token_kind {
    TOKEN_OBJECT_BEGIN,
    TOKEN_OBJECT_END,
    TOKEN_ARRAY_BEGIN,
    TOKEN_ARRAY_END,
    TOKEN_STRING,
    TOKEN_NUMBER,
    TOKEN_TRUE,
    TOKEN_FALSE,
    TOKEN_NULL,
    TOKEN_COLON,
    TOKEN_COMMA,
    TOKEN_END,
    TOKEN_WRONG,
};

struct json_reader {
    struct library_text text; /* a string that had escapes */
    lua_State *lua;
    const struct json_settings *settings;
    const char *begin;
    const char *next;
    int depth;
    /* The token: */
    enum token_kind kind;
    const char *place; /* where it begins, or what is wrong with it */
    const char *bytes; /* of a string */
    size_t size;
    double number;
    const char *problem;
};

static void set_problem(struct json_reader *reader, const char *place, const char *problem) {
    reader->kind = TOKEN_WRONG;
    reader->place = place;
    reader->problem = problem;
}

[[noreturn]] static void refuse(struct json_reader *reader, const char *expected) {
    static const char *const NAMES[] = {
        [TOKEN_OBJECT_BEGIN] = "T_OBJ_BEGIN",
        [TOKEN_OBJECT_END] = "T_OBJ_END",
        [TOKEN_ARRAY_BEGIN] = "T_ARR_BEGIN",
        [TOKEN_ARRAY_END] = "T_ARR_END",
        [TOKEN_STRING] = "T_STRING",
        [TOKEN_NUMBER] = "T_NUMBER",
        [TOKEN_TRUE] = "T_BOOLEAN",
        [TOKEN_FALSE] = "T_BOOLEAN",
        [TOKEN_NULL] = "T_NULL",
        [TOKEN_COLON] = "T_COLON",
        [TOKEN_COMMA] = "T_COMMA",
        [TOKEN_END] = "T_END",
    };
    luaL_error(reader->lua, "Expected %s but found %s at character %d", expected,
               reader->kind == TOKEN_WRONG ? reader->problem : NAMES[reader->kind],
               (int)(reader->place - reader->begin) + 1);
    __builtin_unreachable();
}

/* The four digits of \uXXXX, or -1. */
static int32_t read_unit(const char *from) {
    uint8_t bytes[2];
    return hex_decode(view_of(from, 4), bytes, sizeof(bytes)) ? bytes[0] << 8 | bytes[1] : -1;
}

static void append_utf8(struct library_text *text, uint32_t point) {
    uint8_t *to = (uint8_t *)text_reserve(text, UTF8_BYTES_MAX);
    text->size += utf8_store(to, point);
}

/* From behind \u; returns where it goes on, or NULL if that is no character. Two halves of one come as two escapes. */
static const char *read_unicode(struct library_text *text, const char *from) {
    int32_t point = read_unit(from);
    if (point < 0 || (point >= 0xdc00 && point < 0xe000)) {
        return NULL;
    }
    from += 4;
    if (point >= 0xd800 && point < 0xdc00) {
        int32_t low = from[0] == '\\' && from[1] == 'u' ? read_unit(from + 2) : -1;
        if (low < 0xdc00 || low >= 0xe000) {
            return NULL;
        }
        point = 0x10000 + ((point - 0xd800) << 10) + (low - 0xdc00);
        from += 6;
    }
    append_utf8(text, (uint32_t)point);
    return from;
}

/* From behind the backslash; NULL if it is no escape. */
static const char *read_escape(struct json_reader *reader, const char *from) {
    static const char SHORT[] = "\"\"\\\\//b\bf\fn\nr\rt\t";
    if (*from == 'u') {
        const char *next = read_unicode(&reader->text, from + 1);
        if (next == NULL) {
            set_problem(reader, from - 1, "invalid unicode escape code");
        }
        return next;
    }
    for (size_t i = 0; i + 1 < sizeof(SHORT); i += 2) {
        if (SHORT[i] == *from) {
            text_append_byte(&reader->text, SHORT[i + 1]);
            return from + 1;
        }
    }
    set_problem(reader, from - 1, "invalid escape code");
    return NULL;
}

/* Without escapes, which is the rule, a string is taken from where it stands. */
static void read_string(struct json_reader *reader) {
    const char *from = reader->next + 1;
    reader->text.size = 0;
    for (;;) {
        const char *end = from;
        while (*end != '"' && *end != '\\' && *end != '\0') {
            end++;
        }
        if (*end == '\0') {
            set_problem(reader, end, "unexpected end of string");
            return;
        }
        if (*end == '"') {
            reader->kind = TOKEN_STRING;
            reader->bytes = from;
            reader->size = (size_t)(end - from);
            if (from != reader->next + 1) {
                text_append(&reader->text, from, reader->size);
                reader->bytes = reader->text.bytes;
                reader->size = reader->text.size;
            }
            reader->next = end + 1;
            return;
        }
        text_append(&reader->text, from, (size_t)(end - from));
        from = read_escape(reader, end + 1);
        if (from == NULL) {
            return;
        }
    }
}

static bool begins_word(const char *text, const char *word) {
    while (*word != '\0' && (*text | 0x20) == *word) {
        text++;
        word++;
    }
    return *word == '\0';
}

/* What strtod() reads and JSON does not have: +1, 007, 0x10, inf, nan. */
static bool is_invalid_number(const char *text) {
    if (*text == '+') {
        return true;
    }
    text += *text == '-' ? 1 : 0;
    if (*text == '0') {
        return ascii_is_digit(text[1]) || (text[1] | 0x20) == 'x';
    }
    return begins_word(text, "inf") || begins_word(text, "nan");
}

static void read_number(struct json_reader *reader) {
    const char *from = reader->next;
    const char *digits = from + (*from == '-' ? 1 : 0);
    const char *end = digits;
    int64_t integer = 0;
    while (ascii_is_digit(*end) && end - digits < SHORT_DIGITS_MOST) {
        integer = integer * 10 + (*end - '0');
        end++;
    }
    reader->kind = TOKEN_NUMBER;
    bool is_integer =
        end > digits && !ascii_is_digit(*end) && *end != '.' && (*end | 0x20) != 'e' && (*end | 0x20) != 'x';
    if (is_integer) {
        reader->number = *from == '-' ? -(double)integer : (double)integer;
        reader->next = end;
        return;
    }
    char *number_end;
    reader->number = strtod(from, &number_end);
    reader->next = number_end;
    if (number_end == from) {
        set_problem(reader, from, "invalid number");
    }
}

static void read_word(struct json_reader *reader) {
    const char *from = reader->next;
    if (strncmp(from, "true", 4) == 0) {
        reader->kind = TOKEN_TRUE;
        reader->next += 4;
    } else if (strncmp(from, "false", 5) == 0) {
        reader->kind = TOKEN_FALSE;
        reader->next += 5;
    } else if (strncmp(from, "null", 4) == 0) {
        reader->kind = TOKEN_NULL;
        reader->next += 4;
    } else if (reader->settings->reads_invalid_numbers && is_invalid_number(from)) {
        read_number(reader);
    } else {
        set_problem(reader, from, "invalid token");
    }
}

static void read_token(struct json_reader *reader) {
    static const char SIGNS[] = {'{', '}', '[', ']', ':', ',', '\0'};
    static const uint8_t KINDS[] = {TOKEN_OBJECT_BEGIN, TOKEN_OBJECT_END, TOKEN_ARRAY_BEGIN, TOKEN_ARRAY_END,
                                    TOKEN_COLON,        TOKEN_COMMA,      TOKEN_END};
    while (*reader->next == ' ' || *reader->next == '\t' || *reader->next == '\n' || *reader->next == '\r') {
        reader->next++;
    }
    char first = *reader->next;
    reader->place = reader->next;
    if (first == '"') {
        read_string(reader);
        return;
    }
    if (first == '-' || ascii_is_digit(first)) {
        if (!reader->settings->reads_invalid_numbers && is_invalid_number(reader->next)) {
            set_problem(reader, reader->next, "invalid number");
        } else {
            read_number(reader);
        }
        return;
    }
    for (size_t i = 0; i < sizeof(SIGNS); i++) {
        if (SIGNS[i] == first) {
            reader->kind = (enum token_kind)KINDS[i];
            reader->next += first == '\0' ? 0 : 1;
            return;
        }
    }
    read_word(reader);
}

/* The token is a key; it stays on the stack, and the next token begins its value. */
static void read_key(struct json_reader *reader) {
    if (reader->kind != TOKEN_STRING) {
        refuse(reader, "object key string");
    }
    lua_pushlstring(reader->lua, reader->bytes, reader->size);
    read_token(reader);
    if (reader->kind != TOKEN_COLON) {
        refuse(reader, "colon");
    }
    read_token(reader);
}

/* Returns whether the table ended there already. Otherwise the token begins its first value. */
static bool open_table(struct json_reader *reader) {
    bool is_array = reader->kind == TOKEN_ARRAY_BEGIN;
    reader->depth++;
    if (reader->depth > reader->settings->read_depth_most ||
        !lua_checkstack(reader->lua, LEVEL_SLOTS + TEXT_STACK_SLOTS)) {
        luaL_error(reader->lua, "Found too many nested data structures (%d) at character %d", reader->depth,
                   (int)(reader->place - reader->begin) + 1);
    }
    lua_newtable(reader->lua);
    read_token(reader);
    if (reader->kind == (is_array ? TOKEN_ARRAY_END : TOKEN_OBJECT_END)) {
        reader->depth--;
        return true;
    }
    if (is_array) {
        lua_pushinteger(reader->lua, 1);
    } else {
        read_key(reader);
    }
    return false;
}

/* Pushes the value that the token begins; false when it is a table that is not finished. */
static bool read_value(struct json_reader *reader) {
    switch (reader->kind) {
    case TOKEN_OBJECT_BEGIN:
    case TOKEN_ARRAY_BEGIN:
        return open_table(reader);
    case TOKEN_STRING:
        lua_pushlstring(reader->lua, reader->bytes, reader->size);
        return true;
    case TOKEN_NUMBER:
        lua_pushnumber(reader->lua, reader->number);
        return true;
    case TOKEN_TRUE:
    case TOKEN_FALSE:
        lua_pushboolean(reader->lua, reader->kind == TOKEN_TRUE);
        return true;
    case TOKEN_NULL:
        lua_pushlightuserdata(reader->lua, NULL);
        return true;
    default:
        refuse(reader, "value");
    }
}

/* Puts the value on top of the stack into its table; true when that ended with it, and is such a value itself.
 * Otherwise the token begins the next one. */
static bool store_value(struct json_reader *reader) {
    lua_State *lua = reader->lua;
    bool is_array = lua_type(lua, -2) == LUA_TNUMBER;
    int index = 0;
    if (is_array) {
        index = (int)lua_tointeger(lua, -2);
        lua_rawseti(lua, -3, index);
        lua_pop(lua, 1);
    } else {
        lua_rawset(lua, -3);
    }
    read_token(reader);
    if (reader->kind == (is_array ? TOKEN_ARRAY_END : TOKEN_OBJECT_END)) {
        reader->depth--;
        return true;
    }
    if (reader->kind != TOKEN_COMMA) {
        refuse(reader, is_array ? "comma or array end" : "comma or object end");
    }
    read_token(reader);
    if (is_array) {
        lua_pushinteger(lua, index + 1);
    } else {
        read_key(reader);
    }
    return false;
}

void json_read(lua_State *lua, const struct json_settings *settings) {
    size_t size;
    const char *bytes = lua_tolstring(lua, 1, &size);
    if (size >= 2 && (bytes[0] == '\0' || bytes[1] == '\0')) {
        luaL_error(lua, "JSON parser does not support UTF-16 or UTF-32");
    }
    script_spend(lua, 1 + size / TEXT_BYTES_A_STEP);
    struct json_reader reader;
    reader.lua = lua;
    reader.settings = settings;
    reader.begin = bytes;
    reader.next = bytes;
    reader.depth = 0;
    text_begin(&reader.text, lua);
    read_token(&reader);
    bool is_whole = read_value(&reader);
    while (reader.depth > 0) {
        is_whole = is_whole ? store_value(&reader) : read_value(&reader);
    }
    read_token(&reader);
    if (reader.kind != TOKEN_END) {
        refuse(&reader, "the end");
    }
}
