#include "requests/takes.h"

#include "requests/reservations.h"
#include "requests/router.h"
#include "shared/kept_operation.h"
#include "shared/shard_state.h"
#include "types/type_call.h"

struct take {
    struct map_node node;  /* while it is under way */
    struct list_node link; /* while it is in doubt */
    struct blob encoded;
    struct operation operation;
    struct view position;
    uint64_t token; /* the front's, which is told of the first try */
    struct instant until;
    bool is_under_way;
};

void takes_init(struct shard *shard) {
    map_init(&shard->takes->asked, 16);
    list_init(&shard->takes->doubted);
    pool_init(&shard->takes->pool, sizeof(struct take), 16);
}

void takes_release(struct shard *shard) {
    map_release(&shard->takes->asked);
    pool_release(&shard->takes->pool);
}

/* Nobody asks for it again; what is under way is still answered. */
static void end(struct shard *shard, struct take *take) {
    if (list_node_linked(&take->link)) {
        list_remove(&take->link);
    }
    if (!take->is_under_way) {
        blob_give(&shard->blobs, &take->encoded);
        pool_give(&shard->takes->pool, take);
    }
}

/* Of the item that the operation names. */
static struct view position_of(struct shard *shard, const struct operation *operation) {
    struct type_call call;
    bool is_command = type_arguments_decode(operation->value, operation->key, &shard->scratch, &call);
    ENSURE(is_command);
    return call.arguments[call.count - 1];
}

/* There is one at most; NULL: none. */
static struct take *find_doubted(struct shard *shard, struct view key, struct view position) {
    const struct list *doubted = &shard->takes->doubted;
    for (struct list_node *node = list_first(doubted); node != NULL; node = list_next(doubted, node)) {
        struct take *take = CONTAINER_OF(node, struct take, link);
        if (view_equal(take->position, position) && view_equal(take->operation.key, key)) {
            return take;
        }
    }
    return NULL;
}

static void send_off(struct shard *shard, struct take *take, struct origin *origin) {
    origin->is_take = true;
    origin->token = shard->next_request++;
    take->is_under_way = true;
    map_insert(&shard->takes->asked, &take->node, origin->token);
}

static struct take *take_new(struct shard *shard, const struct operation *operation) {
    struct take *take = pool_take(&shard->takes->pool);
    take->encoded = operation_keep(shard, operation, &take->operation);
    take->position = position_of(shard, &take->operation);
    take->until = instant_after_ms(shard_now(shard), RESERVATION_MS);
    return take;
}

void takes_watch(struct shard *shard, const struct operation *operation, struct origin *origin) {
    if (operation->kind != OPERATION_PUT || (operation->flags & OPERATION_ON_TYPE) == 0) {
        return;
    }
    struct view name = type_arguments_name(operation->value);
    if (view_equal(name, VIEW("gramme.take"))) {
        struct take *take = take_new(shard, operation);
        take->token = origin->token;
        send_off(shard, take, origin);
    } else if (view_equal(name, VIEW("gramme.leave"))) {
        struct take *doubted = find_doubted(shard, operation->key, position_of(shard, operation));
        if (doubted != NULL) {
            end(shard, doubted);
        }
    }
}

void takes_answered(struct shard *shard, const struct origin *origin, const struct result *result) {
    struct map_node *node = map_first(&shard->takes->asked, origin->token);
    ENSURE(node != NULL);
    struct take *take = CONTAINER_OF(node, struct take, node);
    struct take *doubted = find_doubted(shard, take->operation.key, take->position);
    const struct origin front = {.is_front = true, .token = take->token};
    map_remove(&shard->takes->asked, node);
    take->is_under_way = false;
    if (doubted != NULL && (result->outcome == OUTCOME_DONE || result->outcome == OUTCOME_UNCHANGED)) {
        end(shard, doubted);
    }
    if (doubted == NULL && origin->is_front && result->outcome == OUTCOME_INDOUBT) {
        list_push_back(&shard->takes->doubted, &take->link);
    } else if (doubted != take) {
        end(shard, take);
    }
    if (origin->is_front) {
        router_answer(shard, &front, result);
    }
}

/* An answer may come at once, and end any of them: so each is put back before it is asked. */
void takes_beat(struct shard *shard) {
    struct list *doubted = &shard->takes->doubted;
    size_t count = 0;
    struct list_node *node;
    for (node = list_first(doubted); node != NULL; node = list_next(doubted, node)) {
        count++;
    }
    for (; count > 0 && (node = list_take_first(doubted)) != NULL; count--) {
        struct take *take = CONTAINER_OF(node, struct take, link);
        list_push_back(doubted, node);
        if (shard_now(shard).ns >= take->until.ns) {
            end(shard, take);
        } else if (!take->is_under_way) {
            struct origin origin = {0};
            struct operation operation = take->operation;
            operation.key = arena_copy(&shard->scratch, operation.key);
            operation.value = arena_copy(&shard->scratch, operation.value);
            send_off(shard, take, &origin);
            router_route(shard, &operation, &origin, false);
        }
    }
}
