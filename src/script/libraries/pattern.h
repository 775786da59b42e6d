/* Lua's patterns (Reference Manual 5.1, section 5.4.1), with bounds: on what remembers where to go back to, and, as
 * steps of the script, on how often it does. */
#ifndef GRAMME_SCRIPT_LIBRARIES_PATTERN_H
#define GRAMME_SCRIPT_LIBRARIES_PATTERN_H

#include <lua.h>
#include <stddef.h>

enum {
    PATTERN_CAPTURES_MOST = 32,
    PATTERN_DEPTH_MOST = 200, /* items of a pattern that may be tried in more than one way */
};

struct pattern_match {
    lua_State *lua;
    const char *text;
    const char *text_end;
    const char *pattern_end;
    int depth;
    int steps; /* not spent yet */
    int captures;
    struct {
        const char *from;
        ptrdiff_t size; /* or one of those below */
    } capture[PATTERN_CAPTURES_MOST];
};

enum { CAPTURE_OPEN = -1, CAPTURE_PLACE = -2 /* `()`: where the match was then */ };

void pattern_begin(struct pattern_match *match, lua_State *lua, const char *text, size_t text_size, const char *pattern,
                   size_t pattern_size);
/* Where the match ends that begins right at `from`; NULL: there is none. Raises an error if the pattern has one. */
const char *pattern_match_at(struct pattern_match *match, const char *from, const char *pattern);
/* When no more is asked: makes the script pay what it took. */
void pattern_settle(struct pattern_match *match);

/* Pushes one capture; `from` and `to`: the whole match, which is the first one of a pattern without any. */
void pattern_push_capture(const struct pattern_match *match, int index, const char *from, const char *to);
/* All of them, and the number. If there are none, the whole match, unless `from` is NULL. */
int pattern_push_captures(const struct pattern_match *match, const char *from, const char *to);

#endif
