/* A state of Lua, and what the script that runs in it may still use. Each function that a script can call finds it by
 * machine_of().
 *
 * Errors of Lua jump over C frames: what these own lies in the state or here, never in a frame. */
#ifndef GRAMME_SCRIPT_MACHINE_H
#define GRAMME_SCRIPT_MACHINE_H

#include "base/arena.h"
#include "script/script.h"

#include <lauxlib.h>
#include <lua.h>

/* Lua is Debian's, and tells clang's MemorySanitizer nothing of what it writes (cmake/lua.ignorelist). */
#ifdef __clang__
#if __has_feature(memory_sanitizer)
void __msan_unpoison(const volatile void *bytes, size_t size);
#define LUA_WRITES(bytes, size) __msan_unpoison(bytes, size)
#endif
#endif
#ifndef LUA_WRITES
#define LUA_WRITES(bytes, size) (void)0
#endif

/* Allocating, copying or hashing this many bytes of a string costs a script one step. */
enum { MACHINE_BYTES_PER_STEP = 512 };

/* Why a script ended early. */
enum machine_end { MACHINE_GOES_ON, MACHINE_ABORTED, MACHINE_INTERRUPTED };

struct machine {
    lua_State *lua;
    size_t used_bytes;
    size_t most_bytes;
    size_t collect_at_bytes;
    size_t longest_string_bytes;
    int64_t steps_left;   /* until the next poll */
    enum machine_end end; /* once it is set, each function that catches errors passes them on */
    const char *error;    /* MACHINE_ABORTED */
    bool was_refused_memory;
    bool is_at_limit;     /* if the script ends with an error now, a limit is the cause */
    bool has_limit_error; /* of this run, in the registry */
    int end_line;         /* of the script; 0: not known */

    const struct script_run *run; /* NULL between two */
    const struct script_world *world;
    int protocol;              /* of what commands answer: redis.setresp() */
    bool is_at_top_level;      /* of a function library */
    struct buffer *registered; /* gets the functions that the library registers; may be NULL */
    uint64_t random_state;     /* of math.random() */
    uint64_t named;            /* tables and functions whose names the script has seen */
    struct buffer answer;      /* of the last command */
    struct arena arena;        /* its arguments */
};

/* The name under which the run's own text was compiled. */
static inline const char *machine_source(const struct script_run *run) {
    return run->function.size > 0 ? "@user_function" : "@user_script";
}

void machine_init(struct machine *machine); /* with a state that has no libraries yet */
void machine_release(struct machine *machine);
struct machine *machine_of(lua_State *lua);

void machine_begin(struct machine *machine, const struct script_run *run, const struct script_world *world);
void machine_finish(struct machine *machine);

/* Like script_spend(), for callers that cannot raise an error: the hook or the allocator ends the script later.
 * `machine` may be NULL. */
void machine_charge(struct machine *machine, size_t steps);
/* Call it for each new string. Instructions on long strings take long, so the script is then polled more often. */
void machine_note_string(struct machine *machine, lua_State *lua, size_t bytes);
/* Applies that to a coroutine that has not run since. */
void machine_update_hook(lua_State *lua);
/* Raises an error that the script cannot catch. With a NULL `error` the script is interrupted. */
int machine_stop(lua_State *lua, const char *error);
/* After an error was caught, which lies on top: raises it again if the script is at its end. */
void machine_pass_on(lua_State *lua);
/* A command has exceeded a limit, and its error is on top of the stack. */
void machine_keep_limit_error(lua_State *lua);
/* The script ends with the value on top of the stack. Sets `is_at_limit` if that is the kept error, or its message. */
void machine_note_last_value(lua_State *lua);
/* Frees all garbage, and polls the world in between. */
void machine_collect(struct machine *machine, lua_State *lua, const struct script_world *world);

#endif
