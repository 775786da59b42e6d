#include "transactions/transaction_commit.h"

#include "base/mutant.h"
#include "coordinator/router.h"
#include "members/flush.h"
#include "shared/shard_state.h"
#include "wire/group_message.h"
#include "wire/limit_errors.h"

/* A SETTLE is valid for less time than a paused holder counts as reachable (links/lane.h). After that time another
 * node may lock the key. */
enum { SETTLE_MS = RELAY_TRY_MS };
/* A SETTLE must fit into one message. */
enum { SETTLE_BYTES_MAX = LIMIT_MESSAGE_BYTES - 1024 * 1024 };

/* One SETTLE for the key and all that belong with it. Without changes nobody waits for the answer. */
static void settle_with(struct shard *shard, struct transaction *transaction, struct transaction_key *first,
                        bool writes) {
    struct buffer message;
    bool changes = false;
    buffer_init(&message);
    settle_begin(&message, transaction->chance.wall);
    for (struct transaction_key *key = first; key != NULL; key = key->next_in_partition) {
        if (key->state != KEY_HELD || !transaction_keys_share_holder(first, key)) {
            continue;
        }
        struct settle_part part = {.hold = key->hold, .key = blob_view(&key->name)};
        part.changes = writes ? buffer_view(&key->changes) : (struct view){0};
        changes = changes || part.changes.size > 0;
        settle_add(&message, &part);
        key->state = KEY_FREE;
    }
    first->state = changes ? KEY_SETTLING : KEY_FREE;
    uint32_t left = transaction_left_ms(shard, transaction);
    /* It is never too late to let go, though a script ran since the step began. */
    uint32_t time_ms = !changes ? transaction->operation.deadline_ms : left > 0 ? left : 1;
    /* A message's age counts from the start of its step, but the time of a long run was not spent on the way. */
    uint32_t late_ms = changes ? (uint32_t)((shard_clock(shard).ns - shard_now(shard).ns) / NS_PER_MS) : 0;
    const struct operation operation = {
        .kind = OPERATION_SETTLE,
        .key = blob_view(&first->name),
        .value = buffer_view(&message),
        .deadline_ms = time_ms,
        .stamp_ms = changes && time_ms > SETTLE_MS + late_ms ? SETTLE_MS + late_ms : time_ms,
        .target = first->holder,
    };
    const struct origin origin = {.kind = changes ? ORIGIN_TRANSACTION : ORIGIN_NOBODY, .token = first->id};
    transaction->awaited += changes ? 1 : 0;
    router_route(shard, &operation, &origin);
    buffer_release(&message);
}

void transaction_unlock_all(struct shard *shard, struct transaction *transaction) {
    for (struct list_node *node = list_first(&transaction->keys); node != NULL;
         node = list_next(&transaction->keys, node)) {
        struct transaction_key *key = CONTAINER_OF(node, struct transaction_key, link);
        if (key->state == KEY_HELD) {
            settle_with(shard, transaction, key, false);
        }
        buffer_clear(&key->changes);
    }
}

/* Partitions commit in this order, so that a value reaches its destination before it leaves its source. A destination
 * can lose values too, as when RENAME replaces a key. */
enum commit_round { ROUND_LOSES_NOTHING, ROUND_LOSES_AND_GAINS, ROUND_ONLY_LOSES };

static enum commit_round round_of(const struct transaction_key *key) {
    const struct transaction_key *first = key->first_in_partition;
    if (first->takes_away == MUTANT(MOVE_TAKES_FIRST)) {
        return ROUND_LOSES_NOTHING;
    }
    return first->adds ? ROUND_LOSES_AND_GAINS : ROUND_ONLY_LOSES;
}

/* Sends the SETTLEs of the earliest round that still has locked keys. */
static void settle_next_round(struct shard *shard, struct transaction *transaction) {
    enum commit_round next = ROUND_ONLY_LOSES;
    for (struct list_node *node = list_first(&transaction->keys); node != NULL;
         node = list_next(&transaction->keys, node)) {
        const struct transaction_key *key = CONTAINER_OF(node, struct transaction_key, link);
        next = key->state == KEY_HELD && round_of(key) < next ? round_of(key) : next;
    }
    transaction->is_asking = true;
    for (struct list_node *node = list_first(&transaction->keys); node != NULL;
         node = list_next(&transaction->keys, node)) {
        struct transaction_key *key = CONTAINER_OF(node, struct transaction_key, link);
        if (key->state == KEY_HELD && round_of(key) == next && !transaction->must_restart) {
            settle_with(shard, transaction, key, true);
        }
    }
    transaction->is_asking = false;
}

static uint32_t count_added(const struct object *before, const struct object *after) {
    uint32_t added = 0;
    for (uint32_t i = 0; i < after->value_count; i++) {
        const struct value *value = &after->values[i];
        added += value->type != VALUE_TOMBSTONE && object_find(before, value->dot) == NULL ? 1 : 0;
    }
    const struct collection_part *part = after->collection;
    bool has_grown =
        part != NULL && part->kind != VALUE_TOMBSTONE && part->added.value > object_greatest_time(before).value;
    return added + (has_grown ? 1 : 0);
}

/* Something was live there, and no more is now than before. Elements that have only moved from the object's values into
 * its collection part are not lost. */
static bool has_taken_away(const struct object *before, const struct object *after, struct wall_time now) {
    struct expiry hour = object_hour(before);
    uint32_t lost = 0;
    uint64_t for_part = part_count(before->collection);
    for (uint32_t i = 0; i < before->value_count; i++) {
        const struct value *value = &before->values[i];
        bool is_gone = value_is_live_in(value, hour, now) && object_find(after, value->dot) == NULL;
        bool may_have_moved = after->collection != NULL && value_is_element(value);
        lost += is_gone && !may_have_moved ? 1 : 0;
        for_part += is_gone && may_have_moved ? 1 : 0;
    }
    lost += for_part > part_count(after->collection) ? 1 : 0;
    return lost > 0 && lost > count_added(before, after);
}

static bool settles_fit(const struct transaction *transaction) {
    for (struct list_node *node = list_first(&transaction->keys); node != NULL;
         node = list_next(&transaction->keys, node)) {
        const struct transaction_key *first = CONTAINER_OF(node, struct transaction_key, link);
        size_t bytes = 0;
        for (const struct transaction_key *key = first->first_in_partition == first ? first : NULL; key != NULL;
             key = key->next_in_partition) {
            bytes += key->name.size + buffer_size(&key->changes) + 3 * VARINT_BYTES_MOST;
        }
        if (bytes > SETTLE_BYTES_MAX) {
            return false;
        }
    }
    return true;
}

void transaction_commit_plan(struct shard *shard, struct transaction *transaction) {
    (void)shard;
    for (struct list_node *node = list_first(&transaction->keys); node != NULL;
         node = list_next(&transaction->keys, node)) {
        struct transaction_key *key = CONTAINER_OF(node, struct transaction_key, link);
        key->takes_away = false;
        key->adds = false;
    }
}

bool transaction_commit_prepare_key(struct shard *shard, struct transaction_key *key, const struct object *before,
                                    const struct draft *after) {
    struct transaction_key *first = key->first_in_partition;
    first->takes_away = first->takes_away || has_taken_away(before, &after->object, key->transaction->chance.wall);
    first->adds = first->adds || count_added(before, &after->object) > 0;
    /* A flush that is asked for from now on removes this write too. */
    struct hybrid_time last = {after->stamp.time.value - 1};
    clock_observe(&shard->clock, shard_wall(shard), last);
    flush_sum_carried(shard, last);
    return true;
}

void transaction_commit_begin(struct shard *shard, struct transaction *transaction) {
    transaction->phase = PHASE_COMMITTING;
    if (settles_fit(transaction)) {
        settle_next_round(shard, transaction);
    } else {
        transaction_take_failure(shard, transaction,
                                 &(struct result){.outcome = OUTCOME_REFUSED, .detail = VIEW(LIMIT_ERROR_SLOT_WRITES)});
    }
}

static bool has_locked_key(const struct transaction *transaction) {
    const struct list_node *node = list_first(&transaction->keys);
    while (node != NULL && CONTAINER_OF(node, struct transaction_key, link)->state != KEY_HELD) {
        node = list_next(&transaction->keys, node);
    }
    return node != NULL;
}

enum commit_state transaction_commit_advance(struct shard *shard, struct transaction *transaction) {
    bool is_whole = transaction->failure == OUTCOME_DONE && !transaction->must_restart && !transaction->is_in_doubt;
    if (is_whole && has_locked_key(transaction)) {
        settle_next_round(shard, transaction);
        return COMMIT_UNDER_WAY;
    }
    if (is_whole) {
        return COMMIT_DONE;
    }
    if (transaction->has_written || transaction->is_in_doubt) {
        return COMMIT_IN_DOUBT;
    }
    return transaction->must_restart ? COMMIT_LOST_LOCKS : COMMIT_REFUSED;
}

/* Whoever holds them did not look at the SETTLE, which was too old, and holds them still. */
static void hold_on(const struct transaction_key *settled) {
    for (struct transaction_key *key = settled->first_in_partition; key != NULL; key = key->next_in_partition) {
        key->state = key->state == KEY_FREE && transaction_keys_share_holder(settled, key) ? KEY_HELD : key->state;
    }
}

void transaction_commit_answered(struct shard *shard, struct transaction_key *key, const struct result *result) {
    struct transaction *transaction = key->transaction;
    key->state = KEY_FREE;
    if (result->outcome == OUTCOME_DONE) {
        transaction->has_written = true;
    } else if (result->outcome == OUTCOME_INDOUBT) {
        transaction->is_in_doubt = true;
    } else if (result->outcome == OUTCOME_REFUSED) {
        transaction_take_failure(shard, transaction, result);
    } else {
        transaction->must_restart = true; /* nothing was written there */
        if (result->outcome != OUTCOME_UNCHANGED) {
            hold_on(key);
        }
    }
}
