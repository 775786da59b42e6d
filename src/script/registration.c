#include "script/registration.h"

#include "script/libraries/libraries.h"
#include "script/machine.h"
#include "script/libraries/own_libraries.h"
#include "script/reply.h"

/* The stack slots of register_function(), once named arguments are unpacked. */
enum { NAME = 1, CALLBACK, DESCRIPTION, FLAGS, NAMED };

static void require(lua_State *lua, bool condition, const char *error) {
    if (!condition) {
        reply_push_error(lua, view_of_string(error));
        (void)lua_error(lua);
    }
}

static struct view text_at(lua_State *lua, int index) {
    size_t size = 0;
    const char *text = lua_tolstring(lua, index, &size);
    return view_of(text, size);
}

bool registration_accepts_name(struct view name) {
    for (size_t i = 0; i < name.size; i++) {
        uint8_t byte = name.data[i];
        if (byte != '_' && (byte < '0' || byte > '9') && ((byte | 0x20) < 'a' || (byte | 0x20) > 'z')) {
            return false;
        }
    }
    return name.size > 0;
}

/* Checks the value on top, and returns its slot. */
static int slot_of_argument(lua_State *lua, struct view key) {
    if (view_equal_ignoring_case(key, VIEW("function_name"))) {
        require(lua, lua_isstring(lua, -1),
                "ERR function_name argument given to redis.register_function must be a string");
        return NAME;
    }
    if (view_equal_ignoring_case(key, VIEW("callback"))) {
        require(lua, lua_isfunction(lua, -1),
                "ERR callback argument given to redis.register_function must be a function");
        return CALLBACK;
    }
    if (view_equal_ignoring_case(key, VIEW("description"))) {
        require(lua, lua_isstring(lua, -1),
                "ERR description argument given to redis.register_function must be a string");
        return DESCRIPTION;
    }
    require(lua, view_equal_ignoring_case(key, VIEW("flags")), "ERR unknown argument given to redis.register_function");
    require(lua, lua_istable(lua, -1),
            "ERR flags argument to redis.register_function must be a table representing function flags");
    return FLAGS;
}

static void unpack_named_arguments(lua_State *lua) {
    require(lua, lua_istable(lua, 1),
            "ERR calling redis.register_function with a single argument is only applicable to Lua table "
            "(representing named arguments).");
    while (lua_gettop(lua) < NAMED) {
        lua_pushnil(lua);
        lua_insert(lua, 1);
    }
    for (lua_pushnil(lua); lua_next(lua, NAMED) != 0; script_spend(lua, 1)) {
        require(lua, lua_isstring(lua, -2), "ERR named argument key given to redis.register_function is not a string");
        lua_replace(lua, slot_of_argument(lua, text_at(lua, -2)));
    }
    require(lua, !lua_isnil(lua, NAME), "ERR redis.register_function must get a function name argument");
    require(lua, !lua_isnil(lua, CALLBACK), "ERR redis.register_function must get a callback argument");
}

static uint8_t read_flags(lua_State *lua) {
    unsigned flags = 0;
    for (int place = 1; lua_istable(lua, FLAGS); place++) {
        unsigned bit = 0;
        lua_rawgeti(lua, FLAGS, place);
        if (lua_isnil(lua, -1)) {
            break;
        }
        while (bit < SCRIPT_FLAG_COUNT &&
               !view_equal_ignoring_case(text_at(lua, -1), view_of_string(script_flag_names[bit]))) {
            bit++;
        }
        require(lua, bit < SCRIPT_FLAG_COUNT, "ERR unknown flag given");
        flags |= 1U << bit;
        lua_pop(lua, 1);
        script_spend(lua, SCRIPT_FLAG_COUNT);
    }
    return (uint8_t)flags;
}

static int register_function(lua_State *lua) {
    const struct machine *machine = machine_of(lua);
    int count = lua_gettop(lua);
    require(lua, machine->is_at_top_level, "ERR redis.register_function can only be called on FUNCTION LOAD command");
    require(lua, count == 1 || count == 2, "ERR wrong number of arguments to redis.register_function");
    if (count == 1) {
        unpack_named_arguments(lua);
    }
    lua_settop(lua, FLAGS);
    require(lua, lua_isstring(lua, NAME), "ERR first argument to redis.register_function must be a string");
    require(lua, lua_isfunction(lua, CALLBACK), "ERR second argument to redis.register_function must be a function");
    const struct function function = {
        .name = text_at(lua, NAME),
        .flags = read_flags(lua),
        .has_description = !lua_isnil(lua, DESCRIPTION),
        .description = text_at(lua, DESCRIPTION),
    };
    require(lua, registration_accepts_name(function.name), REGISTRATION_BAD_NAME);
    lua_pushvalue(lua, NAME);
    lua_rawget(lua, lua_upvalueindex(1));
    require(lua, lua_isnil(lua, -1), "ERR Function already exists in the library");
    if (machine->registered != NULL) {
        function_write(machine->registered, &function);
        require(lua, buffer_size(machine->registered) <= FUNCTION_TABLE_BYTES_MAX, FUNCTION_TABLE_FULL);
    }
    lua_settop(lua, CALLBACK);
    lua_rawset(lua, lua_upvalueindex(1));
    return 0;
}

void registration_open(lua_State *lua, int callbacks) {
    (void)script_open_redis_basics(lua);
    lua_pushvalue(lua, callbacks);
    lua_pushcclosure(lua, register_function, 1);
    lua_setfield(lua, -2, "register_function");
}
