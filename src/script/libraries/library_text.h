/* Text that a library writes, in memory of the Lua state: if an error leaves the library, the collector finds it.
 * Unlike luaL_Buffer it stays in one slot of the stack, so values can come and go above it. */
#ifndef GRAMME_SCRIPT_LIBRARIES_LIBRARY_TEXT_H
#define GRAMME_SCRIPT_LIBRARIES_LIBRARY_TEXT_H

#include <lua.h>
#include <stddef.h>
#include <string.h>

enum {
    TEXT_STACK_SLOTS = 8,  /* those that must be free while one writes: the text's, and what errors and hooks need */
    TEXT_BYTES_A_STEP = 8, /* read while Lua runs one instruction */
    TEXT_BYTES_AT_FIRST = 512, /* most texts need no more, and no allocation */
};

struct library_text {
    lua_State *lua;
    int slot;
    char *bytes;
    size_t size;
    size_t capacity;
    char first[TEXT_BYTES_AT_FIRST];
};

/* Takes the next slot of the stack. */
void text_begin(struct library_text *text, lua_State *lua);
/* Pushes what was written, as a string. */
void text_push(struct library_text *text);
void text_grow(struct library_text *text, size_t more);

/* Room for so many bytes behind what is written; the caller adds to `size` what it used. */
static inline char *text_reserve(struct library_text *text, size_t more) {
    if (__builtin_expect(text->capacity - text->size < more, 0)) {
        text_grow(text, more);
    }
    return text->bytes + text->size;
}

static inline void text_append(struct library_text *text, const void *bytes, size_t size) {
    if (size > 0) {
        memcpy(text_reserve(text, size), bytes, size);
        text->size += size;
    }
}

static inline void text_append_byte(struct library_text *text, char byte) {
    *text_reserve(text, 1) = byte;
    text->size++;
}

#endif
