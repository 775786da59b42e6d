#include "script/libraries/libraries.h"
#include "script/libraries/library_text.h"
#include "script/machine.h"
#include "script/libraries/own_libraries.h"

enum {
    STEPS_A_BYTE_COMPILED = 2,
    PIECE_STEPS = 5,
    PROTECTION_STEPS = 10,
};

/* ---- calls that catch errors ---- */

/* Of an error of redis.call() a script sees its text. */
static void simplify_error(lua_State *lua) {
    if (lua_type(lua, -1) != LUA_TTABLE) {
        return;
    }
    lua_pushliteral(lua, "err");
    lua_rawget(lua, -2);
    if (lua_isstring(lua, -1)) {
        lua_replace(lua, -2);
    } else {
        lua_pop(lua, 1);
    }
}

static int protected_call(lua_State *lua) {
    luaL_checkany(lua, 1);
    script_spend(lua, PROTECTION_STEPS);
    lua_pushboolean(lua, 1);
    lua_insert(lua, 1); /* before the results come, which may leave no room for it */
    if (lua_pcall(lua, lua_gettop(lua) - 2, LUA_MULTRET, 0) != 0) {
        machine_pass_on(lua);
        simplify_error(lua);
        lua_pushboolean(lua, 0);
        lua_replace(lua, 1);
    }
    return lua_gettop(lua);
}

/* Lua calls no hooks while it handles an error that one raised: a handler of the script could go on for ever. */
static int handle_error(lua_State *lua) {
    if (machine_of(lua)->end != MACHINE_GOES_ON) {
        return 1;
    }
    lua_pushvalue(lua, lua_upvalueindex(1));
    lua_insert(lua, 1);
    lua_call(lua, lua_gettop(lua) - 1, 1);
    return 1;
}

static int protected_call_with_handler(lua_State *lua) {
    luaL_checkany(lua, 2);
    script_spend(lua, PROTECTION_STEPS);
    lua_settop(lua, 2);
    lua_pushcclosure(lua, handle_error, 1);
    lua_insert(lua, 1);
    int status = lua_pcall(lua, 0, LUA_MULTRET, 1);
    if (status != 0) {
        machine_pass_on(lua);
    }
    lua_pushboolean(lua, status == 0);
    lua_replace(lua, 1);
    return lua_gettop(lua);
}

/* ---- texts that become functions ---- */

struct reading {
    struct view text;
    bool has_begun;
};

/* Lua takes for bytecode what begins with an escape, and believes all that it says. So a blank comes first. */
static const char *read_text(lua_State *lua, void *self, size_t *ret_size) {
    (void)lua;
    struct reading *reading = self;
    if (!reading->has_begun) {
        reading->has_begun = true;
        *ret_size = 1;
        return " ";
    }
    *ret_size = reading->text.size;
    reading->text.size = 0;
    return (const char *)reading->text.data;
}

int script_load(lua_State *lua, struct view text, const char *name) {
    struct reading reading = {.text = text};
    script_spend(lua, text.size * STEPS_A_BYTE_COMPILED);
    /* While it compiles, Lua does not always keep the name from the collector (CVE-2025-49844). */
    lua_pushstring(lua, name);
    int status = lua_load(lua, read_text, &reading, name);
    lua_remove(lua, -2);
    return status;
}

static int load_and_return(lua_State *lua, struct view text, const char *name) {
    if (script_load(lua, text, name) == 0) {
        return 1;
    }
    machine_pass_on(lua);
    lua_pushnil(lua);
    lua_insert(lua, -2);
    return 2;
}

static int load_string(lua_State *lua) {
    size_t size;
    const char *text = luaL_checklstring(lua, 1, &size);
    return load_and_return(lua, view_of(text, size), luaL_optstring(lua, 2, text));
}

/* Whether a piece came; the text is in its slot, which is the third. */
static bool load_piece(lua_State *lua, struct library_text *text) {
    script_spend(lua, PIECE_STEPS);
    lua_pushvalue(lua, 1);
    lua_call(lua, 0, 1);
    if (!lua_isnil(lua, -1) && !lua_isstring(lua, -1)) {
        luaL_error(lua, "reader function must return a string");
    }
    size_t size = 0;
    const char *piece = lua_tolstring(lua, -1, &size);
    text_append(text, piece, size);
    lua_pop(lua, 1);
    return size > 0;
}

static int load_all(lua_State *lua) {
    struct library_text text;
    lua_settop(lua, 1);
    text_begin(&text, lua);
    while (load_piece(lua, &text)) {
    }
    text_push(&text);
    return 1;
}

static int load_pieces(lua_State *lua) {
    luaL_checktype(lua, 1, LUA_TFUNCTION);
    const char *name = luaL_optstring(lua, 2, "=(load)");
    lua_settop(lua, 2);
    lua_pushcfunction(lua, load_all);
    lua_pushvalue(lua, 1);
    if (lua_pcall(lua, 1, 1, 0) != 0) {
        machine_pass_on(lua);
        lua_pushnil(lua);
        lua_insert(lua, -2);
        return 2;
    }
    size_t size;
    const char *text = lua_tolstring(lua, -1, &size);
    return load_and_return(lua, view_of(text, size), name);
}

int script_open_calls(lua_State *lua) {
    static const luaL_Reg functions[] = {
        {"load", load_pieces},
        {"loadstring", load_string},
        {"pcall", protected_call},
        {"xpcall", protected_call_with_handler},
        {NULL, NULL},
    };
    lua_newtable(lua);
    luaL_register(lua, NULL, functions);
    return 1;
}
