#include "version/clock.h"

enum { LEASE_MS_MIN = 200, AHEAD_MS_MAX = 3 * CLOCK_SKEW_LIMIT_MS };

static struct hybrid_time next(struct hybrid_time time) {
    return (struct hybrid_time){time.value == UINT64_MAX ? UINT64_MAX : time.value + 1};
}

void clock_init(struct hybrid_clock *clock, struct hybrid_time floor) {
    *clock = (struct hybrid_clock){.last = floor, .bound = floor};
}

/* A clock that has been advanced far beyond the wall clock measures other timestamps from where it stands. */
static uint64_t reference_ms(const struct hybrid_clock *clock, struct wall_time now) {
    const uint64_t last_ms = hybrid_time_wall(clock->last).ms;
    return last_ms > now.ms + CLOCK_SKEW_LIMIT_MS ? last_ms : now.ms;
}

bool clock_is_far_behind(const struct hybrid_clock *clock, struct wall_time now, struct hybrid_time time) {
    return hybrid_time_wall(time).ms > reference_ms(clock, now) + CLOCK_SKEW_LIMIT_MS;
}

void clock_advance(struct hybrid_clock *clock, struct hybrid_time time) {
    clock->last = hybrid_time_max(clock->last, time);
}

static void note_ahead(struct hybrid_clock *clock, struct wall_time now, struct hybrid_time time) {
    if (hybrid_time_wall(time).ms <= reference_ms(clock, now) + AHEAD_MS_MAX) {
        clock->ahead = hybrid_time_max(clock->ahead, time);
    }
}

void clock_observe(struct hybrid_clock *clock, struct wall_time now, struct hybrid_time remote) {
    if (clock_is_far_behind(clock, now, remote)) {
        note_ahead(clock, now, remote);
        return;
    }
    clock_advance(clock, remote);
}

bool clock_stamp(struct hybrid_clock *clock, struct wall_time now, struct hybrid_time above, struct hybrid_time *ret) {
    struct hybrid_time own = hybrid_time_max(next(clock->last), hybrid_time_of_wall(now));
    struct hybrid_time needed = hybrid_time_max(own, next(above));
    if (needed.value < clock->bound.value) {
        clock->last = needed;
        *ret = needed;
        return true;
    }
    if (above.value >= own.value && clock_is_far_behind(clock, now, above)) {
        /* One key's far future; taking it over would drag every other key's times, and the bound, after it. */
        note_ahead(clock, now, needed);
        *ret = needed;
        return true;
    }
    clock_advance(clock, above); /* so that the next bound is high enough */
    return false;
}

static uint64_t lease_at_lead_ms(uint64_t full_ms, uint64_t lead_ms) {
    const uint64_t short_ms = full_ms / 10;
    const uint64_t lease_ms = lead_ms + short_ms < full_ms ? full_ms - lead_ms : short_ms;
    const uint64_t room_ms =
        lead_ms + LEASE_MS_MIN < CLOCK_SKEW_LIMIT_MS ? CLOCK_SKEW_LIMIT_MS - lead_ms : LEASE_MS_MIN;
    return lease_ms < room_ms ? lease_ms : room_ms;
}

bool clock_wants_bound(const struct hybrid_clock *clock, struct wall_time now, uint64_t lease_ms,
                       struct hybrid_time *ret_bound) {
    struct hybrid_time present = hybrid_time_max(clock->last, hybrid_time_of_wall(now));
    uint64_t lease = lease_at_lead_ms(lease_ms, hybrid_time_wall(present).ms - now.ms) << 16;
    if (clock->bound.value >= present.value && clock->bound.value - present.value >= lease / 2) {
        return false;
    }
    ret_bound->value = present.value + lease;
    return true;
}

void clock_extend(struct hybrid_clock *clock, struct hybrid_time bound) {
    clock->bound = hybrid_time_max(clock->bound, bound);
}
