#include "script/libraries/pattern.h"

#include "base/text/ascii.h"
#include "script/libraries/libraries.h"

#include <lauxlib.h>
#include <string.h>

enum { STEPS_AT_ONCE = 256, BYTES_A_STEP = 16, ESCAPE = '%' };

void pattern_begin(struct pattern_match *match, lua_State *lua, const char *text, size_t text_size, const char *pattern,
                   size_t pattern_size) {
    match->lua = lua;
    match->text = text;
    match->text_end = text + text_size;
    match->pattern_end = pattern + pattern_size;
    match->depth = 0;
    match->steps = 0;
    match->captures = 0;
}

static void spend(struct pattern_match *match, int steps) {
    match->steps += steps;
    if (match->steps >= STEPS_AT_ONCE) {
        script_spend(match->lua, (size_t)match->steps);
        match->steps = 0;
    }
}

void pattern_settle(struct pattern_match *match) {
    script_spend(match->lua, (size_t)match->steps);
    match->steps = 0;
}

/* ---- classes of bytes ---- */

static bool is_between(unsigned char byte, char first, char last) {
    return byte >= (unsigned char)first && byte <= (unsigned char)last;
}

static bool is_in_class(unsigned char byte, unsigned char name) {
    bool is_in;
    switch (name | 0x20) {
    case 'a':
        is_in = ascii_is_letter(byte);
        break;
    case 'c':
        is_in = byte < ' ' || byte == 0x7f;
        break;
    case 'd':
        is_in = is_between(byte, '0', '9');
        break;
    case 'l':
        is_in = is_between(byte, 'a', 'z');
        break;
    case 'p':
        is_in = is_between(byte, '!', '~') && !ascii_is_letter(byte) && !is_between(byte, '0', '9');
        break;
    case 's':
        is_in = byte == ' ' || is_between(byte, '\t', '\r');
        break;
    case 'u':
        is_in = is_between(byte, 'A', 'Z');
        break;
    case 'w':
        is_in = ascii_is_letter(byte) || is_between(byte, '0', '9');
        break;
    case 'x':
        is_in = is_between(byte, '0', '9') || is_between(byte | 0x20, 'a', 'f');
        break;
    case 'z':
        is_in = byte == 0;
        break;
    default:
        return name == byte;
    }
    return ascii_is_letter(name) && is_between(name, 'A', 'Z') ? !is_in : is_in;
}

/* Behind the item that begins here: a byte, `%` and one, or a set. */
static const char *find_item_end(const struct pattern_match *match, const char *item) {
    const char *end = match->pattern_end;
    char first = *item++;
    if (first == ESCAPE) {
        if (item == end) {
            luaL_error(match->lua, "malformed pattern (ends with '%%')");
        }
        return item + 1;
    }
    if (first != '[') {
        return item;
    }
    item += item < end && *item == '^' ? 1 : 0;
    /* A bracket right at the beginning is one of the set. */
    for (bool is_first = true; item < end && (is_first || *item != ']'); is_first = false) {
        item += *item == ESCAPE && end - item > 1 ? 2 : 1;
    }
    if (item >= end) {
        luaL_error(match->lua, "malformed pattern (missing ']')");
    }
    return item + 1;
}

/* `set`: from its opening bracket; `last`: its closing one. */
static bool is_in_set(unsigned char byte, const char *set, const char *last) {
    bool wanted = true;
    set++;
    if (*set == '^') {
        wanted = false;
        set++;
    }
    while (set < last) {
        if (*set == ESCAPE && last - set > 1) {
            if (is_in_class(byte, (unsigned char)set[1])) {
                return wanted;
            }
            set += 2;
        } else if (last - set > 2 && set[1] == '-') {
            if (is_between(byte, set[0], set[2])) {
                return wanted;
            }
            set += 3;
        } else if ((unsigned char)*set++ == byte) {
            return wanted;
        }
    }
    return !wanted;
}

static bool is_item(const struct pattern_match *match, const char *at, const char *item, const char *item_end) {
    if (at == match->text_end) {
        return false;
    }
    unsigned char byte = (unsigned char)*at;
    switch (*item) {
    case '.':
        return true;
    case ESCAPE:
        return is_in_class(byte, (unsigned char)item[1]);
    case '[':
        return is_in_set(byte, item, item_end - 1);
    default:
        return (unsigned char)*item == byte;
    }
}

/* ---- captures ---- */

static const char *match_here(struct pattern_match *match, const char *at, const char *pattern);

static const char *open_capture(struct pattern_match *match, const char *at, const char *pattern, int size) {
    if (match->captures >= PATTERN_CAPTURES_MOST) {
        luaL_error(match->lua, "too many captures");
    }
    match->capture[match->captures].from = at;
    match->capture[match->captures].size = size;
    match->captures++;
    const char *end = match_here(match, at, pattern);
    match->captures -= end == NULL ? 1 : 0;
    return end;
}

static const char *close_capture(struct pattern_match *match, const char *at, const char *pattern) {
    int index = match->captures - 1;
    while (index >= 0 && match->capture[index].size != CAPTURE_OPEN) {
        index--;
    }
    if (index < 0) {
        luaL_error(match->lua, "invalid pattern capture");
    }
    match->capture[index].size = at - match->capture[index].from;
    const char *end = match_here(match, at, pattern);
    if (end == NULL) {
        match->capture[index].size = CAPTURE_OPEN;
    }
    return end;
}

/* `%1`: what that capture was; NULL when it does not stand here. */
static const char *match_capture(struct pattern_match *match, const char *at, char digit) {
    int index = digit - '1';
    if (index < 0 || index >= match->captures || match->capture[index].size == CAPTURE_OPEN) {
        luaL_error(match->lua, "invalid capture index");
    }
    ptrdiff_t size = match->capture[index].size;
    if (size < 0) {
        return NULL; /* a place is no text */
    }
    spend(match, (int)(size / BYTES_A_STEP));
    bool is_same = match->text_end - at >= size && memcmp(match->capture[index].from, at, (size_t)size) == 0;
    return is_same ? at + size : NULL;
}

/* ---- items with arguments ---- */

/* `%bxy`: from an x to the y that closes it. */
static const char *match_balanced(struct pattern_match *match, const char *at, const char *pair) {
    if (match->pattern_end - pair < 2) {
        luaL_error(match->lua, "unbalanced pattern");
    }
    if (at == match->text_end || *at != pair[0]) {
        return NULL;
    }
    size_t open = 1;
    for (at++; at < match->text_end; at++) {
        spend(match, 1);
        if (*at == pair[1]) {
            if (--open == 0) {
                return at + 1;
            }
        } else if (*at == pair[0]) {
            open++;
        }
    }
    return NULL;
}

/* `%f[set]`: the byte before is not in the set, and the next one is; around the text are zeros. The set's end, or NULL.
 */
static const char *match_frontier(struct pattern_match *match, const char *at, const char *set) {
    if (set == match->pattern_end || *set != '[') {
        luaL_error(match->lua, "missing '[' after '%%f' in pattern");
    }
    const char *set_end = find_item_end(match, set);
    unsigned char before = at == match->text ? 0 : (unsigned char)at[-1];
    unsigned char next = at == match->text_end ? 0 : (unsigned char)*at;
    return !is_in_set(before, set, set_end - 1) && is_in_set(next, set, set_end - 1) ? set_end : NULL;
}

/* ---- repetitions ---- */

static const char *match_most(struct pattern_match *match, const char *at, const char *item, const char *item_end) {
    ptrdiff_t count = 0;
    while (is_item(match, at + count, item, item_end)) {
        spend(match, 1);
        count++;
    }
    for (; count >= 0; count--) {
        const char *end = match_here(match, at + count, item_end + 1);
        if (end != NULL) {
            return end;
        }
    }
    return NULL;
}

static const char *match_least(struct pattern_match *match, const char *at, const char *item, const char *item_end) {
    for (;;) {
        const char *end = match_here(match, at, item_end + 1);
        if (end != NULL || !is_item(match, at, item, item_end)) {
            return end;
        }
        at++;
    }
}

/* ---- all together ---- */

enum progress { GOES_ON, HAS_ENDED };

/* What begins with `%` and is more than a class of bytes; false: it is not. */
static bool match_special(struct pattern_match *match, const char **at, const char **pattern) {
    const char *next = *pattern + 1;
    if (next == match->pattern_end) {
        return false;
    }
    if (*next == 'b') {
        *at = match_balanced(match, *at, next + 1);
        *pattern = next + 3;
    } else if (*next == 'f') {
        const char *behind = match_frontier(match, *at, next + 1);
        *at = behind == NULL ? NULL : *at;
        *pattern = behind;
    } else if (is_between((unsigned char)*next, '0', '9')) {
        *at = match_capture(match, *at, *next);
        *pattern = next + 1;
    } else {
        return false;
    }
    return true;
}

/* One item with what repeats it. GOES_ON: *at and *pattern are behind it. */
static enum progress match_item(struct pattern_match *match, const char **at, const char **pattern) {
    const char *item = *pattern;
    const char *item_end = find_item_end(match, item);
    char suffix = '\0';
    if (item_end < match->pattern_end) {
        suffix = *item_end;
    }
    bool is_here = is_item(match, *at, item, item_end);
    switch (suffix) {
    case '?':
        if (is_here) {
            const char *end = match_here(match, *at + 1, item_end + 1);
            if (end != NULL) {
                *at = end;
                return HAS_ENDED;
            }
        }
        *pattern = item_end + 1;
        return GOES_ON;
    case '*':
        *at = match_most(match, *at, item, item_end);
        return HAS_ENDED;
    case '+':
        *at = is_here ? match_most(match, *at + 1, item, item_end) : NULL;
        return HAS_ENDED;
    case '-':
        *at = match_least(match, *at, item, item_end);
        return HAS_ENDED;
    default:
        *at = is_here ? *at + 1 : NULL;
        *pattern = item_end;
        return GOES_ON;
    }
}

static const char *match_rest(struct pattern_match *match, const char *at, const char *pattern) {
    while (at != NULL && pattern != match->pattern_end) {
        spend(match, 1);
        if (*pattern == '(') {
            bool is_place = match->pattern_end - pattern > 1 && pattern[1] == ')';
            return open_capture(match, at, pattern + (is_place ? 2 : 1), is_place ? CAPTURE_PLACE : CAPTURE_OPEN);
        }
        if (*pattern == ')') {
            return close_capture(match, at, pattern + 1);
        }
        if (*pattern == '$' && pattern + 1 == match->pattern_end) {
            return at == match->text_end ? at : NULL;
        }
        if (*pattern == ESCAPE && match_special(match, &at, &pattern)) {
            continue;
        }
        if (match_item(match, &at, &pattern) == HAS_ENDED) {
            return at;
        }
    }
    return at;
}

static const char *match_here(struct pattern_match *match, const char *at, const char *pattern) {
    if (match->depth == PATTERN_DEPTH_MOST) {
        luaL_error(match->lua, "pattern too complex");
    }
    match->depth++;
    const char *end = match_rest(match, at, pattern);
    match->depth--;
    return end;
}

const char *pattern_match_at(struct pattern_match *match, const char *from, const char *pattern) {
    match->captures = 0;
    match->depth = 0;
    return match_here(match, from, pattern);
}

void pattern_push_capture(const struct pattern_match *match, int index, const char *from, const char *to) {
    if (index >= match->captures) {
        if (index != 0) {
            luaL_error(match->lua, "invalid capture index");
        }
        lua_pushlstring(match->lua, from, (size_t)(to - from));
        return;
    }
    ptrdiff_t size = match->capture[index].size;
    if (size == CAPTURE_OPEN) {
        luaL_error(match->lua, "unfinished capture");
    }
    if (size == CAPTURE_PLACE) {
        lua_pushinteger(match->lua, match->capture[index].from - match->text + 1);
    } else {
        lua_pushlstring(match->lua, match->capture[index].from, (size_t)size);
    }
}

int pattern_push_captures(const struct pattern_match *match, const char *from, const char *to) {
    int count = match->captures == 0 && from != NULL ? 1 : match->captures;
    luaL_checkstack(match->lua, count, "too many captures");
    for (int i = 0; i < count; i++) {
        pattern_push_capture(match, i, from, to);
    }
    return count;
}
