/* Small histories of one item of a global table, which the checker must accept or reject. */
#include "sim/features/global/global_history.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { ITEM = 7, EAST = 0, WEST = REGION_CLIENTS, WEST_REGION = 1, STEP_MS = 10, FAILOVER_MS = 400 };

static struct world world;
static struct global_history history;

static int set_up(void **state) {
    (void)state;
    history = (struct global_history){.world = &world};
    return 0;
}

static int tear_down(void **state) {
    (void)state;
    global_history_release(&history);
    return 0;
}

static uint32_t write_item(uint32_t client, bool is_delete, enum api_outcome outcome) {
    const struct item_access access = global_history_begin_write(&history, client, ITEM, is_delete, 0);
    assert_null(global_history_end_write(&history, &access, outcome));
    world.now = instant_after_ms(world.now, STEP_MS);
    return access.write;
}

static uint32_t put(uint32_t client) {
    return write_item(client, false, CALL_ACCEPTED);
}

static bool may_read(uint32_t client, uint32_t value) {
    const struct item_access access = global_history_begin_read(&history, client, ITEM);
    return global_history_observe(&history, &access, value) == NULL;
}

static bool may_end_with(uint32_t value) {
    return global_history_check_final(&history, ITEM, value, true) == NULL;
}

static void only_true_clocks_order_unrelated_writes(void **state) {
    (void)state;
    const uint32_t first = put(EAST);
    const uint32_t second = put(WEST);
    assert_true(may_end_with(first) && may_end_with(second));
    assert_false(may_end_with(0));
    history.has_true_clocks = true;
    assert_true(may_end_with(put(EAST)));
    assert_false(may_end_with(second));
}

static void a_write_beats_what_its_region_has_seen(void **state) {
    (void)state;
    const uint32_t first = put(EAST);
    assert_true(may_read(WEST + 1, first));
    assert_true(may_end_with(put(WEST)));
    assert_false(may_end_with(first));
    assert_false(may_read(WEST + 1, first));
}

static void a_switch_keeps_only_the_regions_own_writes(void **state) {
    (void)state;
    const uint32_t old = put(WEST);
    const uint32_t own = put(WEST);
    assert_true(may_read(WEST, put(EAST)));
    global_history_set_switching(&history, WEST_REGION, true);
    assert_true(may_read(WEST, own));
    assert_false(may_read(WEST, old));
    assert_false(may_read(WEST, 0));
}

static void a_deleted_value_does_not_return(void **state) {
    (void)state;
    const uint32_t value = put(EAST);
    (void)write_item(EAST, true, CALL_IN_DOUBT);
    assert_true(may_read(WEST, value));
    assert_true(may_read(WEST, 0));
    assert_false(may_read(WEST, value));
    assert_false(may_end_with(value));
    assert_true(may_end_with(0));
}

static void earlier_and_refused_deletes_explain_nothing(void **state) {
    (void)state;
    (void)write_item(EAST, true, CALL_ACCEPTED);
    (void)put(EAST);
    (void)write_item(WEST, true, CALL_REFUSED);
    assert_false(may_end_with(0));
    assert_false(may_read(EAST, 0));
    assert_false(may_read(WEST, write_item(EAST, false, CALL_REFUSED)));
}

static void a_loss_excuses_only_unshipped_writes(void **state) {
    (void)state;
    const uint32_t values[GLOBAL_ITEMS] = {[ITEM] = put(WEST)};
    global_history_settle(&history, values);
    history.damaged = 1U << WEST_REGION;
    history.awaits_loss = true;
    const uint32_t shipped = put(WEST);
    assert_true(may_end_with(values[ITEM]));
    assert_non_null(global_history_check_final(&history, ITEM, values[ITEM], false));
    assert_false(may_end_with(0));
    assert_true(may_read(EAST, shipped));
    assert_false(may_end_with(values[ITEM]));
}

static uint32_t slow_put(uint32_t client) {
    const struct item_access access = global_history_begin_write(&history, client, ITEM, false, 0);
    world.now = instant_after_ms(world.now, FAILOVER_MS);
    assert_null(global_history_end_write(&history, &access, CALL_ACCEPTED));
    world.now = instant_after_ms(world.now, STEP_MS);
    return access.write;
}

static void only_a_slow_write_before_a_loss_may_come_late(void **state) {
    (void)state;
    history.has_true_clocks = true;
    const uint32_t early = slow_put(WEST);
    history.damaged = 1U << WEST_REGION;
    history.awaits_loss = true;
    const uint32_t quick = put(WEST);
    const uint32_t slow = slow_put(WEST);
    const uint32_t intact = slow_put(EAST);
    const uint32_t last = put(EAST);
    assert_non_null(global_history_order(&history, last, slow));
    history.awaits_loss = false;
    assert_non_null(global_history_order(&history, last, early));
    assert_non_null(global_history_order(&history, last, quick));
    assert_non_null(global_history_order(&history, last, intact));
    assert_false(may_end_with(quick));
    assert_true(may_end_with(slow));
    assert_null(global_history_order(&history, last, slow));
    assert_int_equal(history.late_copies, 1);
    assert_non_null(global_history_order(&history, slow, last));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(only_true_clocks_order_unrelated_writes, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_write_beats_what_its_region_has_seen, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_switch_keeps_only_the_regions_own_writes, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_deleted_value_does_not_return, set_up, tear_down),
        cmocka_unit_test_setup_teardown(earlier_and_refused_deletes_explain_nothing, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_loss_excuses_only_unshipped_writes, set_up, tear_down),
        cmocka_unit_test_setup_teardown(only_a_slow_write_before_a_loss_may_come_late, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
