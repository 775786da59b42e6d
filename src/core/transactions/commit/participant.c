#include "transactions/commit/participant.h"

#include "base/numbers.h"
#include "consensus/expiry_time.h"
#include "consensus/logs.h"
#include "coordinator/log/agreement.h"
#include "coordinator/lifecycle.h"
#include "coordinator/locks/locks.h"
#include "coordinator/log/repeats.h"
#include "replica/collections/staging.h"
#include "transactions/commit/prepared.h"
#include "version/object_codec.h"

/* More than a change needs besides its lists and writes. */
enum { CHANGE_HEADER_BYTES = 128 };

/* ---- the answer ---- */

struct part_waiter {
    struct waiter waiter;
    struct step_answer *answer;
};

/* It is at the start of its own memory. */
struct step_answer {
    struct blob memory;
    struct origin origin;
    enum outcome outcome;
    bool is_repeat;      /* the forwarded request has had its effect already, */
    struct blob receipt; /* and this is the body of its receipt */
    size_t added;
    size_t awaited;
    struct part_waiter waiters[];
};

static void on_part_ended(struct shard *shard, struct waiter *waiter, bool has_succeeded) {
    struct step_answer *pending = CONTAINER_OF(waiter, struct part_waiter, waiter)->answer;
    ENSURE(pending->awaited > 0);
    if (!has_succeeded) {
        pending->outcome = pending->is_repeat ? OUTCOME_UNCHANGED : OUTCOME_INDOUBT;
        pending->is_repeat = false;
    }
    if (--pending->awaited == 0) {
        struct step_answer answer = *pending;
        blob_give(&shard->blobs, &answer.memory);
        origin_answer(shard, &answer.origin,
                      &(struct result){.outcome = answer.outcome,
                                       .is_logged = answer.is_repeat,
                                       .object = blob_view(&answer.receipt)});
        blob_give(&shard->blobs, &answer.receipt);
    }
}

static struct step_answer *answer_new(struct shard *shard, const struct origin *origin, size_t count) {
    const struct blob memory =
        blob_take(&shard->blobs, sizeof(struct step_answer) + count * sizeof(struct part_waiter));
    struct step_answer *answer = (void *)memory.data;
    *answer = (struct step_answer){.memory = memory, .origin = *origin, .awaited = count};
    return answer;
}

static struct waiter *next_waiter(struct step_answer *answer) {
    ENSURE(answer->added < answer->awaited);
    struct part_waiter *part = &answer->waiters[answer->added++];
    *part = (struct part_waiter){.waiter.wake = on_part_ended, .answer = answer};
    return &part->waiter;
}

/* ---- checking ---- */

struct checked_part {
    struct leader *leader;
    struct view locks;
    uint64_t epoch;
};

struct checked_step {
    struct commit_step step;
    struct checked_part *parts;
    size_t count;
};

static bool is_first(const struct commit_step *step, const struct leader *leader) {
    return partition_list_at(step->partitions, 0).value == leader->partition.value;
}

/* NULL unless this very lock is still held. */
static struct request *find_lock(const struct shard *shard, struct partition partition,
                                 const struct commit_lock *lock) {
    struct request *request = request_find(shard, lock->id);
    const bool is_held = request != NULL && request->state == REQUEST_LOCKED && request_needs_leader(request) &&
                         request->partition.value == partition.value &&
                         request->write.version.stamp.time.value == lock->locked_at.value;
    return is_held ? request : NULL;
}

static bool is_valid_change(struct shard *shard, struct view key, struct view change) {
    struct object delta;
    return object_decode(commit_change_decode(change).delta, &shard->scratch, &delta) && !object_is_absent(&delta) &&
           object_is_whole(&delta) &&
           (staging_named_by(&delta) == 0 || staging_has_durably(shard, key, staging_named_by(&delta)));
}

/* Returns false if a lock has ended, or is named twice. */
static bool check_locks(struct shard *shard, struct checked_part *part, size_t *ret_bytes) {
    const uint64_t visit = shard->next_request++;
    struct reader reader = reader_of(part->locks);
    *ret_bytes = 0;
    for (struct commit_lock lock; commit_lock_read(&reader, &lock);) {
        struct request *request = find_lock(shard, part->leader->partition, &lock);
        if (request == NULL || request->lock.visit == visit || locks_is_broken(shard, request) ||
            (lock.change.size > 0 && !is_valid_change(shard, request->operation.key, lock.change))) {
            return false;
        }
        request->lock.visit = visit;
        part->epoch = min_u64(part->epoch, request->epoch);
        *ret_bytes += request->operation.key.size + lock.change.size + VARINT_BYTES_MOST;
    }
    return part->locks.size > 0;
}

/* The outcome is DONE if the part can be appended. */
static struct result check_part(struct shard *shard, const struct commit_step *step, struct checked_part *part,
                                struct wall_time time) {
    struct leader *leader = part->leader;
    const struct partition_log *log = leader_log(leader);
    const struct attempt attempt = {.id = step->id, .lowest_open = step->lowest_open};
    size_t bytes;
    if (!check_locks(shard, part, &bytes) || !expiry_time_raise(shard, leader, time)) {
        return (struct result){.outcome = OUTCOME_UNCHANGED};
    }
    if (step->kind == STEP_CONFIRM) {
        return (struct result){.outcome = OUTCOME_DONE};
    }
    if (!repeats_admit(shard, leader->partition, &attempt) || partition_log_find_prepared(log, step->id) != NULL) {
        return (struct result){.outcome = OUTCOME_UNCHANGED,
                               .horizon = log_receipts_horizon(&log->receipts, log->head.floor, step->id)};
    }
    bytes += CHANGE_HEADER_BYTES + (is_first(step, leader) ? step->receipts.size + step->partitions.size : 0);
    const char *problem = leader_room_problem(leader, bytes);
    return problem != NULL ? result_refused(REASON_NONE, view_of_string(problem))
                           : (struct result){.outcome = OUTCOME_DONE};
}

/* NULL unless this shard leads the partition. */
static struct leader *find_leader(struct shard *shard, struct partition partition) {
    if (partition.value >= ring_partition_count(shard->ring)) {
        return NULL;
    }
    logs_check_leader(shard, partition);
    return leader_serves(shard, partition) ? leader_find(shard, partition) : NULL;
}

static bool is_outcome(const struct commit_step *step) {
    return step->kind == STEP_COMMIT || step->kind == STEP_ABORT;
}

/* An outcome goes on at the partitions that still have their leaders. */
static struct result check_parts(struct shard *shard, struct checked_step *checked) {
    struct result result = {.outcome = OUTCOME_DONE};
    struct reader parts = reader_of(checked->step.parts);
    for (struct commit_part part;
         (result.outcome == OUTCOME_DONE || is_outcome(&checked->step)) && commit_part_read(&parts, &part);) {
        struct leader *leader = find_leader(shard, part.partition);
        if (leader == NULL) {
            result.outcome = OUTCOME_UNCHANGED;
            continue;
        }
        checked->parts = arena_grow(&shard->scratch, checked->parts, checked->count, sizeof(*checked->parts));
        struct checked_part *added = &checked->parts[checked->count++];
        *added = (struct checked_part){leader, part.locks, UINT64_MAX};
        result = is_outcome(&checked->step) ? result : check_part(shard, &checked->step, added, part.time);
    }
    return result;
}

/* Returns true if the log knows one of the forwarded requests, and the step has been dealt with. The members of a group
 * run again one by one, so only a request that is alone needs its reply. */
static bool answers_repeat(struct shard *shard, const struct commit_step *step, struct leader *leader,
                           const struct origin *origin) {
    struct reader receipts = reader_of(step->receipts);
    for (struct receipt receipt; receipt_read(&receipts, &receipt);) {
        const struct attempt attempt = {.id = receipt.id, .lowest_open = receipt.lowest_open};
        if (repeats_admit(shard, leader->partition, &attempt)) {
            continue;
        }
        const struct log_receipt *kept = log_receipts_find(&leader_log(leader)->receipts, receipt.id);
        if (kept == NULL) {
            const struct result refusal = repeats_refusal(leader, &attempt);
            origin_answer(shard, origin, &refusal);
            return true;
        }
        struct step_answer *answer = answer_new(shard, origin, 1);
        answer->outcome = OUTCOME_UNCHANGED;
        answer->is_repeat = true;
        answer->receipt = blob_copy(&shard->blobs, kept->body);
        leader_await_commit(shard, leader, next_waiter(answer));
        return true;
    }
    return false;
}

/* ---- appending ---- */

/* Without room for replies, the receipts have only their ids. */
static struct view receipts_of(struct shard *shard, const struct commit_step *step, const struct leader *leader,
                               struct buffer *receipts) {
    struct reader forwarded = reader_of(is_first(step, leader) ? step->receipts : (struct view){0});
    buffer_clear(receipts);
    if (step->kind == STEP_WRITE) {
        receipt_write(receipts,
                      &(struct receipt){step->id, step->lowest_open, commit_receipt_body(COMMIT_RECEIPT_COMMITTED)});
    }
    for (struct receipt receipt; receipt_read(&forwarded, &receipt);) {
        receipt.body = leader_keeps_replies(shard, leader) ? receipt.body : (struct view){0};
        receipt_write(receipts, &receipt);
    }
    return buffer_view(receipts);
}

static struct view encode_change(struct shard *shard, const struct commit_step *step, const struct checked_part *part) {
    const struct view first = view_slice(step->partitions, 0, sizeof(uint16_t));
    struct reader locks = reader_of(part->locks);
    buffer_clear(&shard->record);
    log_change_write(&shard->record,
                     &(struct log_change){.kind = step->kind == STEP_WRITE ? LOG_WRITE : LOG_PREPARE,
                                          .is_of_transaction = true,
                                          .id = step->id,
                                          .lowest_open = step->lowest_open,
                                          .epoch = part->epoch,
                                          .latest = step->latest,
                                          .partitions = is_first(step, part->leader) ? step->partitions : first,
                                          .receipts = receipts_of(shard, step, part->leader, &shard->encoded)});
    for (struct commit_lock lock; commit_lock_read(&locks, &lock);) {
        if (lock.change.size > 0 || step->names_read_keys) {
            log_write_add(&shard->record, &(struct log_write){request_find(shard, lock.id)->operation.key,
                                                              commit_change_decode(lock.change).delta});
        }
    }
    return buffer_view(&shard->record);
}

static void trace_delta(struct shard *shard, const struct request *request, struct view bytes) {
    struct object delta;
    if (shard_traces_keys(shard) && !request_is_linearizable(request) &&
        object_decode(bytes, &shard->scratch, &delta)) {
        request_trace(shard, request, (struct trace_record){.kind = TRACE_PREPARED_DELTA, .object = &delta});
    }
}

static void append_part(struct shard *shard, const struct commit_step *step, const struct checked_part *part) {
    const uint64_t index =
        leader_append_encoded(shard, part->leader, encode_change(shard, step, part), step->is_unsynced);
    struct reader locks = reader_of(part->locks);
    for (struct commit_lock lock; commit_lock_read(&locks, &lock);) {
        const struct commit_change change = commit_change_decode(lock.change);
        struct request *request = request_find(shard, lock.id);
        if (change.delta.size > 0 || step->names_read_keys) {
            trace_delta(shard, request, change.delta);
            locks_end(shard, request);
            blob_give(&shard->blobs, &request->reply.object);
            request->origin = (struct origin){.kind = ORIGIN_NOBODY};
            request->write.version.after.n = change.last_dot;
            request->write.arrivals = change.arrivals;
            agreement_hold_for_transaction(shard, request, index);
        }
    }
    if (step->kind == STEP_PREPARE) {
        struct log_entry *prepared =
            CONTAINER_OF(leader_log(part->leader)->prepared.head.previous, struct log_entry, link);
        ENSURE(prepared->index == index);
        prepared->is_unsynced = step->is_unsynced;
        prepared->due = instant_after_ms(shard_now(shard), step->patience_ms);
        shard->participants->prepared++;
    }
    shard->participants->commits += is_first(step, part->leader) ? 1 : 0;
    shard_trace_peer(shard, TRACE_PREPARED, shard->self, NULL);
}

/* The transaction had all its locks at one time, so the keys that it has only read need them no longer. */
static void release_read_locks(struct shard *shard, const struct checked_part *part) {
    struct reader locks = reader_of(part->locks);
    for (struct commit_lock lock; commit_lock_read(&locks, &lock);) {
        struct request *request = find_lock(shard, part->leader->partition, &lock);
        if (request != NULL) {
            request->lock.may_be_in_record = false;
            request_leave(shard, request);
        }
    }
}

static void take_parts(struct shard *shard, const struct checked_step *checked, const struct origin *origin) {
    const struct commit_step *step = &checked->step;
    for (size_t i = 0; i < checked->count; i++) {
        if (is_first(step, checked->parts[i].leader) && answers_repeat(shard, step, checked->parts[i].leader, origin)) {
            return;
        }
    }
    struct step_answer *answer = answer_new(shard, origin, checked->count);
    for (size_t i = 0; i < checked->count; i++) {
        if (step->kind == STEP_CONFIRM) {
            leader_await_confirmation(shard, checked->parts[i].leader, next_waiter(answer));
        } else {
            append_part(shard, step, &checked->parts[i]);
            leader_await_commit(shard, checked->parts[i].leader, next_waiter(answer));
        }
    }
    for (size_t i = 0; i < checked->count && !step->keeps_read_locks; i++) {
        release_read_locks(shard, &checked->parts[i]);
    }
}

/* DONE lets the transaction's node close the id, so a leader that has nothing must prove that it is not deposed. It
 * then has a receipt that refuses the id, and no commit. */
static void take_outcome(struct shard *shard, const struct checked_step *checked, enum outcome outcome,
                         const struct origin *origin) {
    struct step_answer *answer = answer_new(shard, origin, checked->count);
    answer->outcome = outcome;
    for (size_t i = 0; i < checked->count; i++) {
        struct leader *leader = checked->parts[i].leader;
        (checked->step.kind == STEP_COMMIT ? prepared_commit : prepared_abort)(shard, leader, checked->step.id);
        if (checked->step.kind == STEP_COMMIT && prepared_status(shard, leader, checked->step.id) == STATUS_ABORTED) {
            answer->outcome = OUTCOME_UNCHANGED;
        }
        leader_await_commit(shard, leader, next_waiter(answer));
    }
    if (checked->step.is_urgent) {
        leaders_release_deferred(shard);
    }
}

void participant_take_step(struct shard *shard, const struct operation *operation, const struct origin *origin) {
    struct checked_step checked = {0};
    if (!commit_step_decode(operation->value, &checked.step)) {
        origin_answer_outcome(shard, origin, OUTCOME_REFUSED, "ERR internal error: the commit message is malformed");
        return;
    }
    const struct result result = check_parts(shard, &checked);
    if (is_outcome(&checked.step) && checked.count > 0) {
        take_outcome(shard, &checked, result.outcome, origin);
    } else if (result.outcome == OUTCOME_DONE) {
        take_parts(shard, &checked, origin);
    } else {
        origin_answer(shard, origin, &result);
    }
}
