#include "script/libraries/libraries.h"
#include "script/machine.h"
#include "script/libraries/own_libraries.h"

/* As Lua's own, but that an error which ends the script leaves all of them. */

enum {
    /* Each has a count of its own until the hook is called, so this is what one may take unseen. */
    CREATION_STEPS = 500,
    RESUMPTION_STEPS = 10,
};

static const char *status_of(lua_State *lua, lua_State *other) {
    if (lua == other) {
        return "running";
    }
    int status = lua_status(other);
    if (status == LUA_YIELD) {
        return "suspended";
    }
    lua_Debug activation;
    if (status == 0 && lua_getstack(other, 0, &activation) > 0) {
        return "normal"; /* it has resumed another */
    }
    return status == 0 && lua_gettop(other) > 0 ? "suspended" : "dead";
}

/* Hands the arguments on top over. Returns the number of results, which are on top, or -1 when that is an error. */
static int resume(lua_State *lua, lua_State *other, int count) {
    script_spend(lua, RESUMPTION_STEPS);
    const char *status = status_of(lua, other);
    if (strcmp(status, "suspended") != 0) {
        lua_pushfstring(lua, "cannot resume %s coroutine", status);
        return -1;
    }
    if (!lua_checkstack(other, count)) {
        return luaL_error(lua, "too many arguments to resume");
    }
    lua_xmove(lua, other, count);
    lua_setlevel(lua, other); /* they share the C stack, and its limit */
    machine_update_hook(other);
    int result = lua_resume(other, count);
    machine_update_hook(lua);
    if (result != 0 && result != LUA_YIELD) {
        lua_xmove(other, lua, 1);
        machine_pass_on(lua);
        return -1;
    }
    int results = lua_gettop(other);
    if (!lua_checkstack(lua, results + 1)) {
        return luaL_error(lua, "too many results to resume");
    }
    lua_xmove(other, lua, results);
    return results;
}

static int resume_and_tell(lua_State *lua) {
    lua_State *other = lua_tothread(lua, 1);
    luaL_argcheck(lua, other != NULL, 1, "coroutine expected");
    int results = resume(lua, other, lua_gettop(lua) - 1);
    lua_pushboolean(lua, results >= 0);
    results = results < 0 ? 1 : results;
    lua_insert(lua, -(results + 1));
    return results + 1;
}

static int create(lua_State *lua) {
    luaL_argcheck(lua, lua_isfunction(lua, 1) && !lua_iscfunction(lua, 1), 1, "Lua function expected");
    script_spend(lua, CREATION_STEPS);
    lua_State *other = lua_newthread(lua);
    lua_pushvalue(lua, 1);
    lua_xmove(lua, other, 1);
    return 1;
}

static int resume_wrapped(lua_State *lua) {
    int results = resume(lua, lua_tothread(lua, lua_upvalueindex(1)), lua_gettop(lua));
    if (results >= 0) {
        return results;
    }
    if (lua_isstring(lua, -1)) {
        luaL_where(lua, 1);
        lua_insert(lua, -2);
        lua_concat(lua, 2);
    }
    return lua_error(lua);
}

static int wrap(lua_State *lua) {
    (void)create(lua);
    lua_pushcclosure(lua, resume_wrapped, 1);
    return 1;
}

static int yield(lua_State *lua) {
    return lua_yield(lua, lua_gettop(lua));
}

static int tell_status(lua_State *lua) {
    lua_State *other = lua_tothread(lua, 1);
    luaL_argcheck(lua, other != NULL, 1, "coroutine expected");
    lua_pushstring(lua, status_of(lua, other));
    return 1;
}

static int tell_running(lua_State *lua) {
    if (lua_pushthread(lua)) {
        lua_pushnil(lua); /* the script itself is none */
    }
    return 1;
}

int script_open_coroutines(lua_State *lua) {
    static const luaL_Reg functions[] = {
        {"create", create},
        {"resume", resume_and_tell},
        {"running", tell_running},
        {"status", tell_status},
        {"wrap", wrap},
        {"yield", yield},
        {NULL, NULL},
    };
    lua_newtable(lua);
    luaL_register(lua, NULL, functions);
    return 1;
}
