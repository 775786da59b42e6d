#include "replica/parking.h"

#include "base/hashing/hash.h"
#include "shared/shard_state.h"

void replica_parking_init(struct shard *shard) {
    map_init(&shard->parking->parked, 64);
    map_init(&shard->parking->frozen, 0);
    pool_init(&shard->parking->pool, sizeof(struct parked), 64);
    pool_init(&shard->parking->queue_pool, sizeof(struct key_queue), 64);
}

void replica_parking_release(struct shard *shard) {
    map_release(&shard->parking->parked);
    map_release(&shard->parking->frozen);
    pool_release(&shard->parking->pool);
    pool_release(&shard->parking->queue_pool);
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

/* ---- queues ---- */

static struct key_queue *find_queue(const struct shard *shard, struct view key) {
    if (shard->parking->parked.size == 0) {
        return NULL;
    }
    MAP_FOR_EACH_MATCH (struct key_queue, queue, node, &shard->parking->parked, hash64(key, 0)) {
        if (view_equal(blob_view(&CONTAINER_OF(list_first(&queue->parked), struct parked, link)->key), key)) {
            return queue;
        }
    }
    return NULL;
}

static size_t delta_bytes_of(const struct parked *parked) {
    return parked->is_delta ? sizeof(*parked) + parked->key.size + parked->body.size : 0;
}

static void enqueue(struct shard *shard, struct parked *parked) {
    struct parking *parking = shard->parking;
    struct key_queue *queue = find_queue(shard, blob_view(&parked->key));
    if (queue == NULL) {
        queue = pool_take(&parking->queue_pool);
        list_init(&queue->parked);
        map_insert(&parking->parked, &queue->node, hash64(blob_view(&parked->key), 0));
    }
    list_push_back(&queue->parked, &parked->link);
    queue->delta_bytes += parked->has_frozen_key ? 0 : delta_bytes_of(parked);
    parking->delta_bytes += delta_bytes_of(parked);
}

static struct parked *park(struct shard *shard, struct view key, const struct parked *work) {
    ENSURE(work->resume != NULL);
    struct parked *parked = pool_take(&shard->parking->pool);
    struct frozen_key *frozen = find_frozen(shard, key);
    *parked = *work;
    parked->has_frozen_key = frozen != NULL && !frozen->has_owner;
    if (frozen != NULL) {
        frozen->has_owner = true;
    }
    parked->key = blob_copy(&shard->blobs, key);
    enqueue(shard, parked);
    return parked;
}

struct parked *replica_park(struct shard *shard, struct view key, parked_handler *resume, uint64_t id) {
    return park(shard, key, &(struct parked){.resume = resume, .id = id});
}

static void receive_again(struct shard *shard, const struct parked *parked) {
    parked->receive(shard, &parked->source, blob_view(&parked->body));
}

static struct parked copy_message(struct shard *shard, message_handler *receive, const struct source *source,
                                  struct view body) {
    return (struct parked){
        .resume = receive_again, .receive = receive, .source = *source, .body = blob_copy(&shard->blobs, body)};
}

void replica_park_message(struct shard *shard, struct view key, message_handler *receive, const struct source *source,
                          struct view body) {
    const struct parked message = copy_message(shard, receive, source, body);
    (void)park(shard, key, &message);
}

void replica_park_delta(struct shard *shard, struct view key, message_handler *receive, const struct source *source,
                        struct view body) {
    struct parked delta = copy_message(shard, receive, source, body);
    delta.is_delta = true;
    (void)park(shard, key, &delta);
}

size_t replica_parked_delta_bytes(const struct shard *shard, struct view key) {
    const struct key_queue *queue = find_queue(shard, key);
    return queue != NULL ? queue->delta_bytes : 0;
}

bool replica_is_awaited(const struct shard *shard, struct view key) {
    return find_queue(shard, key) != NULL;
}

/* ---- waking ---- */

/* Ends the queue. Whatever has frozen the key comes first in the result. */
static void take_all(struct shard *shard, struct key_queue *queue, struct list *ret_all) {
    struct parking *parking = shard->parking;
    struct list others;
    list_init(ret_all);
    list_init(&others);
    LIST_DRAIN (struct parked, parked, link, &queue->parked) {
        parking->delta_bytes -= delta_bytes_of(parked);
        list_push_back(parked->has_frozen_key ? ret_all : &others, &parked->link);
    }
    list_append(ret_all, &others);
    map_remove(&parking->parked, &queue->node);
    pool_give(&parking->queue_pool, queue);
    ENSURE(parking->parked.size > 0 || parking->delta_bytes == 0);
}

bool replica_wake(struct shard *shard, struct view key) {
    struct key_queue *queue = find_queue(shard, key);
    if (queue == NULL) {
        return false;
    }
    const bool was_frozen = replica_is_frozen(shard, key);
    struct list all;
    take_all(shard, queue, &all);
    LIST_DRAIN (struct parked, parked, link, &all) {
        parked->has_frozen_key = parked->has_frozen_key && was_frozen;
        if (parked->has_frozen_key || (parked->is_delta && replica_is_frozen(shard, blob_view(&parked->key)))) {
            enqueue(shard, parked);
            continue;
        }
        parked->resume(shard, parked);
        blob_give(&shard->blobs, &parked->key);
        blob_give(&shard->blobs, &parked->body);
        pool_give(&shard->parking->pool, parked);
    }
    return replica_is_awaited(shard, key);
}
