#include "links/clocks.h"

#include "base/mutant.h"
#include "base/sort.h"
#include "links/lane.h"
#include "shared/shard_state.h"

enum {
    UNMEASURED_DELAY_MS = ABANDON_MS, /* of a message from a peer that has not answered a ping yet */
    NOISE_MS = 20,
};

static bool is_within(int64_t difference_ms, int64_t limit_ms) {
    return difference_ms <= limit_ms && difference_ms >= -limit_ms;
}

void clocks_hear(struct shard *shard, struct peer *peer, struct wall_time wall, struct instant now) {
    const int64_t delay_ms =
        peer->round_trip_ns != 0 ? (int64_t)(peer->round_trip_ns / NS_PER_MS) : UNMEASURED_DELAY_MS;
    const int64_t earliest_ms = (int64_t)wall.ms + (peer->time_offset_ns - (int64_t)now.ns) / (int64_t)NS_PER_MS;
    peer->has_wall_offset = true;
    peer->wall_offset_ms = (int64_t)wall.ms - (int64_t)shard->machine_wall.ms;
    if (!is_within(earliest_ms - peer->clock.earliest_ms, NOISE_MS) ||
        !is_within(earliest_ms + delay_ms - peer->clock.latest_ms, NOISE_MS)) {
        peer->clock = (struct peer_clock){earliest_ms, earliest_ms + delay_ms};
        clocks_compare(shard);
    }
}

static int compare_offsets(const void *a, const void *b) {
    const int64_t first = *(const int64_t *)a;
    const int64_t second = *(const int64_t *)b;
    return (first > second) - (first < second);
}

void clocks_compare(struct shard *shard) {
    const size_t members = ring_member_count(shard->ring);
    int64_t *earliest = ARENA_ARRAY(&shard->scratch, int64_t, members);
    int64_t *latest = ARENA_ARRAY(&shard->scratch, int64_t, members);
    size_t count = 0;
    for (const struct peer *peer = shard->peers; peer < shard->peers + members; peer++) {
        if (peer->has_wall_offset && ring_is_awaited(shard->ring, peer->member)) {
            earliest[count] = peer->clock.earliest_ms;
            latest[count++] = peer->clock.latest_ms;
        }
    }
    const size_t majority = (count + 1) / 2 + 1; /* of the peers' clocks and this machine's */
    if (count < majority || shard->options.trusts_own_clock || MUTANT(CLOCK_UNCORRECTED)) {
        shard->median_clock = (struct median_clock){0};
        return;
    }
    earliest = sort_stable(earliest, count, sizeof(*earliest), compare_offsets, &shard->scratch);
    latest = sort_stable(latest, count, sizeof(*latest), compare_offsets, &shard->scratch);
    shard->median_clock = (struct median_clock){
        .is_known = true,
        .slow_below_ms = earliest[count - majority] - CLOCK_TOLERANCE_MS,
        .fast_above_ms = latest[majority - 1] + CLOCK_TOLERANCE_MS,
        .if_slow_ms = earliest[count - majority],
        .if_fast_ms = earliest[majority - 1],
    };
}

bool clocks_await_peers(const struct shard *shard) {
    const bool is_linking =
        lanes_are_coming_up(shard) || shard_now(shard).ns < instant_after_ms(shard->started, RELINK_MS).ns;
    if (shard->median_clock.is_known || !is_linking || lanes_reach_all(shard)) {
        return false;
    }
    for (const struct peer *peer = shard->peers; peer < shard->peers + ring_member_count(shard->ring); peer++) {
        if (peer->has_wall_offset && is_within(peer->wall_offset_ms, CLOCK_TOLERANCE_MS)) {
            return false;
        }
    }
    return true;
}

bool clocks_differ(const struct shard *shard) {
    for (const struct peer *peer = shard->peers; peer < shard->peers + ring_member_count(shard->ring); peer++) {
        if (!is_within(peer->wall_offset_ms, CLOCK_SKEW_LIMIT_MS) && peer_is_alive(shard, peer->member)) {
            return true;
        }
    }
    return false;
}

bool clocks_pass(struct shard *shard, struct hybrid_time time) {
    if (clock_is_far_behind(&shard->clock, shard_wall(shard), time) &&
        (clocks_differ(shard) || !hybrid_time_is_possible(time))) {
        return false;
    }
    clock_advance(&shard->clock, time);
    return true;
}
