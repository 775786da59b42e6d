#include "script/script.h"

#include "base/hashing/hash.h"
#include "base/hashing/sha1.h"
#include "script/library_cache.h"
#include "script/machine.h"
#include "script/libraries/own_libraries.h"
#include "script/reply.h"
#include "script/sandbox.h"
#include "wire/resp/resp_writer.h"

#include <stdlib.h>

enum {
    IDLE_BYTES_MOST = 16 * 1024 * 1024, /* of compiled texts, and of what is left of runs */
    TIDY_BYTES = 4 * 1024 * 1024,
    TOP_LEVEL_BYTES_MAX = 16 * 1024 * 1024,
    KEPT_STRING_BYTES_MAX = 1024 * 1024,
};

struct scripts {
    struct machine machine; /* first: tests look at its memory */
    size_t texts;
    size_t tidy_at_bytes;
};

/* Its address is the name, in the registry, of the compiled functions, by the hashes of their texts. */
static const char COMPILED = 0;

/* ---- the life of a state ---- */

static int open_state(lua_State *lua) {
    sandbox_open(lua);
    lua_pushlightuserdata(lua, (void *)(uintptr_t)&COMPILED);
    lua_newtable(lua);
    lua_rawset(lua, LUA_REGISTRYINDEX);
    return 0;
}

static void begin_state(struct scripts *scripts) {
    machine_init(&scripts->machine);
    scripts->texts = 0;
    scripts->tidy_at_bytes = TIDY_BYTES;
    ENSURE(lua_cpcall(scripts->machine.lua, open_state, NULL) == 0);
}

static void renew_state(struct scripts *scripts) {
    machine_release(&scripts->machine);
    begin_state(scripts);
}

struct scripts *scripts_new(void) {
    struct scripts *scripts = malloc(sizeof(*scripts));
    ENSURE(scripts != NULL);
    begin_state(scripts);
    return scripts;
}

void scripts_free(struct scripts *scripts) {
    if (scripts != NULL) {
        machine_release(&scripts->machine);
        free(scripts);
    }
}

size_t scripts_bytes(const struct scripts *scripts) {
    return scripts->machine.used_bytes;
}

/* The text on top, behind this one. */
static void write_failure(lua_State *lua, struct buffer *reply, const char *prefix) {
    size_t size;
    lua_pushstring(lua, prefix);
    lua_insert(lua, -2);
    lua_concat(lua, 2);
    const char *text = lua_tolstring(lua, -1, &size);
    resp_write_error(reply, view_of(text, size));
}

/* ---- compiling ---- */

struct job {
    struct scripts *scripts;
    struct view text;
    struct digest library;
    struct buffer *reply;
    bool has_error; /* it is in the reply */
};

/* Pushes the function, which is compiled unless it is known; false: its error was written. */
static bool push_function(lua_State *lua, struct scripts *scripts, struct view text, struct buffer *reply) {
    struct script_flags flags;
    struct digest digest = hash128(text);
    lua_pushlightuserdata(lua, (void *)(uintptr_t)&COMPILED);
    lua_rawget(lua, LUA_REGISTRYINDEX);
    lua_pushlstring(lua, (const char *)&digest, sizeof(digest));
    lua_pushvalue(lua, -1);
    lua_rawget(lua, -3);
    if (!lua_isnil(lua, -1)) {
        return true;
    }
    lua_pop(lua, 1);
    if (!script_read_flags(text, &flags, reply)) {
        return false;
    }
    /* The first line goes, its end stays: errors tell the right lines. */
    size_t begin = flags.has_line ? view_find(text, '\n') : 0;
    if (script_load(lua, view_slice(text, begin, text.size - begin), "@user_script") != 0) {
        write_failure(lua, reply, "ERR Error compiling script (new function): ");
        return false;
    }
    lua_pushvalue(lua, -2);
    lua_pushvalue(lua, -2);
    lua_rawset(lua, -5);
    scripts->texts++;
    return true;
}

static int compile(lua_State *lua) {
    struct job *job = lua_touserdata(lua, 1);
    job->has_error = !push_function(lua, job->scripts, job->text, job->reply);
    return 0;
}

static int compile_library(lua_State *lua) {
    struct job *job = lua_touserdata(lua, 1);
    if (!library_is_compiled(lua, job->library)) {
        job->scripts->texts++;
        job->has_error = !library_compile(lua, job->library, job->text);
    }
    if (job->has_error) {
        write_failure(lua, job->reply, "ERR Error compiling function: ");
    }
    return 0;
}

static bool compile_with(lua_CFunction compiler, struct job *job) {
    struct scripts *scripts = job->scripts;
    ENSURE(scripts->machine.run == NULL);
    if (scripts->texts >= SCRIPT_TEXTS_MOST || scripts->machine.used_bytes > IDLE_BYTES_MOST) {
        renew_state(scripts);
    }
    ENSURE(lua_cpcall(scripts->machine.lua, compiler, job) == 0);
    return !job->has_error;
}

bool script_compile(struct scripts *scripts, struct view text, struct buffer *reply) {
    struct job job = {.scripts = scripts, .text = text, .reply = reply};
    if (text.size > SCRIPT_TEXT_BYTES_MOST) {
        resp_write_error(reply, VIEW("ERR The script is too long: the limit is 1 MiB"));
        return false;
    }
    return compile_with(compile, &job);
}

/* ---- running ---- */

/* How errors name the script or function. */
static struct view name_of(const struct script_run *run, char room[SCRIPT_NAME_BYTES]) {
    if (run->function.size > 0) {
        return run->function;
    }
    script_name(run->text, room);
    return view_of(room, SCRIPT_NAME_BYTES);
}

/* Makes the client's text of an error, while it is known where it was raised. */
static int tell_error(lua_State *lua) {
    struct machine *machine = machine_of(lua);
    if (machine->end != MACHINE_GOES_ON) {
        return 1;
    }
    lua_settop(lua, 1);
    machine_note_last_value(lua);
    if (lua_istable(lua, 1)) {
        lua_pushliteral(lua, "err");
        lua_rawget(lua, 1);
        if (!lua_isstring(lua, -1)) {
            lua_pushliteral(lua, "ERR The script raised a table that has no 'err' field");
        }
    } else {
        lua_pushliteral(lua, "ERR ");
        lua_getglobal(lua, "tostring");
        lua_pushvalue(lua, 1);
        lua_call(lua, 1, 1);
        lua_concat(lua, 2);
    }
    lua_Debug place;
    if (lua_getstack(lua, 1, &place)) {
        lua_getinfo(lua, "Sl", &place);
        if (*place.what == 'C' && lua_getstack(lua, 2, &place)) {
            lua_getinfo(lua, "Sl", &place);
        }
        char room[SCRIPT_NAME_BYTES];
        const struct view name = name_of(machine->run, room);
        lua_pushliteral(lua, " script: ");
        lua_pushlstring(lua, (const char *)name.data, name.size);
        lua_pushfstring(lua, ", on %s:%d.", place.source, place.currentline);
        lua_concat(lua, 4);
    }
    return 1;
}

static int run_function(lua_State *lua) {
    struct job *job = lua_touserdata(lua, 1);
    struct machine *machine = machine_of(lua);
    const struct script_run *run = machine->run;
    lua_pushcfunction(lua, tell_error);
    int handler = lua_gettop(lua);
    int status = LUA_ERRRUN;
    if (run->function.size == 0) {
        sandbox_enter(lua);
        ENSURE(push_function(lua, job->scripts, job->text, job->reply)); /* it was there before */
        lua_pushvalue(lua, LUA_GLOBALSINDEX);
        lua_setfenv(lua, -2);
        status = lua_pcall(lua, 0, 1, handler);
    } else if (library_push_callback(lua, run)) {
        sandbox_push_arguments(lua);
        status = lua_pcall(lua, 2, 1, handler);
    }
    if (status != 0) {
        machine_pass_on(lua);
        write_failure(lua, job->reply, status == LUA_ERRERR ? "ERR " : "");
        return 0;
    }
    machine_note_last_value(lua);
    reply_write(lua, job->reply, run->protocol, machine->protocol);
    return 0;
}

/* For an error without a place of its own: the script's last line that was seen. */
static void write_end(struct machine *machine, const char *text, const struct script_run *run, struct buffer *reply) {
    struct buffer line = {0};
    buffer_append_view(&line, view_of_string(text));
    if (machine->end_line > 0) {
        char room[SCRIPT_NAME_BYTES];
        buffer_append_view(&line, VIEW(" script: "));
        buffer_append_view(&line, name_of(run, room));
        buffer_append_view(&line, VIEW(", on "));
        buffer_append_view(&line, view_of_string(machine_source(run)));
        buffer_append_byte(&line, ':');
        text_append_number(&line, (uint64_t)machine->end_line);
        buffer_append_view(&line, VIEW("."));
    }
    resp_write_error(reply, buffer_view(&line));
    buffer_release(&line);
}

static void tidy(struct scripts *scripts, const struct script_world *world) {
    lua_State *lua = scripts->machine.lua;
    sandbox_leave(lua);
    lua_settop(lua, 0);
    if (scripts->machine.used_bytes > scripts->tidy_at_bytes) {
        machine_collect(&scripts->machine, lua, world);
        scripts->tidy_at_bytes = scripts->machine.used_bytes + TIDY_BYTES;
    }
    if (scripts->machine.was_refused_memory || scripts->machine.used_bytes > IDLE_BYTES_MOST) {
        renew_state(scripts);
    }
}

enum script_outcome script_run(struct scripts *scripts, const struct script_run *run, const struct script_world *world,
                               struct buffer *reply) {
    struct machine *machine = &scripts->machine;
    struct job job = {.scripts = scripts, .text = run->text, .library = run->library, .reply = reply};
    bool is_function = run->function.size > 0;
    if (!(is_function ? compile_with(compile_library, &job) : script_compile(scripts, run->text, reply))) {
        return SCRIPT_FINISHED;
    }
    size_t begin = buffer_size(reply);
    machine_begin(machine, run, world);
    int status = lua_cpcall(machine->lua, run_function, &job);
    machine_finish(machine);
    enum machine_end end = machine->end;
    if (end != MACHINE_GOES_ON || status != 0) {
        buffer_truncate(reply, begin);
    }
    if (end == MACHINE_ABORTED) {
        write_end(machine, machine->error, run, reply);
    } else if (end == MACHINE_GOES_ON && status != 0) {
        write_failure(machine->lua, reply, "ERR "); /* what it returned could not be made a reply */
    }
    /* A run that was cut short may have left the library's variables half updated. A long string in one of them would
     * escape the more frequent polls of machine_note_string(). */
    if (is_function && (end != MACHINE_GOES_ON || machine->longest_string_bytes > KEPT_STRING_BYTES_MAX)) {
        library_drop_instance(machine->lua, run->library);
    }
    const bool fails_at_limit =
        machine->is_at_limit && buffer_size(reply) > begin && buffer_view(reply).data[begin] == '-';
    tidy(scripts, world);
    if (end != MACHINE_GOES_ON) {
        return end == MACHINE_ABORTED ? SCRIPT_ABORTED : SCRIPT_INTERRUPTED;
    }
    return fails_at_limit ? SCRIPT_ABORTED : SCRIPT_FINISHED;
}

/* ---- registering a library ---- */

static int run_top_level(lua_State *lua) {
    const struct job *job = lua_touserdata(lua, 1);
    return library_instantiate(lua, job->library) ? 0 : lua_error(lua);
}

bool script_register_library(struct scripts *scripts, struct view code, const struct script_world *world,
                             struct buffer *table, struct buffer *reply) {
    struct machine *machine = &scripts->machine;
    struct function_library library = {.code = code, .digest = hash128(code)};
    struct job job = {.scripts = scripts, .text = code, .library = library.digest, .reply = reply};
    const struct script_run run = {.memory_bytes_max = TOP_LEVEL_BYTES_MAX};
    struct buffer functions = {0};
    if (!script_read_library_name(code, &library.name, reply) || !compile_with(compile_library, &job)) {
        return false;
    }
    machine_begin(machine, &run, world);
    machine->registered = &functions;
    bool has_failed = lua_cpcall(machine->lua, run_top_level, &job) != 0;
    machine_finish(machine);
    library.functions = buffer_view(&functions);
    if (machine->end != MACHINE_GOES_ON) {
        lua_pushstring(machine->lua, machine->end == MACHINE_INTERRUPTED
                                         ? "ERR FUNCTION LOAD timeout"
                                         : "ERR the top level of a library may use at most 16 MiB");
    }
    if (has_failed) {
        write_failure(machine->lua, reply, "ERR Error registering functions: ");
    } else if (library.functions.size == 0) {
        resp_write_error(reply, VIEW("ERR No functions registered"));
    } else {
        function_library_write(table, &library);
    }
    buffer_release(&functions);
    tidy(scripts, world);
    return !has_failed && library.functions.size > 0;
}

void script_name(struct view text, char ret_name[SCRIPT_NAME_BYTES]) {
    sha1_text(text, ret_name);
}
