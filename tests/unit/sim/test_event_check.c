#include "sim/checkers/event_check.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static const struct event_write set_with_ttl = {SEEN_SET, WRITE_APPLIED, 5000, 1000, 1001};

static void only_an_expiry_just_before_a_crash_may_be_lost(void **state) {
    const struct event_key key = {.demand = DEMAND_FAILOVER, .write_count = 1, .writes = {set_with_ttl}};
    struct event_check check = {.crash_ms = 5299};
    (void)state;
    assert_null(event_check_key(&check, &key, &key.tallies[0]));
    check.crash_ms = 5300;
    assert_non_null(event_check_key(&check, &key, &key.tallies[0]));
    check.crash_ms = 4999;
    assert_non_null(event_check_key(&check, &key, &key.tallies[0]));
    assert_int_equal(check.near_crash, 1);
}

static void only_a_later_write_during_faults_may_announce_a_removed_ttl(void **state) {
    struct event_key key = {.demand = DEMAND_CAUSE,
                            .write_count = 3,
                            .writes = {set_with_ttl,
                                       {SEEN_PERSIST, WRITE_APPLIED, 0, 2000, 2001},
                                       {SEEN_SET, WRITE_APPLIED, 0, 6000, 6001}}};
    const struct event_tally tally = {.counts[SEEN_EXPIRED] = 1, .first_expired_ms = 6001};
    struct event_check check = {0};
    (void)state;
    assert_null(event_check_key(&check, &key, &tally));
    key.demand = DEMAND_EXACT;
    assert_non_null(event_check_key(&check, &key, &tally));
    key.demand = DEMAND_CAUSE;
    key.write_count = 2;
    assert_non_null(event_check_key(&check, &key, &tally));
    assert_int_equal(check.missed_renewals, 1);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_an_expiry_just_before_a_crash_may_be_lost),
        cmocka_unit_test(only_a_later_write_during_faults_may_announce_a_removed_ttl),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
