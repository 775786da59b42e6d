#include "script/libraries/libraries.h"
#include "script/machine.h"
#include "script/libraries/own_libraries.h"
#include "script/sandbox.h"

#include <stdio.h>

/* Its address is the name, in the registry, of the numbers that tables and functions got as their names. */
static const char NUMBERS = 0;

enum { NAME_STEPS = 50 };

/* ---- tables ---- */

static int next(lua_State *lua) {
    luaL_checktype(lua, 1, LUA_TTABLE);
    lua_settop(lua, 2);
    if (sandbox_push_real(lua, 1)) {
        lua_replace(lua, 1);
    }
    if (lua_next(lua, 1) != 0) {
        return 2;
    }
    lua_pushnil(lua);
    return 1;
}

static int pairs(lua_State *lua) {
    luaL_checktype(lua, 1, LUA_TTABLE);
    lua_pushvalue(lua, lua_upvalueindex(1));
    lua_pushvalue(lua, 1);
    lua_pushnil(lua);
    return 3;
}

static int get_raw(lua_State *lua) {
    luaL_checktype(lua, 1, LUA_TTABLE);
    luaL_checkany(lua, 2);
    lua_settop(lua, 2);
    if (sandbox_push_real(lua, 1)) {
        lua_replace(lua, 1);
    }
    lua_rawget(lua, 1);
    return 1;
}

static int set_raw(lua_State *lua) {
    luaL_checktype(lua, 1, LUA_TTABLE);
    luaL_checkany(lua, 2);
    luaL_checkany(lua, 3);
    lua_settop(lua, 3);
    sandbox_check_own(lua, 1);
    lua_rawset(lua, 1);
    return 1;
}

static int get_metatable(lua_State *lua) {
    luaL_checkany(lua, 1);
    if (sandbox_push_metatable(lua, 1)) {
        return 1;
    }
    if (sandbox_push_real(lua, 1) || !lua_getmetatable(lua, 1)) {
        lua_pushnil(lua);
        return 1;
    }
    (void)luaL_getmetafield(lua, 1, "__metatable");
    return 1;
}

static int set_metatable(lua_State *lua) {
    int type = lua_type(lua, 2);
    luaL_checktype(lua, 1, LUA_TTABLE);
    luaL_argcheck(lua, type == LUA_TNIL || type == LUA_TTABLE, 2, "nil or table expected");
    sandbox_check_own(lua, 1);
    if (luaL_getmetafield(lua, 1, "__metatable") != 0) {
        return luaL_error(lua, "cannot change a protected metatable");
    }
    lua_settop(lua, 2);
    (void)lua_setmetatable(lua, 1);
    return 1;
}

static int unpack(lua_State *lua) {
    luaL_checktype(lua, 1, LUA_TTABLE);
    int first = luaL_optint(lua, 2, 1);
    int last = lua_isnoneornil(lua, 3) ? (int)lua_objlen(lua, 1) : luaL_checkint(lua, 3);
    if (first > last) {
        return 0;
    }
    int64_t count = (int64_t)last - first + 1;
    if (count >= INT32_MAX || !lua_checkstack(lua, (int)count)) {
        return luaL_error(lua, "too many results to unpack");
    }
    script_spend(lua, (size_t)count);
    for (int64_t i = first; i <= last; i++) {
        lua_rawgeti(lua, 1, (int)i);
    }
    return (int)count;
}

/* ---- names ---- */

static void push_numbers(lua_State *lua) {
    lua_pushlightuserdata(lua, (void *)(uintptr_t)&NUMBERS);
    if (machine_of(lua)->named > 0) {
        lua_rawget(lua, LUA_REGISTRYINDEX);
        return;
    }
    lua_newtable(lua);
    lua_createtable(lua, 0, 1);
    lua_pushliteral(lua, "k");
    lua_setfield(lua, -2, "__mode");
    lua_setmetatable(lua, -2);
    lua_pushvalue(lua, -1);
    lua_insert(lua, -3);
    lua_rawset(lua, LUA_REGISTRYINDEX);
}

/* Lua tells addresses, which would differ from run to run, and help whoever looks for a way out. */
static int push_name(lua_State *lua) {
    if (lua_type(lua, 1) == LUA_TLIGHTUSERDATA && lua_touserdata(lua, 1) == NULL) {
        lua_pushliteral(lua, "userdata: (nil)");
        return 1;
    }
    script_spend(lua, NAME_STEPS);
    push_numbers(lua);
    lua_pushvalue(lua, 1);
    lua_rawget(lua, -2);
    if (lua_isnil(lua, -1)) {
        lua_pop(lua, 1);
        lua_pushvalue(lua, 1);
        lua_pushnumber(lua, (lua_Number)++machine_of(lua)->named);
        lua_rawset(lua, -3);
        lua_pushnumber(lua, (lua_Number)machine_of(lua)->named);
    }
    char name[40];
    int size =
        snprintf(name, sizeof(name), "%s: 0x%012llx", luaL_typename(lua, 1), (unsigned long long)lua_tonumber(lua, -1));
    lua_pushlstring(lua, name, (size_t)size);
    return 1;
}

static int to_string(lua_State *lua) {
    luaL_checkany(lua, 1);
    if (luaL_callmeta(lua, 1, "__tostring")) {
        return 1;
    }
    switch (lua_type(lua, 1)) {
    case LUA_TNUMBER:
    case LUA_TSTRING:
        (void)lua_tostring(lua, 1);
        lua_pushvalue(lua, 1);
        return 1;
    case LUA_TBOOLEAN:
        lua_pushstring(lua, lua_toboolean(lua, 1) ? "true" : "false");
        return 1;
    case LUA_TNIL:
        lua_pushliteral(lua, "nil");
        return 1;
    default:
        return push_name(lua);
    }
}

/* ---- the collector, which works by itself and tells nobody how far it is ---- */

static int collect_garbage(lua_State *lua) {
    static const char *const options[] = {"collect", "stop",     "restart",    "count",
                                          "step",    "setpause", "setstepmul", NULL};
    (void)luaL_checkoption(lua, 1, "collect", options);
    lua_pushinteger(lua, 0);
    return 1;
}

static int tell_memory(lua_State *lua) {
    lua_pushinteger(lua, 0);
    return 1;
}

int script_open_values(lua_State *lua) {
    static const luaL_Reg functions[] = {
        {"collectgarbage", collect_garbage},
        {"gcinfo", tell_memory},
        {"getmetatable", get_metatable},
        {"next", next},
        {"rawget", get_raw},
        {"rawset", set_raw},
        {"setmetatable", set_metatable},
        {"tostring", to_string},
        {"unpack", unpack},
        {NULL, NULL},
    };
    lua_newtable(lua);
    luaL_register(lua, NULL, functions);
    lua_getfield(lua, -1, "next");
    lua_pushcclosure(lua, pairs, 1);
    lua_setfield(lua, -2, "pairs");
    return 1;
}
