/* `struct`: numbers and strings as C lays them out. A format is read from left to right: each letter is a field, or
 * says how the fields behind it are ordered and aligned. */
#include "base/text/ascii.h"
#include "script/libraries/libraries.h"

#include "script/libraries/library_text.h"

#include <lauxlib.h>
#include <limits.h>
#include <stdint.h>

enum { INTEGER_BYTES_MOST = 32, WORD_BYTES = 8, ALIGNMENT = 8 /* of "!" alone */ };

struct format {
    lua_State *lua;
    const char *next;
    size_t alignment;
    bool is_big_endian;
};

struct field {
    char letter;
    size_t size; /* 0 for what tells its length itself */
};

static struct format read_format(lua_State *lua) {
    size_t size;
    const char *text = luaL_checklstring(lua, 1, &size);
    script_spend(lua, 1 + size / TEXT_BYTES_A_STEP);
    return (struct format){lua, text, 1, false};
}

/* The number behind a letter, if there is one. */
static int read_count(struct format *format, int otherwise) {
    if (!ascii_is_digit(*format->next)) {
        return otherwise;
    }
    int64_t count = 0;
    while (ascii_is_digit(*format->next)) {
        count = count * 10 + (*format->next - '0');
        if (count > INT_MAX) {
            luaL_error(format->lua, "integral size overflow");
        }
        format->next++;
    }
    return (int)count;
}

static size_t read_integer_size(struct format *format) {
    int size = read_count(format, sizeof(int));
    if (size > INTEGER_BYTES_MOST) {
        luaL_error(format->lua, "integral size %d is larger than limit of %d", size, INTEGER_BYTES_MOST);
    }
    return (size_t)size;
}

static size_t read_size(struct format *format, char letter) {
    switch (letter) {
    case 'b':
    case 'B':
    case 'x':
        return 1;
    case 'h':
    case 'H':
        return 2;
    case 'l':
    case 'L':
    case 'T':
    case 'd':
        return 8;
    case 'f':
        return 4;
    case 'c':
        return (size_t)read_count(format, 1);
    case 'i':
    case 'I':
        return read_integer_size(format);
    default:
        return 0;
    }
}

/* What the letter says about those behind it. */
static void set_layout(struct format *format, char letter) {
    if (letter == '<' || letter == '>') {
        format->is_big_endian = letter == '>';
    } else if (letter == '!') {
        int alignment = read_count(format, ALIGNMENT);
        if (alignment <= 0 || (alignment & (alignment - 1)) != 0) {
            luaL_error(format->lua, "alignment %d is not a power of 2", alignment);
        }
        format->alignment = (size_t)alignment;
    } else if (letter != ' ') {
        luaL_argerror(format->lua, 1, lua_pushfstring(format->lua, "invalid format option '%c'", letter));
    }
}

/* False at the end. */
static bool read_field(struct format *format, struct field *ret_field) {
    if (*format->next == '\0') {
        return false;
    }
    ret_field->letter = *format->next++;
    ret_field->size = read_size(format, ret_field->letter);
    return true;
}

static bool is_field(char letter) {
    return letter != '\0' && strchr("bBhHlLTiIcsxfd", letter) != NULL;
}

/* The bytes between a place and the field that follows there. A size that is no power of two has an odd result; it is
 * that of Redis, and packed data follows it. */
static size_t padding(const struct format *format, const struct field *field, size_t place) {
    size_t alignment = field->size < format->alignment ? field->size : format->alignment;
    if (alignment <= 1 || field->letter == 'c') {
        return 0;
    }
    return (alignment - (place & (alignment - 1))) & (alignment - 1);
}

static void reverse(char *bytes, size_t size) {
    for (size_t i = 0; i < size / 2; i++) {
        char kept = bytes[i];
        bytes[i] = bytes[size - 1 - i];
        bytes[size - 1 - i] = kept;
    }
}

/* Cut towards zero. C leaves open what becomes of a number that doesn't fit; here it is what x86 makes of it. */
static uint64_t integer_of(double number) {
    if (number < 0) {
        return number >= -0x1p63 ? (uint64_t)(int64_t)number : (uint64_t)INT64_MIN;
    }
    return number < 0x1p64 ? (uint64_t)number : number >= 0x1p64 ? 0 : (uint64_t)INT64_MIN;
}

static void pack_number(struct library_text *text, const struct format *format, const struct field *field,
                        double number) {
    char bytes[INTEGER_BYTES_MOST] = {0};
    if (field->letter == 'd') {
        memcpy(bytes, &number, sizeof(number));
    } else if (field->letter == 'f') {
        float single = (float)number;
        memcpy(bytes, &single, sizeof(single));
    } else {
        uint64_t integer = integer_of(number);
        memcpy(bytes, &integer, sizeof(integer));
    }
    if (format->is_big_endian) {
        reverse(bytes, field->size);
    }
    text_append(text, bytes, field->size);
}

static void pack_string(struct library_text *text, const struct field *field, int argument) {
    size_t size;
    const char *bytes = luaL_checklstring(text->lua, argument, &size);
    size_t wanted = field->size == 0 ? size : field->size;
    luaL_argcheck(text->lua, size >= wanted, argument + 1, "string too short");
    text_append(text, bytes, wanted);
    if (field->letter == 's') {
        text_append_byte(text, '\0');
    }
}

static int pack(lua_State *lua) {
    struct format format = read_format(lua);
    struct field field;
    struct library_text text;
    int argument = 2;
    lua_pushnil(lua); /* what the first missing argument is */
    text_begin(&text, lua);
    while (read_field(&format, &field)) {
        size_t gap = padding(&format, &field, text.size);
        memset(text_reserve(&text, INTEGER_BYTES_MOST), 0, gap);
        text.size += gap;
        if (!is_field(field.letter)) {
            set_layout(&format, field.letter);
        } else if (field.letter == 'x') {
            text_append_byte(&text, '\0');
        } else if (field.letter == 's' || field.letter == 'c') {
            pack_string(&text, &field, argument++);
        } else {
            pack_number(&text, &format, &field, luaL_checknumber(lua, argument++));
        }
    }
    text_push(&text);
    return 1;
}

/* Of an integer longer than a word, the lowest eight bytes. */
static void unpack_integer(const struct format *format, const struct field *field, const char *from) {
    size_t size = field->size < WORD_BYTES ? field->size : WORD_BYTES;
    char bytes[WORD_BYTES] = {0};
    memcpy(bytes, format->is_big_endian ? from + field->size - size : from, size);
    if (format->is_big_endian) {
        reverse(bytes, size);
    }
    uint64_t integer;
    memcpy(&integer, bytes, sizeof(integer));
    bool is_signed = field->letter >= 'a';
    if (is_signed && size > 0) {
        size_t unused = 8 * (WORD_BYTES - size);
        lua_pushnumber(format->lua, (double)((int64_t)(integer << unused) >> unused));
    } else {
        lua_pushnumber(format->lua, (double)integer);
    }
}

static void unpack_fraction(const struct format *format, const struct field *field, const char *from) {
    char bytes[sizeof(double)];
    memcpy(bytes, from, field->size);
    if (format->is_big_endian) {
        reverse(bytes, field->size);
    }
    float single;
    double number;
    memcpy(&single, bytes, sizeof(single));
    if (field->letter == 'd') {
        memcpy(&number, bytes, sizeof(number));
    } else {
        number = (double)single;
    }
    lua_pushnumber(format->lua, number);
}

/* "c0" is as long as the number before it says, which it takes from the stack. */
static size_t take_length(lua_State *lua, int results) {
    if (results == 0 || !lua_isnumber(lua, -1)) {
        luaL_error(lua, "format 'c0' needs a previous size");
    }
    size_t size = integer_of(lua_tonumber(lua, -1));
    lua_pop(lua, 1);
    return size;
}

static void check_left(lua_State *lua, size_t place, size_t wanted, size_t size) {
    luaL_argcheck(lua, wanted <= size && place <= size - wanted, 2, "data string too short");
}

/* Pushes the field at `place`, and returns the place behind it. */
static size_t unpack_field(const struct format *format, const struct field *field, const char *bytes, size_t size,
                           size_t place, int results) {
    lua_State *lua = format->lua;
    size_t length = field->size;
    if (field->letter == 's') {
        const char *end = memchr(bytes + place, '\0', size - place);
        if (end == NULL) {
            script_spend(lua, (size - place) / TEXT_BYTES_A_STEP);
            luaL_error(lua, "unfinished string in data");
            return place;
        }
        length = (size_t)(end - (bytes + place));
        lua_pushlstring(lua, bytes + place, length);
        return place + length + 1;
    }
    if (field->letter == 'c') {
        if (length == 0) {
            length = take_length(lua, results);
            check_left(lua, place, length, size);
        }
        lua_pushlstring(lua, bytes + place, length);
    } else if (field->letter == 'f' || field->letter == 'd') {
        unpack_fraction(format, field, bytes + place);
    } else {
        unpack_integer(format, field, bytes + place);
    }
    return place + length;
}

static int unpack(lua_State *lua) {
    struct format format = read_format(lua);
    struct field field;
    size_t size;
    const char *bytes = luaL_checklstring(lua, 2, &size);
    lua_Integer first = luaL_optinteger(lua, 3, 1);
    luaL_argcheck(lua, first != 0, 3, "offset must be 1 or greater");
    size_t place = (size_t)first - 1; /* beyond any data when it is negative */
    lua_settop(lua, 2);
    while (read_field(&format, &field)) {
        place += padding(&format, &field, place);
        check_left(lua, place, field.size, size);
        luaL_checkstack(lua, TEXT_STACK_SLOTS, "too many results");
        if (!is_field(field.letter)) {
            set_layout(&format, field.letter);
        } else if (field.letter == 'x') {
            place++;
        } else {
            size_t before = place;
            place = unpack_field(&format, &field, bytes, size, place, lua_gettop(lua) - 2);
            script_spend(lua, 1 + (place - before) / TEXT_BYTES_A_STEP);
        }
    }
    lua_pushinteger(lua, (lua_Integer)(place + 1));
    return lua_gettop(lua) - 2;
}

static int size_of(lua_State *lua) {
    struct format format = read_format(lua);
    struct field field;
    size_t size = 0;
    while (read_field(&format, &field)) {
        size += padding(&format, &field, size) + field.size;
        if (field.letter == 's') {
            luaL_argerror(lua, 1, "option 's' has no fixed size");
        } else if (field.letter == 'c' && field.size == 0) {
            luaL_argerror(lua, 1, "option 'c0' has no fixed size");
        } else if (!ascii_is_letter(field.letter) && !ascii_is_digit(field.letter)) {
            set_layout(&format, field.letter);
        }
    }
    lua_pushnumber(lua, (double)size);
    return 1;
}

int script_open_struct(lua_State *lua) {
    static const luaL_Reg FUNCTIONS[] = {{"pack", pack}, {"unpack", unpack}, {"size", size_of}, {NULL, NULL}};
    lua_newtable(lua);
    luaL_register(lua, NULL, FUNCTIONS);
    return 1;
}
