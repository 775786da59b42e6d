#include "front/transaction_queue.h"

#include "front/key_consistency.h"
#include "front/pending.h"
#include "front/replies.h"
#include "front/transaction_plan.h"
#include "wire/resp_writer.h"

enum {
    GROUP_KEYS_MAX = 16384, /* each member's keys count */
    GROUP_BYTES_MAX = 1024 * 1024,
    /* A group weighs as much as it has keys, up to a limit, so that one large transaction does not stop all others. */
    GROUP_WEIGHT_MAX = 1024,
    RUNNING_WEIGHT_MAX = 4 * GROUP_WEIGHT_MAX,
    CROWDED_BYTES = 1024 * 1024,
    KEYS_PER_DEADLINE = 8192, /* a group holds others back for one deadline, and another for so many keys */
    WAITING_DEADLINES_MAX = 2,
};

/* Keys with equal hashes count as one, which at worst delays a transaction. */
struct queue_key {
    struct map_node node;
    uint32_t users;
    uint32_t running_users;
    uint64_t mark; /* of the last transaction that added it, or of the last scan in which a user stayed behind */
};

/* Transactions can form a group if these are equal. */
struct transaction_class {
    enum script_kind kind;
    uint8_t protocol;
    uint8_t database;
    bool is_linearizable;
    uint64_t client; /* a tracking client's result names its keys, so it shares no group */
};

struct queued_transaction {
    struct list_node link;
    uint64_t token;
    struct instant waits_until; /* for other users of its keys */
    struct transaction_class class;
    struct blob operation; /* encoded; empty unless it may have to be submitted later */
    struct blob keys;      /* pointers to struct queue_key */
    uint32_t key_count;
    uint32_t reply_count; /* in a group of several */
};

struct group {
    struct list_node link;
    struct list members;
    uint32_t member_count;
    size_t key_count;
    size_t bytes;
    struct instant overdue_at;
};

void transaction_queue_init(struct transaction_queue *queue) {
    map_init(&queue->keys, 256);
    list_init(&queue->waiting);
    list_init(&queue->retries);
    list_init(&queue->groups);
    pool_init(&queue->key_pool, sizeof(struct queue_key), 256);
    pool_init(&queue->transaction_pool, sizeof(struct queued_transaction), 64);
    pool_init(&queue->group_pool, sizeof(struct group), 16);
    arena_init(&queue->scratch);
}

void transaction_queue_release(struct transaction_queue *queue) {
    map_release(&queue->keys);
    pool_release(&queue->key_pool);
    pool_release(&queue->transaction_pool);
    pool_release(&queue->group_pool);
    arena_release(&queue->scratch);
}

bool transaction_queue_is_crowded(const struct transaction_queue *queue) {
    return queue->waiting_bytes >= CROWDED_BYTES;
}

static struct queued_transaction *transaction_of(struct list_node *node) {
    return CONTAINER_OF(node, struct queued_transaction, link);
}

/* ---- keys ---- */

static struct queue_key **keys_of(const struct queued_transaction *transaction) {
    return (struct queue_key **)(void *)transaction->keys.data;
}

/* Returns whether another transaction uses one of the keys. */
static bool add_keys(struct front *front, struct queued_transaction *transaction,
                     const struct script_message *message) {
    struct transaction_queue *queue = &front->transaction_queue;
    const uint64_t mark = ++queue->next_mark;
    bool is_shared = false;
    transaction->keys = blob_take(&front->blobs, message->key_count * sizeof(struct queue_key *));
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
            keys_of(transaction)[transaction->key_count++] = key;
        }
    }
    return is_shared;
}

static void mark_running(const struct queued_transaction *transaction) {
    for (uint32_t i = 0; i < transaction->key_count; i++) {
        keys_of(transaction)[i]->running_users++;
    }
}

static void drop_keys(struct front *front, struct queued_transaction *transaction) {
    struct transaction_queue *queue = &front->transaction_queue;
    for (uint32_t i = 0; i < transaction->key_count; i++) {
        struct queue_key *key = keys_of(transaction)[i];
        key->running_users--;
        if (--key->users > 0) {
            queue->needs_scan = true;
        } else {
            map_remove(&queue->keys, &key->node);
            pool_give(&queue->key_pool, key);
        }
    }
    transaction->key_count = 0;
    blob_give(&front->blobs, &transaction->keys);
}

/* ---- groups ---- */

static struct group *group_new(struct transaction_queue *queue) {
    struct group *group = pool_take(&queue->group_pool);
    list_init(&group->members);
    return group;
}

static void group_add(struct group *group, struct queued_transaction *transaction) {
    list_push_back(&group->members, &transaction->link);
    group->member_count++;
    group->key_count += transaction->key_count;
    group->bytes += transaction->operation.size;
}

static size_t weight_of(const struct group *group) {
    return group->key_count < GROUP_WEIGHT_MAX ? group->key_count : GROUP_WEIGHT_MAX;
}

static void stop_holding_back(struct front *front, struct group *group) {
    struct transaction_queue *queue = &front->transaction_queue;
    if (!list_node_linked(&group->link)) {
        return;
    }
    list_remove(&group->link);
    queue->needs_scan = queue->needs_scan || queue->running_weight >= RUNNING_WEIGHT_MAX;
    queue->running_weight -= weight_of(group);
    for (struct list_node *node = list_first(&group->members); node != NULL; node = list_next(&group->members, node)) {
        drop_keys(front, transaction_of(node));
    }
}

/* Takes a member's part of its group's reply, in the form that it would have had alone. */
static struct view take_reply(const struct queued_transaction *member, struct view *replies, struct arena *arena) {
    struct view own = replies_take(replies, member->reply_count);
    if (member->class.kind != SCRIPT_BATCH) {
        return own;
    }
    struct buffer array = {0};
    resp_write_array(&array, member->reply_count);
    buffer_append_view(&array, own);
    own = arena_copy(arena, buffer_view(&array));
    buffer_release(&array);
    return own;
}

static void start_waiting(struct front *front);

static void end_group(struct answer *answer) {
    struct front *front = answer->front;
    struct transaction_queue *queue = &front->transaction_queue;
    struct group *group;
    memcpy((void *)&group, answer->pending->extra.data, sizeof(struct group *));
    stop_holding_back(front, group);
    struct result result = *answer->result;
    const bool is_shared = group->member_count > 1;
    const bool is_array = transaction_of(list_first(&group->members))->class.kind == SCRIPT_BATCH;
    if (is_shared && result.outcome != OUTCOME_DONE && result.outcome != OUTCOME_INDOUBT) {
        list_append(&queue->retries, &group->members);
    }
    /* Answering one member can start other work, which may overwrite the borrowed result. */
    struct view replies = is_shared ? arena_copy(answer->arena, result.object) : result.object;
    result.detail = arena_copy(answer->arena, result.detail);
    if (is_shared && is_array) {
        replies = replies_of_array(replies);
    }
    struct list_node *node;
    while ((node = list_take_first(&group->members)) != NULL) {
        struct queued_transaction *member = transaction_of(node);
        uint64_t token = member->token;
        result.object =
            is_shared && result.outcome == OUTCOME_DONE ? take_reply(member, &replies, answer->arena) : replies;
        blob_give(&front->blobs, &member->operation);
        pool_give(&queue->transaction_pool, member);
        front_complete(front, token, &result, front->now, answer->wall, answer->arena);
    }
    pool_give(&queue->group_pool, group);
    start_waiting(front);
}

static const struct pending_kind group_kind = {.gather = end_group, .outlives_session = true};

/* The group may have ended when this returns, so the operation must not borrow from it. */
static void run_group(struct front *front, struct group *group, const struct operation *operation) {
    struct transaction_queue *queue = &front->transaction_queue;
    uint64_t deadlines = 1 + group->key_count / KEYS_PER_DEADLINE;
    group->overdue_at = instant_after_ms(front->now, deadlines * front->options.deadline_ms);
    queue->running_weight += weight_of(group);
    list_push_back(&queue->groups, &group->link);
    for (struct list_node *node = list_first(&group->members); node != NULL; node = list_next(&group->members, node)) {
        mark_running(transaction_of(node));
    }
    struct pending *pending = pending_begin_apart(front, &group_kind);
    pending->extra = blob_copy(&front->blobs, view_of((const void *)&group, sizeof(struct group *)));
    pending->is_divisible = group->member_count > 1;
    pending_submit(front, pending, 0, operation);
}

static struct operation kept_operation(struct view encoded) {
    struct reader reader = reader_of(encoded);
    struct operation operation;
    bool is_valid = operation_decode(&reader, &operation);
    ENSURE(is_valid);
    return operation;
}

static struct script_message message_of(struct transaction_queue *queue, const struct operation *operation) {
    struct script_message message;
    bool is_valid = script_message_decode(operation->value, &queue->scratch, &message);
    ENSURE(is_valid && message.watched_count == 0);
    return message;
}

static uint32_t count_entries(struct transaction_queue *queue, struct view text) {
    struct reader reader = reader_of(text);
    struct batch_entry entry;
    uint32_t count = 0;
    while (batch_read(&reader, &queue->scratch, &entry)) {
        count++;
    }
    return count;
}

/* Returns one operation with the commands of all members. Its views point into `bytes`. */
static struct operation combine(struct transaction_queue *queue, struct group *group, struct buffer *bytes) {
    struct operation combined = kept_operation(blob_view(&transaction_of(list_first(&group->members))->operation));
    struct script_message message = message_of(queue, &combined);
    struct view *keys = NULL;
    struct buffer text = {0};
    message.key_count = 0;
    for (struct list_node *node = list_first(&group->members); node != NULL; node = list_next(&group->members, node)) {
        const struct operation operation = kept_operation(blob_view(&transaction_of(node)->operation));
        const struct script_message own = message_of(queue, &operation);
        transaction_plan_merge(&combined, &operation);
        transaction_of(node)->reply_count = count_entries(queue, own.text);
        buffer_append_view(&text, own.text);
        for (size_t i = 0; i < own.key_count; i++) {
            keys = arena_grow(&queue->scratch, keys, message.key_count, sizeof(*keys));
            keys[message.key_count++] = own.keys[i];
        }
    }
    message.text = buffer_view(&text);
    message.keys = keys;
    buffer_append_view(bytes, combined.key);
    script_message_encode(bytes, &message);
    combined.value = view_slice(buffer_view(bytes), combined.key.size, buffer_size(bytes) - combined.key.size);
    combined.key = view_slice(buffer_view(bytes), 0, combined.key.size);
    buffer_release(&text);
    arena_reset(&queue->scratch);
    return combined;
}

static void start_group(struct front *front, struct group *group) {
    if (group->member_count > 1) {
        struct buffer bytes = {0};
        const struct operation combined = combine(&front->transaction_queue, group, &bytes);
        run_group(front, group, &combined);
        buffer_release(&bytes);
        return;
    }
    struct queued_transaction *only = transaction_of(list_first(&group->members));
    struct blob encoded = only->operation;
    const struct operation operation = kept_operation(blob_view(&encoded));
    only->operation = (struct blob){0};
    run_group(front, group, &operation);
    blob_give(&front->blobs, &encoded);
}

/* ---- waiting ---- */

static bool may_start(const struct queued_transaction *transaction, uint64_t scan, struct instant now) {
    for (uint32_t i = 0; i < transaction->key_count && now.ns < transaction->waits_until.ns; i++) {
        const struct queue_key *key = keys_of(transaction)[i];
        if (key->running_users > 0 || key->mark == scan) {
            return false;
        }
    }
    return true;
}

static bool may_join(const struct group *group, const struct queued_transaction *transaction) {
    const struct transaction_class *class = &transaction_of(list_first(&group->members))->class;
    return class->kind == transaction->class.kind && class->protocol == transaction->class.protocol &&
           class->database == transaction->class.database &&
           class->is_linearizable == transaction->class.is_linearizable && class->client == 0 &&
           transaction->class.client == 0 && group->key_count + transaction->key_count <= GROUP_KEYS_MAX &&
           group->bytes + transaction->operation.size <= GROUP_BYTES_MAX;
}

/* Takes the first transaction that can start, and all that can join it. Returns NULL if there is none. */
static struct group *take_next_group(struct transaction_queue *queue, struct instant now) {
    const uint64_t scan = ++queue->next_mark;
    struct group *group = NULL;
    struct list_node *next;
    for (struct list_node *node = list_first(&queue->waiting); node != NULL; node = next) {
        struct queued_transaction *transaction = transaction_of(node);
        next = list_next(&queue->waiting, node);
        if ((group == NULL || may_join(group, transaction)) && may_start(transaction, scan, now)) {
            group = group != NULL ? group : group_new(queue);
            list_remove(node);
            queue->waiting_bytes -= transaction->operation.size;
            group_add(group, transaction);
            continue;
        }
        for (uint32_t i = 0; i < transaction->key_count; i++) {
            keys_of(transaction)[i]->mark = scan;
        }
    }
    return group;
}

/* Retries do not wait for each other, because each of them may take until its deadline to fail again. */
static void start_waiting(struct front *front) {
    struct transaction_queue *queue = &front->transaction_queue;
    if (queue->is_starting) {
        return;
    }
    queue->is_starting = true;
    while (queue->needs_scan || !list_empty(&queue->retries)) {
        struct list_node *retry = list_take_first(&queue->retries);
        struct group *group = NULL;
        if (retry != NULL) {
            group = group_new(queue);
            group_add(group, transaction_of(retry));
        } else {
            group = queue->running_weight < RUNNING_WEIGHT_MAX ? take_next_group(queue, front->now) : NULL;
            queue->needs_scan = group != NULL;
        }
        if (group != NULL) {
            start_group(front, group);
        }
    }
    queue->is_starting = false;
}

void transaction_queue_submit(struct front *front, const struct operation *operation, uint64_t token) {
    struct transaction_queue *queue = &front->transaction_queue;
    struct queued_transaction *transaction = pool_take(&queue->transaction_pool);
    const struct script_message message = message_of(queue, operation);
    transaction->token = token;
    transaction->class = (struct transaction_class){message.kind, message.protocol, message.database,
                                                    key_is_linearizable(front, operation->key), operation->client};
    bool is_shared = add_keys(front, transaction, &message);
    arena_reset(&queue->scratch);
    if (!is_shared && queue->running_weight < RUNNING_WEIGHT_MAX) {
        struct group *group = group_new(queue);
        group_add(group, transaction);
        run_group(front, group, operation);
        return;
    }
    struct buffer encoded = {0};
    operation_encode(&encoded, operation);
    transaction->operation = blob_copy(&front->blobs, buffer_view(&encoded));
    buffer_release(&encoded);
    transaction->waits_until =
        instant_after_ms(front->now, WAITING_DEADLINES_MAX * (uint64_t)front->options.deadline_ms);
    queue->waiting_bytes += transaction->operation.size;
    list_push_back(&queue->waiting, &transaction->link);
}

void transaction_queue_tick(struct front *front) {
    struct list *groups = &front->transaction_queue.groups;
    struct list_node *next;
    for (struct list_node *node = list_first(groups); node != NULL; node = next) {
        struct group *group = CONTAINER_OF(node, struct group, link);
        next = list_next(groups, node);
        if (front->now.ns >= group->overdue_at.ns) {
            stop_holding_back(front, group);
        }
    }
    start_waiting(front);
}
