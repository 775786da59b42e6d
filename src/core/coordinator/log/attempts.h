/* The open attempts of an origin. An attempt is a write with an id, and is open from the moment it is sent until the
 * origin no longer needs to know its outcome. It may be sent again meanwhile (routing/resending.h).
 *
 * Invariants:
 * - Numbers only grow.
 * - An open attempt holds back the garbage-collection epoch in which it began. */
#ifndef GRAMME_CORE_COORDINATOR_LOG_ATTEMPTS_H
#define GRAMME_CORE_COORDINATOR_LOG_ATTEMPTS_H

#include "base/list.h"
#include "base/pool.h"
#include "ring/ring.h"
#include "shared/origin.h"
#include "wire/log/receipt.h"

struct open_attempt {
    struct list_node link;
    struct list_node in_partition;
    struct attempt attempt;
    struct partition partition;
    /* The state of this shard when the attempt began. */
    struct instant began;
    uint64_t epoch;
};

struct attempts {
    uint64_t process;
    uint64_t next_number; /* its remainder by LIMIT_SHARDS is this shard's index */
    struct list open;
    struct pool pool;
    struct list *by_partition; /* or NULL */
    struct buffer receipts;    /* scratch space for a series of receipts */
    struct buffer field;       /* scratch space for wire/log/receipt.h */
};

void attempts_init(struct shard *shard);
void attempts_release(struct shard *shard);
void attempts_tick(struct shard *shard);

/* Returns NULL if the operation needs no attempt, or cannot have one. */
struct open_attempt *attempt_open(struct shard *shard, const struct operation *operation, struct partition partition);
void attempt_close(struct shard *shard, struct open_attempt *open);
uint64_t attempts_take_number(struct shard *shard);
/* Makes all later numbers greater than a log's horizon. */
void attempts_pass_horizon(struct shard *shard, uint64_t horizon);

/* UINT64_MAX if no attempt is open. */
uint64_t attempts_oldest_epoch(const struct shard *shard);

#endif
