#include "script/libraries/library_text.h"

#include "script/libraries/libraries.h"

#include <lauxlib.h>
#include <stdint.h>

enum { COPIED_BYTES_A_STEP = 64, WRITTEN_BYTES_A_STEP = 16 };

void text_begin(struct library_text *text, lua_State *lua) {
    luaL_checkstack(lua, TEXT_STACK_SLOTS, "cannot build the string");
    lua_pushnil(lua);
    text->lua = lua;
    text->slot = lua_gettop(lua);
    text->bytes = text->first;
    text->size = 0;
    text->capacity = sizeof(text->first);
}

void text_grow(struct library_text *text, size_t more) {
    if (more > SIZE_MAX / 4 - text->size) {
        luaL_error(text->lua, "resulting string is too long");
    }
    size_t capacity = 2 * text->capacity;
    capacity = capacity < text->size + more ? text->size + more : capacity;
    script_spend(text->lua, capacity / COPIED_BYTES_A_STEP);
    char *bytes = lua_newuserdata(text->lua, capacity);
    memcpy(bytes, text->bytes, text->size);
    lua_replace(text->lua, text->slot);
    text->bytes = bytes;
    text->capacity = capacity;
}

void text_push(struct library_text *text) {
    script_spend(text->lua, 1 + text->size / WRITTEN_BYTES_A_STEP);
    lua_pushlstring(text->lua, text->bytes, text->size);
}
