#include "script/reply.h"

#include "base/text/float_text.h"
#include "base/limits.h"
#include "script/libraries/libraries.h"
#include "script/machine.h"
#include "wire/resp/resp_writer.h"

#include <lauxlib.h>

enum { STACK_SLOTS = 8, BYTES_A_STEP = 16, FORMAT_BYTES = 3 };

/* ---- from RESP ---- */

struct reading {
    lua_State *lua;
    const uint8_t *at;
    const uint8_t *end;
    int protocol;
    int depth;
};

static int refuse_reply(lua_State *lua) {
    return luaL_error(lua, "the command's reply could not be read");
}

static struct view read_line(struct reading *reading) {
    struct view left = view_of(reading->at, (size_t)(reading->end - reading->at));
    size_t size = view_find(left, '\n');
    if (size == left.size || size < 2) {
        refuse_reply(reading->lua);
    }
    reading->at += size + 1;
    return view_slice(left, 0, size - 1);
}

static void push_view(lua_State *lua, struct view view) {
    lua_pushlstring(lua, view.size == 0 ? "" : (const char *)view.data, view.size);
}

/* A table whose one field is on top. */
static void push_with_field(lua_State *lua, const char *name) {
    lua_createtable(lua, 0, 1);
    lua_insert(lua, -2);
    lua_setfield(lua, -2, name);
}

void reply_push_error(lua_State *lua, struct view text) {
    push_view(lua, text);
    push_with_field(lua, "err");
}

static void push_null(struct reading *reading) {
    if (reading->protocol >= 3) {
        lua_pushnil(reading->lua);
    } else {
        lua_pushboolean(reading->lua, 0);
    }
}

static void push_value(struct reading *reading);

static void push_array(struct reading *reading, int64_t count) {
    lua_State *lua = reading->lua;
    lua_createtable(lua, (int)count, 0);
    for (int64_t i = 1; i <= count; i++) {
        push_value(reading);
        lua_rawseti(lua, -2, (int)i);
    }
}

/* {map = {key = value}} or {set = {member = true}} */
static void push_keys(struct reading *reading, int64_t count, bool has_values) {
    lua_State *lua = reading->lua;
    lua_createtable(lua, 0, (int)count);
    for (int64_t i = 0; i < count; i++) {
        push_value(reading);
        if (has_values) {
            push_value(reading);
        } else {
            lua_pushboolean(lua, 1);
        }
        if (lua_isnil(lua, -2)) {
            lua_pop(lua, 2); /* no key of a table */
        } else {
            lua_rawset(lua, -3);
        }
    }
    push_with_field(lua, has_values ? "map" : "set");
}

static void push_group(struct reading *reading, char marker, int64_t count) {
    int64_t left = reading->end - reading->at;
    if (marker == '*' && count == -1) {
        push_null(reading);
        return;
    }
    if (count < 0 || count > left || reading->depth == REPLY_DEPTH_MOST) {
        refuse_reply(reading->lua);
    }
    luaL_checkstack(reading->lua, STACK_SLOTS, "the command's reply is nested too deeply");
    reading->depth++;
    if (marker == '*' || marker == '>') {
        push_array(reading, count);
    } else {
        push_keys(reading, count, marker == '%');
    }
    reading->depth--;
}

static void push_bulk(struct reading *reading, char marker, int64_t size) {
    lua_State *lua = reading->lua;
    int64_t left = reading->end - reading->at;
    if (marker == '$' && size == -1) {
        push_null(reading);
        return;
    }
    if (size < 0 || size > left - 2 || (marker == '=' && size <= FORMAT_BYTES)) {
        refuse_reply(lua);
    }
    struct view bytes = view_of(reading->at, (size_t)size);
    reading->at += size + 2;
    script_spend(lua, bytes.size / BYTES_A_STEP);
    if (marker == '$') {
        push_view(lua, bytes);
        return;
    }
    lua_createtable(lua, 0, 2);
    push_view(lua, view_slice(bytes, FORMAT_BYTES + 1, bytes.size - FORMAT_BYTES - 1));
    lua_setfield(lua, -2, "string");
    push_view(lua, view_slice(bytes, 0, FORMAT_BYTES));
    lua_setfield(lua, -2, "format");
    push_with_field(lua, "verbatim_string");
}

static void push_double(lua_State *lua, struct view text) {
    double number = 0;
    if (!double_read(text, &number)) {
        number = __builtin_nan("");
    }
    lua_pushnumber(lua, number);
    push_with_field(lua, "double");
}

static void push_value(struct reading *reading) {
    lua_State *lua = reading->lua;
    struct view line = read_line(reading);
    struct view text = view_slice(line, 1, line.size - 1);
    int64_t number = 0;
    char marker = (char)line.data[0];
    script_spend(lua, 1 + line.size / BYTES_A_STEP);
    switch (marker) {
    case '+':
        push_view(lua, text);
        push_with_field(lua, "ok");
        return;
    case '-':
        reply_push_error(lua, text);
        return;
    case '_':
        push_null(reading);
        return;
    case '#':
        lua_pushboolean(lua, view_equal(text, VIEW("t")));
        return;
    case ',':
        push_double(lua, text);
        return;
    case '(':
        push_view(lua, text);
        push_with_field(lua, "big_number");
        return;
    default:
        break;
    }
    if (!view_to_int64(text, &number)) {
        refuse_reply(lua);
    }
    switch (marker) {
    case ':':
        lua_pushnumber(lua, (lua_Number)number);
        return;
    case '$':
    case '=':
        push_bulk(reading, marker, number);
        return;
    case '*':
    case '>':
    case '%':
    case '~':
        push_group(reading, marker, number);
        return;
    default:
        refuse_reply(lua);
    }
}

enum reply_kind reply_push(lua_State *lua, struct view reply, int protocol) {
    if (reply.size == 0) {
        refuse_reply(lua);
    }
    struct reading reading = {lua, reply.data, reply.data + reply.size, protocol, 0};
    luaL_checkstack(lua, STACK_SLOTS, "cannot convert the command's reply");
    push_value(&reading);
    return reply.data[0] == '-' ? REPLY_ERROR : REPLY_VALUE;
}

/* ---- to RESP ---- */

struct writing {
    lua_State *lua;
    struct buffer *reply;
    size_t begin; /* bytes that were there before */
    int protocol;
    int script_protocol;
    int depth;
};

static void write_value(struct writing *writing);

/* The caller's text lives in the state until it is popped. */
static struct view view_text(lua_State *lua, int index) {
    size_t size;
    const char *bytes = lua_tolstring(lua, index, &size);
    return view_of(bytes, size);
}

/* Tables can hold one text, or one another, more often than a reply has room for. */
static void check_room(struct writing *writing, size_t more) {
    script_spend(writing->lua, 1 + more / BYTES_A_STEP);
    if (buffer_size(writing->reply) - writing->begin + more > LIMIT_OUTPUT_BYTES) {
        machine_of(writing->lua)->is_at_limit = true;
        luaL_error(writing->lua, "the script's reply is too large: the limit is 64 MiB");
    }
}

static void write_text(struct writing *writing, int index) {
    struct view text = view_text(writing->lua, index);
    check_room(writing, text.size);
    resp_write_bulk(writing->reply, text);
}

static void write_integer(struct writing *writing, double number) {
    /* The same number that Redis' processor makes of one that does not fit. */
    bool fits = number >= -0x1p63 && number < 0x1p63;
    resp_write_integer(writing->reply, fits ? (int64_t)number : INT64_MIN);
}

static void write_boolean(struct writing *writing, bool value) {
    if (writing->script_protocol >= 3) {
        resp_write_boolean(writing->reply, value, writing->protocol);
    } else if (value) {
        resp_write_integer(writing->reply, 1);
    } else {
        resp_write_null(writing->reply, writing->protocol);
    }
}

/* Pushes the field of the table on top if it has that type. */
static bool push_field(lua_State *lua, const char *name, int type) {
    lua_pushstring(lua, name);
    lua_rawget(lua, -2);
    if (lua_type(lua, -1) == type) {
        return true;
    }
    lua_pop(lua, 1);
    return false;
}

static size_t count_keys(lua_State *lua) {
    size_t count = 0;
    for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1)) {
        count++;
    }
    return count;
}

static void write_keys(struct writing *writing, bool has_values) {
    lua_State *lua = writing->lua;
    size_t count = count_keys(lua);
    script_spend(lua, count);
    if (has_values) {
        resp_write_map(writing->reply, count, writing->protocol);
    } else {
        resp_write_set(writing->reply, count, writing->protocol);
    }
    lua_pushnil(lua);
    while (lua_next(lua, -2) != 0) {
        /* A copy of the key: writing a number makes it a text, and lua_next() would not find its place again. */
        lua_pushvalue(lua, -2);
        write_value(writing);
        if (has_values) {
            write_value(writing);
        } else {
            lua_pop(lua, 1);
        }
    }
}

static void write_double(struct writing *writing) {
    char text[DOUBLE_TEXT_BYTES_MOST];
    size_t size = double_store(text, lua_tonumber(writing->lua, -1));
    resp_write_double(writing->reply, view_of(text, size), writing->protocol);
}

static void write_big_number(struct writing *writing) {
    struct view text = view_text(writing->lua, -1);
    check_room(writing, text.size);
    size_t begin = writing->reply->end;
    if (writing->protocol >= 3) {
        resp_write_simple(writing->reply, text);
        writing->reply->data[begin] = '(';
        return;
    }
    resp_write_bulk(writing->reply, text);
    uint8_t *copy = writing->reply->data + writing->reply->end - 2 - text.size;
    for (size_t i = 0; i < text.size; i++) {
        copy[i] = copy[i] == '\r' || copy[i] == '\n' ? ' ' : copy[i];
    }
}

/* With the table {string = .., format = ..} on top; false: it is none. */
static bool write_verbatim(struct writing *writing) {
    lua_State *lua = writing->lua;
    if (!push_field(lua, "format", LUA_TSTRING)) {
        return false;
    }
    struct view format = view_text(lua, -1);
    char letters[FORMAT_BYTES] = {' ', ' ', ' '};
    memcpy(letters, format.data, format.size < FORMAT_BYTES ? format.size : FORMAT_BYTES);
    lua_pop(lua, 1);
    if (!push_field(lua, "string", LUA_TSTRING)) {
        return false;
    }
    struct view text = view_text(lua, -1);
    check_room(writing, text.size);
    resp_write_verbatim(writing->reply, letters, text, writing->protocol);
    lua_pop(lua, 1);
    return true;
}

/* A table that says by its one field what it is; false: this one does not. */
static bool write_named(struct writing *writing) {
    lua_State *lua = writing->lua;
    if (push_field(lua, "err", LUA_TSTRING)) {
        check_room(writing, view_text(lua, -1).size);
        resp_write_error(writing->reply, view_text(lua, -1));
    } else if (push_field(lua, "ok", LUA_TSTRING)) {
        check_room(writing, view_text(lua, -1).size);
        resp_write_simple(writing->reply, view_text(lua, -1));
    } else if (push_field(lua, "double", LUA_TNUMBER)) {
        write_double(writing);
    } else if (push_field(lua, "map", LUA_TTABLE)) {
        write_keys(writing, true);
    } else if (push_field(lua, "set", LUA_TTABLE)) {
        write_keys(writing, false);
    } else if (push_field(lua, "big_number", LUA_TSTRING)) {
        write_big_number(writing);
    } else if (push_field(lua, "verbatim_string", LUA_TTABLE)) {
        if (!write_verbatim(writing)) {
            lua_pop(lua, 1);
            return false;
        }
    } else {
        return false;
    }
    lua_pop(lua, 1);
    return true;
}

/* Up to the first nil. */
static void write_array(struct writing *writing) {
    lua_State *lua = writing->lua;
    int count = 0;
    for (;; count++) {
        lua_rawgeti(lua, -1, count + 1);
        bool is_end = lua_isnil(lua, -1);
        lua_pop(lua, 1);
        if (is_end) {
            break;
        }
    }
    script_spend(lua, (size_t)count);
    resp_write_array(writing->reply, (size_t)count);
    for (int i = 1; i <= count; i++) {
        lua_rawgeti(lua, -1, i);
        write_value(writing);
    }
}

static void write_table(struct writing *writing) {
    if (writing->depth == REPLY_DEPTH_MOST || !lua_checkstack(writing->lua, STACK_SLOTS)) {
        resp_write_error(writing->reply, VIEW("ERR reached lua stack limit"));
        return;
    }
    writing->depth++;
    if (!write_named(writing)) {
        write_array(writing);
    }
    writing->depth--;
}

/* Pops it. */
static void write_value(struct writing *writing) {
    lua_State *lua = writing->lua;
    check_room(writing, 0);
    switch (lua_type(lua, -1)) {
    case LUA_TSTRING:
        write_text(writing, -1);
        break;
    case LUA_TBOOLEAN:
        write_boolean(writing, lua_toboolean(lua, -1));
        break;
    case LUA_TNUMBER:
        write_integer(writing, lua_tonumber(lua, -1));
        break;
    case LUA_TTABLE:
        write_table(writing);
        break;
    default:
        resp_write_null(writing->reply, writing->protocol);
    }
    lua_pop(lua, 1);
}

void reply_write(lua_State *lua, struct buffer *reply, int protocol, int script_protocol) {
    struct writing writing = {lua, reply, buffer_size(reply), protocol, script_protocol, 0};
    luaL_checkstack(lua, STACK_SLOTS, "cannot convert the script's reply");
    write_value(&writing);
}
