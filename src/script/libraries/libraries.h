/* The libraries that Redis gives to scripts beside Lua's own: `cjson`, `cmsgpack`, `struct` and `bit`, with the results
 * and the errors of redis-server 7.0.15. What they keep lies in memory of the Lua state, so its allocator bounds it and
 * an error may leave them anywhere; none of them calls back into Lua, and none recurses as deep as its input says. */
#ifndef GRAMME_SCRIPT_LIBRARIES_LIBRARIES_H
#define GRAMME_SCRIPT_LIBRARIES_LIBRARIES_H

#include <lua.h>
#include <stddef.h>

/* Each leaves its table of functions on the stack, and returns 1. */
int script_open_json(lua_State *lua);
int script_open_packed_messages(lua_State *lua);
int script_open_struct(lua_State *lua);
int script_open_bits(lua_State *lua);

/* To be called between two scripts in one state: one's settings of `cjson` are not there in the next. */
void script_renew_libraries(lua_State *lua);

/* Counts work done in C, in steps that take as long as an instruction of Lua, so that the script can be suspended or
 * stopped during that work. May raise an error, but not yield a coroutine. */
void script_spend(lua_State *lua, size_t steps);

#endif
