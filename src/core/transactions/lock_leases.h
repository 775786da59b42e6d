/* Gives a transaction more time while it works, and keeps its locks for that long.
 *
 * A transaction starts with one deadline, and so does each of its locks. Whenever it has done a good deal of work and a
 * quarter of that time has passed, it gets a whole deadline again. A node that has forwarded the request is told
 * each time to go on waiting. A transaction also gets a new deadline when it restarts after waiting in a queue that
 * moves (coordinator/deadlines/key_queues.h).
 *
 * From the first extension on, locks have a lease of several deadlines. New locks get it when they are granted. The
 * others get it in a *round* of renewals, which is repeated before the lease runs out.
 *
 * Invariant: unless a round is under way or has failed, every lock lasts until the transaction's `until`. */
#ifndef GRAMME_CORE_TRANSACTIONS_LOCK_LEASES_H
#define GRAMME_CORE_TRANSACTIONS_LOCK_LEASES_H

#include "transactions/transaction_keys.h"

/* One unit of work is a key or a request that is done, or this much time of a run. */
enum { WORK_UNIT_NS = 30 * 1000 };

/* Marks the token of a renewal, whose other bits are the id of one of its keys. */
#define RENEWAL_TOKEN_BIT (UINT64_C(1) << 63)

/* Extends the transaction's time if it has earned that. No lock may have been asked for and not yet answered. */
void transaction_note_work(struct shard *shard, struct transaction *transaction, uint32_t units);

/* Adds the round trips to the regions of its first keys to the deadline of a new transaction. */
void lock_leases_allow_for_distance(struct shard *shard, struct transaction *transaction);

/* Gives a whole deadline to a transaction that holds no lock and awaits none. Returns false if it was forwarded,
 * because its sender might not hear of that, and give up before the commit. */
bool lock_leases_restart_deadline(struct shard *shard, struct transaction *transaction);
/* Whether such a forwarded transaction is short of time, and should go on waiting at its sender. */
bool lock_leases_must_return(const struct shard *shard, const struct transaction *transaction);

/* A lock holder merges a key's delta in one step, in which it cannot report progress. The commit of a long run
 * therefore gets its time in advance. Returns true if this call has asked a forwarding node for that time. The commit
 * must then begin in a later step, so that the message leaves first. */
bool lock_leases_reserve_commit_time(struct shard *shard, struct transaction *transaction);
/* The transaction waits until then for the writes that it has sent. */
struct instant lock_leases_commit_deadline(const struct transaction *transaction);

/* A transfer renews its locks itself. This gives it time until then, and asks a forwarding node to wait as long.
 * Returns false if that node has stopped waiting. The transfer must then end, or it could overwrite what the client
 * writes after its INDOUBT. */
bool lock_leases_extend_transfer(struct shard *shard, struct transaction *transaction, struct instant until);

/* The time that one extension gives. */
uint32_t lock_leases_period_ms(const struct shard *shard, const struct transaction *transaction);
/* The lease to ask for with a lock; 0: until the deadline. */
uint32_t lock_leases_of_new_lock_ms(const struct shard *shard, const struct transaction *transaction);
bool lock_leases_are_being_renewed(const struct transaction *transaction);
/* Sets `must_restart` if a lock has ended before the commit. */
void lock_leases_answered(struct transaction *transaction, const struct result *result);
/* The transaction is about to unlock its keys. */
void lock_leases_stop(struct shard *shard, struct transaction *transaction);
/* It is about to lock them again, and all renewals are answered. */
void lock_leases_reset(struct transaction *transaction);

/* Unlocks a bounded number of keys without a write, from the transaction's `unlocking` on, and moves that on. */
void lock_leases_give_up_some(struct shard *shard, struct transaction *transaction);
/* A commit with a record goes on after the transaction's deadline. Its locks are renewed once before that, so that they
 * last until a keeper would replay the record. */
void lock_leases_watch_commit(struct shard *shard, struct transaction *transaction);

#endif
