/* The order in which a partition's replicas should lead it. That is the order of the preference list, except that a
 * replica comes first while it *claims* to lead, because most clients use it (members/leaders/leader_claim.h). It then
 * forwards none of their requests. The order affects only progress, so nodes that disagree about it cost a request only
 * time.
 *
 * Each shard counts its clients' requests for its node's first shard, and the first shards of a region exchange their
 * sums. A node decides on its own claim, and repeats it to all members in each window. They drop a claim that is not
 * repeated.
 *
 * No node claims while keyspace events are on. Those of one key are in order, and come once, only because its leader
 * also announces its expiry (expiry/expiry_announcer.h), and does not change while nothing fails. Nor does it with
 * `ordering strict`, because a leader that resigns no longer holds back the reply to a push (queues/held_replies.h).
 *
 * CLUSTER SLOTS and background work keep to the preference list (lanes_primary()). Cluster clients would otherwise all
 * move to the claimant, and so keep its claim alive for ever. */
#ifndef GRAMME_CORE_MEMBERS_LEADERS_PREFERRED_LEADER_H
#define GRAMME_CORE_MEMBERS_LEADERS_PREFERRED_LEADER_H

#include "base/figure.h"
#include "members/leaders/leader_claim.h"
#include "wire/members/requests_message.h"

struct shard;
struct source;

struct preferred_leader {
    struct instant *claims_until; /* by member; 0: it has no claim */
    uint32_t claimants;
    uint32_t changes;             /* counts the claims that have begun or ended */
    struct request_counts counts; /* that this shard has not passed on; the first shard has those of all */
    /* First shard. */
    struct leader_claim claim;
    struct instant window_began;
    uint64_t others_requests;
    uint64_t unreported_requests;
};

void preferred_leader_init(struct shard *shard);
/* A client of this shard has sent a request on a key of that partition. */
void preferred_leader_count(struct shard *shard, struct partition partition);
/* `is_fit`: the node is healthy, has caught up and reaches its region. Only the first shard needs that. */
void preferred_leader_tick(struct shard *shard, bool is_fit);
void preferred_leader_on_requests(struct shard *shard, const struct source *source, struct view body);
void preferred_leader_on_claim(struct shard *shard, const struct source *source, struct view body);

bool preferred_leader_claims(const struct shard *shard, struct member_index member);
/* Returns the place in the preference list of the replica that has this rank in the order. The first has rank 0. */
uint32_t preferred_leader_place(const struct shard *shard, const struct ring *ring, struct partition partition,
                                uint32_t rank);
/* The replica with that rank, by the shard's own ring. */
struct member_index preferred_leader_member(const struct shard *shard, struct partition partition, uint32_t rank);
void preferred_leader_figures(const struct shard *shard, const struct figure_list *list);

#endif
