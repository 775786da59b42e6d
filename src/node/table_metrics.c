#include "node/table_metrics.h"

#include "base/hashing/hash.h"
#include "base/heap.h"
#include "base/numbers.h"
#include "node/table_series.h"

void table_metrics_init(struct table_metrics *metrics) {
    map_init(&metrics->series, TABLE_SERIES_MAX);
    list_init(&metrics->by_use);
}

struct table_series *table_metrics_next(const struct table_metrics *metrics, const struct table_series *series) {
    return ITEM_OF(series == NULL ? list_first(&metrics->by_use) : list_next(&metrics->by_use, &series->link),
                   struct table_series, link);
}

static void drop_oldest(struct table_metrics *metrics) {
    struct table_series *series = CONTAINER_OF(list_take_first(&metrics->by_use), struct table_series, link);
    map_remove(&metrics->series, &series->node);
    heap_give(series);
}

void table_metrics_release(struct table_metrics *metrics) {
    while (!list_empty(&metrics->by_use)) {
        drop_oldest(metrics);
    }
    map_release(&metrics->series);
}

/* A NULL operation stands for any. */
static struct table_series *find(const struct table_metrics *metrics, struct view table, const char *operation) {
    MAP_FOR_EACH_MATCH (struct table_series, series, node, &metrics->series, hash64(table, 0)) {
        if ((operation == NULL || series->operation == operation) && view_equal(series->table, table)) {
            return series;
        }
    }
    return NULL;
}

static bool make_room(struct table_metrics *metrics, struct instant now) {
    while (metrics->series.size >= TABLE_SERIES_MAX &&
           instant_after_ms(table_metrics_next(metrics, NULL)->last_used, TABLE_SERIES_IDLE_MS).ns <= now.ns) {
        drop_oldest(metrics);
    }
    return metrics->series.size < TABLE_SERIES_MAX;
}

static struct table_series *use_series(struct table_metrics *metrics, struct view table, const char *operation,
                                       struct instant now) {
    struct table_series *series = find(metrics, table, operation);
    if (series == NULL && !make_room(metrics, now)) {
        table = VIEW("(other)");
        series = find(metrics, table, operation);
    }
    if (series == NULL) {
        series = heap_take_zeroed(sizeof(*series) + table.size);
        series->table = view_of(memcpy(series + 1, table.data, table.size), table.size);
        series->operation = operation;
        map_insert(&metrics->series, &series->node, hash64(table, 0));
    } else {
        list_remove(&series->link);
    }
    list_push_back(&metrics->by_use, &series->link);
    series->last_used = now.ns > series->last_used.ns ? now : series->last_used;
    return series;
}

static void count_call(struct table_series *series, const struct call_report *report) {
    series->times.calls++;
    series->times.total_us += report->took_us;
    series->times.buckets[latency_bucket(report->took_us)]++;
    series->ends[report->end]++;
    series->work_ns += report->work_ns / max_u64(report->table_count, 1);
}

void table_metrics_count(struct table_metrics *metrics, const struct call_report *report, struct instant now) {
    bool has_table = false;
    for (size_t i = 0; i < report->table_count; i++) {
        const struct named_table *table = &report->tables[i];
        /* During an outage the shard cannot read definitions, but a table's errors must still count for it. */
        if (table->is_known || find(metrics, table->name, NULL) != NULL) {
            count_call(use_series(metrics, table->name, report->operation, now), report);
            has_table = true;
        }
    }
    if (!has_table) {
        count_call(use_series(metrics, VIEW("(none)"), report->operation, now), report);
    }
}

static void move_counts(uint64_t *to, uint64_t *from, size_t count) {
    for (size_t i = 0; i < count; i++) {
        to[i] += from[i];
        from[i] = 0;
    }
}

void table_metrics_move(struct table_metrics *to, struct table_metrics *from) {
    for (struct table_series *series = NULL; (series = table_metrics_next(from, series)) != NULL;) {
        if (series->times.calls > 0) {
            struct table_series *total = use_series(to, series->table, series->operation, series->last_used);
            move_counts(&total->times.calls, &series->times.calls, 1);
            move_counts(&total->times.total_us, &series->times.total_us, 1);
            move_counts(total->times.buckets, series->times.buckets, LATENCY_BUCKETS);
            move_counts(total->ends, series->ends, CALL_ENDS);
            move_counts(&total->work_ns, &series->work_ns, 1);
        }
    }
}
