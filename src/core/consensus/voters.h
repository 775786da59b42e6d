/* The replicas that vote on a partition under one ring. A *majority* has more than half of the replicas that reads
 * use, counting only those that are in sync. While the partition moves, it also has more than half of the other
 * placement, in sync or not. Fallback nodes never vote. */
#ifndef GRAMME_CORE_CONSENSUS_VOTERS_H
#define GRAMME_CORE_CONSENSUS_VOTERS_H

#include "ring/ring.h"

struct shard;

/* A set of voters has a bit for each of their places. */
static inline uint32_t voter_bit(uint32_t place) {
    return UINT32_C(1) << place;
}

struct voters {
    struct ring *ring; /* retained; NULL if there are none */
    uint32_t count;
    uint32_t own_place;
    uint32_t readers; /* the placement that reads use, which comes first, in the order of the preference list */
    uint32_t others;  /* the other placement */
    struct member_index members[HOLDERS_MOST];
};

/* Takes the shard's present ring, in which this node must be a replica of the partition. */
void voters_init(struct voters *voters, const struct shard *shard, struct partition partition);
void voters_release(struct voters *voters);

static inline uint32_t voters_all(const struct voters *voters) {
    return voters->readers | voters->others;
}

/* Returns false if the member has no vote. */
bool voters_find(const struct voters *voters, struct member_index member, uint32_t *ret_place);
bool voters_have_majority(const struct voters *voters, uint32_t set, uint32_t out_of_sync);
/* Those that would get a message, and this node. */
uint32_t voters_that_answer(const struct voters *voters, const struct shard *shard, struct partition partition);

#endif
