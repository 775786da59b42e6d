/* A request that reads before it writes locks its key at the coordinator. Later requests for the key queue behind it in
 * their order of arrival, except after a transaction with a footprint (write_turns.h). Of the transactions that hold
 * no other lock, the oldest goes first. A lock exists only while it has a holder or a queue.
 *
 * This module keeps the locks and decides who must wait. lifecycle.c starts the requests whose turn has come. */
#ifndef GRAMME_CORE_COORDINATOR_LOCKS_KEY_LOCK_H
#define GRAMME_CORE_COORDINATOR_LOCKS_KEY_LOCK_H

#include "base/numbers.h"
#include "coordinator/request.h"

struct key_lock {
    struct map_node node;
    struct blob key;
    uint64_t holder;      /* a request's id; 0 between two holders */
    bool is_handing_over; /* a loop further up the stack is starting the queued requests */
    struct instant moved; /* when a holder last released it within its time */
    struct list queue;
    struct list_node contended; /* in coordinator.contended, once a request has queued */
};

/* A read waits for a transaction's lock, so that it usually sees what the transaction writes. It must not fail because
 * of a long script or a stalled node, so it passes the lock after this time. */
static inline uint32_t commit_wait_ms(const struct shard *shard) {
    enum { COMMIT_WAIT_MS_MAX = 200, DEADLINE_DIVISOR = 5 };
    return (uint32_t)min_u64(shard->options.deadline_ms / DEADLINE_DIVISOR, COMMIT_WAIT_MS_MAX);
}

/* These return NULL if the key is not locked. */
struct key_lock *key_lock_find(const struct shard *shard, struct view key);
struct request *key_lock_holder(const struct shard *shard, struct view key);
/* The lock must have no holder. */
void key_lock_acquire(struct shard *shard, struct request *request);
/* Gives the holder's lock to a request that is in no queue. */
void key_lock_take_over(struct shard *shard, struct request *holder, struct request *request);
void key_lock_free(struct shard *shard, struct key_lock *lock);

/* The lock that a new operation must queue for, or NULL if it can start. */
struct key_lock *key_lock_blocking(const struct shard *shard, const struct operation *operation);
/* Whether a transaction may queue for the lock without risking a deadlock. */
bool key_lock_admits_transaction(const struct shard *shard, const struct key_lock *lock,
                                 const struct operation *operation);
/* Adds the request at the end, or before all younger ones if it has been tried before. */
void key_lock_queue(struct shard *shard, struct key_lock *lock, struct request *request);
/* The queued request after `previous`, or the first one if `previous` is NULL. Returns NULL at the end. */
struct request *key_lock_next_queued(const struct key_lock *lock, const struct request *previous);
/* Removes the request whose turn it is from the queue. Returns NULL if that is empty. */
struct request *key_lock_take_next(struct key_lock *lock);
/* Whether the holder is a transaction or a long write. */
bool key_lock_lets_reads_pass(const struct request *holder);
/* Whether the operation can start under such a holder, if it arrived before it or has waited long enough. */
bool key_lock_may_pass_transaction(const struct operation *operation);
/* A read of one replica may pass any holder at a leader. But a transaction replies before its leaders hear
 * the outcome, so the read first waits for a prepared entry, as long as for any commit. */
bool key_lock_may_read_stale(const struct operation *operation, const struct request *holder);
/* Moves the queued reads that can start under the holder to the list. With `only_overdue`, it leaves those whose wait
 * for commits has not ended. */
void key_lock_take_passing_reads(struct key_lock *lock, const struct request *holder, bool only_overdue,
                                 struct list *ret_reads);
/* Moves the queued transactions behind the other requests. */
void key_lock_put_transactions_last(struct key_lock *lock);
/* Whether a read that is answered now may differ from what a transaction would see, because one has locked the key. */
bool key_lock_is_of_transaction(const struct shard *shard, struct view key);
/* Whether the request holds its key but is waiting to begin its real work. */
bool key_lock_holder_is_idle(const struct request *request);

#endif
