#include "library_rig.h"

#include "script/libraries/libraries.h"

#include <lauxlib.h>
#include <lualib.h>
#include <stddef.h>

/* Calls ARGV's function so that errors name no line, and joins what it returns. */
static const char SHOW[] = "local text = ...\n"
                           "local run = assert(loadstring(text, '=text'))\n"
                           "local function show(ok, ...)\n"
                           "  local shown = {}\n"
                           "  for i = 1, select('#', ...) do shown[i] = tostring((select(i, ...))) end\n"
                           "  return (table.concat(shown, ' '):gsub('^text:1: ', ''):gsub('%z', '0'))\n"
                           "end\n"
                           "return show(pcall(run))\n";

int library_begin(void **state) {
    lua_State *lua = luaL_newstate();
    if (lua == NULL) {
        return -1;
    }
    luaL_openlibs(lua);
    script_open_json(lua);
    lua_setglobal(lua, "cjson");
    script_open_packed_messages(lua);
    lua_setglobal(lua, "cmsgpack");
    script_open_struct(lua);
    lua_setglobal(lua, "struct");
    script_open_bits(lua);
    lua_setglobal(lua, "bit");
    *state = lua;
    return lua_gettop(lua);
}

int library_end(void **state) {
    lua_close(*state);
    return 0;
}

const char *library_say(lua_State *lua, const char *text) {
    lua_settop(lua, 0);
    if (luaL_loadstring(lua, SHOW) == 0) {
        lua_pushstring(lua, text);
        (void)lua_pcall(lua, 1, 1, 0);
    }
    return lua_tostring(lua, -1);
}
