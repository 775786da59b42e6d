#include "transactions/transaction_queue.h"

#include "coordinator/writes/large_writes.h"
#include "routing/router.h"
#include "shared/kept_operation.h"
#include "shared/shard_state.h"
#include "transactions/execution/snapshots.h"
#include "transactions/transaction_group.h"
#include "transactions/transactions.h"
#include "wire/log/receipt.h"

enum {
    GROUP_KEYS_MAX = 2048, /* each member's keys count */
    THROTTLED_GROUP_KEYS_MAX = 16384,
    GROUP_BYTES_MAX = 1024 * 1024,
    /* A group weighs as much as it has keys, up to a limit, so that one large transaction does not stop all others. */
    GROUP_WEIGHT_MAX = 1024,
    RUNNING_WEIGHT_MAX = 4 * GROUP_WEIGHT_MAX,
    CROWDED_BYTES = 1024 * 1024,
    KEYS_PER_DEADLINE = 8192, /* a group holds others back for one deadline, and another for so many keys */
    FAILED_GROUPS_MAX = 3,
    SCAN_PERIOD_MS = 50,
    PAUSE_MS_MAX = 10,
};

/* Keys with equal hashes count as one, which at worst delays a transaction. */
struct queue_key {
    struct map_node node;
    uint32_t users;
    uint32_t running_users;
    uint64_t mark; /* of the last transaction that added it, or of the last scan in which a user stayed behind */
};

static alarm_handler on_scan_due;
static void start_waiting(struct shard *shard);

void transaction_queue_init(struct shard *shard) {
    struct transaction_queue *queue = shard->transaction_queue;
    map_init(&queue->keys, 256);
    list_init(&queue->waiting);
    list_init(&queue->groups);
    queue->scan.ring = on_scan_due;
    pool_init(&queue->key_pool, sizeof(struct queue_key), 256);
    pool_init(&queue->member_pool, sizeof(struct group_member), 64);
    pool_init(&queue->group_pool, sizeof(struct transaction_group), 16);
}

void transaction_queue_release(struct shard *shard) {
    struct transaction_queue *queue = shard->transaction_queue;
    map_release(&queue->keys);
    pool_release(&queue->key_pool);
    pool_release(&queue->member_pool);
    pool_release(&queue->group_pool);
}

bool core_queue_is_long(const struct shard *shard) {
    return shard->transaction_queue->waiting_bytes >= CROWDED_BYTES;
}

static void scan_later(struct shard *shard) {
    struct transaction_queue *queue = shard->transaction_queue;
    if (!list_empty(&queue->waiting) && !timer_is_scheduled(&queue->scan.timer)) {
        timers_schedule(&shard->timers, &queue->scan.timer, instant_after_ms(shard_now(shard), SCAN_PERIOD_MS));
    }
}

/* ---- keys ---- */

static struct queue_key **keys_of(const struct group_member *member) {
    return (struct queue_key **)(void *)member->keys.data;
}

/* Returns whether another transaction uses one of the keys. */
static bool add_keys(struct shard *shard, struct group_member *member, const struct script_message *message) {
    struct transaction_queue *queue = shard->transaction_queue;
    const uint64_t mark = ++queue->next_mark;
    bool is_shared = false;
    member->keys = blob_take(&shard->blobs, message->key_count * sizeof(struct queue_key *));
    for (size_t i = 0; i < message->key_count; i++) {
        uint64_t hash = hash64(message->keys[i], message->database);
        struct map_node *node = map_first(&queue->keys, hash);
        struct queue_key *key = node != NULL ? CONTAINER_OF(node, struct queue_key, node) : pool_take(&queue->key_pool);
        if (node == NULL) {
            map_insert(&queue->keys, &key->node, hash);
        }
        if (key->mark != mark) {
            is_shared = is_shared || key->users > 0;
            key->mark = mark;
            key->users++;
            keys_of(member)[member->key_count++] = key;
        }
    }
    return is_shared;
}

/* Returns whether another transaction uses one of the keys. */
static bool drop_keys(struct shard *shard, struct group_member *member) {
    struct transaction_queue *queue = shard->transaction_queue;
    bool is_shared = false;
    for (uint32_t i = 0; i < member->key_count; i++) {
        struct queue_key *key = keys_of(member)[i];
        key->running_users--;
        if (--key->users > 0) {
            is_shared = true;
        } else {
            map_remove(&queue->keys, &key->node);
            pool_give(&queue->key_pool, key);
        }
    }
    member->key_count = 0;
    blob_give(&shard->blobs, &member->keys);
    return is_shared;
}

/* ---- groups ---- */

static struct transaction_group *group_new(struct transaction_queue *queue) {
    struct transaction_group *group = pool_take(&queue->group_pool);
    list_init(&group->members);
    group->is_throttled = true;
    return group;
}

static void group_add(struct transaction_group *group, struct group_member *member, const struct operation *operation) {
    list_push_back(&group->members, &member->link);
    group->member_count++;
    group->key_count += member->key_count + member->snapshot_key_count;
    group->bytes += operation->value.size;
    group->is_throttled = group->is_throttled && operation->transaction.is_throttled;
}

static size_t weight_of(const struct transaction_group *group) {
    const size_t weight = group->is_throttled ? group->key_count : 0;
    return weight < GROUP_WEIGHT_MAX ? weight : GROUP_WEIGHT_MAX;
}

/* The group may have ended when this returns, so the operation must not borrow from it. */
static void begin_group(struct shard *shard, struct transaction_group *group, struct operation operation,
                        struct origin origin) {
    struct transaction_queue *queue = shard->transaction_queue;
    group->began = shard_now(shard);
    queue->running_weight += weight_of(group);
    list_push_back(&queue->groups, &group->link);
    for (const struct group_member *member = group_first(group); member != NULL; member = group_next(group, member)) {
        for (uint32_t i = 0; i < member->key_count; i++) {
            keys_of(member)[i]->running_users++;
        }
    }
    operation.transaction.group = group;
    transactions_begin(shard, &operation, &origin);
}

static void stop_holding_back(struct shard *shard, struct transaction_group *group) {
    struct transaction_queue *queue = shard->transaction_queue;
    if (!list_node_linked(&group->link)) {
        return;
    }
    queue->needs_scan |= queue->running_weight >= RUNNING_WEIGHT_MAX;
    list_remove(&group->link);
    queue->running_weight -= weight_of(group);
    for (struct group_member *member = group_first(group); member != NULL; member = group_next(group, member)) {
        queue->needs_scan |= drop_keys(shard, member);
    }
}

/* The members go before all that are waiting, which have arrived later. */
static void wait_again(struct shard *shard, struct list *members) {
    struct transaction_queue *queue = shard->transaction_queue;
    for (struct list_node *node = list_first(members); node != NULL; node = list_next(members, node)) {
        struct group_member *member = group_member_of(node);
        const struct script_message message = group_member_message(member, &shard->scratch);
        (void)add_keys(shard, member, &message);
        queue->waiting_bytes += member->bytes.size;
        queue->needs_scan = true;
    }
    list_append(members, &queue->waiting);
    list_append(&queue->waiting, members);
}

static void dissolve_group(struct shard *shard, struct alarm *pause) {
    struct transaction_group *group = CONTAINER_OF(pause, struct transaction_group, pause);
    struct list unanswered;
    list_init(&unanswered);
    stop_holding_back(shard, group);
    for (struct group_member *member; (member = group_member_of(list_take_first(&group->members))) != NULL;) {
        if (member->bytes.size > 0) {
            list_push_back(&unanswered, &member->link);
        } else {
            pool_give(&shard->transaction_queue->member_pool, member);
        }
    }
    pool_give(&shard->transaction_queue->group_pool, group);
    wait_again(shard, &unanswered);
    start_waiting(shard);
}

void transaction_queue_note_wait(const struct shard *shard, const struct operation *operation) {
    struct transaction_group *group = operation->transaction.group;
    if (group != NULL) {
        group->rival_wait_ns = shard_now(shard).ns - group->began.ns;
    }
}

/* A shard's only client would gain nothing from a pause. */
static void end_group(struct shard *shard, struct transaction_group *group) {
    if (group->rival_wait_ns == 0 || (group->member_count == 1 && list_empty(&shard->transaction_queue->waiting))) {
        dissolve_group(shard, &group->pause);
        return;
    }
    const uint64_t half_ns = group->rival_wait_ns / 2;
    const uint64_t pause_ns = half_ns < PAUSE_MS_MAX * NS_PER_MS ? half_ns : PAUSE_MS_MAX * NS_PER_MS;
    group->pause.ring = dissolve_group;
    timers_schedule(&shard->timers, &group->pause.timer, instant_after_ns(shard_now(shard), pause_ns));
}

/* A transaction that runs alone answers its own origin. A group of several ends in end_shared(). */
void transaction_queue_leave(struct shard *shard, struct operation *operation) {
    struct transaction_group *group = operation->transaction.group;
    if (group != NULL && group->member_count == 1) {
        operation->transaction.group = NULL;
        end_group(shard, group);
    }
}

static void count_failure(struct transaction_group *group) {
    struct group_member *cause = group->running;
    for (struct group_member *member = group_first(group); member != NULL; member = group_next(group, member)) {
        member->groups_left = cause == NULL || member == cause ? 0 : member->groups_left - 1;
    }
    if (cause != NULL) {
        list_remove(&cause->link);
        list_push_back(&group->members, &cause->link);
    }
}

static bool is_answered_by(const struct group_member *member, enum outcome outcome, const struct reader *replies) {
    if (outcome == OUTCOME_INDOUBT) {
        return member->has_effect;
    }
    return outcome == OUTCOME_DONE && reader_left(replies) > 0;
}

/* The group holds its keys back until the end, so that an answered client's next transaction passes no member. */
static void end_shared(struct shard *shard, uint64_t token, const struct result *result) {
    struct transaction_group *group = (struct transaction_group *)(uintptr_t)token;
    struct reader replies = reader_of(result->object);
    if (result->outcome != OUTCOME_DONE) {
        count_failure(group);
    }
    for (struct group_member *member = group_first(group); member != NULL; member = group_next(group, member)) {
        if (is_answered_by(member, result->outcome, &replies)) {
            struct result own = *result;
            own.work_us /= group->member_count;
            own.object = result->outcome == OUTCOME_DONE ? read_sized(&replies) : result->object;
            blob_give(&shard->blobs, &member->bytes);
            origin_answer(shard, &member->origin, &own);
        } else {
            group->rival_wait_ns = 0; /* the member runs again without a pause */
        }
    }
    end_group(shard, group);
}

static void start_group(struct shard *shard, struct transaction_group *group) {
    static const struct requester of_groups = {.answer = end_shared};
    struct group_member *first = group_first(group);
    if (group->member_count > 1) {
        struct origin origin = origin_of(&of_groups, (uintptr_t)group);
        origin.may_postpone = first->class.may_postpone;
        begin_group(shard, group, group_operation(shard, group), origin);
        return;
    }
    struct blob bytes = first->bytes;
    first->bytes = (struct blob){0};
    first->operation.deadline_ms = group_member_left_ms(shard, first);
    begin_group(shard, group, first->operation, first->origin);
    blob_give(&shard->blobs, &bytes);
}

/* ---- waiting ---- */

static bool has_room_for(const struct transaction_queue *queue, const struct operation *operation) {
    return !operation->transaction.is_throttled || queue->running_weight < RUNNING_WEIGHT_MAX;
}

static bool has_free_keys(const struct group_member *member, uint64_t scan) {
    for (uint32_t i = 0; i < member->key_count; i++) {
        const struct queue_key *key = keys_of(member)[i];
        if (key->running_users > 0 || key->mark == scan) {
            return false;
        }
    }
    return true;
}

/* A tracking client's locks and result are its own, and so is a repeated request's receipt. A member that is short of
 * time would cut the group's time short. */
static bool may_share(const struct shard *shard, const struct group_member *member) {
    return member->groups_left > 0 && member->operation.client == 0 && !member->operation.attempt.is_repeated &&
           group_member_left_ms(shard, member) >= shard->options.deadline_ms;
}

/* One commit leaves its receipts in one place (transaction_receipts.h). */
static bool shares_receipts(const struct shard *shard, const struct operation *first, const struct operation *other) {
    return first == NULL || !attempt_exists(&other->attempt) ||
           ring_partition_of_key(shard->ring, first->key).value == ring_partition_of_key(shard->ring, other->key).value;
}

static bool may_join(const struct shard *shard, const struct transaction_group *group,
                     const struct group_member *member) {
    const struct transaction_class *class = &group_first(group)->class;
    const bool is_throttled = group->is_throttled && member->operation.transaction.is_throttled;
    const bool has_receipts = group->attempted != NULL || attempt_exists(&member->operation.attempt);
    return may_share(shard, member) && shares_receipts(shard, group->attempted, &member->operation) &&
           class->flags == member->class.flags && class->is_linearizable == member->class.is_linearizable &&
           class->is_internal == member->class.is_internal && class->may_postpone == member->class.may_postpone &&
           group->key_count + member->key_count <= (is_throttled ? THROTTLED_GROUP_KEYS_MAX : GROUP_KEYS_MAX) &&
           group->bytes + member->operation.value.size <=
               (has_receipts ? (size_t)SHARED_RECEIPT_BYTES_MAX : (size_t)GROUP_BYTES_MAX);
}

/* Takes the first transaction that can start, and all that can join it. Returns NULL if there is none. */
static struct transaction_group *take_next_group(struct shard *shard) {
    struct transaction_queue *queue = shard->transaction_queue;
    const uint64_t scan = ++queue->next_mark;
    struct transaction_group *group = NULL;
    struct list_node *next;
    for (struct list_node *node = list_first(&queue->waiting); node != NULL; node = next) {
        struct group_member *member = group_member_of(node);
        next = list_next(&queue->waiting, node);
        if (has_room_for(queue, &member->operation) && (group == NULL || may_join(shard, group, member)) &&
            (shard_now(shard).ns >= member->waits_until.ns || has_free_keys(member, scan))) {
            group = group != NULL ? group : group_new(queue);
            list_remove(node);
            queue->waiting_bytes -= member->bytes.size;
            group_add(group, member, &member->operation);
            if (group->attempted == NULL && attempt_exists(&member->operation.attempt)) {
                group->attempted = &member->operation;
            }
            next = may_share(shard, member) ? next : NULL;
            continue;
        }
        for (uint32_t i = 0; i < member->key_count; i++) {
            keys_of(member)[i]->mark = scan;
        }
    }
    return group;
}

static void start_waiting(struct shard *shard) {
    struct transaction_queue *queue = shard->transaction_queue;
    if (queue->is_starting || !queue->needs_scan) {
        return;
    }
    queue->is_starting = true;
    for (struct transaction_group *group; (group = take_next_group(shard)) != NULL;) {
        start_group(shard, group);
    }
    queue->is_starting = false;
    queue->needs_scan = false;
    scan_later(shard);
}

static void on_scan_due(struct shard *shard, struct alarm *alarm) {
    struct list *groups = &shard->transaction_queue->groups;
    (void)alarm;
    LIST_FOR_EACH_SAFE (struct transaction_group, group, link, groups) {
        const uint64_t deadlines = 1 + group->key_count / KEYS_PER_DEADLINE;
        if (shard_now(shard).ns >= instant_after_ms(group->began, deadlines * shard->options.deadline_ms).ns) {
            stop_holding_back(shard, group);
        }
    }
    shard->transaction_queue->needs_scan = true;
    start_waiting(shard);
}

static void begin_waiting(struct shard *shard, struct group_member *member, const struct operation *operation,
                          const struct origin *origin) {
    const uint32_t patience_ms = operation->deadline_ms / (operation->transaction.is_throttled ? 2 : 4);
    member->bytes = operation_keep(shard, operation, &member->operation);
    member->origin = *origin;
    member->class = (struct transaction_class){
        .flags = operation->flags & ~(uint32_t)OPERATION_MAY_SKIP_READ,
        .is_linearizable = keyspace_is_linearizable(keyspace_of_key(shard->options.keyspaces, operation->key)),
        .is_internal = key_is_internal(operation->key),
        .may_postpone = large_writes_may_postpone(shard, operation, origin),
    };
    member->waits_until = instant_after_ms(shard_now(shard), patience_ms);
    member->deadline = instant_after_ms(shard_now(shard), operation->deadline_ms);
    member->groups_left = operation->transaction.reads_snapshot ? 0 : FAILED_GROUPS_MAX;
    shard->transaction_queue->waiting_bytes += member->bytes.size;
    list_push_back(&shard->transaction_queue->waiting, &member->link);
    scan_later(shard);
}

/* WATCH compares committed versions. A blocked client's move must not wait for a push that is waiting for it. */
static bool passes_queue(const struct operation *operation, const struct script_message *message) {
    return !operation->transaction.is_throttled &&
           (message->watched_count > 0 || (operation->flags & OPERATION_FOR_MOVE) != 0 || message->key_count == 0 ||
            message->key_count > GROUP_KEYS_MAX);
}

/* Rivals in different shards could only take turns, so a node gathers them in the shard of their first key. A large
 * transaction stays, because only its client's shard throttles it. */
static uint32_t shard_to_run_in(const struct shard *shard, const struct operation *operation,
                                const struct script_message *message) {
    enum { MOVED_KEYS_MAX = 64, MOVED_BYTES_MAX = 128 * 1024 };
    const bool may_move = message->kind != SCRIPT_COMMAND && message->key_count <= MOVED_KEYS_MAX &&
                          operation->value.size <= MOVED_BYTES_MAX && operation->client == 0 &&
                          !operation->transaction.reads_snapshot;
    return may_move && transactions_collide_on(shard, operation->key)
               ? shard_of_partition(shard, ring_partition_of_key(shard->ring, operation->key))
               : shard->options.shard_index;
}

static void submit(struct shard *shard, const struct operation *operation, const struct origin *origin,
                   const struct script_message *message) {
    struct transaction_queue *queue = shard->transaction_queue;
    if (passes_queue(operation, message)) {
        transactions_begin(shard, operation, origin);
        return;
    }
    const uint32_t to_shard = shard_to_run_in(shard, operation, message);
    if (to_shard != shard->options.shard_index && origin->kind == ORIGIN_CLIENT) {
        router_ask_shard(shard, operation, origin, to_shard);
        return;
    }
    struct group_member *member = pool_take(&queue->member_pool);
    const bool is_snapshot = operation->transaction.reads_snapshot;
    member->snapshot_key_count = is_snapshot ? (uint32_t)message->key_count : 0;
    if ((!is_snapshot && add_keys(shard, member, message)) || !has_room_for(queue, operation)) {
        begin_waiting(shard, member, operation, origin);
        return;
    }
    struct transaction_group *group = group_new(queue);
    group_add(group, member, operation);
    begin_group(shard, group, *operation, *origin);
}

void transaction_queue_submit(struct shard *shard, const struct operation *operation, const struct origin *origin) {
    struct operation planned = *operation;
    struct script_message message;
    if (!script_message_decode(operation->value, &shard->scratch, &message)) {
        transactions_begin(shard, operation, origin);
        return;
    }
    planned.transaction.reads_snapshot = snapshot_is_worth_trying(shard, operation, &message);
    submit(shard, &planned, origin, &message);
}
