/* Which replicas a cluster-wide scan (census.h) asks about which partitions, and what their answers have covered.
 *
 * A scan is about a *window* of consecutive partitions, often all of them. Sets of those are bitmaps, so that planning
 * costs a few instructions for 64 partitions.
 *
 * Members take their turns in the order of their cost: this node, the healthy peers, and the impaired ones. Each is
 * asked for all of its partitions that still lack a replica, so a scan involves few members.
 *
 * Invariant: a replica is asked about a partition once, or twice if it first was a verifier. */
#ifndef GRAMME_CORE_QUERIES_CENSUS_PLAN_H
#define GRAMME_CORE_QUERIES_CENSUS_PLAN_H

#include "base/blobs.h"
#include "ring/ring.h"
#include "wire/operations/share_message.h"

struct shard;

/* A member that is a replica of some partition of the window. */
struct census_member {
    struct member_index index;
    uint64_t *unasked;  /* its partitions that it has not been asked about */
    uint64_t *verifies; /* those for whose root it has been asked, and not yet for their keys */
};

struct census_plan {
    struct ring *ring; /* retained, so that all rounds use one placement */
    enum share_question question;
    uint32_t first;  /* partition: bit 0 of all bitmaps */
    uint32_t window; /* the number of partitions */
    struct census_member *members;
    uint32_t member_count;
    struct blob memory;
};

/* A count for each of 64 partitions: bit i of `more_than[n]` is set if the i-th count is greater than n. */
struct tally {
    uint64_t more_than[LIMIT_REPLICAS];
};

static inline uint32_t tally_count(const struct tally *tallies, uint32_t bit) {
    uint32_t count = 0;
    while (count < LIMIT_REPLICAS && (tallies[bit / 64].more_than[count] >> bit % 64 & 1) != 0) {
        count++;
    }
    return count;
}

struct census_question {
    struct member_index member;
    struct view asked; /* as in struct share_ask */
    struct view compared;
};

/* What the answers so far cover, and whom to ask next. It is in scratch memory. */
struct census_round {
    struct position reached; /* by all answers; nothing is needed of the partitions behind it */
    struct tally *told;      /* the replicas that have answered */
    struct tally *sure;      /* those of them that are in sync */
    bool is_short;           /* some partition has too few of those */
    bool recalls_verifiers;  /* some root matches no listing, so that verifier is asked for its keys */
    struct census_question *questions;
    uint32_t question_count;
};

static inline bool position_is_before(struct position a, struct position b) {
    return a.partition != b.partition ? a.partition < b.partition : a.place < b.place;
}

void census_plan_init(struct shard *shard, struct census_plan *plan, enum share_question question, uint32_t first,
                      uint32_t window);
void census_plan_release(struct shard *shard, struct census_plan *plan);
/* `answers` are the sized shares of all earlier rounds. The plan takes it that the round's questions are sent. */
struct census_round census_plan_round(struct shard *shard, struct census_plan *plan, struct view answers);

#endif
