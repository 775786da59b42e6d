/* What a script sees: globals of its own, with `KEYS` and `ARGV`, and libraries that it can read and not change.
 *
 * Each table of a library, and that of the globals, is shown by an empty one, made anew for each run, whose metatable
 * leads to the real one. So all that reads a table raw has to ask for the real one, and all that writes one raw changes
 * at most what this run sees; it should refuse. */
#ifndef GRAMME_SCRIPT_SANDBOX_H
#define GRAMME_SCRIPT_SANDBOX_H

#include <lua.h>

void sandbox_open(lua_State *lua); /* once in a state's life */
/* Before and after a run of the machine; what is loaded in between has the run's globals. */
void sandbox_enter(lua_State *lua);
void sandbox_leave(lua_State *lua);

/* Replaces the table on top with the globals for the top level of a function library. They show only that table, as
 * `redis` and `server`. */
void sandbox_begin_library(lua_State *lua);
/* Makes those globals, which are on top and stay there, show what functions may use. */
void sandbox_finish_library(lua_State *lua);
/* Pushes two tables, with the run's keys and its arguments. */
void sandbox_push_arguments(lua_State *lua);

/* Whether the value there is a table that is shown; then the real one is pushed. */
bool sandbox_push_real(lua_State *lua, int index);
/* Pushes what a script gets for the metatable of a string, or of the globals; otherwise false. */
bool sandbox_push_metatable(lua_State *lua, int index);
/* The value there has to be a table that the script may change, or an error is raised. */
void sandbox_check_own(lua_State *lua, int index);

#endif
