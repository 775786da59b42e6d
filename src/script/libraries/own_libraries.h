/* Lua's own libraries, as scripts get them: without what reaches the world, and with bounds on what one call may do.
 * Each of these leaves a table of functions on the stack, and returns 1; see also script/libraries/libraries.h. */
#ifndef GRAMME_SCRIPT_LIBRARIES_OWN_LIBRARIES_H
#define GRAMME_SCRIPT_LIBRARIES_OWN_LIBRARIES_H

#include "base/view.h"

#include <lua.h>

int script_open_values(lua_State *lua); /* global functions that look at values: `pairs`, `tostring`, ... */
int script_open_calls(lua_State *lua);  /* global functions that run others: `pcall`, `loadstring`, ... */
int script_open_coroutines(lua_State *lua);
int script_open_tables(lua_State *lua);
int script_open_strings(lua_State *lua); /* also makes them the methods of strings */
int script_open_random(lua_State *lua);  /* what `math` has beside Lua's pure functions */
int script_open_redis(lua_State *lua);
int script_open_redis_basics(lua_State *lua); /* only `log` and the constants */

/* Pushes the function that a text compiles to, and returns 0; otherwise pushes the error. Never takes bytecode. */
int script_load(lua_State *lua, struct view text, const char *name);

#endif
