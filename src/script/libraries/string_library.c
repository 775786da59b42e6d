#include "script/libraries/format.h"
#include "script/libraries/libraries.h"
#include "script/libraries/library_text.h"
#include "script/machine.h"
#include "script/libraries/own_libraries.h"
#include "script/libraries/pattern.h"
#include "wire/limit_errors.h"

/* Lua's own would recurse as deep as a pattern is long, and try its ways without end. */

enum { BYTES_A_STEP = 16 };

/* ---- pieces and single bytes ---- */

/* Places count from 1, from the end if they are negative; before the beginning is 0. */
static ptrdiff_t find_place(ptrdiff_t place, size_t size) {
    if (place < 0) {
        place += (ptrdiff_t)size + 1;
    }
    return place < 0 ? 0 : place;
}

static int tell_size(lua_State *lua) {
    size_t size;
    (void)luaL_checklstring(lua, 1, &size);
    lua_pushinteger(lua, (lua_Integer)size);
    return 1;
}

static int cut(lua_State *lua) {
    size_t size;
    const char *text = luaL_checklstring(lua, 1, &size);
    ptrdiff_t first = find_place(luaL_checkinteger(lua, 2), size);
    ptrdiff_t last = find_place(luaL_optinteger(lua, 3, -1), size);
    first = first < 1 ? 1 : first;
    last = last > (ptrdiff_t)size ? (ptrdiff_t)size : last;
    if (first > last) {
        lua_pushliteral(lua, "");
        return 1;
    }
    script_spend(lua, (size_t)(last - first) / BYTES_A_STEP);
    lua_pushlstring(lua, text + first - 1, (size_t)(last - first) + 1);
    return 1;
}

static int tell_bytes(lua_State *lua) {
    size_t size;
    const char *text = luaL_checklstring(lua, 1, &size);
    ptrdiff_t first = find_place(luaL_optinteger(lua, 2, 1), size);
    ptrdiff_t last = find_place(luaL_optinteger(lua, 3, first), size);
    first = first < 1 ? 1 : first;
    last = last > (ptrdiff_t)size ? (ptrdiff_t)size : last;
    if (first > last) {
        return 0;
    }
    ptrdiff_t count = last - first + 1;
    if (count >= INT32_MAX || !lua_checkstack(lua, (int)count)) {
        return luaL_error(lua, "string slice too long");
    }
    for (ptrdiff_t i = 0; i < count; i++) {
        lua_pushinteger(lua, (unsigned char)text[first - 1 + i]);
    }
    return (int)count;
}

static int join_bytes(lua_State *lua) {
    int count = lua_gettop(lua);
    struct library_text text;
    text_begin(&text, lua);
    for (int i = 1; i <= count; i++) {
        int byte = luaL_checkint(lua, i);
        luaL_argcheck(lua, (unsigned char)byte == byte, i, "invalid value");
        text_append_byte(&text, (char)byte);
    }
    text_push(&text);
    return 1;
}

/* ---- the whole text ---- */

static int repeat(lua_State *lua) {
    enum { REPEATS_PER_POLL = 4096 };
    size_t size;
    const char *bytes = luaL_checklstring(lua, 1, &size);
    ptrdiff_t count = luaL_checkinteger(lua, 2);
    if (count <= 0 || size == 0) {
        lua_pushliteral(lua, "");
        return 1;
    }
    if ((size_t)count > SCRIPT_BLOCK_BYTES_MAX / size) {
        return machine_stop(lua, LIMIT_ERROR_LUA_VALUE);
    }
    struct library_text text;
    text_begin(&text, lua);
    (void)text_reserve(&text, size * (size_t)count);
    for (ptrdiff_t i = 0; i < count; i++) {
        text_append(&text, bytes, size);
        if (i % REPEATS_PER_POLL == REPEATS_PER_POLL - 1) {
            script_spend(lua, REPEATS_PER_POLL);
        }
    }
    text_push(&text);
    return 1;
}

static char to_lower(char letter) {
    return letter >= 'A' && letter <= 'Z' ? (char)(letter + ('a' - 'A')) : letter;
}

static char to_upper(char letter) {
    return letter >= 'a' && letter <= 'z' ? (char)(letter - ('a' - 'A')) : letter;
}

static int change_letters(lua_State *lua, char (*change)(char letter)) {
    size_t size;
    const char *bytes = luaL_checklstring(lua, 1, &size);
    struct library_text text;
    text_begin(&text, lua);
    char *to = text_reserve(&text, size);
    for (size_t i = 0; i < size; i++) {
        to[i] = change(bytes[i]);
    }
    text.size = size;
    text_push(&text);
    return 1;
}

static int make_lower(lua_State *lua) {
    return change_letters(lua, to_lower);
}

static int make_upper(lua_State *lua) {
    return change_letters(lua, to_upper);
}

static int reverse(lua_State *lua) {
    size_t size;
    const char *bytes = luaL_checklstring(lua, 1, &size);
    struct library_text text;
    text_begin(&text, lua);
    char *to = text_reserve(&text, size);
    for (size_t i = 0; i < size; i++) {
        to[i] = bytes[size - 1 - i];
    }
    text.size = size;
    text_push(&text);
    return 1;
}

/* ---- searching ---- */

static bool is_plain(const char *pattern, size_t size) {
    for (size_t i = 0; i < size; i++) {
        if (pattern[i] != '\0' && strchr("^$*+?.([%-", pattern[i]) != NULL) {
            return false;
        }
    }
    return true;
}

static int find_plain(lua_State *lua, const char *text, size_t from, size_t size, const char *wanted,
                      size_t wanted_size) {
    script_spend(lua, (size - from + wanted_size) / BYTES_A_STEP);
    const char *found = wanted_size == 0 ? text + from : memmem(text + from, size - from, wanted, wanted_size);
    if (found == NULL) {
        lua_pushnil(lua);
        return 1;
    }
    lua_pushinteger(lua, found - text + 1);
    lua_pushinteger(lua, found - text + (ptrdiff_t)wanted_size);
    return 2;
}

enum search { TELLS_PLACES, TELLS_TEXT };

static int search(lua_State *lua, enum search result) {
    size_t size;
    size_t pattern_size;
    const char *text = luaL_checklstring(lua, 1, &size);
    const char *pattern = luaL_checklstring(lua, 2, &pattern_size);
    ptrdiff_t place = find_place(luaL_optinteger(lua, 3, 1), size);
    size_t from = place < 1 ? 0 : (size_t)place - 1;
    from = from > size ? size : from;
    if (result == TELLS_PLACES && (lua_toboolean(lua, 4) || is_plain(pattern, pattern_size))) {
        return find_plain(lua, text, from, size, pattern, pattern_size);
    }
    bool is_anchored = pattern_size > 0 && pattern[0] == '^';
    struct pattern_match match;
    pattern_begin(&match, lua, text, size, pattern, pattern_size);
    const char *begin = text + from;
    const char *end;
    while ((end = pattern_match_at(&match, begin, pattern + is_anchored)) == NULL && begin < text + size &&
           !is_anchored) {
        begin++;
    }
    pattern_settle(&match);
    if (end == NULL) {
        lua_pushnil(lua);
        return 1;
    }
    if (result == TELLS_TEXT) {
        return pattern_push_captures(&match, begin, end);
    }
    lua_pushinteger(lua, begin - text + 1);
    lua_pushinteger(lua, end - text);
    return 2 + pattern_push_captures(&match, NULL, NULL);
}

static int find(lua_State *lua) {
    return search(lua, TELLS_PLACES);
}

static int match(lua_State *lua) {
    return search(lua, TELLS_TEXT);
}

/* Upvalues: text, pattern, where to go on. */
static int match_next(lua_State *lua) {
    size_t size;
    size_t pattern_size;
    const char *text = lua_tolstring(lua, lua_upvalueindex(1), &size);
    const char *pattern = lua_tolstring(lua, lua_upvalueindex(2), &pattern_size);
    struct pattern_match match;
    pattern_begin(&match, lua, text, size, pattern, pattern_size);
    for (size_t from = (size_t)lua_tointeger(lua, lua_upvalueindex(3)); from <= size; from++) {
        const char *end = pattern_match_at(&match, text + from, pattern);
        if (end != NULL) {
            pattern_settle(&match);
            lua_pushinteger(lua, end - text + (end == text + from ? 1 : 0));
            lua_replace(lua, lua_upvalueindex(3));
            return pattern_push_captures(&match, text + from, end);
        }
    }
    pattern_settle(&match);
    return 0;
}

static int match_each(lua_State *lua) {
    (void)luaL_checkstring(lua, 1);
    (void)luaL_checkstring(lua, 2);
    lua_settop(lua, 2);
    lua_pushinteger(lua, 0);
    lua_pushcclosure(lua, match_next, 3);
    return 1;
}

/* ---- replacing ---- */

/* `%1` in the replacement is a capture, `%0` the whole match. */
static void append_replacement(const struct pattern_match *match, struct library_text *text, const char *from,
                               const char *to) {
    size_t size;
    const char *replacement = lua_tolstring(match->lua, 3, &size);
    for (size_t i = 0; i < size; i++) {
        if (replacement[i] != '%') {
            text_append_byte(text, replacement[i]);
            continue;
        }
        char next = replacement[++i]; /* behind the end there is a zero */
        if (next == '0') {
            text_append(text, from, (size_t)(to - from));
        } else if (next > '0' && next <= '9') {
            pattern_push_capture(match, next - '1', from, to);
            size_t capture_size;
            const char *capture = lua_tolstring(match->lua, -1, &capture_size);
            text_append(text, capture, capture_size);
            lua_pop(match->lua, 1);
        } else {
            text_append_byte(text, next);
        }
    }
}

/* What a table or a function has for the match; `false` and `nil` leave it as it was. */
static void append_looked_up(const struct pattern_match *match, struct library_text *text, const char *from,
                             const char *to) {
    lua_State *lua = match->lua;
    if (lua_type(lua, 3) == LUA_TTABLE) {
        pattern_push_capture(match, 0, from, to);
        lua_gettable(lua, 3);
    } else {
        lua_pushvalue(lua, 3);
        lua_call(lua, pattern_push_captures(match, from, to), 1);
    }
    if (!lua_toboolean(lua, -1)) {
        text_append(text, from, (size_t)(to - from));
    } else if (lua_isstring(lua, -1)) {
        size_t size;
        const char *bytes = lua_tolstring(lua, -1, &size);
        text_append(text, bytes, size);
    } else {
        luaL_error(lua, "invalid replacement value (a %s)", luaL_typename(lua, -1));
    }
    lua_pop(lua, 1);
}

static int replace(lua_State *lua) {
    size_t size;
    size_t pattern_size;
    const char *at = luaL_checklstring(lua, 1, &size);
    const char *end = at + size;
    const char *pattern = luaL_checklstring(lua, 2, &pattern_size);
    int type = lua_type(lua, 3);
    bool is_text = type == LUA_TNUMBER || type == LUA_TSTRING;
    ptrdiff_t most = luaL_optinteger(lua, 4, (lua_Integer)size + 1);
    luaL_argcheck(lua, is_text || type == LUA_TFUNCTION || type == LUA_TTABLE, 3, "string/function/table expected");
    bool is_anchored = pattern_size > 0 && pattern[0] == '^';
    struct pattern_match match;
    struct library_text text;
    pattern_begin(&match, lua, at, size, pattern, pattern_size);
    text_begin(&text, lua);
    ptrdiff_t count = 0;
    while (count < most) {
        const char *to = pattern_match_at(&match, at, pattern + is_anchored);
        if (to != NULL) {
            count++;
            script_spend(lua, 1);
            (is_text ? append_replacement : append_looked_up)(&match, &text, at, to);
        }
        if (to != NULL && to > at) {
            at = to;
        } else if (at < end) {
            text_append_byte(&text, *at++);
        } else {
            break;
        }
        if (is_anchored) {
            break;
        }
    }
    pattern_settle(&match);
    text_append(&text, at, (size_t)(end - at));
    text_push(&text);
    lua_pushinteger(lua, count);
    return 2;
}

static const luaL_Reg functions[] = {
    {"byte", tell_bytes},   {"char", join_bytes}, {"find", find},     {"format", format_text}, {"gfind", match_each},
    {"gmatch", match_each}, {"gsub", replace},    {"len", tell_size}, {"lower", make_lower},   {"match", match},
    {"rep", repeat},        {"reverse", reverse}, {"sub", cut},       {"upper", make_upper},   {NULL, NULL},
};

int script_open_strings(lua_State *lua) {
    lua_newtable(lua);
    luaL_register(lua, NULL, functions);
    lua_pushliteral(lua, "");
    lua_createtable(lua, 0, 1);
    lua_pushvalue(lua, -3);
    lua_setfield(lua, -2, "__index");
    (void)lua_setmetatable(lua, -2);
    lua_pop(lua, 1);
    return 1;
}
