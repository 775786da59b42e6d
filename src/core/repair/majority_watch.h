/* Notices when a majority of a partition's replicas have lost their data, or were declared dead. Such a majority may
 * have had the only copies of a logged write. The replicas still get in sync and serve again, so the operator has
 * to be told (members/gossip/data_loss.h).
 *
 * A replica is *refilling* from a loss until it has met all other replicas. It can be COMPLETE (recovery.h) before
 * that, but the one replica that it has copied may have been behind.
 *
 * Another region may have writes that the survivors of a dead majority lack. It returns them, which changes keys behind
 * their leaders' backs, so it reports the loss once more when it is done.
 *
 * A node that comes back with older data after a loss can do the same, so it too reports the loss again, once the
 * other replicas have all its data. Tables then rebuild their indexes with the items that have returned.
 *
 * Every region watches its own replicas, because it is the home of its regional keys.
 *
 * Invariant: of two replicas that are refilling at the same time, the first to meet the other knows that both are,
 * because a peer's states precede its anti-entropy messages. */
#ifndef GRAMME_CORE_REPAIR_MAJORITY_WATCH_H
#define GRAMME_CORE_REPAIR_MAJORITY_WATCH_H

#include "members/gossip/data_loss.h"
#include "ring/ring.h"

struct shard;

struct watched_replica {
    bool is_refilling;
    bool has_lost_majority; /* as of the last review, so that one loss is reported once */
    uint8_t lost_peers;     /* a bit for each replica that lacked its data when this one needed it */
    uint8_t supplied_peers; /* a bit for each replica that has had all of this one's data since the start */
};

struct majority_watch {
    struct watched_replica *of;      /* by partition */
    bool is_idle;                    /* all replicas are in sync, and the ring has not changed since the last review */
    struct table_losses unreported;  /* a node with a new disk must first learn the ring and the keyspaces */
    bool has_unreported_region_loss; /* the same for the regional keys, which needs only the ring */
    bool returns_older_data;         /* it has started with older data, which some replica may still lack */
    struct instant returns_since;    /* 0: it is not returning writes to a home */
    enum loss_extent returned;       /* what those writes can change */
};

void majority_watch_init(struct shard *shard);
/* The shard has a new ring. If it `has_missed_move`, it has judged by a placement that was long out of date. */
void majority_watch_adopt(struct shard *shard, struct ring *before, bool has_missed_move);
/* At each tick, and when a peer has sent its states. */
void majority_watch_review(struct shard *shard);

/* This shard's replica has lost data. */
void majority_watch_lost(struct shard *shard, struct partition partition);
/* Call it before a comparison with the peer counts. */
void majority_watch_note_peer(struct shard *shard, struct partition partition, struct member_index peer);
/* The peer has all that this replica had when a comparison began. */
void majority_watch_note_supplied(struct shard *shard, struct partition partition, struct member_index peer);

#endif
