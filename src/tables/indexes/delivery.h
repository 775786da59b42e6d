/* Takes the entries of a bucket's outbox to the buckets of the global indexes. The bucket's coordinator does that, from
 * its own store, so each entry is sent once. Other shards only *call* it (core/api.h), to hear how far it has come.
 *
 *     call   = varint bucket, varint end, the table's stored name         it waits for the entries before `end`
 *     answer = u8 is stalled, varint delivered sequence, varint delivered offset
 *
 * A call makes the bucket *known* for some seconds. Each stored change of a known bucket starts a *pass*, without
 * waiting for the writer's call. A pass reads one page of the outbox and delivers it, and the writes that commit
 * meanwhile share the next one.
 *
 *     unknown --a call--> IDLE --a call or a stored change--> QUEUED --> RUNNING --> IDLE --no calls--> unknown
 *                                                               ^           |
 *                                                               +-----------+  entries or callers are left
 *
 * Invariants:
 * - Nothing here needs to survive. An entry stays in the outbox until every index has it, and a sweep finds it there.
 * - A pass skips no entry. A store has only committed rows, but it can lack some, so a gap takes a consistent read.
 * - Two shards may deliver one bucket, as after a change of its coordinator. The indexes ignore repetitions. */
#ifndef GRAMME_TABLES_INDEXES_DELIVERY_H
#define GRAMME_TABLES_INDEXES_DELIVERY_H

#include "tables/indexes/outbox.h"
#include "tables/task.h"

struct tables;

/* A call is answered at the first tick after this time, even if its entries have not been delivered. */
enum { DELIVERY_WAIT_MS = 50 };

struct delivery_queue {
    struct map known; /* by the hash of the bucket's key */
    struct list queued;
    uint32_t running;
    bool is_starting; /* a loop further up the stack is starting passes */
};

void delivery_queue_init(struct delivery_queue *deliveries);
/* The shard's tasks must have ended. */
void delivery_queue_release(struct delivery_queue *deliveries);

void delivery_take_call(struct tables *tables, const struct core_caller *caller, struct view key, struct view call);
/* Only queues a pass, so the core's `on_rows_stored` may call it. */
void delivery_note_change(struct tables *tables, struct view key);
void delivery_start_queued(struct tables *tables);
/* Answers the calls that have waited too long, and forgets the buckets that nobody calls for. */
void delivery_tick(struct tables *tables);

/* Has the bucket's coordinator deliver its outbox, and waits until the entries before `end` are in the indexes. Returns
 * false if they cannot be delivered now. Either way, it sets the mark to the progress that it has heard of. */
bool delivery_await(struct task *task, const struct table *table, uint32_t bucket, uint64_t end,
                    struct outbox_mark *mark);

#endif
