/* A replica's vote in the partitions that it holds: the greatest term that it has promised, and the latest intent list
 * that it has accepted (leader.h). Each partition has one record for both, apart from its keys. All of them are read
 * after a start, and stay in memory.
 *
 *     UNUSED --this shard holds the partition--> WANTED --> LOADING --> READY --it has handed the partition off-->
 * UNUSED
 *
 * Invariants:
 * - The promise and the list only grow. A replica that loses either is catching up, so its vote does not count until it
 *   has copied those of all the others (vote_copies.h).
 * - A vote for ELECT or ACCEPT is sent only when the record is durable.
 * - No garbage-collection epoch passes while a list has an intent from before it, because any list may be inherited. */
#ifndef GRAMME_CORE_CONSENSUS_ACCEPTOR_H
#define GRAMME_CORE_CONSENSUS_ACCEPTOR_H

#include "base/blobs.h"
#include "base/list.h"
#include "shared/origin.h"
#include "shared/storage.h"
#include "wire/vote_message.h"

enum acceptor_state { ACCEPTOR_UNUSED, ACCEPTOR_WANTED, ACCEPTOR_LOADING, ACCEPTOR_READY };

struct acceptor {
    enum acceptor_state state;
    struct term promise;
    struct intent_list list; /* its intents are in `intents` */
    struct blob intents;
    struct instant served_at;    /* the last ballot of the promised term */
    struct instant lingers_from; /* its intents should be gone by then */
    struct list_node with_intents;
};

struct acceptors {
    struct acceptor *of; /* by partition; NULL until the cluster has a linearizable keyspace */
    struct list with_intents;
    uint32_t wanted;
    uint32_t loading;
    struct wall_time latest_time; /* no list has a later one; see expiry_time_tick() */
    struct instant checks_times_at;
};

/* The shard's ring or its table of keyspaces has changed, or the shard is starting. */
void acceptors_update(struct shard *shard);
/* Calls `on_lingering` every few seconds for each partition whose intents no leader seems to take care of. */
void acceptors_tick(struct shard *shard, void (*on_lingering)(struct shard *shard, struct partition partition));
/* The oldest epoch of an intent, or UINT64_MAX if there is none. It is 0 while records are being read. */
uint64_t acceptors_oldest_epoch(const struct shard *shard);

/* NULL unless the acceptor is READY. The partition may be any number. */
struct acceptor *acceptor_of(const struct shard *shard, struct partition partition);
/* Whether this replica's vote counts towards a majority. */
bool acceptor_is_in_sync(const struct shard *shard, struct partition partition);

/* Decides on a ballot, and begins to store what it changes. `ret_status` is PENDING if the vote must wait for the disk,
 * and the token is then completed; a token of 0 asks for no event. The vote borrows from the acceptor. */
struct vote acceptor_vote(struct shard *shard, const struct leader_ballot *ballot, uint64_t token,
                          enum storage_status *ret_status);
/* Takes over another replica's promise and list, where they are greater. Returns whether anything has changed. */
bool acceptor_merge(struct shard *shard, const struct vote *vote);
enum storage_status acceptor_store(struct shard *shard, struct partition partition, uint64_t token);

#endif
