#include "coordinator/locks/key_lock.h"

struct key_lock *key_lock_find(const struct shard *shard, struct view key) {
    const struct map *locks = &shard->coordinator->key_locks;
    if (locks->size == 0) {
        return NULL;
    }
    MAP_FOR_EACH_MATCH (struct key_lock, lock, node, locks, hash64(key, 0)) {
        if (view_equal(blob_view(&lock->key), key)) {
            return lock;
        }
    }
    return NULL;
}

struct request *key_lock_holder(const struct shard *shard, struct view key) {
    const struct key_lock *lock = key_lock_find(shard, key);
    return lock != NULL ? request_find(shard, lock->holder) : NULL;
}

void key_lock_acquire(struct shard *shard, struct request *request) {
    struct view key = request->operation.key;
    struct key_lock *lock = key_lock_find(shard, key);
    if (lock == NULL) {
        lock = pool_take(&shard->coordinator->key_lock_pool);
        lock->key = blob_copy(&shard->blobs, key);
        list_init(&lock->queue);
        map_insert(&shard->coordinator->key_locks, &lock->node, hash64(key, 0));
    }
    ENSURE(lock->holder == 0);
    lock->holder = request->id;
    request->holds_key = true;
}

void key_lock_take_over(struct shard *shard, struct request *holder, struct request *request) {
    struct key_lock *lock = key_lock_find(shard, holder->operation.key);
    ENSURE(lock->holder == holder->id && view_equal(holder->operation.key, request->operation.key));
    lock->holder = request->id;
    holder->holds_key = false;
    request->holds_key = true;
}

void key_lock_free(struct shard *shard, struct key_lock *lock) {
    ENSURE(lock->holder == 0 && list_empty(&lock->queue));
    map_remove(&shard->coordinator->key_locks, &lock->node);
    list_remove_if_linked(&lock->contended);
    blob_give(&shard->blobs, &lock->key);
    pool_give(&shard->coordinator->key_lock_pool, lock);
}

/* A transaction's key is APPLYING while its staged tree is installed. */
bool key_lock_is_of_transaction(const struct shard *shard, struct view key) {
    const struct request *holder = key_lock_holder(shard, key);
    return holder != NULL && holder->operation.kind == OPERATION_LOCK &&
           (holder->state == REQUEST_LOCKED || holder->state == REQUEST_APPLYING);
}

bool key_lock_holder_is_idle(const struct request *request) {
    return request->holds_key && (request->state == REQUEST_THROTTLED || request->state == REQUEST_DEFERRED ||
                                  request->state == REQUEST_LOCKING);
}

/* A read waits for an entry, whose transaction may have committed already. A transaction on linearizable keys may also
 * have unlocked the keys that it has only read, before its entry gets here. */
bool key_lock_lets_reads_pass(const struct request *holder) {
    if (request_is_linearizable(holder)) {
        return false;
    }
    return holder->state == REQUEST_LOCKED ||
           (holder->write.length != WRITE_SHORT && holder->state != REQUEST_AGREEING);
}

/* Once a lock on a linearizable key is granted, all earlier writes of the key have been merged here. A read of a part
 * that the transaction leaves alone is therefore up to date, whether or not the transaction has committed. */
static bool is_unaffected(const struct operation *operation, const struct request *holder) {
    const bool is_granted = holder->state == REQUEST_LOCKED || holder->state == REQUEST_AGREEING;
    const uint64_t locked = holder->operation.footprint;
    const bool is_elsewhere = (operation->footprint & ~locked) != 0;
    return operation->kind == OPERATION_QUERY && holder->operation.kind == OPERATION_LOCK && is_granted &&
           locked != 0 && is_elsewhere;
}

/* A client that is about to block must wait, or it could miss the transaction's push. */
bool key_lock_may_pass_transaction(const struct operation *operation) {
    return operation_is_read(operation) && !operation_is(operation, TRAIT_SLEEPS);
}

bool key_lock_may_read_stale(const struct operation *operation, const struct request *holder) {
    return holder != NULL && request_needs_leader(holder) && key_lock_may_pass_transaction(operation) &&
           !operation_needs_leader(operation);
}

/* A read also passes a write that has not begun. A client that must see that write waits for its reply first. */
struct key_lock *key_lock_blocking(const struct shard *shard, const struct operation *operation) {
    struct key_lock *lock = key_lock_find(shard, operation->key);
    const struct request *holder = lock != NULL ? request_find(shard, lock->holder) : NULL;
    if (holder == NULL) {
        return lock;
    }
    if (key_lock_may_read_stale(operation, holder) && !holder->agreement.is_part) {
        return NULL;
    }
    if (is_unaffected(operation, holder)) {
        return NULL;
    }
    if (holder->state == REQUEST_LOCKED && shard->options.ordering != ORDERING_PER_KEY) {
        return lock; /* for commit_wait_ms() */
    }
    if (request_is_linearizable(holder)) {
        return lock;
    }
    bool passes = key_lock_lets_reads_pass(holder) ? key_lock_may_pass_transaction(operation)
                                                   : operation_is_read(operation) && key_lock_holder_is_idle(holder);
    return passes ? NULL : lock;
}

/* A transaction that is being committed needs no more locks, so waiting for it cannot deadlock. */
static bool is_older_transaction(const struct request *request, const struct operation *than) {
    return request != NULL && request->operation.kind == OPERATION_LOCK && request->state != REQUEST_AGREEING &&
           !origin_has(&request->origin, REQUESTER_COMMITS_LOCKS) && !request->lock.is_merged &&
           request->operation.lock.age <= than->lock.age;
}

/* This is wait-die (Rosenkrantz, Stearns and Lewis, 1978): a transaction that holds locks waits only for younger ones.
 * Otherwise it releases its locks and asks again with `may_wait`. */
bool key_lock_admits_transaction(const struct shard *shard, const struct key_lock *lock,
                                 const struct operation *operation) {
    bool meets_older = is_older_transaction(request_find(shard, lock->holder), operation);
    for (const struct request *queued = key_lock_next_queued(lock, NULL); queued != NULL && !meets_older;
         queued = key_lock_next_queued(lock, queued)) {
        meets_older = is_older_transaction(queued, operation);
    }
    return !meets_older || operation->lock.may_wait;
}

/* Returns NULL if no queued request began after `first_try`. */
static struct request *first_younger(const struct key_lock *lock, struct instant first_try) {
    struct request *queued = key_lock_next_queued(lock, NULL);
    while (queued != NULL && operation_first_try(&queued->operation, queued->begun).ns <= first_try.ns) {
        queued = key_lock_next_queued(lock, queued);
    }
    return queued;
}

/* Transactions have an order of their own, on which wait-die depends. */
void key_lock_queue(struct shard *shard, struct key_lock *lock, struct request *request) {
    const struct operation *operation = &request->operation;
    const struct request *next = operation->first_try.ns != 0 && operation->kind != OPERATION_LOCK
                                     ? first_younger(lock, operation->first_try)
                                     : NULL;
    if (key_lock_may_read_stale(operation, request_find(shard, lock->holder))) {
        list_push_front(&lock->queue, &request->waiter.link);
    } else if (next != NULL) {
        list_insert_after(next->waiter.link.previous, &request->waiter.link);
    } else {
        list_push_back(&lock->queue, &request->waiter.link);
    }
    if (!list_node_linked(&lock->contended)) {
        list_push_back(&shard->coordinator->contended, &lock->contended);
    }
}

struct request *key_lock_next_queued(const struct key_lock *lock, const struct request *previous) {
    return ITEM_OF(previous == NULL ? list_first(&lock->queue) : list_next(&lock->queue, &previous->waiter.link),
                   struct request, waiter.link);
}

static bool waits_without_locks(const struct request *request) {
    return request->operation.kind == OPERATION_LOCK && request->operation.lock.may_wait;
}

/* The oldest transaction changes places with the first. It must not pass one that holds locks, which would then wait
 * for an older transaction. */
struct request *key_lock_take_next(struct key_lock *lock) {
    struct request *first = key_lock_next_queued(lock, NULL);
    struct request *oldest = first;
    if (first == NULL) {
        return NULL;
    }
    for (struct request *queued = waits_without_locks(first) ? first : NULL;
         queued != NULL && (queued->operation.kind != OPERATION_LOCK || waits_without_locks(queued));
         queued = key_lock_next_queued(lock, queued)) {
        const bool is_older = waits_without_locks(queued) && queued->operation.lock.age < oldest->operation.lock.age;
        oldest = is_older ? queued : oldest;
    }
    list_remove(&first->waiter.link);
    if (oldest != first) {
        list_insert_after(&oldest->waiter.link, &first->waiter.link);
        list_remove(&oldest->waiter.link);
    }
    return oldest;
}

void key_lock_take_passing_reads(struct key_lock *lock, const struct request *holder, bool only_overdue,
                                 struct list *ret_reads) {
    const bool lets_all_pass = key_lock_lets_reads_pass(holder);
    struct request *next;
    list_init(ret_reads);
    if (!lets_all_pass && holder->operation.footprint == 0) {
        return;
    }
    for (struct request *queued = key_lock_next_queued(lock, NULL); queued != NULL; queued = next) {
        next = key_lock_next_queued(lock, queued);
        if (only_overdue && (!lets_all_pass || timer_is_scheduled(&queued->hedge.timer))) {
            continue;
        }
        if (lets_all_pass ? key_lock_may_pass_transaction(&queued->operation)
                          : is_unaffected(&queued->operation, holder)) {
            list_remove(&queued->waiter.link);
            list_push_back(ret_reads, &queued->waiter.link);
        }
    }
}

void key_lock_put_transactions_last(struct key_lock *lock) {
    struct list transactions;
    struct request *next;
    list_init(&transactions);
    for (struct request *queued = key_lock_next_queued(lock, NULL); queued != NULL; queued = next) {
        next = key_lock_next_queued(lock, queued);
        if (queued->operation.kind == OPERATION_LOCK) {
            list_remove(&queued->waiter.link);
            list_push_back(&transactions, &queued->waiter.link);
        }
    }
    list_append(&lock->queue, &transactions);
}
