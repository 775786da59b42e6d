#include "cli/copy/own_keys.h"

#include "base/codec.h"

enum { KEYS_PER_SLAB = 4096, CHUNK_BYTES = 64 * 1024 };
/* Each hash of a value has the bit VALUE_HASH_MIN, which the other constants lack. Its lowest bit is MAY_DRIFT. */
enum : uint32_t { VALUE_DELETED = 0, VALUE_DELETED_LONG_AGO = 1, VALUE_HASH_MIN = 2, VALUE_PARTIAL = 4, MAY_DRIFT = 1 };

struct own_key {
    struct map_node node;
    uint32_t value;
    /* The record is saved before the write, so an interruption can leave this one in the target. */
    uint32_t previous;
};

void own_keys_init(struct own_keys *own) {
    *own = (struct own_keys){0};
    map_init(&own->map, 0);
    pool_init(&own->pool, sizeof(struct own_key), KEYS_PER_SLAB);
}

void own_keys_release(struct own_keys *own) {
    map_release(&own->map);
    pool_release(&own->pool);
    buffer_release(&own->unsaved);
}

static struct own_key *find(const struct own_keys *own, uint64_t name) {
    return ITEM_OF(map_first(&own->map, name), struct own_key, node);
}

static uint32_t hash_of_value(const struct key_copy *copy) {
    const uint64_t words[] = {htole64(copy->summary.digest.low), htole64(copy->summary.digest.high),
                              htole64(copy->summary.kind), htole64(copy->expires_at_ms)};
    return ((uint32_t)hash64(view_of(words, sizeof(words)), 0) | VALUE_HASH_MIN) & ~MAY_DRIFT;
}

enum own_key_state own_keys_state(const struct own_keys *own, uint64_t database, struct view name) {
    const struct own_key *key = find(own, hash64(name, database));
    return key == NULL                     ? OWN_KEY_UNKNOWN
           : key->value < VALUE_HASH_MIN   ? OWN_KEY_DELETED
           : (key->value & MAY_DRIFT) != 0 ? OWN_KEY_DRIFTING
                                           : OWN_KEY_WRITTEN;
}

bool own_keys_have_value(const struct own_keys *own, uint64_t database, const struct key_copy *copy) {
    const struct own_key *key = find(own, hash64(copy->key, database));
    const uint32_t hash = hash_of_value(copy);
    return key != NULL &&
           (key->value == VALUE_PARTIAL || (key->value & ~MAY_DRIFT) == hash || (key->previous & ~MAY_DRIFT) == hash);
}

static struct own_key *set(struct own_keys *own, uint64_t name, uint32_t value, uint32_t previous) {
    struct own_key *key = find(own, name);
    if (key == NULL) {
        key = pool_take(&own->pool);
        map_insert(&own->map, &key->node, name);
    } else if (key->value < VALUE_HASH_MIN) {
        own->deleted_count--;
    }
    own->deleted_count += value < VALUE_HASH_MIN ? 1 : 0;
    key->value = value;
    key->previous = previous;
    return key;
}

static void write_record(struct buffer *records, const struct own_key *key) {
    write_u64(records, key->node.hash);
    write_u32(records, key->value);
    write_u32(records, key->previous);
}

void own_keys_note(struct own_keys *own, uint64_t database, const struct key_copy *copy) {
    const uint64_t name = hash64(copy->key, database);
    const struct own_key *known = find(own, name);
    const uint32_t before = known != NULL && known->value >= VALUE_HASH_MIN ? known->value : VALUE_DELETED;
    const uint32_t drift = copy->summary.has_field_ttls ? MAY_DRIFT : 0;
    const uint32_t value = copy->state == COPY_ENCODED ? hash_of_value(copy) | drift : VALUE_DELETED;
    if (value != before) {
        write_record(&own->unsaved, set(own, name, value, before));
    }
}

void own_keys_note_partial(struct own_keys *own, uint64_t database, struct view key) {
    write_record(&own->unsaved, set(own, hash64(key, database), VALUE_PARTIAL, VALUE_DELETED));
}

void own_keys_note_replay(struct own_keys *own, uint64_t database, struct view name) {
    struct own_key *key = find(own, hash64(name, database));
    if (key != NULL && key->value >= VALUE_HASH_MIN) {
        key->value |= MAY_DRIFT;
    }
}

void own_keys_load(struct own_keys *own, struct view records) {
    for (struct reader reader = reader_of(records); reader_left(&reader) >= OWN_KEY_RECORD_BYTES;) {
        const uint64_t name = read_u64(&reader);
        const uint32_t value = read_u32(&reader);
        (void)set(own, name, value, read_u32(&reader));
    }
}

void own_keys_compact(struct own_keys *own, void (*take)(void *self, struct view records), void *self) {
    struct map_cursor cursor = {0};
    struct buffer records = {0};
    for (struct map_node *node; (node = map_each(&own->map, &cursor)) != NULL;) {
        struct own_key *key = CONTAINER_OF(node, struct own_key, node);
        if (key->value == VALUE_DELETED_LONG_AGO) {
            own->deleted_count--;
            map_remove(&own->map, node);
            pool_give(&own->pool, key);
            continue;
        }
        key->value = key->value == VALUE_DELETED ? VALUE_DELETED_LONG_AGO : key->value;
        write_record(&records, key);
        if (buffer_size(&records) >= CHUNK_BYTES) {
            take(self, buffer_view(&records));
            buffer_clear(&records);
        }
    }
    take(self, buffer_view(&records));
    buffer_release(&records);
}
