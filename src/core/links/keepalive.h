/* When to ping a connection, and how long its peer has been silent.
 *
 * Two nodes have two connections for each pair of shards, and most of them are idle at any moment. Pinging them all
 * would cost a large cluster more than its clients do, so only a *watched* connection must show signs of life:
 *
 *   - the one between the two first shards, on which the failure detector depends;
 *   - one that was used a moment ago, or has an unanswered ping;
 *   - all connections to a peer that the first shard misses, or whose clock is wrong.
 *
 * A first shard misses a peer well before it declares it unreachable, and tells the node's other shards. They therefore
 * notice a failed node as soon as the first shard does. A failure of only one idle connection is noticed at its next
 * use. Connections to other regions follow the same rule with longer times, because their traffic is paid for.
 *
 * A peer that hears nothing goes on pinging, and says so. Its pings then count as no sign of life, because no request
 * would reach it. */
#ifndef GRAMME_CORE_LINKS_KEEPALIVE_H
#define GRAMME_CORE_LINKS_KEEPALIVE_H

#include "links/lane.h"

enum {
    KEEPALIVE_IDLE_MS = 30000, /* between the pings of an idle connection, so that firewalls do not forget it */
    KEEPALIVE_MISSED_MS = SILENCE_MS / 2,
};

/* Call this at each tick. Returns for how long the peer has owed a sign of life on the link. */
uint64_t keepalive_tick(const struct shard *shard, struct link *link);
bool keepalive_needs_ping(const struct shard *shard, const struct link *link);
/* Whether the answer to a ping of this shard is late. That is known well before the member counts as unreachable. */
bool keepalive_is_overdue(const struct shard *shard, struct member_index member);
void keepalive_on_unheard(const struct shard *shard, struct link *link);
/* For how long the peer has been reporting that it hears nothing on the link; 0 if it has stopped. */
uint64_t keepalive_unheard_ns(const struct shard *shard, const struct link *link);

/* Whether the first shard, which alone may call this, misses the peer. */
bool keepalive_misses(const struct shard *shard, struct member_index member);
/* The first shard has just begun to miss the peer. This shard's idle links to the peer count as silent for as long. */
void keepalive_on_missed(struct shard *shard, struct member_index member);

#endif
