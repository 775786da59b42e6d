/* Orders and combines the transactions of one thread's clients before they lock anything.
 *
 * Pipelines and MSETs of many clients often share keys. If each locked its keys on its own, most would lose under
 * wait-die and start again, many times. A transaction therefore waits here while an earlier one uses one of its keys.
 * Those that have waited then run as one *group*: a single transaction with all their commands, in their order of
 * arrival. A group locks, reads and writes each key once, so a crowd makes each of its transactions cheaper.
 *
 *     submitted --no key in use--------------------------> running --> answered
 *         |                                                 ^    |
 *         +--> waiting --the earlier users of its keys end--+    | its group has failed and written nothing
 *                                                           +----+ it runs again, alone
 *
 * Invariants:
 * - A transaction gets the result that it could have had alone. Only INDOUBT is shared with the rest of its group.
 * - No transaction passes an earlier one with a common key, so none starves. After two deadlines it stops waiting for
 *   those, so a key that stays locked does not make its clients time out one after the other.
 * - Isolation does not depend on this queue. A group that takes too long simply stops holding others back. */
#ifndef GRAMME_FRONT_TRANSACTION_QUEUE_H
#define GRAMME_FRONT_TRANSACTION_QUEUE_H

#include "base/arena.h"
#include "base/list.h"
#include "base/map.h"
#include "base/pool.h"
#include "wire/operation.h"

struct front;

struct transaction_queue {
    struct map keys;     /* of waiting and running transactions, by hash */
    struct list waiting; /* in their order of arrival */
    struct list retries;
    struct list groups; /* that run and hold others back */
    size_t waiting_bytes;
    size_t running_weight;
    uint64_t next_mark;
    bool needs_scan;  /* a waiting transaction may be able to start */
    bool is_starting; /* a loop further up the stack is starting transactions */
    struct pool key_pool;
    struct pool transaction_pool;
    struct pool group_pool;
    struct arena scratch;
};

void transaction_queue_init(struct transaction_queue *queue);
void transaction_queue_release(struct transaction_queue *queue);

/* Like front_port.submit(), for a transaction that runs in this shard. It has no scripts, SELECTs or watched keys. */
void transaction_queue_submit(struct front *front, const struct operation *operation, uint64_t token);
/* Whether so much is waiting that a session should have only one transaction here. */
bool transaction_queue_is_crowded(const struct transaction_queue *queue);
void transaction_queue_tick(struct front *front);

#endif
