#include "queues/woken_clients.h"

#include "queues/waits.h"
#include "shared/shard_state.h"
#include "types/type_call.h"
#include "wire/frame.h"
#include "wire/operation.h"

struct woken_key {
    struct map_node node;
    struct blob name;
    struct list clients;
    struct list requests;
    uint32_t silent;
};

struct woken_client {
    struct list_node link;
    struct woken_key *key;
    struct alarm alarm;
    int64_t waiter;
};

void woken_clients_init(struct woken_clients *woken) {
    map_init(&woken->keys, 0);
    pool_init(&woken->key_pool, sizeof(struct woken_key), 32);
    pool_init(&woken->client_pool, sizeof(struct woken_client), 32);
}

void woken_clients_release(struct woken_clients *woken) {
    map_release(&woken->keys);
    pool_release(&woken->key_pool);
    pool_release(&woken->client_pool);
}

bool woken_clients_are_alone(const struct shard *shard) {
    return shard->options.ordering == ORDERING_STRICT;
}

static struct woken_key *find_key(const struct shard *shard, struct view name) {
    const struct map *keys = &shard->woken_clients->keys;
    struct map_node *node = keys->size > 0 ? map_first(keys, hash64(name, 0)) : NULL;
    while (node != NULL && !view_equal(blob_view(&CONTAINER_OF(node, struct woken_key, node)->name), name)) {
        node = map_next(node);
    }
    return node != NULL ? CONTAINER_OF(node, struct woken_key, node) : NULL;
}

/* `key` may be NULL. */
static struct woken_client *find_client(const struct woken_key *key, int64_t waiter) {
    struct list_node *node = key != NULL ? list_first(&key->clients) : NULL;
    while (node != NULL && CONTAINER_OF(node, struct woken_client, link)->waiter != waiter) {
        node = list_next(&key->clients, node);
    }
    return node != NULL ? CONTAINER_OF(node, struct woken_client, link) : NULL;
}

static void on_alarm(struct shard *shard, struct alarm *alarm) {
    struct woken_clients *woken = shard->woken_clients;
    struct woken_client *client = CONTAINER_OF(alarm, struct woken_client, alarm);
    struct woken_key *key = client->key;
    key->silent += client->waiter != WAITER_DONE ? 1 : 0;
    list_remove(&client->link);
    pool_give(&woken->client_pool, client);
    if (list_empty(&key->clients)) {
        const struct view name = arena_copy(&shard->scratch, blob_view(&key->name));
        const uint32_t silent = key->silent;
        struct list requests;
        list_init(&requests);
        list_append(&requests, &key->requests);
        map_remove(&woken->keys, &key->node);
        blob_give(&shard->blobs, &key->name);
        pool_give(&woken->key_pool, key);
        waits_wake(shard, name, silent); /* a silent client may have left its item in the list */
        waiters_wake(shard, &requests, true);
    }
}

void woken_clients_add(struct shard *shard, struct view name, int64_t waiter) {
    struct woken_clients *woken = shard->woken_clients;
    struct woken_key *key = find_key(shard, name);
    if (key == NULL) {
        key = pool_take(&woken->key_pool);
        *key = (struct woken_key){.name = blob_copy(&shard->blobs, name)};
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

static void finish(struct shard *shard, struct woken_client *client) {
    client->waiter = WAITER_DONE;
    timers_schedule(&shard->timers, &client->alarm.timer, shard_now(shard));
}

void woken_clients_remove(struct shard *shard, struct view name, int64_t waiter) {
    struct woken_client *client = find_client(find_key(shard, name), waiter);
    if (client != NULL) {
        finish(shard, client);
    }
}

bool woken_clients_take_report(struct shard *shard, const struct operation *operation) {
    const bool is_report = operation->kind == OPERATION_WAIT_FOR_ITEM && operation->value.size == 0;
    if (is_report) {
        woken_clients_remove(shard, operation->key, operation->wait_for_item.waiter);
    }
    return is_report;
}

static void hand_over_key(struct shard *shard, struct woken_key *key, struct buffer *messages) {
    const size_t frame = frame_begin(messages, MESSAGE_WAITS);
    write_sized(messages, blob_view(&key->name));
    LIST_FOR_EACH (struct woken_client, client, link, &key->clients) {
        if (client->waiter != WAITER_DONE) {
            handed_wait_write(messages, &(struct handed_wait){.waiter = client->waiter, .state = HANDED_WOKEN});
            finish(shard, client);
        }
    }
    (void)frame_end(messages, frame);
    held_replies_forget_movers(shard, blob_view(&key->name));
}

void woken_clients_hand_over(struct shard *shard, struct partition partition, struct buffer *messages) {
    struct map_cursor cursor = {0};
    for (struct map_node *node; (node = map_each(&shard->woken_clients->keys, &cursor)) != NULL;) {
        struct woken_key *key = CONTAINER_OF(node, struct woken_key, node);
        if (ring_partition_of_key(shard->ring, blob_view(&key->name)).value == partition.value) {
            hand_over_key(shard, key, messages);
        }
    }
}

bool woken_clients_include(const struct shard *shard, struct view name, int64_t waiter) {
    return find_client(find_key(shard, name), waiter) != NULL;
}

bool woken_clients_exist(const struct shard *shard, struct view name) {
    return find_key(shard, name) != NULL;
}

/* The steps of woken clients have FOR_MOVE. */
static bool may_wait(const struct shard *shard, const struct operation *operation) {
    if ((operation->flags & OPERATION_FOR_MOVE) != 0) {
        return false;
    }
    if (!woken_clients_are_alone(shard) || !operation_is_read(operation)) {
        return operation_reads_first(operation);
    }
    return operation->kind != OPERATION_WAIT_FOR_ITEM ||
           !woken_clients_include(shard, operation->key, operation->wait_for_item.waiter);
}

bool woken_clients_precede(const struct shard *shard, const struct operation *operation) {
    const struct type_command *command =
        operation->kind == OPERATION_UPDATE ? type_command_find(type_arguments_name(operation->value)) : NULL;
    return may_wait(shard, operation) &&
           (command == NULL || command->use == TYPE_WRITES || woken_clients_are_alone(shard));
}

struct list *woken_clients_queue(const struct shard *shard, const struct operation *operation) {
    struct woken_key *key = find_key(shard, operation->key);
    const bool waits = key != NULL && (list_empty(&key->requests) ? woken_clients_precede(shard, operation)
                                                                  : may_wait(shard, operation));
    return waits ? &key->requests : NULL;
}
