#include "script/libraries/libraries.h"
#include "script/libraries/library_text.h"
#include "script/libraries/own_libraries.h"
#include "script/sandbox.h"

#include <lauxlib.h>

/* As Lua's own, but that each step of a loop counts as one of the script. */

enum { STEPS_A_COMPARISON = 4, STEPS_A_TEXT = 15 };

static int check_size(lua_State *lua) {
    luaL_checktype(lua, 1, LUA_TTABLE);
    return (int)lua_objlen(lua, 1);
}

/* ---- elements that come and go ---- */

static int insert(lua_State *lua) {
    int end = check_size(lua) + 1;
    int count = lua_gettop(lua);
    sandbox_check_own(lua, 1);
    if (count != 2 && count != 3) {
        return luaL_error(lua, "wrong number of arguments to 'insert'");
    }
    int place = count == 2 ? end : luaL_checkint(lua, 2);
    for (int i = end; i > place; i--) {
        script_spend(lua, 1);
        lua_rawgeti(lua, 1, i - 1);
        lua_rawseti(lua, 1, i);
    }
    lua_settop(lua, count);
    lua_rawseti(lua, 1, place);
    return 0;
}

static int remove_element(lua_State *lua) {
    int end = check_size(lua);
    int place = luaL_optint(lua, 2, end);
    if (place < 1 || place > end) {
        return 0;
    }
    sandbox_check_own(lua, 1);
    lua_rawgeti(lua, 1, place);
    for (int i = place; i < end; i++) {
        script_spend(lua, 1);
        lua_rawgeti(lua, 1, i + 1);
        lua_rawseti(lua, 1, i);
    }
    lua_pushnil(lua);
    lua_rawseti(lua, 1, end);
    return 1;
}

/* ---- all elements ---- */

static void append_element(lua_State *lua, struct library_text *text, int index) {
    lua_rawgeti(lua, 1, index);
    if (!lua_isstring(lua, -1)) {
        luaL_error(lua, "invalid value (%s) at index %d in table for 'concat'", luaL_typename(lua, -1), index);
    }
    size_t size;
    const char *bytes = lua_tolstring(lua, -1, &size);
    text_append(text, bytes, size);
    lua_pop(lua, 1);
}

static int concat(lua_State *lua) {
    size_t separator_size;
    const char *separator = luaL_optlstring(lua, 2, "", &separator_size);
    luaL_checktype(lua, 1, LUA_TTABLE);
    int first = luaL_optint(lua, 3, 1);
    int last = lua_isnoneornil(lua, 4) ? check_size(lua) : luaL_checkint(lua, 4);
    struct library_text text;
    text_begin(&text, lua);
    for (int64_t i = first; i <= last; i++) {
        script_spend(lua, STEPS_A_TEXT);
        append_element(lua, &text, (int)i);
        if (i < last) {
            text_append(&text, separator, separator_size);
        }
    }
    text_push(&text);
    return 1;
}

/* ---- sorting: quicksort with a median of three (Sedgewick, 1978), as Lua's own: equals end in the same order ---- */

/* Whether the value in one slot of the stack comes before that in another. */
static bool is_less(lua_State *lua, int left, int right) {
    script_spend(lua, STEPS_A_COMPARISON);
    if (lua_isnil(lua, 2)) {
        return lua_lessthan(lua, left, right);
    }
    lua_pushvalue(lua, 2);
    lua_pushvalue(lua, left);
    lua_pushvalue(lua, right);
    lua_call(lua, 2, 1);
    bool is_before = lua_toboolean(lua, -1);
    lua_pop(lua, 1);
    return is_before;
}

static void swap_elements(lua_State *lua, int first, int second) {
    lua_rawgeti(lua, 1, first);
    lua_rawgeti(lua, 1, second);
    lua_rawseti(lua, 1, first);
    lua_rawseti(lua, 1, second);
}

/* Whether the two were in the wrong order. */
static bool order_elements(lua_State *lua, int first, int second) {
    int top = lua_gettop(lua);
    lua_rawgeti(lua, 1, first);
    lua_rawgeti(lua, 1, second);
    bool is_wrong = is_less(lua, top + 2, top + 1);
    if (is_wrong) {
        lua_rawseti(lua, 1, first);
        lua_rawseti(lua, 1, second);
    }
    lua_settop(lua, top);
    return is_wrong;
}

/* The middle one is the pivot, and goes to where it belongs; returns that place. */
static int partition(lua_State *lua, int low, int middle, int high) {
    int pivot = lua_gettop(lua) + 1;
    lua_rawgeti(lua, 1, middle);
    swap_elements(lua, middle, high - 1);
    int up = low;
    int down = high - 1;
    for (;;) {
        while (lua_rawgeti(lua, 1, ++up), is_less(lua, pivot + 1, pivot)) {
            if (up > high) {
                luaL_error(lua, "invalid order function for sorting");
            }
            lua_pop(lua, 1);
        }
        while (lua_rawgeti(lua, 1, --down), is_less(lua, pivot, pivot + 2)) {
            if (down < low) {
                luaL_error(lua, "invalid order function for sorting");
            }
            lua_pop(lua, 1);
        }
        if (down < up) {
            break;
        }
        lua_rawseti(lua, 1, up);
        lua_rawseti(lua, 1, down);
    }
    lua_settop(lua, pivot - 1);
    swap_elements(lua, high - 1, up);
    return up;
}

static void sort_range(lua_State *lua, int low, int high) {
    while (low < high) {
        (void)order_elements(lua, low, high);
        if (high - low == 1) {
            return;
        }
        int middle = low + (high - low) / 2;
        if (!order_elements(lua, low, middle)) {
            (void)order_elements(lua, middle, high);
        }
        if (high - low == 2) {
            return;
        }
        int place = partition(lua, low, middle, high);
        /* The shorter side first, and the longer one in this loop: so it never nests deeper than a logarithm. */
        if (place - low < high - place) {
            sort_range(lua, low, place - 1);
            low = place + 1;
        } else {
            sort_range(lua, place + 1, high);
            high = place - 1;
        }
    }
}

static int sort(lua_State *lua) {
    int size = check_size(lua);
    if (!lua_isnoneornil(lua, 2)) {
        luaL_checktype(lua, 2, LUA_TFUNCTION);
    }
    if (size > 1) {
        sandbox_check_own(lua, 1);
    }
    lua_settop(lua, 2);
    sort_range(lua, 1, size);
    return 0;
}

/* ---- sizes ---- */

static int find_greatest_index(lua_State *lua) {
    (void)check_size(lua);
    lua_Number greatest = 0;
    lua_pushnil(lua);
    while (lua_next(lua, 1) != 0) {
        script_spend(lua, 1);
        lua_pop(lua, 1);
        if (lua_type(lua, -1) == LUA_TNUMBER && lua_tonumber(lua, -1) > greatest) {
            greatest = lua_tonumber(lua, -1);
        }
    }
    lua_pushnumber(lua, greatest);
    return 1;
}

static int tell_size(lua_State *lua) {
    lua_pushinteger(lua, check_size(lua));
    return 1;
}

static int set_size(lua_State *lua) {
    (void)check_size(lua);
    return luaL_error(lua, "'setn' is obsolete");
}

/* ---- a function for each element ---- */

/* With the key and the value on top; whether it has returned something, which is then on top. */
static bool call_for_element(lua_State *lua) {
    script_spend(lua, 1);
    lua_pushvalue(lua, 2);
    lua_insert(lua, -3);
    lua_call(lua, 2, 1);
    if (!lua_isnil(lua, -1)) {
        return true;
    }
    lua_pop(lua, 1);
    return false;
}

static int for_each(lua_State *lua) {
    (void)check_size(lua);
    luaL_checktype(lua, 2, LUA_TFUNCTION);
    lua_settop(lua, 2);
    if (sandbox_push_real(lua, 1)) {
        lua_replace(lua, 1);
    }
    lua_pushnil(lua);
    while (lua_next(lua, 1) != 0) {
        lua_pushvalue(lua, -2);
        lua_insert(lua, -2);
        if (call_for_element(lua)) {
            return 1;
        }
    }
    return 0;
}

static int for_each_index(lua_State *lua) {
    int size = check_size(lua);
    luaL_checktype(lua, 2, LUA_TFUNCTION);
    for (int i = 1; i <= size; i++) {
        lua_pushinteger(lua, i);
        lua_rawgeti(lua, 1, i);
        if (call_for_element(lua)) {
            return 1;
        }
    }
    return 0;
}

int script_open_tables(lua_State *lua) {
    static const luaL_Reg functions[] = {
        {"concat", concat},
        {"foreach", for_each},
        {"foreachi", for_each_index},
        {"getn", tell_size},
        {"insert", insert},
        {"maxn", find_greatest_index},
        {"remove", remove_element},
        {"setn", set_size},
        {"sort", sort},
        {NULL, NULL},
    };
    lua_newtable(lua);
    luaL_register(lua, NULL, functions);
    return 1;
}
