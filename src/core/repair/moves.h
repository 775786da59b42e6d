/* Moves: how the ring goes from one placement to the next while it serves (ring/membership.h draws the phases). A move
 * takes two fences (the idea of F1's online schema change): no two coordinators are ever further apart than one phase,
 * since the next one waits until every awaited member has *drained* the last.
 *
 *      REST       reads ask A, writes need A           an operator's MOVE
 *        |
 *      GATHERING  the same; newcomers are members      all have drained it, and reached all
 *        |
 *      JOINT      reads ask A, writes need A and B     all have drained it: nobody writes to A alone
 *        |        owners in B fill themselves          ... and have since met all owners in A, durably: *filled*
 *      COMMITTED  reads ask B, writes need A and B     all have drained it: nobody reads A
 *        |
 *      SETTLING   reads ask B, writes need B           all have drained it: nobody writes to A
 *        |        who is in A only brings home what it has (repair/farewell.h), deletes it, and is *clean*
 *      REST       who has left may go                  all are clean
 *
 * An owner in B that is none in A is filled by one owner in A (repair/filling.h), so that its bytes travel once; then
 * it meets all of them (repair/exchange.h). Its hash tree is the cursor: whatever was cut off goes on where it was.
 *
 * Members tell how far they are in reports, which a node's shards mail to its first one, and which stand in the
 * members' records (members/membership/advance.h, members/gossip/member_records.h). What holds: a report of a version
 * speaks for all shards of a node and is durable before it leaves; the proposer of the next phase has the reports of
 * all awaited members; a member that was excused (declared dead) is not awaited, and nothing that it says counts. What
 * was checked of this is in models/. */
#ifndef GRAMME_CORE_REPAIR_MOVES_H
#define GRAMME_CORE_REPAIR_MOVES_H

#include "base/figure.h"
#include "ring/ring.h"

struct shard;

struct moves {
    uint64_t barriers; /* that were asked for */
    uint64_t barrier;  /* the version that will be filled, or clean, when all that was written is durable; 0: none */
    /* JOINT, by partition: of those that this shard is to fill */
    bool is_filling; /* everybody has drained: only from now on a meeting counts */
    uint32_t to_fill;
    uint32_t filled;
    uint8_t *met_with; /* bit i: the i-th owner in A, since everybody drained the version */
    bool *is_filled;
    /* By partition: how many replicas drop it in this move. SETTLING has no old placement that would tell. */
    uint8_t *dropped_by;
};

void moves_init(struct shard *shard);
void moves_adopt(struct shard *shard);
/* `oldest`: no request under way goes by an earlier version. */
void moves_beat(struct shard *shard, uint64_t oldest);

/* This replica has all that the peer had of the partition. */
void moves_met(struct shard *shard, struct partition partition, struct member_index peer);
/* Whether the move still waits for this shard to get the data of the partition's old replicas. */
bool moves_must_meet(const struct shard *shard, struct partition partition);
/* Whether it still waits for the data of that one. */
bool moves_lacks(const struct shard *shard, struct partition partition, struct member_index peer);
/* This replica lost some of it: it is to be filled anew. */
void moves_lost(struct shard *shard, struct partition partition);
/* A new owner compares itself with the owners of the old placement alone. */
bool moves_may_compare(const struct shard *shard, struct partition partition, struct member_index peer);

/* For people and for monitoring. */
void moves_figures(const struct shard *shard, const struct figure_list *list);

#endif
