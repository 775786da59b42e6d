/* The table `redis` as the top level of a function library sees it: register_function(), log() and constants. */
#ifndef GRAMME_SCRIPT_REGISTRATION_H
#define GRAMME_SCRIPT_REGISTRATION_H

#include "base/view.h"

#include <lua.h>

#define REGISTRATION_BAD_NAME                                                                                          \
    "ERR Library names can only contain letters, numbers, or underscores(_) and must be at least one character long"

bool registration_accepts_name(struct view name);
/* Pushes that table. The callbacks are stored by name in the table at the absolute index `callbacks`. */
void registration_open(lua_State *lua, int callbacks);

#endif
