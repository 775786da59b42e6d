#include "replica/parking.h"

#include "base/hash.h"
#include "shared/shard_state.h"

void replica_parking_init(struct shard *shard) {
    map_init(&shard->parking->parked, 64);
    map_init(&shard->parking->frozen, 0);
    pool_init(&shard->parking->pool, sizeof(struct parked), 64);
}

void replica_parking_release(struct shard *shard) {
    map_release(&shard->parking->parked);
    map_release(&shard->parking->frozen);
    pool_release(&shard->parking->pool);
}

void replica_freeze(struct shard *shard, struct frozen_key *frozen) {
    frozen->has_owner = false;
    map_insert(&shard->parking->frozen, &frozen->node, hash64(frozen->key, 0));
}

void replica_thaw(struct shard *shard, struct frozen_key *frozen) {
    map_remove(&shard->parking->frozen, &frozen->node);
}

static struct frozen_key *find_frozen(const struct shard *shard, struct view key) {
    const struct map *frozen = &shard->parking->frozen;
    struct map_node *node = frozen->size == 0 ? NULL : map_first(frozen, hash64(key, 0));
    while (node != NULL && !view_equal(CONTAINER_OF(node, struct frozen_key, node)->key, key)) {
        node = map_next(node);
    }
    return node != NULL ? CONTAINER_OF(node, struct frozen_key, node) : NULL;
}

bool replica_is_frozen(const struct shard *shard, struct view key) {
    return find_frozen(shard, key) != NULL;
}

struct parked *replica_park(struct shard *shard, struct view key, parked_handler *resume, uint64_t id) {
    ENSURE(resume != NULL);
    struct parked *parked = pool_take(&shard->parking->pool);
    struct frozen_key *frozen = find_frozen(shard, key);
    parked->resume = resume;
    parked->id = id;
    parked->has_frozen_key = frozen != NULL && !frozen->has_owner;
    if (frozen != NULL) {
        frozen->has_owner = true;
    }
    parked->key = blob_copy(&shard->blobs, key);
    map_insert(&shard->parking->parked, &parked->node, hash64(key, 0));
    return parked;
}

static void receive_again(struct shard *shard, const struct parked *parked) {
    parked->receive(shard, &parked->source, blob_view(&parked->body));
}

void replica_park_message(struct shard *shard, struct view key, message_handler *receive, const struct source *source,
                          struct view body) {
    struct parked *parked = replica_park(shard, key, receive_again, 0);
    parked->receive = receive;
    parked->source = *source;
    parked->body = blob_copy(&shard->blobs, body);
}

bool replica_is_awaited(const struct shard *shard, struct view key) {
    const struct map *parked = &shard->parking->parked;
    struct map_node *node = parked->size == 0 ? NULL : map_first(parked, hash64(key, 0));
    while (node != NULL && !view_equal(blob_view(&CONTAINER_OF(node, struct parked, node)->key), key)) {
        node = map_next(node);
    }
    return node != NULL;
}

/* The map lists equal hashes from the latest to the first, so this takes one pass however many wait for a hot key. */
static void unpark(struct shard *shard, struct view key, struct list *ret_ready) {
    struct map_node *next;
    struct list others;
    bool is_frozen = replica_is_frozen(shard, key);
    list_init(ret_ready);
    list_init(&others);
    for (struct map_node *node = map_first(&shard->parking->parked, hash64(key, 0)); node != NULL; node = next) {
        struct parked *parked = CONTAINER_OF(node, struct parked, node);
        next = map_next(node);
        if (view_equal(blob_view(&parked->key), key) && !(is_frozen && parked->has_frozen_key)) {
            map_remove(&shard->parking->parked, node);
            list_push_front(parked->has_frozen_key ? ret_ready : &others, &parked->ready);
        }
    }
    list_append(ret_ready, &others);
}

bool replica_wake(struct shard *shard, struct view key) {
    struct list ready;
    unpark(shard, key, &ready);
    LIST_DRAIN (struct parked, parked, ready, &ready) {
        parked->resume(shard, parked);
        blob_give(&shard->blobs, &parked->key);
        blob_give(&shard->blobs, &parked->body);
        pool_give(&shard->parking->pool, parked);
    }
    return replica_is_awaited(shard, key);
}
