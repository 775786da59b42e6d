#include "requests/reservations.h"

#include "shared/shard_state.h"

struct reservation {
    struct map_node node;
    struct blob key;
    struct blob name;
    struct instant until;
};

void reservations_init(struct shard *shard) {
    map_init(&shard->reservations->map, 16);
    pool_init(&shard->reservations->pool, sizeof(struct reservation), 32);
}

void reservations_release(struct shard *shard) {
    map_release(&shard->reservations->map);
    pool_release(&shard->reservations->pool);
}

static void end(struct shard *shard, struct reservation *reservation) {
    map_remove(&shard->reservations->map, &reservation->node);
    blob_give(&shard->blobs, &reservation->key);
    blob_give(&shard->blobs, &reservation->name);
    pool_give(&shard->reservations->pool, reservation);
}

void reservations_add(struct shard *shard, struct view key, struct view name) {
    struct reservation *reservation = pool_take(&shard->reservations->pool);
    reservation->key = blob_copy(&shard->blobs, key);
    reservation->name = blob_copy(&shard->blobs, name);
    reservation->until = instant_after_ms(shard_now(shard), RESERVATION_MS);
    map_insert(&shard->reservations->map, &reservation->node, hash64(key, 0));
}

void reservations_remove(struct shard *shard, struct view key, struct view name) {
    struct map_node *next;
    for (struct map_node *node = map_first(&shard->reservations->map, hash64(key, 0)); node != NULL; node = next) {
        struct reservation *reservation = CONTAINER_OF(node, struct reservation, node);
        next = map_next(node);
        if (view_equal(blob_view(&reservation->key), key) && view_equal(blob_view(&reservation->name), name)) {
            end(shard, reservation);
        }
    }
}

void reservations_beat(struct shard *shard) {
    const struct map *map = &shard->reservations->map;
    struct map_cursor cursor = {0};
    struct map_node *node;
    while (map->size > 0 && (node = map_each(map, &cursor)) != NULL) {
        struct reservation *reservation = CONTAINER_OF(node, struct reservation, node);
        if (reservation->until.ns <= shard_now(shard).ns) {
            end(shard, reservation);
        }
    }
}

size_t reservations_of(struct shard *shard, struct view key, const struct view **ret_names) {
    struct map *map = &shard->reservations->map;
    size_t count = 0;
    *ret_names = NULL;
    if (map->size == 0) {
        return 0;
    }
    struct view *names = ARENA_ARRAY(&shard->scratch, struct view, map->size);
    struct map_node *next;
    for (struct map_node *node = map_first(map, hash64(key, 0)); node != NULL; node = next) {
        struct reservation *reservation = CONTAINER_OF(node, struct reservation, node);
        next = map_next(node);
        if (reservation->until.ns <= shard_now(shard).ns) {
            end(shard, reservation);
        } else if (view_equal(blob_view(&reservation->key), key)) {
            names[count++] = blob_view(&reservation->name);
        }
    }
    *ret_names = names;
    return count;
}
