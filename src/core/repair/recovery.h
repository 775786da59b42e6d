/* Finds partitions of which every replica lost its data before any was refilled. Anti-entropy cannot see that: empty
 * replicas are equal, so they look repaired.
 *
 * A node that starts with an empty store first has to learn whether it had another store before:
 *
 *      UNVERIFIED --every member has greeted it, and none remembers an earlier store--> FIRST
 *          |                                                                              |
 *          +--a member remembers one (members/witness.h), or the driver says so--> REPLACEMENT <--+
 *
 * Each replica that the shard owns has a state (wire/recovery_message.h):
 *
 *      UNVERIFIED --the store is the FIRST, or the replica equals a COMPLETE one--> COMPLETE
 *          |                                                                         |    ^
 *          +--the store is a REPLACEMENT--> LOST <--records are damaged--------------+    |
 *                                            +--it equals a COMPLETE replica, or the loss is reported--+
 *
 * A shard tells its peers which replicas are not complete when a link comes up, ahead of all anti-entropy messages on
 * that link, and again whenever a state changes. A peer that says nothing, as older versions do, counts as complete.
 *
 * Invariant: a LOST replica becomes COMPLETE only by getting everything that a COMPLETE replica has, or after the loss
 * was reported (members/data_loss.h). A loss is reported only when every owner that was not declared dead is reachable
 * and LOST. The stores of a new cluster are never LOST, so a new cluster reports nothing. */
#ifndef GRAMME_CORE_REPAIR_RECOVERY_H
#define GRAMME_CORE_REPAIR_RECOVERY_H

#include "base/limits.h"
#include "wire/recovery_message.h"

struct link;
struct shard;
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
    bool has_untold_changes;
};

void recovery_init(struct shard *shard);
void recovery_adopt(struct shard *shard);
void recovery_beat(struct shard *shard);
/* A link for small messages has come up. */
void recovery_link_up(struct shard *shard, struct link *link);
/* All of wire/recovery_message.h. */
void recovery_receive(struct shard *shard, const struct source *source, uint8_t kind, struct view body);

/* This shard's replica lacks some of what it should hold (replica_lost()). */
void recovery_partition_lost(struct shard *shard, struct partition partition);
/* Anti-entropy found this shard's replica equal to the peer's. */
void recovery_found_equal(struct shard *shard, struct partition partition, struct member_index peer);

/* The node lost its store and knows no other member. It may be the first node of a cluster that has grown since its
 * configuration was written, so it gives the other members time to connect. */
bool recovery_awaits_unknown_members(const struct shard *shard);

#endif
