/* What scripts hand to `cjson`, `cmsgpack`, `struct` and `bit`: any bytes are read or refused, and what was read can be
 * written again. The first byte chooses the library. */
#include "base/ensure.h"
#include "script/libraries/libraries.h"

#include <lauxlib.h>
#include <lualib.h>
#include <stddef.h>
#include <stdint.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Errors of the first call on the bytes are what it is there for; any other ends this text, and that must not be. */
static const char TRY[] =
    "local which, bytes = ...\n"
    "if which == 0 then\n"
    "  local is_read, value = pcall(cjson.decode, bytes)\n"
    "  if is_read then\n"
    "    cjson.encode_invalid_numbers(true)\n"
    "    local text = cjson.encode(value)\n"
    "    assert(#cjson.encode(cjson.decode(text)) == #text)\n"
    "  end\n"
    "elseif which == 1 then\n"
    "  local function try(is_read, ...)\n"
    "    local count = select('#', ...)\n"
    "    if is_read and count > 0 and count < 1000 then pcall(cmsgpack.unpack, cmsgpack.pack(...)) end\n"
    "  end\n"
    "  try(pcall(cmsgpack.unpack, bytes))\n"
    "  try(pcall(cmsgpack.unpack_limit, bytes, 2, 1))\n"
    "elseif which == 2 then\n"
    "  local format, data = bytes:match('^(%Z*)%z?(.*)$')\n"
    "  local has_size, size = pcall(struct.size, format)\n"
    "  local function try(is_read, ...)\n"
    "    if is_read and has_size then assert(#struct.pack(format, ...) == size) end\n"
    "  end\n"
    "  try(pcall(struct.unpack, format, data))\n"
    "  pcall(struct.pack, format, 1, data, 2, data, -1, 0.5)\n"
    "elseif #bytes >= 16 then\n"
    "  local one, other = struct.unpack('dd', bytes)\n"
    "  assert(bit.bswap(bit.bswap(one)) == bit.tobit(one))\n"
    "  assert(bit.ror(bit.rol(one, other), other) == bit.tobit(one))\n"
    "  assert(bit.tobit(tonumber(bit.tohex(one), 16)) == bit.tobit(one))\n"
    "  assert(#bit.tohex(one, other) <= 8)\n"
    "end\n";

static lua_State *new_state(void) {
    lua_State *lua = luaL_newstate();
    ENSURE(lua != NULL);
    luaL_openlibs(lua);
    script_open_json(lua);
    lua_setglobal(lua, "cjson");
    script_open_packed_messages(lua);
    lua_setglobal(lua, "cmsgpack");
    script_open_struct(lua);
    lua_setglobal(lua, "struct");
    script_open_bits(lua);
    lua_setglobal(lua, "bit");
    return lua;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
    if (size == 0) {
        return 0;
    }
    lua_State *lua = new_state();
    ENSURE(luaL_loadstring(lua, TRY) == 0);
    lua_pushinteger(lua, data[0] % 4);
    lua_pushlstring(lua, (const char *)data + 1, size - 1);
    ENSURE(lua_pcall(lua, 2, 0, 0) == 0);
    lua_close(lua);
    return 0;
}
