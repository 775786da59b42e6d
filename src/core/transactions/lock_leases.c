#include "transactions/lock_leases.h"

#include "coordinator/locks/locks.h"
#include "coordinator/regions/region_choice.h"
#include "coordinator/regions/write_scope.h"
#include "routing/router.h"
#include "links/lane.h"
#include "links/progress.h"
#include "regions/shipping.h"
#include "shared/shard_state.h"
#include "transactions/transaction_group.h"
#include "wire/transactions/transfer_message.h"

enum {
    WORK_PER_EXTENSION = 32,
    /* A transaction that keeps losing its locks would otherwise never be answered. */
    EXTENDED_ATTEMPTS_MAX = 8,
    PERIODS_PER_LEASE = 4,
    USUAL_COMMIT_MS = 20,
    /* The lock holder and then the replicas merge what the run has written, and they may be slower or busier. */
    COMMIT_TIME_PER_RUN_TIME = 8,
    COMMIT_EXTRA_MS_MAX = 60 * 1000,
    /* What is sent in one millisecond, in keys. A message costs as much as several, and a key that is skipped less. */
    COST_PER_STEP = 2048,
    COST_OF_MESSAGE = 8,
    SKIPS_PER_COST = 8,
    KEYS_PER_MESSAGE = 1024,
};

static alarm_handler on_alarm;

uint32_t lock_leases_period_ms(const struct shard *shard, const struct transaction *transaction) {
    uint32_t own_ms = transaction->operation.deadline_ms;
    return own_ms > shard->options.deadline_ms ? own_ms : shard->options.deadline_ms;
}

static uint32_t lease_ms(const struct shard *shard, const struct transaction *transaction) {
    uint64_t ms = PERIODS_PER_LEASE * (uint64_t)lock_leases_period_ms(shard, transaction);
    return ms < UINT32_MAX ? (uint32_t)ms : UINT32_MAX;
}

uint32_t lock_leases_of_new_lock_ms(const struct shard *shard, const struct transaction *transaction) {
    return transaction->leases.until.ns != 0 ? lease_ms(shard, transaction) : 0;
}

/* ---- walking the keys ---- */

/* Sends one message for the key and later keys of its partition, and returns how many it has included. */
typedef uint32_t send_function(struct shard *shard, struct transaction_key *first);

/* Returns the key at which the walk must continue in a later step, or NULL. */
static struct list_node *walk(struct shard *shard, struct transaction *transaction, struct list_node *node,
                              send_function *send) {
    for (uint32_t cost = 0, visited = 0; node != NULL && cost + visited / SKIPS_PER_COST < COST_PER_STEP; visited++) {
        uint32_t count = send(shard, CONTAINER_OF(node, struct transaction_key, link));
        cost += count > 0 ? count + COST_OF_MESSAGE : 0;
        node = list_next(&transaction->keys, node);
    }
    return node;
}

/* ---- renewing ---- */

static bool needs_renewal(const struct transaction_key *key) {
    return (key->state == KEY_HELD || key->state == KEY_FETCHING) &&
           key->renewal_round != key->transaction->leases.round;
}

static uint32_t renewed_lease_ms(const struct shard *shard, const struct transaction *transaction) {
    return transaction->leases.until.ns != 0 ? lease_ms(shard, transaction)
                                             : SLOW_COMMIT_DEADLINES * shard->options.deadline_ms;
}

static uint32_t renew_from(struct shard *shard, struct transaction_key *first) {
    struct transaction *transaction = first->transaction;
    struct buffer ids = {0};
    struct buffer encoded = {0};
    uint32_t count = 0;
    if (!needs_renewal(first)) {
        return 0;
    }
    for (struct transaction_key *key = first; key != NULL && count < KEYS_PER_MESSAGE; key = key->next_in_partition) {
        if (needs_renewal(key) && transaction_keys_share_holder(first, key)) {
            key->renewal_round = transaction->leases.round;
            write_varint(&ids, key->hold);
            count++;
        }
    }
    const struct transfer_step step = {.kind = TRANSFER_RENEW,
                                       .renew = {renewed_lease_ms(shard, transaction), buffer_view(&ids)}};
    transfer_step_encode(&encoded, &step);
    const struct operation operation = {
        .kind = OPERATION_TRANSFER_STEP,
        .key = blob_view(&first->name),
        .value = buffer_view(&encoded),
        .deadline_ms = lock_leases_period_ms(shard, transaction),
        .target = first->holder,
    };
    transaction->leases.awaited++;
    router_route(shard, &operation,
                 &(struct origin){.kind = ORIGIN_MODULE,
                                  .requester = shard->transactions->of_keys,
                                  .token = first->id | RENEWAL_TOKEN_BIT});
    buffer_release(&ids);
    buffer_release(&encoded);
    return count;
}

static void continue_round(struct shard *shard, struct transaction *transaction) {
    struct lock_leases *leases = &transaction->leases;
    leases->next = walk(shard, transaction, leases->next, renew_from);
    if (leases->next != NULL) {
        leases->alarm.ring = on_alarm;
        timers_schedule(&shard->timers, &leases->alarm.timer, instant_after_ms(shard_now(shard), 1));
    }
}

static void begin_round(struct shard *shard, struct transaction *transaction) {
    transaction->leases.round++;
    transaction->leases.next = list_first(&transaction->keys);
    continue_round(shard, transaction);
}

bool lock_leases_are_being_renewed(const struct transaction *transaction) {
    return transaction->leases.next != NULL || transaction->leases.awaited > 0;
}

void lock_leases_answered(struct transaction *transaction, const struct result *result) {
    transaction->leases.awaited--;
    if (result->outcome != OUTCOME_DONE && transaction->phase == PHASE_LOCKING) {
        transaction->must_restart = true;
    }
}

/* A round begins while the present lease has a whole period to spare, so it has that long to finish. */
static void renew_if_due(struct shard *shard, struct transaction *transaction) {
    struct lock_leases *leases = &transaction->leases;
    struct instant needed = instant_after_ms(transaction->until, lock_leases_period_ms(shard, transaction));
    if (leases->until.ns >= needed.ns || lock_leases_are_being_renewed(transaction) ||
        transaction_is_snapshot(transaction)) {
        return;
    }
    leases->until = instant_after_ms(shard_now(shard), lease_ms(shard, transaction));
    begin_round(shard, transaction);
}

static void on_slow_commit(struct shard *shard, struct alarm *alarm) {
    struct transaction *transaction = CONTAINER_OF(alarm, struct transaction, leases.alarm);
    ENSURE(transaction->phase == PHASE_COMMITTING);
    if (transaction->leases.until.ns == 0) {
        begin_round(shard, transaction);
    }
}

void lock_leases_watch_commit(struct shard *shard, struct transaction *transaction) {
    struct lock_leases *leases = &transaction->leases;
    const uint32_t left_ms = transaction_left_ms(shard, transaction);
    const uint64_t spare_ms = left_ms - min_u64(left_ms, shard->options.deadline_ms / 2);
    if (leases->until.ns == 0) {
        leases->alarm.ring = on_slow_commit;
        timers_schedule(&shard->timers, &leases->alarm.timer,
                        instant_after_ms(shard_now(shard), max_u64(spare_ms, USUAL_COMMIT_MS)));
    }
}

/* ---- extending ---- */

/* If the forwarding node cannot be told, it may have answered its client already, so no commit may begin later. A
 * commit that has lost its locks, and the unlocking after it, lead to another attempt. */
static bool may_extend(const struct transaction *transaction) {
    const bool may_begin_commit = transaction->phase == PHASE_LOCKING || transaction->phase == PHASE_RESTARTING ||
                                  (transaction->phase == PHASE_COMMITTING && transaction->must_restart);
    return !may_begin_commit ||
           (transaction->leases.extended_attempts < EXTENDED_ATTEMPTS_MAX &&
            !transaction_must_be_brief(&transaction->operation) && source_is_heard(&transaction->origin.source));
}

/* The transaction's own work, or that of the transactions ahead of it, moves its end too. */
static void extend(struct shard *shard, struct transaction *transaction, struct instant until, uint32_t extra_ms) {
    const uint64_t added_ns = until.ns - min_u64(until.ns, transaction->until.ns);
    deadline_add_work(shard, &transaction->operation, transaction->began, added_ns / NS_PER_MS);
    transaction->until = until;
    progress_report(shard, &transaction->origin, PROGRESS_WORK, extra_ms);
}

void transaction_note_work(struct shard *shard, struct transaction *transaction, uint32_t units) {
    struct lock_leases *leases = &transaction->leases;
    leases->work += units;
    if (leases->work < WORK_PER_EXTENSION) {
        return;
    }
    uint32_t period_ms = lock_leases_period_ms(shard, transaction);
    uint32_t left_ms = transaction_left_ms(shard, transaction);
    leases->work = 0;
    if (left_ms == 0 || left_ms > period_ms - period_ms / 4) {
        return;
    }
    leases->is_long = true;
    if (!may_extend(transaction)) {
        return;
    }
    extend(shard, transaction, instant_after_ms(shard_now(shard), period_ms), 0);
    if (transaction->phase == PHASE_LOCKING || transaction->phase == PHASE_COMMITTING) {
        renew_if_due(shard, transaction);
    }
}

/* The node that has forwarded it might not hear of a longer deadline, and give up before the commit. */
static bool was_forwarded(const struct transaction *transaction) {
    const struct operation *operation = &transaction->operation;
    return transaction_is_shared(operation) ? group_has_remote_member(operation->transaction.group)
                                            : origin_is_remote(&transaction->origin, operation);
}

/* One round trip finds a key's leader, one locks the key, and one commits. */
void lock_leases_allow_for_distance(struct shard *shard, struct transaction *transaction) {
    enum { ROUND_TRIPS = 3 };
    struct operation *operation = &transaction->operation;
    uint64_t longest_ms = 0;
    if (!shipping_is_on(shard) || was_forwarded(transaction)) {
        return;
    }
    LIST_FOR_EACH (const struct transaction_key, key, link, &transaction->keys) {
        const struct operation write = {.kind = OPERATION_PUT, .key = blob_view(&key->name)};
        const struct region home = region_serving(region_choose_for_lock(shard, write.key));
        longest_ms = max_u64(longest_ms, write_scope_distance_ms(shard, &write, home, key->partition));
    }
    const uint32_t distance_ms = deadline_distance_ms(shard, ROUND_TRIPS * longest_ms);
    if (distance_ms > 0) {
        deadline_keep_end(shard, operation, transaction->began);
        transaction->until = deadline_add_distance(shard, operation, transaction->began,
                                                   instant_after_ms(transaction->until, distance_ms));
        operation->deadline_ms = transaction_left_ms(shard, transaction);
        progress_report(shard, &transaction->origin, PROGRESS_WORK, distance_ms);
    }
}

bool lock_leases_restart_deadline(struct shard *shard, struct transaction *transaction) {
    const struct operation *operation = &transaction->operation;
    const struct instant until = instant_after_ms(shard_now(shard), operation->deadline_ms);
    ENSURE(transaction->awaited == 0 && transaction->unlocking == NULL);
    if (was_forwarded(transaction)) {
        return false;
    }
    if (transaction_is_shared(operation)) {
        group_restart_deadlines(shard, operation->transaction.group);
    }
    extend(shard, transaction, (struct instant){max_u64(transaction->until.ns, until.ns)}, 0);
    return true;
}

bool lock_leases_must_return(const struct shard *shard, const struct transaction *transaction) {
    return transaction->origin.source.lane != NULL && transaction->operation.kind == OPERATION_PROGRAM &&
           transaction_left_ms(shard, transaction) < lock_leases_period_ms(shard, transaction) * 3 / 4;
}

bool lock_leases_reserve_commit_time(struct shard *shard, struct transaction *transaction) {
    struct lock_leases *leases = &transaction->leases;
    const uint32_t period_ms = lock_leases_period_ms(shard, transaction);
    uint64_t extra_ms = COMMIT_TIME_PER_RUN_TIME * leases->run_ns / NS_PER_MS;
    if (leases->commit_until.ns != 0 || extra_ms < period_ms / 4 || !may_extend(transaction)) {
        return false;
    }
    extra_ms = extra_ms < COMMIT_EXTRA_MS_MAX ? extra_ms : COMMIT_EXTRA_MS_MAX;
    leases->commit_until = instant_after_ms(shard_now(shard), period_ms + extra_ms);
    deadline_add_work(shard, &transaction->operation, transaction->began, extra_ms);
    progress_report(shard, &transaction->origin, PROGRESS_WORK, (uint32_t)extra_ms);
    return transaction->origin.kind == ORIGIN_MESSAGE;
}

bool lock_leases_extend_transfer(struct shard *shard, struct transaction *transaction, struct instant until) {
    const struct source *source = &transaction->origin.source;
    struct lock_leases *leases = &transaction->leases;
    if (source->lane != NULL && shard_now(shard).ns > transaction->until.ns &&
        shard_now(shard).ns > leases->awaited_until.ns) {
        return false;
    }
    if (source_is_heard(source)) {
        extend(shard, transaction, until, (uint32_t)((until.ns - min_u64(until.ns, shard_now(shard).ns)) / NS_PER_MS));
        leases->awaited_until = instant_after_ms(until, transaction->operation.deadline_ms);
    }
    return true;
}

struct instant lock_leases_commit_deadline(const struct transaction *transaction) {
    const struct instant reserved = transaction->leases.commit_until;
    return reserved.ns > transaction->until.ns ? reserved : transaction->until;
}

void lock_leases_stop(struct shard *shard, struct transaction *transaction) {
    transaction->leases.next = NULL;
    timers_cancel(&shard->timers, &transaction->leases.alarm.timer);
}

void lock_leases_reset(struct transaction *transaction) {
    struct lock_leases *leases = &transaction->leases;
    leases->extended_attempts += leases->is_long ? 1 : 0;
    leases->is_long = false;
    leases->until = (struct instant){0};
    leases->commit_until = (struct instant){0};
    leases->run_ns = 0;
    leases->work = 0;
}

/* ---- unlocking ---- */

static uint32_t unlock_from(struct shard *shard, struct transaction_key *first) {
    struct buffer message = {0};
    uint32_t count = 0;
    if (first->state != KEY_HELD) {
        return 0;
    }
    for (struct transaction_key *key = first; key != NULL && count < KEYS_PER_MESSAGE; key = key->next_in_partition) {
        if (key->state == KEY_HELD && transaction_keys_share_holder(first, key)) {
            key->state = KEY_FREE;
            settle_add(&message, &(struct settle_part){.hold = key->hold, .key = blob_view(&key->name)});
            count++;
        }
    }
    const uint32_t time_ms = lease_ms(shard, first->transaction);
    const struct operation operation = {
        .kind = OPERATION_SETTLE,
        .key = blob_view(&first->name),
        .value = buffer_view(&message),
        .deadline_ms = first->transaction->leases.until.ns != 0 ? time_ms : first->transaction->operation.deadline_ms,
        .target = first->holder,
    };
    router_route(shard, &operation, &(struct origin){.kind = ORIGIN_NOBODY});
    buffer_release(&message);
    return count;
}

void lock_leases_give_up_some(struct shard *shard, struct transaction *transaction) {
    transaction->unlocking = walk(shard, transaction, transaction->unlocking, unlock_from);
    if (transaction->unlocking != NULL) {
        transaction_note_work(shard, transaction, WORK_PER_EXTENSION);
    }
}

static void on_alarm(struct shard *shard, struct alarm *alarm) {
    continue_round(shard, CONTAINER_OF(alarm, struct transaction, leases.alarm));
}
