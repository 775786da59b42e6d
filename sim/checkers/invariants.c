#include "sim/checkers/invariants.h"

#include "base/mutant.h"
#include "coordinator/locks/key_lock.h"
#include "transactions/transaction_keys.h"
#include "transactions/transaction_table.h"

/* Only the start of each list is checked, or a transaction of many keys would take quadratic time. */
enum { ITEMS_MAX = 64 };

static const struct list_node *next_item(const struct list *list, const struct list_node *node, uint32_t *count) {
    return ++*count < ITEMS_MAX ? list_next(list, node) : NULL;
}

/* ---- locks ---- */

/* A lock that is being committed, or that lingers after a failed commit, waits for no other lock. */
static bool may_wait_for(const struct request *waiter, const struct request *ahead) {
    const bool holds_other_locks = waiter->operation.kind == OPERATION_LOCK && !waiter->operation.lock.may_wait;
    return !holds_other_locks || ahead->operation.kind != OPERATION_LOCK || ahead->state == REQUEST_AGREEING ||
           origin_has(&ahead->origin, REQUESTER_COMMITS_LOCKS) || ahead->lock.is_merged ||
           ahead->origin.kind == ORIGIN_NOBODY || ahead->operation.lock.age > waiter->operation.lock.age;
}

static const char *lock_problem(const struct shard *shard, const struct request *holder) {
    const struct key_lock *lock = key_lock_find(shard, holder->operation.key);
    if (lock == NULL || lock->holder != holder->id || lock->is_handing_over) {
        return "a request that holds a key is the only holder of its lock";
    }
    const bool has_footprints = key_is_internal(holder->operation.key);
    uint64_t previous_ids[2] = {0, 0};
    uint32_t count = 0;
    for (const struct list_node *node = list_first(&lock->queue); node != NULL;
         node = next_item(&lock->queue, node, &count)) {
        const struct request *waiter = CONTAINER_OF(node, struct request, waiter.link);
        /* Transactions with footprints let other requests go first, but keep their order among themselves. */
        uint64_t *previous_id = &previous_ids[has_footprints && waiter->operation.kind == OPERATION_LOCK ? 1 : 0];
        /* Other requests may pass those that wait for woken clients. Transactions that hold no lock, and
         * requests that were tried before, go by their age. */
        const bool goes_by_age = waiter->operation.kind == OPERATION_LOCK ? waiter->operation.lock.may_wait
                                                                          : waiter->operation.first_try.ns != 0;
        const bool is_ordered = request_reads_before_writing(waiter) && !waiter->has_yielded && !goes_by_age;
        /* Upkeep never waits for woken clients, so it can get ahead of earlier writes, but never behind later ones. */
        const bool may_pass = waiter->operation.kind == OPERATION_UPKEEP && !request_is_linearizable(waiter);
        if (waiter->state != REQUEST_QUEUED || !timer_is_scheduled(&waiter->deadline.timer)) {
            return "a request in a lock's queue has a deadline, and has not started";
        }
        if (is_ordered && waiter->id < *previous_id) {
            return "requests wait for a lock in their order of arrival";
        }
        if (!may_wait_for(waiter, holder)) {
            return "a transaction that holds locks waits only for younger ones";
        }
        *previous_id = is_ordered && !may_pass ? waiter->id : *previous_id;
    }
    return NULL;
}

/* ---- requests ---- */

static bool knows_whether_sent(const struct request *request) {
    return request->write.is_sent == (request->state == REQUEST_AGREEING || request->state == REQUEST_COMMITTING);
}

/* The lock of a request at a leader ends with the term, even if the request still waits for W nodes. */
static bool needs_lock(const struct request *request) {
    if (request->agreement.needs_no_lock) {
        return false;
    }
    return request_reads_before_writing(request) && request->state != REQUEST_QUEUED &&
           request->state != REQUEST_CONFIRMING;
}

static const char *request_problem(const struct shard *shard, const struct request *request, bool is_among_locked) {
    if ((request->state == REQUEST_LOCKED) != is_among_locked) {
        return "exactly the LOCKED requests are in the list of locks";
    }
    /* A follower in a batch stays QUEUED, and ends with its leader. */
    const bool may_follow = request->state == REQUEST_QUEUED && list_node_linked(&request->waiter.link);
    if (!may_follow && !timer_is_scheduled(&request->deadline.timer)) {
        return "a request has a deadline";
    }
    if (!knows_whether_sent(request)) {
        return "a request's write counts as sent exactly while it is being committed";
    }
    if (needs_lock(request) && !request->holds_key) {
        return "a request that reads before it writes holds its key";
    }
    return request->holds_key ? lock_problem(shard, request) : NULL;
}

struct request_totals {
    uint32_t count;
    uint32_t holders;
    uint64_t lock_bytes;
};

static const char *requests_problem(const struct shard *shard, const struct list *list, struct request_totals *totals) {
    const char *problem = NULL;
    for (const struct list_node *node = list_first(list); node != NULL && problem == NULL;
         node = next_item(list, node, &totals->count)) {
        const struct request *request = CONTAINER_OF(node, struct request, active);
        problem = request_problem(shard, request, list == &shard->coordinator->locked);
        totals->holders += request->holds_key ? 1 : 0;
        totals->lock_bytes += request->lock.bytes;
    }
    return problem;
}

static const char *coordinator_problem(const struct shard *shard) {
    const struct coordinator *coordinator = shard->coordinator;
    struct request_totals active = {0};
    struct request_totals locked = {0};
    const char *problem = requests_problem(shard, &coordinator->active, &active);
    problem = problem != NULL ? problem : requests_problem(shard, &coordinator->locked, &locked);
    if (problem != NULL || active.count == ITEMS_MAX || locked.count == ITEMS_MAX) {
        return problem;
    }
    if (active.count + locked.count != coordinator->requests.size) {
        return "every request is active or locked";
    }
    if (active.holders + locked.holders != coordinator->key_locks.size) {
        return "every lock has a holder";
    }
    if (locked.count != shard->load.locks || locked.lock_bytes != shard->load.locked_bytes) {
        return "exactly the LOCKED requests count against the budget for locks";
    }
    return NULL;
}

/* ---- transactions ---- */

static const char *key_problem(const struct transaction *transaction, const struct transaction_key *key) {
    const bool is_locking = transaction->phase == PHASE_LOCKING;
    const bool is_about_to_write =
        transaction->phase == PHASE_TRANSFERRING ||
        (transaction->phase == PHASE_COMMITTING && transaction->commit.stage == STAGE_STORING);
    if ((is_about_to_write && key->state != KEY_HELD) || (key->state == KEY_ASKED && !is_locking) ||
        (key->state == KEY_SETTLING && is_locking)) {
        return "a transaction writes nothing before it holds all its keys";
    }
    if (is_locking && transaction->waits_alone && key->state == KEY_HELD) {
        return "a transaction that waits for an older one holds no key";
    }
    return NULL;
}

static const char *transaction_problem(const struct transaction *transaction) {
    if (transaction->awaited == 0 && transaction->phase != PHASE_TRANSFERRING &&
        !timer_is_scheduled(&transaction->alarm.timer) && !list_node_linked(&transaction->ready)) {
        return "a transaction waits for an answer, a timer or its next time slice";
    }
    const char *problem = NULL;
    uint32_t count = 0;
    for (const struct list_node *node = list_first(&transaction->keys); node != NULL && problem == NULL;
         node = next_item(&transaction->keys, node, &count)) {
        problem = key_problem(transaction, CONTAINER_OF(node, struct transaction_key, link));
    }
    return problem;
}

const char *invariants_problem(const struct shard *shard) {
    const struct list *all = &shard->transactions->all;
    const char *problem = coordinator_problem(shard);
    uint32_t count = 0;
    for (const struct list_node *node = list_first(all); node != NULL && problem == NULL;
         node = next_item(all, node, &count)) {
        problem = transaction_problem(CONTAINER_OF(node, struct transaction, all));
    }
    return problem;
}

void invariants_ensure(const struct shard *shard) {
    const char *problem = invariants_problem(shard);
    /* This planted bug must show that the checkers of results can fail. */
    if (problem != NULL && !MUTANT(KEY_UNHELD)) {
        ensure_failed(problem, __FILE__, __LINE__);
    }
}
