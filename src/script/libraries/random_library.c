#include "script/machine.h"
#include "script/libraries/own_libraries.h"

/* The generator is that of POSIX's lrand48(), as in Redis, so that a seed gives the same numbers as there. */

static double draw(lua_State *lua) {
    uint64_t *state = &machine_of(lua)->random_state;
    *state = (*state * UINT64_C(0x5DEECE66D) + 0xB) & ((UINT64_C(1) << 48) - 1);
    return (double)((*state >> 17) % INT32_MAX) / INT32_MAX;
}

static int random_number(lua_State *lua) {
    double number = draw(lua);
    int count = lua_gettop(lua);
    if (count == 0) {
        lua_pushnumber(lua, number);
        return 1;
    }
    if (count > 2) {
        return luaL_error(lua, "wrong number of arguments");
    }
    int low = count == 1 ? 1 : luaL_checkint(lua, 1);
    int high = luaL_checkint(lua, count);
    luaL_argcheck(lua, low <= high, count, "interval is empty");
    double size = (double)high - low + 1;
    lua_pushnumber(lua, low + (double)(int64_t)(number * size));
    return 1;
}

static int seed_random_numbers(lua_State *lua) {
    machine_of(lua)->random_state = (uint64_t)(uint32_t)luaL_checkint(lua, 1) << 16 | 0x330E;
    return 0;
}

int script_open_random(lua_State *lua) {
    static const luaL_Reg functions[] = {
        {"random", random_number},
        {"randomseed", seed_random_numbers},
        {NULL, NULL},
    };
    lua_newtable(lua);
    luaL_register(lua, NULL, functions);
    return 1;
}
