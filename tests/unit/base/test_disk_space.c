/* The levels of a disk that fills and empties. */
#include "base/load/disk_space.h"

#include "base/rng.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define GIB (UINT64_C(1) << 30)

static enum space_level level_with(struct disk_space *space, uint64_t free_bytes) {
    space->free_bytes = free_bytes;
    space->level = disk_space_level(space);
    return space->level;
}

static void test_each_level_begins_where_it_was_announced_and_does_not_flap(void **state) {
    (void)state;
    struct rng rng;
    rng_init(&rng, 1);
    for (int i = 0; i < 1000; i++) {
        const uint64_t total = rng_between(&rng, 1000, 2000) << rng_between(&rng, 10, 34);
        struct disk_space space = {
            .total_bytes = total, .data_bytes = rng_below(&rng, total / 2), .engine_bytes = rng_below(&rng, total / 8)};
        assert_int_equal(level_with(&space, total / 2), SPACE_AMPLE);
        for (enum space_level next = SPACE_LOW; next <= SPACE_EXHAUSTED; next++) {
            const uint64_t edge = space.free_bytes - disk_space_until(&space, next);
            assert_int_equal(level_with(&space, edge), next - 1);
            assert_int_equal(level_with(&space, edge - 1), next);
            assert_int_equal(level_with(&space, edge + 1), next);
            assert_int_equal(disk_space_until(&space, next), 0);
        }
        assert_true(space.free_bytes > space.engine_bytes);
        assert_true(disk_space_takes_handoffs(&space));
        assert_int_equal(level_with(&space, 0), SPACE_EXHAUSTED);
        assert_false(disk_space_takes_handoffs(&space));
        assert_int_equal(level_with(&space, total / 2), SPACE_AMPLE);
    }
}

static void test_a_small_store_can_use_the_last_gigabyte_of_a_large_disk(void **state) {
    (void)state;
    struct disk_space space = {.total_bytes = 4000 * GIB, .data_bytes = GIB};
    assert_int_equal(level_with(&space, GIB), SPACE_AMPLE);
}

static void test_a_node_without_a_disk_has_no_limit(void **state) {
    (void)state;
    struct disk_space space = {0};
    assert_int_equal(disk_space_level(&space), SPACE_AMPLE);
    assert_int_equal(disk_space_until(&space, SPACE_LOW), UINT64_MAX);
    assert_true(disk_space_takes_handoffs(&space));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_level_begins_where_it_was_announced_and_does_not_flap),
        cmocka_unit_test(test_a_small_store_can_use_the_last_gigabyte_of_a_large_disk),
        cmocka_unit_test(test_a_node_without_a_disk_has_no_limit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
