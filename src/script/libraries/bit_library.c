/* `bit`: operations on the lowest 32 bits of numbers. */
#include "script/libraries/libraries.h"

#include <lauxlib.h>
#include <stdint.h>
#include <string.h>

enum { HEX_DIGITS = 8 };

/* Fractions are rounded to the nearest, halves to the even. Added to 1.5 * 2^52, a number has its lowest bits where the
 * double has them, and all others fall away. */
static uint32_t check_bits(lua_State *lua, int argument) {
    double moved = luaL_checknumber(lua, argument) + 0x1.8p52;
    uint64_t bits;
    memcpy(&bits, &moved, sizeof(bits));
    return (uint32_t)bits;
}

static int push_bits(lua_State *lua, uint32_t bits) {
    lua_pushnumber(lua, (int32_t)bits);
    return 1;
}

static int tobit(lua_State *lua) {
    return push_bits(lua, check_bits(lua, 1));
}

static int bnot(lua_State *lua) {
    return push_bits(lua, ~check_bits(lua, 1));
}

static int bswap(lua_State *lua) {
    return push_bits(lua, __builtin_bswap32(check_bits(lua, 1)));
}

/* From the last argument down, which shows when several are none. */
static int band(lua_State *lua) {
    uint32_t bits = check_bits(lua, 1);
    for (int i = lua_gettop(lua); i > 1; i--) {
        bits &= check_bits(lua, i);
    }
    return push_bits(lua, bits);
}

static int bor(lua_State *lua) {
    uint32_t bits = check_bits(lua, 1);
    for (int i = lua_gettop(lua); i > 1; i--) {
        bits |= check_bits(lua, i);
    }
    return push_bits(lua, bits);
}

static int bxor(lua_State *lua) {
    uint32_t bits = check_bits(lua, 1);
    for (int i = lua_gettop(lua); i > 1; i--) {
        bits ^= check_bits(lua, i);
    }
    return push_bits(lua, bits);
}

static int lshift(lua_State *lua) {
    uint32_t bits = check_bits(lua, 1);
    return push_bits(lua, bits << (check_bits(lua, 2) & 31));
}

static int rshift(lua_State *lua) {
    uint32_t bits = check_bits(lua, 1);
    return push_bits(lua, bits >> (check_bits(lua, 2) & 31));
}

static int arshift(lua_State *lua) {
    uint32_t bits = check_bits(lua, 1);
    return push_bits(lua, (uint32_t)((int32_t)bits >> (check_bits(lua, 2) & 31)));
}

static uint32_t rotate_left(uint32_t bits, uint32_t by) {
    return bits << (by & 31) | bits >> (-by & 31);
}

static int rol(lua_State *lua) {
    uint32_t bits = check_bits(lua, 1);
    return push_bits(lua, rotate_left(bits, check_bits(lua, 2)));
}

static int ror(lua_State *lua) {
    uint32_t bits = check_bits(lua, 1);
    return push_bits(lua, rotate_left(bits, -check_bits(lua, 2)));
}

/* A negative number of digits asks for capitals. */
static int tohex(lua_State *lua) {
    uint32_t bits = check_bits(lua, 1);
    int32_t wanted = lua_isnone(lua, 2) ? HEX_DIGITS : (int32_t)check_bits(lua, 2);
    const char *digits = wanted < 0 ? "0123456789ABCDEF" : "0123456789abcdef";
    uint32_t count = wanted < 0 ? -(uint32_t)wanted : (uint32_t)wanted;
    count = count > HEX_DIGITS ? HEX_DIGITS : count;
    char text[HEX_DIGITS];
    for (uint32_t i = count; i > 0; i--) {
        text[i - 1] = digits[bits & 15];
        bits >>= 4;
    }
    lua_pushlstring(lua, text, count);
    return 1;
}

int script_open_bits(lua_State *lua) {
    static const luaL_Reg FUNCTIONS[] = {
        {"tobit", tobit}, {"tohex", tohex},   {"bnot", bnot},     {"band", band},       {"bor", bor},
        {"bxor", bxor},   {"lshift", lshift}, {"rshift", rshift}, {"arshift", arshift}, {"rol", rol},
        {"ror", ror},     {"bswap", bswap},   {NULL, NULL},
    };
    lua_newtable(lua);
    luaL_register(lua, NULL, FUNCTIONS);
    return 1;
}
