#include "links/room_claims.h"

#include "base/map.h"
#include "base/numbers.h"
#include "links/lane.h"
#include "links/room_queue.h"
#include "shared/member_set.h"
#include "shared/shard_state.h"
#include "wire/links/room_message.h"
#include "wire/operation.h"

enum {
    /* The request, the log entry, two messages to replicas, and the log record in the store, in its batch and in the
     * WAL. One more copy is made and freed on each step of the way. */
    WRITE_COPIES = 8,
    ALLOWANCE_DIVISOR = 4,
    REPEAT_MS = 500,
    LEASE_MS = 5000,
    /* A node that is busy with a large value is often silent for longer than other requests allow. */
    SILENCE_MS_MAX = 2500,
    SHARD_ID_SHIFT = 48,
};

enum claim_state { CLAIM_ASKS, CLAIM_GRANTED, CLAIM_ON_ALLOWANCE, CLAIM_OF_PEER };

struct claim {
    struct map_node by_id;
    struct list_node link;
    enum claim_state state;
    struct room_ticket ticket; /* at this node */
    struct instant asked_at;
    struct source source; /* of a peer's claim */

    struct member_set members;
    struct member_index awaited; /* the members before this one have granted it */
    struct partition path;       /* chooses the connections */
    void (*on_granted)(struct shard *shard, void *owner, uint64_t claim); /* NULL: its front end polls */
    void *owner;
};

struct room_claims {
    struct map by_id;
    struct list all;
    struct pool pool;
    uint64_t count;
    bool is_stopped;
};

void room_claims_init(struct shard *shard) {
    struct room_claims *claims = ARENA_ZEROED(&shard->permanent, struct room_claims, 1);
    shard->room_claims = claims;
    map_init(&claims->by_id, 0);
    list_init(&claims->all);
    pool_init(&claims->pool, sizeof(struct claim), 16);
    room_queue_init(shard);
}

static struct claim *find(const struct shard *shard, uint64_t id) {
    return ITEM_OF(map_first(&shard->room_claims->by_id, id), struct claim, by_id);
}

static void on_ticket_granted(struct shard *shard, struct room_ticket *ticket);

static struct claim *claim_new(struct shard *shard, uint64_t id, enum claim_state state, size_t bytes) {
    struct room_claims *claims = shard->room_claims;
    struct claim *claim = pool_take(&claims->pool);
    *claim = (struct claim){
        .state = state, .ticket = {.bytes = bytes, .on_granted = on_ticket_granted}, .asked_at = shard_now(shard)};
    map_insert(&claims->by_id, &claim->by_id, id);
    list_push_back(&claims->all, &claim->link);
    return claim;
}

static bool is_waiting_write(const struct claim *claim) {
    return claim->state == CLAIM_ASKS && claim->on_granted == NULL;
}

static void claim_free(struct shard *shard, struct claim *claim) {
    struct memory_budget *budget = shard->load.budget.shared;
    if (claim->state == CLAIM_ON_ALLOWANCE) {
        memory_budget_give(budget, MEMORY_FOR_ALLOWANCE, claim->ticket.bytes);
    } else if (is_waiting_write(claim)) {
        atomic_fetch_sub(&budget->waiting_writes, 1);
    }
    room_queue_leave(shard, &claim->ticket);
    map_remove(&shard->room_claims->by_id, &claim->by_id);
    list_remove(&claim->link);
    pool_give(&shard->room_claims->pool, claim);
}

void room_claims_stop(struct shard *shard) {
    shard->room_claims->is_stopped = true;
}

void room_claims_release(struct shard *shard) {
    struct room_claims *claims = shard->room_claims;
    while (!list_empty(&claims->all)) {
        claim_free(shard, CONTAINER_OF(list_first(&claims->all), struct claim, link));
    }
    map_release(&claims->by_id);
    pool_release(&claims->pool);
}

/* ---- asking ---- */

static void add_members(struct claim *claim, const struct member_index *members, uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        member_set_add(&claim->members, members[i]);
    }
}

static void add_replicas(const struct shard *shard, struct claim *claim, struct partition partition) {
    uint32_t other_count;
    const struct member_index *others = ring_other_owners(shard->ring, partition, &other_count);
    add_members(claim, ring_preference(shard->ring, partition), ring_replica_count(shard->ring));
    add_members(claim, others, other_count);
}

static void add_key(const struct shard *shard, struct claim *claim, struct view key) {
    add_replicas(shard, claim, ring_partition_of_key(shard->ring, key));
}

static bool is_heard(const struct shard *shard, const struct lane *lane) {
    const struct link *link = lane != NULL ? lane->link : NULL;
    return link != NULL && link->state == LINK_UP && !link->is_refused &&
           (!link->silent || !shard_has_elapsed(shard, link->last_heard, SILENCE_MS_MAX));
}

static bool is_worth_awaiting(struct shard *shard, const struct claim *claim, struct member_index member) {
    return member_index_equal(member, shard->self) ||
           is_heard(shard, peer_of(shard, member)->lanes[0][peer_shard_of(shard, member, claim->path)]);
}

/* The release of records follows them on the bulk connection, so that their room lasts until they have arrived. */
static bool send_to(struct shard *shard, const struct claim *claim, struct member_index to, enum room_verb verb) {
    if (shard->room_claims->is_stopped || member_index_equal(to, shard->self)) {
        return false;
    }
    const bool follows_records = verb == ROOM_RELEASE && claim->on_granted != NULL;
    struct buffer *output = follows_records ? lane_output(shard, to, claim->path, BULK_BYTES)
                                            : lane_output_even_silent(shard, to, claim->path);
    if (output != NULL) {
        message_encode_room(output, (struct message_room){verb, claim->by_id.hash, claim->ticket.bytes});
    }
    return output != NULL;
}

static void send_to_all_asked(struct shard *shard, const struct claim *claim, enum room_verb verb) {
    for (struct member_index member = {0};
         member_set_next(&claim->members, &member) && member.value <= claim->awaited.value; member.value++) {
        (void)send_to(shard, claim, member, verb);
    }
}

/* Returns whether the claim must wait for that member. */
static bool ask_member(struct shard *shard, struct claim *claim, struct member_index member) {
    if (member_index_equal(member, shard->self)) {
        return !room_queue_enter(shard, &claim->ticket);
    }
    return send_to(shard, claim, member, ROOM_ASK) && is_worth_awaiting(shard, claim, member);
}

/* Asks the members from `awaited` on. The claim may have been released when this returns. */
static void ask_on(struct shard *shard, struct claim *claim) {
    for (; member_set_next(&claim->members, &claim->awaited); claim->awaited.value++) {
        if (ask_member(shard, claim, claim->awaited)) {
            return;
        }
    }
    claim->state = CLAIM_GRANTED;
    if (claim->on_granted != NULL) {
        claim->on_granted(shard, claim->owner, claim->by_id.hash);
    } else {
        atomic_fetch_sub(&shard->load.budget.shared->waiting_writes, 1);
    }
}

static void pass_awaited_member(struct shard *shard, struct claim *claim) {
    ENSURE(claim->state == CLAIM_ASKS);
    claim->awaited.value++;
    room_queue_poll_now(shard);
    ask_on(shard, claim);
}

/* The incarnation is random, so no two shards of the cluster use the same id. */
static struct claim *own_claim_new(struct shard *shard, enum claim_state state, size_t bytes) {
    uint64_t id = 0;
    while (id == 0) {
        id =
            shard->options.run + ((uint64_t)shard->options.shard_index << SHARD_ID_SHIFT) + ++shard->room_claims->count;
    }
    struct claim *claim = claim_new(shard, id, state, bytes);
    member_set_add(&claim->members, shard->self);
    return claim;
}

void room_claim_for_records(struct shard *shard, struct partition partition, size_t bytes,
                            void (*on_granted)(struct shard *shard, void *owner, uint64_t claim), void *owner) {
    struct claim *claim = own_claim_new(shard, CLAIM_ASKS, WRITE_COPIES * bytes);
    claim->path = partition;
    claim->on_granted = on_granted;
    claim->owner = owner;
    add_replicas(shard, claim, partition);
    ask_on(shard, claim);
}

/* ---- for front ends ---- */

static bool take_allowance(struct shard *shard, size_t bytes) {
    struct memory_budget *budget = shard->load.budget.shared;
    const size_t allowance = budget->write_bytes / ALLOWANCE_DIVISOR / max_u64(lanes_awaited_members(shard), 1);
    return bytes <= allowance && !room_queue_has_backlog(shard) &&
           memory_budget_take(budget, MEMORY_FOR_ALLOWANCE, bytes, allowance);
}

static void add_keys_of(struct shard *shard, struct claim *claim, const struct operation *operation) {
    struct script_message message;
    add_key(shard, claim, operation->key);
    if (operation->kind == OPERATION_PROGRAM && script_message_decode(operation->value, &shard->scratch, &message)) {
        for (size_t i = 0; i < message.key_count; i++) {
            add_key(shard, claim, message.keys[i]);
        }
    }
}

uint64_t core_claim_room(struct shard *shard, const struct room_request *request) {
    const size_t bytes = max_u64(WRITE_COPIES * request->value_bytes + request->other_bytes, 1);
    if (take_allowance(shard, bytes)) {
        return own_claim_new(shard, CLAIM_ON_ALLOWANCE, bytes)->by_id.hash;
    }
    if (request->cannot_wait) {
        return 0;
    }
    struct claim *claim = own_claim_new(shard, CLAIM_ASKS, bytes);
    claim->path = lanes_path(shard);
    for (size_t i = 0; i < request->key_count; i++) {
        add_key(shard, claim, request->keys[i]);
    }
    if (request->operation != NULL) {
        add_keys_of(shard, claim, request->operation);
    }
    atomic_fetch_add(&shard->load.budget.shared->waiting_writes, 1);
    ask_on(shard, claim);
    return claim->by_id.hash;
}

bool core_has_room(const struct shard *shard, uint64_t claim) {
    const struct claim *found = claim != 0 ? find(shard, claim) : NULL;
    return found != NULL && found->state != CLAIM_ASKS;
}

void core_release_room(struct shard *shard, uint64_t *claim) {
    if (*claim == 0) {
        return;
    }
    struct claim *found = find(shard, *claim);
    ENSURE(found != NULL && found->state != CLAIM_OF_PEER);
    *claim = 0;
    if (found->state != CLAIM_ON_ALLOWANCE) {
        send_to_all_asked(shard, found, ROOM_RELEASE);
    }
    claim_free(shard, found);
}

/* ---- messages ---- */

static void answer(struct shard *shard, const struct source *source, enum room_verb verb, uint64_t id) {
    struct buffer *output = source_output(shard, source, 0);
    if (output != NULL) {
        message_encode_room(output, (struct message_room){.verb = verb, .id = id});
    }
}

static void on_ticket_granted(struct shard *shard, struct room_ticket *ticket) {
    struct claim *claim = CONTAINER_OF(ticket, struct claim, ticket);
    if (claim->state == CLAIM_OF_PEER) {
        answer(shard, &claim->source, ROOM_GRANT, claim->by_id.hash);
    } else {
        pass_awaited_member(shard, claim);
    }
}

/* A claim for more than the share runs alone, whatever its size. */
static void take_ask(struct shard *shard, const struct source *source, struct claim *claim, struct message_room ask) {
    const struct memory_budget *budget = shard->load.budget.shared;
    if (claim == NULL && budget != NULL && ask.bytes > 0) {
        claim = claim_new(shard, ask.id, CLAIM_OF_PEER, min_u64(ask.bytes, 4 * budget->write_bytes));
        (void)room_queue_enter(shard, &claim->ticket);
    }
    if (claim != NULL) {
        claim->source = *source;
        claim->asked_at = shard_now(shard);
    }
    if (claim == NULL || claim->ticket.is_granted) {
        answer(shard, source, ROOM_GRANT, ask.id);
    }
}

void room_claims_receive(struct shard *shard, const struct source *source, struct view body) {
    struct message_room message;
    if (source->lane == NULL || !message_decode_room(body, &message)) {
        return;
    }
    struct claim *claim = find(shard, message.id);
    if (claim != NULL && claim->state != CLAIM_OF_PEER) {
        if (message.verb == ROOM_GRANT && claim->state == CLAIM_ASKS &&
            member_index_equal(claim->awaited, source->lane->peer->member)) {
            pass_awaited_member(shard, claim);
        }
    } else if (message.verb == ROOM_ASK) {
        take_ask(shard, source, claim, message);
    } else if (message.verb == ROOM_GRANT) {
        answer(shard, source, ROOM_RELEASE, message.id); /* the first release may have overtaken an ASK */
    } else if (claim != NULL) {
        claim_free(shard, claim);
        room_queue_poll_now(shard);
    }
}

/* ---- time ---- */

static void tick_own(struct shard *shard, struct claim *claim) {
    if (shard_has_elapsed(shard, claim->asked_at, REPEAT_MS)) {
        claim->asked_at = shard_now(shard);
        send_to_all_asked(shard, claim, ROOM_ASK);
    }
    if (claim->state == CLAIM_ASKS && !is_worth_awaiting(shard, claim, claim->awaited)) {
        pass_awaited_member(shard, claim);
    }
}

/* A claim that is granted can end others, so the walk takes one claim at a time from a list of its own. */
void room_claims_tick(struct shard *shard) {
    struct list unseen;
    if (shard->load.budget.shared == NULL) {
        return;
    }
    room_queue_count_backlog(shard);
    list_init(&unseen);
    list_append(&unseen, &shard->room_claims->all);
    LIST_DRAIN (struct claim, claim, link, &unseen) {
        list_push_back(&shard->room_claims->all, &claim->link);
        if (claim->state == CLAIM_ASKS || claim->state == CLAIM_GRANTED) {
            tick_own(shard, claim);
        } else if (claim->state == CLAIM_OF_PEER &&
                   (!is_heard(shard, claim->source.lane) || shard_has_elapsed(shard, claim->asked_at, LEASE_MS))) {
            claim_free(shard, claim);
        }
    }
}
