/* Lua 5.1 interns every string, but its hash samples fewer than 32 of a string's bytes. Long strings that differ only
 * in other bytes, such as JSON records with an id, all land in one bucket, and creating them takes quadratic time.
 *
 * The linker routes Lua's own calls of luaS_newlstr() through string_interning.c (--wrap, see CMakeLists.txt). It files
 * long strings under a hash of all their bytes, and charges the running script for hashing and for long bucket chains.
 * Short strings keep Lua's hash, so pairs() visits short keys in the same order as in Redis. */
#ifndef GRAMME_SCRIPT_STRING_INTERNING_H
#define GRAMME_SCRIPT_STRING_INTERNING_H

#include <lua.h>

/* Aborts unless the wrapper is linked in and the library's private structures have the layout that it expects. */
void string_interning_check(lua_State *lua);

#endif
