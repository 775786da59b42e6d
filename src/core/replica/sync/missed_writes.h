/* Tracks whether this replica may be *behind*: it has lost nothing, but writes were acknowledged without it. Its copy
 * still counts towards any quorum, but a read should not rely on that copy alone (coordinator/reads/read.h).
 *
 * A replica may be behind its peers after a start, a pause, a membership change, the loss of contact with a node of its
 * region, a write that it has refused, or a coordinator's notice of a write that was not sent.
 * That lasts until anti-entropy has found equal roots, or has completed a sync from the peer that began afterwards.
 *
 * A false suspicion costs a read only one comparison of digests, so anti-entropy does not hurry to end it. */
#ifndef GRAMME_CORE_REPLICA_SYNC_MISSED_WRITES_H
#define GRAMME_CORE_REPLICA_SYNC_MISSED_WRITES_H

#include "ring/keyspace.h"
#include "ring/ring.h"
#include "shared/origin.h"

struct missed_partition {
    uint8_t behind;        /* a bit for each replica in the preference list that may have more writes */
    struct instant latest; /* when a bit was last set */
};

struct missed_writes {
    struct missed_partition *partitions;
    uint64_t refusals;            /* the shard's count of refused writes at the last tick */
    struct instant running_since; /* the start, or the end of the last pause */
};

void missed_writes_init(struct shard *shard);
/* The ring has changed. */
void missed_writes_adopt(struct shard *shard);
/* Call it before lanes_heartbeat(), after which a pause no longer shows. */
void missed_writes_tick(struct shard *shard);
void missed_writes_peer_lost(struct shard *shard, struct member_index peer);
/* This replica has everything that the peer had at `as_of`. */
void missed_writes_synced(struct shard *shard, struct partition partition, struct member_index peer,
                          struct instant as_of);

/* This replica has failed to store a write. */
void missed_writes_note(struct shard *shard, struct partition partition);
/* At a coordinator that does not send a write to that replica. Without a connection, the replica needs no notice. */
void missed_writes_notify(struct shard *shard, struct partition partition, struct member_index replica);
void missed_writes_on_notice(struct shard *shard, const struct source *source, struct view body);

bool missed_writes_are_possible(const struct shard *shard, struct partition partition);
bool missed_writes_may_be_at(const struct shard *shard, struct partition partition, struct member_index peer);
/* Whether this shard has only just returned, so that peers which seem unreachable may be about to connect. */
bool missed_writes_expect_peers(const struct shard *shard);

/* How many replicas a read needs to find a write that one of them has missed. N-W+1 overlap every write quorum. Even
 * with W=N it takes two, because a fallback node may have stood in for one. */
static inline uint8_t missed_writes_overlap(const struct keyspace *keyspace, uint32_t replicas) {
    const uint32_t written = keyspace_is_linearizable(keyspace) ? replicas / 2 + 1 : keyspace->write_quorum;
    const uint32_t overlapping = written < replicas ? replicas - written + 1 : 2;
    return (uint8_t)(overlapping < replicas ? overlapping : replicas);
}

#endif
