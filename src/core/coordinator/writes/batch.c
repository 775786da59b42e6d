#include "coordinator/writes/batch.h"

#include "base/mutant.h"
#include "coordinator/quorums/commit.h"
#include "coordinator/locks/key_lock.h"
#include "coordinator/writes/large_writes.h"
#include "coordinator/lifecycle.h"
#include "coordinator/writes/lifetimes.h"
#include "coordinator/reads/long_reads.h"
#include "coordinator/writes/long_writes.h"
#include "coordinator/regions/no_ops.h"
#include "coordinator/quorums/participants.h"
#include "coordinator/reads/read.h"
#include "coordinator/log/repeats.h"
#include "coordinator/request_events.h"
#include "coordinator/writes/versioning.h"
#include "coordinator/locks/write_obstacle.h"
#include "members/settings/flush.h"
#include "queues/waits.h"
#include "queues/woken_clients.h"
#include "wire/limit_errors.h"
#include "replica/cache/cache_index.h"
#include "replica/collections/collections.h"
#include "replica/due.h"
#include "replica/sync/informed.h"
#include "wire/log/receipt.h"
#include "wire/operations/operation_cost.h"

enum {
    FOLLOWERS_MAX = 256,
    BATCH_BYTES_MAX = 1024 * 1024, /* each operation keeps a version of the value until the batch ends */
    SCRIPT_FOLLOWERS_MS_MAX = 10,
};

struct batch {
    struct request *leader;
    struct copy *copy;
    struct collection_access *access; /* NULL if no operation of the batch can touch a collection part */
    struct draft draft;
    struct effect effect; /* of the latest operation */
    size_t bytes;
    size_t receipt_bytes; /* the arguments and replies, as an estimate of the delta and the receipts */
    struct write_log log;
};

enum step_outcome {
    STEP_APPLIED,
    STEP_REFUSED, /* the result has the error */
    STEP_LEFT,    /* the leader has ended, waits, or is reading again, and the batch is abandoned */
};

/* A series gets its version before it runs, a single operation only once it is known to write (versioning.h). */
static bool is_series(const struct request *leader) {
    return leader->write.mode == WRITE_SHARED || leader->operation.kind == OPERATION_PROGRAM;
}

static enum step_outcome refuse(const char *error, struct result *ret_result) {
    *ret_result = (struct result){.outcome = OUTCOME_REFUSED, .detail = view_of_string(error)};
    return STEP_REFUSED;
}

/* ---- admission ---- */

/* A write must not take effect after its client was told that it failed. */
static bool is_too_late(const struct shard *shard, const struct request *request) {
    return shard_now(shard).ns >= request->version_until.ns;
}

/* With a strict quorum, a SET must replace every earlier write, but replicas cannot report what they have lost. */
static bool needs_lost_writes(const struct shard *shard, const struct request *request) {
    return informed_is_withheld(shard, request->partition) && request_has(request, OPERATION_PLAIN) &&
           quorum_is_strict_for_writes(&request->quorum);
}

/* Returns false if the request has ended, because it is too late or cannot get its quorum. A script may turn out to
 * write nothing, so its nodes are counted after it has run (transactions/execution/single_key.h). */
static bool admit(struct shard *shard, struct request *request) {
    bool needs_nodes = request->operation.kind != OPERATION_PROGRAM;
    request->state = REQUEST_APPLYING;
    if (is_too_late(shard, request) || (needs_nodes && !participants_suffice_to_write(shard, request))) {
        request_fail(shard, request);
        return false;
    }
    if (needs_lost_writes(shard, request)) {
        request_fail_withheld(shard, request);
        return false;
    }
    return true;
}

static bool assign_version(struct shard *shard, struct batch *batch, const struct effect *effect) {
    if (!versioning_assign(shard, batch->leader, batch->copy, effect)) {
        return false;
    }
    batch->draft.stamp = batch->leader->write.version.stamp;
    return true;
}

/* ---- one operation ---- */

/* Returns true if an operation met a tree node that is not in memory. The request then waits for it, or has ended. */
static bool awaits_nodes(struct shard *shard, struct request *request, struct collection_access *access) {
    if (access == NULL || access->env.failed == NULL) {
        return false;
    }
    if (collections_recover(access) == STORAGE_PENDING) {
        request_await_disk(shard, request, WAIT_DISK);
    } else {
        request_refuse_because(shard, request, REASON_STORE_FAILED, VIEW(UNREADABLE_COPY_ERROR));
    }
    return true;
}

static struct apply_env env_of(struct shard *shard, const struct request *request, struct view encoded,
                               struct part_env *trees) {
    const struct operation *operation = &request->operation;
    struct apply_env env = {
        .now = request_wall(shard, request),
        .arena = &shard->scratch,
        .blobs = &shard->blobs,
        .rng = &shard->rng,
        .reply = &shard->encoded,
        .encoded = encoded,
        .trees = trees,
        .whole_bytes_max = shard->load.budget.reply_bytes,
    };
    if (operation->kind == OPERATION_RESTORE) {
        env.flushed_until = floor_of_key(&shard->floor, operation->key);
    } else if (operation->kind == OPERATION_UPKEEP && request_has(request, OPERATION_GIVES_WAY)) {
        env.now.ms = operation->upkeep.reclaims_until_ms;
    } else if (operation_is(&request->operation, TRAIT_COMMAND)) {
        bool writes = !operation_is_read(operation);
        env.reply_bytes_max = shard->load.budget.reply_bytes;
        env.read_bytes_max = shard->load.budget.command_bytes;
        env.short_reads_max = long_read_is_allowed(request) ? long_reads_short_max(shard, operation) : 0;
        env.short_changes_max = writes && operation->context.size == 0 ? shard->options.long_write_elements : 0;
    }
    return env;
}

/* The policy can change while the delete of a victim waits for the key's lock. */
static bool policy_allows(const struct shard *shard, const struct request *eviction) {
    const struct keyspace *keyspace = keyspace_of_key(shard->options.keyspaces, eviction->operation.key);
    return keyspace_is_cache(keyspace) &&
           (!policy_is_volatile(keyspace->policy) || (eviction->operation.ttl_conditions & TTL_IF_SOME) != 0);
}

/* A DEL that could not read has nothing to check its conditions against. */
static struct result evaluate(struct shard *shard, const struct request *request, const struct object *object,
                              struct apply_env env, struct effect *ret_effect) {
    struct context *context = ARENA_ARRAY(&shard->scratch, struct context, 1);
    if (!request_decode_context(shard, request->operation.context, context)) {
        *ret_effect = (struct effect){.kind = EFFECT_NONE};
        return (struct result){.outcome = OUTCOME_REFUSED, .detail = VIEW("ERR invalid context")};
    }
    if (operation_evicts(&request->operation) && !policy_allows(shard, request)) {
        *ret_effect = (struct effect){.kind = EFFECT_NONE};
        return (struct result){.outcome = OUTCOME_UNCHANGED};
    }
    env.context = context;
    env.live_runs = shard->due->runs;
    if (request->write.mode != WRITE_UNREAD) {
        return apply_evaluate(object, &request->operation, &env, ret_effect);
    }
    const struct operation unconditional = apply_without_conditions(&request->operation);
    return apply_evaluate(object, &unconditional, &env, ret_effect);
}

/* Reading the clock would be a noticeable part of a plain operation, whose cost follows from its size anyway. */
static uint64_t work_clock_ns(const struct shard *shard, const struct request *request) {
    return operation_is(&request->operation, TRAIT_COMMAND | TRAIT_TRANSACTION) ? shard_clock(shard).ns : 0;
}

bool batch_apply_read(struct shard *shard, struct request *request, const struct copy *copy, struct result *ret_result,
                      bool *ret_is_long) {
    struct effect effect;
    struct collection_access *access =
        copy->object.collection != NULL ? collections_access(shard, request->partition, request->operation.key) : NULL;
    const struct apply_env env = env_of(shard, request, (struct view){0}, access != NULL ? &access->env : NULL);
    const uint64_t began_ns = work_clock_ns(shard, request);
    *ret_result = evaluate(shard, request, &copy->object, env, &effect);
    request->work_us += reported_work_us(work_clock_ns(shard, request) - began_ns);
    if (awaits_nodes(shard, request, access)) {
        return false;
    }
    *ret_is_long = effect.is_long;
    return true;
}

/* Only a write that has read the key has anything to report about it. */
static void keep_reply(struct shard *shard, struct request *request, const struct result *result) {
    bool has_read = request->write.mode != WRITE_UNREAD && request_reads_before_writing(request);
    if ((has_read || operation_is(&request->operation, TRAIT_COMMAND))) {
        request->reply.outcome = result->outcome;
        request->reply.reason = result->reason;
        request_keep(shard, &request->reply.object, result->object);
    }
}

/* A write that replaces only its causal past is answered with the context for the client's next write. */
static void keep_reply_context(struct shard *shard, const struct batch *batch, struct request *request,
                               struct stamp stamp) {
    const struct effect *effect = &batch->effect;
    if (effect_has_elements(effect) && effect_follows(effect) != NULL) {
        stamp.dot = effect->elements.changes[0].dot;
    } else if ((effect->kind != EFFECT_VALUE && effect->kind != EFFECT_INCREMENT) ||
               request_has(request, OPERATION_PLAIN) || is_series(batch->leader)) {
        return;
    }
    struct context context = context_add(&effect->past, stamp.dot, &shard->scratch);
    if (MUTANT(ANSWER_COVERS_SIBLINGS)) {
        context = batch->draft.object.context;
    }
    context.greatest = stamp.time.value > effect->past.greatest.value ? stamp.time : effect->past.greatest;
    request_keep_context(shard, &request->reply.context, &context);
}

static bool stores_value(const struct effect *effect) {
    return effect->kind == EFFECT_VALUE ? effect->value.type != VALUE_TOMBSTONE
                                        : effect->kind == EFFECT_INCREMENT || effect->kind == EFFECT_RESTORE;
}

/* Checks the limits on a single operation's effect, and assigns its version. */
static enum step_outcome prepare_single(struct shard *shard, struct batch *batch, struct result *ret_result) {
    struct request *request = batch->leader;
    const struct effect *effect = &batch->effect;
    if (request->state == REQUEST_READING && !admit(shard, request)) {
        return STEP_LEFT;
    }
    /* Routing has checked only this node's disk for a string. */
    const bool lacks_space =
        participants_lack_space(shard, request) && !load_disk_is_full(&shard->load) && stores_value(effect);
    if ((effect->grows || lacks_space) && !commit_has_room_to_grow(shard, request)) {
        *ret_result = commit_growth_refusal(shard, request);
        return STEP_REFUSED;
    }
    if (request->keyspace->max_bytes != 0 && stores_value(effect) &&
        cache_index_is_full(shard, request->operation.key)) {
        return refuse(BUDGET_FULL_DETAIL, ret_result);
    }
    if (!request_has(request, OPERATION_GIVES_WAY) && !effect_siblings_fit(effect, &batch->draft.object)) {
        return refuse("ERR too many siblings (the limit is 64, or 48 MiB); write with the context from GRAMME.GET",
                      ret_result);
    }
    return assign_version(shard, batch, effect) ? STEP_APPLIED : STEP_LEFT;
}

/* A long write is a batch of its own, so a follower stays in the queue. */
static enum step_outcome begin_long_write(struct shard *shard, struct batch *batch, struct request *request,
                                          const struct apply_env *env) {
    if (request != batch->leader) {
        return STEP_REFUSED;
    }
    if (is_series(request) || assign_version(shard, batch, NULL)) {
        long_write_begin(shard, request, batch->copy, env);
        request_start_passing_reads(shard, arena_copy(&shard->scratch, request->operation.key));
    }
    return STEP_LEFT;
}

/* A follower stays in the queue, and is postponed when its own turn comes. */
static enum step_outcome reserve_memory(struct shard *shard, const struct batch *batch, struct request *request,
                                        const struct result *result) {
    const size_t written_bytes =
        batch->effect.kind == EFFECT_EXPIRY ? object_value_bytes(&batch->draft.object) : request->write.computed.size;
    const size_t bytes = result->object.size > written_bytes ? result->object.size : written_bytes;
    if (!request_reads_before_writing(request) ||
        !large_writes_must_wait(shard, &request->operation, &request->origin, bytes)) {
        return STEP_APPLIED;
    }
    if (request != batch->leader) {
        return STEP_REFUSED;
    }
    request_finish_postponed(shard, request, bytes);
    return STEP_LEFT;
}

static void start_relative_ttl(struct operation *operation, struct wall_time now) {
    if (operation_needs_leader(operation) &&
        (operation->kind == OPERATION_PUT || operation->kind == OPERATION_EXPIRE) && operation->ttl.duration_ms != 0 &&
        operation->ttl.duration_ms <= INT64_MAX - now.ms) {
        operation->expires_at_ms = now.ms + operation->ttl.duration_ms;
    }
}

static enum step_outcome apply_operation(struct shard *shard, struct batch *batch, struct request *request,
                                         struct result *ret_result) {
    struct draft *draft = &batch->draft;
    struct effect *effect = &batch->effect;
    const struct apply_env env =
        env_of(shard, request, draft->is_changed ? (struct view){0} : batch->copy->record.object_bytes, draft->trees);
    start_relative_ttl(&request->operation, env.now);
    *ret_result = evaluate(shard, request, &draft->object, env, effect);
    blob_give(&shard->blobs, &request->write.computed);
    request->write.computed = effect->computed;
    if (ret_result->outcome == OUTCOME_REFUSED) {
        return STEP_REFUSED;
    }
    if (effect->is_long) {
        return begin_long_write(shard, batch, request, &env);
    }
    const enum step_outcome reserved = reserve_memory(shard, batch, request, ret_result);
    if (reserved != STEP_APPLIED) {
        return reserved;
    }
    if (shard->notify_flags != 0) {
        request_events_keep(shard, request, &draft->object, ret_result->outcome, effect);
    }
    if (is_series(batch->leader)) {
        keep_reply(shard, request, ret_result);
    } else if (effect->kind != EFFECT_NONE) {
        keep_reply(shard, request, ret_result);
        enum step_outcome outcome = prepare_single(shard, batch, ret_result);
        if (outcome != STEP_APPLIED) {
            return outcome;
        }
    }
    const struct stamp stamp = draft->stamp;
    if (!apply_effect(draft, effect, &env)) {
        *ret_result = result_refused(REASON_LIMIT, VIEW(LIMIT_ERROR_HISTORY));
        return STEP_REFUSED;
    }
    keep_reply_context(shard, batch, request, stamp);
    request->write.has_no_op = (effect->kind == EFFECT_NONE || !draft->is_changed) &&
                               operation_was_no_op(shard, &request->operation, &draft->object, ret_result);
    if (batch->leader->write.mode == WRITE_SHARED) {
        batch->bytes += object_value_bytes(&draft->object);
        write_log_add(shard, &batch->log, stamp.dot, &draft->object, effect);
    }
    return STEP_APPLIED;
}

static enum step_outcome apply_request(struct shard *shard, struct batch *batch, struct request *request,
                                       struct result *ret_result) {
    const uint64_t began_ns = work_clock_ns(shard, request);
    enum step_outcome outcome = STEP_LEFT;
    if (request->operation.kind != OPERATION_PROGRAM) {
        outcome = apply_operation(shard, batch, request, ret_result);
    } else if (shard->up.apply_script(shard, request, batch->copy, &batch->draft, ret_result)) {
        outcome = ret_result->outcome == OUTCOME_REFUSED ? STEP_REFUSED : STEP_APPLIED;
    }
    if (outcome == STEP_APPLIED) {
        request->work_us += reported_work_us(work_clock_ns(shard, request) - began_ns);
        batch->receipt_bytes += request->operation.value.size + request->reply.object.size;
    }
    return outcome;
}

/* ---- followers ---- */

static bool may_share(const struct request *request) {
    const struct operation *operation = &request->operation;
    const bool returns_context = operation->kind == OPERATION_PUT && !request_has(request, OPERATION_PLAIN);
    const bool is_alone = returns_context || operation_is(operation, TRAIT_TRANSACTION) ||
                          operation->kind == OPERATION_LOCK || operation->kind == OPERATION_UPKEEP ||
                          operation->kind == OPERATION_RESTORE || request_has(request, OPERATION_GIVES_WAY);
    return !is_alone && request_reads_before_writing(request) && operation->context.size == 0 &&
           operation->value.size < LARGE_VALUE_BYTES;
}

static bool may_use_read_of(const struct shard *shard, const struct request *leader, const struct request *follower) {
    const struct operation *one = &leader->operation;
    const struct operation *other = &follower->operation;
    bool has_same_quorums = one->read_quorum == other->read_quorum && one->write_quorum == other->write_quorum &&
                            one->primary_read_quorum == other->primary_read_quorum &&
                            one->primary_write_quorum == other->primary_write_quorum &&
                            one->awaits_all_regions == other->awaits_all_regions &&
                            ((one->flags ^ other->flags) & OPERATION_PATH_FLAGS) == 0;
    return has_same_quorums && follower->id < leader->read.first_late &&
           shard_now(shard).ns < follower->version_until.ns;
}

/* The queued request that can join the batch after `previous`, or NULL. */
static struct request *next_follower(const struct shard *shard, const struct request *leader,
                                     const struct request *previous) {
    const struct key_lock *lock = key_lock_find(shard, leader->operation.key);
    struct request *next = lock != NULL ? key_lock_next_queued(lock, previous) : NULL;
    bool is_script = leader->operation.kind == OPERATION_PROGRAM;
    while (next != NULL && !is_script && operation_is_read(&next->operation)) {
        next = key_lock_next_queued(lock, next);
    }
    bool is_compatible = next != NULL && (is_script ? next->operation.kind == OPERATION_PROGRAM : may_share(next));
    return is_compatible && may_use_read_of(shard, leader, next) ? next : NULL;
}

static bool must_yield_to_blocked(const struct shard *shard, const struct batch *batch,
                                  const struct request *follower) {
    const struct operation *operation = &follower->operation;
    return woken_clients_queue(shard, operation) != NULL ||
           (batch->draft.arrivals > 0 && waits_has_any(shard, operation->key) &&
            woken_clients_precede(shard, operation));
}

/* `first` is the first attempt in the batch so far. A repeated one is alone, or the batch could have it twice. */
static bool attempt_may_join(const struct shard *shard, const struct attempt *first, const struct request *follower) {
    const struct attempt *attempt = &follower->operation.attempt;
    return !first->is_repeated && !attempt->is_repeated && repeats_admit(shard, follower->partition, attempt);
}

static bool is_full(const struct batch *batch) {
    return batch->bytes >= BATCH_BYTES_MAX || batch->receipt_bytes >= SHARED_RECEIPT_BYTES_MAX;
}

static void apply_followers(struct shard *shard, struct batch *batch) {
    struct request *leader = batch->leader;
    bool is_timed = leader->operation.kind == OPERATION_PROGRAM;
    struct instant until = instant_after_ms(is_timed ? shard_clock(shard) : shard_now(shard), SCRIPT_FOLLOWERS_MS_MAX);
    struct request *follower = next_follower(shard, leader, NULL);
    const struct attempt *attempt = &leader->operation.attempt;
    for (uint32_t count = 0; follower != NULL && count < FOLLOWERS_MAX && !is_full(batch); count++) {
        struct result result;
        struct request *next = next_follower(shard, leader, follower);
        if ((is_timed && shard_clock(shard).ns >= until.ns) || must_yield_to_blocked(shard, batch, follower) ||
            !attempt_may_join(shard, attempt, follower) ||
            apply_request(shard, batch, follower, &result) != STEP_APPLIED) {
            return;
        }
        timers_cancel(&shard->timers, &follower->deadline.timer);
        list_remove(&follower->waiter.link);
        list_push_back(&leader->write.followers, &follower->waiter.link);
        shard->coordinator->followers++;
        attempt = attempt_exists(attempt) ? attempt : &follower->operation.attempt;
        follower = next;
    }
}

/* ---- the batch ---- */

static void commit(struct shard *shard, struct batch *batch) {
    struct request *leader = batch->leader;
    leader->write.arrivals = batch->draft.arrivals;
    commit_draft(shard, leader, batch->copy, &batch->draft, is_series(leader) ? NULL : &batch->effect, &batch->log);
}

static void run_single(struct shard *shard, struct batch *batch) {
    struct request *request = batch->leader;
    struct result result;
    enum step_outcome outcome = apply_request(shard, batch, request, &result);
    if (outcome == STEP_LEFT || awaits_nodes(shard, request, batch->access)) {
        return;
    }
    if (outcome == STEP_REFUSED) {
        request_refuse_because(shard, request, result.reason, result.detail);
    } else if (batch->draft.is_changed) {
        commit(shard, batch);
    } else {
        request_finish(shard, request, &result);
    }
}

static void run_series(struct shard *shard, struct batch *batch) {
    struct request *leader = batch->leader;
    struct result result;
    enum step_outcome outcome = apply_request(shard, batch, leader, &result);
    if (outcome == STEP_LEFT || awaits_nodes(shard, leader, batch->access)) {
        return;
    }
    if (outcome == STEP_APPLIED && !commit_fits(shard, leader, batch->copy, &batch->draft.object)) {
        result = commit_growth_refusal(shard, leader);
        outcome = STEP_REFUSED;
    }
    if (outcome == STEP_REFUSED) {
        request_refuse_because(shard, leader, result.reason, result.detail);
        return;
    }
    if (commit_has_room_to_grow(shard, leader)) {
        apply_followers(shard, batch);
    }
    if (batch->draft.is_changed) {
        commit(shard, batch);
    } else {
        request_succeed(shard, leader);
    }
}

/* A plain SET of a string is spared the lookup of its database's flush timestamp. */
static bool may_touch_part(const struct request *leader, const struct copy *copy) {
    return copy->object.collection != NULL || is_series(leader) || operation_is(&leader->operation, TRAIT_COMMAND) ||
           leader->operation.kind == OPERATION_RESTORE;
}

static void run(struct shard *shard, struct request *leader, struct copy *copy) {
    if (!lifetimes_prepare_write(shard, leader, copy)) {
        request_fail(shard, leader);
        return;
    }
    request_rely_on(shard, leader, &copy->object);
    struct batch batch = {
        .leader = leader,
        .copy = copy,
        .draft = {.object = copy->object, .rule = request_conflict_rule(shard, leader)},
    };
    if (may_touch_part(leader, copy)) {
        batch.access = collections_access(shard, leader->partition, leader->operation.key);
        batch.draft.trees = &batch.access->env;
    }
    bool has_scripts = leader->operation.kind == OPERATION_PROGRAM;
    if (!is_series(leader)) {
        run_single(shard, &batch);
    } else if (assign_version(shard, &batch, NULL)) {
        if (!has_scripts) {
            write_log_init(shard, &batch.log, FOLLOWERS_MAX + 1);
        }
        run_series(shard, &batch);
        if (has_scripts) {
            shard->up.scripts_ended(shard);
        }
    }
}

void batch_after_read(struct shard *shard, struct request *request, struct copy *copy) {
    if (may_share(request) && !copy->is_head && commit_has_room_to_grow(shard, request) &&
        next_follower(shard, request, NULL) != NULL) {
        request->write.mode = WRITE_SHARED;
    }
    /* A command on a string is admitted only once it has something to write. A SET NX of an existing key is thus
     * answered with R nodes, even if W are not reachable. */
    bool is_admitted_later = !is_series(request) && !operation_is(&request->operation, TRAIT_COMMAND);
    if (is_admitted_later || admit(shard, request)) {
        run(shard, request, copy);
    }
}

/* ---- writes that do not come straight from a read ---- */

/* Whether the write depends on a read whose result may no longer be in this node's copy. */
static bool must_read_again(const struct shard *shard, const struct request *request, const struct copy *copy) {
    bool is_expire = request->operation.kind == OPERATION_EXPIRE;
    bool is_on_string = !is_series(request) && !operation_is(&request->operation, TRAIT_COMMAND);
    bool is_unread_delete = is_on_string && request->write.mode == WRITE_UNREAD;
    if (!request_reads_before_writing(request) || is_unread_delete) {
        return false;
    }
    /* A fallback deletes its hint after hinted handoff. */
    bool may_have_vanished = is_on_string && (is_expire || request_writes_hint(shard, request));
    return request_lost_data(shard, request) || (may_have_vanished && object_is_absent(&copy->object));
}

static void run_on_loaded(struct shard *shard, struct request *request, struct copy *copy) {
    if (must_read_again(shard, request, copy)) {
        read_begin(shard, request);
    } else {
        run(shard, request, copy);
    }
}

void batch_begin(struct shard *shard, struct request *request) {
    struct copy copy;
    if (!admit(shard, request)) {
        return;
    }
    enum storage_status status = collections_load_prepared(shard, request->partition, request->operation.key, &copy);
    if (status == STORAGE_PENDING) {
        request_await_disk(shard, request, WAIT_DISK);
    } else if (status == STORAGE_DAMAGED || status == STORAGE_ERROR) {
        request_refuse_because(shard, request, REASON_STORE_FAILED, VIEW(UNREADABLE_COPY_ERROR));
    } else {
        run_on_loaded(shard, request, &copy);
    }
}

/* ---- long writes ---- */

static void commit_long(struct shard *shard, struct request *request, struct copy *copy, struct long_write *write) {
    if (shard->notify_flags != 0) {
        request_events_keep(shard, request, &copy->object, write->result.outcome, &write->effect);
    }
    if (write->effect.grows && !commit_has_room_to_grow(shard, request)) {
        const struct result refusal = commit_growth_refusal(shard, request);
        request_refuse_because(shard, request, refusal.reason, refusal.detail);
    } else if (write->result.outcome == OUTCOME_REFUSED) {
        request_refuse_because(shard, request, write->result.reason, write->result.detail);
    } else if (!write->draft.is_changed) {
        request->write.has_no_op = operation_was_no_op(shard, &request->operation, &copy->object, &write->result);
        request_finish(shard, request, &write->result);
    } else if (!participants_suffice_to_write(shard, request)) {
        request_fail(shard, request);
    } else {
        keep_reply(shard, request, &write->result);
        request->write.arrivals = write->draft.arrivals;
        commit_draft(shard, request, copy, &write->draft, &write->effect, &(struct write_log){0});
    }
}

/* The version may be too old for a flush that has been asked for since, so the write then starts again. */
void batch_continue_long(struct shard *shard, struct request *request) {
    struct copy copy;
    enum storage_status status = replica_load(shard, request->partition, request->operation.key, &copy);
    if (status == STORAGE_PENDING) {
        request_await_disk(shard, request, WAIT_DISK);
        return;
    }
    bool is_loaded = status == STORAGE_FOUND || status == STORAGE_ABSENT;
    struct long_write *write = is_loaded && !flush_is_asked(shard) ? long_write_find(shard, request, &copy) : NULL;
    long_write_end(shard, request);
    if (write == NULL) {
        read_begin(shard, request);
    } else if (write->failed != NULL) {
        struct collection_access *access = collections_access(shard, request->partition, request->operation.key);
        access->env.failed = write->failed;
        (void)awaits_nodes(shard, request, access);
    } else {
        lifetimes_resume_long_write(shard, request, &copy, &write->draft);
        commit_long(shard, request, &copy, write);
    }
}
