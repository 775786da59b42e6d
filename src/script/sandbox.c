#include "script/sandbox.h"

#include "script/libraries/libraries.h"
#include "script/machine.h"
#include "script/libraries/own_libraries.h"

#include <lualib.h>

/* Their addresses are names: in a metatable, of the table that is shown; in the registry, of the real globals, and of
 * the metatables by the names of what they show. */
static const char REAL = 0;
static const char GLOBALS = 0;
static const char LIBRARIES = 0;

static void push_name(lua_State *lua, const char *name) {
    lua_pushlightuserdata(lua, (void *)(uintptr_t)name);
}

static void store(lua_State *lua, const char *name) {
    push_name(lua, name);
    lua_insert(lua, -2);
    lua_rawset(lua, LUA_REGISTRYINDEX);
}

static void fetch(lua_State *lua, const char *name) {
    push_name(lua, name);
    lua_rawget(lua, LUA_REGISTRYINDEX);
}

bool sandbox_push_real(lua_State *lua, int index) {
    if (lua_type(lua, index) != LUA_TTABLE || !lua_getmetatable(lua, index)) {
        return false;
    }
    push_name(lua, &REAL);
    lua_rawget(lua, -2);
    lua_remove(lua, -2);
    if (lua_isnil(lua, -1)) {
        lua_pop(lua, 1);
        return false;
    }
    return true;
}

void sandbox_check_own(lua_State *lua, int index) {
    if (sandbox_push_real(lua, index)) {
        lua_pushliteral(lua, "Attempt to modify a readonly table");
        (void)lua_error(lua);
    }
}

static int refuse_change(lua_State *lua) {
    return luaL_error(lua, "Attempt to modify a readonly table");
}

static int refuse_absent(lua_State *lua) {
    const char *name = lua_tostring(lua, 2);
    return luaL_error(lua, "Script attempted to access nonexistent global variable '%s'",
                      name != NULL ? name : luaL_typename(lua, 2));
}

/* Of the table on top. */
static void forbid_absent_fields(lua_State *lua) {
    lua_newtable(lua);
    lua_pushcfunction(lua, refuse_absent);
    lua_setfield(lua, -2, "__index");
    lua_setmetatable(lua, -2);
}

/* The metatable of what shows the table on top, instead of it. */
static void make_metatable(lua_State *lua) {
    lua_createtable(lua, 0, 3);
    push_name(lua, &REAL);
    lua_pushvalue(lua, -3);
    lua_rawset(lua, -3);
    lua_pushvalue(lua, -2);
    lua_setfield(lua, -2, "__index");
    lua_pushcfunction(lua, refuse_change);
    lua_setfield(lua, -2, "__newindex");
    lua_remove(lua, -2);
}

/* Puts an empty table with the metatable on top in its place. */
static void show(lua_State *lua) {
    lua_newtable(lua);
    lua_insert(lua, -2);
    lua_setmetatable(lua, -2);
}

/* One that says what Redis' does. The real ones belong to all runs, and no script gets them. */
bool sandbox_push_metatable(lua_State *lua, int index) {
    bool is_globals = lua_rawequal(lua, index, LUA_GLOBALSINDEX);
    if (!is_globals && lua_type(lua, index) != LUA_TSTRING) {
        return false;
    }
    lua_createtable(lua, 0, 1);
    if (is_globals && machine_of(lua)->run->function.size > 0) {
        lua_pushvalue(lua, LUA_GLOBALSINDEX);
    } else if (is_globals) {
        lua_pushcfunction(lua, refuse_absent);
    } else {
        lua_getglobal(lua, "string");
    }
    lua_setfield(lua, -2, "__index");
    make_metatable(lua);
    show(lua);
    return true;
}

static void set_global(lua_State *lua, int globals, const char *name) {
    lua_pushstring(lua, name);
    lua_insert(lua, -2);
    lua_rawset(lua, globals);
}

/* What belongs to a run is never quite absent: its names keep their places in the table, so that pairs() tells them in
 * the same order in each run. */
static void clear_run(lua_State *lua, int globals) {
    static const char *const names[] = {"KEYS", "ARGV", "_G", "server"};
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        lua_pushboolean(lua, 0);
        set_global(lua, globals, names[i]);
    }
}

/* ---- opening ---- */

/* Of Lua's own, those that neither change nor run anything, and take no longer than one instruction. */
static const char *const base_functions[] = {"assert", "error",    "ipairs", "rawequal",
                                             "select", "tonumber", "type",   "_VERSION"};

static void copy_field(lua_State *lua, int from, int to, const char *name) {
    lua_getfield(lua, from, name);
    lua_setfield(lua, to, name);
}

static void copy_all(lua_State *lua, int from, int to) {
    lua_pushnil(lua);
    while (lua_next(lua, from) != 0) {
        lua_pushvalue(lua, -2);
        lua_insert(lua, -2);
        lua_rawset(lua, to);
    }
}

static int open_math(lua_State *lua) {
    lua_pushcfunction(lua, luaopen_math);
    lua_pushliteral(lua, LUA_MATHLIBNAME);
    lua_call(lua, 1, 1);
    script_open_random(lua);
    copy_all(lua, lua_gettop(lua), lua_gettop(lua) - 1);
    lua_pop(lua, 1);
    return 1;
}

static int read_clock(lua_State *lua) {
    const struct script_world *world = machine_of(lua)->world;
    lua_pushnumber(lua, world->clock != NULL ? (double)world->clock(world->self) / 1e9 : 0);
    return 1;
}

static int open_os(lua_State *lua) {
    lua_newtable(lua);
    lua_pushcfunction(lua, read_clock);
    lua_setfield(lua, -2, "clock");
    return 1;
}

static const struct {
    const char *name;
    lua_CFunction open;
} libraries[] = {
    {"bit", script_open_bits},
    {"cjson", script_open_json},
    {"cmsgpack", script_open_packed_messages},
    {"coroutine", script_open_coroutines},
    {"math", open_math},
    {"os", open_os},
    {"redis", script_open_redis},
    {"string", script_open_strings},
    {"struct", script_open_struct},
    {"table", script_open_tables},
};

static void open_libraries(lua_State *lua) {
    lua_newtable(lua);
    for (size_t i = 0; i < sizeof(libraries) / sizeof(libraries[0]); i++) {
        (void)libraries[i].open(lua);
        make_metatable(lua);
        lua_setfield(lua, -2, libraries[i].name);
    }
    /* The globals are one more table that is shown. Its metatable is made here, for a function that a run makes keeps
     * that run's globals, and they would keep those of the run before. */
    fetch(lua, &GLOBALS);
    make_metatable(lua);
    lua_setfield(lua, -2, "_G");
    store(lua, &LIBRARIES);
}

void sandbox_open(lua_State *lua) {
    lua_pushcfunction(lua, luaopen_base);
    lua_pushliteral(lua, "");
    lua_call(lua, 1, 0);
    lua_newtable(lua);
    int globals = lua_gettop(lua);
    for (size_t i = 0; i < sizeof(base_functions) / sizeof(base_functions[0]); i++) {
        copy_field(lua, LUA_GLOBALSINDEX, globals, base_functions[i]);
    }
    (void)script_open_values(lua);
    copy_all(lua, globals + 1, globals);
    (void)script_open_calls(lua);
    copy_all(lua, globals + 2, globals);
    lua_settop(lua, globals);
    clear_run(lua, globals);
    for (size_t i = 0; i < sizeof(libraries) / sizeof(libraries[0]); i++) {
        lua_pushboolean(lua, 0);
        set_global(lua, globals, libraries[i].name);
    }
    forbid_absent_fields(lua);
    store(lua, &GLOBALS);
    open_libraries(lua);
    /* What Lua has opened and scripts don't get goes with its tables. */
    lua_pushnil(lua);
    lua_setfield(lua, LUA_REGISTRYINDEX, "_LOADED");
    lua_newtable(lua);
    lua_replace(lua, LUA_GLOBALSINDEX);
}

/* ---- a run ---- */

static void push_texts(lua_State *lua, const struct view *texts, size_t count) {
    lua_createtable(lua, (int)count, 0);
    for (size_t i = 0; i < count; i++) {
        lua_pushlstring(lua, texts[i].size == 0 ? "" : (const char *)texts[i].data, texts[i].size);
        lua_rawseti(lua, -2, (int)i + 1);
        script_spend(lua, 1);
    }
}

void sandbox_push_arguments(lua_State *lua) {
    const struct script_run *run = machine_of(lua)->run;
    push_texts(lua, run->keys, run->key_count);
    push_texts(lua, run->arguments, run->argument_count);
}

static void add_server_alias(lua_State *lua, int globals) {
    lua_getfield(lua, globals, "redis");
    set_global(lua, globals, "server");
}

static void show_libraries(lua_State *lua, int globals) {
    fetch(lua, &LIBRARIES);
    lua_pushnil(lua);
    while (lua_next(lua, -2) != 0) {
        show(lua);
        lua_pushvalue(lua, -2);
        lua_insert(lua, -2);
        lua_rawset(lua, globals);
    }
    lua_pop(lua, 1);
    add_server_alias(lua, globals);
}

void sandbox_enter(lua_State *lua) {
    fetch(lua, &GLOBALS);
    int globals = lua_gettop(lua);
    show_libraries(lua, globals);
    sandbox_push_arguments(lua);
    set_global(lua, globals, "ARGV");
    set_global(lua, globals, "KEYS");
    lua_getfield(lua, globals, "_G");
    lua_replace(lua, LUA_GLOBALSINDEX);
    lua_settop(lua, globals - 1);
}

void sandbox_leave(lua_State *lua) {
    script_renew_libraries(lua);
    fetch(lua, &GLOBALS);
    clear_run(lua, lua_gettop(lua));
    lua_pop(lua, 1);
    /* Functions that the next run makes have these for their environment, and would keep what this one saw. */
    lua_newtable(lua);
    lua_replace(lua, LUA_GLOBALSINDEX);
}

/* ---- a function library ---- */

static void show_strictly(lua_State *lua) {
    forbid_absent_fields(lua);
    make_metatable(lua);
    show(lua);
}

void sandbox_begin_library(lua_State *lua) {
    int globals = lua_gettop(lua);
    show_strictly(lua);
    lua_newtable(lua);
    lua_insert(lua, globals);
    set_global(lua, globals, "redis");
    add_server_alias(lua, globals);
    show_strictly(lua);
}

void sandbox_finish_library(lua_State *lua) {
    int shown = lua_gettop(lua);
    int globals = shown + 1;
    (void)sandbox_push_real(lua, shown);
    fetch(lua, &GLOBALS);
    copy_all(lua, globals + 1, globals);
    show_libraries(lua, globals);
    lua_pushvalue(lua, shown);
    set_global(lua, globals, "_G");
    lua_pushnil(lua);
    set_global(lua, globals, "KEYS");
    lua_pushnil(lua);
    set_global(lua, globals, "ARGV");
    lua_settop(lua, shown);
}
