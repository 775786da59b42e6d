/* One shard's part of the rate limits that hold for the whole cluster (docs/internals/rate-limits.md).
 *
 * A limit is a token bucket with one second of its rate. Each shard records its *debt*: the tokens that it has taken,
 * and that have not been refilled yet. At each tick it reports a *demand* that grows with its debt, and gets the part
 * of the refill that its demand has in the sum of all demands. No request ever waits for a message.
 *
 *     other shards <--> first shard <--> first shards of the other nodes
 *
 * Invariants:
 * - A report replaces the last one from its sender, so lost and repeated reports do no lasting harm.
 * - No report contains the demand of its receiver.
 * - A limit without debt or demand has no state, and causes no report. */
#ifndef GRAMME_BASE_LOAD_RATE_LIMITER_H
#define GRAMME_BASE_LOAD_RATE_LIMITER_H

#include "base/buffer.h"
#include "base/identity.h"
#include "base/map.h"

/* Clients that wait take their tokens right after a tick, and would leave none for clients that are refused instead.
 * The two classes therefore compete like two shards. */
enum rate_class { RATE_REFUSES, RATE_DELAYS, RATE_CLASSES };

struct rate_limit {
    uint64_t id;    /* a hash that is equal on all nodes */
    uint64_t per_s; /* at least 1 */
    enum rate_class clients;
};

enum demand_origin { DEMAND_OF_SHARD, DEMAND_OF_NODE, DEMAND_ORIGINS };

struct demand_sender {
    enum demand_origin origin;
    uint32_t index; /* of the shard in this node, or of the member */
};

struct demand_outlet {
    void *self;
    void (*to_shard)(void *self, uint32_t shard, struct view report);
    void (*to_nodes)(void *self, struct view report);
};

struct rate_limiter {
    uint32_t shard_index;
    uint32_t shard_count;
    struct map buckets; /* by id */
    struct map reports; /* by sender */
    struct instant refilled;
    bool had_demand; /* at the last tick, so an empty report is still news */
    /* The front ends count these for the metrics. */
    uint64_t delayed_commands;
    uint64_t refused_requests;
    uint64_t throttled_accesses;
};

void rate_limiter_init(struct rate_limiter *limiter, uint32_t shard_index, uint32_t shard_count, struct instant now);
void rate_limiter_release(struct rate_limiter *limiter);

/* The tokens that this shard may take now, rounded up. While there is one, a request of any size may start. */
uint64_t rate_limiter_available(struct rate_limiter *limiter, struct rate_limit limit);
/* A negative number returns tokens that an estimate has taken. */
void rate_limiter_take(struct rate_limiter *limiter, struct rate_limit limit, double tokens);

/* Refills the buckets and sends the reports. Call it about ten times a second. */
void rate_limiter_tick(struct rate_limiter *limiter, struct instant now, const struct demand_outlet *outlet);
/* The report may be any bytes. */
void rate_limiter_receive(struct rate_limiter *limiter, struct demand_sender sender, struct view report,
                          struct instant now);

#endif
