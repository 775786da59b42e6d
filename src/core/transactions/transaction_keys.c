#include "transactions/transaction_keys.h"

#include "consensus/lookahead.h"
#include "coordinator/locks/locks.h"
#include "coordinator/regions/region_choice.h"
#include "replica/replica_answers.h"
#include "ring/database.h"
#include "shared/leader_region.h"
#include "shared/shard_state.h"
#include "version/object_codec.h"
#include "wire/operations/operation_cost.h"

bool transaction_decode_message(const struct operation *operation, struct arena *arena,
                                struct script_message *ret_message) {
    if (operation->kind == OPERATION_PROGRAM) {
        return script_message_decode(operation->value, arena, ret_message);
    }
    *ret_message = (struct script_message){.kind = SCRIPT_COMMAND, .keys = &operation->key, .key_count = 1};
    return true;
}

static struct transaction_key *find_key(const struct shard *shard, const struct transaction *transaction,
                                        bool is_question, struct view name, uint64_t hash) {
    MAP_FOR_EACH_MATCH (struct transaction_key, key, by_name, &shard->transactions->names, hash) {
        if (key->transaction == transaction && key->is_question == is_question &&
            view_equal(blob_view(&key->name), name)) {
            return key;
        }
    }
    return NULL;
}

/* Keys of one partition that different regions coordinate count as keys of different partitions. */
static void link_in_partition(struct shard *shard, struct transaction_key *key) {
    key->partition = ring_partition_of_key(shard->ring, blob_view(&key->name));
    const struct region region = ring_home(region_choose_for_lock(shard, blob_view(&key->name)));
    const uint64_t number = key->transaction->number * LIMIT_REGIONS + region.value;
    /* An odd factor keeps the numbers distinct, and spreads them over the buckets. */
    uint64_t id = (number * PARTITION_COUNT_MOST + key->partition.value) * UINT64_C(0x9e3779b97f4a7c15);
    id ^= id >> 32;
    struct map_node *node = map_first(&shard->transactions->partitions, id);
    if (node == NULL) {
        map_insert(&shard->transactions->partitions, &key->by_partition, id);
        key->first_in_partition = key;
    } else {
        key->first_in_partition = CONTAINER_OF(node, struct transaction_key, by_partition);
        key->first_in_partition->last_in_partition->next_in_partition = key;
    }
    key->first_in_partition->last_in_partition = key;
}

/* Leaders ask only their own region for an outcome. */
static void note_consistency(const struct shard *shard, struct transaction *transaction, struct view name) {
    const struct keyspace *keyspace = keyspace_of_key(shard->options.keyspaces, name);
    const bool is_linearizable = keyspace_is_linearizable(keyspace);
    const struct transaction_key *first = CONTAINER_OF(list_first(&transaction->keys), struct transaction_key, link);
    transaction->meets_switch = transaction->meets_switch || keyspace_switches_key(keyspace, name);
    transaction->is_linearizable = is_linearizable || (transaction->key_count > 0 && transaction->is_linearizable);
    if (transaction->key_count > 0 && transaction->is_linearizable &&
        region_choose_for_lock(shard, name) != region_choose_for_lock(shard, blob_view(&first->name))) {
        transaction->is_mixed = true;
    }
}

/* All declared keys are added before the first is locked, so their cache misses can overlap. */
static void prefetch_key(struct shard *shard, const struct transaction_key *key) {
    if (shard_of_partition(shard, key->partition) == shard->options.shard_index) {
        lookahead_partition(shard, key->partition);
        replica_prefetch(shard, key->partition, blob_view(&key->name));
    }
}

struct transaction_key *transaction_keys_add(struct shard *shard, struct transaction *transaction, struct list *keys,
                                             struct view name) {
    bool is_question = keys == &transaction->questions;
    uint64_t hash = hash64(name, transaction->chance.seed);
    struct transaction_key *key = find_key(shard, transaction, is_question, name, hash);
    if (key != NULL) {
        return key;
    }
    key = pool_take(&shard->transactions->key_pool);
    key->id = shard->next_request++;
    key->transaction = transaction;
    key->is_question = is_question;
    key->name = blob_copy(&shard->blobs, name);
    map_insert(&shard->transactions->keys, &key->node, key->id);
    map_insert(&shard->transactions->names, &key->by_name, hash);
    list_push_back(keys, &key->link);
    if (!is_question) {
        link_in_partition(shard, key);
        prefetch_key(shard, key);
        note_consistency(shard, transaction, name);
        transaction->unasked = transaction->unasked == NULL ? &key->link : transaction->unasked;
        transaction->key_count++;
        transaction->work_ns += COST_LOCK_NS;
    }
    return key;
}

void transaction_key_keep_read(struct shard *shard, struct transaction_key *key, struct view bytes) {
    struct transaction *transaction = key->transaction;
    if (transaction->read_bytes <= shard->load.budget.transaction_bytes) {
        transaction->read_bytes -= key->held.size > 0 ? key->held.size + LOCK_OVERHEAD_BYTES : 0;
        transaction->read_bytes += bytes.size > 0 ? bytes.size + LOCK_OVERHEAD_BYTES : 0;
        blob_give(&shard->blobs, &key->held);
        key->held = blob_copy(&shard->blobs, bytes);
    }
}

size_t transaction_keys_add_declared(struct shard *shard, struct transaction *transaction,
                                     const struct script_message *message, size_t first, size_t count) {
    size_t at = first;
    for (; at < first + count && at < message->key_count + message->watched_count; at++) {
        struct view name = at < message->key_count
                               ? database_stored(message->database, message->keys[at], &shard->scratch)
                               : message->watched[at - message->key_count].key;
        if (name.size <= LIMIT_KEY_BYTES) { /* a script can pass other data in KEYS */
            (void)transaction_keys_add(shard, transaction, &transaction->keys, name);
        }
    }
    return at - first;
}

struct held_message transaction_key_decode(const struct transaction_key *key, struct arena *arena,
                                           struct object *ret_object) {
    struct held_message held;
    *ret_object = object_empty();
    bool is_valid = held_message_decode(blob_view(&key->held), &held) &&
                    (held.object.size == 0 || object_decode(held.object, arena, ret_object));
    ENSURE(is_valid);
    return held;
}

bool transaction_keys_free(struct shard *shard, struct list *keys, size_t count) {
    struct list_node *node;
    for (; count > 0 && (node = list_take_first(keys)) != NULL; count--) {
        struct transaction_key *key = CONTAINER_OF(node, struct transaction_key, link);
        map_remove(&shard->transactions->keys, &key->node);
        map_remove(&shard->transactions->names, &key->by_name);
        if (key->first_in_partition == key) {
            map_remove(&shard->transactions->partitions, &key->by_partition);
        }
        blob_give(&shard->blobs, &key->name);
        blob_give(&shard->blobs, &key->held);
        buffer_release(&key->changes);
        buffer_release(&key->fetched);
        pool_give(&shard->transactions->key_pool, key);
    }
    return list_empty(keys);
}

void transaction_rest(struct shard *shard, struct transaction *transaction, uint32_t ms) {
    transaction->is_resting = true;
    timers_schedule(&shard->timers, &transaction->alarm.timer, instant_after_ms(shard_now(shard), ms));
}

uint32_t transaction_left_ms(const struct shard *shard, const struct transaction *transaction) {
    uint64_t now = shard_now(shard).ns;
    return now < transaction->until.ns ? (uint32_t)((transaction->until.ns - now) / NS_PER_MS) : 0;
}

bool transaction_has_time_to_commit(const struct shard *shard, const struct transaction *transaction) {
    enum { COMMIT_TIME_DIVISOR = 8 };
    return transaction_left_ms(shard, transaction) > transaction->operation.deadline_ms / COMMIT_TIME_DIVISOR;
}

void transaction_take_failure(struct shard *shard, struct transaction *transaction, const struct result *result) {
    transaction->failure = result->outcome;
    transaction->reason = result->reason;
    blob_give(&shard->blobs, &transaction->detail);
    transaction->detail = blob_copy(&shard->blobs, result->detail);
}
