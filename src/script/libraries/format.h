/* string.format() */
#ifndef GRAMME_SCRIPT_LIBRARIES_FORMAT_H
#define GRAMME_SCRIPT_LIBRARIES_FORMAT_H

#include <lua.h>

int format_text(lua_State *lua);

#endif
