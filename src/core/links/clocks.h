/* Keeps one wrong wall clock from doing harm. A shard uses its machine's clock, unless more than half of the members'
 * clocks are clearly later, or clearly earlier. It then uses the median of their clocks instead.
 *
 * The median is computed from the machines' own clocks, and never from corrected ones, so an error cannot circulate. A
 * shard keeps each peer's clock as an offset from its own monotonic clock. A jump of its own wall clock is therefore
 * corrected in the step that sees it, even while no peer is reachable. Two clocks cannot outvote each other, so a shard
 * that has heard only one peer takes that peer's median, if there is one. */
#ifndef GRAMME_CORE_LINKS_CLOCKS_H
#define GRAMME_CORE_LINKS_CLOCKS_H

#include "version/clock.h"

struct message_ping;
struct shard;
struct peer;

/* A clock that differs from the median by no more than this, plus a round trip, is not corrected. */
enum { CLOCK_TOLERANCE_MS = 250 };

/* A peer's wall clock minus this shard's monotonic clock lies between these two. Both are 0 until the peer is heard. */
struct peer_clock {
    int64_t earliest_ms;
    int64_t latest_ms;
    bool knows_median;
    int64_t correction_ms; /* that the peer applies */
};

/* Takes the clocks of a peer's message, after the peer's `time_offset_ns` has been updated from it. */
void clocks_hear(struct shard *shard, struct peer *peer, const struct message_ping *clocks);
/* Finds the median again. Call it when the members have changed. */
void clocks_compare(struct shard *shard);
/* Forgets the wrong clocks of unreachable members, which could otherwise help a second wrong clock to a majority. */
void clocks_tick(struct shard *shard);
/* The latest time that may be the present, by the peers' clocks. There is no limit if the shard knows the median. */
struct wall_time clocks_latest_plausible(const struct shard *shard);
/* The latest time that this shard or a reachable member goes by, minus the monotonic clock. */
int64_t clocks_fastest_offset_ms(const struct shard *shard);

/* Whether the shard has only just started, and no peer has confirmed or corrected its clock yet. */
bool clocks_await_peers(const struct shard *shard);
/* Whether the clock of a reachable member differs from this machine's by more than CLOCK_SKEW_LIMIT_MS. */
bool clocks_differ(const struct shard *shard);
/* Merges a timestamp that the whole cluster must pass before it can purge or flush. If the timestamp is far ahead
 * although the clocks agree, it is left from a clock that has been corrected, and waiting for it could take years.
 * Returns false if it is far ahead while the clocks differ. */
bool clocks_pass(struct shard *shard, struct hybrid_time time);

#endif
