#include "transactions/commit/settle.h"

#include "coordinator/quorums/commit.h"
#include "coordinator/lifecycle.h"
#include "coordinator/locks/locks.h"
#include "coordinator/writes/merge_write.h"
#include "coordinator/quorums/participants.h"
#include "members/settings/flush.h"
#include "replica/collections/collections.h"
#include "replica/collections/staging.h"
#include "replica/unsynced_batches.h"
#include "transactions/execution/drafts.h"
#include "wire/transactions/group_message.h"
#include "wire/limit_errors.h"

/* ---- unlocking ---- */

/* What has become of the version of a lock that ends without a write by this module. */
enum lock_ending {
    LOCK_UNUSED,
    LOCK_WRITTEN,  /* from the redo record, to W nodes */
    LOCK_IN_DOUBT, /* a replay of the record may write it */
};

static void unlock(struct shard *shard, struct request *request, enum lock_ending ending) {
    if (request->lock.is_merged) {
        request_leave(shard, request);
    } else if (ending == LOCK_IN_DOUBT && request->wait == WAIT_NONE) {
        locks_linger(shard, request);
    } else {
        request->lock.may_be_in_record = ending != LOCK_UNUSED;
        request_leave(shard, request);
    }
}

/* ---- writing one key ---- */

/* It is at the start of its own memory. */
struct settlement {
    struct blob memory;
    struct origin origin;
    uint64_t lock; /* the id of the request that writes the key */
    struct blob changes;
    bool is_decided;
};

static void end(struct shard *shard, struct settlement *settlement, struct result result) {
    struct settlement ended = *settlement;
    blob_give(&shard->blobs, &ended.changes);
    blob_give(&shard->blobs, &ended.memory);
    shard->settlements->running--;
    origin_answer(shard, &ended.origin, &result);
}

static void fail_with(struct shard *shard, struct settlement *settlement, struct result result) {
    unlock(shard, request_find(shard, settlement->lock), settlement->is_decided ? LOCK_IN_DOUBT : LOCK_UNUSED);
    end(shard, settlement, result);
}

static void fail(struct shard *shard, struct settlement *settlement, enum outcome outcome) {
    fail_with(shard, settlement, (struct result){.outcome = outcome});
}

static void on_answer(struct shard *shard, uint64_t address, const struct result *result) {
    struct settlement *settlement = (struct settlement *)(uintptr_t)address;
    if (result->outcome == OUTCOME_DONE) {
        unsynced_batches_on_quorum(shard, settlement->lock);
    }
    end(shard, settlement, (struct result){.outcome = result->outcome});
}

struct change {
    struct request *request;
    struct copy copy;
    struct key_delta delta;
    struct draft draft; /* the copy with the delta */
};

/* Returns true for FOUND. Otherwise the write waits for the disk or has failed. ABSENT restarts its transaction. */
static bool goes_on(struct shard *shard, struct settlement *settlement, struct change *change,
                    enum storage_status status) {
    if (status == STORAGE_PENDING) {
        request_await_disk(shard, change->request, WAIT_DISK);
    } else if (status == STORAGE_ABSENT) {
        fail(shard, settlement, OUTCOME_UNCHANGED);
    } else if (status != STORAGE_FOUND) {
        fail_with(shard, settlement, result_refused(REASON_STORE_FAILED, VIEW(UNREADABLE_COPY_ERROR)));
    }
    return status == STORAGE_FOUND;
}

/* Returns false if the write waits for the disk or has failed. */
static bool load(struct shard *shard, struct settlement *settlement, struct change *change) {
    struct request *request = change->request;
    if (locks_is_broken(shard, request)) {
        fail(shard, settlement, OUTCOME_UNCHANGED);
        return false;
    }
    if (shard_now(shard).ns >= request->version_until.ns || !participants_suffice_to_write(shard, request)) {
        fail(shard, settlement, OUTCOME_NOREPLICAS);
        return false;
    }
    /* A batch from another region may have written the key under the lock. */
    enum storage_status status = unsynced_batches_await(shard, request->operation.key);
    if (status == STORAGE_FOUND) {
        status = replica_load(shard, request->partition, request->operation.key, &change->copy);
    }
    return status == STORAGE_ABSENT || goes_on(shard, settlement, change, status);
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
static enum storage_status take_delta(struct shard *shard, struct change *change, struct view bytes) {
    const struct request *request = change->request;
    const struct object *stored = &change->copy.object;
    struct object read;
    const struct held_message granted = merge_write_decode_lock(shard, request, &read);
    if (!local_actor_equal(&change->copy.record.local, &request->write.version.before) ||
        !has_same_part(&read, stored)) {
        return STORAGE_ABSENT;
    }
    if (!key_delta_decode(bytes, &shard->scratch, &change->delta) || !is_of_lock(&change->delta, &granted.stamp)) {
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

/* Returns false if the write waits for the disk or has failed. */
static bool make_draft(struct shard *shard, struct settlement *settlement, struct change *change) {
    const struct request *request = change->request;
    const struct draft *draft = &change->draft;
    const struct view bytes = arena_copy(&shard->scratch, blob_view(&settlement->changes));
    if (!goes_on(shard, settlement, change, take_delta(shard, change, bytes)) ||
        !goes_on(shard, settlement, change, merge_delta(shard, change))) {
        return false;
    }
    if (!context_fits(&draft->object.context)) {
        fail_with(shard, settlement, result_refused(REASON_LIMIT, VIEW(LIMIT_ERROR_HISTORY)));
        return false;
    }
    if (!commit_fits(shard, request, &change->copy, &draft->object)) {
        fail_with(shard, settlement, commit_growth_refusal(shard, request));
        return false;
    }
    if (flush_may_part(shard->flush, request->write.version.stamp.time,
                       (struct hybrid_time){draft->stamp.time.value - 1})) {
        fail(shard, settlement, OUTCOME_UNCHANGED);
        return false;
    }
    return true;
}

/* The settlement may end, and be freed, with the commit. A catch-up would copy the key in parts, so nothing of it
 * leaves this node until it is durable. */
static void commit(struct shard *shard, struct change *change) {
    struct request *request = change->request;
    const uint64_t id = request->id;
    const struct view key = arena_copy(&shard->scratch, request->operation.key);
    shard->settlements->written++;
    blob_give(&shard->blobs, &request->reply.object);
    request->write.arrivals = change->delta.arrivals;
    request->operation.flags |= request_needs_leader(request) ? OPERATION_SLOPPY : 0; /* another lock has no leader */
    commit_draft(shard, request, &change->copy, &change->draft, NULL, &(struct write_log){0});
    unsynced_batches_add(shard, id, &key, 1);
}

/* After a wait for the disk or for a flush, everything is done again. */
static void try_to_write(struct shard *shard, uint64_t address, bool is_overdue) {
    struct settlement *settlement = (struct settlement *)(uintptr_t)address;
    struct change change = {.request = request_find(shard, settlement->lock)};
    ENSURE(change.request != NULL && !change.request->write.is_sent);
    change.request->state = REQUEST_APPLYING;
    if (is_overdue) {
        fail(shard, settlement, OUTCOME_NOREPLICAS);
    } else if (!load(shard, settlement, &change)) {
        return;
    } else if (flush_is_asked(shard)) {
        request_await_timestamp(shard, change.request);
    } else if (make_draft(shard, settlement, &change)) {
        commit(shard, &change);
    }
}

/* ---- the message ---- */

/* Returns false if the message must write nothing. `*ret_written` is empty if it has no delta. */
static bool check_parts(const struct shard *shard, struct view message, struct settle_part *ret_written) {
    struct reader parts = reader_of(message);
    *ret_written = (struct settle_part){0};
    for (struct settle_part part; settle_read(&parts, &part);) {
        const struct request *request = locks_find(shard, part.hold, part.key);
        if (request == NULL || locks_is_broken(shard, request) ||
            (part.changes.size > 0 && (request_is_linearizable(request) || ret_written->changes.size > 0))) {
            return false;
        }
        *ret_written = part.changes.size > 0 ? part : *ret_written;
    }
    return reader_finished(&parts);
}

/* A key that is being written is no longer locked, and is passed over. */
static void unlock_all(struct shard *shard, struct view message, enum lock_ending ending) {
    struct reader parts = reader_of(message);
    for (struct settle_part part; settle_read(&parts, &part);) {
        struct request *request = locks_find(shard, part.hold, part.key);
        if (request != NULL) {
            unlock(shard, request, ending);
        }
    }
}

static struct settlement *take_lock(struct shard *shard, const struct operation *settle, const struct settle_part *part,
                                    const struct origin *origin) {
    static const struct requester requester = {
        .answer = on_answer, .resume = try_to_write, .traits = REQUESTER_COMMITS_LOCKS};
    struct request *request = locks_find(shard, part->hold, part->key);
    const struct blob memory = blob_take(&shard->blobs, sizeof(struct settlement));
    struct settlement *settlement = (void *)memory.data;
    *settlement = (struct settlement){.memory = memory,
                                      .origin = *origin,
                                      .lock = request->id,
                                      .changes = blob_copy(&shard->blobs, part->changes),
                                      .is_decided = settle->settle.is_decided};
    shard->settlements->running++;
    request->origin = origin_of(&requester, (uintptr_t)settlement);
    request_set_ring(request, request->ring); /* its read may have needed only this copy */
    request_set_deadline(shard, request, settle->deadline_ms, settle->stamp_ms);
    if (settle->deadline_ms > request->operation.deadline_ms) { /* a long commit's replicas need longer too */
        request->operation.deadline_ms = settle->deadline_ms;
    }
    locks_end(shard, request);
    request->state = REQUEST_APPLYING;
    return settlement;
}

void settle_begin(struct shard *shard, const struct operation *operation, const struct origin *origin) {
    /* Unlocking a key starts other requests, which may overwrite the memory of both arguments. */
    const struct origin asker = *origin;
    const struct view message = arena_copy(&shard->scratch, operation->value);
    struct settle_part written;
    const bool has_all_locks = check_parts(shard, message, &written);
    if (has_all_locks && written.changes.size > 0) {
        struct settlement *settlement = take_lock(shard, operation, &written, &asker);
        unlock_all(shard, message, LOCK_UNUSED);
        try_to_write(shard, (uintptr_t)settlement, false);
        return;
    }
    unlock_all(shard, message,
               !operation->settle.is_decided  ? LOCK_UNUSED
               : operation->settle.is_written ? LOCK_WRITTEN
                                              : LOCK_IN_DOUBT);
    origin_answer_outcome(shard, &asker, has_all_locks ? OUTCOME_DONE : OUTCOME_UNCHANGED, "");
}
