#include "transactions/commit/leader_answers.h"

#include "consensus/expiry_time.h"
#include "consensus/logs.h"
#include "replica/due.h"
#include "routing/leader_questions.h"
#include "shared/shard_state.h"
#include "transactions/commit/prepared.h"
#include "wire/operation.h"

enum { BARRIER_CHECK_MS = 2 };

/* A question whose answer waits for an election or for the log. It is at the start of its own memory. */
struct pending_question {
    struct blob memory;
    struct waiter waiter;
    struct origin origin;
    struct partition partition;
    struct leader_question question;
    struct instant until;
    uint8_t status; /* an enum commit_status */
    uint64_t index; /* BARRIER: of the log when it came */
    uint64_t term;  /* BARRIER: the counter of the term in which it waits */
};

static alarm_handler check_barriers;

void leader_answers_init(struct shard *shard) {
    list_init(&shard->participants->barriers);
    shard->participants->barrier_check.ring = check_barriers;
}

/* Another node tries the next replica by itself. */
static void redirect(struct shard *shard, struct pending_question *pending) {
    struct pending_question kept = *pending;
    blob_give(&shard->blobs, &kept.memory);
    if (kept.origin.source.lane != NULL || kept.until.ns <= shard_now(shard).ns) {
        origin_answer_outcome(shard, &kept.origin, OUTCOME_NOREPLICAS, "");
    } else {
        leader_question_send(shard, kept.partition, kept.question,
                             (uint32_t)((kept.until.ns - shard_now(shard).ns) / NS_PER_MS), &kept.origin);
    }
}

static void on_log(struct shard *shard, struct waiter *waiter, bool has_succeeded) {
    struct pending_question *pending = CONTAINER_OF(waiter, struct pending_question, waiter);
    if (!has_succeeded) {
        redirect(shard, pending);
        return;
    }
    struct pending_question kept = *pending;
    blob_give(&shard->blobs, &kept.memory);
    origin_answer(shard, &kept.origin, &(struct result){.outcome = OUTCOME_DONE, .object = view_of(&kept.status, 1)});
    if (kept.status == STATUS_PREPARED && leader_serves(shard, kept.partition)) {
        prepared_hurry(shard, leader_find(shard, kept.partition), kept.question.id);
    }
}

/* ---- barriers ---- */

static bool has_writes_until(const struct partition_log *log, uint64_t index) {
    for (const struct log_entry *entry = NULL; (entry = partition_log_next(log, entry)) != NULL;) {
        if (entry->first_index <= index && entry->change.writes.size > 0) {
            return true;
        }
    }
    return false;
}

static void check_barrier(struct shard *shard, struct pending_question *barrier) {
    struct leader *leader = leader_find(shard, barrier->partition);
    if (leader->role != LEADER_SERVES || leader->term.counter != barrier->term ||
        barrier->until.ns <= shard_now(shard).ns) {
        redirect(shard, barrier);
    } else if (has_writes_until(leader_log(leader), barrier->index)) {
        list_push_back(&shard->participants->barriers, &barrier->waiter.link);
        struct timer *timer = &shard->participants->barrier_check.timer;
        if (!timer_is_scheduled(timer)) {
            timers_schedule(&shard->timers, timer, instant_after_ms(shard_now(shard), BARRIER_CHECK_MS));
        }
    } else {
        leader_await_confirmation(shard, leader, &barrier->waiter);
    }
}

static void check_barriers(struct shard *shard, struct alarm *alarm) {
    struct list barriers;
    (void)alarm;
    list_init(&barriers);
    list_append(&barriers, &shard->participants->barriers);
    LIST_DRAIN (struct pending_question, barrier, waiter.link, &barriers) {
        check_barrier(shard, barrier);
    }
}

/* ---- questions ---- */

static void serve(struct shard *shard, struct pending_question *pending) {
    struct leader *leader = leader_find(shard, pending->partition);
    const struct attempt_id id = pending->question.id;
    ENSURE(leader->role == LEADER_SERVES);
    pending->waiter.wake = on_log;
    if (pending->question.kind == QUESTION_BARRIER) {
        pending->index = leader_log(leader)->head.index;
        pending->term = leader->term.counter;
        leader_hurry(shard, leader);
        check_barrier(shard, pending);
    } else if (pending->question.kind == QUESTION_PASS_EXPIRIES) {
        (void)expiry_time_raise(shard, leader, (struct wall_time){expiry_time_now(shard, leader).ms - DUE_MARGIN_MS});
        leader_hurry(shard, leader);
        leader_await_confirmation(shard, leader, &pending->waiter);
    } else {
        if (pending->question.kind == QUESTION_COMMITTED) {
            prepared_commit(shard, leader, id);
        }
        pending->status = (uint8_t)prepared_status(shard, leader, id);
        leader_await_commit(shard, leader, &pending->waiter);
    }
}

static void on_term(struct shard *shard, struct waiter *waiter, bool has_succeeded) {
    struct pending_question *pending = CONTAINER_OF(waiter, struct pending_question, waiter);
    if (has_succeeded && leader_serves(shard, pending->partition)) {
        serve(shard, pending);
    } else {
        redirect(shard, pending);
    }
}

void leader_answers_take(struct shard *shard, const struct operation *operation, const struct origin *origin) {
    const struct partition partition = {(uint16_t)operation->ask_leader.partition};
    struct leader_question question;
    if (!leader_question_decode(operation->value, &question) ||
        operation->ask_leader.partition >= ring_partition_count(shard->ring)) {
        origin_answer_outcome(shard, origin, OUTCOME_REFUSED, "ERR internal error: the question is malformed");
        return;
    }
    logs_check_leader(shard, partition);
    if (!leader_may_serve(shard, partition)) {
        origin_answer_because(shard, origin, OUTCOME_NOREPLICAS, REASON_NOT_LEADER, "");
        return;
    }
    const struct blob memory = blob_take(&shard->blobs, sizeof(struct pending_question));
    struct pending_question *pending = (void *)memory.data;
    *pending = (struct pending_question){.memory = memory,
                                         .waiter.wake = on_term,
                                         .origin = *origin,
                                         .partition = partition,
                                         .question = question,
                                         .until = instant_after_ms(shard_now(shard), operation->deadline_ms)};
    if (leader_serves(shard, partition)) {
        serve(shard, pending);
    } else {
        leader_await_term(shard, partition, &pending->waiter);
    }
}

void leader_answers_wake(struct shard *shard, struct partition partition) {
    leader_question_send(shard, partition, (struct leader_question){.kind = QUESTION_BARRIER},
                         shard->options.deadline_ms, &(struct origin){.kind = ORIGIN_NOBODY});
}

bool leader_answers_depose(struct shard *shard, struct member_index member) {
    bool is_deposed = true;
    for (struct partition partition = {0}; partition.value < ring_partition_count(shard->ring); partition.value++) {
        if (shard_of_partition(shard, partition) == shard->options.shard_index &&
            ring_is_owner(shard->ring, partition, shard->self) && ring_is_owner(shard->ring, partition, member) &&
            logs_may_follow(shard, partition, member)) {
            leader_answers_wake(shard, partition);
            is_deposed = false;
        }
    }
    return is_deposed;
}

void leader_answers_pass_expiries(struct shard *shard, struct partition partition) {
    leader_question_send(shard, partition, (struct leader_question){.kind = QUESTION_PASS_EXPIRIES},
                         shard->options.deadline_ms, &(struct origin){.kind = ORIGIN_NOBODY});
}
