/* A replica that has lost data, or that is new to a partition, may lack a promise or a log on which a leader has
 * counted. It therefore copies those of every other replica, and its comparison with a replica counts towards being in
 * sync (replica/sync/informed.h, repair/moves.h) only after it has copied that replica's.
 *
 * A leader has each promise and change itself before it sends it, so these copies include whatever this replica had.
 * During a membership change, that leader may be in the other placement and not be asked. Copies and comparisons
 * therefore count only if they began after every member had drained the present phase. */
#ifndef GRAMME_CORE_CONSENSUS_VOTE_COPIES_H
#define GRAMME_CORE_CONSENSUS_VOTE_COPIES_H

#include "consensus/acceptor.h"
#include "ring/ring.h"
#include "wire/log/vote_message.h"

struct partition_copies {
    uint64_t id;    /* of its ballots; an answer with another id is from before the last loss */
    uint8_t places; /* a bit for each replica in the preference list whose vote was copied */
    struct instant asks_at;
};

struct vote_copies {
    struct partition_copies *of; /* by partition; NULL until the cluster has a linearizable keyspace */
    bool awaits_drain;
    bool is_complete;
};

enum copies_news {
    COPIES_NO_NEWS,
    COPIES_BEGUN,    /* comparisons that are in progress must not count */
    COPIES_COMPLETE, /* comparisons would count now */
};

/* The shard has a new ring. */
void vote_copies_adopt(struct shard *shard);
void vote_copies_lost(struct shard *shard, struct partition partition);
enum copies_news vote_copies_tick(struct shard *shard);
/* Returns false if the vote answers no request for a copy. */
bool vote_copies_take(struct shard *shard, struct member_index from, const struct vote *vote);
/* Takes over the log of a vote, if it has one that is later than this replica's. */
void vote_copies_take_log(struct shard *shard, struct acceptor *acceptor, struct view bytes);
/* Whether a comparison with the peer may count. */
bool vote_copies_have(const struct shard *shard, struct partition partition, struct member_index peer);

#endif
