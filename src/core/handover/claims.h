/* Routing only says where a write should go (router_choice.h), and the nodes learn of a change at different times. One
 * rule keeps a key from having two coordinators all the same:
 *
 *     A replica begins a write only while it has claimed the partition, every reachable replica has yielded to that
 *     claim, and none of them still has a write or a lock of the key.
 *
 * The rule does not depend on why the write came here, so a stop, a start, a move, an impairment and a return after a
 * failure are all the same handover. A claim lasts until another replaces it, so a stable cluster sends no messages.
 * This is the mutual exclusion of Carvalho and Roucairol (1983).
 *
 *     NONE --a write has come, or routing prefers this node--> ASKING --all have yielded--> DRAINING
 *       ^                                                        ^                             | no key is busy
 *       |                                                        |                             v elsewhere
 *       |                                                        +---this node was away----- SERVING
 *       +--from any state: another replica claims with a greater ticket
 *
 * A replica yields at once, and reports its *busy keys*. It finishes their writes, and only those keys wait. A report
 * has the sender's whole state, and is repeated until it is answered, so it may be lost, duplicated or overtaken.
 *
 * Invariant: two replicas that answer each other within half of `deadline-ms` never have writes or locks of one key at
 * the same time. A replica that learns of an exception breaks its locks (lock_breaks.h). models/handover.pml checks the
 * rule. This module is the state machine of one partition, and handover.h drives it. */
#ifndef GRAMME_CORE_HANDOVER_CLAIMS_H
#define GRAMME_CORE_HANDOVER_CLAIMS_H

#include "handover/handover_state.h"

/* Takes the partition's replicas from the shard's ring. */
void claim_follow_ring(struct shard *shard, struct claim *claim);
/* Makes the moves that the reports, the connections and the time allow. Call it after any of the other functions. */
void claim_update(struct shard *shard, struct claim *claim);
/* Claims the partition, unless this node has done so, or another one has just claimed it and must have its turn. */
void claim_ask(struct shard *shard, struct claim *claim);
/* This node has been away, so its claim may have been replaced, and a missing connection says nothing of a rival. After
 * a start or a network partition it expects all rivals, and after a pause those that were connected. */
void claim_return(struct shard *shard, struct claim *claim);
void claim_resume(struct shard *shard, struct claim *claim);
void claim_yield(struct shard *shard, struct claim *claim);
void claim_receive(struct shard *shard, struct claim *claim, struct member_index from,
                   const struct claim_report *report);
/* Records the keys that this node is still writing, while it does not serve. */
void claim_set_busy_keys(struct shard *shard, struct claim *claim, struct view busy_keys);
/* Sends the reports that are due. The busy keys must be up to date. */
void claim_send(struct shard *shard, struct claim *claim);

/* When claim_send() next has something to do; UINT64_MAX if never. */
struct instant claim_next_report(const struct claim *claim);
/* Whether every replica that a claim would wait for has reported. */
bool claim_knows_rivals(const struct shard *shard, const struct claim *claim);
/* The rival at which the key is busy, or NULL. */
const struct rival *claim_find_writer(const struct claim *claim, struct view key);

#endif
