/* How shards divide a limit. Reports arrive one tick late, which is the worst case in a healthy cluster. */
#include "base/load/rate_limiter.h"

#include "base/numbers.h"
#include "base/rng.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { NODES = 3, SHARDS = 4, ALL = NODES * SHARDS, TICK_MS = 100, GREEDY = 1000000 };

struct peer {
    struct rate_limiter limiter;
    struct buffer reports[ALL]; /* by receiver */
    bool has_report[ALL];
    uint32_t node;
    bool is_dead;
    uint64_t wants[RATE_CLASSES]; /* in each tick */
    uint64_t got[RATE_CLASSES];   /* in the last run() */
};

static struct cluster {
    struct peer peers[ALL];
    struct instant now;
    uint64_t per_s;
    uint64_t messages;
} cluster;

static void post(struct peer *from, uint32_t to, struct view report) {
    buffer_set(&from->reports[to], report);
    from->has_report[to] = true;
    cluster.messages++;
}

static void to_shard(void *self, uint32_t shard, struct view report) {
    struct peer *from = self;
    post(from, from->node * SHARDS + shard, report);
}

static void to_nodes(void *self, struct view report) {
    struct peer *from = self;
    for (uint32_t other = 1; other < NODES; other++) {
        post(from, (from->node + other) % NODES * SHARDS, report);
    }
}

static void deliver(struct peer *from) {
    for (uint32_t to = 0; to < ALL; to++) {
        const struct demand_sender sender = to / SHARDS == from->node
                                                ? (struct demand_sender){DEMAND_OF_SHARD, from->limiter.shard_index}
                                                : (struct demand_sender){DEMAND_OF_NODE, from->node};
        if (from->has_report[to] && !from->is_dead) {
            rate_limiter_receive(&cluster.peers[to].limiter, sender, buffer_view(&from->reports[to]), cluster.now);
        }
        from->has_report[to] = false;
    }
}

static uint64_t take(struct peer *peer, enum rate_class clients, uint64_t wanted) {
    const struct rate_limit limit = {7, cluster.per_s, clients};
    const uint64_t tokens = min_u64(wanted, rate_limiter_available(&peer->limiter, limit));
    rate_limiter_take(&peer->limiter, limit, (double)tokens);
    return tokens;
}

/* Returns the tokens that all shards have got. */
static uint64_t run(uint32_t ticks) {
    uint64_t total = 0;
    for (uint32_t tick = 0; tick < ticks; tick++) {
        cluster.now = instant_after_ms(cluster.now, TICK_MS);
        for (struct peer *peer = cluster.peers; peer < cluster.peers + ALL; peer++) {
            for (enum rate_class i = 0; i < RATE_CLASSES; i++) {
                const uint64_t got = peer->wants[i] > 0 && !peer->is_dead ? take(peer, i, peer->wants[i]) : 0;
                peer->got[i] = (tick > 0 ? peer->got[i] : 0) + got;
                total += got;
            }
            rate_limiter_tick(&peer->limiter, cluster.now, &(struct demand_outlet){peer, to_shard, to_nodes});
        }
        for (size_t i = 0; i < ALL; i++) {
            deliver(&cluster.peers[i]);
        }
    }
    return total;
}

static int set_up(void **state) {
    cluster = (struct cluster){.per_s = 1000};
    for (uint32_t i = 0; i < ALL; i++) {
        cluster.peers[i].node = i / SHARDS;
        rate_limiter_init(&cluster.peers[i].limiter, i % SHARDS, SHARDS, cluster.now);
    }
    *state = cluster.peers;
    return 0;
}

static int tear_down(void **state) {
    for (struct peer *peer = *state; peer < cluster.peers + ALL; peer++) {
        rate_limiter_release(&peer->limiter);
        for (size_t to = 0; to < ALL; to++) {
            buffer_release(&peer->reports[to]);
        }
    }
    return 0;
}

static void one_shard_gets_the_whole_limit(void **state) {
    struct peer *peers = *state;
    peers[5].wants[0] = GREEDY;
    assert_int_equal(run(1), 1000);
    assert_int_equal(run(100), 10000);
}

static void busy_shards_divide_what_quiet_ones_leave(void **state) {
    struct peer *peers = *state;
    peers[0].wants[0] = GREEDY;
    peers[5].wants[RATE_REFUSES] = 50;
    peers[5].wants[RATE_DELAYS] = GREEDY;
    peers[9].wants[0] = 10;
    (void)run(150);
    assert_in_range(run(100), 9900, 10100);
    assert_int_equal(peers[9].got[0], 1000);
    assert_in_range(peers[0].got[0], 2900, 3100);
    assert_in_range(peers[5].got[RATE_REFUSES], 2900, 3100);
}

static void simultaneous_bursts_are_repaid_without_a_stall(void **state) {
    struct peer *peers = *state;
    for (size_t i = 0; i < ALL; i++) {
        peers[i].wants[0] = GREEDY;
    }
    uint64_t total = run(10);
    for (int second = 1; second < 60; second++) {
        const uint64_t got = run(10);
        assert_in_range(got, 700, 1050);
        total += got;
    }
    assert_in_range(total, 60000, 64000);
}

static void a_dead_nodes_share_returns(void **state) {
    struct peer *peers = *state;
    peers[1].wants[0] = peers[SHARDS].wants[0] = GREEDY;
    (void)run(100);
    (void)run(10);
    assert_in_range(peers[1].got[0], 495, 505);
    peers[SHARDS].is_dead = true;
    (void)run(15);
    assert_in_range(run(10), 995, 1005);
}

/* There are more shards than tokens in a second. */
static void a_small_limit_follows_a_moving_client(void **state) {
    struct peer *peers = *state;
    struct rng rng;
    uint64_t total = 0;
    rng_init(&rng, 1);
    cluster.per_s = 5;
    for (int i = 0; i < 100; i++) {
        assert_int_equal(take(&peers[rng_next(&rng) % ALL], RATE_REFUSES, 1), 1);
        (void)run(3);
    }
    for (int i = 0; i < 1000; i++) {
        total += take(&peers[rng_next(&rng) % ALL], RATE_REFUSES, 3);
        (void)run(1);
    }
    assert_in_range(total, 475, 550);
}

static void a_large_request_is_repaid_at_the_current_rate(void **state) {
    struct peer *peer = *state;
    peer->wants[RATE_REFUSES] = GREEDY;
    rate_limiter_take(&peer->limiter, (struct rate_limit){7, 1000, RATE_REFUSES}, 10000);
    assert_int_equal(run(80), 0);
    cluster.per_s = 10000;
    assert_int_equal(run(1), 8000);
    cluster.per_s = 10;
    assert_int_equal(run(10), 10);
}

static void an_unused_limit_costs_nothing(void **state) {
    struct peer *peers = *state;
    (void)take(&peers[6], RATE_REFUSES, 500);
    (void)run(10);
    assert_true(cluster.messages > 0);
    cluster.messages = 0;
    (void)run(10);
    assert_int_equal(cluster.messages, 0);
    for (size_t i = 0; i < ALL; i++) {
        assert_int_equal(peers[i].limiter.buckets.size + peers[i].limiter.reports.size, 0);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(one_shard_gets_the_whole_limit, set_up, tear_down),
        cmocka_unit_test_setup_teardown(busy_shards_divide_what_quiet_ones_leave, set_up, tear_down),
        cmocka_unit_test_setup_teardown(simultaneous_bursts_are_repaid_without_a_stall, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_dead_nodes_share_returns, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_small_limit_follows_a_moving_client, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_large_request_is_repaid_at_the_current_rate, set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_unused_limit_costs_nothing, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
