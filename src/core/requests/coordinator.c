#include "requests/coordinator.h"

#include "base/mutant.h"
#include "links/progress.h"
#include "replica/complete_pages.h"
#include "replica/label.h"
#include "requests/waits.h"
#include "requests/reservations.h"
#include "shared/shard_state.h"

/* A key held by a request that reads before it writes; the others queue here in order. */
struct key_hold {
    struct map_node node;
    struct blob key;
    uint64_t holder;     /* 0: nobody, while it is passed on */
    bool is_passed_on;   /* hold_end() is starting those that wait */
    struct list waiting; /* struct request */
};

void coordinator_init(struct shard *shard) {
    struct coordinator *coordinator = shard->coordinator;
    map_init(&coordinator->requests, 1024);
    map_init(&coordinator->holds, 64);
    map_init(&coordinator->spent, 16);
    list_init(&coordinator->active);
    list_init(&coordinator->locked);
    list_init(&coordinator->deferred);
    coordinator->next_step.kind = ALARM_DEFERRED_REQUESTS;
    list_init(&coordinator->unstamped);
    list_init(&coordinator->large);
    pool_init(&coordinator->request_pool, sizeof(struct request), 64);
    pool_init(&coordinator->hold_pool, sizeof(struct key_hold), 32);
    pool_init(&coordinator->spent_pool, sizeof(struct spent_actor), 32);
    coordinator->hedge_credit = HEDGE_EVERY * HEDGE_SAVED_MOST;
}

void coordinator_release(struct shard *shard) {
    struct coordinator *coordinator = shard->coordinator;
    struct list_node *node;
    while ((node = list_take_first(&coordinator->active)) != NULL ||
           (node = list_take_first(&coordinator->locked)) != NULL) {
        ring_free(CONTAINER_OF(node, struct request, active)->ring);
    }
    map_release(&coordinator->requests);
    map_release(&coordinator->holds);
    map_release(&coordinator->spent);
    pool_release(&coordinator->spent_pool);
    pool_release(&coordinator->request_pool);
    pool_release(&coordinator->hold_pool);
}

struct request *request_find(const struct shard *shard, uint64_t id) {
    struct map_node *node = map_first(&shard->coordinator->requests, id);
    return node == NULL ? NULL : CONTAINER_OF(node, struct request, node);
}

struct request *request_find_wire(const struct shard *shard, uint64_t wire_id) {
    struct request *request = request_find(shard, wire_id >> WIRE_ID_SHIFT);
    return request != NULL && request_wire_id(request) == wire_id ? request : NULL;
}

struct request_owner *request_owner_of(struct request *request, struct member_index member) {
    for (uint32_t place = 0; place < request->place_count; place++) {
        if (member_index_equal(request->owners[place].member, member)) {
            return &request->owners[place];
        }
    }
    return NULL;
}

uint32_t request_count_owners(const struct request *request, enum owner_state state) {
    uint32_t count = 0;
    for (uint32_t place = 0; place < request->owner_count; place++) {
        count += request->owners[place].state == state ? 1 : 0;
    }
    return count;
}

static uint32_t count_late(const struct request *request, uint32_t places) {
    uint32_t count = 0;
    for (uint32_t place = 0; place < places; place++) {
        count += request->owners[place].state == OWNER_ASKED && request->owners[place].is_late ? 1 : 0;
    }
    return count;
}

uint32_t request_count_late_places(const struct request *request) {
    return count_late(request, request->place_count);
}

uint32_t request_count_late_owners(const struct request *request) {
    return count_late(request, request->owner_count);
}

bool request_lost_ground(const struct shard *shard, const struct request *request) {
    return request->losses != shard->replica->losses[request->partition.value];
}

/* ---- places ---- */

static bool placement_may_be_sloppy(const struct request *request, uint32_t placement) {
    const struct request_placement *at = &request->placements[placement];
    return request->operation.kind == OPERATION_READ ? request->primary_read_quorum < request->read_quorum
                                                     : at->primary_write_quorum < at->write_quorum;
}

static bool request_may_be_sloppy(const struct request *request) {
    return placement_may_be_sloppy(request, PLACEMENT_READ) || placement_may_be_sloppy(request, PLACEMENT_OTHER);
}

static struct request_owner *add_place(struct request *request, struct member_index member, uint8_t stands_for,
                                       uint8_t placements) {
    struct request_owner *owner = &request->owners[request->place_count++];
    *owner = (struct request_owner){.member = member, .stands_for = stands_for, .placements = placements};
    return owner;
}

struct request_owner *request_engage_fallback(struct shard *shard, struct request *request, uint8_t place) {
    request->owners[place].is_replaced = true;
    if (!request_may_be_sloppy(request)) {
        return NULL;
    }
    const struct member_index *list = ring_preference(request->ring, request->partition);
    size_t members = ring_preference_length(request->ring);
    for (size_t index = ring_replica_count(request->ring); index < members && request->place_count < PLACES_MOST;
         index++) {
        bool is_free = request_owner_of(request, list[index]) == NULL;
        if (is_free && peer_is_reachable(shard, list[index], request->partition)) {
            uint8_t owner = request->owners[place].stands_for;
            return add_place(request, list[index], owner, request->owners[owner].placements);
        }
    }
    return NULL;
}

static const struct member_index *placement_owners(const struct request *request, uint32_t placement,
                                                   uint32_t *ret_count) {
    if (placement == PLACEMENT_OTHER) {
        return ring_other_owners(request->ring, request->partition, ret_count);
    }
    *ret_count = ring_replica_count(request->ring);
    return ring_preference(request->ring, request->partition);
}

static uint32_t fallbacks_in_reach(struct shard *shard, const struct request *request) {
    const struct member_index *list = ring_preference(request->ring, request->partition);
    size_t members = ring_preference_length(request->ring);
    uint32_t count = 0;
    for (size_t index = ring_replica_count(request->ring); index < members; index++) {
        bool is_holder = ring_is_holder(request->ring, request->partition, list[index]);
        count += !is_holder && peer_is_reachable(shard, list[index], request->partition) ? 1 : 0;
    }
    return count;
}

bool request_has_candidates(struct shard *shard, const struct request *request) {
    bool has_all = true;
    for (uint32_t placement = 0; placement < PLACEMENTS_MOST; placement++) {
        uint32_t count;
        uint32_t owners = 0;
        const struct member_index *list = placement_owners(request, placement, &count);
        for (uint32_t place = 0; place < count; place++) {
            owners += peer_is_reachable(shard, list[place], request->partition) ? 1 : 0;
        }
        const struct request_placement *at = &request->placements[placement];
        bool has_enough = owners >= at->write_quorum;
        if (!has_enough && placement_may_be_sloppy(request, placement)) {
            has_enough = owners + fallbacks_in_reach(shard, request) >= at->write_quorum;
        }
        has_all = has_all && has_enough && owners >= at->primary_write_quorum;
    }
    return has_all;
}

/* The first owner out of reach, for whom a coordinating fallback stands in; a fallback coordinates when all are. */
static uint8_t missing_owner(struct shard *shard, const struct request *request) {
    for (uint8_t place = 0; place < request->owner_count; place++) {
        if (!peer_is_reachable(shard, request->owners[place].member, request->partition)) {
            return place;
        }
    }
    return 0;
}

static void add_owners(struct request *request, uint32_t placement) {
    uint32_t count;
    const struct member_index *list = placement_owners(request, placement, &count);
    for (uint32_t index = 0; index < count; index++) {
        struct request_owner *owner = request_owner_of(request, list[index]);
        if (owner == NULL) {
            owner = add_place(request, list[index], request->place_count, 0);
        }
        owner->placements |= (uint8_t)(1u << placement);
    }
}

void request_reset_places(struct shard *shard, struct request *request, enum request_state phase) {
    request->place_count = 0;
    add_owners(request, PLACEMENT_READ);
    if (phase == REQUEST_STORING) {
        add_owners(request, PLACEMENT_OTHER);
    }
    request->owner_count = request->place_count;
    struct request_owner *self = request_owner_of(request, shard->self);
    if (self == NULL) {
        uint8_t missing = missing_owner(shard, request);
        request->owners[missing].is_replaced = true;
        self = add_place(request, shard->self, missing, request->owners[missing].placements);
    }
    request->self_place = (uint8_t)(self - request->owners);
}

bool request_holds_hint(const struct shard *shard, const struct request *request) {
    return replica_family(shard, request->partition) == STORAGE_HINTS;
}

/* ---- holding a key ---- */

static struct key_hold *hold_find(const struct shard *shard, struct view key) {
    if (shard->coordinator->holds.size == 0) {
        return NULL;
    }
    for (struct map_node *node = map_first(&shard->coordinator->holds, hash64(key, 0)); node != NULL;
         node = map_next(node)) {
        struct key_hold *hold = CONTAINER_OF(node, struct key_hold, node);
        if (view_equal(blob_view(&hold->key), key)) {
            return hold;
        }
    }
    return NULL;
}

struct request *request_holding(const struct shard *shard, struct view key) {
    const struct key_hold *hold = hold_find(shard, key);
    return hold != NULL ? request_find(shard, hold->holder) : NULL;
}

static bool operation_holds_key(const struct operation *operation) {
    return operation->kind == OPERATION_EXPIRE ||
           (operation->kind != OPERATION_READ && (operation->flags & OPERATION_READS) != 0);
}

static void hold_key(struct shard *shard, struct request *request) {
    struct key_hold *hold = hold_find(shard, request->operation.key);
    if (hold == NULL) {
        hold = pool_take(&shard->coordinator->hold_pool);
        hold->key = blob_copy(&shard->blobs, request->operation.key);
        list_init(&hold->waiting);
        map_insert(&shard->coordinator->holds, &hold->node, hash64(request->operation.key, 0));
    }
    ENSURE(hold->holder == 0);
    hold->holder = request->id;
    request->holds_key = true;
}

/* The page was split by the write that it waited for. To learn that by a reading, all that wait would take a round
 * trip each, one after the other. */
static bool goes_below(struct shard *shard, struct request *request) {
    struct view key = request->operation.key;
    struct copy copy;
    return request->has_waited && !request->holds_key && !request->is_large && page_is(key) &&
           request_has(request, OPERATION_ON_TYPE) && !request_has(request, OPERATION_HOLD) &&
           !complete_pages_has(shard, key) && replica_load(shard, request->partition, key, &copy) == STORAGE_FOUND &&
           request_is_spread(shard, request, &copy);
}

static void request_start(struct shard *shard, struct request *request) {
    if (goes_below(shard, request)) {
        return;
    }
    request->queued_us += (uint32_t)((shard_now(shard).ns - request->begun.ns) / NS_PER_US);
    if (operation_holds_key(&request->operation)) {
        bool goes_unheld = (MUTANT(KEY_UNHELD) && request_has(request, OPERATION_HOLD)) ||
                           (MUTANT(HOLD_ENDS_EARLY) && request_holding(shard, request->operation.key) != NULL);
        if (!request->holds_key && !goes_unheld) {
            hold_key(shard, request);
        }
        if (MUTANT(ELEMENTS_UNREAD) && request_has(request, OPERATION_ON_TYPE)) {
            request_begin_storing(shard, request);
            return;
        }
        request->is_at_once = request_may_propose(shard, request);
        if (request->is_at_once) {
            request_begin_storing(shard, request);
            return;
        }
        request_begin_reading(shard, request);
    } else if (request->operation.kind == OPERATION_READ) {
        request_begin_reading(shard, request);
    } else {
        request_begin_storing(shard, request);
    }
}

/* ---- turns of large values ---- */

static bool has_room_for_large(const struct coordinator *coordinator, const struct request *request) {
    uint64_t bytes = coordinator->large_bytes + request->operation.value.size;
    return coordinator->large_bytes == 0 || bytes <= LARGE_AT_ONCE_BYTES;
}

static void take_turn(struct coordinator *coordinator, struct request *request) {
    request->is_large = true;
    request->turn_bytes = request->operation.value.size;
    coordinator->large_bytes += request->turn_bytes;
}

static void await_next_step(struct shard *shard) {
    timers_schedule(&shard->timers, &shard->coordinator->next_step.timer, (struct instant){shard_now(shard).ns + 1});
}

/* A write holds its key meanwhile, so that later requests on the key stay behind it. */
static void defer(struct shard *shard, struct request *request) {
    if (request->operation.kind != OPERATION_READ) {
        hold_key(shard, request);
    }
    request->state = REQUEST_DEFERRED;
    list_push_back(&shard->coordinator->deferred, &request->waiting);
    await_next_step(shard);
}

/* Starts it, or lets it wait for its turn, with its key held: what comes after it on that key stays behind it. The
 * arguments of a read go to no disk and no other owner, and its key may be held by one that it has passed. */
static void request_enter(struct shard *shard, struct request *request) {
    struct coordinator *coordinator = shard->coordinator;
    bool is_large = request->operation.kind != OPERATION_READ && request->operation.value.size >= LARGE_BYTES;
    if (is_large && (!list_empty(&coordinator->large) || !has_room_for_large(coordinator, request))) {
        hold_key(shard, request);
        list_push_back(&coordinator->large, &request->waiting);
        return;
    }
    if (is_large) {
        take_turn(coordinator, request);
    } else if (load_step_is_full(shard) && !MUTANT(HOLD_ENDS_EARLY)) {
        defer(shard, request);
        return;
    }
    request_start(shard, request);
}

/* Starts the requests behind a hold that ended, up to the next one that holds the key itself. The others stay in line
 * meanwhile, since one that need not wait for its reading takes them along at once. It may also end at once: then the
 * loop goes on, and the stack does not grow with the line. */
static void hold_end(struct shard *shard, struct view key) {
    struct key_hold *hold = hold_find(shard, key);
    struct list_node *node;
    ENSURE(hold != NULL);
    hold->holder = 0;
    if (hold->is_passed_on) {
        return;
    }
    hold->is_passed_on = true;
    while (hold->holder == 0 && (node = list_take_first(&hold->waiting)) != NULL) {
        request_enter(shard, CONTAINER_OF(node, struct request, waiting));
    }
    hold->is_passed_on = false;
    if (hold->holder == 0) {
        map_remove(&shard->coordinator->holds, &hold->node);
        blob_give(&shard->blobs, &hold->key);
        pool_give(&shard->coordinator->hold_pool, hold);
    }
}

/* A front of this node tells its client no end before this one: a stamp comes before whatever the client does after the
 * answer, however late. Who forwarded a request has said until when it waits. */
static bool is_ended_here(const struct request *request) {
    const struct origin *origin = &request->origin;
    return !origin->is_relay && origin->source.lane == NULL && request->operation.stamp_ms == 0;
}

/* Its time counts from its turn on: it was not late while it waited behind what moved. */
static void start_in_turn(struct shard *shard, struct request *request) {
    list_remove(&request->waiting);
    request->state = REQUEST_QUEUED;
    request->queued_us = (uint32_t)((shard_now(shard).ns - request->begun.ns) / NS_PER_US);
    request->begun = shard_now(shard);
    if (is_ended_here(request)) {
        request->stamp_until = instant_after_ms(request->begun, request->operation.deadline_ms);
    }
    timers_schedule(&shard->timers, &request->deadline.timer,
                    instant_after_ms(shard_now(shard), request->operation.deadline_ms));
    struct view key = arena_copy(&shard->scratch, request->operation.key);
    bool goes_on_holding = operation_holds_key(&request->operation);
    bool releases_key = request->holds_key && !goes_on_holding;
    request->holds_key = goes_on_holding;
    request_start(shard, request);
    if (releases_key) {
        hold_end(shard, key);
    }
}

static void large_ended(struct shard *shard) {
    struct coordinator *coordinator = shard->coordinator;
    struct list_node *node;
    while ((node = list_first(&coordinator->large)) != NULL) {
        struct request *request = CONTAINER_OF(node, struct request, waiting);
        if (!has_room_for_large(coordinator, request)) {
            return;
        }
        take_turn(coordinator, request);
        start_in_turn(shard, request);
    }
}

void coordinator_start_deferred(struct shard *shard) {
    struct list_node *node;
    while ((node = list_first(&shard->coordinator->deferred)) != NULL) {
        if (load_step_is_full(shard)) {
            await_next_step(shard);
            return;
        }
        start_in_turn(shard, CONTAINER_OF(node, struct request, waiting));
    }
}

/* It holds its key and has not begun. */
static bool waits_for_turn(const struct request *request) {
    return (request->state == REQUEST_QUEUED || request->state == REQUEST_DEFERRED) && request->holds_key;
}

struct request *request_next_waiting(const struct shard *shard, struct view key, const struct request *last) {
    const struct key_hold *hold = hold_find(shard, key);
    struct list_node *next = hold == NULL   ? NULL
                             : last == NULL ? list_first(&hold->waiting)
                                            : list_next(&hold->waiting, &last->waiting);
    return next != NULL ? CONTAINER_OF(next, struct request, waiting) : NULL;
}

void request_take_along(struct shard *shard, struct request *leader, struct request *rider) {
    timers_cancel(&shard->timers, &rider->deadline.timer);
    list_remove(&rider->waiting);
    list_push_back(&leader->riders, &rider->waiting);
    shard->coordinator->riders++;
}

static bool takes_nothing(const struct operation *operation) {
    return operation->kind == OPERATION_READ && (operation->flags & OPERATION_WAITS) == 0;
}

/* The one that holds the key, if that is why the request must wait. A read need not wait for a value that is not being
 * written yet: who wrote that and reads waits for the answer first. */
static struct key_hold *hold_before(const struct shard *shard, const struct operation *operation) {
    struct key_hold *hold = hold_find(shard, operation->key);
    const struct request *holder = hold != NULL ? request_find(shard, hold->holder) : NULL;
    bool passes_held = takes_nothing(operation) || MUTANT(HOLD_ENDS_EARLY);
    bool may_pass = holder != NULL && ((waits_for_turn(holder) && operation->kind == OPERATION_READ) ||
                                       (holder->state == REQUEST_HELD && passes_held));
    return may_pass ? NULL : hold;
}

void coordinator_pass_reads(struct shard *shard, struct view key) {
    struct key_hold *hold = hold_find(shard, key);
    const struct request *holder = hold != NULL ? request_find(shard, hold->holder) : NULL;
    struct list passing;
    struct list_node *next;
    list_init(&passing);
    if (holder == NULL || holder->state != REQUEST_HELD) {
        return;
    }
    for (struct list_node *node = list_first(&hold->waiting); node != NULL; node = next) {
        next = list_next(&hold->waiting, node);
        if (takes_nothing(&CONTAINER_OF(node, struct request, waiting)->operation)) {
            list_remove(node);
            list_push_back(&passing, node);
        }
    }
    while ((next = list_take_first(&passing)) != NULL) {
        request_enter(shard, CONTAINER_OF(next, struct request, waiting));
    }
}

/* Transactions hold one key and wait for another. So that no two wait for each other, one waits only for those that are
 * younger; else it is told so, lets go of what it has, and waits with nothing in its hands (Rosenkrantz and others,
 * 1978: wait-die). */
static bool may_wait(const struct shard *shard, const struct key_hold *hold, const struct operation *operation) {
    const struct request *holder = request_find(shard, hold->holder);
    bool is_older =
        holder == NULL || !request_has(holder, OPERATION_HOLD) || operation->addend < holder->operation.addend;
    for (const struct list_node *node = list_first(&hold->waiting); node != NULL;
         node = list_next(&hold->waiting, node)) {
        const struct request *before = CONTAINER_OF(node, struct request, waiting);
        is_older = is_older && (!request_has(before, OPERATION_HOLD) || operation->addend < before->operation.addend);
    }
    return is_older || operation->offset != 0;
}

/* ---- life of a request ---- */

static void request_keep_operation(struct shard *shard, struct request *request, const struct operation *operation) {
    size_t sizes[3] = {operation->key.size, operation->value.size, operation->context.size};
    request->bytes = blob_take(&shard->blobs, sizes[0] + sizes[1] + sizes[2]);
    request->operation = *operation;
    struct view *views[3] = {&request->operation.key, &request->operation.value, &request->operation.context};
    size_t position = 0;
    for (int index = 0; index < 3; index++) {
        if (sizes[index] > 0) {
            memcpy(request->bytes.data + position, views[index]->data, sizes[index]);
            *views[index] = view_of(request->bytes.data + position, sizes[index]);
            position += sizes[index];
        }
    }
}

static uint8_t quorum_of(uint8_t asked, uint8_t configured, uint8_t owners) {
    uint8_t quorum = asked != 0 ? asked : configured;
    return quorum < owners ? quorum : owners;
}

/* Of the R or W that count, so many owners. What the request asks is on top of what the keyspace asks. */
static uint8_t primary_of(uint8_t asked, uint8_t configured, uint8_t quorum) {
    uint8_t primary = asked > configured ? asked : configured;
    return primary < quorum ? primary : quorum;
}

static void set_quorums(struct request *request) {
    const struct operation *operation = &request->operation;
    const struct keyspace *keyspace = request->keyspace;
    for (uint32_t placement = 0; placement < PLACEMENTS_MOST; placement++) {
        uint32_t count;
        struct request_placement *at = &request->placements[placement];
        (void)placement_owners(request, placement, &count);
        at->owner_count = (uint8_t)count;
        at->write_quorum = quorum_of(operation->write_quorum, keyspace->write_quorum, at->owner_count);
        at->primary_write_quorum =
            primary_of(operation->primary_write_quorum, keyspace->primary_write_quorum, at->write_quorum);
    }
    uint8_t owners = request->placements[PLACEMENT_READ].owner_count;
    /* Who waits has just read at R, will again when the wait is over, and is woken by what comes to this owner alone.
     */
    uint8_t asked = (operation->flags & OPERATION_WAITS) != 0 ? 1 : operation->read_quorum;
    request->read_quorum = quorum_of(asked, keyspace->read_quorum, owners);
    request->primary_read_quorum =
        primary_of(operation->primary_read_quorum, keyspace->primary_read_quorum, request->read_quorum);
}

void request_go_by(struct request *request, struct ring *ring) {
    struct ring *before = request->ring;
    if (ring != before) {
        request->ring = ring_retain(ring);
        ring_free(before);
        set_quorums(request);
    }
}

static struct request *request_new(struct shard *shard, const struct operation *operation, const struct origin *origin,
                                   struct partition partition) {
    struct coordinator *coordinator = shard->coordinator;
    struct request *request = pool_take_begun(&coordinator->request_pool, offsetof(struct request, owners));
    request->id = shard->next_request++;
    request->origin = *origin;
    list_init(&request->riders);
    request->partition = partition;
    request->fence = shard->label->now;
    request->losses = shard->replica->losses[partition.value];
    request_keep_operation(shard, request, operation);
    request->begun = shard_now(shard);
    load_began(shard, request->bytes.size);
    request->keyspace = keyspace_of_key(shard->options.keyspaces, operation->key);
    request->ring = ring_retain(shard->ring);
    set_quorums(request);
    request_reset_places(shard, request, REQUEST_READING);
    request->is_new = true;
    request->deadline.kind = ALARM_REQUEST_DEADLINE;
    request->hedge.kind = ALARM_REQUEST_HEDGE;
    map_insert(&coordinator->requests, &request->node, request->id);
    list_push_back(&coordinator->active, &request->active);
    uint32_t stamp_ms = operation->stamp_ms != 0 ? operation->stamp_ms : operation->deadline_ms;
    request->stamp_until = instant_after_ms(shard_now(shard), stamp_ms);
    timers_schedule(&shard->timers, &request->deadline.timer,
                    instant_after_ms(shard_now(shard), operation->deadline_ms));
    return request;
}

static void request_free(struct shard *shard, struct request *request) {
    struct coordinator *coordinator = shard->coordinator;
    if (request->state == REQUEST_HELD) {
        holds_unlock(shard, request);
    }
    map_remove(&coordinator->requests, &request->node);
    list_remove(&request->active);
    if (list_node_linked(&request->waiting)) {
        list_remove(&request->waiting);
    }
    timers_cancel(&shard->timers, &request->deadline.timer);
    timers_cancel(&shard->timers, &request->hedge.timer);
    blob_give(&shard->blobs, &request->own);
    blob_give(&shard->blobs, &request->kept);
    blob_give(&shard->blobs, &request->before);
    blob_give(&shard->blobs, &request->spliced);
    blob_give(&shard->blobs, &request->followed);
    blob_give(&shard->blobs, &request->answer_context);
    blob_give(&shard->blobs, &request->taken);
    blob_give(&shard->blobs, &request->whole);
    blob_give(&shard->blobs, &request->change);
    load_ended(shard, request->bytes.size);
    coordinator->large_bytes -= request->turn_bytes;
    blob_give(&shard->blobs, &request->bytes);
    ring_free(request->ring);
    pool_give(&coordinator->request_pool, request);
}

void request_owner_answered(const struct shard *shard, struct request_owner *owner) {
    owner->state = OWNER_ANSWERED;
    owner->took_us = (uint32_t)((shard_now(shard).ns - owner->asked.ns) / NS_PER_US);
}

void request_finish_riders(struct shard *shard, struct request *leader, const struct result *result) {
    struct list_node *node;
    while ((node = list_take_first(&leader->riders)) != NULL) {
        struct request *rider = CONTAINER_OF(node, struct request, waiting);
        struct result told = *result;
        if (result->outcome == OUTCOME_DONE || result->outcome == OUTCOME_UNCHANGED) {
            told.outcome = request_outcome(rider);
            told.object = blob_view(&rider->before);
        }
        request_finish(shard, rider, &told);
    }
}

void request_finish(struct shard *shard, struct request *request, const struct result *result) {
    struct coordinator *coordinator = shard->coordinator;
    coordinator->no_replicas += result->outcome == OUTCOME_NOREPLICAS ? 1 : 0;
    coordinator->in_doubt += result->outcome == OUTCOME_INDOUBT ? 1 : 0;
    coordinator->no_quorum += result->outcome == OUTCOME_NOQUORUM ? 1 : 0;
    load_measured(shard, shard_now(shard).ns - request->begun.ns);
    if (request->is_proposed) {
        request_spend_dots(shard, request);
    }
    struct result told = *result;
    if (told.outcome == OUTCOME_DONE || told.outcome == OUTCOME_UNCHANGED) {
        told.detail = phases_of(shard, request);
    }
    if (told.outcome == OUTCOME_DONE && request->taken.size > 0) {
        reservations_remove(shard, request->operation.key, blob_view(&request->taken));
    }
    bool wakes_mover = waits_has_mover(shard, request->operation.key);
    if (!held_replies_take(shard, &request->operation, request->begun, wakes_mover, &request->origin, &told)) {
        router_answer(shard, &request->origin, &told);
    }
    request_finish_riders(shard, request, result);
    struct view key = arena_copy(&shard->scratch, request->operation.key);
    bool holds_key = request->holds_key;
    bool was_large = request->is_large;
    bool was_put = request->state == REQUEST_STORING;
    bool is_done = result->outcome == OUTCOME_DONE || result->outcome == OUTCOME_UNCHANGED;
    uint32_t arrivals = is_done ? request->arrivals : 0;
    struct partition partition = request->partition;
    bool is_page = was_put && is_done && page_is(key);
    bool is_emptied = request->is_emptied;
    request_free(shard, request);
    if (holds_key) {
        hold_end(shard, key);
    }
    if (arrivals > 0) {
        waits_wake(shard, page_owner(key), arrivals);
    }
    if (is_page && (arrivals > 0 || is_emptied)) {
        shard->up.page_written(shard, key, partition, is_emptied);
    }
    if (was_put) {
        holds_put_ended(shard, key);
    }
    if (was_large) {
        large_ended(shard);
    }
}

void request_leave(struct shard *shard, struct request *request) {
    ENSURE(request->round == 0);
    struct view key = arena_copy(&shard->scratch, request->operation.key);
    bool holds_key = request->holds_key;
    bool was_large = request->is_large;
    request_free(shard, request);
    if (holds_key) {
        hold_end(shard, key);
    }
    if (was_large) {
        large_ended(shard);
    }
}

void request_finish_outcome(struct shard *shard, struct request *request, enum outcome outcome, const char *detail) {
    struct result result = {.outcome = outcome, .detail = view_of_string(detail)};
    request_finish(shard, request, &result);
}

void request_finish_short(struct shard *shard, struct request *request) {
    if (request->round > 0) {
        request_finish_outcome(shard, request, MUTANT(INDOUBT_IS_FAILED) ? OUTCOME_NOREPLICAS : OUTCOME_INDOUBT, "");
    } else if (request->operation.kind == OPERATION_READ || request->state == REQUEST_READING) {
        request_finish_outcome(shard, request, OUTCOME_NOQUORUM, "");
    } else {
        request_finish_outcome(shard, request, OUTCOME_NOREPLICAS, "");
    }
}

void request_park(struct shard *shard, struct request *request) {
    ENSURE(!request->is_parked);
    request->is_parked = true;
    replica_park_request(shard, request->operation.key, request->id);
}

/* ---- events ---- */

void coordinator_begin(struct shard *shard, const struct operation *operation, const struct origin *origin,
                       struct partition partition) {
    if ((operation->flags & OPERATION_ON_KEYS) != 0) {
        shard->up.transact(shard, operation, origin, (struct view){0}, (struct view){0});
        return;
    }
    if (shard->forebears->map.size > 0 && shard->up.spread(shard, operation, origin, partition, false)) {
        return;
    }
    struct key_hold *hold = hold_before(shard, operation);
    if (hold != NULL && (operation->flags & OPERATION_HOLD) != 0 && !may_wait(shard, hold, operation)) {
        origin_answer_outcome(shard, origin, OUTCOME_UNCHANGED, "");
        return;
    }
    struct request *request = request_new(shard, operation, origin, partition);
    if (hold != NULL) {
        request->has_waited = true;
        list_push_back(&hold->waiting, &request->waiting);
    } else {
        request_enter(shard, request);
    }
}

void coordinator_inspect(struct shard *shard, const struct operation *operation, const struct origin *origin,
                         struct partition partition) {
    struct copy copy;
    struct result result = {.outcome = OUTCOME_DONE};
    switch (replica_load(shard, partition, operation->key, &copy)) {
    case STORAGE_FOUND:
        result.object = copy.record.object_bytes;
        break;
    case STORAGE_ABSENT:
        break;
    case STORAGE_PENDING:
        /* Rare and harmless to ask again: looking does not wait for a disk. */
        result.outcome = OUTCOME_BUSY;
        break;
    case STORAGE_DAMAGED:
    case STORAGE_ERROR:
        result.outcome = OUTCOME_REFUSED;
        result.detail = VIEW("IOERR this node cannot read its copy of the key");
        break;
    }
    router_answer(shard, origin, &result);
}

void request_resume(struct shard *shard, uint64_t id) {
    struct request *request = request_find(shard, id);
    if (request == NULL) {
        return; /* answered at its deadline */
    }
    ENSURE(request->is_parked);
    request->is_parked = false;
    if (request->state == REQUEST_READING) {
        request_resume_reading(shard, request);
    } else if (request->state == REQUEST_STORING) {
        request_resume_storing(shard, request);
    }
}

void coordinator_stamps_again(struct shard *shard) {
    struct list resumed;
    struct list_node *node;
    list_init(&resumed);
    while ((node = list_take_first(&shard->coordinator->unstamped)) != NULL) {
        list_push_back(&resumed, node);
    }
    while ((node = list_take_first(&resumed)) != NULL) {
        request_begin_storing(shard, CONTAINER_OF(node, struct request, waiting));
    }
}

void coordinator_peer_lost(struct shard *shard, struct member_index member) {
    holds_peer_lost(shard, member);
    /* An ending request may start or end others: by id, from a list made first. */
    struct coordinator *coordinator = shard->coordinator;
    uint64_t *ids = ARENA_ARRAY(&shard->scratch, uint64_t, coordinator->requests.size);
    size_t count = 0;
    for (struct list_node *node = list_first(&coordinator->active); node != NULL;
         node = list_next(&coordinator->active, node)) {
        struct request *request = CONTAINER_OF(node, struct request, active);
        struct request_owner *owner = request_owner_of(request, member);
        bool is_asked = owner != NULL && owner->state == OWNER_ASKED;
        if (is_asked && !peer_still_answers(shard, member, request->partition)) {
            ids[count++] = request->id;
        }
    }
    for (size_t index = 0; index < count; index++) {
        struct request *request = request_find(shard, ids[index]);
        struct request_owner *owner = request == NULL ? NULL : request_owner_of(request, member);
        if (owner == NULL || owner->state != OWNER_ASKED) {
            continue;
        }
        owner->is_late = peer_is_silent(shard, member, request->partition);
        owner->state = owner->is_late ? OWNER_ASKED : OWNER_FAILED;
        if (request->state == REQUEST_READING) {
            request_reading_lost(shard, request);
        } else if (request->state == REQUEST_STORING && request->round > 0) { /* else it was only asked to read */
            request_storing_lost(shard, request);
        }
    }
}

/* Behind a large value that waits for its turn, or has it. */
static bool is_behind_large(const struct shard *shard, const struct request *request) {
    const struct key_hold *hold = request->state == REQUEST_QUEUED ? hold_find(shard, request->operation.key) : NULL;
    const struct request *holder = hold != NULL ? request_find(shard, hold->holder) : NULL;
    return holder != NULL && !request_has(holder, OPERATION_HOLD) && (waits_for_turn(holder) || holder->is_large);
}

static bool is_owner_moving(struct shard *shard, const struct request *request, uint32_t place) {
    const struct request_owner *owner = &request->owners[place];
    if (owner->state != OWNER_ASKED) {
        return false;
    }
    uint64_t patience_ms = request->operation.deadline_ms;
    return place == request->self_place ? progress_disk_moves(shard, patience_ms)
                                        : progress_peer_moves(shard, peer_of(shard, owner->member), patience_ms);
}

/* Past its deadline: see links/progress.h. */
static bool request_is_moving(struct shard *shard, const struct request *request) {
    uint64_t deadline_ms = request->operation.deadline_ms;
    uint64_t since_ms = (shard_now(shard).ns - request->begun.ns) / NS_PER_MS;
    if (since_ms >= deadline_ms * DEADLINES_MOST + progress_pace_ms(request->bytes.size)) {
        return false;
    }
    if (request->state == REQUEST_QUEUED || request->state == REQUEST_DEFERRED) {
        return request->state == REQUEST_DEFERRED || is_behind_large(shard, request);
    }
    bool was_begun = request->state == REQUEST_READING || request->round > 0;
    bool is_moving = since_ms < deadline_ms + progress_pace_ms(shard->load.bytes) ||
                     progress_is_back(shard->progress, shard_now(shard)) ||
                     (request->is_parked && progress_disk_reads(shard, deadline_ms));
    for (uint32_t place = 0; place < request->place_count; place++) {
        is_moving = is_moving || is_owner_moving(shard, request, place);
    }
    return was_begun && is_moving;
}

void coordinator_on_deadline(struct shard *shard, struct alarm *alarm) {
    struct request *request = CONTAINER_OF(alarm, struct request, deadline);
    if (request->state == REQUEST_HELD || (request->held.group != 0 && request->round == 0)) {
        holds_on_deadline(shard, request);
        return;
    }
    if (request_is_moving(shard, request)) {
        if (request->round > 0 && is_ended_here(request)) {
            uint64_t most_ms = 2 * DEADLINES_MOST * (uint64_t)request->operation.deadline_ms;
            request->stamp_until = instant_after_ms(request->begun, most_ms); /* for its second stamp */
        }
        timers_schedule(&shard->timers, &request->deadline.timer, instant_after_ms(shard_now(shard), PROGRESS_LOOK_MS));
        return;
    }
    shard->coordinator->deadlines++;
    if (waits_for_turn(request) || request->state == REQUEST_DEFERRED) {
        request_finish_outcome(shard, request, OUTCOME_BUSY, "");
    } else {
        request_finish_short(shard, request);
    }
}

/* The oldest ring version and the oldest label among some requests. */
struct oldest {
    uint64_t version;
    uint64_t label;
};

static struct oldest find_oldest(const struct shard *shard) {
    const struct list *lists[] = {&shard->coordinator->active, &shard->coordinator->locked};
    struct oldest oldest = {ring_version(shard->ring), UINT64_MAX};
    for (size_t i = 0; i < sizeof(lists) / sizeof(lists[0]); i++) {
        for (const struct list_node *node = list_first(lists[i]); node != NULL; node = list_next(lists[i], node)) {
            const struct request *request = CONTAINER_OF(node, struct request, active);
            uint64_t version = ring_version(request->ring);
            oldest.version = version < oldest.version ? version : oldest.version;
            oldest.label = request->fence < oldest.label ? request->fence : oldest.label;
        }
    }
    return oldest;
}

uint64_t coordinator_oldest_version(const struct shard *shard) {
    return find_oldest(shard).version;
}

uint64_t coordinator_oldest_label(const struct shard *shard) {
    return find_oldest(shard).label;
}

/* Writes take long: more of them would take longer still. Not counted is what a large one takes by itself. */
bool coordinator_is_behind(const struct shard *shard) {
    const struct list_node *first = list_first(&shard->coordinator->active);
    const struct request *oldest = first != NULL ? CONTAINER_OF(first, struct request, active) : NULL;
    if (!list_empty(&shard->coordinator->deferred)) {
        return true;
    }
    if (oldest == NULL || oldest->state != REQUEST_STORING) {
        return false;
    }
    uint64_t usual_ms = oldest->operation.deadline_ms / BEHIND_PART + progress_pace_ms(oldest->bytes.size);
    return shard_now(shard).ns > instant_after_ms(oldest->begun, usual_ms).ns;
}

/* ---- for those who look ---- */

void coordinator_figures(const struct shard *shard, const struct figure_list *list) {
    const struct coordinator *coordinator = shard->coordinator;
    figure_count(list, VIEW("gramme_coordinated_reads"), coordinator->reads);
    figure_count(list, VIEW("gramme_coordinated_writes"), coordinator->puts);
    figure_count(list, VIEW("gramme_shared_quorums"), coordinator->riders);
    figure_count(list, VIEW("gramme_second_rounds"), coordinator->second_rounds);
    figure_count(list, VIEW("gramme_read_repairs"), coordinator->repairs);
    figure_count(list, VIEW("gramme_hedged_reads"), coordinator->hedges);
    figure_count(list, VIEW("gramme_read_outlines"), coordinator->outlines);
    figure_count(list, VIEW("gramme_read_fetches"), coordinator->fetches);
    figure_count(list, VIEW("gramme_error_noreplicas"), coordinator->no_replicas);
    figure_count(list, VIEW("gramme_error_noquorum"), coordinator->no_quorum);
}
