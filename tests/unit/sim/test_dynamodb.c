/* Runs of --dynamodb for AddressSanitizer. MemorySanitizer skips this file, because YAJL is not instrumented. */
#include "lives.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

/* A node that stops or crashes releases its shards as the server does, so its calls in flight end in doubt. */
static void nodes_shut_down_with_calls_in_flight(void **state) {
    const struct run_options options = {.seed = 1,
                                        .node_count = 3,
                                        .shard_count = 1,
                                        .time_ns = TEN_SECONDS_NS / 2,
                                        .faults = FAULT_BIT(STOP) | FAULT_BIT(CRASH),
                                        .has_frequent_faults = true,
                                        .has_tables = true};
    (void)state;
    const struct run_result result = live(&options);
    assert_true(result.passed);
    assert_true(result.ok > 50);
    assert_true(result.in_doubt > 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(nodes_shut_down_with_calls_in_flight)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
