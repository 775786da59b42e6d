/* `cmsgpack`: values as MessagePack. It knows neither binary strings nor extensions, as that of Redis. */
#include "script/libraries/libraries.h"

#include "script/libraries/library_text.h"

#include <endian.h>
#include <lauxlib.h>
#include <limits.h>
#include <stdint.h>

enum {
    WRITE_DEPTH_MOST = 16, /* deeper tables are written as nil */
    READ_DEPTH_MOST = 100,
    SPENT_AT_ONCE = 4096, /* bytes */
};

/* First bytes. What has 1, 2, 4 and 8 bytes behind it follows one another. */
enum {
    MAP_SHORT = 0x80,
    ARRAY_SHORT = 0x90,
    STRING_SHORT = 0xa0,
    NIL = 0xc0,
    FALSE = 0xc2,
    TRUE = 0xc3,
    FLOAT = 0xca,
    DOUBLE = 0xcb,
    UNSIGNED_8 = 0xcc,
    UNSIGNED_64 = 0xcf,
    SIGNED_8 = 0xd0,
    SIGNED_64 = 0xd3,
    STRING_8 = 0xd9,
    STRING_32 = 0xdb,
    ARRAY_16 = 0xdc,
    ARRAY_32 = 0xdd,
    MAP_16 = 0xde,
    MAP_32 = 0xdf,
    NEGATIVE_SHORT = 0xe0,
};

/* The last `size` bytes of a number, the highest first. */
static void write_tail(struct library_text *text, int first, uint64_t number, size_t size) {
    uint64_t bytes = htobe64(number);
    text_append_byte(text, (char)first);
    text_append(text, (const char *)&bytes + sizeof(bytes) - size, size);
}

static void write_unsigned(struct library_text *text, uint64_t number) {
    if (number < 0x80) {
        text_append_byte(text, (char)number);
        return;
    }
    int power = number <= UINT8_MAX ? 0 : number <= UINT16_MAX ? 1 : number <= UINT32_MAX ? 2 : 3;
    write_tail(text, UNSIGNED_8 + power, number, (size_t)1 << power);
}

static void write_negative(struct library_text *text, int64_t number) {
    if (number >= -32) {
        text_append_byte(text, (char)number);
        return;
    }
    int power = number >= INT8_MIN ? 0 : number >= INT16_MIN ? 1 : number >= INT32_MIN ? 2 : 3;
    write_tail(text, SIGNED_8 + power, (uint64_t)number, (size_t)1 << power);
}

static void write_number(struct library_text *text, double number) {
    if (number >= -0x1p63 && number < 0x1p63 && (double)(int64_t)number == number) {
        if (number >= 0) {
            write_unsigned(text, (uint64_t)number);
        } else {
            write_negative(text, (int64_t)number);
        }
        return;
    }
    float single = (float)number;
    uint32_t single_bits;
    uint64_t bits;
    memcpy(&single_bits, &single, sizeof(single));
    memcpy(&bits, &number, sizeof(number));
    if ((double)single == number) {
        write_tail(text, FLOAT, single_bits, sizeof(single_bits));
    } else {
        write_tail(text, DOUBLE, bits, sizeof(bits));
    }
}

static void write_string(struct library_text *text, int slot) {
    size_t size;
    const char *bytes = lua_tolstring(text->lua, slot, &size);
    if (size < 32) {
        text_append_byte(text, (char)(STRING_SHORT | size));
    } else {
        int power = size <= UINT8_MAX ? 0 : size <= UINT16_MAX ? 1 : 2;
        write_tail(text, STRING_8 + power, size, (size_t)1 << power);
    }
    text_append(text, bytes, size);
}

static void write_count(struct library_text *text, int first_short, int first_16, size_t count) {
    if (count < 16) {
        text_append_byte(text, (char)(first_short | (int)count));
    } else if (count <= UINT16_MAX) {
        write_tail(text, first_16, count, 2);
    } else {
        write_tail(text, first_16 + 1, count, 4);
    }
}

/* Counts the elements of the table on top of the stack. An array has each index from 1 to their number. */
static size_t count_elements(lua_State *lua, bool *ret_is_array) {
    size_t count = 0;
    double greatest = 0;
    bool has_indices = true;
    lua_pushnil(lua);
    while (lua_next(lua, -2) != 0) {
        double index = lua_type(lua, -2) == LUA_TNUMBER ? lua_tonumber(lua, -2) : 0;
        has_indices = has_indices && index >= 1 && index <= INT_MAX && (double)(int)index == index;
        greatest = index > greatest ? index : greatest;
        count++;
        lua_pop(lua, 1);
    }
    script_spend(lua, count);
    *ret_is_array = has_indices && greatest == (double)count;
    return count;
}

static void write_value(struct library_text *text, int depth);

/* Tables nest by recursion: 16 deep, whatever the script has. */
static void write_table(struct library_text *text, int depth) {
    lua_State *lua = text->lua;
    bool is_array;
    luaL_checkstack(lua, TEXT_STACK_SLOTS, "in a table");
    size_t count = count_elements(lua, &is_array);
    if (is_array) {
        write_count(text, ARRAY_SHORT, ARRAY_16, count);
        for (size_t i = 1; i <= count; i++) {
            lua_rawgeti(lua, -1, (int)i);
            write_value(text, depth);
        }
        return;
    }
    write_count(text, MAP_SHORT, MAP_16, count);
    lua_pushnil(lua);
    while (lua_next(lua, -2) != 0) {
        lua_pushvalue(lua, -2);
        write_value(text, depth);
        write_value(text, depth);
    }
}

/* Takes the value from the stack. */
static void write_value(struct library_text *text, int depth) {
    lua_State *lua = text->lua;
    switch (lua_type(lua, -1)) {
    case LUA_TSTRING:
        write_string(text, -1);
        break;
    case LUA_TNUMBER:
        write_number(text, lua_tonumber(lua, -1));
        break;
    case LUA_TBOOLEAN:
        text_append_byte(text, (char)(lua_toboolean(lua, -1) ? TRUE : FALSE));
        break;
    case LUA_TTABLE:
        if (depth < WRITE_DEPTH_MOST) {
            write_table(text, depth + 1);
            break;
        }
        text_append_byte(text, (char)NIL);
        break;
    default:
        text_append_byte(text, (char)NIL);
    }
    lua_pop(lua, 1);
}

static int pack(lua_State *lua) {
    int count = lua_gettop(lua);
    luaL_argcheck(lua, count > 0, 0, "MessagePack pack needs input.");
    luaL_argcheck(lua, lua_checkstack(lua, count), 0, "Too many arguments for MessagePack pack.");
    struct library_text text;
    text_begin(&text, lua);
    for (int i = 1; i <= count; i++) {
        lua_pushvalue(lua, i);
        write_value(&text, 0);
    }
    text_push(&text);
    return 1;
}

struct message_reader {
    lua_State *lua;
    const uint8_t *next;
    size_t left;
    size_t unspent; /* bytes that were read and not yet counted as work */
};

static void spend(struct message_reader *reader) {
    script_spend(reader->lua, 1 + reader->unspent / TEXT_BYTES_A_STEP);
    reader->unspent = 0;
}

static const uint8_t *take(struct message_reader *reader, size_t size) {
    if (size > reader->left) {
        luaL_error(reader->lua, "Missing bytes in input.");
    }
    reader->unspent += size;
    if (reader->unspent >= SPENT_AT_ONCE) {
        spend(reader);
    }
    const uint8_t *bytes = reader->next;
    reader->next += size;
    reader->left -= size;
    return bytes;
}

static uint64_t take_number(struct message_reader *reader, int power) {
    size_t size = (size_t)1 << power;
    uint64_t number = 0;
    memcpy((char *)&number + sizeof(number) - size, take(reader, size), size);
    return be64toh(number);
}

static void read_value(struct message_reader *reader, int depth);

/* Counts are only claims: what isn't there is missed at the first element, and nothing is made for it before. */
static void read_array(struct message_reader *reader, size_t count, int depth) {
    lua_newtable(reader->lua);
    for (size_t i = 1; i <= count; i++) {
        read_value(reader, depth);
        lua_rawseti(reader->lua, -2, (int)i);
    }
}

static void read_map(struct message_reader *reader, size_t count, int depth) {
    lua_newtable(reader->lua);
    for (size_t i = 0; i < count; i++) {
        read_value(reader, depth);
        read_value(reader, depth);
        lua_rawset(reader->lua, -3);
    }
}

static void read_string(struct message_reader *reader, size_t size) {
    const uint8_t *bytes = take(reader, size);
    lua_pushlstring(reader->lua, (const char *)bytes, size);
}

static double read_fraction(struct message_reader *reader, int first) {
    uint64_t bits = take_number(reader, first == FLOAT ? 2 : 3);
    uint32_t single_bits = (uint32_t)bits;
    float single;
    double number;
    memcpy(&single, &single_bits, sizeof(single));
    memcpy(&number, &bits, sizeof(number));
    return first == FLOAT ? (double)single : number;
}

static int64_t read_signed(struct message_reader *reader, int power) {
    uint64_t bits = take_number(reader, power);
    int unused = 64 - (8 << power);
    return (int64_t)(bits << unused) >> unused;
}

/* Values whose first byte says only what they are, and how many bytes tell how long. */
static void read_long_value(struct message_reader *reader, int first, int depth) {
    lua_State *lua = reader->lua;
    if (first == NIL) {
        lua_pushnil(lua);
    } else if (first == FALSE || first == TRUE) {
        lua_pushboolean(lua, first == TRUE);
    } else if (first == FLOAT || first == DOUBLE) {
        lua_pushnumber(lua, read_fraction(reader, first));
    } else if (first >= UNSIGNED_8 && first <= UNSIGNED_64) {
        /* From 2^63 on a negative number comes of it, as in Redis. */
        lua_pushnumber(lua, (double)(int64_t)take_number(reader, first - UNSIGNED_8));
    } else if (first >= SIGNED_8 && first <= SIGNED_64) {
        lua_pushnumber(lua, (double)read_signed(reader, first - SIGNED_8));
    } else if (first >= STRING_8 && first <= STRING_32) {
        read_string(reader, take_number(reader, first - STRING_8));
    } else if (first == ARRAY_16 || first == ARRAY_32) {
        read_array(reader, take_number(reader, first - ARRAY_16 + 1), depth);
    } else if (first == MAP_16 || first == MAP_32) {
        read_map(reader, take_number(reader, first - MAP_16 + 1), depth);
    } else {
        luaL_error(lua, "Bad data format in input.");
    }
}

/* Pushes one value. */
static void read_value(struct message_reader *reader, int depth) {
    luaL_checkstack(reader->lua, TEXT_STACK_SLOTS,
                    "too many return values at once; use unpack_one or unpack_limit instead.");
    if (depth > READ_DEPTH_MOST) {
        luaL_error(reader->lua, "stack overflow (more than %d nested arrays and maps)", READ_DEPTH_MOST);
    }
    int first = *take(reader, 1);
    if (first < MAP_SHORT || first >= NEGATIVE_SHORT) {
        lua_pushinteger(reader->lua, (int8_t)first);
    } else if (first < ARRAY_SHORT) {
        read_map(reader, (size_t)first & 15, depth + 1);
    } else if (first < STRING_SHORT) {
        read_array(reader, (size_t)first & 15, depth + 1);
    } else if (first < NIL) {
        read_string(reader, (size_t)first & 31);
    } else {
        read_long_value(reader, first, depth + 1);
    }
}

/* Without a limit and an offset, all values. Otherwise as many as the limit says, and before them the offset of the
 * next value, or -1 when there is none. */
static int unpack_some(lua_State *lua, lua_Integer limit, lua_Integer offset) {
    size_t size;
    const char *bytes = luaL_checklstring(lua, 1, &size);
    if (offset < 0 || limit < 0) {
        return luaL_error(lua, "Invalid request to unpack with offset of %d and limit of %d.", (int)offset, (int)size);
    }
    if ((size_t)offset > size) {
        return luaL_error(lua, "Start offset %d greater than input length %d.", (int)offset, (int)size);
    }
    bool wants_all = limit == 0 && offset == 0;
    struct message_reader reader = {lua, (const uint8_t *)bytes + offset, size - (size_t)offset, 0};
    int count = 0;
    if (!wants_all) {
        lua_pushnil(lua);
    }
    int first = lua_gettop(lua);
    while (reader.left > 0 && (wants_all || count < limit)) {
        read_value(&reader, 0);
        count++;
    }
    spend(&reader);
    if (wants_all) {
        return count;
    }
    lua_pushinteger(lua, reader.left == 0 ? -1 : (lua_Integer)(size - reader.left));
    lua_replace(lua, first);
    return count + 1;
}

static int unpack_all(lua_State *lua) {
    return unpack_some(lua, 0, 0);
}

static int unpack_one(lua_State *lua) {
    lua_Integer offset = luaL_optinteger(lua, 2, 0);
    return unpack_some(lua, 1, offset);
}

static int unpack_limit(lua_State *lua) {
    lua_Integer limit = luaL_checkinteger(lua, 2);
    lua_Integer offset = luaL_optinteger(lua, 3, 0);
    return unpack_some(lua, limit, offset);
}

int script_open_packed_messages(lua_State *lua) {
    static const luaL_Reg FUNCTIONS[] = {
        {"pack", pack}, {"unpack", unpack_all}, {"unpack_one", unpack_one}, {"unpack_limit", unpack_limit},
        {NULL, NULL},
    };
    lua_newtable(lua);
    luaL_register(lua, NULL, FUNCTIONS);
    lua_pushliteral(lua, "cmsgpack");
    lua_setfield(lua, -2, "_NAME");
    lua_pushliteral(lua, "lua-cmsgpack 0.4.0");
    lua_setfield(lua, -2, "_VERSION");
    return 1;
}
