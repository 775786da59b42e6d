/* The coordinator's state in one shard. Only the coordinator's own modules and tests look inside. */
#ifndef GRAMME_CORE_COORDINATOR_COORDINATOR_STATE_H
#define GRAMME_CORE_COORDINATOR_COORDINATOR_STATE_H

#include "base/buffer.h"
#include "base/list.h"
#include "base/map.h"
#include "base/pool.h"
#include "coordinator/reads/fetches.h"
#include "replica/parking.h"
#include "shared/alarm.h"
#include "shared/waiter.h"
#include "version/clock.h"

enum { CACHE_WRITE_BUCKETS = 4096, UNLOCKED_WRITE_BUCKETS = 1024 };

/* See routing/read_batch.h. */
struct read_batches {
    struct map by_id;
    struct list all;
    struct buffer gathered; /* an array of reads that have not started */
    bool is_gathering;
    uint64_t answered;
};

struct coordinator {
    struct map requests; /* by id */
    struct pool request_pool;

    /* Every request is in one of these two. Several searches go through the active ones, so locks are kept apart. */
    struct list active;
    struct list locked;
    struct list *by_partition; /* every request is in one of these too */
    struct list by_age;        /* all requests, oldest first */

    /* Requests that are waiting, in order of arrival. */
    struct list deferred;  /* for a later step */
    struct list throttled; /* for other large values to be written */
    struct alarm next_step;
    size_t confirming_bytes; /* of the results that wait for a round */
    uint64_t large_bytes;    /* of the large values that are being written */

    struct map key_locks;  /* by hash of key */
    struct list contended; /* those of them that a request has had to queue for */
    struct map write_turns;
    struct pool key_lock_pool;
    struct map retired_actors; /* by hash of key */
    struct pool retired_actor_pool;
    uint32_t hedge_credit;
    struct read_batches read_batches;
    struct fetches large_fetches;

    uint64_t reads, puts, followers, repairs, hedges, outlines, fetches;
    uint64_t no_replicas, in_doubt, no_quorum, locks_granted;

    /* Counts the requests that write without their key's lock, by partition. Most searches for one end here. */
    uint32_t unlocked_writes[UNLOCKED_WRITE_BUCKETS];
    uint32_t cache_writes[CACHE_WRITE_BUCKETS]; /* those of them that write to a cache, by hash of key */
};

#endif
