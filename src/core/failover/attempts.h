/* The open attempts of an origin (docs/internals/failover.md). An attempt is open from the moment its write is sent
 * until the origin no longer needs to know its outcome. Other nodes keep its receipts for that long (receipts.h).
 *
 * Invariants:
 * - An attempt with witnesses is sent to one coordinator, once. A logged one may be sent again (routing/resending.h).
 * - Numbers only grow.
 * - An open attempt holds back the garbage-collection epoch in which it began. */
#ifndef GRAMME_CORE_FAILOVER_ATTEMPTS_H
#define GRAMME_CORE_FAILOVER_ATTEMPTS_H

#include "base/list.h"
#include "base/pool.h"
#include "ring/ring.h"
#include "shared/origin.h"
#include "wire/attempt_message.h"

struct open_attempt {
    struct list_node link;
    struct list_node in_partition; /* if it is logged */
    struct attempt attempt;
    struct partition partition;
    /* The state of this shard when the attempt began. */
    struct instant began;
    uint64_t epoch;
    uint64_t flush_words;
};

struct attempts {
    uint64_t process;
    uint64_t next_number; /* its remainder by LIMIT_SHARDS is this shard's index */
    struct list open;
    struct pool pool;
    struct list *logged;    /* the open ones that are logged, by partition; or NULL */
    struct buffer receipts; /* scratch space for a series of receipts */
    struct buffer field;    /* scratch space for wire/attempt_message.h */
};

void attempts_init(struct shard *shard);
void attempts_release(struct shard *shard);
void attempts_tick(struct shard *shard);

/* Begins an attempt at that coordinator. `ring` is that of the coordinator's region. Returns NULL if the operation
 * needs no attempt, or cannot have one. */
struct open_attempt *attempt_open(struct shard *shard, const struct operation *operation, const struct ring *ring,
                                  struct partition partition, struct member_index coordinator);
void attempt_close(struct shard *shard, struct open_attempt *open);
uint64_t attempts_take_number(struct shard *shard);
/* Makes all later numbers greater than a log's horizon. */
void attempts_pass_horizon(struct shard *shard, uint64_t horizon);

/* The numbers are in scratch memory. */
struct open_attempts attempts_list(struct shard *shard);
void attempts_on_list_request(struct shard *shard, const struct source *source, struct view body);
/* UINT64_MAX if no attempt is open. */
uint64_t attempts_oldest_epoch(const struct shard *shard);

/* The process_tag() of the member's latest known process, or 0. The member may be this node. */
uint64_t process_of_member(const struct shard *shard, struct member_index member);
/* Returns false if the process has ended, or has never connected to this shard. */
bool process_find_member(const struct shard *shard, uint64_t process, struct member_index *ret_member);

#endif
