/* When a node claims to lead all its partitions. */
#include "members/leaders/leader_claim.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { HOUR_WINDOWS = 3600 * 1000 / CLAIM_WINDOW_MS };

/* Three nodes, and clients that know nothing of slots. */
static struct claim_window load(uint64_t own, uint64_t others) {
    return (struct claim_window){.own = own, .avoidable = own * 2 / 3, .others = others, .is_fit = true};
}

static struct claim_window saturated(uint64_t own) {
    struct claim_window window = load(own, 0);
    window.is_saturated = true;
    return window;
}

/* The window depends on whether the node claims. Returns the number of changes. */
static uint32_t run(struct leader_claim *claim, uint32_t count, struct claim_window without, struct claim_window with) {
    uint32_t changes = 0;
    for (uint32_t i = 0; i < count; i++) {
        changes += leader_claim_observe(claim, claim->is_active ? &with : &without) != CLAIM_UNCHANGED ? 1 : 0;
    }
    return changes;
}

static uint32_t repeat(struct leader_claim *claim, uint32_t count, struct claim_window window) {
    return run(claim, count, window, window);
}

static void a_claim_needs_two_thirds_and_lasts_to_a_half(void **) {
    struct leader_claim claim = {0};
    assert_int_equal(repeat(&claim, 100, load(6500, 3500)), 0);
    assert_int_equal(repeat(&claim, 3, load(7000, 3000)), 0);
    assert_int_equal(repeat(&claim, 1, load(7000, 3000)), 1);
    assert_int_equal(repeat(&claim, 100, load(5100, 4900)), 0);
    assert_int_equal(repeat(&claim, 3, load(4900, 5100)), 0);
    assert_int_equal(repeat(&claim, 1, load(4900, 5100)), 1);
}

static void clients_that_alternate_change_nothing(void **) {
    struct leader_claim claim = {0};
    for (uint32_t round = 0; round < 2; round++) {
        for (uint32_t i = 0; i < 100; i++) {
            assert_int_equal(repeat(&claim, 3, load(0, 9000)) + repeat(&claim, 3, load(9000, 0)), 0);
        }
        (void)repeat(&claim, 1, load(9000, 0));
        assert_true(claim.is_active);
    }
}

static void bursts_add_up_and_a_quiet_minute_ends_a_claim(void **) {
    struct leader_claim claim = {0};
    assert_int_equal(repeat(&claim, 1000, load(CLAIM_REQUESTS_MIN - 1, 0)), 0);
    for (uint32_t i = 0; i < 3; i++) {
        (void)repeat(&claim, 10, load(0, 0));
        (void)repeat(&claim, 2, load(9000, 0));
    }
    assert_true(claim.is_active);
    assert_int_equal(repeat(&claim, 119, load(0, 10)), 0);
    assert_int_equal(repeat(&claim, 1, load(0, 10)), 1);
}

static void cluster_clients_cause_no_claim(void **) {
    struct leader_claim claim = {0};
    const struct claim_window hot_slot = {.own = 9000, .avoidable = 500, .others = 1000, .is_fit = true};
    assert_int_equal(repeat(&claim, 100, hot_slot), 0);
}

static void an_unfit_node_ends_its_claim_at_once(void **) {
    struct leader_claim claim = {0};
    struct claim_window unfit = load(9000, 0);
    unfit.is_fit = false;
    assert_int_equal(repeat(&claim, 4, load(9000, 0)), 1);
    assert_int_equal(leader_claim_observe(&claim, &unfit), CLAIM_UNFIT);
    assert_int_equal(repeat(&claim, 100, unfit), 0);
}

static void saturation_spreads_the_leaders_while_that_helps(void **) {
    struct leader_claim claim = {0};
    assert_int_equal(run(&claim, 1200, load(20000, 0), saturated(9000)), 2);
    assert_false(claim.is_active);
    assert_in_range(run(&claim, HOUR_WINDOWS, load(20000, 0), saturated(9000)), 0, 12);
    assert_int_equal(repeat(&claim, 4, load(5000, 0)), 1);
}

static void saturation_is_borne_if_spreading_is_slower(void **) {
    struct leader_claim claim = {0};
    assert_int_equal(run(&claim, HOUR_WINDOWS, load(6000, 0), saturated(9000)), 3);
    assert_true(claim.is_active);
    /* The requests have become expensive. */
    assert_int_equal(run(&claim, 1000, load(2000, 0), saturated(1000)), 1);
}

static void a_pause_ends_what_a_bulk_load_has_shown(void **) {
    struct leader_claim claim = {0};
    assert_int_equal(run(&claim, 30, load(12000, 0), saturated(9000)), 2);
    assert_int_equal(repeat(&claim, 1, load(0, 0)) + repeat(&claim, 100, load(12000, 0)), 0);
    assert_int_equal(repeat(&claim, 4, load(0, 0)), 0);
    assert_int_equal(repeat(&claim, 4, load(20000, 0)), 1);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_claim_needs_two_thirds_and_lasts_to_a_half),
        cmocka_unit_test(clients_that_alternate_change_nothing),
        cmocka_unit_test(bursts_add_up_and_a_quiet_minute_ends_a_claim),
        cmocka_unit_test(cluster_clients_cause_no_claim),
        cmocka_unit_test(an_unfit_node_ends_its_claim_at_once),
        cmocka_unit_test(saturation_spreads_the_leaders_while_that_helps),
        cmocka_unit_test(saturation_is_borne_if_spreading_is_slower),
        cmocka_unit_test(a_pause_ends_what_a_bulk_load_has_shown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
