#include "front/tracking/key_table.h"

#include "front/tracking/invalidations.h"

enum { PER_SLAB = 256, STREAMS_PER_SLAB = 16, FREED_AT_ONCE = 256, FREED_PER_TICK = 16384 };

struct tracked_key {
    struct map_node node;
    struct list_node age;
    struct list_node of_stream; /* or in the table's list of lost keys */
    struct list interests;
    struct timer expiry;
    struct blob name;
    uint64_t version;
    uint64_t watch;
    uint64_t stream;
};

struct stream_keys {
    struct map_node node; /* by the stream's id */
    struct list keys;
};

struct key_set {
    struct list_node abandoned;
    struct list interests;
    struct cache_client *client; /* NULL once it is abandoned */
    uint64_t id;
};

struct interest {
    struct map_node node;
    struct list_node of_key;
    struct list_node of_set;
    struct tracked_key *key;
    struct key_set *set;
};

void key_table_init(struct key_table *table) {
    map_init(&table->keys, 0);
    map_init(&table->interests, 0);
    map_init(&table->streams, 0);
    list_init(&table->oldest_first);
    list_init(&table->lost);
    list_init(&table->abandoned);
    timers_init(&table->expiries);
    pool_init(&table->key_pool, sizeof(struct tracked_key), PER_SLAB);
    pool_init(&table->interest_pool, sizeof(struct interest), PER_SLAB);
    pool_init(&table->set_pool, sizeof(struct key_set), PER_SLAB);
    pool_init(&table->stream_pool, sizeof(struct stream_keys), STREAMS_PER_SLAB);
}

void key_table_release(struct key_table *table) {
    map_release(&table->keys);
    map_release(&table->interests);
    map_release(&table->streams);
    timers_release(&table->expiries);
    pool_release(&table->key_pool);
    pool_release(&table->interest_pool);
    pool_release(&table->set_pool);
    pool_release(&table->stream_pool);
}

static struct tracked_key *key_of(struct map_node *node) {
    return CONTAINER_OF(node, struct tracked_key, node);
}

static struct tracked_key *find_key(const struct key_table *table, struct view name) {
    struct map_node *node = map_first(&table->keys, tracked_key_hash(name));
    while (node != NULL && !view_equal(blob_view(&key_of(node)->name), name)) {
        node = map_next(node);
    }
    return node != NULL ? key_of(node) : NULL;
}

/* ---- streams ---- */

/* NULL if the stream has failed, or watches no key. */
static struct stream_keys *find_stream(const struct key_table *table, uint64_t id) {
    return ITEM_OF(map_first(&table->streams, id), struct stream_keys, node);
}

static void free_stream(struct key_table *table, struct stream_keys *stream) {
    map_remove(&table->streams, &stream->node);
    pool_give(&table->stream_pool, stream);
}

static void join_stream(struct key_table *table, struct tracked_key *key) {
    struct stream_keys *stream = find_stream(table, key->stream);
    if (stream == NULL) {
        stream = pool_take(&table->stream_pool);
        list_init(&stream->keys);
        map_insert(&table->streams, &stream->node, key->stream);
    }
    list_push_back(&stream->keys, &key->of_stream);
}

static void leave_stream(struct key_table *table, struct tracked_key *key) {
    struct stream_keys *stream = find_stream(table, key->stream);
    list_remove(&key->of_stream);
    if (stream != NULL && list_empty(&stream->keys)) {
        free_stream(table, stream);
    }
}

void front_stream_failed(void *self, uint64_t stream) {
    struct front *front = self;
    struct stream_keys *failed = front->caches != NULL ? find_stream(&front->caches->table, stream) : NULL;
    if (failed != NULL) {
        list_append(&front->caches->table.lost, &failed->keys);
        free_stream(&front->caches->table, failed);
    }
}

/* ---- removing ---- */

static void free_interest(struct key_table *table, struct interest *interest) {
    map_remove(&table->interests, &interest->node);
    list_remove(&interest->of_key);
    list_remove(&interest->of_set);
    pool_give(&table->interest_pool, interest);
}

static void invalidate_unwatched(struct front *front, struct tracked_key *key) {
    struct key_table *table = &front->caches->table;
    struct list_node *node;
    while ((node = list_first(&key->interests)) != NULL) {
        struct interest *interest = CONTAINER_OF(node, struct interest, of_key);
        if (interest->set->client != NULL) {
            invalidations_add_key(front, interest->set->client, database_strip(blob_view(&key->name)));
        }
        free_interest(table, interest);
    }
    leave_stream(table, key);
    table->name_bytes -= key->name.size;
    timers_cancel(&table->expiries, &key->expiry);
    map_remove(&table->keys, &key->node);
    list_remove(&key->age);
    blob_give(&front->blobs, &key->name);
    pool_give(&table->key_pool, key);
}

static void invalidate(struct front *front, struct tracked_key *key) {
    core_unwatch(front->port.core, key->stream, key->node.hash, key->watch);
    invalidate_unwatched(front, key);
}

void key_table_invalidate(struct front *front, struct view key) {
    struct tracked_key *tracked = find_key(&front->caches->table, key);
    if (tracked != NULL) {
        invalidate(front, tracked);
    }
}

bool front_key_changed(void *self, uint64_t key_hash, uint64_t watch) {
    struct front *front = self;
    struct map_node *node = map_first(&front->caches->table.keys, key_hash);
    while (node != NULL && key_of(node)->watch != watch) {
        node = map_next(node);
    }
    if (node != NULL) {
        invalidate_unwatched(front, key_of(node));
    }
    return node != NULL;
}

bool front_invalidate_lost(void *self, uint32_t count) {
    struct front *front = self;
    const struct list *lost = front->caches != NULL ? &front->caches->table.lost : NULL;
    for (; lost != NULL && !list_empty(lost); count--) {
        if (count == 0) {
            return true;
        }
        invalidate_unwatched(front, CONTAINER_OF(list_first(lost), struct tracked_key, of_stream));
    }
    return false;
}

static void free_abandoned(struct front *front, uint32_t count) {
    struct key_table *table = &front->caches->table;
    for (; count > 0 && !list_empty(&table->abandoned); count--) {
        struct key_set *set = CONTAINER_OF(list_first(&table->abandoned), struct key_set, abandoned);
        if (list_empty(&set->interests)) {
            list_remove(&set->abandoned);
            pool_give(&table->set_pool, set);
            continue;
        }
        struct interest *interest = CONTAINER_OF(list_first(&set->interests), struct interest, of_set);
        struct tracked_key *key = interest->key;
        free_interest(table, interest);
        if (list_empty(&key->interests)) {
            invalidate(front, key);
        }
    }
}

bool key_table_has_client(const struct cache_client *client) {
    return client->keys != NULL && !list_empty(&client->keys->interests);
}

void key_table_forget_client(struct front *front, struct cache_client *client) {
    if (client->keys != NULL) {
        client->keys->client = NULL;
        list_push_back(&front->caches->table.abandoned, &client->keys->abandoned);
        client->keys = NULL;
        free_abandoned(front, FREED_AT_ONCE);
    }
}

static bool is_overfull(const struct front *front) {
    const struct key_table *table = &front->caches->table;
    const uint64_t keys_max = (uint64_t)latency_get(front, LATENCY_TRACKED_KEYS);
    size_t bytes = table->name_bytes + table->keys.size * sizeof(struct tracked_key) +
                   table->interests.size * sizeof(struct interest);
    return bytes > front->options.tracking_bytes || (keys_max != 0 && table->keys.size > keys_max);
}

static void trim(struct front *front, uint32_t count) {
    struct key_table *table = &front->caches->table;
    for (; count > 0 && is_overfull(front); count--) {
        if (list_empty(&table->abandoned)) {
            invalidate(front, CONTAINER_OF(list_first(&table->oldest_first), struct tracked_key, age));
        } else {
            free_abandoned(front, 1);
        }
    }
}

/* So many keys can expire together that it is quicker to flush. */
static void invalidate_expired(struct front *front, struct wall_time wall) {
    struct key_table *table = &front->caches->table;
    struct timer *timer;
    for (uint32_t count = 0; (timer = timers_expire(&table->expiries, (struct instant){wall.ms})) != NULL; count++) {
        struct tracked_key *key = CONTAINER_OF(timer, struct tracked_key, expiry);
        invalidate(front, key);
        if (count == FREED_PER_TICK) {
            front_flush_caches(front, FLUSH_READERS);
            return;
        }
    }
}

void front_tracking_tick(struct front *front, struct wall_time wall) {
    if (front->caches != NULL) {
        invalidate_expired(front, wall);
        free_abandoned(front, FREED_PER_TICK);
        trim(front, FREED_PER_TICK);
    }
}

/* ---- adding ---- */

/* NULL if no replica can watch the key. */
static struct tracked_key *watch_key(struct front *front, const struct key_access *read) {
    struct key_table *table = &front->caches->table;
    struct tracked_key *key = find_key(table, read->key);
    if (key != NULL && key->version == read->version && find_stream(table, key->stream) != NULL) {
        return key;
    }
    if (key != NULL) {
        invalidate(front, key);
    }
    uint64_t stream = core_watch(front->port.core, read->key, ++table->last_id, read->version);
    if (stream == 0) {
        return NULL;
    }
    key = pool_take(&table->key_pool);
    key->name = blob_copy(&front->blobs, read->key);
    key->version = read->version;
    key->watch = table->last_id;
    key->stream = stream;
    list_init(&key->interests);
    join_stream(table, key);
    list_push_back(&table->oldest_first, &key->age);
    map_insert(&table->keys, &key->node, tracked_key_hash(read->key));
    table->name_bytes += key->name.size;
    return key;
}

/* Some commands decide what has expired by the coordinator's clock, and others by this node's. */
static void schedule_expiry(struct key_table *table, struct tracked_key *key, const struct key_access *read,
                            struct wall_time wall) {
    uint64_t expiry_ms = read->last_expiry_ms >= wall.ms ? read->last_expiry_ms : read->next_expiry_ms;
    if (expiry_ms != 0 && (!timer_is_scheduled(&key->expiry) || expiry_ms < key->expiry.due.ns)) {
        timers_schedule(&table->expiries, &key->expiry, (struct instant){expiry_ms + 1});
    }
}

static void add_interest(struct key_table *table, struct cache_client *client, struct tracked_key *key) {
    if (client->keys == NULL) {
        client->keys = pool_take(&table->set_pool);
        client->keys->client = client;
        client->keys->id = ++table->last_id;
        list_init(&client->keys->interests);
    }
    const uint64_t hash = hash64(view_of(&key->watch, sizeof(key->watch)), client->keys->id);
    MAP_FOR_EACH_MATCH (const struct interest, known, node, &table->interests, hash) {
        if (known->key == key && known->set == client->keys) {
            return;
        }
    }
    struct interest *interest = pool_take(&table->interest_pool);
    interest->key = key;
    interest->set = client->keys;
    map_insert(&table->interests, &interest->node, hash);
    list_push_back(&key->interests, &interest->of_key);
    list_push_back(&client->keys->interests, &interest->of_set);
}

void key_table_add(struct front *front, struct cache_client *client, const struct key_access *read,
                   struct wall_time wall) {
    struct key_table *table = &front->caches->table;
    struct tracked_key *key = read->flags == ACCESS_READ ? watch_key(front, read) : NULL;
    if (key == NULL) {
        invalidations_withdraw(client, database_strip(read->key)); /* one invalidation is enough */
        invalidations_add_key(front, client, database_strip(read->key));
        return;
    }
    schedule_expiry(table, key, read, wall);
    add_interest(table, client, key);
    trim(front, 4 + (uint32_t)(read->key.size / sizeof(struct interest)));
}
