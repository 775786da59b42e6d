/* Numbers against a reference that keeps one signed digit for each power of ten. */
#include "base/rng.h"
#include "items/number.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

enum { SEED = 20120810, ROUNDS = 3000, UNITS = 170, PLACES = UNITS + 130, DIGITS_MAX = 38 };

/* The digit at place i counts 10^(i - UNITS), and has the sign of the whole number. */
struct reference {
    int digits[PLACES];
};

/* Takes any digits from -18 to 18. Returns the sign. */
static int normalize(struct reference *number) {
    int sign = 0;
    for (int place = 0; place < PLACES - 1; place++) {
        number->digits[place + 1] += number->digits[place] / 10;
        number->digits[place] %= 10;
        sign = number->digits[place] == 0 ? sign : number->digits[place] > 0 ? 1 : -1;
    }
    for (int place = 0; place < PLACES - 1; place++) {
        if (number->digits[place] * sign < 0) {
            number->digits[place] += 10 * sign;
            number->digits[place + 1] -= sign;
        }
    }
    return sign;
}

static char *write_digit(char *text, int digit, bool follows_point) {
    if (follows_point) {
        *text++ = '.';
    }
    *text = (char)('0' + digit);
    return text + 1;
}

/* Returns false if DynamoDB cannot store the number. */
static bool reference_text(struct reference number, char *text) {
    const int sign = normalize(&number);
    int high = -1;
    int low = -1;
    for (int place = 0; place < PLACES; place++) {
        high = number.digits[place] != 0 ? place : high;
        low = low < 0 ? high : low;
    }
    if (sign < 0) {
        *text++ = '-';
    }
    for (int place = high > UNITS ? high : UNITS; place >= UNITS || (sign != 0 && place >= low); place--) {
        text = write_digit(text, number.digits[place] * sign, place == UNITS - 1);
    }
    *text = '\0';
    return sign == 0 || (high - low < DIGITS_MAX && high - UNITS >= -130 && high - UNITS <= 125);
}

static struct view parsed(const char *text, struct arena *arena) {
    struct view number = {0};
    assert_null(number_parse(view_of_string(text), arena, &number));
    return number;
}

static void assert_text(struct view number, const char *expected) {
    char text[NUMBER_TEXT_BYTES_MAX + 1] = "";
    (void)number_text(number, (uint8_t *)text);
    assert_string_equal(text, expected);
}

/* Runs of 0 and 9 make long carries. The text has its point anywhere, and an exponent that makes up for it. */
static struct view draw_number(struct rng *rng, int exponent, struct reference *ret_reference, struct arena *arena) {
    const int count = (int)rng_between(rng, 1, rng_below(rng, 2) == 0 ? 3 : DIGITS_MAX);
    const int point = (int)rng_below(rng, (uint64_t)count + 1);
    const int sign = rng_below(rng, 2) == 0 ? -1 : 1;
    const uint64_t style = rng_below(rng, 3);
    char text[2 * DIGITS_MAX];
    char *end = text + snprintf(text, sizeof(text), "%s%s", sign < 0 ? "-" : "+", style == 0 ? "00" : "");
    *ret_reference = (struct reference){0};
    for (int i = 0; i < count; i++) {
        const bool is_random = style == 2 || rng_below(rng, 8) == 0;
        const int digit = i == 0 || is_random ? (int)rng_between(rng, i == 0 ? 1 : 0, 9) : 9 * (int)style;
        ret_reference->digits[UNITS + exponent - i] = sign * digit;
        end = write_digit(end, digit, i == point);
    }
    (void)snprintf(end, (size_t)(text + sizeof(text) - end), "e%d", exponent + 1 - point);
    return parsed(text, arena);
}

static int draw_exponent(struct rng *rng, int near) {
    const int exponent = near + (int)rng_below(rng, 7) - 3;
    return exponent < -130 ? -130 : exponent > 125 ? 125 : exponent;
}

static void check_pair(struct rng *rng, struct arena *arena) {
    struct reference a;
    struct reference b;
    const int near = (int)rng_below(rng, 270) - 137;
    const struct view first = draw_number(rng, draw_exponent(rng, near), &a, arena);
    const struct view second = draw_number(rng, draw_exponent(rng, rng_below(rng, 8) == 0 ? 0 : near), &b, arena);
    char text[PLACES + 3];
    assert_true(reference_text(a, text));
    assert_text(first, text);
    assert_true(view_equal(parsed(text, arena), first));
    for (int factor = -1; factor <= 1; factor += 2) {
        struct reference expected;
        struct view sum;
        for (int place = 0; place < PLACES; place++) {
            expected.digits[place] = a.digits[place] + factor * b.digits[place];
        }
        const bool fits = reference_text(expected, text);
        assert_int_equal(number_add(first, second, factor < 0, arena, &sum) == NULL, fits);
        assert_true(!fits || view_equal(sum, parsed(text, arena)));
        const int order = view_compare(first, second);
        assert_true(factor > 0 || (order > 0) - (order < 0) == normalize(&expected));
    }
}

static void order_texts_and_sums_match_the_reference(void **state) {
    struct arena arena = {0};
    struct rng rng;
    (void)state;
    print_message("seed %d\n", SEED);
    rng_init(&rng, SEED);
    for (int round = 0; round < ROUNDS; round++) {
        check_pair(&rng, &arena);
        arena_reset(&arena);
    }
    arena_release(&arena);
}

static void only_numbers_within_the_limits_are_accepted(void **state) {
    static const char *const zeros[] = {"0", "-0", "0.000", ".0", "0e999999999999999999999"};
    static const char *const refused[] = {"",
                                          "-",
                                          ".",
                                          "e1",
                                          "1e",
                                          "1e+",
                                          "1.2.3",
                                          "1e1.5",
                                          "--1",
                                          " 1",
                                          "1 ",
                                          "NaN",
                                          "0x10",
                                          "1e126",
                                          "9e-131",
                                          "1e-99999999999999999999",
                                          "100000000000000000000000000000000000001"};
    struct arena arena = {0};
    struct view number;
    uint64_t count;
    (void)state;
    for (size_t i = 0; i < sizeof(zeros) / sizeof(zeros[0]); i++) {
        assert_text(parsed(zeros[i], &arena), "0");
    }
    for (size_t i = 0; i < sizeof(refused) / sizeof(refused[0]); i++) {
        assert_non_null(number_parse(view_of_string(refused[i]), &arena, &number));
    }
    assert_true(view_compare(parsed("-1e-130", &arena), parsed("0", &arena)) < 0);
    assert_true(view_compare(parsed("1e-130", &arena), parsed("0", &arena)) > 0);
    assert_true(number_to_count(parsed("1767225600.9", &arena), &count) && count == 1767225600);
    assert_false(number_to_count(parsed("-1", &arena), &count));
    assert_false(number_to_count(parsed("1e18", &arena), &count));
    assert_text(number_of_count(UINT64_MAX, &arena), "18446744073709551615");
    arena_release(&arena);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(order_texts_and_sums_match_the_reference),
        cmocka_unit_test(only_numbers_within_the_limits_are_accepted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
