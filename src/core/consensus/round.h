/* One ballot of a leader or a candidate, and the votes on it (leader.h). A round keeps the ring that it began with.
 *
 * It needs a majority of the replicas that reads use, counting only those that are in sync. While the partition moves,
 * it also needs a majority of the other placement, in sync or not. Fallback nodes never take part. */
#ifndef GRAMME_CORE_CONSENSUS_ROUND_H
#define GRAMME_CORE_CONSENSUS_ROUND_H

#include "ring/ring.h"
#include "wire/vote_message.h"

struct shard;

enum voter_state { VOTER_IDLE, VOTER_ASKED, VOTER_GRANTED, VOTER_FAILED };

struct voter {
    struct member_index member;
    enum voter_state state;
    bool is_read;  /* it is in the placement that reads use */
    bool is_other; /* it is in the other placement */
    bool is_in_sync;
    bool has_declined;
    struct node_id leader; /* that it has declined for */
    struct instant asked_at;
};

struct round {
    uint64_t id; /* 0: no round is in progress */
    enum ballot_kind kind;
    struct ring *ring; /* retained */
    struct instant began;
    bool wants_roots;
    struct digest root; /* this replica's when the round began */
    uint32_t count;
    struct voter voters[HOLDERS_MOST]; /* those that reads use come first, in the order of the preference list */
};

enum round_verdict { ROUND_OPEN, ROUND_WON, ROUND_LOST };

/* No voter has been asked yet. */
void round_begin(struct shard *shard, struct round *round, struct partition partition, enum ballot_kind kind);
void round_end(struct round *round);
/* NULL if the member takes no part. */
struct voter *round_find(struct round *round, struct member_index member);

/* Asks as many of the fastest voters as a majority still needs, or with `asks_all` every voter that was not asked. */
void round_ask(struct shard *shard, struct round *round, const struct leader_ballot *ballot, bool asks_all);
/* Asks the voters again that have not answered within that time. */
void round_ask_again(struct shard *shard, struct round *round, const struct leader_ballot *ballot,
                     uint64_t patience_ms);
/* It is LOST once the voters that have granted, may still answer or can be asked are too few. */
enum round_verdict round_judge(const struct shard *shard, const struct round *round, struct partition partition);
bool round_awaits_votes(const struct shard *shard, const struct round *round, struct partition partition);

#endif
