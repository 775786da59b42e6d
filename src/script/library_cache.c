#include "script/library_cache.h"

#include "script/libraries/own_libraries.h"
#include "script/registration.h"
#include "script/sandbox.h"

/* The registry maps a digest to an array of these. */
enum { CHUNK = 1, INSTANCE };
/* An instance maps names to callbacks, and has this besides. */
enum { GLOBALS = 1 };

static void push_digest(lua_State *lua, struct digest library) {
    lua_pushlstring(lua, (const char *)&library, sizeof(library));
}

static int push_entry(lua_State *lua, struct digest library) {
    push_digest(lua, library);
    lua_rawget(lua, LUA_REGISTRYINDEX);
    return lua_gettop(lua);
}

bool library_is_compiled(lua_State *lua, struct digest library) {
    return lua_istable(lua, push_entry(lua, library));
}

bool library_compile(lua_State *lua, struct digest library, struct view code) {
    size_t begin = view_find(code, '\n'); /* the line break stays, so that errors name the right lines */
    push_digest(lua, library);
    lua_createtable(lua, INSTANCE, 0);
    if (script_load(lua, view_slice(code, begin, code.size - begin), "@user_function") != 0) {
        return false;
    }
    lua_rawseti(lua, -2, CHUNK);
    lua_rawset(lua, LUA_REGISTRYINDEX);
    return true;
}

/* register_function() raises tables, and Lua raises strings. */
static void push_error_text(lua_State *lua) {
    if (lua_istable(lua, -1)) {
        lua_getfield(lua, -1, "err");
    } else {
        lua_pushfstring(lua, "ERR %s", lua_tostring(lua, -1));
    }
}

bool library_instantiate(lua_State *lua, struct digest library) {
    struct machine *machine = machine_of(lua);
    int entry = push_entry(lua, library);
    int instance = entry + 1;
    lua_newtable(lua);
    registration_open(lua, instance);
    sandbox_begin_library(lua);
    lua_rawgeti(lua, entry, CHUNK);
    lua_pushvalue(lua, -2);
    lua_setfenv(lua, -2);
    machine->is_at_top_level = true;
    int status = lua_pcall(lua, 0, 0, 0);
    machine->is_at_top_level = false;
    if (status != 0) {
        machine_pass_on(lua);
        push_error_text(lua);
        return false;
    }
    sandbox_finish_library(lua);
    lua_rawseti(lua, instance, GLOBALS);
    lua_pushvalue(lua, instance);
    lua_rawseti(lua, entry, INSTANCE);
    return true;
}

bool library_push_callback(lua_State *lua, const struct script_run *run) {
    lua_rawgeti(lua, push_entry(lua, run->library), INSTANCE);
    if (lua_isnil(lua, -1) && !library_instantiate(lua, run->library)) {
        return false;
    }
    lua_rawgeti(lua, -1, GLOBALS);
    lua_replace(lua, LUA_GLOBALSINDEX);
    lua_pushlstring(lua, (const char *)run->function.data, run->function.size);
    lua_rawget(lua, -2);
    return true;
}

void library_drop_instance(lua_State *lua, struct digest library) {
    int entry = push_entry(lua, library);
    lua_pushnil(lua);
    lua_rawseti(lua, entry, INSTANCE);
}
