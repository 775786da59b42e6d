#include "cli/import/source_url.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void test_valid_urls(void **state) {
    (void)state;
    static const char *const cases[][4] = {
        {"redis://cache", "cache:6379", "", ""},
        {"REDIS://cache:7000/0", "cache:7000", "", ""},
        {"valkey://[::1]/", "[::1]:6379", "", ""},
        {"redis://secret@cache", "cache:6379", "", "secret"},
        {"redis://:p@ss/w:rd%@[::1]:1", "[::1]:1", "", "p@ss/w:rd%"},
        {"rediss://a%3Ab:c%40@cache", "cache:6379", "a:b", "c@"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct source_url url;
        assert_null(source_url_parse(cases[i][0], &url));
        assert_string_equal(url.address.text, cases[i][1]);
        assert_string_equal(url.user, cases[i][2]);
        assert_string_equal(url.password, cases[i][3]);
        assert_int_equal(url.uses_tls, strstr(cases[i][0], "s://a") != NULL);
    }
}

static void test_invalid_urls(void **state) {
    (void)state;
    static const char *const cases[] = {
        "https://cache",     "redis://", "redis://cache:0", "redis://cache/3", "redis://cache?password=x",
        "redis://:%00@cache"};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct source_url url;
        assert_non_null(source_url_parse(cases[i], &url));
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_valid_urls), cmocka_unit_test(test_invalid_urls)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
