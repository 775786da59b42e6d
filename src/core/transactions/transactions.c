#include "transactions/transactions.h"

#include "base/mutant.h"
#include "coordinator/locks.h"
#include "coordinator/old_formats.h"
#include "coordinator/router.h"
#include "links/lane.h"
#include "members/flush.h"
#include "replica/collections.h"
#include "ring/database.h"
#include "shared/kept_operation.h"
#include "shared/shard_state.h"
#include "transactions/atomic_batch.h"
#include "transactions/transaction_commit.h"
#include "transactions/transaction_keys.h"
#include "transactions/transfer.h"
#include "wire/group_message.h"
#include "wire/limit_errors.h"

enum { REST_MS = 5, LONG_RUNS_MOST = 3, TRANSFERS_MAX = 3 };

/* Locks that are requested at once. More would crowd out other clients' requests at the coordinators. */
enum { LOCK_WINDOW = 256 };

void transactions_init(struct shard *shard) {
    map_init(&shard->transactions->keys, 64);
    map_init(&shard->transactions->names, 64);
    map_init(&shard->transactions->partitions, 64);
    list_init(&shard->transactions->all);
    list_init(&shard->transactions->with_transfers);
    pool_init(&shard->transactions->pool, sizeof(struct transaction), 16);
    pool_init(&shard->transactions->key_pool, sizeof(struct transaction_key), 64);
}

static void drop_transfer(struct transaction *transaction) {
    if (transaction->transfer != NULL) {
        transfer_free(transaction->transfer);
        list_remove(&transaction->with_transfer);
        transaction->transfer = NULL;
    }
}

void transactions_release(struct shard *shard) {
    struct list_node *node;
    while ((node = list_take_first(&shard->transactions->all)) != NULL) {
        drop_transfer(CONTAINER_OF(node, struct transaction, all));
        transaction_keys_free(shard, &CONTAINER_OF(node, struct transaction, all)->keys);
        transaction_keys_free(shard, &CONTAINER_OF(node, struct transaction, all)->questions);
    }
    map_release(&shard->transactions->keys);
    map_release(&shard->transactions->names);
    map_release(&shard->transactions->partitions);
    pool_release(&shard->transactions->pool);
    pool_release(&shard->transactions->key_pool);
}

/* ---- asking ---- */

/* A transfer moves the transaction's end on, but a lock gets no more time than the transaction had at first. */
static void ask(struct shard *shard, struct transaction_key *key, bool may_wait) {
    const uint32_t left = transaction_left_ms(shard, key->transaction);
    const uint32_t at_first = key->transaction->operation.deadline_ms;
    const struct origin origin = {.kind = ORIGIN_TRANSACTION, .token = key->id};
    key->state = KEY_ASKED;
    key->transaction->awaited++;
    const struct operation operation = {
        .kind = OPERATION_PUT,
        .flags = OPERATION_HOLD,
        .write_quorum = key->transaction->operation.write_quorum,
        .key = blob_view(&key->name),
        .deadline_ms = left < at_first ? left : at_first,
        .addend = (int64_t)key->transaction->age,
        .offset = may_wait ? 1 : 0,
    };
    router_route(shard, &operation, &origin);
}

static void ask_cluster(struct shard *shard, struct transaction *transaction) {
    transaction->is_asking = true;
    for (struct list_node *node = list_first(&transaction->questions); node != NULL;
         node = list_next(&transaction->questions, node)) {
        struct transaction_key *question = CONTAINER_OF(node, struct transaction_key, link);
        const struct origin origin = {.kind = ORIGIN_TRANSACTION, .token = question->id};
        struct operation operation = {.kind = OPERATION_LIST, .value = blob_view(&question->name)};
        (void)scripting_question_decode(blob_view(&question->name), &operation);
        operation.deadline_ms = transaction_left_ms(shard, transaction);
        if (question->state == KEY_FREE) {
            question->state = KEY_ASKED;
            transaction->awaited++;
            router_route(shard, &operation, &origin);
        }
    }
    transaction->is_asking = false;
}

/* The answers of other threads are valid only under the locks that they were asked with. */
static void forget_thread_answers(struct shard *shard, struct transaction *transaction) {
    for (struct list_node *node = list_first(&transaction->questions); node != NULL;
         node = list_next(&transaction->questions, node)) {
        struct transaction_key *question = CONTAINER_OF(node, struct transaction_key, link);
        struct operation operation;
        if (scripting_question_decode(blob_view(&question->name), &operation)) {
            transaction_key_keep_read(shard, question, (struct view){0});
            question->state = KEY_FREE;
        }
    }
}

/* The next of those that are free; a single one may wait for anybody, since nothing else is held. */
static void ask_next_keys(struct shard *shard, struct transaction *transaction) {
    uint32_t asked = 0;
    transaction->is_asking = true;
    while (transaction->unasked != NULL && asked < LOCK_WINDOW) {
        struct transaction_key *key = CONTAINER_OF(transaction->unasked, struct transaction_key, link);
        transaction->unasked = list_next(&transaction->keys, &key->link);
        if (key->state == KEY_FREE) {
            ask(shard, key, transaction->key_count == 1);
            asked++;
        }
    }
    transaction->is_asking = false;
}

static bool has_any(const struct list *keys, enum key_state state) {
    bool has_any = false;
    for (struct list_node *node = list_first(keys); node != NULL; node = list_next(keys, node)) {
        has_any = has_any || CONTAINER_OF(node, struct transaction_key, link)->state == state;
    }
    return has_any;
}

/* ---- the end ---- */

static void end(struct shard *shard, struct transaction *transaction, const struct result *result) {
    struct origin origin = transaction->origin;
    struct result told = *result;
    told.object = arena_copy(&shard->scratch, told.object);
    told.detail = arena_copy(&shard->scratch, told.detail);
    transaction_commit_release(shard, transaction);
    drop_transfer(transaction);
    transaction_keys_free(shard, &transaction->keys);
    transaction_keys_free(shard, &transaction->questions);
    list_remove(&transaction->all);
    timers_cancel(&shard->timers, &transaction->alarm.timer);
    blob_give(&shard->blobs, &transaction->bytes);
    blob_give(&shard->blobs, &transaction->reply);
    blob_give(&shard->blobs, &transaction->published);
    blob_give(&shard->blobs, &transaction->detail);
    pool_give(&shard->transactions->pool, transaction);
    origin_answer(shard, &origin, &told);
}

static void end_with(struct shard *shard, struct transaction *transaction, enum outcome outcome, const char *detail) {
    struct result result = {.outcome = outcome, .detail = view_of_string(detail)};
    end(shard, transaction, &result);
}

static void end_refused(struct shard *shard, struct transaction *transaction, struct view error) {
    end(shard, transaction, &(struct result){.outcome = OUTCOME_REFUSED, .detail = error});
}

static void end_done(struct shard *shard, struct transaction *transaction) {
    struct result result = {.outcome = OUTCOME_DONE, .object = blob_view(&transaction->reply)};
    scripting_tell(shard, blob_view(&transaction->published));
    end(shard, transaction, &result);
}

/* Begins anew in a later step: within this one the time stands still, and nothing that was in the way would be gone. */
static void rest(struct shard *shard, struct transaction *transaction) {
    transaction_unlock_all(shard, transaction);
    transaction->is_resting = true;
    transaction->alarm.kind = ALARM_TRANSACTION;
    timers_schedule(&shard->timers, &transaction->alarm.timer, instant_after_ms(shard_now(shard), REST_MS));
}

/* ---- running ---- */

/* Keys of one partition are held by different nodes, and can't be written together. */
static bool is_split(const struct transaction *transaction) {
    for (struct list_node *node = list_first(&transaction->keys); node != NULL;
         node = list_next(&transaction->keys, node)) {
        const struct transaction_key *key = CONTAINER_OF(node, struct transaction_key, link);
        if (!transaction_keys_share_holder(key->first_in_partition, key)) {
            return true;
        }
    }
    return false;
}

/* Both results were checked when the answer came. */
static struct held_message decode_held(struct shard *shard, const struct transaction_key *key,
                                       struct object *ret_object) {
    struct held_message held;
    *ret_object = object_empty();
    bool is_valid = held_message_decode(blob_view(&key->held), &shard->scratch, &held) &&
                    (held.object.size == 0 || object_decode(held.object, &shard->scratch, ret_object));
    ENSURE(is_valid);
    return held;
}

/* The copies of all keys, in their order. */
static void lay_out(struct shard *shard, struct transaction *transaction, struct scripting_key *keys) {
    size_t count = 0;
    for (struct list_node *node = list_first(&transaction->keys); node != NULL;
         node = list_next(&transaction->keys, node)) {
        struct transaction_key *key = CONTAINER_OF(node, struct transaction_key, link);
        struct object object;
        const struct held_message held = decode_held(shard, key, &object);
        buffer_clear(&key->changes);
        keys[count++] = (struct scripting_key){
            .key = blob_view(&key->name),
            .copy = {.object = object,
                     .stamp = held.stamp,
                     .rule = keyspace_of_key(shard->options.keyspaces, blob_view(&key->name))->conflict,
                     .trees = locked_nodes_env(shard, &key->nodes, blob_view(&key->name), &object, key->holder)},
            .reserved = held.reserved,
            .reserved_count = held.reserved_count,
            .changes = &key->changes,
        };
    }
}

/* What the run lacked joins the rest. False: it is too much. */
static bool add_lacked(struct shard *shard, struct transaction *transaction) {
    transaction_keys_add_all(shard, transaction, &transaction->keys, scripting_lacked(shard));
    transaction_keys_add_all(shard, transaction, &transaction->questions, scripting_asked(shard));
    return transaction->key_count <= transaction->key_count_max && transaction->runs < TRANSACTION_RUNS_MOST;
}

/* Asks for the tree nodes that the run has missed. If they do not fit their parents, it starts again instead. */
static void fetch_nodes(struct shard *shard, struct transaction *transaction, const struct scripting_key *keys) {
    size_t at = 0;
    transaction->is_asking = true;
    for (struct list_node *node = list_first(&transaction->keys); node != NULL;
         node = list_next(&transaction->keys, node)) {
        struct transaction_key *key = CONTAINER_OF(node, struct transaction_key, link);
        const struct draft *copy = &keys[at++].copy;
        const struct orset *failed = copy->trees->failed;
        if (failed == NULL) {
            continue;
        }
        bool is_waiting = orset_status(failed) == FOREST_WAITING;
        if (is_waiting) {
            key->state = KEY_FETCHING;
            shard->transactions->node_requests++;
            transaction->awaited++;
        } else {
            transaction->must_restart = true;
        }
        struct operation operation = locked_nodes_request(shard, &key->nodes, blob_view(&key->name),
                                                          copy->object.collection, key->holder, !is_waiting);
        operation.deadline_ms = transaction_left_ms(shard, transaction);
        router_route(shard, &operation,
                     &(struct origin){.kind = is_waiting ? ORIGIN_TRANSACTION : ORIGIN_NOBODY, .token = key->id});
    }
    transaction->is_asking = false;
}

/* `before` has the objects as they were read. Returns false if a tree node is missing. */
static bool prepare_commit(struct shard *shard, struct transaction *transaction, const struct object *before,
                           const struct scripting_key *keys) {
    size_t at = 0;
    bool is_complete = true;
    transaction_commit_plan(shard, transaction);
    for (struct list_node *node = list_first(&transaction->keys); node != NULL;
         node = list_next(&transaction->keys, node), at++) {
        struct transaction_key *key = CONTAINER_OF(node, struct transaction_key, link);
        if (buffer_size(&key->changes) > 0) {
            is_complete = transaction_commit_prepare_key(shard, key, &before[at], &keys[at].copy) && is_complete;
        }
    }
    return is_complete;
}

/* What one SETTLE writes is written as a whole, or not at all. Several are not, once a hold is over or a SETTLE is too
 * old; and a node that has stood still for two heartbeats holds nothing any more. */
static bool ran_for_too_long(const struct transaction *transaction, uint64_t ran_ns) {
    const struct transaction_key *first = NULL;
    bool takes_away = false;
    bool has_several = false;
    for (struct list_node *node = list_first(&transaction->keys); node != NULL;
         node = list_next(&transaction->keys, node)) {
        const struct transaction_key *key = CONTAINER_OF(node, struct transaction_key, link);
        if (buffer_size(&key->changes) > 0) {
            first = first == NULL ? key : first;
            has_several = has_several || !transaction_keys_share_holder(first, key);
            takes_away = takes_away || key->first_in_partition->takes_away;
        }
    }
    uint64_t most_ms = takes_away ? HEARTBEAT_MS : 2 * HEARTBEAT_MS; /* what takes away is written last */
    return has_several && ran_ns > most_ms * NS_PER_MS;
}

/* Some keys may have been read or held before a flush, and others after it. */
static bool meets_flush(struct shard *shard, const struct transaction *transaction, const struct scripting_key *keys) {
    bool meets = flush_was_under_way(shard, transaction->flush_words);
    for (uint32_t i = 0; i < transaction->key_count && !meets; i++) {
        const struct object *object = &keys[i].copy.object;
        struct object left;
        meets = !floor_leaves(shard, keys[i].key, object, &left) || left.value_count < object->value_count ||
                collections_have_flushed(shard, keys[i].key, object);
    }
    return meets;
}

/* What was written on the copies becomes SETTLEs. False: the transaction has ended. */
static bool write_changes(struct shard *shard, struct transaction *transaction, uint64_t ran_ns) {
    if (transaction_commit_has_record(transaction) || !ran_for_too_long(transaction, ran_ns)) {
        transaction->published = blob_copy(&shard->blobs, scripting_published(shard));
        transaction_commit_begin(shard, transaction);
        return true;
    }
    if (++transaction->long_runs < LONG_RUNS_MOST) {
        rest(shard, transaction); /* maybe the thread was kept from running */
        return true;
    }
    end_with(shard, transaction, OUTCOME_REFUSED, LIMIT_ERROR_LONG_RUN);
    return false;
}

/* The run has left one write to a transfer. Its other changes wait until that has finished. Returns false if the
 * transaction has ended. */
static bool begin_transfer(struct shard *shard, struct transaction *transaction, const struct operation *write) {
    struct transfer_lock *locks = ARENA_ARRAY(&shard->scratch, struct transfer_lock, transaction->key_count);
    struct transfer_lock *lock = locks;
    for (struct list_node *node = list_first(&transaction->keys); node != NULL;
         node = list_next(&transaction->keys, node), lock++) {
        struct transaction_key *key = CONTAINER_OF(node, struct transaction_key, link);
        lock->key = blob_view(&key->name);
        lock->held = decode_held(shard, key, &lock->object);
        transaction->destination = view_equal(lock->key, write->key) ? key : transaction->destination;
    }
    if (transaction->transfer != NULL &&
        !transfer_resume(shard, transaction->transfer, locks, transaction->chance.wall)) {
        drop_transfer(transaction);
    }
    if (transaction->transfer == NULL && transaction->transfers++ == TRANSFERS_MAX) {
        end_with(shard, transaction, OUTCOME_REFUSED,
                 "BUSY the keys or their replicas kept changing while the command copied a large collection; nothing "
                 "was written. Retry shortly");
        return false;
    }
    if (transaction->transfer == NULL) {
        transaction->transfer =
            transfer_new(shard, transaction->number, write, locks, transaction->key_count, transaction->chance.wall);
        list_push_back(&shard->transactions->with_transfers, &transaction->with_transfer);
        shard->transactions->transfers++;
    }
    transaction->destination->first_in_partition->adds = true;
    transaction->phase = PHASE_TRANSFERRING;
    transaction->alarm.kind = ALARM_TRANSACTION;
    timers_schedule(&shard->timers, &transaction->alarm.timer, instant_after_ns(shard_now(shard), 1));
    return true;
}

/* A transaction that is only a recipe counts as one command on its one key. */
static bool decode_message(struct shard *shard, const struct operation *operation, struct script_message *ret_message) {
    if ((operation->flags & OPERATION_BY_RECIPE) == 0) {
        return script_message_decode(operation->value, &shard->scratch, ret_message);
    }
    *ret_message = (struct script_message){.kind = SCRIPT_COMMAND, .keys = &operation->key, .key_count = 1};
    return true;
}

static struct view told_by_cluster(struct shard *shard, const struct transaction *transaction) {
    struct buffer told;
    buffer_init(&told);
    for (struct list_node *node = list_first(&transaction->questions); node != NULL;
         node = list_next(&transaction->questions, node)) {
        const struct transaction_key *question = CONTAINER_OF(node, struct transaction_key, link);
        write_sized(&told, blob_view(&question->name));
        write_sized(&told, blob_view(&question->held));
    }
    struct view copy = arena_copy(&shard->scratch, buffer_view(&told));
    buffer_release(&told);
    return copy;
}

/* False: the transaction has ended. */
static bool run(struct shard *shard, struct transaction *transaction) {
    struct script_message message;
    struct scripting_key *keys = ARENA_ARRAY(&shard->scratch, struct scripting_key, transaction->key_count);
    struct object *before = ARENA_ARRAY(&shard->scratch, struct object, transaction->key_count);
    if (!decode_message(shard, &transaction->operation, &message)) {
        end_with(shard, transaction, OUTCOME_REFUSED,
                 "ERR internal error: the script or transaction request is malformed");
        return false;
    }
    lay_out(shard, transaction, keys);
    if (meets_flush(shard, transaction, keys)) {
        rest(shard, transaction);
        return true;
    }
    for (uint32_t i = 0; i < transaction->key_count; i++) {
        before[i] = keys[i].copy.object;
    }
    struct buffer reply;
    buffer_init(&reply);
    transaction->chance.told = told_by_cluster(shard, transaction);
    transaction->runs++;
    struct instant began = shard_clock(shard);
    enum scripting_end end = SCRIPTING_DONE;
    bool is_as_watched = scripting_is_as_watched(&message, keys, transaction->key_count, transaction->chance.wall);
    if (is_as_watched) {
        end = scripting_run(shard, &transaction->operation, &message, keys, transaction->key_count,
                            &transaction->chance, &reply);
    } else {
        scripting_write_null(&message, &reply);
    }
    blob_give(&shard->blobs, &transaction->reply);
    transaction->reply = blob_copy(&shard->blobs, buffer_view(&reply));
    buffer_release(&reply);
    bool goes_on = true;
    if (end == SCRIPTING_LACKS && shard->scripting->node_misses > 0) {
        transaction->runs--; /* the deadline bounds these runs */
        fetch_nodes(shard, transaction, keys);
    } else if (end == SCRIPTING_LACKS) {
        goes_on = add_lacked(shard, transaction);
        if (!goes_on) {
            end_with(shard, transaction, OUTCOME_REFUSED, LIMIT_ERROR_SCRIPT_KEYS);
        }
    } else if (end == SCRIPTING_REFUSED) {
        goes_on = false;
        end_refused(shard, transaction, scripting_refusal(shard));
    } else if (is_as_watched && !prepare_commit(shard, transaction, before, keys)) {
        fetch_nodes(shard, transaction, keys);
    } else if (is_as_watched) {
        goes_on = scripting_transfer(shard) != NULL
                      ? begin_transfer(shard, transaction, scripting_transfer(shard))
                      : write_changes(shard, transaction, shard_clock(shard).ns - began.ns);
    } else {
        goes_on = false;
        end_done(shard, transaction);
    }
    scripting_forget(shard);
    return goes_on;
}

/* ---- what comes next ---- */

/* With nothing in its hands, as old as it was. */
static void begin_anew(struct shard *shard, struct transaction *transaction) {
    struct transaction_key *busy = transaction->busy;
    shard->transactions->begun_anew++;
    transaction->waits_alone = busy != NULL;
    transaction->anew = shard_now(shard);
    transaction->flush_words = shard->flush->words;
    transaction_unlock_all(shard, transaction);
    transaction_commit_reset(shard, transaction);
    forget_thread_answers(shard, transaction);
    blob_give(&shard->blobs, &transaction->published);
    transaction->unasked = list_first(&transaction->keys);
    transaction->had_conflict = transaction->had_conflict || busy != NULL;
    transaction->busy = NULL;
    transaction->must_restart = false;
    transaction->phase = PHASE_LOCKING;
    transaction->failure = OUTCOME_DONE;
    transaction->chance.wall = shard_wall(shard);
    if (busy != NULL) {
        transaction->is_asking = true;
        ask(shard, busy, true);
        transaction->is_asking = false;
    } else {
        ask_next_keys(shard, transaction);
    }
}

static void end_failed(struct shard *shard, struct transaction *transaction) {
    struct result result = {.outcome = transaction->failure, .detail = blob_view(&transaction->detail)};
    struct operation operation = transaction->operation;
    operation.deadline_ms = transaction_left_ms(shard, transaction);
    if (transaction->paged != NULL && operation.deadline_ms > 0) {
        transaction_unlock_all(shard, transaction);
        if (old_formats_forward_transaction(shard, &operation, &transaction->origin,
                                            blob_view(&transaction->paged->name))) {
            transaction->origin = (struct origin){.kind = ORIGIN_NOBODY};
        }
    }
    end(shard, transaction, &result);
}

static bool may_begin_anew(const struct shard *shard, const struct transaction *transaction) {
    return transaction->must_restart && transaction_left_ms(shard, transaction) > 0;
}

/* What was in its way twice within a moment, too few owners to write, say, will be there for a while: to try as fast as
 * answers come would take all of a core until its deadline. */
static void begin_anew_or_rest(struct shard *shard, struct transaction *transaction) {
    bool has_just_begun =
        transaction->anew.ns != 0 && shard_now(shard).ns < instant_after_ms(transaction->anew, REST_MS).ns;
    bool is_in_vain = transaction->busy == NULL ? has_just_begun : transaction->waits_alone;
    if (is_in_vain) {
        rest(shard, transaction);
    } else {
        begin_anew(shard, transaction);
    }
}

/* All SETTLEs that were sent are answered. False: the transaction has ended. */
static bool go_on_settling(struct shard *shard, struct transaction *transaction) {
    switch (transaction_commit_advance(shard, transaction)) {
    case COMMIT_UNDER_WAY:
        return true;
    case COMMIT_DONE:
        end_done(shard, transaction);
        break;
    case COMMIT_IN_DOUBT:
        end_with(shard, transaction, OUTCOME_INDOUBT, "");
        break;
    case COMMIT_LOST_LOCKS:
        if (may_begin_anew(shard, transaction)) {
            begin_anew_or_rest(shard, transaction);
            return true;
        }
        end_with(shard, transaction, OUTCOME_NOREPLICAS, "");
        break;
    case COMMIT_REFUSED:
        end_failed(shard, transaction);
        break;
    }
    return false;
}

/* All that were asked to hold a key have answered. False: the transaction has ended. */
static bool go_on_holding(struct shard *shard, struct transaction *transaction) {
    bool is_late = transaction_left_ms(shard, transaction) == 0;
    bool lacks = transaction->unasked != NULL;
    if (transaction->read_bytes > shard->load.budget.transaction_bytes) {
        end_with(shard, transaction, OUTCOME_REFUSED, LIMIT_ERROR_TRANSACTION_MEMORY);
        return false;
    }
    if (is_late && transaction->key_count > LOCK_WINDOW && !transaction->had_conflict) {
        end_with(shard, transaction, OUTCOME_REFUSED, LIMIT_ERROR_TRANSACTION_TIME);
        return false;
    }
    if (transaction->failure != OUTCOME_DONE) {
        end_failed(shard, transaction);
        return false;
    }
    if (is_late) {
        end_with(shard, transaction, OUTCOME_REFUSED,
                 "BUSY timed out waiting for keys that other requests have locked; nothing was written. Retry shortly");
        return false;
    }
    bool must_restart = transaction->must_restart || (!lacks && transaction->busy == NULL && is_split(transaction));
    if (transaction->busy != NULL || must_restart) {
        begin_anew_or_rest(shard, transaction);
    } else if (lacks) {
        ask_next_keys(shard, transaction);
    } else if (has_any(&transaction->questions, KEY_FREE)) {
        ask_cluster(shard, transaction);
    } else {
        return run(shard, transaction);
    }
    return true;
}

/* As long as all that it waits for is answered at once. */
static void go_on(struct shard *shard, struct transaction *transaction) {
    bool is_there = true;
    while (is_there && transaction->awaited == 0 && !transaction->is_resting &&
           transaction->phase != PHASE_TRANSFERRING) {
        is_there = transaction->phase == PHASE_COMMITTING ? go_on_settling(shard, transaction)
                                                          : go_on_holding(shard, transaction);
    }
}

/* ---- answers ---- */

static void take_held(struct shard *shard, struct transaction_key *key, const struct result *result) {
    struct transaction *transaction = key->transaction;
    struct held_message held;
    struct object object;
    bool is_held = result->outcome == OUTCOME_DONE && held_message_decode(result->object, &shard->scratch, &held) &&
                   (held.object.size == 0 || object_decode(held.object, &shard->scratch, &object));
    key->state = KEY_FREE;
    if (is_held) {
        transaction_key_keep_read(shard, key, result->object);
        transaction->read_bytes -= buffer_size(&key->nodes.fetched);
        locked_nodes_clear(&key->nodes);
        key->hold = held.hold;
        key->holder = held.holder;
        transaction_commit_note_lock(key, &held, result);
        key->state = KEY_HELD;
        transaction->waits_alone = false;
    } else if (result->outcome == OUTCOME_UNCHANGED) {
        transaction->busy = key;
    } else if (result->outcome == OUTCOME_INDOUBT || result->outcome == OUTCOME_DONE) {
        /* The coordinator is gone, or its answer cannot be read. Nothing is written yet, so another may be asked. */
        transaction->must_restart = true;
    } else {
        transaction_take_failure(shard, transaction, result);
    }
    const struct result paged = {.outcome = OUTCOME_REFUSED, .detail = VIEW(OLD_FORMAT_AWAITS_UPGRADE)};
    if (is_held ? held.object.size > 0 && object_awaits_pages(&object) : view_equal(result->detail, paged.detail)) {
        transaction_take_failure(shard, transaction, &paged);
        transaction->paged = key;
    }
}

static void take_nodes(struct shard *shard, struct transaction_key *key, const struct result *result) {
    key->state = KEY_HELD;
    if (result->outcome == OUTCOME_DONE) {
        buffer_append_view(&key->nodes.fetched, result->object);
        key->transaction->read_bytes += result->object.size;
    } else if (result->outcome == OUTCOME_REFUSED) {
        transaction_take_failure(shard, key->transaction, result);
    } else {
        key->transaction->must_restart = true;
    }
}

static void take_told(struct shard *shard, struct transaction_key *question, const struct result *result) {
    question->state = KEY_FREE;
    if (result->outcome == OUTCOME_DONE) {
        transaction_key_keep_read(shard, question, result->object);
        question->state = KEY_HELD;
    } else {
        transaction_take_failure(shard, question->transaction, result);
    }
}

void transactions_answered(struct shard *shard, uint64_t id, const struct result *result) {
    struct map_node *node = map_first(&shard->transactions->keys, id);
    if (node == NULL) {
        return; /* nobody wanted to know */
    }
    struct transaction_key *key = CONTAINER_OF(node, struct transaction_key, node);
    struct transaction *transaction = key->transaction;
    transaction->awaited--;
    if (key->is_question) {
        take_told(shard, key, result);
    } else if (key->state == KEY_ASKED) {
        take_held(shard, key, result);
    } else if (key->state == KEY_FETCHING) {
        take_nodes(shard, key, result);
    } else {
        transaction_commit_answered(shard, key, result);
    }
    if (transaction->awaited == 0 && !transaction->is_asking) {
        go_on(shard, transaction);
    }
}

static void commit_transfer(struct shard *shard, struct transaction *transaction) {
    struct view reply = transfer_reply(shard, transaction->transfer);
    if (reply.size > 0) {
        blob_give(&shard->blobs, &transaction->reply);
        transaction->reply = blob_copy(&shard->blobs, reply);
    }
    transfer_write_change(shard, transaction->transfer, &transaction->destination->changes);
    transaction_commit_begin(shard, transaction);
    go_on(shard, transaction);
}

static void end_transfer_round(struct shard *shard, struct transaction *transaction) {
    enum transfer_state state = transfer_end_round(shard, transaction->transfer);
    transaction->until = transfer_deadline(transaction->transfer);
    if (state == TRANSFER_FAILED) {
        end_refused(shard, transaction, transfer_error(transaction->transfer));
    } else if (state == TRANSFER_FINISHED) {
        commit_transfer(shard, transaction);
    } else if (state == TRANSFER_LOST_LOCKS) {
        transaction->must_restart = true;
        rest(shard, transaction);
    } else {
        timers_schedule(&shard->timers, &transaction->alarm.timer, transfer_next_round(shard, transaction->transfer));
    }
}

void transactions_transfer_answered(struct shard *shard, uint64_t token, const struct result *result) {
    struct list *transactions = &shard->transactions->with_transfers;
    for (struct list_node *node = list_first(transactions); node != NULL; node = list_next(transactions, node)) {
        struct transaction *transaction = CONTAINER_OF(node, struct transaction, with_transfer);
        if (transaction->number == transfer_id_of(token)) {
            if (transfer_take_answer(shard, transaction->transfer, token, result)) {
                end_transfer_round(shard, transaction);
            }
            return;
        }
    }
}

void transactions_on_alarm(struct shard *shard, struct alarm *alarm) {
    struct transaction *transaction = CONTAINER_OF(alarm, struct transaction, alarm);
    if (!transaction->is_resting) {
        if (transfer_begin_round(shard, transaction->transfer)) {
            end_transfer_round(shard, transaction);
        }
        return;
    }
    transaction->is_resting = false;
    if (transaction->must_restart && !may_begin_anew(shard, transaction)) {
        end_with(shard, transaction, OUTCOME_NOREPLICAS, "");
        return;
    }
    begin_anew(shard, transaction);
    go_on(shard, transaction);
}

/* ---- the beginning ---- */

void transactions_begin(struct shard *shard, const struct operation *operation, const struct origin *origin,
                        struct view more, struct view questions) {
    struct script_message message;
    if (!decode_message(shard, operation, &message)) {
        origin_answer_outcome(shard, origin, OUTCOME_REFUSED,
                              "ERR internal error: the script or transaction request is malformed");
        return;
    }
    struct transaction *transaction = pool_take(&shard->transactions->pool);
    transaction->origin = *origin;
    transaction->bytes = operation_keep(shard, operation, &transaction->operation);
    list_init(&transaction->keys);
    list_init(&transaction->questions);
    list_push_back(&shard->transactions->all, &transaction->all);
    transaction->flush_words = shard->flush->words;
    transaction->until = instant_after_ms(shard_now(shard), operation->deadline_ms);
    transaction->chance = (struct scripting_chance){.wall = shard_wall(shard), .seed = rng_next(&shard->rng)};
    /* Of two that began at the same time neither is older, so the time has some chance in its last bits. */
    transaction->age = (shard_time(shard).value << 8 | (rng_next(&shard->rng) & 0xff)) & INT64_MAX;
    transaction->number = shard->transactions->begun++;
    transaction_commit_reset(shard, transaction);
    for (size_t i = 0; i < message.key_count; i++) {
        transaction_keys_add(shard, transaction, &transaction->keys,
                             database_stored(message.database, message.keys[i], &shard->scratch));
    }
    for (size_t i = 0; i < message.watched_count; i++) {
        transaction_keys_add(shard, transaction, &transaction->keys, message.watched[i].key);
    }
    transaction->key_count_max = TRANSACTION_KEYS_MOST + (message.kind == SCRIPT_BATCH ? transaction->key_count : 0);
    transaction_keys_add_all(shard, transaction, &transaction->keys, more);
    transaction_keys_add_all(shard, transaction, &transaction->questions, questions);
    if (transaction->key_count > transaction->key_count_max) {
        end_with(shard, transaction, OUTCOME_REFUSED, LIMIT_ERROR_TRANSACTION_KEYS);
        return;
    }
    ask_next_keys(shard, transaction);
    go_on(shard, transaction);
}

uint64_t transactions_oldest_label(const struct shard *shard) {
    const struct list *all = &shard->transactions->all;
    uint64_t oldest = UINT64_MAX;
    for (const struct list_node *node = list_first(all); node != NULL; node = list_next(all, node)) {
        uint64_t label = CONTAINER_OF(node, struct transaction, all)->commit.label;
        oldest = label < oldest ? label : oldest;
    }
    return oldest;
}

void transactions_figures(const struct shard *shard, const struct figure_list *list) {
    figure_count(list, VIEW("gramme_transactions"), shard->transactions->begun);
    figure_count(list, VIEW("gramme_transactions_begun_anew"), shard->transactions->begun_anew);
    figure_count(list, VIEW("gramme_collection_node_requests"), shard->transactions->node_requests);
    figure_count(list, VIEW("gramme_collection_transfers"), shard->transactions->transfers);
    figure_count(list, VIEW("gramme_keys_held"), shard->coordinator->locks_granted);
    figure_count(list, VIEW("gramme_groups_written"), shard->atomic_batches->written);
}
