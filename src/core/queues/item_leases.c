#include "queues/item_leases.h"

#include "queues/woken_clients.h"
#include "shared/kept_operation.h"
#include "shared/shard_state.h"
#include "types/type_call.h"

struct lease {
    struct map_node node;
    struct blob key;
    struct blob item;
    struct instant until;
};

enum removal_state {
    REMOVAL_FIRST_TRY, /* sent, and the client waits for the answer */
    REMOVAL_IN_DOUBT,  /* to be repeated at the next tick */
    REMOVAL_REPEATED,  /* sent again */
    REMOVAL_CANCELLED, /* sent again, but no longer needed; it is freed when the answer comes */
};

struct removal {
    struct map_node node;  /* in `removals`, except while it is IN_DOUBT */
    struct list_node link; /* in `in_doubt`, while it is IN_DOUBT or REPEATED */
    enum removal_state state;
    struct blob encoded;
    struct operation operation; /* points into `encoded` */
    struct view item;
    struct origin client;
    struct instant until;
};

static void on_answer(struct shard *shard, uint64_t token, const struct result *result);

static const struct requester requester = {.answer = on_answer};

void item_leases_init(struct shard *shard) {
    struct item_leases *leases = shard->item_leases;
    map_init(&leases->granted, 16);
    map_init(&leases->removals, 16);
    list_init(&leases->in_doubt);
    pool_init(&leases->lease_pool, sizeof(struct lease), 32);
    pool_init(&leases->removal_pool, sizeof(struct removal), 16);
}

void item_leases_release(struct shard *shard) {
    struct item_leases *leases = shard->item_leases;
    map_release(&leases->granted);
    map_release(&leases->removals);
    pool_release(&leases->lease_pool);
    pool_release(&leases->removal_pool);
}

/* ---- at the list's coordinator ---- */

static void free_lease(struct shard *shard, struct lease *lease) {
    map_remove(&shard->item_leases->granted, &lease->node);
    blob_give(&shard->blobs, &lease->key);
    blob_give(&shard->blobs, &lease->item);
    pool_give(&shard->item_leases->lease_pool, lease);
}

static void grant_for(struct shard *shard, struct view key, struct view item, uint32_t ms) {
    struct lease *lease = pool_take(&shard->item_leases->lease_pool);
    lease->key = blob_copy(&shard->blobs, key);
    lease->item = blob_copy(&shard->blobs, item);
    lease->until = instant_after_ms(shard_now(shard), ms);
    map_insert(&shard->item_leases->granted, &lease->node, hash64(key, 0));
    if (woken_clients_are_alone(shard)) {
        woken_clients_add(shard, key, WAITER_OF_LEASE);
    }
}

void item_leases_grant(struct shard *shard, struct view key, struct view item) {
    grant_for(shard, key, item, ITEM_LEASE_MS);
}

void item_leases_take_over(struct shard *shard, const struct message_item_lease *lease) {
    grant_for(shard, lease->key, lease->item, lease->left_ms < ITEM_LEASE_MS ? lease->left_ms : ITEM_LEASE_MS);
}

void item_leases_pass_on(struct shard *shard, item_leases_pass *pass) {
    struct map_cursor cursor = {0};
    for (struct map_node *node; (node = map_each(&shard->item_leases->granted, &cursor)) != NULL;) {
        struct lease *lease = CONTAINER_OF(node, struct lease, node);
        if (lease->until.ns <= shard_now(shard).ns) {
            continue;
        }
        const struct message_item_lease message = {blob_view(&lease->key), blob_view(&lease->item),
                                                   (uint32_t)((lease->until.ns - shard_now(shard).ns) / NS_PER_MS)};
        if (pass(shard, &message)) {
            woken_clients_remove(shard, message.key, WAITER_OF_LEASE);
            free_lease(shard, lease);
        }
    }
}

void item_leases_end(struct shard *shard, struct view key, struct view item) {
    struct map_node *next;
    for (struct map_node *node = map_first(&shard->item_leases->granted, hash64(key, 0)); node != NULL; node = next) {
        struct lease *lease = CONTAINER_OF(node, struct lease, node);
        next = map_next(node);
        if (view_equal(blob_view(&lease->key), key) && view_equal(blob_view(&lease->item), item)) {
            woken_clients_remove(shard, key, WAITER_OF_LEASE);
            free_lease(shard, lease);
        }
    }
}

bool item_leases_exist(const struct shard *shard, struct view key) {
    const struct map *granted = &shard->item_leases->granted;
    if (granted->size == 0) {
        return false;
    }
    MAP_FOR_EACH_MATCH (const struct lease, lease, node, granted, hash64(key, 0)) {
        if (lease->until.ns > shard_now(shard).ns && view_equal(blob_view(&lease->key), key)) {
            return true;
        }
    }
    return false;
}

size_t item_leases_of(struct shard *shard, struct view key, const struct view **ret_items) {
    struct map *granted = &shard->item_leases->granted;
    size_t count = 0;
    *ret_items = NULL;
    if (granted->size == 0) {
        return 0;
    }
    struct view *items = ARENA_ARRAY(&shard->scratch, struct view, granted->size);
    struct map_node *next;
    for (struct map_node *node = map_first(granted, hash64(key, 0)); node != NULL; node = next) {
        struct lease *lease = CONTAINER_OF(node, struct lease, node);
        next = map_next(node);
        if (lease->until.ns <= shard_now(shard).ns) {
            free_lease(shard, lease);
        } else if (view_equal(blob_view(&lease->key), key)) {
            items[count++] = blob_view(&lease->item);
        }
    }
    *ret_items = items;
    return count;
}

static void free_expired_leases(struct shard *shard) {
    const struct map *granted = &shard->item_leases->granted;
    struct map_cursor cursor = {0};
    struct map_node *node;
    while (granted->size > 0 && (node = map_each(granted, &cursor)) != NULL) {
        struct lease *lease = CONTAINER_OF(node, struct lease, node);
        if (lease->until.ns <= shard_now(shard).ns) {
            free_lease(shard, lease);
        }
    }
}

/* ---- at the client's node ---- */

static void free_removal(struct shard *shard, struct removal *removal) {
    blob_give(&shard->blobs, &removal->encoded);
    pool_give(&shard->item_leases->removal_pool, removal);
}

static void stop_repeating(struct shard *shard, struct removal *removal) {
    list_remove(&removal->link);
    if (removal->state == REMOVAL_REPEATED) {
        removal->state = REMOVAL_CANCELLED;
    } else {
        free_removal(shard, removal);
    }
}

/* The item is the last argument of gramme.take and gramme.leave. */
static struct view item_of(struct shard *shard, const struct operation *operation) {
    struct type_call call;
    bool is_command = type_arguments_decode(operation->value, operation->key, &shard->scratch, &call);
    ENSURE(is_command);
    return call.arguments[call.count - 1];
}

/* An item has at most one removal in doubt. Returns NULL if it has none. */
static struct removal *find_in_doubt(const struct shard *shard, struct view key, struct view item) {
    const struct list *in_doubt = &shard->item_leases->in_doubt;
    LIST_FOR_EACH (struct removal, removal, link, in_doubt) {
        if (view_equal(removal->item, item) && view_equal(removal->operation.key, key)) {
            return removal;
        }
    }
    return NULL;
}

/* Returns the origin to send the removal with. */
static struct origin await_answer(struct shard *shard, struct removal *removal, enum removal_state state) {
    struct origin origin = origin_of(&requester, shard->next_request++);
    removal->state = state;
    map_insert(&shard->item_leases->removals, &removal->node, origin.token);
    return origin;
}

void item_leases_watch(struct shard *shard, const struct operation *operation, struct origin *origin) {
    if (operation->kind != OPERATION_UPDATE) {
        return;
    }
    struct view command = type_arguments_name(operation->value);
    if (view_equal(command, VIEW("gramme.take"))) {
        struct removal *removal = pool_take(&shard->item_leases->removal_pool);
        removal->encoded = operation_keep(shard, operation, &removal->operation);
        removal->item = item_of(shard, &removal->operation);
        removal->client = *origin;
        removal->until = instant_after_ms(shard_now(shard), ITEM_LEASE_MS);
        *origin = await_answer(shard, removal, REMOVAL_FIRST_TRY);
    } else if (view_equal(command, VIEW("gramme.leave"))) {
        struct removal *in_doubt = find_in_doubt(shard, operation->key, item_of(shard, operation));
        if (in_doubt != NULL) {
            stop_repeating(shard, in_doubt);
        }
    }
}

static void on_answer(struct shard *shard, uint64_t token, const struct result *result) {
    struct map_node *node = map_first(&shard->item_leases->removals, token);
    ENSURE(node != NULL);
    struct removal *removal = CONTAINER_OF(node, struct removal, node);
    struct removal *in_doubt = find_in_doubt(shard, removal->operation.key, removal->item);
    const struct origin client = removal->client;
    bool is_first_try = removal->state == REMOVAL_FIRST_TRY;
    map_remove(&shard->item_leases->removals, node);
    if (in_doubt == removal) {
        removal->state = REMOVAL_IN_DOUBT;
    } else if (in_doubt == NULL && is_first_try && result->outcome == OUTCOME_INDOUBT) {
        removal->state = REMOVAL_IN_DOUBT;
        list_push_back(&shard->item_leases->in_doubt, &removal->link);
    } else {
        free_removal(shard, removal);
    }
    if (in_doubt != NULL && (result->outcome == OUTCOME_DONE || result->outcome == OUTCOME_UNCHANGED)) {
        stop_repeating(shard, in_doubt);
    }
    if (is_first_try) {
        origin_answer(shard, &client, result);
    }
}

/* An answer may come within the call and end any of the removals, so each goes back into the list before it is sent. */
static void repeat_removals(struct shard *shard, item_leases_send *send) {
    struct list *in_doubt = &shard->item_leases->in_doubt;
    size_t count = 0;
    struct list_node *node;
    for (node = list_first(in_doubt); node != NULL; node = list_next(in_doubt, node)) {
        count++;
    }
    for (; count > 0 && (node = list_take_first(in_doubt)) != NULL; count--) {
        struct removal *removal = CONTAINER_OF(node, struct removal, link);
        list_push_back(in_doubt, node);
        if (shard_now(shard).ns >= removal->until.ns) {
            stop_repeating(shard, removal);
        } else if (removal->state == REMOVAL_IN_DOUBT) {
            struct operation operation = removal->operation;
            operation.key = arena_copy(&shard->scratch, operation.key);
            operation.value = arena_copy(&shard->scratch, operation.value);
            const struct origin origin = await_answer(shard, removal, REMOVAL_REPEATED);
            send(shard, &operation, &origin);
        }
    }
}

void item_leases_tick(struct shard *shard, item_leases_send *send) {
    repeat_removals(shard, send);
    free_expired_leases(shard);
}
