#include "base/text/time_text.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define HALF_PAST_NINE_MS INT64_C(1803893400000) /* on 2027-03-01, in UTC */

static void test_accepted_forms(void **state) {
    (void)state;
    static const char *const texts[] = {
        "2027-03-01T09:30:00Z",
        "2027-03-01t09:30z",
        " 2027-03-01 09:30:00 UTC ",
        "2027-03-01 9:30 GMT",
        "2027-03-01T09:30:00.000000000+00:00",
        "2027-03-01T10:30:00+01:00",
        "2027-03-01 15:00 +0530",
        "2027-03-01T04:30-05",
        "2027-02-28T23:30:00-10:00",
        "2027-03-01T09-30-00Z",
        "20270301T093000Z",
        "2027-03-01T09:30:00.000999Z",
        "1803893400",
        "@1803893400",
        "Mon Mar  1 09:30:00 UTC 2027",
        "Mon Mar 1 09:30:00 UTC 2027",
        "Mon Mar  1 09:30:00 AM UTC 2027",
        "Mon, 01 Mar 2027 10:30:00 +0100",
        "Mon 2027-03-01 09:30:00 UTC",
        "2 hours ago",
        "120min ago",
    };
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        struct written_time time = {0};
        const char *problem = time_text_parse(view_of_string(texts[i]), HALF_PAST_NINE_MS + 7200000, &time);
        if (problem != NULL || time.ms != HALF_PAST_NINE_MS) {
            fail_msg("'%s' %s", texts[i], problem != NULL ? problem : "gives another time");
        }
    }
    struct written_time time;
    assert_null(time_text_parse(VIEW("2027-03-01T09:30:00,25Z"), 0, &time));
    assert_true(time.has_fraction && time.ms == HALF_PAST_NINE_MS + 250);
    assert_string_equal(time_text_of(time.ms / 1000).text, "2027-03-01T09:30:00Z");
}

static void test_refusals_name_their_cause(void **state) {
    (void)state;
    static const char *const cases[][2] = {
        {"2027-03-01T09:30:00", "no time zone"},
        {"2027-03-01", "no time of day"},
        {"20270301", "no time of day"},
        {"2027-03-01 09:30 CET", "unknown time zone"},
        {"2027-03-01 09:30 PM UTC", "24-hour clock"},
        {"2027-03-01T09:30+25:00", "unknown time zone"},
        {"2027-02-29T09:30Z", "does not exist"},
        {"2027-03-01T24:00Z", "does not exist"},
        {"2027-03-01T09:30:61Z", "does not exist"},
        {"2027-03-01T09:30:60Z", "does not exist"},
        {"2027-02-30T09-30-00Z", "does not exist"},
        {"20270301T0975Z", "does not exist"},
        {"2027-03-01T09:3Z", "write it as"},
        {"2027/3/1 9:30 GMT", "write it as"},
        {"Tue Mar  1 09:30:00 UTC 2027", "write it as"},
        {"Mon Mar  1 10:30:00 CET 2027", "write it as"},
        {"2027-03-01T09-30-00Z+01", "write it as"},
        {"1969-12-31T23:59Z", "between the years"},
        {"99999 days ago", "between the years"},
        {"5 ago", "one unit"},
        {"01/03/2027 09:30Z", "is not a time"},
        {"1803893400000", "is not a time"},
        {"yesterday", "is not a time"},
        {"", "is not a time"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct written_time time;
        const char *problem = time_text_parse(view_of_string(cases[i][0]), HALF_PAST_NINE_MS, &time);
        if (problem == NULL || strstr(problem, cases[i][1]) == NULL) {
            fail_msg("'%s' %s", cases[i][0], problem != NULL ? problem : "is accepted");
        }
    }
}

static void test_printed_forms(void **state) {
    (void)state;
    assert_string_equal(time_text_of_ms(HALF_PAST_NINE_MS + 7).text, "2027-03-01T09:30:00.007Z");
    assert_string_equal(time_text_as(TIME_FORMAT_HTTP, HALF_PAST_NINE_MS / 1000).text, "Mon, 01 Mar 2027 09:30:00 GMT");
    assert_string_equal(time_text_as(TIME_FORMAT_NAME, HALF_PAST_NINE_MS / 1000).text, "2027-03-01T09-30-00Z");
}

static void test_a_format_is_read_exactly(void **state) {
    (void)state;
    static const char format[] = "%Y%m%dT%H%M%SZ";
    static const char *const wrong[] = {"20230229T000000Z", "20241301T000000Z", "20240100T000000Z",
                                        "20240101T240000Z", "2024-01-01T0000Z", "20240101T000000",
                                        "20240101T0975Z",   " 20240101T000000Z"};
    struct view text = VIEW("20240229T235959Z.rest");
    int64_t time_s = 0;
    assert_true(time_text_take(&text, format, &time_s));
    assert_true(time_s == 1709251199 && view_equal(text, VIEW(".rest")));
    assert_string_equal(time_text_as(format, time_s + 1).text, "20240301T000000Z");
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        text = view_of_string(wrong[i]);
        assert_false(time_text_take(&text, format, &time_s));
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_accepted_forms), cmocka_unit_test(test_refusals_name_their_cause),
        cmocka_unit_test(test_printed_forms), cmocka_unit_test(test_a_format_is_read_exactly)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
