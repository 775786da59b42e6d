/* The syncs that anti-entropy (exchange.h) requests from the other replicas, and what this replica concludes from them.
 *
 *      target                                   source (sync_source.h)
 *      SYNC_REQUEST, with a new id       --->   begins a sync
 *      answers it, and stores its objects
 *                                        <---   SYNC_END: the id, the outcome and its eviction horizons
 *
 * A sync counts only if the target has requested it after its last loss, and after the last exchange_ask_anew(). The
 * target repeats a request until it ends. It retries nothing else, because the next round finds the same difference.
 * After a *mutual* request, the source requests a sync in the other direction.
 *
 * An eviction horizon covers only the keys that a replica lacks. A target that needs the source's horizons therefore
 * accepts a sync only if it had no cache key that the source lacked, and has gained no cache key since its request.
 * Otherwise it adopts the horizons, and requests a second sync, which ignores the keys that it has gained since:
 *
 *      first sync --no such key--> counts
 *          +------otherwise--> second sync --the source has all the earlier keys--> counts
 *
 * A partition has one request at a time, so the second source finds little left to send. */
#ifndef GRAMME_CORE_REPAIR_SYNC_REQUESTS_H
#define GRAMME_CORE_REPAIR_SYNC_REQUESTS_H

#include "base/list.h"
#include "base/map.h"
#include "base/pool.h"
#include "ring/ring.h"

struct shard;
struct source;

struct sync_requests {
    struct map all;            /* by peer and partition */
    struct list sent;          /* the requests that await their end */
    struct sync_queue *queues; /* by member */
    bool *is_sent;             /* by partition */
    struct pool pool;
};

enum sync_request_flag {
    REQUEST_MUTUAL = 1,
    REQUEST_FRESH = 2, /* a sync that is running already is not enough */
    /* It follows a sync whose eviction horizons this replica has adopted, so all newer keys know them. */
    REQUEST_HAS_HORIZONS = 4,
};

void sync_requests_init(struct shard *shard);
void sync_requests_release(struct shard *shard);
/* The ring has changed. */
void sync_requests_clear(struct shard *shard);
void sync_requests_tick(struct shard *shard);

/* The request is dropped if the two cannot compare the partition. */
void sync_requests_add(struct shard *shard, struct partition partition, struct member_index peer, unsigned flags);
/* SYNC_OFFER, SYNC_REQUEST, SYNC_END, and SYNC from a member of this region. */
void sync_requests_receive(struct shard *shard, const struct source *source, uint8_t kind, struct view body);

#endif
