/* The functions of `cjson`. Each of them has the settings as its upvalue: cjson.new() makes functions with others. */
#include "script/libraries/json.h"
#include "script/libraries/libraries.h"

#include <lauxlib.h>
#include <limits.h>
#include <stdint.h>

enum { DIGITS_MOST = 14 };

static const struct json_settings DEFAULTS = {
    .write_depth_most = 1000,
    .read_depth_most = 1000,
    .digits = DIGITS_MOST,
    .sparse_ratio = 2,
    .sparse_length = 10,
    .keeps_buffer = true,
    .reads_invalid_numbers = true,
};

/* Its address is the name of the settings in the registry. */
static const char SETTINGS = 0;

static const char *const OFF_OR_ON[] = {"off", "on", NULL};
static const char *const OFF_ON_OR_NULL[] = {"off", "on", "null", NULL};

static struct json_settings *settings_of(lua_State *lua) {
    return lua_touserdata(lua, lua_upvalueindex(1));
}

/* What can be set can also be left out; then it is only told. */
static struct json_settings *settings_to_change(lua_State *lua, int arguments_most) {
    luaL_argcheck(lua, lua_gettop(lua) <= arguments_most, arguments_most + 1, "found too many arguments");
    lua_settop(lua, arguments_most);
    return settings_of(lua);
}

static void set_integer(lua_State *lua, int argument, int *setting, int least, int most) {
    if (!lua_isnil(lua, argument)) {
        lua_Integer value = luaL_checkinteger(lua, argument);
        if (value < least || value > most) { /* the first is named whichever it was, as in Redis */
            luaL_argerror(lua, 1, lua_pushfstring(lua, "expected integer between %d and %d", least, most));
        }
        *setting = (int)value;
    }
    lua_pushinteger(lua, *setting);
}

/* Takes the number of the option that is set, and returns that of the argument. */
static int set_option(lua_State *lua, int argument, const char *const *options, int setting) {
    if (lua_isboolean(lua, argument)) {
        setting = lua_toboolean(lua, argument);
    } else if (!lua_isnil(lua, argument)) {
        setting = luaL_checkoption(lua, argument, NULL, options);
    }
    if (setting <= 1) {
        lua_pushboolean(lua, setting);
    } else {
        lua_pushstring(lua, options[setting]);
    }
    return setting;
}

static int encode_max_depth(lua_State *lua) {
    set_integer(lua, 1, &settings_to_change(lua, 1)->write_depth_most, 1, INT_MAX);
    return 1;
}

static int decode_max_depth(lua_State *lua) {
    set_integer(lua, 1, &settings_to_change(lua, 1)->read_depth_most, 1, INT_MAX);
    return 1;
}

static int encode_number_precision(lua_State *lua) {
    set_integer(lua, 1, &settings_to_change(lua, 1)->digits, 1, DIGITS_MOST);
    return 1;
}

static int encode_sparse_array(lua_State *lua) {
    struct json_settings *settings = settings_to_change(lua, 3);
    settings->writes_sparse_as_object = set_option(lua, 1, OFF_OR_ON, settings->writes_sparse_as_object) == 1;
    set_integer(lua, 2, &settings->sparse_ratio, 0, INT_MAX);
    set_integer(lua, 3, &settings->sparse_length, 0, INT_MAX);
    return 3;
}

static int encode_keep_buffer(lua_State *lua) {
    struct json_settings *settings = settings_to_change(lua, 1);
    settings->keeps_buffer = set_option(lua, 1, OFF_OR_ON, settings->keeps_buffer) == 1;
    return 1;
}

static int encode_invalid_numbers(lua_State *lua) {
    struct json_settings *settings = settings_to_change(lua, 1);
    int option = set_option(lua, 1, OFF_ON_OR_NULL, (int)settings->written_invalid_numbers);
    settings->written_invalid_numbers = (enum json_invalid_numbers)option;
    return 1;
}

static int decode_invalid_numbers(lua_State *lua) {
    struct json_settings *settings = settings_to_change(lua, 1);
    settings->reads_invalid_numbers = set_option(lua, 1, OFF_OR_ON, settings->reads_invalid_numbers) == 1;
    return 1;
}

static int encode(lua_State *lua) {
    luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
    json_write(lua, settings_of(lua));
    return 1;
}

static int decode(lua_State *lua) {
    luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
    luaL_checkstring(lua, 1);
    json_read(lua, settings_of(lua));
    return 1;
}

static int new_library(lua_State *lua);

static const luaL_Reg FUNCTIONS[] = {
    {"encode", encode},
    {"decode", decode},
    {"encode_max_depth", encode_max_depth},
    {"decode_max_depth", decode_max_depth},
    {"encode_number_precision", encode_number_precision},
    {"encode_sparse_array", encode_sparse_array},
    {"encode_keep_buffer", encode_keep_buffer},
    {"encode_invalid_numbers", encode_invalid_numbers},
    {"decode_invalid_numbers", decode_invalid_numbers},
    {"new", new_library},
    {NULL, NULL},
};

/* Pushes the table, and the settings of its functions above it. */
static void push_library(lua_State *lua) {
    lua_newtable(lua);
    struct json_settings *settings = lua_newuserdata(lua, sizeof(*settings));
    *settings = DEFAULTS;
    for (const luaL_Reg *function = FUNCTIONS; function->name != NULL; function++) {
        lua_pushvalue(lua, -1);
        lua_pushcclosure(lua, function->func, 1);
        lua_setfield(lua, -3, function->name);
    }
    lua_pushlightuserdata(lua, NULL);
    lua_setfield(lua, -3, "null");
    lua_pushliteral(lua, "cjson");
    lua_setfield(lua, -3, "_NAME");
    lua_pushliteral(lua, "2.1.0");
    lua_setfield(lua, -3, "_VERSION");
}

static int new_library(lua_State *lua) {
    push_library(lua);
    lua_pop(lua, 1);
    return 1;
}

int script_open_json(lua_State *lua) {
    push_library(lua);
    lua_pushlightuserdata(lua, (void *)(uintptr_t)&SETTINGS);
    lua_insert(lua, -2);
    lua_rawset(lua, LUA_REGISTRYINDEX);
    return 1;
}

void script_renew_libraries(lua_State *lua) {
    lua_pushlightuserdata(lua, (void *)(uintptr_t)&SETTINGS);
    lua_rawget(lua, LUA_REGISTRYINDEX);
    struct json_settings *settings = lua_touserdata(lua, -1);
    if (settings != NULL) {
        *settings = DEFAULTS;
    }
    lua_pop(lua, 1);
}
