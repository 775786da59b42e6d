#include "links/clocks.h"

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

void clocks_hear(struct shard *shard, struct peer *peer, const struct message_ping *clocks) {
    const int64_t delay_ms =
        peer->round_trip_ns != 0 ? (int64_t)(peer->round_trip_ns / NS_PER_MS) : UNMEASURED_DELAY_MS;
    const int64_t earliest_ms =
        (int64_t)clocks->wall.ms + (peer->time_offset_ns - (int64_t)clocks->now.ns) / (int64_t)NS_PER_MS;
    peer->has_wall_offset = true;
    peer->wall_offset_ms = (int64_t)clocks->wall.ms - (int64_t)shard->machine_wall.ms;
    if (!is_within(earliest_ms - peer->clock.earliest_ms, NOISE_MS) ||
        !is_within(earliest_ms + delay_ms - peer->clock.latest_ms, NOISE_MS) ||
        !is_within(clocks->correction_ms - peer->clock.correction_ms, NOISE_MS) ||
        clocks->knows_median != peer->clock.knows_median) {
        peer->clock =
            (struct peer_clock){earliest_ms, earliest_ms + delay_ms, clocks->knows_median, clocks->correction_ms};
        clocks_compare(shard);
    }
}

static int compare_offsets(const void *a, const void *b) {
    const int64_t first = *(const int64_t *)a;
    const int64_t second = *(const int64_t *)b;
    return (first > second) - (first < second);
}

static bool has_vote(const struct shard *shard, const struct peer *peer) {
    return peer->has_wall_offset && ring_is_awaited(shard->ring, peer->member);
}

static struct median_clock median_of_peer(const struct peer_clock *clock) {
    const int64_t earliest_ms = clock->earliest_ms + clock->correction_ms;
    return (struct median_clock){
        .source = clock->knows_median ? MEDIAN_OF_PEER : MEDIAN_UNKNOWN,
        .slow_below_ms = earliest_ms - CLOCK_TOLERANCE_MS,
        .fast_above_ms = clock->latest_ms + clock->correction_ms + CLOCK_TOLERANCE_MS,
        .if_slow_ms = earliest_ms,
        .if_fast_ms = earliest_ms,
    };
}

void clocks_compare(struct shard *shard) {
    if (shard->options.trusts_own_clock) {
        return;
    }
    const size_t members = ring_member_count(shard->ring);
    int64_t *earliest = ARENA_ARRAY(&shard->scratch, int64_t, members);
    int64_t *latest = ARENA_ARRAY(&shard->scratch, int64_t, members);
    struct peer_clock any = {0};
    size_t count = 0;
    for (const struct peer *peer = shard->peers; peer < shard->peers + members; peer++) {
        if (has_vote(shard, peer)) {
            any = peer->clock;
            earliest[count] = peer->clock.earliest_ms;
            latest[count++] = peer->clock.latest_ms;
        }
    }
    if (count < 2) {
        shard->median_clock = median_of_peer(&any);
        return;
    }
    const size_t majority = (count + 1) / 2 + 1; /* of the peers' clocks and this machine's */
    earliest = sort_stable(earliest, count, sizeof(*earliest), compare_offsets, &shard->scratch);
    latest = sort_stable(latest, count, sizeof(*latest), compare_offsets, &shard->scratch);
    shard->median_clock = (struct median_clock){
        .source = MEDIAN_COMPUTED,
        .slow_below_ms = earliest[count - majority] - CLOCK_TOLERANCE_MS,
        .fast_above_ms = latest[majority - 1] + CLOCK_TOLERANCE_MS,
        .if_slow_ms = earliest[count - majority],
        .if_fast_ms = earliest[majority - 1],
    };
}

static int64_t monotonic_ms(const struct shard *shard) {
    return (int64_t)(shard_now(shard).ns / NS_PER_MS);
}

void clocks_tick(struct shard *shard) {
    const int64_t own_ms = (int64_t)shard_wall(shard).ms - monotonic_ms(shard);
    for (struct peer *peer = shard->peers; peer < shard->peers + ring_member_count(shard->ring); peer++) {
        const bool is_wrong = own_ms < peer->clock.earliest_ms - CLOCK_TOLERANCE_MS ||
                              own_ms > peer->clock.latest_ms + CLOCK_TOLERANCE_MS;
        if (is_wrong && peer->has_wall_offset && !peer_is_heard(shard, peer)) {
            peer->has_wall_offset = false;
            peer->clock = (struct peer_clock){0};
            clocks_compare(shard);
        }
    }
}

struct wall_time clocks_latest_plausible(const struct shard *shard) {
    int64_t latest_ms = 0;
    for (const struct peer *peer = shard->peers;
         shard->median_clock.source == MEDIAN_UNKNOWN && peer < shard->peers + ring_member_count(shard->ring); peer++) {
        const int64_t peer_ms = has_vote(shard, peer) ? monotonic_ms(shard) + peer->clock.earliest_ms : 0;
        latest_ms = peer_ms > latest_ms ? peer_ms : latest_ms;
    }
    return (struct wall_time){latest_ms != 0 ? (uint64_t)latest_ms + 2 * (uint64_t)CLOCK_SKEW_LIMIT_MS : UINT64_MAX};
}

int64_t clocks_fastest_offset_ms(const struct shard *shard) {
    int64_t fastest_ms = (int64_t)shard_wall(shard).ms - monotonic_ms(shard);
    for (const struct peer *peer = shard->peers; peer < shard->peers + ring_member_count(shard->ring); peer++) {
        const int64_t peer_ms = peer->clock.earliest_ms + peer->clock.correction_ms;
        fastest_ms = peer_ms > fastest_ms && peer_is_heard(shard, peer) ? peer_ms : fastest_ms;
    }
    return fastest_ms;
}

/* Until round trips have been measured, a clock that is a few seconds fast looks like a slow network. */
static bool may_be_fast(const struct shard *shard) {
    const struct median_clock *median = &shard->median_clock;
    return (int64_t)shard_wall(shard).ms - monotonic_ms(shard) > median->if_fast_ms + CLOCK_TOLERANCE_MS &&
           median->fast_above_ms - median->if_fast_ms >= UNMEASURED_DELAY_MS;
}

bool clocks_await_peers(const struct shard *shard) {
    const bool is_linking =
        lanes_are_coming_up(shard) || shard_now(shard).ns < instant_after_ms(shard->started, RELINK_MS).ns;
    if (shard->median_clock.source != MEDIAN_UNKNOWN) {
        return is_linking && may_be_fast(shard);
    }
    if (!is_linking || lanes_reach_all(shard)) {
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
