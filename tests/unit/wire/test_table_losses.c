/* The times at which partitions lost their majority: none is forgotten, and all nodes end up with the same ones. */
#include "wire/repair/table_losses.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void older_losses_are_widened_in_any_order(void **state) {
    (void)state;
    enum { PRIME = 41, WIDENED_MS = PRIME - TABLE_LOSSES_MAX };
    for (uint32_t stride = 1; stride < PRIME; stride++) {
        struct table_losses halves[2] = {0};
        for (uint32_t i = 0; i < PRIME; i++) {
            const struct partition partition = {(uint16_t)(i * stride % PRIME)};
            (void)table_losses_add(&halves[i % 2], partition, partition.value + 1U);
        }
        (void)table_losses_merge(&halves[0], &halves[1]);
        assert_false(table_losses_merge(&halves[0], &halves[1]));
        for (struct partition partition = {0}; partition.value < PRIME; partition.value++) {
            assert_int_equal(table_losses_in(&halves[0], partition),
                             partition.value < WIDENED_MS ? WIDENED_MS : partition.value + 1);
        }
    }
}

static void missing_or_malformed_bytes_affect_all_partitions(void **state) {
    (void)state;
    const struct table_losses losses = table_losses_decode(VIEW("\2\7\0\3"), 9);
    assert_int_equal(table_losses_in(&losses, (struct partition){7}), 5);
    assert_int_equal(table_losses_in(&losses, (struct partition){8}), 2);
    assert_int_equal(table_losses_decode(VIEW(""), 9).everywhere_ms, 9);
    assert_int_equal(table_losses_decode(VIEW("\2\7\0"), 9).everywhere_ms, 9);
    assert_int_equal(table_losses_decode(VIEW("\2\7\0\3"), 4).everywhere_ms, 4);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(older_losses_are_widened_in_any_order),
        cmocka_unit_test(missing_or_malformed_bytes_affect_all_partitions),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
