#include "ring/database.h"

#include "base/ensure.h"

#define MARK_START 0xfd, 0xdb, 0x1e, 0x9a, 0x04, 0xc6, 0x8f

static const uint8_t mark_start[DATABASE_MARK_BYTES - 1] = {MARK_START};

uint8_t database_of_key(struct view stored) {
    if (stored.size < DATABASE_MARK_BYTES || stored.data[0] != mark_start[0] ||
        memcmp(stored.data, mark_start, sizeof(mark_start)) != 0) {
        return 0;
    }
    uint8_t database = stored.data[DATABASE_MARK_BYTES - 1];
    return database < DATABASE_COUNT ? database : 0;
}

struct view internal_key_mark(void) {
    static const uint8_t mark[DATABASE_MARK_BYTES] = {MARK_START, DATABASE_INTERNAL};
    return view_of(mark, sizeof(mark));
}

bool key_is_internal(struct view stored) {
    return stored.size >= DATABASE_MARK_BYTES &&
           memcmp(stored.data, internal_key_mark().data, DATABASE_MARK_BYTES) == 0;
}

struct view retired_key_mark(void) {
    static const uint8_t mark[RETIRED_MARK_BYTES] = {0xfc, 0x91, 0x3e, 0xd7, 0x08, 0xb5, 0x62};
    return view_of(mark, sizeof(mark));
}

bool key_has_retired_mark(struct view stored) {
    return view_starts_with(stored, retired_key_mark());
}

struct view database_strip(struct view stored) {
    size_t mark_bytes = database_of_key(stored) == 0 ? 0 : DATABASE_MARK_BYTES;
    return view_slice(stored, mark_bytes, stored.size - mark_bytes);
}

void database_mark(uint8_t database, uint8_t ret_mark[DATABASE_MARK_BYTES]) {
    ENSURE(database > 0 && database_is_listable(database));
    memcpy(ret_mark, mark_start, sizeof(mark_start));
    ret_mark[DATABASE_MARK_BYTES - 1] = database;
}

struct view database_stored(uint8_t database, struct view key, struct arena *arena) {
    if (database == 0) {
        return key;
    }
    uint8_t *stored = arena_take(arena, DATABASE_MARK_BYTES + key.size);
    database_mark(database, stored);
    view_store(stored + DATABASE_MARK_BYTES, key);
    return view_of(stored, DATABASE_MARK_BYTES + key.size);
}
