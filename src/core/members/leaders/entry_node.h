/* The entry node: the one node of a region that is recommended to clients that use a single address. It has no other
 * role, so nodes that disagree about it cost clients a reconnection and never a write.
 *
 * Each node's first shard sends its fitness and its choice to the others of its region, whenever they change. It
 * chooses the candidate with the most votes, its own included. Ties go to the fitter node, and then to the lower id.
 *
 * - A choice is stable, because a node that returns has at most its own vote.
 * - A node that is unreachable from here stays a candidate while most of the other voters confirm it, so one lost
 *   connection changes nothing.
 * - Each side of a network partition that has a quorum chooses a node. The larger side's choice wins afterwards. */
#ifndef GRAMME_CORE_MEMBERS_LEADERS_ENTRY_NODE_H
#define GRAMME_CORE_MEMBERS_LEADERS_ENTRY_NODE_H

#include "core/api.h"
#include "wire/members/entry_message.h"

struct source;

/* Votes are sent once, so each counts only for the connection that has carried it. */
struct entry_voter {
    struct entry_vote vote;
    struct member_index choice;
    bool has_voted;
    bool has_own_vote;
    uint32_t voted_generation; /* these two are of the peer channel */
    uint32_t sent_generation;
};

struct entry_election {
    struct entry_node result;
    bool *is_candidate; /* by member */
    enum fitness of_shards[LIMIT_SHARDS];
    /* First shard. */
    struct entry_vote own;
    struct entry_voter *voters; /* by member */
};

void entry_node_init(struct shard *shard);
/* `is_ready`: this shard has caught up (repair/readiness.h). */
void entry_node_tick(struct shard *shard, bool is_ready);
/* Chooses again without waiting for the next tick. */
void entry_node_update(struct shard *shard);
void entry_node_receive(struct shard *shard, const struct source *source, uint8_t kind, struct view body);

#endif
