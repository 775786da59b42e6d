#include "coordinator/locks/locks.h"

#include "coordinator/locks/key_lock.h"
#include "coordinator/writes/large_writes.h"
#include "coordinator/lifecycle.h"
#include "coordinator/quorums/participants.h"
#include "coordinator/reads/read.h"
#include "coordinator/writes/versioning.h"
#include "coordinator/locks/write_obstacle.h"
#include "links/lane.h"
#include "queues/waits.h"
#include "replica/absences.h"
#include "replica/cache/cache_index.h"
#include "wire/transactions/group_message.h"

/* Long enough for a keeper to store a redo record again and to send its deltas. */
enum { LINGER_MS = 300 };

/* ---- granting ---- */

void locks_on_write_ended(struct shard *shard, struct view key) {
    struct request *holder = key_lock_holder(shard, key);
    if (holder != NULL && holder->lock.awaits_unlocked_write) {
        ENSURE(holder->state == REQUEST_LOCKING);
        holder->lock.awaits_unlocked_write = false;
        read_begin(shard, holder);
    }
}

static struct hybrid_time oldest_time(const struct object *object, struct hybrid_time oldest) {
    for (uint32_t i = 0; i < object->value_count; i++) {
        struct hybrid_time time = object->values[i].time;
        oldest = time.value < oldest.value ? time : oldest;
    }
    const struct collection_part *part = object->collection;
    return part != NULL && part->oldest.value != 0 && part->oldest.value < oldest.value ? part->oldest : oldest;
}

static void keep_answer(struct shard *shard, struct request *request, const struct copy *copy) {
    struct held_message message = {
        .hold = request->id,
        .holder = ring_member(shard->ring, shard->self)->id,
        .holder_shard = (uint8_t)shard->options.shard_index,
        .stamp = request->write.version.stamp,
        .object = copy->record.object_bytes,
    };
    buffer_clear(&shard->encoded);
    held_message_encode(&shard->encoded, &message);
    request_keep(shard, &request->reply.object, buffer_view(&shard->encoded));
    buffer_release_if_large(&shard->encoded);
}

static void enter_locked(struct shard *shard, struct request *request) {
    request->state = REQUEST_LOCKED;
    list_remove(&request->active);
    list_push_back(&shard->coordinator->locked, &request->active);
    shard->load.locks++;
    shard->load.locked_bytes += request->lock.bytes;
    (void)memory_budget_report(shard->load.budget.shared, MEMORY_FOR_LOCKS, &shard->load.lock_account,
                               shard->load.locked_bytes);
}

static void lock(struct shard *shard, struct request *request, const struct copy *copy, size_t bytes) {
    request->lock = (struct request_lock){
        .since = shard_now(shard),
        .oldest = oldest_time(&copy->object, request->write.version.stamp.time),
        .bytes = bytes,
        .may_be_in_record = !request_is_linearizable(request),
    };
    request->write.base_fingerprint = copy->object.collection != NULL ? copy->object.collection->fingerprint : 0;
    enter_locked(shard, request);
    shard->coordinator->locks_granted++;
}

static enum write_obstacle obstacle_of(const struct shard *shard, const struct request *request) {
    if (!participants_suffice_to_write(shard, request)) {
        return WRITE_OBSTACLE_QUORUM;
    }
    if (load_makes_room(&request->operation)) {
        return WRITE_OBSTACLE_NONE;
    }
    if (cache_index_is_full(shard, request->operation.key) && !request_has(request, OPERATION_ALLOWS_OOM)) {
        return WRITE_OBSTACLE_BUDGET;
    }
    return participants_lack_space(shard, request) ? WRITE_OBSTACLE_DISK
           : shard->load.memory_is_short           ? WRITE_OBSTACLE_MEMORY
                                                   : WRITE_OBSTACLE_NONE;
}

void locks_grant(struct shard *shard, struct request *request, const struct copy *copy) {
    size_t bytes = copy->record.object_bytes.size + LOCK_OVERHEAD_BYTES;
    if (!source_is_heard(&request->origin.source)) {
        /* The lock would be held for a silent node. If that node was only paused, its transaction starts again. */
        request_finish_with(shard, request, OUTCOME_UNCHANGED, "");
        return;
    }
    if (large_writes_must_wait(shard, &request->operation, &request->origin, copy->record.object_bytes.size)) {
        request_finish_postponed(shard, request, copy->record.object_bytes.size);
        return;
    }
    request->state = REQUEST_LOCKING;
    /* A sloppy write that takes no lock may still fail, so a transaction must not build on it. */
    if (request_meets_unlocked_write(shard, request)) {
        request->lock.awaits_unlocked_write = true;
        return;
    }
    if (shard->load.locks > 0 &&
        (shard->load.locked_bytes + bytes > shard->load.budget.locked_bytes ||
         budget_is_exceeded(&shard->load.budget, MEMORY_FOR_LOCKS, shard->load.budget.locked_bytes))) {
        request_finish_with(shard, request, OUTCOME_BUSY, "");
        return;
    }
    if (!versioning_assign(shard, request, copy, NULL)) {
        return;
    }
    request_rely_on(shard, request, &copy->object); /* time may have passed since the read */
    keep_answer(shard, request, copy);
    lock(shard, request, copy, bytes);
    /* The transaction may commit, and so end the request, before origin_answer() returns. */
    struct origin origin = request->origin;
    const uint8_t obstacle = (uint8_t)obstacle_of(shard, request);
    struct result result = {.outcome = OUTCOME_DONE,
                            .reason = waits_has_any(shard, request->operation.key) ? REASON_HAS_BLOCKED : REASON_NONE,
                            .absent_since = absences_since(shard, request->operation.key),
                            .judged_at_ms = request_needs_leader(request) ? request_wall(shard, request).ms : 0,
                            .sole_holders = request->read.sole_holder,
                            .carries_floors = shard->floor.is_any,
                            .context = view_of(&obstacle, obstacle != WRITE_OBSTACLE_NONE ? 1 : 0),
                            .object = arena_copy(&shard->scratch, blob_view(&request->reply.object))};
    struct view key = arena_copy(&shard->scratch, request->operation.key);
    origin_answer(shard, &origin, &result);
    request_start_passing_reads(shard, key);
}

/* ---- holding ---- */

struct request *locks_find(const struct shard *shard, uint64_t id, struct view key) {
    struct request *request = request_find(shard, id);
    return request != NULL && request->state == REQUEST_LOCKED && view_equal(request->operation.key, key) ? request
                                                                                                          : NULL;
}

void locks_extend(struct shard *shard, struct request *request, uint32_t lease_ms) {
    request->lock.was_renewed = true;
    timers_schedule(&shard->timers, &request->deadline.timer, instant_after_ms(shard_now(shard), lease_ms));
}

/* A lock that lingers has a time limit of its own. */
static bool belongs_to_transaction(const struct request *request) {
    return request->state == REQUEST_LOCKED && request->origin.kind != ORIGIN_NOBODY;
}

bool locks_renew(struct shard *shard, struct view ids, uint32_t lease_ms) {
    struct reader reader = reader_of(ids);
    bool has_all = true;
    while (reader_left(&reader) > 0 && !reader.failed) {
        struct request *request = request_find(shard, read_varint(&reader));
        bool is_locked = request != NULL && belongs_to_transaction(request);
        if (is_locked) {
            request->lock.was_renewed |= lease_ms > SLOW_COMMIT_DEADLINES * shard->options.deadline_ms;
            timers_schedule(&shard->timers, &request->deadline.timer, instant_after_ms(shard_now(shard), lease_ms));
        }
        has_all = has_all && is_locked && !locks_is_broken(shard, request);
    }
    return has_all && !reader.failed;
}

bool locks_outlast_deadline(struct shard *shard, struct request *request) {
    if (!belongs_to_transaction(request)) {
        return false;
    }
    struct instant end = instant_after_ms(request->lock.since, request->operation.lock.lease_ms);
    if (end.ns > shard_now(shard).ns) {
        timers_schedule(&shard->timers, &request->deadline.timer, end);
    } else {
        /* If a SETTLE was lost, the transaction notices that only now, and then sends the delta. */
        locks_linger(shard, request);
    }
    return true;
}

/* ---- ending ---- */

void locks_end(struct shard *shard, struct request *request) {
    ENSURE(request->state == REQUEST_LOCKED);
    list_remove(&request->active);
    list_push_back(&shard->coordinator->active, &request->active);
    shard->load.locks--;
    shard->load.locked_bytes -= request->lock.bytes;
    (void)memory_budget_report(shard->load.budget.shared, MEMORY_FOR_LOCKS, &shard->load.lock_account,
                               shard->load.locked_bytes);
}

struct request *locks_find_granted(const struct shard *shard, struct view key, struct hybrid_time locked_at) {
    struct request *holder = key_lock_holder(shard, key);
    const bool is_that_lock =
        holder != NULL && holder->state == REQUEST_LOCKED && holder->write.version.stamp.time.value == locked_at.value;
    return is_that_lock ? holder : NULL;
}

void locks_release_granted(struct shard *shard, struct view key, struct hybrid_time locked_at) {
    struct request *holder = locks_find_granted(shard, key, locked_at);
    if (holder != NULL) {
        request_leave(shard, holder);
    }
}

void locks_linger(struct shard *shard, struct request *request) {
    ENSURE(request->wait == WAIT_NONE && !request->write.is_sent);
    if (request->state != REQUEST_LOCKED) {
        enter_locked(shard, request);
    }
    request->origin = (struct origin){.kind = ORIGIN_NOBODY};
    timers_schedule(&shard->timers, &request->deadline.timer,
                    instant_after_ms(shard_now(shard), request_needs_leader(request) ? 0 : LINGER_MS));
}

/* The delta comes here only if this node is still the key's coordinator. */
/* An actor that was drawn for this lock is in no record of the key, so no other write would continue it. */
void locks_give_up_dots(struct shard *shard, const struct request *request) {
    const struct request_version *version = &request->write.version;
    if (version->after.actor == version->before.actor) {
        versioning_retire_actor(shard, request);
    }
}

void locks_peer_lost(struct shard *shard, struct member_index member) {
    struct list *locked = &shard->coordinator->locked;
    LIST_FOR_EACH (struct request, request, active, locked) {
        const struct lane *lane = request->origin.source.lane;
        if (lane != NULL && member_index_equal(lane->peer->member, member) &&
            !peer_still_answers(shard, member, request->partition)) {
            locks_linger(shard, request);
        }
    }
}

bool locks_is_broken(const struct shard *shard, const struct request *request) {
    const struct request_lock *lock = &request->lock;
    uint64_t flushed = floor_of_key(&shard->floor, request->operation.key).value;
    bool was_flushed = flushed != 0 && flushed >= lock->oldest.value;
    if (request_needs_leader(request)) {
        return was_flushed || !leader_serves(shard, request->partition);
    }
    return was_flushed || request_lost_data(shard, request);
}
