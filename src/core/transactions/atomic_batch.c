#include "transactions/atomic_batch.h"

#include "coordinator/bundle.h"
#include "coordinator/commit.h"
#include "coordinator/lifecycle.h"
#include "coordinator/locks.h"
#include "coordinator/participants.h"
#include "members/flush.h"
#include "orset/staged.h"
#include "replica/batch_pins.h"
#include "replica/collections.h"
#include "replica/staging.h"
#include "replica/unsynced_batches.h"
#include "wire/group_message.h"
#include "wire/limit_errors.h"
#include "wire/restore_message.h"

struct atomic_batch {
    struct map_node node;
    uint64_t id;
    struct origin origin;
    struct blob message;      /* of the SETTLE */
    struct blob fingerprints; /* empty unless it is decided */
    uint32_t count;           /* keys that change */
    uint32_t pending;         /* keys whose commit has not ended */
    uint32_t done;
    bool is_committing;
    bool is_in_doubt;
    enum outcome failure;
};

static void on_answer(struct shard *shard, uint64_t id, const struct result *result);

static const struct requester requester = {
    .answer = on_answer, .resume = atomic_batch_continue, .traits = REQUESTER_COMMITS_LOCKS};

void atomic_batches_init(struct shard *shard) {
    map_init(&shard->atomic_batches->map, 16);
    pool_init(&shard->atomic_batches->pool, sizeof(struct atomic_batch), 16);
}

void atomic_batches_release(struct shard *shard) {
    map_release(&shard->atomic_batches->map);
    pool_release(&shard->atomic_batches->pool);
    workspace_release(&shard->atomic_batches->workspace);
}

static struct atomic_batch *find(const struct shard *shard, uint64_t id) {
    struct map_node *node = map_first(&shard->atomic_batches->map, id);
    ENSURE(node != NULL);
    return CONTAINER_OF(node, struct atomic_batch, node);
}

/* A reader for settle_read(). */
static struct reader parts_of(struct view message) {
    struct reader reader = reader_of(message);
    (void)settle_read_time(&reader);
    return reader;
}

/* ---- ending ---- */

static void end(struct shard *shard, struct atomic_batch *batch, struct result result) {
    struct origin origin = batch->origin;
    map_remove(&shard->atomic_batches->map, &batch->node);
    blob_give(&shard->blobs, &batch->message);
    blob_give(&shard->blobs, &batch->fingerprints);
    pool_give(&shard->atomic_batches->pool, batch);
    origin_answer(shard, &origin, &result);
}

/* A redo record has no delta for a key that is only read, or that gets a staged tree. */
static bool has_delta(const struct settle_part *part) {
    struct reader reader = reader_of(part->changes);
    struct operation operation;
    uint64_t seed;
    bool is_ordinary = false;
    while (change_read(&reader, part->key, &seed, &operation)) {
        is_ordinary = operation.kind != OPERATION_INSTALL;
    }
    return is_ordinary;
}

static void unlock(struct shard *shard, struct request *request, const struct settle_part *part, bool is_decided) {
    if (request->lock.is_merged) {
        request_leave(shard, request);
    } else if (is_decided && request->wait == WAIT_NONE && has_delta(part)) {
        locks_await_delta(shard, request);
    } else if (is_decided && request->wait == WAIT_NONE) {
        locks_linger(shard, request);
    } else {
        request->lock.may_be_in_record = is_decided;
        request_leave(shard, request);
    }
}

/* Unlocks all keys of a batch that has written nothing. */
static void fail_with(struct shard *shard, struct atomic_batch *batch, struct result result) {
    struct reader parts = parts_of(arena_copy(&shard->scratch, blob_view(&batch->message)));
    struct settle_part part;
    while (settle_read(&parts, &part)) {
        struct request *request = request_find(shard, part.hold);
        if (request != NULL && origin_has(&request->origin, REQUESTER_COMMITS_LOCKS) &&
            request->origin.token == batch->id) {
            unlock(shard, request, &part, batch->fingerprints.size > 0);
        }
    }
    end(shard, batch, result);
}

static void fail(struct shard *shard, struct atomic_batch *batch, enum outcome outcome) {
    fail_with(shard, batch, (struct result){.outcome = outcome});
}

static void on_answer(struct shard *shard, uint64_t id, const struct result *result) {
    struct atomic_batch *batch = find(shard, id);
    ENSURE(batch->pending > 0);
    batch->pending--;
    batch->done += result->outcome == OUTCOME_DONE ? 1 : 0;
    batch->is_in_doubt = batch->is_in_doubt || result->outcome == OUTCOME_INDOUBT;
    batch->failure = result->outcome != OUTCOME_DONE ? result->outcome : batch->failure;
    if (batch->pending > 0) {
        return;
    }
    bool wrote_all = batch->done == batch->count;
    bool wrote_nothing = batch->done == 0 && !batch->is_in_doubt;
    if (wrote_all) {
        unsynced_batches_on_quorum(shard, id);
    }
    const enum outcome outcome = wrote_all ? OUTCOME_DONE : wrote_nothing ? batch->failure : OUTCOME_INDOUBT;
    end(shard, batch, (struct result){.outcome = outcome});
}

/* ---- writing ---- */

/* One key that changes. */
struct change {
    struct request *request;
    struct settle_part part;
    struct copy copy;
    struct draft draft;
    uint64_t fingerprint; /* of the result, if the batch is decided */
    uint64_t staged_tree; /* the id of the one that replaces the key, or 0 */
};

/* Returns false if the batch waits for the disk or has failed. */
static bool load(struct shard *shard, struct atomic_batch *batch, struct change *change) {
    struct request *request = change->request;
    if (request->state == REQUEST_LOCKED) {
        locks_end(shard, request);
    }
    request->state = REQUEST_APPLYING;
    if (locks_is_broken(shard, request)) {
        fail(shard, batch, OUTCOME_UNCHANGED);
        return false;
    }
    if (shard_now(shard).ns >= request->version_until.ns || !participants_suffice_to_write(shard, request)) {
        fail(shard, batch, OUTCOME_NOREPLICAS);
        return false;
    }
    /* Another coordinator's batch may have written the key under the lock. */
    enum storage_status status = unsynced_batches_await(shard, request->operation.key);
    if (status == STORAGE_FOUND) {
        status = replica_load(shard, request->partition, request->operation.key, &change->copy);
    }
    if (status == STORAGE_PENDING) {
        request_await_disk(shard, request, WAIT_DISK);
    } else if (status == STORAGE_DAMAGED || status == STORAGE_ERROR) {
        fail_with(shard, batch, result_refused(REASON_STORE_FAILED, VIEW(UNREADABLE_COPY_ERROR)));
    }
    return status == STORAGE_FOUND || status == STORAGE_ABSENT;
}

/* Whether a SET that the transaction has read has had its second round since, at another coordinator. That round would
 * win over the transaction's write, although the transaction came after the SET. */
static bool was_rewritten(const struct object *read, const struct object *now) {
    for (uint32_t i = 0; i < read->value_count; i++) {
        const struct value *value = &read->values[i];
        bool is_set = !value_is_element(value) && !value_is_counter(value);
        bool is_replaced = context_contains(&now->context, value->dot) && object_find(now, value->dot) == NULL;
        for (uint32_t at = 0; is_set && is_replaced && at < now->value_count; at++) {
            if (now->values[at].dot.actor == value->dot.actor) {
                return true;
            }
        }
    }
    return false;
}

/* The first half of installing a staged tree: an ordinary write that clears the key and sets its new type and TTL.
 * Returns the tree's id, or 0 if that fails. */
static uint64_t clear_for_staged_tree(struct draft *draft, const struct operation *operation,
                                      const struct apply_env *env) {
    struct install_request install;
    if (!install_request_decode(operation->value, &install)) {
        return 0;
    }
    struct effect clear = {.kind = EFFECT_COLLECTION, .elements = {.kind = install.kind, .replaces_all = true}};
    clear.backdated_to = operation_backdated_to(operation);
    if (!apply_effect(draft, &clear, env)) {
        return 0;
    }
    struct orset *set = part_open(&draft->object, env->trees, env->arena);
    const struct hybrid_time after_clear = {set->header.state.registers.greatest.value + 1};
    staged_announce(set, after_clear, install.kind, install.expires_at);
    draft->stamp.time.value++;
    draft->object = part_commit(&draft->object, set);
    return install.tree;
}

/* Applies the transaction's operations to the draft. Returns false if they are malformed, change nothing, or need a
 * tree node that is not in memory. The caller clears the workspace. */
static bool replay(struct shard *shard, const struct held_message *granted, struct wall_time wall,
                   struct change *change) {
    const struct settle_part *part = &change->part;
    struct draft *draft = &change->draft;
    struct reader reader = reader_of(part->changes);
    struct operation operation;
    struct rng rng;
    uint64_t seed;
    struct workspace *workspace = &shard->atomic_batches->workspace;
    struct apply_env env = {
        .now = wall,
        .blobs = &shard->blobs,
        .rng = &rng,
        .leased = granted->reserved,
        .leased_count = granted->reserved_count,
        .trees = draft->trees,
    };
    while (draft->trees->failed == NULL && change_read(&reader, part->key, &seed, &operation)) {
        rng_init(&rng, seed);
        env.arena = workspace_arena(workspace);
        if (operation.kind == OPERATION_INSTALL) {
            change->staged_tree = clear_for_staged_tree(draft, &operation, &env);
        } else {
            (void)apply(draft, &operation, &env);
        }
        if (workspace_is_full(workspace) && draft->trees->failed == NULL) {
            workspace_keep(workspace, draft);
            workspace_collect(workspace);
        }
    }
    draft_move(draft, &shard->scratch);
    return reader_finished(&reader) && draft->is_changed;
}

/* Values that have arrived under the lock are merged with the transaction's result afterwards. A collection part cannot
 * be merged with one that is not stored, so the operations are applied to the copy's part, which must be the one that
 * they ran on. */
static bool has_same_part(const struct object *read, const struct object *now) {
    return read->collection == NULL || now->collection == NULL
               ? read->collection == now->collection
               : read->collection->fingerprint == now->collection->fingerprint;
}

/* Returns false if the batch waits for the disk or has failed. */
static bool replay_change(struct shard *shard, struct atomic_batch *batch, const struct held_message *granted,
                          struct wall_time wall, struct change *change) {
    struct request *request = change->request;
    struct collection_access *access = collections_access(shard, request->partition, request->operation.key);
    change->draft.trees = &access->env;
    change->draft.object.collection = change->copy.object.collection;
    bool is_replayed = replay(shard, granted, wall, change);
    enum storage_status status = access->env.failed != NULL ? collections_recover(access) : STORAGE_FOUND;
    workspace_clear(&shard->atomic_batches->workspace);
    if (status == STORAGE_PENDING) {
        request_await_disk(shard, request, WAIT_DISK);
    } else if (status == STORAGE_ERROR) {
        fail_with(shard, batch, result_refused(REASON_STORE_FAILED, VIEW(UNREADABLE_COPY_ERROR)));
    } else if (!is_replayed) {
        fail_with(
            shard, batch,
            result_refused(REASON_NONE, VIEW("ERR internal error: the transaction's changes to a key are malformed")));
    }
    return status == STORAGE_FOUND && is_replayed;
}

/* The second half: the draft gets the staged tree, and the other replicas will get the write that cleared the key.
 * Returns false if the batch waits for the disk or has failed. */
static bool install_staged_tree(struct shard *shard, struct atomic_batch *batch, struct change *change) {
    struct request *request = change->request;
    struct draft *draft = &change->draft;
    struct collection_access *access = collections_access(shard, request->partition, request->operation.key);
    struct object delta;
    enum storage_status status = part_delta(&draft->object, &access->env, &shard->scratch, &delta)
                                     ? staging_install(access, change->staged_tree, SIZE_MAX, &draft->object)
                                     : collections_recover(access);
    if (status == STORAGE_FOUND) {
        draft->delta = staging_name_in_delta(&delta, change->staged_tree, &shard->scratch);
        draft->has_delta = true;
    } else if (status == STORAGE_PENDING) {
        request_await_disk(shard, request, WAIT_DISK);
    } else {
        fail(shard, batch, OUTCOME_UNCHANGED);
    }
    return status == STORAGE_FOUND;
}

uint64_t atomic_batch_fingerprint(const struct draft *draft) {
    const struct collection_part *part = draft->object.collection;
    const uint64_t facts[] = {htole64(draft->stamp.dot.n), htole64(draft->stamp.time.value),
                              htole64(draft->object.value_count), htole64(part != NULL ? part->fingerprint : 0)};
    return hash64(view_of(facts, sizeof(facts)), 0);
}

/* The two results differ if only one of the nodes stores collections as trees yet. A staged tree is in no record. */
static bool differs_from_record(const struct atomic_batch *batch, const struct change *change) {
    return batch->fingerprints.size > 0 && change->staged_tree == 0 &&
           change->fingerprint != atomic_batch_fingerprint(&change->draft);
}

/* Returns false if the batch waits for the disk or has failed. */
static bool make_draft(struct shard *shard, struct atomic_batch *batch, struct wall_time wall, struct change *change) {
    struct request *request = change->request;
    struct draft *draft = &change->draft;
    const struct object *stored = &change->copy.object;
    struct held_message granted;
    struct object read = object_empty();
    bool is_valid = held_message_decode(blob_view(&request->reply.object), &shard->scratch, &granted) &&
                    (granted.object.size == 0 || object_decode(granted.object, &shard->scratch, &read));
    ENSURE(is_valid);
    *draft = (struct draft){
        .object = read, .stamp = request->write.version.stamp, .rule = request_conflict_rule(shard, request)};
    if (!local_actor_equal(&change->copy.record.local, &request->write.version.before) ||
        was_rewritten(&read, stored) || !has_same_part(&read, stored)) {
        fail(shard, batch, OUTCOME_UNCHANGED);
        return false;
    }
    if (!replay_change(shard, batch, &granted, wall, change)) {
        return false;
    }
    bool has_converted = stored->collection == NULL && draft->object.collection != NULL;
    bool lacks_new_elements = has_converted && !context_equal(&read.context, &stored->context);
    if (lacks_new_elements || differs_from_record(batch, change)) {
        fail(shard, batch, OUTCOME_UNCHANGED);
        return false;
    }
    draft->object = object_merge(&draft->object, stored, draft->rule, &shard->scratch);
    if (change->staged_tree != 0 && !install_staged_tree(shard, batch, change)) {
        return false;
    }
    if (!context_fits(&draft->object.context)) {
        fail_with(shard, batch, result_refused(REASON_LIMIT, VIEW(LIMIT_ERROR_HISTORY)));
        return false;
    }
    if (!commit_fits(shard, request, &change->copy, &draft->object)) {
        fail_with(shard, batch, commit_growth_refusal(shard, request));
        return false;
    }
    return true;
}

/* The keys were locked at different times, and a flush may have happened between them. */
static bool flush_may_tear(const struct shard *shard, const struct change *changes, uint32_t count) {
    struct hybrid_time first = changes[0].request->write.version.stamp.time;
    struct hybrid_time last = first;
    for (uint32_t i = 0; i < count; i++) {
        struct hybrid_time begun = changes[i].request->write.version.stamp.time;
        struct hybrid_time ended = {changes[i].draft.stamp.time.value - 1};
        first = begun.value < first.value ? begun : first;
        last = ended.value > last.value ? ended : last;
    }
    return flush_may_part(shard->flush, first, last);
}

/* The batch may end, and be freed, with the commit of its last key. */
static void commit_all(struct shard *shard, struct atomic_batch *batch, struct change *changes, uint32_t count) {
    const uint64_t id = batch->id;
    const struct partition partition = changes[0].request->partition;
    struct view *keys = ARENA_ARRAY(&shard->scratch, struct view, count);
    bool may_tear = count > 1 && batch->fingerprints.size == 0; /* a redo record would complete it */
    batch->is_committing = true;
    shard->atomic_batches->written++;
    shard->options.storage.begin_atomic(shard->options.storage.self);
    struct bundle_frame outer = bundle_begin(shard, partition);
    for (uint32_t i = 0; i < count; i++) {
        struct request *request = changes[i].request;
        blob_give(&shard->blobs, &request->reply.object); /* replay() has copied what the draft needs of it */
        request->write.arrivals = changes[i].staged_tree != 0 ? UINT32_MAX : changes[i].draft.arrivals;
        keys[i] = changes[i].part.key;
        may_tear = may_tear || changes[i].staged_tree != 0;
        commit_draft(shard, request, &changes[i].copy, &changes[i].draft, NULL, &(struct write_log){0});
    }
    bundle_end(shard, outer);
    shard->options.storage.end_atomic(shard->options.storage.self);
    if (may_tear) {
        unsynced_batches_add(shard, id, keys, count);
    }
}

/* If the batch has not failed, it waits for the disk to read something of `awaited`. */
static void pin_loaded_keys(struct shard *shard, uint64_t id, const struct change *changes, uint32_t loaded,
                            const struct change *awaited) {
    const bool is_waiting = map_first(&shard->atomic_batches->map, id) != NULL;
    for (uint32_t i = 0; is_waiting && i < loaded; i++) {
        batch_pin_key(shard, awaited->part.key, changes[i].request->partition, changes[i].part.key);
    }
}

/* Commits all keys in this step. If one of them must wait, everything is done again afterwards. */
static void try_to_commit(struct shard *shard, struct atomic_batch *batch) {
    struct change *changes = ARENA_ARRAY(&shard->scratch, struct change, batch->count);
    struct reader reader = reader_of(arena_copy(&shard->scratch, blob_view(&batch->message)));
    struct reader fingerprints = reader_of(blob_view(&batch->fingerprints));
    struct wall_time wall = settle_read_time(&reader);
    const uint64_t id = batch->id;
    struct settle_part part;
    uint32_t count = 0;
    while (count < batch->count && settle_read(&reader, &part)) {
        if (part.changes.size > 0) {
            changes[count] = (struct change){
                .request = request_find(shard, part.hold), .part = part, .fingerprint = read_u64(&fingerprints)};
            ENSURE(changes[count].request != NULL);
            if (!load(shard, batch, &changes[count])) {
                pin_loaded_keys(shard, id, changes, count, &changes[count]);
                return;
            }
            count++;
        }
    }
    if (flush_is_asked(shard)) {
        request_await_timestamp(shard, changes[0].request);
        return;
    }
    for (uint32_t i = 0; i < count; i++) {
        if (!make_draft(shard, batch, wall, &changes[i])) {
            pin_loaded_keys(shard, id, changes, count, &changes[i]);
            return;
        }
    }
    if (flush_may_tear(shard, changes, count)) {
        fail(shard, batch, OUTCOME_UNCHANGED);
        return;
    }
    commit_all(shard, batch, changes, count);
}

void atomic_batch_continue(struct shard *shard, uint64_t id, bool is_overdue) {
    struct atomic_batch *batch = find(shard, id);
    ENSURE(!batch->is_committing);
    if (is_overdue) {
        fail(shard, batch, OUTCOME_NOREPLICAS);
    } else {
        try_to_commit(shard, batch);
    }
}

/* ---- beginning ---- */

/* What a SETTLE message amounts to. */
struct survey {
    uint32_t changed_keys;
    bool has_all_locks;
    struct ring *oldest_ring; /* of the changed keys; all of them use it, so that they go to the same replicas */
};

static struct survey survey_of(const struct shard *shard, struct view message) {
    struct survey survey = {.has_all_locks = true};
    struct reader parts = parts_of(message);
    struct settle_part part;
    while (settle_read(&parts, &part)) {
        const struct request *request = locks_find(shard, part.hold, part.key);
        survey.has_all_locks = survey.has_all_locks && request != NULL && !locks_is_broken(shard, request);
        if (request == NULL || part.changes.size == 0) {
            continue;
        }
        survey.has_all_locks = survey.has_all_locks && !request_is_linearizable(request);
        survey.changed_keys++;
        if (survey.oldest_ring == NULL || ring_version(request->ring) < ring_version(survey.oldest_ring)) {
            survey.oldest_ring = request->ring;
        }
    }
    survey.has_all_locks = survey.has_all_locks && reader_finished(&parts);
    return survey;
}

static void unlock_all(struct shard *shard, const struct operation *settle) {
    struct reader parts = parts_of(settle->value);
    struct settle_part part;
    while (settle_read(&parts, &part)) {
        struct request *request = locks_find(shard, part.hold, part.key);
        if (request != NULL) {
            unlock(shard, request, &part, settle->settle.is_decided);
        }
    }
}

/* The keys that change join the batch, and the others are unlocked. */
static void take_keys(struct shard *shard, const struct operation *settle, const struct survey *survey, uint64_t id) {
    struct reader parts = parts_of(settle->value);
    struct settle_part part;
    while (settle_read(&parts, &part)) {
        struct request *request = locks_find(shard, part.hold, part.key);
        if (request != NULL && part.changes.size > 0) {
            request->origin = origin_of(&requester, id);
            request_set_ring(request, survey->oldest_ring);
            request_set_deadline(shard, request, settle->deadline_ms, settle->stamp_ms);
            if (settle->deadline_ms > request->operation.deadline_ms) { /* a long commit's replicas need longer too */
                request->operation.deadline_ms = settle->deadline_ms;
            }
        } else if (request != NULL) {
            unlock(shard, request, &part, false);
        }
    }
}

void atomic_batch_begin(struct shard *shard, const struct operation *operation, const struct origin *origin) {
    /* Unlocking a key starts other requests, which may overwrite the memory of both arguments. */
    const struct origin asker = *origin;
    struct operation settle = *operation;
    settle.value = arena_copy(&shard->scratch, operation->value);
    const struct survey survey = survey_of(shard, settle.value);
    if (!survey.has_all_locks || survey.changed_keys == 0) {
        unlock_all(shard, &settle);
        origin_answer_outcome(shard, &asker, survey.has_all_locks ? OUTCOME_DONE : OUTCOME_UNCHANGED, "");
        return;
    }
    struct atomic_batch *batch = pool_take(&shard->atomic_batches->pool);
    batch->id = shard->next_request++;
    batch->origin = asker;
    batch->message = blob_copy(&shard->blobs, settle.value);
    batch->fingerprints = blob_copy(&shard->blobs, settle.context);
    batch->count = survey.changed_keys;
    batch->pending = survey.changed_keys;
    map_insert(&shard->atomic_batches->map, &batch->node, batch->id);
    take_keys(shard, &settle, &survey, batch->id);
    try_to_commit(shard, batch);
}
