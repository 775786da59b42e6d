/* Drives the claims of a shard's partitions (claims.h), and says which requests may begin.
 *
 * An event updates the claims at once. Reports are sent and waiting requests begin in a later step, where one survey of
 * the shard's requests finds the busy keys of all partitions. */
#ifndef GRAMME_CORE_HANDOVER_HANDOVER_H
#define GRAMME_CORE_HANDOVER_HANDOVER_H

#include "handover/handover_state.h"
#include "shared/origin.h"

void handovers_init(struct shard *shard);
void handovers_tick(struct shard *shard);
void handovers_follow_ring(struct shard *shard);
/* Call it when a member has become impaired or has recovered, when a connection has come up, and when a member begins
 * to stop. */
void handovers_review(struct shard *shard);
void handovers_peer_lost(struct shard *shard, struct member_index member);
/* This shard has reached no member, and its first connection is about to come back. */
void handovers_return(struct shard *shard);
/* Does nothing unless handovers_were_paused(). */
void handovers_note_pause(struct shard *shard);
void handovers_receive(struct shard *shard, const struct source *source, uint8_t kind, struct view body);
/* Whether a stopping node still has item leases that another replica could take. */
bool handovers_are_unfinished(const struct shard *shard);

/* A request has joined the claim's queue. `writes`: this node must claim the partition for it. */
void handover_request(struct shard *shard, struct claim *claim, bool writes);
/* For shard_calls.survey_writes. */
void handover_note_busy(struct shard *shard, struct partition partition, struct view key);
/* Whether another node has taken the partition, and routing is not going to bring it back. */
bool handover_is_final(const struct shard *shard, struct partition partition);

/* If these return false, the answer depends on the key. */
static inline bool handover_admits_all_writes(const struct shard *shard, struct partition partition) {
    const struct claim *claim = claim_of(shard, partition);
    return claim == NULL || (claim->is_open && !handovers_were_paused(shard));
}

static inline bool handover_admits_all_reads(const struct shard *shard, struct partition partition) {
    const struct claim *claim = claim_of(shard, partition);
    return claim == NULL || claim->is_calm;
}

/* Whether this node has been the only one to write the partition for that long. */
static inline bool handover_has_served(const struct shard *shard, struct partition partition, uint32_t ms) {
    const struct claim *claim = claim_of(shard, partition);
    return claim != NULL && claim->state == CLAIM_SERVING && shard_has_elapsed(shard, claim->since, ms);
}

#endif
