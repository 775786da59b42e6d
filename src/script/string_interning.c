#include "script/string_interning.h"

#include "base/hashing/hash.h"
#include "script/machine.h"

enum {
    LONG_STRING_BYTES = 32, /* from this size on, Lua's hash skips bytes */
    FREE_CHAIN_LENGTH = 16, /* an ordinary bucket is shorter, and costs the script nothing */
    WHITE_BITS = 3,         /* the collector's two colours for "not reached", which swap meaning in each cycle */
};

static_assert(LUA_VERSION_NUM == 501, "the structures below describe Lua 5.1");

/* ---- the leading fields of three structures that Lua's installed headers do not declare ---- */

struct interned {
    struct interned *next_in_bucket;
    uint8_t type;
    uint8_t colour;
    uint8_t keyword;
    unsigned hash; /* tables use it too, when the string is a key */
    size_t size;
    char bytes[];
};

struct shared_state {
    struct interned **buckets;
    uint32_t string_count;
    int bucket_count; /* a power of two */
    lua_Alloc allocate;
    void *allocator_data;
    uint8_t live_white;
};

struct thread_state {
    void *next_object;
    uint8_t type;
    uint8_t colour;
    uint8_t status;
    void *stack_top;
    void *stack_base;
    struct shared_state *shared;
};

struct interned *intern_in_lua(lua_State *lua, const char *bytes, size_t size) __asm__("__real_luaS_newlstr");
struct interned *intern(lua_State *lua, const char *bytes, size_t size) __asm__("__wrap_luaS_newlstr");

static struct shared_state *shared_state_of(lua_State *lua) {
    return ((struct thread_state *)(void *)lua)->shared;
}

static struct interned **bucket_of(const struct shared_state *shared, unsigned hash) {
    return &shared->buckets[hash & (unsigned)(shared->bucket_count - 1)];
}

/* ---- interning ---- */

static unsigned full_hash(struct view text) {
    LUA_WRITES(text.data, text.size);
    return (unsigned)hash64(text, 0);
}

static struct interned *find(const struct shared_state *shared, struct view text, unsigned hash) {
    struct interned *string = *bucket_of(shared, hash);
    while (string != NULL && (string->hash != hash || !view_equal(view_of(string->bytes, string->size), text))) {
        string = string->next_in_bucket;
    }
    return string;
}

/* A string that the collector has found unreachable, but not yet freed, must survive now that it is in use again. */
static void keep_alive(const struct shared_state *shared, struct interned *string) {
    if ((string->colour & ~shared->live_white & WHITE_BITS) != 0) {
        string->colour ^= WHITE_BITS;
    }
}

/* The collector spares a new string whether or not it has swept the string's bucket, so the move is safe in a sweep. */
static void move_to_bucket(const struct shared_state *shared, struct interned *string, unsigned hash) {
    struct interned **link = bucket_of(shared, string->hash);
    while (*link != string) {
        link = &(*link)->next_in_bucket;
    }
    *link = string->next_in_bucket;
    string->hash = hash;
    string->next_in_bucket = *bucket_of(shared, hash);
    *bucket_of(shared, hash) = string;
}

static struct interned *intern_long(lua_State *lua, struct view text) {
    const struct shared_state *shared = shared_state_of(lua);
    unsigned hash = full_hash(text);
    struct interned *string = find(shared, text, hash);
    if (string != NULL) {
        keep_alive(shared, string);
        return string;
    }
    string = intern_in_lua(lua, (const char *)text.data, text.size);
    move_to_bucket(shared, string, hash);
    return string;
}

/* Neither hash is secret, so a client can still choose strings that collide. */
static size_t chain_steps(const struct shared_state *shared, unsigned hash) {
    size_t length = 0;
    for (const struct interned *string = *bucket_of(shared, hash); string != NULL; string = string->next_in_bucket) {
        length++;
    }
    return length > FREE_CHAIN_LENGTH ? length : 0;
}

/* Only Lua's archive calls this, which link-time optimisation does not see. */
__attribute__((used)) struct interned *intern(lua_State *lua, const char *bytes, size_t size) {
    struct interned *string =
        size < LONG_STRING_BYTES ? intern_in_lua(lua, bytes, size) : intern_long(lua, view_of(bytes, size));
    const struct shared_state *shared = shared_state_of(lua);
    machine_charge(shared->allocator_data, size / MACHINE_BYTES_PER_STEP + chain_steps(shared, string->hash));
    machine_note_string(shared->allocator_data, lua, size);
    return string;
}

void string_interning_check(lua_State *lua) {
    const struct view text = VIEW("a string that is too long for Lua to hash in full");
    const struct shared_state *shared = shared_state_of(lua);
    void *allocator_data;
    lua_Alloc allocate = lua_getallocf(lua, &allocator_data);
    ENSURE(allocate == shared->allocate && allocator_data == shared->allocator_data);
    lua_pushlstring(lua, (const char *)text.data, text.size);
    const struct interned *string = find(shared, text, full_hash(text));
    const char *bytes = lua_tostring(lua, -1);
    ENSURE(string != NULL && string->bytes == bytes && string->colour == (shared->live_white & WHITE_BITS));
    lua_pop(lua, 1);
}
