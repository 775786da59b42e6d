/* When a machine counts as slower than its peers. */
#include "links/speed_verdict.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

/* The first report is the node's own. */
static enum slowness judge(enum slowness present, uint32_t busy_percent, const struct speed_report *reports,
                           size_t bytes) {
    const struct speed_comparison comparison = {.own = reports[0],
                                                .busy_percent = busy_percent,
                                                .fsync_ms_min = 50,
                                                .peers = reports + 1,
                                                .peer_count = bytes / sizeof(*reports) - 1};
    return speed_judge(&comparison, present);
}

#define JUDGE(present, busy_percent, ...)                                                                              \
    judge(present, busy_percent, (struct speed_report[]){__VA_ARGS__}, sizeof((struct speed_report[]){__VA_ARGS__}))
#define BECOMES(...) JUDGE(SLOWNESS_NONE, 100, __VA_ARGS__)

static const struct speed_report idle = {0};

/* A process that gets that share of a usual processor, and whose work takes `stretch` times its CPU time. */
static struct speed_report cpu(uint32_t percent, uint32_t stretch) {
    return (struct speed_report){.unit_cpu_ns = 1000, .unit_ns = 1000 * stretch, .units_per_s = 10000 * percent};
}

static struct speed_report disk(uint32_t best_ms, uint32_t worst_ms) {
    return (struct speed_report){.fsync_ms = best_ms, .disk_wait_ms = worst_ms};
}

static void a_starved_or_weak_processor_is_slow(void **state) {
    (void)state;
    const struct speed_report weak = {.unit_cpu_ns = 10000, .unit_ns = 10000, .units_per_s = 100000};
    assert_int_equal(BECOMES(cpu(10, 10), cpu(40, 1), cpu(40, 2)), SLOWNESS_CPU);
    assert_int_equal(BECOMES(weak, cpu(5, 1), cpu(5, 1), idle, idle), SLOWNESS_CPU);
    assert_int_equal(JUDGE(SLOWNESS_NONE, 30, weak, cpu(5, 1), cpu(5, 1)), SLOWNESS_NONE);
}

static void overload_makes_no_processor_slow(void **state) {
    (void)state;
    struct speed_report hot = cpu(100, 1);
    hot.backlog_ms = 5000;
    assert_int_equal(BECOMES(hot, cpu(10, 1), cpu(10, 1)), SLOWNESS_NONE);
    assert_int_equal(BECOMES(cpu(10, 10), cpu(20, 5), cpu(20, 5)), SLOWNESS_NONE);
}

static void a_hot_key_under_equal_cpu_limits_makes_no_processor_slow(void **state) {
    (void)state;
    assert_int_equal(BECOMES(cpu(20, 5), cpu(20, 1), cpu(19, 1)), SLOWNESS_NONE);
}

static void a_verdict_needs_two_peers_and_a_majority(void **state) {
    (void)state;
    assert_int_equal(BECOMES(cpu(10, 10), cpu(40, 1), idle), SLOWNESS_NONE);
    assert_int_equal(BECOMES(cpu(10, 10), cpu(40, 1), cpu(40, 1), cpu(10, 9), cpu(10, 9)), SLOWNESS_NONE);
    assert_int_equal(BECOMES(disk(100, 100), idle), SLOWNESS_NONE);
}

static void a_disk_is_slow_only_if_the_others_are_not(void **state) {
    (void)state;
    assert_int_equal(BECOMES(disk(100, 100), idle, disk(10, 30)), SLOWNESS_DISK);
    assert_int_equal(BECOMES(disk(100, 100), disk(100, 100), idle, idle), SLOWNESS_DISK);
    assert_int_equal(BECOMES(disk(40, 900), idle, idle), SLOWNESS_NONE);
    assert_int_equal(BECOMES(disk(100, 100), idle, disk(1, 40)), SLOWNESS_NONE);
    assert_int_equal(BECOMES(disk(100, 100), idle, disk(50, 60), idle, disk(50, 90), idle), SLOWNESS_NONE);
}

static void a_verdict_is_easier_to_keep_than_to_reach(void **state) {
    (void)state;
    assert_int_equal(JUDGE(SLOWNESS_CPU, 10, cpu(5, 2), cpu(5, 1), cpu(5, 1)), SLOWNESS_CPU);
    assert_int_equal(JUDGE(SLOWNESS_CPU, 100, cpu(100, 1), cpu(5, 1), cpu(5, 1)), SLOWNESS_NONE);
    assert_int_equal(JUDGE(SLOWNESS_DISK, 0, disk(40, 40), idle, idle), SLOWNESS_DISK);
    assert_int_equal(JUDGE(SLOWNESS_DISK, 0, disk(30, 40), idle, idle), SLOWNESS_NONE);
}

static uint32_t seconds_until(struct lasting_slowness *lasting, enum slowness verdict, struct instant *now) {
    uint32_t ms = 0;
    for (; lasting->verdict != verdict && ms < 1000000; ms += SPEED_WINDOW_MS) {
        *now = instant_after_ms(*now, SPEED_WINDOW_MS);
        lasting_slowness_observe(lasting, verdict, *now);
    }
    return ms / 1000;
}

static void hiccups_do_not_add_up(void **state) {
    (void)state;
    struct lasting_slowness lasting = {0};
    for (uint64_t i = 0; i < 100; i++) {
        lasting_slowness_observe(&lasting, i % 4 == 0 ? SLOWNESS_NONE : SLOWNESS_CPU, (struct instant){i * NS_PER_S});
        assert_int_equal(lasting.verdict, SLOWNESS_NONE);
    }
}

static void each_relapse_lasts_longer(void **state) {
    (void)state;
    static const uint32_t holds_s[] = {10, 40, 160, 300, 300};
    struct lasting_slowness lasting = {0};
    struct instant now = {0};
    for (size_t i = 0; i < sizeof(holds_s) / sizeof(*holds_s); i++) {
        assert_int_equal(seconds_until(&lasting, SLOWNESS_CPU, &now), 2);
        assert_int_equal(seconds_until(&lasting, SLOWNESS_NONE, &now), holds_s[i]);
    }
    now = instant_after_ms(now, 60000);
    assert_int_equal(seconds_until(&lasting, SLOWNESS_DISK, &now), 4);
    assert_int_equal(seconds_until(&lasting, SLOWNESS_NONE, &now), 10);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_starved_or_weak_processor_is_slow),
        cmocka_unit_test(overload_makes_no_processor_slow),
        cmocka_unit_test(a_hot_key_under_equal_cpu_limits_makes_no_processor_slow),
        cmocka_unit_test(a_verdict_needs_two_peers_and_a_majority),
        cmocka_unit_test(a_disk_is_slow_only_if_the_others_are_not),
        cmocka_unit_test(a_verdict_is_easier_to_keep_than_to_reach),
        cmocka_unit_test(hiccups_do_not_add_up),
        cmocka_unit_test(each_relapse_lasts_longer),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
