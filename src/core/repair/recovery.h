/* Finds partitions of which every replica lost its data before any was refilled. Anti-entropy cannot see that: empty
 * replicas are equal, so they look repaired.
 *
 * A node that starts with an empty store first has to learn whether it had another store before:
 *
 *      UNVERIFIED --every member has greeted it, and none remembers an earlier store--> FIRST
 *          |                                                                              |
 *          +--a member remembers one (members/gossip/witness.h), or the driver says so--> REPLACEMENT <--+
 *
 * No phase of a move ends without every member, so a store that has missed one is a REPLACEMENT too. Before the
 * first such phase, so is a founder's store that began only after another member had lost its own.
 *
 * Each replica that the shard owns has a state (wire/repair/recovery_message.h):
 *
 *      UNVERIFIED --the store is the FIRST, or it has synced from a COMPLETE one--> COMPLETE
 *          |                                                                         |    ^
 *          +--the store is a REPLACEMENT--> LOST <--records are damaged--------------+    |
 *                                            +--a COMPLETE one syncs to it, or the loss is reported----+
 *
 * A shard tells its peers which replicas are not complete when a link comes up, ahead of all anti-entropy messages on
 * that link, and again whenever a state changes. A peer that says nothing counts as complete.
 *
 * Invariant: a LOST replica becomes COMPLETE only by getting everything that a COMPLETE replica has, or after the loss
 * was reported (members/gossip/data_loss.h). A loss is reported only when every owner that was not declared dead is
 * reachable and LOST. The stores of a new cluster are never LOST, so a new cluster reports nothing.
 *
 * While another region stores data, region_recovery.h decides when a LOST replica is COMPLETE. */
#ifndef GRAMME_CORE_REPAIR_RECOVERY_H
#define GRAMME_CORE_REPAIR_RECOVERY_H

#include "base/limits.h"
#include "repair/majority_watch.h"
#include "repair/region_recovery.h"
#include "wire/repair/recovery_message.h"

struct link;
struct source;

/* How long a node that has just started waits for members to connect before it assumes that they are down. */
enum { RECOVERY_CONNECT_MS = 5000 };

enum store_origin {
    ORIGIN_FILLED, /* the store was filled before this process began */
    ORIGIN_UNVERIFIED,
    ORIGIN_FIRST,
    ORIGIN_REPLACEMENT,
};

/* The replicas of one partition that their owners have reported as not complete. */
struct peer_replicas {
    struct member_index members[LIMIT_REPLICAS];
    uint8_t states[LIMIT_REPLICAS]; /* enum replica_state; REPLICA_COMPLETE marks a free entry */
};

struct recovery {
    enum store_origin origin;
    struct instant started;
    uint64_t ring_version;       /* the last one that recovery_adopt() has seen */
    uint8_t *states;             /* enum replica_state, by partition */
    uint32_t incomplete_count;   /* of `states` */
    struct peer_replicas *peers; /* by partition */
    bool *has_survived;          /* by partition: the LOST replica has what a surviving copy in this region had */
    bool has_untold_changes;
    struct instant told_at;
    struct region_recovery regions;
    struct majority_watch majorities;
};

void recovery_init(struct shard *shard);
void recovery_adopt(struct shard *shard, struct ring *before);
void recovery_beat(struct shard *shard);
/* A link for small messages has come up. */
void recovery_link_up(struct shard *shard, struct link *link);
/* Must precede any message from which a peer could conclude that it has all of this shard's replica. */
void recovery_tell_changes(struct shard *shard);
/* All of wire/repair/recovery_message.h. */
void recovery_receive(struct shard *shard, const struct source *source, uint8_t kind, struct view body);

/* This shard's replica lacks some of what it should hold (replica_lost()). */
void recovery_partition_lost(struct shard *shard, struct partition partition);
/* Whether this shard's replica is not complete, and still needs the data of that complete one. */
bool recovery_lacks(const struct shard *shard, struct partition partition, struct member_index peer);
/* This shard's replica has all that the peer's had. The peer's state has not changed since it had that. */
void recovery_met(struct shard *shard, struct partition partition, struct member_index peer);

/* The node lost its store and knows only the founders, which have not refilled it. The cluster may have gained members
 * or a region since its configuration was written, so the node gives them time to connect. */
bool recovery_awaits_unknown_members(const struct shard *shard);
/* Whether the node started less than RECOVERY_CONNECT_MS ago. */
bool recovery_is_connecting(const struct shard *shard);

/* ---- for region_recovery.h and majority_watch.h ---- */

bool recovery_has_regions(const struct shard *shard);
bool recovery_is_owned(const struct shard *shard, struct partition partition);
enum replica_state recovery_reported_state(const struct shard *shard, struct partition partition,
                                           struct member_index peer);
/* The member may be this node. A replica that is REFILLING counts as COMPLETE. */
enum replica_state recovery_state_of(const struct shard *shard, struct partition partition, struct member_index member);
void recovery_set_state(struct shard *shard, struct partition partition, enum replica_state state);

#endif
