/* The state of a relay, and the steps that its rules for retries share (resending.h, sloppy.h).
 *
 * A *try* sends the operation to one node. A set of tries has a bit for each place in the preference list. */
#ifndef GRAMME_CORE_ROUTING_RELAY_STATE_H
#define GRAMME_CORE_ROUTING_RELAY_STATE_H

#include "base/list.h"
#include "base/map.h"
#include "coordinator/log/attempts.h"
#include "ring/ring.h"
#include "shared/origin.h"
#include "shared/shard_state.h"
#include "wire/operation.h"

struct relay {
    struct map_node node;
    struct list_node active;
    bool counts; /* towards the shard's load; a blocked client does not */
    struct alarm alarm;
    struct origin origin;
    uint64_t id;
    struct instant began;
    struct instant deadline;
    uint32_t distance_ms;       /* the round trips between regions that its answer takes */
    struct operation operation; /* its views point into `bytes` */
    struct blob bytes;
    struct partition partition;
    struct ring *ring; /* retained; places are indexes into its preference list */
    bool by_mail;
    bool hopped;                /* it came from another node before it went by mail */
    uint32_t to_shard;          /* by mail */
    struct member_index target; /* of the latest try */
    uint32_t tries;
    uint32_t redirects; /* by replicas of another region */
    uint64_t tried;
    uint64_t open;                /* the tries that are neither answered nor lost */
    uint64_t non_voters;          /* the replicas whose latest answer has said so (sloppy.h) */
    bool is_seconded;             /* another node has found no majority since the relay last started over */
    bool repeats_set;             /* a leader may have applied it, so it can only be sloppy now */
    bool is_uncertain;            /* a try was lost or has ended in doubt, so it may have been applied */
    bool met_full_disk;           /* a replica has refused the write for that reason */
    bool is_resting;              /* until it looks for the partition's leader again */
    bool met_refusal;             /* of a repeated attempt, which more time would not change */
    bool may_not_confirm;         /* confirming.h */
    struct open_attempt *attempt; /* of the latest try, or NULL */
};

static inline bool relay_is_resending(const struct relay *relay) {
    return relay->attempt != NULL && relay->attempt->attempt.is_repeated;
}

struct relay *relay_new(struct shard *shard, const struct operation *operation, const struct origin *origin,
                        struct partition partition);
struct relay *relay_find(const struct shard *shard, uint64_t id);
uint64_t relay_left_ms(const struct shard *shard, const struct relay *relay);
/* The bit of the member's open try, or 0. */
uint64_t relay_open_try(const struct relay *relay, struct member_index member);
/* What a coordinator gets of the relay's time. */
uint32_t relay_coordinator_deadline_ms(const struct shard *shard, const struct relay *relay);
bool relay_reaches_majority(const struct shard *shard, const struct relay *relay);
/* Gives the relay another deadline. Returns false if its end leaves no room for that (shared/deadline.h). */
bool relay_renew(struct shard *shard, struct relay *relay);
/* Likewise, for a wait. A module, or a client with a short deadline, has its own reasons to end in time. */
bool relay_renew_for_client(struct shard *shard, struct relay *relay);
/* Makes the relay start over after that time. */
void relay_rest(struct shard *shard, struct relay *relay, uint32_t ms);
/* Stops waiting for those tries. */
void relay_close(struct shard *shard, struct relay *relay, uint64_t tries);
/* Lets it ask all replicas again. */
void relay_forget_tries(struct shard *shard, struct relay *relay);
/* Lets the relay ask the replicas of the latest ring. Returns false if it has that ring, or has an open try. */
bool relay_takes_later_ring(struct shard *shard, struct relay *relay);

/* The following functions can free the relay. */

/* Tries the best replica that has not been tried. Without one, the relay waits for its open tries, or gives up. */
void relay_try(struct shard *shard, struct relay *relay);
/* Lets this node coordinate the operation. */
void relay_try_here(struct shard *shard, struct relay *relay);
/* Likewise for a program, which then locks its keys at their coordinators. */
void relay_run_transaction_here(struct shard *shard, struct relay *relay);
/* Tries all replicas again, except those in `excluded`. */
void relay_start_over(struct shard *shard, struct relay *relay, uint64_t excluded);
void relay_finish(struct shard *shard, struct relay *relay, const struct result *result);
/* Answers with a refusal, or with INDOUBT if a try may have been applied. */
void relay_give_up(struct shard *shard, struct relay *relay);

#endif
