#include "base/text/float_text.h"
#include "base/limits.h"
#include "base/redis_version.h"
#include "base/hashing/sha1.h"
#include "script/libraries/libraries.h"
#include "script/libraries/library_text.h"
#include "script/machine.h"
#include "script/libraries/own_libraries.h"
#include "script/reply.h"

/* The table `redis`. What its functions refuse is an error in a table, as that of a command. */

enum { CALL_STEPS = 20, LOG_LEVELS = 4 };

static int raise(lua_State *lua, const char *text) {
    reply_push_error(lua, view_of_string(text));
    return lua_error(lua);
}

/* ---- commands ---- */

enum refusal { REFUSAL_NONE, REFUSAL_EMPTY, REFUSAL_TYPE, REFUSAL_SIZE };

static const char *const refusals[] = {
    [REFUSAL_EMPTY] = "ERR Please specify at least one argument for this redis lib call",
    [REFUSAL_TYPE] = "ERR Lua redis lib command arguments must be strings or integers",
    [REFUSAL_SIZE] = "ERR The arguments of the command are too large: the limit is 64 MiB in total",
};

static struct view number_text(struct arena *arena, double number) {
    char *text = arena_take(arena, DOUBLE_TEXT_BYTES_MOST);
    return view_of(text, double_store(text, number));
}

/* The function's own arguments, as those of a command: texts that stay in the state while it runs. */
static enum refusal read_arguments(lua_State *lua, struct view *arguments, size_t count) {
    size_t bytes = 0;
    if (count == 0) {
        return REFUSAL_EMPTY;
    }
    for (size_t i = 0; i < count; i++) {
        int type = lua_type(lua, (int)i + 1);
        if (type == LUA_TNUMBER) {
            arguments[i] = number_text(&machine_of(lua)->arena, lua_tonumber(lua, (int)i + 1));
        } else if (type == LUA_TSTRING) {
            arguments[i].data = (const uint8_t *)lua_tolstring(lua, (int)i + 1, &arguments[i].size);
        } else {
            return REFUSAL_TYPE;
        }
        bytes += arguments[i].size;
    }
    return bytes > LIMIT_COMMAND_BYTES ? REFUSAL_SIZE : REFUSAL_NONE;
}

static enum reply_kind run_command(lua_State *lua) {
    struct machine *machine = machine_of(lua);
    size_t count = (size_t)lua_gettop(lua);
    arena_reset(&machine->arena);
    struct view *arguments = ARENA_ARRAY(&machine->arena, struct view, count);
    enum refusal refusal = read_arguments(lua, arguments, count);
    machine->is_at_limit = false;
    if (refusal != REFUSAL_NONE) {
        reply_push_error(lua, view_of_string(refusals[refusal]));
        if (refusal == REFUSAL_SIZE) {
            machine_keep_limit_error(lua);
        }
        return REPLY_ERROR;
    }
    script_spend(lua, CALL_STEPS);
    buffer_clear(&machine->answer);
    for (size_t i = 0; i < count; i++) {
        LUA_WRITES(&arguments[i], sizeof(arguments[i]));
        LUA_WRITES(arguments[i].data, arguments[i].size);
    }
    if (!machine->world->call(machine->world->self, arguments, count, machine->protocol, &machine->answer)) {
        machine_stop(lua, NULL);
    }
    lua_settop(lua, 0); /* the arguments may have filled the stack */
    const enum reply_kind kind = reply_push(lua, buffer_view(&machine->answer), machine->protocol);
    if (machine->world->has_met_limit != NULL && machine->world->has_met_limit(machine->world->self)) {
        machine_keep_limit_error(lua);
    }
    return kind;
}

static int call(lua_State *lua) {
    return run_command(lua) == REPLY_ERROR ? lua_error(lua) : 1;
}

static int call_protected(lua_State *lua) {
    (void)run_command(lua);
    return 1;
}

static int check_command(lua_State *lua) {
    struct machine *machine = machine_of(lua);
    size_t count = (size_t)lua_gettop(lua);
    arena_reset(&machine->arena);
    struct view *arguments = ARENA_ARRAY(&machine->arena, struct view, count);
    enum refusal refusal = read_arguments(lua, arguments, count);
    if (refusal != REFUSAL_NONE) {
        machine->is_at_limit = refusal == REFUSAL_SIZE;
        return raise(lua, refusals[refusal]);
    }
    enum script_permission permission = SCRIPT_MAY;
    if (machine->world->check != NULL) {
        permission = machine->world->check(machine->world->self, arguments, count);
    }
    if (permission == SCRIPT_UNKNOWN_COMMAND) {
        return raise(lua, "ERR Invalid command passed to redis.acl_check_cmd()");
    }
    lua_pushboolean(lua, permission == SCRIPT_MAY);
    return 1;
}

/* ---- replies ---- */

/* An error begins with its code. A text without a blank has none, and gets the general one. */
static int error_reply(lua_State *lua) {
    if (lua_gettop(lua) != 1 || lua_type(lua, 1) != LUA_TSTRING) {
        reply_push_error(lua, VIEW("ERR wrong number or type of arguments"));
        return 1;
    }
    const char *text = lua_tostring(lua, 1);
    text += *text == '-' ? 1 : 0;
    size_t size = strlen(text);
    if (memchr(text, ' ', size) != NULL) {
        reply_push_error(lua, view_of(text, size));
        return 1;
    }
    while (size > 0 && (text[size - 1] == '\r' || text[size - 1] == '\n')) {
        size--;
    }
    lua_createtable(lua, 0, 1);
    lua_pushliteral(lua, "ERR ");
    lua_pushlstring(lua, text, size);
    lua_concat(lua, 2);
    lua_setfield(lua, -2, "err");
    return 1;
}

static int status_reply(lua_State *lua) {
    if (lua_gettop(lua) != 1 || lua_type(lua, 1) != LUA_TSTRING) {
        reply_push_error(lua, VIEW("ERR wrong number or type of arguments"));
        return 1;
    }
    lua_createtable(lua, 0, 1);
    lua_pushvalue(lua, 1);
    lua_setfield(lua, -2, "ok");
    return 1;
}

static int set_protocol(lua_State *lua) {
    if (lua_gettop(lua) != 1) {
        return raise(lua, "ERR redis.setresp() requires one argument.");
    }
    double protocol = lua_tonumber(lua, 1);
    if (!(protocol >= 2 && protocol < 4)) {
        return raise(lua, "ERR RESP version must be 2 or 3.");
    }
    machine_of(lua)->protocol = (int)protocol;
    return 0;
}

/* ---- the rest ---- */

static int sha1_hexadecimal(lua_State *lua) {
    if (lua_gettop(lua) != 1) {
        return raise(lua, "ERR wrong number of arguments");
    }
    size_t size = 0;
    const char *text = lua_tolstring(lua, 1, &size);
    char name[SHA1_TEXT_BYTES];
    script_spend(lua, size);
    sha1_text(view_of(text, size), name);
    lua_pushlstring(lua, name, sizeof(name));
    return 1;
}

static int write_log(lua_State *lua) {
    int count = lua_gettop(lua);
    const struct script_world *world = machine_of(lua)->world;
    if (count < 2) {
        return raise(lua, "ERR redis.log() requires two arguments or more.");
    }
    if (!lua_isnumber(lua, 1)) {
        return raise(lua, "ERR First argument must be a number (log level).");
    }
    double level = lua_tonumber(lua, 1);
    if (!(level > -1 && level < LOG_LEVELS)) {
        return raise(lua, "ERR Invalid debug level.");
    }
    struct library_text text;
    text_begin(&text, lua);
    for (int i = 2; i <= count; i++) {
        size_t size = 0;
        const char *part = lua_tolstring(lua, i, &size);
        if (part != NULL) {
            text_append(&text, " ", text.size > 0 ? 1 : 0);
            text_append(&text, part, size);
        }
    }
    script_spend(lua, CALL_STEPS);
    /* A library's top level runs again in every Lua state, but logs only at FUNCTION LOAD. */
    if (world->log != NULL && (!machine_of(lua)->is_at_top_level || machine_of(lua)->registered != NULL)) {
        world->log(world->self, (int)level, view_of(text.bytes, text.size));
    }
    return 0;
}

/* Commands of a script are always what is replicated, never its text; Redis 7 says the same. */
static int replicate_commands(lua_State *lua) {
    lua_pushboolean(lua, 1);
    return 1;
}

static int set_replication(lua_State *lua) {
    double flags = lua_tonumber(lua, 1);
    if (lua_gettop(lua) != 1) {
        return raise(lua, "ERR redis.set_repl() requires two arguments.");
    }
    if (!(flags > -1 && flags < 4)) {
        return raise(lua, "ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.");
    }
    return 0;
}

static int say_no(lua_State *lua) {
    lua_pushboolean(lua, 0);
    return 1;
}

static int do_nothing(lua_State *lua) {
    (void)lua;
    return 0;
}

static const luaL_Reg functions[] = {
    {"acl_check_cmd", check_command},
    {"breakpoint", say_no},
    {"call", call},
    {"debug", do_nothing},
    {"error_reply", error_reply},
    {"pcall", call_protected},
    {"replicate_commands", replicate_commands},
    {"set_repl", set_replication},
    {"setresp", set_protocol},
    {"sha1hex", sha1_hexadecimal},
    {"status_reply", status_reply},
    {NULL, NULL},
};

static const struct {
    const char *name;
    int value;
} numbers[] = {
    {"LOG_DEBUG", 0},  {"LOG_VERBOSE", 1},
    {"LOG_NOTICE", 2}, {"LOG_WARNING", 3},
    {"REPL_NONE", 0},  {"REPL_AOF", 1},
    {"REPL_SLAVE", 2}, {"REPL_REPLICA", 2},
    {"REPL_ALL", 3},   {"REDIS_VERSION_NUM", REDIS_VERSION_NUMBER},
};

int script_open_redis(lua_State *lua) {
    (void)script_open_redis_basics(lua);
    luaL_register(lua, NULL, functions);
    return 1;
}

int script_open_redis_basics(lua_State *lua) {
    lua_newtable(lua);
    lua_pushcfunction(lua, write_log);
    lua_setfield(lua, -2, "log");
    /* Valkey's own constants name the release that introduced `server`. */
    lua_pushliteral(lua, "gramme");
    lua_setfield(lua, -2, "SERVER_NAME");
    lua_pushliteral(lua, "7.2.5");
    lua_setfield(lua, -2, "VALKEY_VERSION");
    lua_pushinteger(lua, 0x070205);
    lua_setfield(lua, -2, "VALKEY_VERSION_NUM");
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
        lua_pushinteger(lua, numbers[i].value);
        lua_setfield(lua, -2, numbers[i].name);
    }
    lua_pushliteral(lua, REDIS_VERSION);
    lua_setfield(lua, -2, "REDIS_VERSION");
    return 1;
}
