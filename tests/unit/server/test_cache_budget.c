#include "server/storage/cache_budget.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void the_cache_fills_the_node_to_three_quarters_of_its_limit(void **state) {
    (void)state;
    assert_int_equal(cache_budget_room((struct memory_state){.limit = 3200, .resident = 300}), 2000);
    assert_int_equal(cache_budget_room((struct memory_state){.limit = 3200, .resident = 2350}), 0);
    assert_int_equal(cache_budget_room((struct memory_state){.limit = 3200, .resident = 2500}), -100);
}

static void the_cache_leaves_an_eighth_of_the_machine_available(void **state) {
    (void)state;
    struct memory_state memory = {.limit = 3200, .resident = 300, .machine_total = 4000, .machine_available = 700};
    assert_int_equal(cache_budget_room(memory), 200);
    memory.machine_available = 400;
    assert_int_equal(cache_budget_room(memory), -100);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_cache_fills_the_node_to_three_quarters_of_its_limit),
        cmocka_unit_test(the_cache_leaves_an_eighth_of_the_machine_available),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
