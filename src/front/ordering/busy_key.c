#include "front/state.h"
#include "wire/operation.h"

enum { BUSY_KEYS_PER_SLAB = 256 };

enum key_use operation_key_use(const struct operation *operation) {
    return operation_is_read(operation) || operation->kind == OPERATION_INSPECT ? KEY_USE_READ : KEY_USE_WRITE;
}

void busy_keys_init(struct busy_keys *keys) {
    map_init(&keys->map, BUSY_KEYS_PER_SLAB);
    pool_init(&keys->pool, sizeof(struct busy_key), BUSY_KEYS_PER_SLAB);
    pool_init(&keys->waiter_pool, sizeof(struct key_waiter), BUSY_KEYS_PER_SLAB);
    list_init(&keys->ready);
}

void busy_keys_release(struct busy_keys *keys) {
    map_release(&keys->map);
    pool_release(&keys->pool);
    pool_release(&keys->waiter_pool);
    buffer_release(&keys->encoded);
}

/* Two keys of one hash are taken for one: then somebody waits in vain for a moment. */
static struct busy_key *find(const struct busy_keys *keys, uint64_t session_id, uint64_t hash) {
    MAP_FOR_EACH_MATCH (struct busy_key, key, node, &keys->map, hash) {
        if (key->session_id == session_id) {
            return key;
        }
    }
    return NULL;
}

static bool may_go_beside(const struct busy_key *key, enum key_use use) {
    return key->counts[KEY_USE_WRITE] == 0 && (use == KEY_USE_READ || key->counts[KEY_USE_READ] == 0);
}

bool busy_keys_allow(const struct busy_keys *keys, uint64_t session_id, uint64_t hash, enum key_use use) {
    const struct busy_key *key = find(keys, session_id, hash);
    return key == NULL || (list_empty(&key->line) && may_go_beside(key, use));
}

struct busy_key *busy_key_begin(struct busy_keys *keys, uint64_t session_id, uint64_t hash, enum key_use use) {
    struct busy_key *key = find(keys, session_id, hash);
    if (key == NULL) {
        key = pool_take(&keys->pool);
        key->session_id = session_id;
        list_init(&key->line);
        map_insert(&keys->map, &key->node, hash);
    }
    key->counts[use]++;
    return key;
}

void busy_key_wait(struct busy_keys *keys, uint64_t session_id, uint64_t hash, const struct key_waiter *waiter) {
    struct busy_key *key = find(keys, session_id, hash);
    struct key_waiter *last = pool_take(&keys->waiter_pool);
    ENSURE(key != NULL);
    *last = *waiter;
    last->key = key;
    list_push_back(&key->line, &last->link);
}

void busy_key_end(struct busy_keys *keys, struct busy_key *key, enum key_use use) {
    struct list_node *first;
    ENSURE(key->counts[use] > 0);
    key->counts[use]--;
    while ((first = list_first(&key->line)) != NULL) {
        struct key_waiter *waiter = CONTAINER_OF(first, struct key_waiter, link);
        if (!may_go_beside(key, waiter->use)) {
            return;
        }
        key->counts[waiter->use]++;
        list_remove(first);
        list_push_back(&keys->ready, first);
    }
    if (key->counts[KEY_USE_READ] + key->counts[KEY_USE_WRITE] == 0) {
        map_remove(&keys->map, &key->node);
        pool_give(&keys->pool, key);
    }
}

size_t key_waiter_bytes(const struct operation *operation) {
    return sizeof(struct key_waiter) + operation->key.size + operation->value.size + operation->context.size;
}
