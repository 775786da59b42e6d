#include "transactions/commit/prepared.h"

#include "base/mutant.h"
#include "consensus/logs.h"
#include "coordinator/log/agreement.h"
#include "coordinator/lifecycle.h"
#include "routing/leader_questions.h"

enum { SWEEP_MS = 1000 };

/* ---- outcomes ---- */

enum commit_status prepared_status(struct shard *shard, struct leader *leader, struct attempt_id id) {
    const struct partition_log *log = leader_log(leader);
    const struct log_receipt *receipt = log_receipts_find(&log->receipts, id);
    if (partition_log_find_prepared(log, id) != NULL) {
        return STATUS_PREPARED;
    }
    if (receipt != NULL) {
        return view_equal(receipt->body, commit_receipt_body(COMMIT_RECEIPT_COMMITTED)) ? STATUS_COMMITTED
                                                                                        : STATUS_ABORTED;
    }
    if (id.number <= log_receipts_horizon(&log->receipts, log->head.floor, id)) {
        return STATUS_UNKNOWN;
    }
    (void)leader_append(shard, leader, &(struct log_change){.kind = LOG_ABORT, .id = id});
    ENSURE(log_receipts_find(&log->receipts, id) != NULL);
    return STATUS_ABORTED;
}

void prepared_commit(struct shard *shard, struct leader *leader, struct attempt_id id) {
    const struct log_entry *prepared = partition_log_find_prepared(leader_log(leader), id);
    if (prepared != NULL) {
        leader_append_commit(shard, leader, prepared);
    }
}

/* The requests that lock the keys of an aborted entry. It is at the start of its own memory. */
struct aborted_locks {
    struct blob memory;
    struct waiter waiter;
    size_t count;
    uint64_t holders[];
};

/* If the term has ended first, so have its locks. */
static void on_abort_committed(struct shard *shard, struct waiter *waiter, bool has_succeeded) {
    struct aborted_locks *locks = CONTAINER_OF(waiter, struct aborted_locks, waiter);
    for (size_t i = 0; i < locks->count && has_succeeded; i++) {
        struct request *holder = request_find(shard, locks->holders[i]);
        if (holder != NULL) {
            ENSURE(holder->state == REQUEST_AGREEING && holder->origin.kind == ORIGIN_NOBODY);
            holder->write.is_sent = false;
            holder->lock.may_be_in_record = false;
            request_leave(shard, holder);
        }
    }
    struct blob memory = locks->memory;
    blob_give(&shard->blobs, &memory);
}

void prepared_abort(struct shard *shard, struct leader *leader, struct attempt_id id) {
    const struct log_entry *prepared = partition_log_find_prepared(leader_log(leader), id);
    struct log_write write;
    size_t count = 0;
    if (prepared == NULL) {
        return;
    }
    for (struct reader writes = reader_of(prepared->change.writes); log_write_read(&writes, &write);) {
        count++;
    }
    const struct blob memory = blob_take(&shard->blobs, sizeof(struct aborted_locks) + count * sizeof(uint64_t));
    struct aborted_locks *locks = (void *)memory.data;
    *locks = (struct aborted_locks){.memory = memory, .waiter.wake = on_abort_committed};
    for (struct reader writes = reader_of(prepared->change.writes); log_write_read(&writes, &write);) {
        const struct request *holder = agreement_holder(shard, prepared, write.key);
        locks->holders[locks->count++] = holder != NULL ? holder->id : 0;
    }
    (void)leader_append(shard, leader, &(struct log_change){.kind = LOG_ABORT, .id = id});
    leader_await_commit(shard, leader, &locks->waiter);
}

/* ---- asking other partitions ---- */

/* One round of questions about a prepared entry or a pin. It is at the start of its own memory. */
struct survey {
    struct blob memory;
    struct partition partition;
    struct attempt_id id;
    bool is_first;
    bool is_of_pin;
    size_t awaited;
    unsigned statuses; /* a bit for each that was answered */
};

static bool has(const struct survey *survey, enum commit_status status) {
    return (survey->statuses & 1U << status) != 0;
}

static void check_pin(struct shard *shard, struct leader *leader, struct attempt_id id);

/* The answers are facts of committed logs, so they hold for a later term of this leader too. */
static void decide(struct shard *shard, struct leader *leader, const struct survey *survey) {
    struct log_entry *prepared = partition_log_find_prepared(leader_log(leader), survey->id);
    if (prepared == NULL) {
        return;
    }
    if (has(survey, STATUS_COMMITTED) || (survey->is_first && (survey->statuses & ~(1U << STATUS_PREPARED)) == 0)) {
        prepared_commit(shard, leader, survey->id);
        if (survey->is_first) {
            check_pin(shard, leader, survey->id);
        }
    } else if (has(survey, STATUS_ABORTED) || has(survey, STATUS_UNKNOWN)) {
        prepared_abort(shard, leader, survey->id);
    } else {
        prepared->due = (struct instant){0};
    }
}

static void on_status(struct shard *shard, uint64_t address, const struct result *result) {
    struct survey *pending = (struct survey *)(uintptr_t)address;
    pending->statuses |= result != NULL ? 1U << commit_status_of(result) : 0;
    if (--pending->awaited > 0) {
        return;
    }
    struct survey survey = *pending;
    struct leader *leader = leader_find(shard, survey.partition);
    blob_give(&shard->blobs, &survey.memory);
    if (leader->role != LEADER_SERVES) {
        return;
    }
    const struct log_receipt *receipt = log_receipts_find(&leader_log(leader)->receipts, survey.id);
    if (!survey.is_of_pin) {
        decide(shard, leader, &survey);
    } else if (!has(&survey, STATUS_UNANSWERED) && !has(&survey, STATUS_PREPARED) && receipt != NULL &&
               receipt->pin.size > 0) {
        (void)leader_append(shard, leader, &(struct log_change){.kind = LOG_UNPIN, .id = survey.id});
    }
}

/* The first partition asks the others, and they ask the first. An answer may come at once, and change the log. */
static void begin_survey(struct shard *shard, const struct leader *leader, struct attempt_id id, struct view partitions,
                         bool is_of_pin) {
    static const struct requester requester = {.answer = on_status};
    const struct view asked = arena_copy(&shard->scratch, partitions);
    const bool is_first = partition_list_at(asked, 0).value == leader->partition.value;
    const size_t end = is_first ? partition_list_count(asked) : 1;
    const struct blob memory = blob_take(&shard->blobs, sizeof(struct survey));
    struct survey *survey = (void *)memory.data;
    *survey = (struct survey){memory, leader->partition, id, is_first, is_of_pin, is_first ? end : 2, 0};
    const struct origin origin = origin_of(&requester, (uintptr_t)survey);
    const struct leader_question question = {is_of_pin && is_first ? QUESTION_COMMITTED : QUESTION_STATUS, id};
    for (size_t i = is_first ? 1 : 0; i < end; i++) {
        leader_question_send(shard, partition_list_at(asked, i), question, shard->options.deadline_ms, &origin);
    }
    on_status(shard, (uintptr_t)survey, NULL);
}

/* The first partition brings the outcome to the others, and they ask whether it has it. */
static void check_pin(struct shard *shard, struct leader *leader, struct attempt_id id) {
    const struct log_receipt *receipt = log_receipts_find(&leader_log(leader)->receipts, id);
    if (receipt != NULL && receipt->pin.size > 0) {
        begin_survey(shard, leader, id, receipt->pin, true);
    }
}

/* The first partition counts its own entry as prepared, so that must be committed. */
static void ask_for_outcome(struct shard *shard, struct leader *leader, struct log_entry *prepared) {
    ENSURE(leader->role == LEADER_SERVES && prepared->change.kind == LOG_PREPARE);
    if (prepared->index <= leader->commit && prepared->due.ns != UINT64_MAX && !MUTANT(OUTCOME_NEVER_ASKED)) {
        prepared->due.ns = UINT64_MAX;
        shard->participants->recoveries++;
        begin_survey(shard, leader, prepared->change.id, prepared->change.partitions, false);
    }
}

void prepared_hurry(struct shard *shard, struct leader *leader, struct attempt_id id) {
    struct log_entry *prepared = partition_log_find_prepared(leader_log(leader), id);
    if (prepared != NULL && partition_list_at(prepared->change.partitions, 0).value == leader->partition.value) {
        ask_for_outcome(shard, leader, prepared);
    }
}

/* ---- ticks ---- */

/* Asking can change any log, so each tick first collects what it will ask about. */
struct overdue {
    struct leader *leader;
    struct attempt_id id;
};

struct overdue_list {
    struct overdue *all;
    size_t count;
};

static void add_overdue(struct shard *shard, struct overdue_list *list, struct leader *leader, struct attempt_id id) {
    list->all = arena_grow(&shard->scratch, list->all, list->count, sizeof(*list->all));
    list->all[list->count++] = (struct overdue){leader, id};
}

static void find_overdue_entries(struct shard *shard, struct overdue_list *list) {
    LIST_FOR_EACH (const struct acceptor, acceptor, open, &shard->acceptors->open) {
        LIST_FOR_EACH (const struct log_entry, prepared, link, &acceptor->log.prepared) {
            if (prepared->due.ns <= shard_now(shard).ns && leader_serves(shard, acceptor->partition)) {
                add_overdue(shard, list, leader_find(shard, acceptor->partition), prepared->change.id);
            }
        }
    }
}

static void find_old_pins(struct shard *shard, struct leader *leader, struct overdue_list *list) {
    LIST_FOR_EACH (const struct log_origin, origin, link, &leader_log(leader)->receipts.origins) {
        LIST_FOR_EACH (struct log_receipt, receipt, link, &origin->receipts) {
            if (receipt->pin.size > 0 && shard_has_elapsed(shard, receipt->since, logs_receipt_lifetime_ms(shard))) {
                receipt->since = shard_now(shard);
                add_overdue(shard, list, leader, receipt->id);
            }
        }
    }
}

void prepared_tick(struct shard *shard) {
    struct overdue_list list = {0};
    struct leader *leader;
    find_overdue_entries(shard, &list);
    if (shard_now(shard).ns >= shard->participants->sweeps_at.ns) {
        shard->participants->sweeps_at = instant_after_ms(shard_now(shard), SWEEP_MS);
        for (uint32_t i = 0; (leader = terms_next(shard, &i)) != NULL;) {
            find_old_pins(shard, leader, &list);
        }
    }
    for (size_t i = 0; i < list.count; i++) {
        leader = list.all[i].leader;
        struct log_entry *prepared = partition_log_find_prepared(leader_log(leader), list.all[i].id);
        if (leader->role == LEADER_SERVES && prepared != NULL) {
            ask_for_outcome(shard, leader, prepared);
        } else if (leader->role == LEADER_SERVES) {
            check_pin(shard, leader, list.all[i].id);
        }
    }
}

void prepared_figures(const struct shard *shard, const struct figure_list *list) {
    uint64_t stuck = 0;
    LIST_FOR_EACH (const struct acceptor, acceptor, open, &shard->acceptors->open) {
        LIST_FOR_EACH (const struct log_entry, prepared, link, &acceptor->log.prepared) {
            stuck += leader_serves(shard, acceptor->partition) &&
                     shard_has_elapsed(shard, prepared->since, STUCK_TRANSACTION_MS);
        }
    }
    figure_level(list, VIEW("gramme_stuck_transactions"), stuck);
    figure_count(list, VIEW("gramme_prepared_transactions"), shard->participants->prepared);
    figure_count(list, VIEW("gramme_linearizable_transactions"), shard->participants->commits);
    figure_count(list, VIEW("gramme_outcome_queries"), shard->participants->recoveries);
}
