#include "coordinator/writes/merge_write.h"

#include "coordinator/quorums/commit.h"
#include "coordinator/lifecycle.h"
#include "coordinator/locks/locks.h"
#include "coordinator/quorums/participants.h"
#include "coordinator/writes/versioning.h"
#include "regions/shipping.h"
#include "replica/change_times.h"
#include "replica/collections/collections.h"
#include "replica/collections/staging.h"
#include "replica/cache/horizons.h"
#include "replica/label.h"
#include "replica/replica_answers.h"

enum merge_pace { MERGE_AT_ONCE, MERGE_MAY_USE_TASK };

struct delta_merge {
    struct copy copy;
    struct collection_merge result;
};

struct held_message merge_write_decode_lock(struct shard *shard, const struct request *lock,
                                            struct object *ret_object) {
    struct held_message granted;
    *ret_object = object_empty();
    const bool is_valid = held_message_decode(blob_view(&lock->reply.object), &granted) &&
                          (granted.object.size == 0 || object_decode(granted.object, &shard->scratch, ret_object));
    ENSURE(is_valid);
    return granted;
}

/* Only a large collection with counters can need more resets than its deletion writes at once. */
static bool may_owe_resets(struct shard *shard, const struct request *lock, const struct collection_part *part) {
    struct object locked;
    if (part == NULL || part->generation == 0 ||
        (part->kind != VALUE_FIELD && part->kind != VALUE_SCORE && part->kind != VALUE_TOMBSTONE)) {
        return false;
    }
    if (lock->state == REQUEST_AGREEING) {
        return lock->write.base_fingerprint == part->fingerprint;
    }
    (void)merge_write_decode_lock(shard, lock, &locked);
    return locked.collection != NULL && locked.collection->fingerprint == part->fingerprint;
}

enum storage_status merge_write_under_lock(struct shard *shard, const struct request *lock, const struct copy *copy,
                                           const struct object *delta, struct collection_merge *ret_merge) {
    struct copy prepared = *copy;
    struct update update;
    if (may_owe_resets(shard, lock, copy->object.collection) && part_as_update(delta, &shard->scratch, &update)) {
        struct collection_access *access = collections_access(shard, lock->partition, lock->operation.key);
        struct orset *set = part_open(&copy->object, &access->env, &shard->scratch);
        const bool owes_resets = set != NULL && orset_take_over_resets(set, &update);
        if (set != NULL && !part_is_complete(set, &access->env)) {
            return collections_recover(access);
        }
        prepared.object = owes_resets ? part_commit(&copy->object, set) : copy->object;
    }
    return collections_merge_completely(shard, lock->partition, lock->operation.key, &prepared, delta, ret_merge);
}

/* `lock` is the transaction's lock of the key at this node, or NULL. Returns FOUND, PENDING or an error. */
static enum storage_status merge_with_copy(struct shard *shard, struct partition partition, struct view key,
                                           const struct object *delta, enum merge_pace pace, const struct request *lock,
                                           struct delta_merge *ret_merge) {
    struct copy *copy = &ret_merge->copy;
    struct collection_merge *result = &ret_merge->result;
    *result = (struct collection_merge){0};
    enum storage_status status = pace == MERGE_MAY_USE_TASK ? replica_load_for_merge(shard, partition, key, delta, copy)
                                                            : replica_load(shard, partition, key, copy);
    if (status != STORAGE_FOUND && status != STORAGE_ABSENT) {
        return status;
    }
    if (!collections_are_involved(&copy->object, delta)) {
        (void)replica_merged(shard, key, copy, delta, &result->object);
        return STORAGE_FOUND;
    }
    if (lock != NULL) {
        return merge_write_under_lock(shard, lock, copy, delta, result);
    }
    pace = staging_named_by(delta) != 0 ? MERGE_AT_ONCE : pace; /* a merge that pauses installs no tree */
    if (pace == MERGE_MAY_USE_TASK) {
        status = collections_merge_any_size(shard, partition, key, copy, delta, result);
    }
    if (pace == MERGE_AT_ONCE || (status == STORAGE_FOUND && result->progress != MERGE_COMPLETE)) {
        status = collections_merge_completely(shard, partition, key, copy, delta, result);
    }
    return status;
}

/* Two locks of a key can have the same timestamp, as when two coordinators grant them, but not the same actor. */
static struct request *find_lock(const struct shard *shard, struct view key, struct hybrid_time locked_at,
                                 const struct redo_lock *lock) {
    struct request *holder = locks_find_granted(shard, key, locked_at);
    return holder != NULL && lock != NULL && holder->write.version.after.actor != lock->last_dot.actor ? NULL : holder;
}

/* Makes the delta the lock's own write. Returns false if the key's record has changed under the lock, whose actor must
 * then be retired. */
static bool continue_actor(const struct request *holder, const struct redo_lock *lock, struct copy *copy) {
    const struct request_version *version = &holder->write.version;
    copy->writer = request_sole_client(holder);
    if (!local_actor_equal(&copy->record.local, &version->before)) {
        return false;
    }
    copy->record.local = (struct local_actor){version->after.run, version->after.actor, lock->last_dot.n};
    return true;
}

/* Blocked clients are woken when the lock ends, before the requests in its queue. */
static void note_merged(struct shard *shard, struct request *holder, bool keeps_actor, uint32_t arrivals) {
    if (!holder->lock.is_merged) {
        holder->lock.is_merged = true;
        holder->lock.may_be_in_record = !keeps_actor;
        holder->write.arrivals = arrivals;
        /* If the end of the commit is lost, the writes that wait for the key must still have time to succeed. */
        timers_schedule(&shard->timers, &holder->deadline.timer,
                        instant_after_ms(shard_now(shard), shard->options.deadline_ms / 2));
    }
}

static bool decode_delta(struct shard *shard, struct view bytes, struct object *ret_delta) {
    return object_decode(bytes, &shard->scratch, ret_delta) && !object_is_absent(ret_delta) &&
           object_is_whole(ret_delta);
}

/* ---- writing to W nodes ---- */

/* A copy that has the delta already is written and sent all the same, since it may be the only one. `lock`
 * is NULL in a replay. */
static void write_delta(struct shard *shard, struct request *request, const struct object *delta,
                        const struct redo_lock *lock) {
    struct delta_merge merge;
    const struct object *merged = &merge.result.object;
    const struct hybrid_time locked_at = {request->operation.merge.locked_at};
    struct request *holder = find_lock(shard, request->operation.key, locked_at, lock);
    enum storage_status status =
        merge_with_copy(shard, request->partition, request->operation.key, delta, MERGE_AT_ONCE, holder, &merge);
    if (status == STORAGE_PENDING) {
        request_await_disk(shard, request, WAIT_DISK);
        return;
    }
    if (status != STORAGE_FOUND || !context_fits(&merged->context)) {
        request_fail(shard, request);
        return;
    }
    const struct view key = arena_copy(&shard->scratch, request->operation.key);
    request_trace(shard, request, (struct trace_record){.kind = TRACE_REDO_MERGE, .object = delta});
    replica_trace_stored(shard, key, merged, false);
    const bool keeps_actor =
        holder != NULL && lock != NULL && !locks_is_broken(shard, holder) && continue_actor(holder, lock, &merge.copy);
    const uint32_t arrivals = lock != NULL ? lock->arrivals : UINT32_MAX;
    request->write.arrivals = holder != NULL ? 0 : arrivals;
    if (!commit_merged(shard, request, &merge.copy, merged, delta)) {
        return;
    }
    if (holder != NULL) {
        note_merged(shard, holder, keeps_actor, arrivals);
    }
    commit_advance(shard, request);
}

/* A redo record is written before its keys are pinned, so its merge must pin what the policy protects. */
static struct lifetime lifetime_of_delta(const struct shard *shard, struct view key, const struct object *delta) {
    const struct keyspace *keyspace = keyspace_of_key(shard->options.keyspaces, key);
    struct lifetime lifetime = lifetime_after(keyspace, delta, (struct hybrid_time){0});
    lifetime.born.value = keyspace_is_cache(keyspace) || object_is_placeholder(delta) ? lifetime.born.value : 0;
    return lifetime;
}

void merge_write_begin(struct shard *shard, struct request *request) {
    struct reader reader = reader_of(request->operation.context);
    const uint64_t label = read_u64(&reader);
    const bool has_lock = reader_left(&reader) > 0;
    const struct redo_lock lock = has_lock ? redo_lock_read(&reader) : (struct redo_lock){0};
    const bool is_hint = request_writes_hint(shard, request);
    struct object sent;
    struct object delta;
    request->state = REQUEST_APPLYING;
    if (!reader_finished(&reader) || !decode_delta(shard, request->operation.value, &sent)) {
        request_refuse(shard, request, VIEW("ERR internal error: the redo record is malformed"));
    } else if (label_refuses(shard, label, false)) {
        /* The transaction ended before an epoch that has passed. */
        request_finish_with(shard, request, OUTCOME_DONE, "");
    } else if (!floor_leaves(shard, request->operation.key, &sent, &delta)) {
        /* The delta counts as written, and as removed by the flush. */
        request_trace(shard, request, (struct trace_record){.kind = TRACE_REDO_MERGE, .object = &sent});
        locks_release_granted(shard, request->operation.key, (struct hybrid_time){request->operation.merge.locked_at});
        request_finish_with(shard, request, OUTCOME_DONE, "");
    } else if (label_refuses(shard, label, is_hint) || !label_is_learnt(shard) ||
               !participants_suffice_to_write(shard, request)) {
        request_fail(shard, request);
    } else {
        delta.lifetime = lifetime_of_delta(shard, request->operation.key, &delta);
        delta.mark = is_hint ? label : LABEL_FIRST;
        clock_observe(&shard->clock, shard_wall(shard), object_greatest_time(&delta));
        write_delta(shard, request, &delta, has_lock ? &lock : NULL);
    }
}

/* ---- writing to the leader's own copy ---- */

/* This node has made the delta, and has now stored it. */
static void count_own_write(struct shard *shard, struct view key, const struct copy *copy) {
    shard->coordinator->puts++;
    versioning_forget_retired(shard, key, copy->record.local.actor);
}

/* An actor's own copy must have all its dots. It lacks the earlier ones if a flush has removed the draft's base. */
static struct local_actor actor_after_merge(const struct request_version *version, const struct copy *copy) {
    const bool has_lost_base =
        version->after.actor == version->before.actor && copy->record.local.actor != version->before.actor;
    return has_lost_base ? (struct local_actor){0} : version->after;
}

/* A delta that a flush has removed counts as written. The holder has used its actor, but has stored nothing. */
enum storage_status merge_write_from_log(struct shard *shard, struct partition partition, const struct log_write *write,
                                         const struct request *holder) {
    struct delta_merge merge;
    struct object sent;
    struct object delta;
    if (!decode_delta(shard, write->delta, &sent) || !label_is_learnt(shard) ||
        replica_family(shard, partition) == STORAGE_HINTS) {
        return STORAGE_ERROR;
    }
    if (shard_traces_keys(shard) && (holder == NULL || holder->agreement.is_part)) {
        shard_trace(shard, &(struct trace_record){.kind = TRACE_REDO_MERGE, .key = write->key, .object = &sent});
    }
    if (!floor_leaves(shard, write->key, &sent, &delta)) {
        return STORAGE_FOUND;
    }
    delta.lifetime = lifetime_of_delta(shard, write->key, &delta);
    delta.mark = LABEL_FIRST;
    clock_observe(&shard->clock, shard_wall(shard), object_greatest_time(&delta));
    const bool may_owe = holder != NULL && !request_is_linearizable(holder) && holder->write.length == WRITE_SHORT;
    const enum storage_status status =
        merge_with_copy(shard, partition, write->key, &delta, MERGE_MAY_USE_TASK, may_owe ? holder : NULL, &merge);
    if (status != STORAGE_FOUND || !context_fits(&merge.result.object.context)) {
        return status == STORAGE_PENDING ? STORAGE_PENDING : STORAGE_ERROR;
    }
    if (holder != NULL && holder->write.version.after.actor != 0) {
        merge.copy.record.local = actor_after_merge(&holder->write.version, &merge.copy);
        merge.copy.writer = request_sole_client(holder);
    }
    replica_trace_stored(shard, write->key, &merge.result.object, false);
    if (replica_store(shard, partition, write->key, &merge.copy, &merge.result.object, DURABILITY_NONE, NULL) ==
        STORAGE_ERROR) {
        return STORAGE_ERROR;
    }
    count_own_write(shard, write->key, &merge.copy);
    return STORAGE_FOUND;
}
