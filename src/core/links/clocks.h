/* Keeps one wrong wall clock from doing harm. A shard uses its machine's clock, unless more than half of the members'
 * clocks are clearly later, or clearly earlier. It then uses the median of their clocks instead.
 *
 * Handshakes and pings carry each machine's own clock, and never a corrected one, so an error cannot circulate. A shard
 * keeps each peer's clock as an offset from its own monotonic clock. A jump of its own wall clock is therefore
 * corrected in the step that sees it, even while no peer is reachable. Two clocks cannot outvote each other. */
#ifndef GRAMME_CORE_LINKS_CLOCKS_H
#define GRAMME_CORE_LINKS_CLOCKS_H

#include "version/clock.h"

struct shard;
struct peer;

/* A clock that differs from the median by no more than this, plus a round trip, is not corrected. */
enum { CLOCK_TOLERANCE_MS = 250 };

/* A peer's wall clock minus this shard's monotonic clock lies between these two. Both are 0 until the peer is heard. */
struct peer_clock {
    int64_t earliest_ms;
    int64_t latest_ms;
};

/* Takes the two clocks of a peer's message, after the peer's `time_offset_ns` has been updated from it. */
void clocks_hear(struct shard *shard, struct peer *peer, struct wall_time wall, struct instant now);
/* Finds the median again. Call it when the members have changed. */
void clocks_compare(struct shard *shard);

/* Whether the shard has only just started, and no peer has confirmed or corrected its clock yet. */
bool clocks_await_peers(const struct shard *shard);
/* Whether the clock of a reachable member differs from this machine's by more than CLOCK_SKEW_LIMIT_MS. */
bool clocks_differ(const struct shard *shard);
/* Merges a timestamp that the whole cluster must pass before it can purge or flush. If the timestamp is far ahead
 * although the clocks agree, it is left from a clock that has been corrected, and waiting for it could take years.
 * Returns false if it is far ahead while the clocks differ. */
bool clocks_pass(struct shard *shard, struct hybrid_time time);

#endif
