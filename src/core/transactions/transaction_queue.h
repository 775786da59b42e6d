/* Orders and combines the transactions that run in one shard, before they lock anything.
 *
 * Scripts, pipelines and transactions on tables often share keys. If each locked its keys on its own, most would lose
 * under wait-die and start again, many times. A transaction therefore waits here while an earlier one uses a key that
 * it declares. Those that have waited then run as one group (transaction_group.h), which locks, reads and writes each
 * key once. More clients thus make each transaction cheaper.
 *
 *     submitted --no key in use--------------------------> running --> answered
 *         |                                                 ^    |
 *         +--> waiting --the earlier users of its keys end--+    | its group has failed or left it out,
 *                 ^                                              | and it has had no effect
 *                 +----------------------------------------------+
 *
 * A group that has waited for another shard's transaction is followed by a short pause. That shard has the keys next,
 * so little time is lost, and the clients that were just answered can join the next group instead of the one after it.
 *
 * A transaction that reads a snapshot (snapshots.h) waits only for room, runs alone, and holds nobody back.
 *
 * If one member has made a group fail, that member runs alone, after the others. If the cause is unknown, all do.
 *
 * Invariants:
 * - A transaction gets a result that it could have had alone. Only INDOUBT is shared, among the members that wrote.
 * - Only a snapshot passes an earlier transaction with a common key, so none starves. That wait ends after a while,
 *   so a key that stays locked does not make its clients time out one after the other.
 * - Waiting counts against the deadline of a forwarded transaction, so it does not begin after its sender has given up.
 * - Isolation does not depend on this queue. A group that takes too long simply stops holding others back. */
#ifndef GRAMME_CORE_TRANSACTIONS_TRANSACTION_QUEUE_H
#define GRAMME_CORE_TRANSACTIONS_TRANSACTION_QUEUE_H

#include "base/list.h"
#include "base/map.h"
#include "base/pool.h"
#include "shared/alarm.h"
#include "shared/origin.h"

struct transaction_queue {
    struct map keys;     /* of waiting and running transactions, by hash */
    struct list waiting; /* in their order of arrival */
    struct list groups;  /* that run and hold others back */
    struct alarm scan;   /* is scheduled while any transaction waits */
    size_t waiting_bytes;
    size_t running_weight;
    uint64_t next_mark;
    bool needs_scan;  /* a waiting transaction may be able to start */
    bool is_starting; /* a loop further up the stack is starting transactions */
    struct pool key_pool;
    struct pool member_pool;
    struct pool group_pool;
};

void transaction_queue_init(struct shard *shard);
/* The shard's transactions must have been released. */
void transaction_queue_release(struct shard *shard);

/* Takes an OPERATION_PROGRAM that has been routed to this shard. */
void transaction_queue_submit(struct shard *shard, const struct operation *operation, const struct origin *origin);
/* The transaction with this operation has got a lock for which it had to queue. */
void transaction_queue_note_wait(const struct shard *shard, const struct operation *operation);
/* The transaction with this operation has given up its locks. Others may begin before this returns. */
void transaction_queue_leave(struct shard *shard, struct operation *operation);

#endif
