/* Small texts of Lua in a state that has only the libraries of src/script/libraries/libraries.h beside Lua's own. */
#ifndef GRAMME_LIBRARY_RIG_H
#define GRAMME_LIBRARY_RIG_H

#include <lua.h>

/* Setup and teardown of a cmocka test, whose state is a lua_State. */
int library_begin(void **state);
int library_end(void **state);

/* What the text returns, each value as tostring() shows it, with blanks in between; or its error, without the place.
 * Zero bytes are shown as "0". Valid until the next. */
const char *library_say(lua_State *lua, const char *text);
#define LIBRARY_EXPECT(state, text, result) assert_string_equal(library_say(*(state), (text)), (result))

#endif
