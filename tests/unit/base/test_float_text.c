#include "base/text/float_text.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/rng.h"

/* What each becomes is what redis-server 7.0 answers to INCRBYFLOAT by 0; NULL: "value is not a valid float". */
static void test_as_redis(void **state) {
    (void)state;
    static const char *const cases[][2] = {
        {"0", "0"},       {"-0", "0"},       {"10.50", "10.5"}, {"5.0e3", "5000"},
        {"0.1", "0.1"},   {"3.0000", "3"},   {"+1", "1"},       {".5", "0.5"},
        {"5.", "5"},      {"0x10", "16"},    {"1e-18", "0"},    {"-1e-18", "0"},
        {"0e5", "0"},     {"0x0p5", "0"},    {"1e-4950", "0"},  {"1.00000000000000001", "1.00000000000000001"},
        {"1e5000", NULL}, {"1e-5000", NULL}, {"", NULL},        {" 1", NULL},
        {"1 ", NULL},     {"\t1", NULL},     {"nan", NULL},     {"1,5", NULL},
        {"1e", NULL},     {"x", NULL},       {"--1", NULL},     {"0x0.1e-4000", NULL},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        long double number;
        char text[FLOAT_TEXT_BYTES_MOST];
        bool is_number = float_read(view_of_string(cases[i][0]), &number);
        assert_int_equal(is_number, cases[i][1] != NULL);
        if (is_number) {
            size_t size = float_store(text, number);
            assert_int_equal(size, strlen(cases[i][1]));
            assert_memory_equal(text, cases[i][1], size);
        }
    }
}

static void test_infinity_is_read(void **state) {
    (void)state;
    long double number;
    assert_true(float_read(VIEW("inf"), &number) && __builtin_isinf(number));
    assert_true(float_read(VIEW("-Infinity"), &number) && __builtin_isinf(number));
    assert_false(float_read(view_of("1\0", 2), &number));
}

static void test_what_was_written_is_read(void **state) {
    (void)state;
    struct rng rng;
    rng_init(&rng, 1);
    for (int round = 0; round < 20000; round++) {
        char text[FLOAT_TEXT_BYTES_MOST];
        long double number = (long double)(int64_t)rng_next(&rng) / (long double)(1 + rng_below(&rng, 1000));
        long double again;
        assert_true(float_read(view_of(text, float_store(text, number)), &again));
        long double difference = again - number;
        assert_true(difference < 1e-17L && difference > -1e-17L);
    }
}

static void test_doubles_are_written_as_given(void **state) {
    (void)state;
    static const char *const texts[] = {"0",
                                        "-0",
                                        "-1",
                                        "19.99",
                                        "-0.1",
                                        "0.000001",
                                        "1e-7",
                                        "0.0012345678",
                                        "0.30000000000000004",
                                        "1700000000.123456",
                                        "1.23451234567e+4",
                                        "100000000000000000",
                                        "9e+18",
                                        "9223372036854776000",
                                        "5e-324",
                                        "-1.7976931348623157e+308",
                                        "inf",
                                        "-inf"};
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        char text[DOUBLE_TEXT_BYTES_MOST];
        double number = 0;
        assert_true(double_read(view_of_string(texts[i]), &number));
        text[double_store(text, number)] = '\0';
        assert_string_equal(text, texts[i]);
    }
}

static void test_doubles_of_every_magnitude_are_read_back(void **state) {
    (void)state;
    for (uint64_t bits = 1; bits < UINT64_C(0x7ff0000000000000); bits += UINT64_C(0x3779b97f4a7c1)) {
        char text[DOUBLE_TEXT_BYTES_MOST];
        double number;
        double again = 0;
        memcpy(&number, &bits, sizeof(number));
        assert_true(double_read(view_of(text, double_store(text, number)), &again) && again == number);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_doubles_are_written_as_given),
        cmocka_unit_test(test_doubles_of_every_magnitude_are_read_back),
        cmocka_unit_test(test_as_redis),
        cmocka_unit_test(test_infinity_is_read),
        cmocka_unit_test(test_what_was_written_is_read),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
