/* The function libraries in one Lua state, by the digests of their code. A library is compiled once. Its top level runs
 * when a function is first called, and yields an *instance*: the callbacks, and the variables that they share.
 *
 * These functions may raise Lua errors, and leave other values on the stack below their results. */
#ifndef GRAMME_SCRIPT_LIBRARY_CACHE_H
#define GRAMME_SCRIPT_LIBRARY_CACHE_H

#include "script/machine.h"

bool library_is_compiled(lua_State *lua, struct digest library);
/* Returns false after pushing the error. */
bool library_compile(lua_State *lua, struct digest library, struct view code);
/* Runs the top level of a compiled library, and pushes the new instance. Returns false after pushing the error. */
bool library_instantiate(lua_State *lua, struct digest library);
/* Pushes the run's callback, and makes the library's globals those of the state. Returns false after pushing an error.
 */
bool library_push_callback(lua_State *lua, const struct script_run *run);
/* The next call runs the top level again. */
void library_drop_instance(lua_State *lua, struct digest library);

#endif
