#include "cli/dynamodb/aws_settings.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include <stdlib.h>

/* This only reads the URLs, and connects to nothing. */
static void test_the_endpoint_gives_the_region_and_the_streams(void **state) {
    (void)state;
    static const char *const cases[][3] = {
        {"https://dynamodb.eu-west-1.amazonaws.com/", "eu-west-1", "https://streams.dynamodb.eu-west-1.amazonaws.com"},
        {"https://dynamodb.cn-north-1.amazonaws.com.cn:443", "cn-north-1",
         "https://streams.dynamodb.cn-north-1.amazonaws.com.cn"},
        {"https://dynamodb.us-east-2.api.aws", "us-east-2", "https://streams-dynamodb.us-east-2.api.aws"},
        {"http://dynamodb.shop.example:9001", "local", "http://dynamodb.shop.example:9001"},
    };
    struct arena arena = {0};
    clearenv();
    setenv("HOME", "/nonexistent", 1);
    setenv("AWS_ACCESS_KEY_ID", "any", 1);
    setenv("AWS_SECRET_ACCESS_KEY", "any", 1);
    setenv("AWS_DEFAULT_REGION", "local", 1);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct aws_settings settings;
        assert_null(aws_settings_read(cases[i][0], &arena, &settings));
        assert_string_equal(settings.region, cases[i][1]);
        assert_string_equal(settings.streams_url, cases[i][2]);
    }
    arena_release(&arena);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_the_endpoint_gives_the_region_and_the_streams)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
