#include "routing/delegation.h"

#include "coordinator/coordinator.h"
#include "coordinator/key_lock.h"
#include "coordinator/lifecycle.h"
#include "handover/handover.h"
#include "routing/router.h"
#include "links/lane.h"
#include "queues/item_leases.h"
#include "queues/waits.h"
#include "replica/collections/catch_ups.h"
#include "wire/group_message.h"

enum { SESSION_ID_BITS = 44 };

enum delegation_state { DELEGATION_LAGGING, DELEGATION_RETURNING };

struct delegation {
    struct map_node node; /* by partition */
    struct list_node link;
    enum delegation_state state;
    struct partition partition;
    struct blob key;
    struct member_index delegate;
    bool needs_barrier; /* something other than a plain read was forwarded */
    bool has_lock;      /* a transaction's lock was forwarded */
    struct instant next_barrier;
};

static void on_answer(struct shard *shard, uint64_t token, const struct result *result);

static const struct requester requester = {.answer = on_answer, .traits = REQUESTER_IS_BARRIER};

/* ---- the table ---- */

void delegation_init(struct shard *shard) {
    map_init(&shard->coordinator->delegations, 0);
    list_init(&shard->coordinator->delegated);
    pool_init(&shard->coordinator->delegation_pool, sizeof(struct delegation), 16);
}

void delegation_release(struct shard *shard) {
    map_release(&shard->coordinator->delegations);
    pool_release(&shard->coordinator->delegation_pool);
}

static struct delegation *find(const struct shard *shard, struct partition partition, struct view key) {
    MAP_FOR_EACH_MATCH (struct delegation, delegation, node, &shard->coordinator->delegations, partition.value) {
        if (view_equal(blob_view(&delegation->key), key)) {
            return delegation;
        }
    }
    return NULL;
}

bool delegation_may_hold_lock(const struct shard *shard, struct partition partition, struct view key) {
    const struct delegation *delegation = shard->coordinator->delegations.size > 0 ? find(shard, partition, key) : NULL;
    return delegation != NULL && delegation->has_lock;
}

static const struct delegation *find_lagging(const struct shard *shard, struct partition partition) {
    MAP_FOR_EACH_MATCH (const struct delegation, delegation, node, &shard->coordinator->delegations, partition.value) {
        if (delegation->state == DELEGATION_LAGGING) {
            return delegation;
        }
    }
    return NULL;
}

/* Returns NULL if this node has leased items of the key, because the delegate would give them out again. */
static struct delegation *add(struct shard *shard, const struct request *request, struct member_index delegate) {
    struct coordinator *coordinator = shard->coordinator;
    const struct view *leased;
    if (item_leases_of(shard, request->operation.key, &leased) > 0) {
        return NULL;
    }
    struct delegation *delegation = pool_take(&coordinator->delegation_pool);
    *delegation = (struct delegation){
        .state = DELEGATION_RETURNING,
        .partition = request->partition,
        .key = blob_copy(&shard->blobs, request->operation.key),
        .delegate = delegate,
    };
    map_insert(&coordinator->delegations, &delegation->node, request->partition.value);
    list_push_back(&coordinator->delegated, &delegation->link);
    return delegation;
}

static void drop(struct shard *shard, struct delegation *delegation) {
    map_remove(&shard->coordinator->delegations, &delegation->node);
    list_remove(&delegation->link);
    blob_give(&shard->blobs, &delegation->key);
    pool_give(&shard->coordinator->delegation_pool, delegation);
}

static bool is_usable(const struct shard *shard, const struct delegation *delegation) {
    return ring_is_owner(shard->ring, delegation->partition, delegation->delegate) &&
           peer_is_reachable(shard, delegation->delegate, delegation->partition);
}

/* ---- forwarding ---- */

static bool may_forward(const struct request *request) {
    return !request_has(request, OPERATION_DELEGATED) && request->operation.kind != OPERATION_RESTORE &&
           request->write.round == 0 && list_empty(&request->write.followers);
}

/* Returns false if the delegation has ended instead. */
static bool forward(struct shard *shard, struct delegation *delegation, struct request *request) {
    if (!is_usable(shard, delegation)) {
        drop(shard, delegation);
        return false;
    }
    /* Upkeep is this replica's own work. It would keep the lock while it waits, and the catch-up queues it again. */
    if (request->operation.kind == OPERATION_UPKEEP) {
        request_leave(shard, request);
        return true;
    }
    struct operation operation = request_remaining_operation(shard, request);
    operation.flags |= OPERATION_DELEGATED;
    /* A session's id names a blocked client only within its node, but the delegate sees them all come from this one. */
    const struct lane *lane = request->origin.source.lane;
    if (operation_is(&request->operation, TRAIT_SLEEPS) && lane != NULL) {
        operation.wait_for_item.waiter ^= (int64_t)(lane->peer->member.value + 1) << SESSION_ID_BITS;
    }
    delegation->needs_barrier |= !operation_is_read(&operation) || operation_is(&request->operation, TRAIT_SLEEPS);
    delegation->has_lock |= operation.kind == OPERATION_LOCK;
    router_forward_to(shard, &operation, &request->origin, request->partition, delegation->delegate);
    request_leave(shard, request);
    return true;
}

bool delegation_begin(struct shard *shard, struct request *request, struct member_index ahead) {
    if (!may_forward(request)) {
        return false;
    }
    struct view key = arena_copy(&shard->scratch, request->operation.key);
    struct delegation *delegation = find(shard, request->partition, key);
    if (delegation == NULL) {
        const struct delegation *neighbour = find_lagging(shard, request->partition);
        delegation = add(shard, request, neighbour != NULL ? neighbour->delegate : ahead);
    }
    if (delegation == NULL) {
        return false;
    }
    delegation->state = DELEGATION_LAGGING;
    if (!forward(shard, delegation, request)) {
        return false;
    }
    waits_wake(shard, key, UINT32_MAX); /* clients that are blocked here would not hear of a push at the delegate */
    return true;
}

/* ---- taking a key back ---- */

/* As the oldest of all transactions, it makes the others release their locks instead of waiting behind it. */
static struct operation barrier_of(struct view key, uint32_t deadline_ms) {
    return (struct operation){
        .kind = OPERATION_LOCK,
        .flags = OPERATION_DELEGATED,
        .key = key,
        .deadline_ms = deadline_ms,
        .lock = {.age = INT64_MIN, .may_wait = true},
    };
}

/* The delegate gets more time than the barrier has here, so an answer that still finds the barrier is no timeout. */
static void start_barrier(struct shard *shard, const struct delegation *delegation, struct request *barrier) {
    if (delegation == NULL || !is_usable(shard, delegation)) {
        request_leave(shard, barrier);
        return;
    }
    if (!barrier->holds_key) {
        key_lock_acquire(shard, barrier);
    }
    barrier->state = REQUEST_BARRIER;
    const struct operation operation = barrier_of(barrier->operation.key, 2 * barrier->operation.deadline_ms);
    router_forward_to(shard, &operation,
                      &(struct origin){.kind = ORIGIN_MODULE, .requester = &requester, .token = barrier->id},
                      barrier->partition, delegation->delegate);
}

bool delegation_intercepts(struct shard *shard, struct request *request) {
    bool is_barrier = origin_has(&request->origin, REQUESTER_IS_BARRIER);
    if (shard->coordinator->delegations.size == 0 && !is_barrier) {
        return false;
    }
    struct delegation *delegation = find(shard, request->partition, request->operation.key);
    if (is_barrier) {
        start_barrier(shard, delegation, request);
        return true;
    }
    if (!may_forward(request)) {
        return false;
    }
    if (delegation == NULL && request->operation.kind == OPERATION_LOCK) {
        const struct delegation *neighbour = find_lagging(shard, request->partition);
        delegation = neighbour != NULL ? add(shard, request, neighbour->delegate) : NULL;
    }
    return delegation != NULL && forward(shard, delegation, request);
}

static void take_over_leases(struct shard *shard, struct view key, const struct result *result) {
    struct held_message held;
    if (result->outcome == OUTCOME_DONE && held_message_decode(result->object, &shard->scratch, &held)) {
        for (size_t i = 0; i < held.reserved_count; i++) {
            item_leases_grant(shard, key, held.reserved[i]);
        }
    }
}

/* NOREPLICAS and REFUSED mean that the delegate can no longer coordinate, which ends the delegation like its failure.
 * After any other error a later barrier tries again. */
static void on_answer(struct shard *shard, uint64_t token, const struct result *result) {
    struct request *barrier = request_find(shard, token);
    if (barrier == NULL) {
        return;
    }
    struct delegation *delegation = find(shard, barrier->partition, barrier->operation.key);
    bool ends =
        result->outcome == OUTCOME_DONE || result->outcome == OUTCOME_NOREPLICAS || result->outcome == OUTCOME_REFUSED;
    if (delegation != NULL && ends) {
        take_over_leases(shard, barrier->operation.key, result);
        drop(shard, delegation);
    }
    request_leave(shard, barrier);
}

static void check(struct shard *shard, struct delegation *delegation) {
    struct view key = arena_copy(&shard->scratch, blob_view(&delegation->key));
    if (delegation->state == DELEGATION_LAGGING && catch_ups_are_slow(shard, key) && is_usable(shard, delegation) &&
        !handover_is_final(shard, delegation->partition)) {
        return;
    }
    delegation->state = DELEGATION_RETURNING;
    if (!delegation->needs_barrier || !is_usable(shard, delegation)) {
        drop(shard, delegation);
    } else if (shard_now(shard).ns >= delegation->next_barrier.ns) {
        const struct operation barrier = barrier_of(key, shard->options.deadline_ms);
        delegation->next_barrier = instant_after_ms(shard_now(shard), barrier.deadline_ms);
        coordinator_begin(shard, &barrier, &(struct origin){.kind = ORIGIN_MODULE, .requester = &requester},
                          delegation->partition);
    }
}

void delegation_survey(struct shard *shard) {
    LIST_FOR_EACH (const struct delegation, delegation, link, &shard->coordinator->delegated) {
        if (delegation->needs_barrier) {
            handover_note_busy(shard, delegation->partition, blob_view(&delegation->key));
        }
    }
}

/* A barrier can end at once and start other requests, which may add or drop delegations. */
void delegation_tick(struct shard *shard) {
    struct list unchecked;
    struct list_node *node;
    list_init(&unchecked);
    list_append(&unchecked, &shard->coordinator->delegated);
    while ((node = list_take_first(&unchecked)) != NULL) {
        list_push_back(&shard->coordinator->delegated, node);
        check(shard, CONTAINER_OF(node, struct delegation, link));
    }
}
