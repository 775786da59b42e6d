#include "transactions/commit/atomic_batch.h"

#include "coordinator/bundle.h"
#include "coordinator/commit.h"
#include "coordinator/lifecycle.h"
#include "coordinator/locks.h"
#include "coordinator/merge_write.h"
#include "coordinator/participants.h"
#include "members/flush.h"
#include "replica/batch_pins.h"
#include "replica/collections/collections.h"
#include "replica/collections/staging.h"
#include "replica/unsynced_batches.h"
#include "transactions/execution/drafts.h"
#include "wire/group_message.h"
#include "wire/limit_errors.h"

struct atomic_batch {
    struct map_node node;
    uint64_t id;
    struct origin origin;
    struct blob message; /* of the SETTLE */
    uint32_t count;      /* keys that change */
    uint32_t pending;    /* keys whose commit has not ended */
    uint32_t done;
    bool is_decided;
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
}

static struct atomic_batch *find(const struct shard *shard, uint64_t id) {
    struct map_node *node = map_first(&shard->atomic_batches->map, id);
    ENSURE(node != NULL);
    return CONTAINER_OF(node, struct atomic_batch, node);
}

/* ---- ending ---- */

static void end(struct shard *shard, struct atomic_batch *batch, struct result result) {
    struct origin origin = batch->origin;
    map_remove(&shard->atomic_batches->map, &batch->node);
    blob_give(&shard->blobs, &batch->message);
    pool_give(&shard->atomic_batches->pool, batch);
    origin_answer(shard, &origin, &result);
}

/* What has become of the version of a lock that ends without a write by this module. */
enum lock_ending {
    LOCK_UNUSED,
    LOCK_WRITTEN,      /* from the redo record, to W nodes */
    LOCK_IN_DOUBT,     /* a replay of the record may write it */
    LOCK_AWAITS_DELTA, /* the transaction is about to write it from the record */
};

/* For a commit with a redo record. That has no delta for a key that is only read, or that gets a staged tree. */
static enum lock_ending ending_of(struct shard *shard, const struct settle_part *part) {
    struct key_delta delta;
    const bool is_in_record = key_delta_decode(part->changes, &shard->scratch, &delta) && delta.staged_tree == 0;
    return is_in_record ? LOCK_AWAITS_DELTA : LOCK_IN_DOUBT;
}

static void unlock(struct shard *shard, struct request *request, enum lock_ending ending) {
    if (request->lock.is_merged) {
        request_leave(shard, request);
    } else if (ending == LOCK_AWAITS_DELTA && request->wait == WAIT_NONE) {
        locks_await_delta(shard, request);
    } else if (ending == LOCK_IN_DOUBT && request->wait == WAIT_NONE) {
        locks_linger(shard, request);
    } else {
        request->lock.may_be_in_record = ending != LOCK_UNUSED;
        request_leave(shard, request);
    }
}

/* Unlocks all keys of a batch that has written nothing. */
static void fail_with(struct shard *shard, struct atomic_batch *batch, struct result result) {
    struct reader parts = reader_of(arena_copy(&shard->scratch, blob_view(&batch->message)));
    struct settle_part part;
    while (settle_read(&parts, &part)) {
        struct request *request = request_find(shard, part.hold);
        if (request != NULL && origin_has(&request->origin, REQUESTER_COMMITS_LOCKS) &&
            request->origin.token == batch->id) {
            unlock(shard, request, batch->is_decided ? ending_of(shard, &part) : LOCK_UNUSED);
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
    struct key_delta delta;
    struct draft draft; /* the copy with the delta */
};

/* Returns true for FOUND. Otherwise the batch waits for the disk or has failed. ABSENT makes its transaction restart.
 */
static bool goes_on(struct shard *shard, struct atomic_batch *batch, struct change *change,
                    enum storage_status status) {
    if (status == STORAGE_PENDING) {
        request_await_disk(shard, change->request, WAIT_DISK);
    } else if (status == STORAGE_ABSENT) {
        fail(shard, batch, OUTCOME_UNCHANGED);
    } else if (status != STORAGE_FOUND) {
        fail_with(shard, batch, result_refused(REASON_STORE_FAILED, VIEW(UNREADABLE_COPY_ERROR)));
    }
    return status == STORAGE_FOUND;
}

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
    return status == STORAGE_ABSENT || goes_on(shard, batch, change, status);
}

/* Values that have arrived under the lock count as later writes. New elements cannot: a transaction that has not seen
 * them could pop an item twice, or rename only a part of a collection. */
static bool has_same_part(const struct object *read, const struct object *now) {
    return read->collection == NULL || now->collection == NULL
               ? read->collection == now->collection
               : read->collection->fingerprint == now->collection->fingerprint;
}

/* A lock's id can occur again after a restart, but its actor cannot. */
static bool is_of_lock(const struct key_delta *delta, const struct stamp *granted) {
    return delta->locked_at.value == granted->time.value && delta->next_dot.actor == granted->dot.actor &&
           delta->next_dot.n >= granted->dot.n;
}

/* Returns ABSENT if the delta is not for the key as it is now. */
static enum storage_status take_delta(struct shard *shard, struct change *change) {
    const struct request *request = change->request;
    const struct object *stored = &change->copy.object;
    struct object read;
    const struct held_message granted = merge_write_decode_lock(shard, request, &read);
    if (!local_actor_equal(&change->copy.record.local, &request->write.version.before) ||
        !has_same_part(&read, stored)) {
        return STORAGE_ABSENT;
    }
    if (!key_delta_decode(change->part.changes, &shard->scratch, &change->delta) ||
        !is_of_lock(&change->delta, &granted.stamp)) {
        return STORAGE_ABSENT;
    }
    const bool makes_part = stored->collection == NULL && change->delta.object.collection != NULL;
    return makes_part && !context_equal(&read.context, &stored->context) ? STORAGE_ABSENT : STORAGE_FOUND;
}

/* Returns ABSENT if the delta cannot be merged completely, as when its staged tree has expired. */
static enum storage_status merge_delta(struct shard *shard, struct change *change) {
    const struct request *request = change->request;
    const struct key_delta *delta = &change->delta;
    struct draft *draft = &change->draft;
    struct collection_merge merge;
    *draft = (struct draft){.stamp = {.dot = delta->next_dot, .time = delta->next_time},
                            .rule = request_conflict_rule(shard, request),
                            .is_changed = true};
    if (delta->object.collection == NULL) {
        draft->object = object_merge(&delta->object, &change->copy.object, draft->rule, &shard->scratch);
        return change->copy.object.collection == NULL ? STORAGE_FOUND : STORAGE_ABSENT;
    }
    enum storage_status status = merge_write_under_lock(shard, request, &change->copy, &delta->object, &merge);
    if (status != STORAGE_FOUND || merge.progress == MERGE_BEHIND) {
        return status == STORAGE_FOUND ? STORAGE_ABSENT : status;
    }
    draft->object = merge.object;
    draft->delta = merge.object;
    draft->delta.collection = delta->object.collection;
    draft->has_delta = true;
    if (delta->staged_tree != 0) {
        draft->delta = staging_name_in_delta(&draft->delta, delta->staged_tree, &shard->scratch);
        status = staging_install(collections_access(shard, request->partition, request->operation.key),
                                 delta->staged_tree, SIZE_MAX, &draft->object);
    }
    return status == STORAGE_ERROR ? STORAGE_ABSENT : status;
}

/* Returns false if the batch waits for the disk or has failed. */
static bool make_draft(struct shard *shard, struct atomic_batch *batch, struct change *change) {
    const struct request *request = change->request;
    const struct draft *draft = &change->draft;
    if (!goes_on(shard, batch, change, take_delta(shard, change)) ||
        !goes_on(shard, batch, change, merge_delta(shard, change))) {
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
    bool may_tear = count > 1 && !batch->is_decided; /* a stored redo record would complete it */
    batch->is_committing = true;
    shard->atomic_batches->written++;
    shard->options.storage.begin_atomic(shard->options.storage.self);
    struct bundle_frame outer = bundle_begin(shard, partition);
    for (uint32_t i = 0; i < count; i++) {
        struct request *request = changes[i].request;
        blob_give(&shard->blobs, &request->reply.object);
        request->write.arrivals = changes[i].delta.arrivals;
        request->operation.flags |=
            request_needs_leader(request) ? OPERATION_SLOPPY : 0; /* another of its locks may have no leader */
        keys[i] = changes[i].part.key;
        may_tear = may_tear || changes[i].delta.staged_tree != 0;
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
    const uint64_t id = batch->id;
    struct settle_part part;
    uint32_t count = 0;
    while (count < batch->count && settle_read(&reader, &part)) {
        if (part.changes.size > 0) {
            changes[count] = (struct change){.request = request_find(shard, part.hold), .part = part};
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
        if (!make_draft(shard, batch, &changes[i])) {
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
    struct reader parts = reader_of(message);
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
    struct reader parts = reader_of(settle->value);
    struct settle_part part;
    while (settle_read(&parts, &part)) {
        struct request *request = locks_find(shard, part.hold, part.key);
        if (request != NULL) {
            unlock(shard, request,
                   !settle->settle.is_decided  ? LOCK_UNUSED
                   : settle->settle.is_written ? LOCK_WRITTEN
                                               : ending_of(shard, &part));
        }
    }
}

/* The keys that change join the batch, and the others are unlocked. */
static void take_keys(struct shard *shard, const struct operation *settle, const struct survey *survey, uint64_t id) {
    struct reader parts = reader_of(settle->value);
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
            unlock(shard, request, LOCK_UNUSED);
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
    batch->is_decided = settle.settle.is_decided;
    batch->count = survey.changed_keys;
    batch->pending = survey.changed_keys;
    map_insert(&shard->atomic_batches->map, &batch->node, batch->id);
    take_keys(shard, &settle, &survey, batch->id);
    try_to_commit(shard, batch);
}
