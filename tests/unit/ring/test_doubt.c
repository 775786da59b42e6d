/* The stored formats of a doubt. */
#include "ring/doubt.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void expect_partitions_0_and_2_damaged(struct view record) {
    struct doubt doubt = {0};
    doubt_merge(&doubt, record);
    assert_true(!doubt.is_total && doubt.has_unsynced && doubt.unverified.count == 0);
    assert_true(doubt.damaged.count == 2 && doubt.damaged.bits[0] == 5);
}

static void format_2_is_read_and_format_3_is_written(void **state) {
    (void)state;
    const struct doubt doubt = {.has_unsynced = true, .damaged = {.count = 2, .bits = {5}}};
    struct buffer record = {0};
    doubt_encode(&record, &doubt);
    assert_true(view_equal(buffer_view(&record), VIEW("\1\3\1\1\5")));
    expect_partitions_0_and_2_damaged(buffer_view(&record));
    expect_partitions_0_and_2_damaged(VIEW("\1\2\1\5"));
    buffer_release(&record);
}

static void an_unknown_format_puts_everything_in_doubt(void **state) {
    (void)state;
    struct doubt doubt = {0};
    doubt_merge(&doubt, VIEW("\1\4\0\5"));
    assert_true(doubt.is_total);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(format_2_is_read_and_format_3_is_written),
        cmocka_unit_test(an_unknown_format_puts_everything_in_doubt),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
