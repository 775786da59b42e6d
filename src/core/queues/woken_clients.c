#include "queues/woken_clients.h"

#include "shared/shard_state.h"
#include "types/type_call.h"

struct woken_key {
    struct map_node node;
    struct list clients;
    struct list requests;
};

struct woken_client {
    struct list_node link;
    struct woken_key *key;
    struct alarm alarm;
    int64_t waiter;
};

void woken_clients_init(struct woken_clients *woken, woken_clients_handler *on_served) {
    map_init(&woken->keys, 0);
    pool_init(&woken->key_pool, sizeof(struct woken_key), 32);
    pool_init(&woken->client_pool, sizeof(struct woken_client), 32);
    woken->on_served = on_served;
}

void woken_clients_release(struct woken_clients *woken) {
    map_release(&woken->keys);
    pool_release(&woken->key_pool);
    pool_release(&woken->client_pool);
}

static struct woken_key *find_key(const struct shard *shard, struct view name) {
    const struct map *keys = &shard->woken_clients->keys;
    struct map_node *node = keys->size > 0 ? map_first(keys, hash64(name, 0)) : NULL;
    return node != NULL ? CONTAINER_OF(node, struct woken_key, node) : NULL;
}

static void remove_client(struct shard *shard, struct woken_client *client) {
    struct woken_clients *woken = shard->woken_clients;
    struct woken_key *key = client->key;
    list_remove(&client->link);
    timers_cancel(&shard->timers, &client->alarm.timer);
    pool_give(&woken->client_pool, client);
    if (list_empty(&key->clients)) {
        struct list requests;
        list_init(&requests);
        list_append(&requests, &key->requests);
        map_remove(&woken->keys, &key->node);
        pool_give(&woken->key_pool, key);
        woken->on_served(shard, &requests);
    }
}

static void on_alarm(struct shard *shard, struct alarm *alarm) {
    remove_client(shard, CONTAINER_OF(alarm, struct woken_client, alarm));
}

void woken_clients_add(struct shard *shard, struct view name, int64_t waiter) {
    struct woken_clients *woken = shard->woken_clients;
    struct woken_key *key = find_key(shard, name);
    if (key == NULL) {
        key = pool_take(&woken->key_pool);
        list_init(&key->clients);
        list_init(&key->requests);
        map_insert(&woken->keys, &key->node, hash64(name, 0));
    }
    struct woken_client *client = pool_take(&woken->client_pool);
    *client = (struct woken_client){.key = key, .alarm.ring = on_alarm, .waiter = waiter};
    list_push_back(&key->clients, &client->link);
    const uint32_t part_ms = shard->options.deadline_ms / 4;
    timers_schedule(&shard->timers, &client->alarm.timer,
                    instant_after_ms(shard_now(shard), part_ms < WOKEN_MS_MAX ? part_ms : WOKEN_MS_MAX));
}

void woken_clients_remove(struct shard *shard, struct view name, int64_t waiter) {
    const struct woken_key *key = find_key(shard, name);
    for (struct list_node *node = key != NULL ? list_first(&key->clients) : NULL; node != NULL;
         node = list_next(&key->clients, node)) {
        struct woken_client *client = CONTAINER_OF(node, struct woken_client, link);
        if (client->waiter == waiter) {
            remove_client(shard, client);
            return;
        }
    }
}

/* The steps of woken clients have FOR_MOVE. Plain SETs and delegated operations must keep their order. */
static bool may_wait(const struct operation *operation) {
    return operation_reads_first(operation) && (operation->flags & (OPERATION_FOR_MOVE | OPERATION_DELEGATED)) == 0;
}

bool operation_may_overtake_woken(const struct operation *operation) {
    const struct type_command *command =
        operation->kind == OPERATION_UPDATE ? type_command_find(type_arguments_name(operation->value)) : NULL;
    return may_wait(operation) && (command == NULL || command->use == TYPE_WRITES);
}

struct list *woken_clients_queue(const struct shard *shard, const struct operation *operation) {
    struct woken_key *key = find_key(shard, operation->key);
    const bool waits =
        key != NULL && (list_empty(&key->requests) ? operation_may_overtake_woken(operation) : may_wait(operation));
    return waits ? &key->requests : NULL;
}
