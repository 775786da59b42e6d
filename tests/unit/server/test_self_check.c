/* The thresholds of a node's health checks, including those that take hours to reach. */
#include "server/health/disk_use.h"
#include "core/trends.h"

#include <stdarg.h>
#include <stddef.h>

#include <setjmp.h>

#include <cmocka.h>

enum { HOUR_S = 3600, NO_VITAL = VITAL_COUNT };

struct timeline {
    struct trends trends;
    struct trend_sample sample;
};

static uint64_t bit(enum finding_kind kind) {
    return UINT64_C(1) << kind;
}

/* Lets time pass while one vital grows. Returns a bit for each finding at the end. */
static uint64_t pass(struct timeline *timeline, int seconds, int growing) {
    struct health_report report = {0};
    for (int second = 0; second < seconds; second++) {
        timeline->sample.at_ms += 1000;
        if (growing != NO_VITAL) {
            timeline->sample.vitals[growing]++;
        }
        report.entries_size = 0;
        trends_check(&timeline->trends, &timeline->sample, &report);
    }
    struct reader entries = health_report_entries(&report);
    struct health_entry entry;
    uint64_t kinds = 0;
    while (health_report_next(&entries, &entry)) {
        kinds |= bit(entry.kind);
    }
    return kinds;
}

static void only_lasting_symptoms_are_reported(void **state) {
    (void)state;
    static const struct {
        int vital;
        int seconds;
        enum finding_kind kind;
    } cases[] = {{VITAL_FAILED, 8, FINDING_REQUESTS_FAILING},
                 {VITAL_REJECTED, 8, FINDING_OVERLOADED},
                 {VITAL_SLOW_REQUESTS, 24, FINDING_REQUESTS_SLOW}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct timeline timeline = {0};
        assert_int_equal(pass(&timeline, cases[i].seconds - 1, cases[i].vital), 0);
        assert_int_equal(pass(&timeline, 1, cases[i].vital), bit(cases[i].kind));
        assert_int_equal(pass(&timeline, 2, NO_VITAL), bit(cases[i].kind));
        assert_int_equal(pass(&timeline, 1, NO_VITAL), 0);
    }
}

static bool overload_says(struct timeline *timeline, const char *start) {
    struct health_report report = {0};
    struct health_entry entry;
    struct buffer text = {0};
    trends_check(&timeline->trends, &timeline->sample, &report);
    struct reader entries = health_report_entries(&report);
    assert_true(health_report_next(&entries, &entry));
    finding_explain(&(struct finding){.kind = entry.kind, .detail = entry.detail}, &text);
    const struct view common = VIEW("the cluster is overloaded, so commands wait or get BUSY");
    const bool says = view_starts_with(view_from(buffer_view(&text), common.size), view_of_string(start));
    buffer_release(&text);
    return says;
}

static void waiting_commands_are_an_overload_with_a_name(void **state) {
    (void)state;
    struct timeline timeline = {.sample.vitals[VITAL_OVERLOADED_SHARDS] = 1};
    assert_int_equal(pass(&timeline, 7, NO_VITAL), 0);
    assert_int_equal(pass(&timeline, 1, NO_VITAL), bit(FINDING_OVERLOADED));
    timeline.sample.heaviest_client = (struct client_name){"host name={$@}"};
    assert_true(overload_says(&timeline, ": run"));
    assert_int_equal(pass(&timeline, 5, NO_VITAL), bit(FINDING_OVERLOADED));
    assert_true(overload_says(&timeline, "; its heaviest client is host name={$@}: run"));
    assert_int_equal(pass(&timeline, 8, VITAL_FAILED), bit(FINDING_OVERLOADED) | bit(FINDING_REQUESTS_FAILING));
    timeline.sample.vitals[VITAL_OVERLOADED_SHARDS] = 0;
    assert_int_equal(pass(&timeline, 3, NO_VITAL), 0);
}

static void a_write_in_doubt_is_noted_for_ten_minutes(void **state) {
    (void)state;
    struct timeline timeline = {0};
    assert_int_equal(pass(&timeline, 1, VITAL_IN_DOUBT), bit(FINDING_WRITES_IN_DOUBT));
    assert_int_equal(pass(&timeline, 600, NO_VITAL), 0);
}

static void background_work_is_reported_when_it_stands_still(void **state) {
    (void)state;
    const uint64_t overdue = bit(FINDING_CATCH_UP_SLOW) | bit(FINDING_HINTS_OLD);
    struct timeline timeline = {.sample = {.is_catching_up = true,
                                           .change_progress = 5,
                                           .vitals = {[VITAL_HINTS] = 1, [VITAL_EPOCH_STARTED] = 9}}};
    assert_int_equal(pass(&timeline, 50, NO_VITAL), 0);
    assert_int_equal(pass(&timeline, 50, NO_VITAL), bit(FINDING_CATCHING_UP));
    assert_int_equal(pass(&timeline, HOUR_S, NO_VITAL), overdue | bit(FINDING_CHANGE_STUCK));
    assert_int_equal(pass(&timeline, 11 * HOUR_S, NO_VITAL),
                     overdue | bit(FINDING_CHANGE_STUCK) | bit(FINDING_PURGE_STUCK));
    timeline.sample.change_progress--;
    assert_int_equal(pass(&timeline, 1, VITAL_EPOCH_FINISHED), overdue);
}

static void the_warning_comes_before_clients_are_refused(void **state) {
    (void)state;
    for (uint64_t total = UINT64_C(64) << 20; total < UINT64_C(1) << 45; total *= 4) {
        struct disk_space space = {.total_bytes = total, .free_bytes = total, .engine_bytes = total / 5};
        while (!disk_use_is_nearly_full((struct disk_use){total, space.free_bytes, space.data_bytes}, space.level)) {
            space.data_bytes += total / 1000;
            space.free_bytes = total - space.data_bytes;
            space.level = disk_space_level(&space);
        }
        assert_true(disk_space_until(&space, SPACE_FULL) > total / 50);
    }
}

static void a_disk_is_nearly_full_only_if_the_room_matters(void **state) {
    (void)state;
    const uint64_t gb = UINT64_C(1) << 30;
    assert_true(disk_use_is_nearly_full((struct disk_use){10 * gb, gb, 0}, SPACE_AMPLE));
    assert_true(disk_use_is_nearly_full((struct disk_use){1000 * gb, 100 * gb, 900 * gb}, SPACE_AMPLE));
    assert_false(disk_use_is_nearly_full((struct disk_use){1000 * gb, 10 * gb, gb}, SPACE_AMPLE));
    assert_false(disk_use_is_nearly_full((struct disk_use){gb, gb / 2, gb / 2}, SPACE_AMPLE));
    assert_false(disk_use_is_nearly_full((struct disk_use){0}, SPACE_AMPLE));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_lasting_symptoms_are_reported),
        cmocka_unit_test(waiting_commands_are_an_overload_with_a_name),
        cmocka_unit_test(a_write_in_doubt_is_noted_for_ten_minutes),
        cmocka_unit_test(background_work_is_reported_when_it_stands_still),
        cmocka_unit_test(the_warning_comes_before_clients_are_refused),
        cmocka_unit_test(a_disk_is_nearly_full_only_if_the_room_matters),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
