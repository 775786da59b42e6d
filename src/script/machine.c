#include "script/machine.h"

#include "script/libraries/libraries.h"
#include "script/string_interning.h"
#include "wire/limit_errors.h"

#include <stdlib.h>

enum {
    STEPS_PER_POLL = 500,
    BYTES_PER_POLL = 8 * 1024 * 1024, /* one instruction may compare or parse the longest string */
    KEPT_ANSWER_BYTES = 1024 * 1024,
    BLOCK_HEADER_BYTES = 1024,
    COLLECTOR_STEP_KIB = 16,
    COLLECTIONS_NEAR_LIMIT = 8,
    END_LEVELS_MOST = 20,
};

struct machine *machine_of(lua_State *lua) {
    void *machine;
    (void)lua_getallocf(lua, &machine);
    return machine;
}

/* Where the script is, as far as it is in its own text. Takes no memory. */
static int find_line(lua_State *lua) {
    lua_Debug place;
    for (int level = 0; level < END_LEVELS_MOST && lua_getstack(lua, level, &place); level++) {
        lua_getinfo(lua, "Sl", &place);
        if (place.currentline > 0 && strcmp(place.source, machine_source(machine_of(lua)->run)) == 0) {
            return place.currentline;
        }
    }
    return 0;
}

/* The first that is found stays. */
static void note_line(struct machine *machine, lua_State *lua) {
    if (machine->end_line == 0) {
        machine->end_line = find_line(lua);
    }
}

void machine_charge(struct machine *machine, size_t steps) {
    if (machine != NULL && machine->run != NULL) {
        machine->steps_left -= (int64_t)steps;
    }
}

/* The first reason stays. */
static void note_end(struct machine *machine, const char *error) {
    if (machine->end == MACHINE_GOES_ON) {
        machine->end = error != NULL ? MACHINE_ABORTED : MACHINE_INTERRUPTED;
        machine->error = error;
    }
}

static void poll(struct machine *machine) {
    const struct script_world *world = machine->world;
    const char *error = NULL;
    machine->steps_left = STEPS_PER_POLL;
    if (machine->end == MACHINE_GOES_ON && world->poll != NULL && !world->poll(world->self, &error)) {
        note_end(machine, error);
    }
}

/* The allocator polls too, because Lua's compiler and some instructions allocate a lot without calling the hook. */
static bool may_grow(struct machine *machine, size_t size, size_t more) {
    if (size > SCRIPT_BLOCK_BYTES_MAX + BLOCK_HEADER_BYTES) {
        note_end(machine, LIMIT_ERROR_LUA_VALUE);
        return false;
    }
    if (machine->used_bytes + more > machine->most_bytes) {
        note_end(machine, LIMIT_ERROR_TRANSACTION_MEMORY);
        return false;
    }
    machine->steps_left -= 1 + (int64_t)(size / MACHINE_BYTES_PER_STEP);
    if (machine->steps_left >= 0 || machine->end != MACHINE_GOES_ON) {
        return true;
    }
    poll(machine);
    if (machine->end != MACHINE_GOES_ON) {
        note_line(machine, machine->lua);
    }
    return machine->end == MACHINE_GOES_ON;
}

/* Lua gives its blocks back in any order and lets them grow, which no pool or arena of ours can do. */
static void *allocate(void *self, void *old, size_t old_size, size_t size) {
    struct machine *machine = self;
    if (size == 0) {
        free(old);
        machine->used_bytes -= old_size;
        return NULL;
    }
    if (size > old_size && machine->run != NULL && !may_grow(machine, size, size - old_size)) {
        machine->was_refused_memory = true;
        return NULL;
    }
    void *bytes = realloc(old, size);
    ENSURE(bytes != NULL);
    LUA_WRITES(bytes, size);
    machine->used_bytes = machine->used_bytes - old_size + size;
    return bytes;
}

/* The cycle that is under way may have marked objects that are garbage by now, so a second one follows. */
void machine_collect(struct machine *machine, lua_State *lua, const struct script_world *world) {
    const char *error = NULL;
    for (int cycles = 0; cycles < 2;) {
        cycles += lua_gc(lua, LUA_GCSTEP, COLLECTOR_STEP_KIB);
        if (world->poll != NULL) {
            (void)world->poll(world->self, &error);
        }
    }
    size_t next = machine->used_bytes + machine->most_bytes / COLLECTIONS_NEAR_LIMIT;
    machine->collect_at_bytes = next < machine->most_bytes / 2 ? machine->most_bytes / 2 : next;
}

static int steps_per_hook(const struct machine *machine) {
    size_t steps = BYTES_PER_POLL / (machine->longest_string_bytes + 1);
    return steps > STEPS_PER_POLL ? STEPS_PER_POLL : (int)steps + 1;
}

/* Lua collects when twice as much is in use as after the last time, which is too late for a script that holds half of
 * what it may. */
static void on_hook(lua_State *lua, lua_Debug *activation) {
    (void)activation;
    struct machine *machine = machine_of(lua);
    if (machine->end == MACHINE_GOES_ON && machine->used_bytes > machine->collect_at_bytes) {
        machine_collect(machine, lua, machine->world);
    }
    poll(machine);
    if (machine->end != MACHINE_GOES_ON) {
        machine_stop(lua, NULL);
    }
}

void machine_update_hook(lua_State *lua) {
    int steps = steps_per_hook(machine_of(lua));
    if (steps < lua_gethookcount(lua)) {
        lua_sethook(lua, on_hook, LUA_MASKCOUNT, steps);
    }
}

void machine_note_string(struct machine *machine, lua_State *lua, size_t bytes) {
    if (machine != NULL && machine->run != NULL && bytes > machine->longest_string_bytes) {
        machine->longest_string_bytes = bytes;
        machine_update_hook(lua);
    }
}

void script_spend(lua_State *lua, size_t steps) {
    struct machine *machine = machine_of(lua);
    if (machine == NULL || machine->run == NULL) {
        return; /* nobody limits a state that has no script */
    }
    machine->steps_left = steps > STEPS_PER_POLL ? -1 : machine->steps_left - (int64_t)steps;
    if (machine->steps_left >= 0) {
        return;
    }
    poll(machine);
    if (machine->end != MACHINE_GOES_ON) {
        machine_stop(lua, NULL);
    }
}

void machine_init(struct machine *machine) {
    memset(machine, 0, sizeof(*machine));
    machine->most_bytes = SIZE_MAX;
    machine->lua = lua_newstate(allocate, machine);
    ENSURE(machine->lua != NULL);
    string_interning_check(machine->lua);
}

void machine_release(struct machine *machine) {
    lua_close(machine->lua);
    ENSURE(machine->used_bytes == 0);
    buffer_release(&machine->answer);
    arena_release(&machine->arena);
}

void machine_begin(struct machine *machine, const struct script_run *run, const struct script_world *world) {
    machine->run = run;
    machine->world = world;
    machine->end = MACHINE_GOES_ON;
    machine->end_line = 0;
    machine->is_at_limit = false;
    machine->has_limit_error = false;
    machine->was_refused_memory = false;
    machine->longest_string_bytes = 0;
    machine->steps_left = STEPS_PER_POLL;
    machine->most_bytes = machine->used_bytes + run->memory_bytes_max;
    machine->collect_at_bytes = machine->most_bytes / 2;
    machine->protocol = 2;
    machine->named = 0;
    machine->random_state = run->seed;
    lua_sethook(machine->lua, on_hook, LUA_MASKCOUNT, STEPS_PER_POLL);
}

void machine_finish(struct machine *machine) {
    lua_sethook(machine->lua, NULL, 0, 0);
    machine->run = NULL;
    machine->world = NULL;
    machine->is_at_top_level = false;
    machine->registered = NULL;
    machine->most_bytes = SIZE_MAX;
    buffer_clear(&machine->answer);
    buffer_shrink(&machine->answer, KEPT_ANSWER_BYTES);
    arena_reset(&machine->arena);
}

int machine_stop(lua_State *lua, const char *error) {
    struct machine *machine = machine_of(lua);
    note_end(machine, error);
    note_line(machine, lua);
    note_line(machine, machine->lua); /* a coroutine that has not begun is nowhere */
    /* No text of its own: making one could need the memory that there is not. */
    lua_pushnil(lua);
    return lua_error(lua);
}

void machine_pass_on(lua_State *lua) {
    if (machine_of(lua)->end != MACHINE_GOES_ON) {
        (void)lua_error(lua);
    }
}

static void push_message(lua_State *lua) {
    if (lua_istable(lua, -1)) {
        lua_pushliteral(lua, "err");
        lua_rawget(lua, -2);
    } else {
        lua_pushvalue(lua, -1);
    }
}

void machine_keep_limit_error(lua_State *lua) {
    struct machine *machine = machine_of(lua);
    push_message(lua);
    lua_setfield(lua, LUA_REGISTRYINDEX, "limit error");
    machine->is_at_limit = true;
    machine->has_limit_error = true;
}

void machine_note_last_value(lua_State *lua) {
    struct machine *machine = machine_of(lua);
    if (machine->has_limit_error) {
        push_message(lua);
        lua_getfield(lua, LUA_REGISTRYINDEX, "limit error");
        machine->is_at_limit = machine->is_at_limit || lua_rawequal(lua, -1, -2) != 0;
        lua_pop(lua, 2);
    }
}
