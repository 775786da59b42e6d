/* A value as JSON. Tables lie in tables as deep as a script allows, so they wait on Lua's stack and not on C's:
 *
 *     table | what its parent's length was | and the parent's count | key, or nil in an array
 */
#include "script/libraries/json.h"

#include "base/text/decimal.h"
#include "script/libraries/libraries.h"
#include "script/libraries/library_text.h"

#include <lauxlib.h>
#include <limits.h>
#include <stdint.h>
#include <stdio.h>

enum { LEVEL_SLOTS = 4, NUMBER_BYTES_MOST = 32 };

struct json_writer {
    struct library_text text;
    lua_State *lua;
    const struct json_settings *settings;
    int depth;
    /* Of the innermost table: */
    int length; /* 0: an object */
    int count;  /* elements written, but for an object 1 stands for all */
};

static void refuse(struct json_writer *writer, int slot, const char *reason) {
    luaL_error(writer->lua, "Cannot serialise %s: %s", lua_typename(writer->lua, lua_type(writer->lua, slot)), reason);
}

static bool is_plain(unsigned char letter) {
    return letter >= ' ' && letter != '"' && letter != '\\' && letter != '/' && letter != 0x7f;
}

static void write_escape(struct library_text *text, unsigned char letter) {
    static const char SHORT[] = "\"\"\\\\//\bb\tt\nn\ff\rr";
    static const char DIGITS[] = "0123456789abcdef";
    for (size_t i = 0; i + 1 < sizeof(SHORT); i += 2) {
        if ((unsigned char)SHORT[i] == letter) {
            text_append(text, (char[]){'\\', SHORT[i + 1]}, 2);
            return;
        }
    }
    text_append(text, (char[]){'\\', 'u', '0', '0', DIGITS[letter >> 4], DIGITS[letter & 15]}, 6);
}

static void write_string(struct json_writer *writer, int slot) {
    size_t size;
    const char *bytes = lua_tolstring(writer->lua, slot, &size);
    text_append_byte(&writer->text, '"');
    while (size > 0) {
        size_t plain = 0;
        while (plain < size && is_plain((unsigned char)bytes[plain])) {
            plain++;
        }
        text_append(&writer->text, bytes, plain);
        if (plain < size) {
            write_escape(&writer->text, (unsigned char)bytes[plain]);
            plain++;
        }
        bytes += plain;
        size -= plain;
    }
    text_append_byte(&writer->text, '"');
}

/* Whether it is written with all its digits and no exponent. Zero may have a sign, which only snprintf() shows. */
static bool is_short_integer(double number, int digits) {
    static const double ENDS[] = {1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14};
    return number > -ENDS[digits] && number < ENDS[digits] && number != 0 && (double)(int64_t)number == number;
}

static void write_number(struct json_writer *writer, int slot) {
    double number = lua_tonumber(writer->lua, slot);
    bool is_finite = number - number == 0;
    if (!is_finite && writer->settings->written_invalid_numbers == JSON_INVALID_REFUSED) {
        refuse(writer, slot, "must not be NaN or Inf");
    }
    if (!is_finite) {
        const char *word = number > 0 ? "inf" : number < 0 ? "-inf" : "nan";
        word = writer->settings->written_invalid_numbers == JSON_INVALID_NULL ? "null" : word;
        text_append(&writer->text, word, strlen(word));
        return;
    }
    char *to = text_reserve(&writer->text, NUMBER_BYTES_MOST);
    if (is_short_integer(number, writer->settings->digits)) {
        writer->text.size += (size_t)(decimal_store_signed((uint8_t *)to, (int64_t)number) - (uint8_t *)to);
    } else {
        writer->text.size += (size_t)snprintf(to, NUMBER_BYTES_MOST, "%.*g", writer->settings->digits, number);
    }
}

/* The greatest index of the table on top of the stack if it is an array, or else 0. */
static int measure_array(struct json_writer *writer) {
    lua_State *lua = writer->lua;
    int length = 0;
    int64_t count = 0;
    lua_pushnil(lua);
    while (lua_next(lua, -2) != 0) {
        double index = lua_type(lua, -2) == LUA_TNUMBER ? lua_tonumber(lua, -2) : 0;
        if (!(index >= 1 && index <= INT_MAX && (double)(int)index == index)) {
            lua_pop(lua, 2);
            return 0;
        }
        length = (int)index > length ? (int)index : length;
        count++;
        lua_pop(lua, 1);
    }
    script_spend(lua, (size_t)count);
    const struct json_settings *settings = writer->settings;
    if (settings->sparse_ratio > 0 && length > count * settings->sparse_ratio && length > settings->sparse_length) {
        if (!settings->writes_sparse_as_object) {
            refuse(writer, -1, "excessively sparse array");
        }
        return 0;
    }
    return length;
}

/* The table on top of the stack becomes the innermost. */
static void open_table(struct json_writer *writer) {
    writer->depth++;
    if (writer->depth > writer->settings->write_depth_most ||
        !lua_checkstack(writer->lua, LEVEL_SLOTS + TEXT_STACK_SLOTS)) {
        luaL_error(writer->lua, "Cannot serialise, excessive nesting (%d)", writer->depth);
    }
    int length = measure_array(writer);
    lua_pushinteger(writer->lua, writer->length);
    lua_pushinteger(writer->lua, writer->count);
    lua_pushnil(writer->lua);
    writer->length = length;
    writer->count = 0;
    text_append_byte(&writer->text, length > 0 ? '[' : '{');
}

static void close_table(struct json_writer *writer) {
    text_append_byte(&writer->text, writer->length > 0 ? ']' : '}');
    writer->length = (int)lua_tointeger(writer->lua, -3);
    writer->count = (int)lua_tointeger(writer->lua, -2);
    writer->depth--;
    lua_pop(writer->lua, LEVEL_SLOTS);
}

/* Takes the value from the stack; but of a table only the beginning is written, and it stays. */
static void write_value(struct json_writer *writer) {
    lua_State *lua = writer->lua;
    switch (lua_type(lua, -1)) {
    case LUA_TTABLE:
        open_table(writer);
        return;
    case LUA_TSTRING:
        write_string(writer, -1);
        break;
    case LUA_TNUMBER:
        write_number(writer, -1);
        break;
    case LUA_TBOOLEAN:
        text_append(&writer->text, lua_toboolean(lua, -1) ? "true" : "false", lua_toboolean(lua, -1) ? 4 : 5);
        break;
    default:
        if (!lua_isnil(lua, -1) && !(lua_islightuserdata(lua, -1) && lua_touserdata(lua, -1) == NULL)) {
            refuse(writer, -1, "type not supported");
        }
        text_append(&writer->text, "null", 4);
    }
    lua_pop(lua, 1);
}

static void write_key(struct json_writer *writer, int slot) {
    if (lua_type(writer->lua, slot) == LUA_TSTRING) {
        write_string(writer, slot);
    } else if (lua_type(writer->lua, slot) == LUA_TNUMBER) {
        text_append_byte(&writer->text, '"');
        write_number(writer, slot);
        text_append_byte(&writer->text, '"');
    } else {
        refuse(writer, slot, "table key must be a number or string");
    }
    text_append_byte(&writer->text, ':');
}

/* The next element of the innermost table, or its end. */
static void write_next(struct json_writer *writer) {
    bool is_array = writer->length > 0;
    if (is_array && writer->count == writer->length) {
        close_table(writer);
        return;
    }
    if (!is_array && lua_next(writer->lua, -LEVEL_SLOTS) == 0) {
        lua_pushnil(writer->lua);
        close_table(writer);
        return;
    }
    if (writer->count > 0) {
        text_append_byte(&writer->text, ',');
    }
    if (is_array) {
        writer->count++;
        lua_rawgeti(writer->lua, -LEVEL_SLOTS, writer->count);
    } else {
        writer->count = 1;
        write_key(writer, -2);
    }
    write_value(writer);
}

void json_write(lua_State *lua, const struct json_settings *settings) {
    struct json_writer writer;
    writer.lua = lua;
    writer.settings = settings;
    writer.depth = 0;
    writer.length = 0;
    writer.count = 0;
    text_begin(&writer.text, lua);
    lua_pushvalue(lua, 1);
    write_value(&writer);
    while (writer.depth > 0) {
        write_next(&writer);
    }
    text_push(&writer.text);
}
