/* The bound on the series of DynamoDB metrics. */
#include "node/table_series.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void count(struct table_metrics *metrics, uint32_t table, bool is_known, uint64_t now_ms) {
    const struct named_table named = {.name = view_of(&table, sizeof(table)), .is_known = is_known};
    const struct call_report report = {.operation = "GetItem", .tables = &named, .table_count = 1};
    table_metrics_count(metrics, &report, (struct instant){now_ms * NS_PER_MS});
}

static uint64_t calls_of(const struct table_metrics *metrics, struct view table) {
    for (const struct table_series *series = NULL; (series = table_metrics_next(metrics, series)) != NULL;) {
        if (view_equal(series->table, table)) {
            return series->times.calls;
        }
    }
    return 0;
}

static void test_the_series_of_a_node_are_bounded(void **state) {
    (void)state;
    const uint32_t busy = 0;
    const uint32_t later = 5000;
    struct table_metrics shards[2];
    struct table_metrics node;
    table_metrics_init(&node);
    for (uint32_t shard = 0; shard < 2; shard++) {
        table_metrics_init(&shards[shard]);
        for (uint32_t table = 0; table < 1000; table++) {
            count(&shards[shard], shard * 1000 + table, true, 0);
        }
        table_metrics_move(&node, &shards[shard]);
    }
    assert_int_equal(node.series.size, TABLE_SERIES_MAX + 1);
    assert_int_equal(calls_of(&node, VIEW("(other)")), 2000 - TABLE_SERIES_MAX);

    /* Idle series make room. A table that has a series keeps it while its definition cannot be read. */
    count(&shards[0], busy, false, TABLE_SERIES_IDLE_MS);
    count(&shards[0], later, true, TABLE_SERIES_IDLE_MS);
    table_metrics_move(&node, &shards[0]);
    assert_int_equal(node.series.size, TABLE_SERIES_MAX);
    assert_int_equal(calls_of(&node, view_of(&busy, sizeof(busy))), 2);
    assert_int_equal(calls_of(&node, view_of(&later, sizeof(later))), 1);
    table_metrics_release(&shards[0]);
    table_metrics_release(&shards[1]);
    table_metrics_release(&node);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_the_series_of_a_node_are_bounded)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
