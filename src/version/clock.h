/* Hybrid logical clock (Kulkarni et al., 2014): 48 bits of civil milliseconds, 16 of counter. Merged on every message;
 * its bound is persisted before times up to it are issued, and a restart begins above it. Pure: told the civil time. */
#ifndef GRAMME_VERSION_CLOCK_H
#define GRAMME_VERSION_CLOCK_H

#include "base/identity.h"

/* Ordered as a plain integer. 0: never. */
struct hybrid_time {
    uint64_t value;
};

enum { CLOCK_SKEW_LIMIT_MS = 60000 };

struct hybrid_clock {
    struct hybrid_time last;
    struct hybrid_time bound; /* persisted: times at or above it may not be issued yet */
    struct hybrid_time ahead; /* the latest time that was seen or issued but not merged, up to three minutes ahead */
};

static inline struct hybrid_time hybrid_time_of_wall(struct wall_time wall) {
    return (struct hybrid_time){wall.ms << 16};
}

static inline struct wall_time hybrid_time_wall(struct hybrid_time time) {
    return (struct wall_time){time.value >> 16};
}

static inline struct hybrid_time hybrid_time_max(struct hybrid_time a, struct hybrid_time b) {
    return a.value > b.value ? a : b;
}

/* No clock shows a year after 4199, and a timestamp near the end of the range would leave no later ones. */
static inline bool hybrid_time_is_possible(struct hybrid_time time) {
    return time.value < UINT64_C(1) << 62;
}

/* Begins at or above `floor`, the bound that the run before persisted (0 at birth). */
void clock_init(struct hybrid_clock *clock, struct hybrid_time floor);
/* Whether the time is more than CLOCK_SKEW_LIMIT_MS ahead of the wall clock, or of this clock if that is far ahead
 * itself. */
bool clock_is_far_behind(const struct hybrid_clock *clock, struct wall_time now, struct hybrid_time time);
/* Merges the time, however far ahead it is. */
void clock_advance(struct hybrid_clock *clock, struct hybrid_time time);
/* Merges a peer's time, unless the clock is far behind it. An object is never refused for its timestamp, but one object
 * must not move all later timestamps far ahead. */
void clock_observe(struct hybrid_clock *clock, struct wall_time now, struct hybrid_time remote);
/* A new time above everything issued or merged and above `above` (the greatest time that the new value replaces).
 * False when that needs a time at or above the bound: extend the bound and retry. If the clock is far behind
 * `above`, the result is above + 1 whatever the bound, because no restart can issue that time twice for the key
 * without having read `above` again. */
bool clock_stamp(struct hybrid_clock *clock, struct wall_time now, struct hybrid_time above, struct hybrid_time *ret);
/* True, with the bound to persist, when less than half of the lease is left before the bound. clock_extend() once it is
 * durable. A restart begins at the bound, so the lease counts from the wall clock: otherwise the jumps of successive
 * restarts would add up. A clock that is further ahead gets a tenth of `lease_ms`, or less near CLOCK_SKEW_LIMIT_MS. */
bool clock_wants_bound(const struct hybrid_clock *clock, struct wall_time now, uint64_t lease_ms,
                       struct hybrid_time *ret_bound);
void clock_extend(struct hybrid_clock *clock, struct hybrid_time bound);

#endif
