#include "coordinator/merge_write.h"

#include "coordinator/commit.h"
#include "coordinator/key_lock.h"
#include "coordinator/lifecycle.h"
#include "coordinator/participants.h"
#include "replica/collections.h"
#include "replica/horizons.h"
#include "replica/label.h"

/* Returns FOUND, PENDING or an error. */
static enum storage_status merge_with_copy(struct shard *shard, const struct request *request,
                                           const struct object *delta, struct copy *ret_copy,
                                           struct object *ret_merged) {
    struct view key = request->operation.key;
    enum storage_status status = replica_load(shard, request->partition, key, ret_copy);
    if (status != STORAGE_FOUND && status != STORAGE_ABSENT) {
        return status;
    }
    if (!collections_are_involved(&ret_copy->object, delta)) {
        (void)replica_merged(shard, key, ret_copy, delta, ret_merged);
        return STORAGE_FOUND;
    }
    struct collection_merge merge = {0};
    if (request_is_linearizable(request)) {
        status = collections_merge_any_size(shard, request->partition, key, ret_copy, delta, &merge);
    }
    if (!request_is_linearizable(request) || (status == STORAGE_FOUND && merge.progress != MERGE_COMPLETE)) {
        status = collections_merge_completely(shard, request->partition, key, ret_copy, delta, &merge);
    }
    *ret_merged = merge.object;
    return status;
}

/* A lock that has joined an atomic batch is left to that batch, which may be waiting for another key. */
static void unlock(struct shard *shard, struct view key, struct hybrid_time locked_at) {
    struct request *holder = key_lock_holder(shard, key);
    if (holder != NULL && holder->state == REQUEST_LOCKED && !origin_has(&holder->origin, REQUESTER_COMMITS_LOCKS) &&
        holder->write.version.stamp.time.value == locked_at.value) {
        request_leave(shard, holder);
    }
}

/* The request that has proposed an intent has used its actor, but has stored nothing. */
static void take_over_from_holder(const struct shard *shard, const struct request *request, struct copy *copy) {
    const struct request *holder = request_find(shard, request->operation.merge.holder);
    if (holder != NULL && holder->write.version.after.actor != 0) {
        copy->record.local = holder->write.version.after;
        copy->writer = request_sole_client(holder);
    }
}

/* A copy that has the delta already is written and sent all the same, since it may be the only one. */
static void write_delta(struct shard *shard, struct request *request, const struct object *delta) {
    struct copy copy;
    struct object merged;
    enum storage_status status = merge_with_copy(shard, request, delta, &copy, &merged);
    if (status == STORAGE_PENDING) {
        request_await_disk(shard, request, WAIT_DISK);
        return;
    }
    if (status != STORAGE_FOUND || !context_fits(&merged.context)) {
        request_fail(shard, request);
        return;
    }
    if (request_is_linearizable(request)) {
        take_over_from_holder(shard, request, &copy);
        replica_trace_stored(shard, request->operation.key, &merged, false);
        commit_merged(shard, request, &copy, &merged, delta);
        return;
    }
    const struct view key = arena_copy(&shard->scratch, request->operation.key);
    const struct hybrid_time locked_at = {request->operation.merge.locked_at};
    request_trace(shard, request, (struct trace_record){.kind = TRACE_REDO_MERGE, .object = delta});
    replica_trace_stored(shard, key, &merged, false);
    request->write.arrivals = UINT32_MAX;
    commit_merged(shard, request, &copy, &merged, delta);
    unlock(shard, key, locked_at);
}

/* A redo record is written before its keys are pinned, so a replay must pin what the policy protects. */
static struct lifetime lifetime_of_replay(const struct shard *shard, const struct request *request,
                                          const struct object *delta) {
    const struct keyspace *keyspace = keyspace_of_key(shard->options.keyspaces, request->operation.key);
    struct lifetime lifetime = lifetime_after(keyspace, delta, (struct hybrid_time){0});
    lifetime.born.value = keyspace_is_cache(keyspace) || object_is_placeholder(delta) ? lifetime.born.value : 0;
    return lifetime;
}

void merge_write_begin(struct shard *shard, struct request *request) {
    struct reader reader = reader_of(request->operation.context);
    const uint64_t label = read_u64(&reader);
    const bool is_hint = request_writes_hint(shard, request);
    struct object sent;
    struct object delta;
    request->state = REQUEST_APPLYING;
    if (!reader_finished(&reader) || !object_decode(request->operation.value, &shard->scratch, &sent) ||
        object_is_absent(&sent) || !object_is_whole(&sent)) {
        request_refuse(shard, request, VIEW("ERR internal error: the redo record is malformed"));
    } else if (label_refuses(shard, label, false) && !request_is_linearizable(request)) {
        /* The transaction ended before an epoch that has passed. */
        request_finish_with(shard, request, OUTCOME_DONE, "");
    } else if (!floor_leaves(shard, request->operation.key, &sent, &delta)) {
        /* The delta counts as written, and as removed by the flush. */
        request_trace(shard, request, (struct trace_record){.kind = TRACE_REDO_MERGE, .object = &sent});
        if (origin_has(&request->origin, REQUESTER_MERGES_INTENTS)) {
            request->origin.requester->resume(shard, request->origin.token, false);
        } else {
            unlock(shard, request->operation.key, (struct hybrid_time){request->operation.merge.locked_at});
        }
        request_finish_with(shard, request, OUTCOME_DONE, "");
    } else if (label_refuses(shard, label, is_hint) || !label_is_learnt(shard) ||
               (request_is_linearizable(request) ? is_hint : !participants_suffice_to_write(shard, request))) {
        request_fail(shard, request);
    } else {
        delta.lifetime = lifetime_of_replay(shard, request, &delta);
        delta.mark = is_hint ? label : LABEL_FIRST;
        clock_observe(&shard->clock, shard_wall(shard), object_greatest_time(&delta));
        write_delta(shard, request, &delta);
    }
}
