#include "base/values/bits.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/rng.h"

enum { BYTES = 40, ROUNDS = 20000 };

static bool bit_at(struct view bytes, uint64_t at) {
    return (bytes.data[at / 8] >> (7 - at % 8) & 1) != 0;
}

/* Long runs of equal bytes among random ones, so that whole words are stepped over. */
static struct view random_bytes(struct rng *rng, uint8_t bytes[BYTES]) {
    size_t size = 1 + rng_below(rng, BYTES);
    uint8_t filling = rng_below(rng, 2) == 0 ? 0 : 0xff;
    for (size_t i = 0; i < size; i++) {
        bytes[i] = rng_below(rng, 8) == 0 ? (uint8_t)rng_next(rng) : filling;
    }
    return view_of(bytes, size);
}

static void test_ranges(void **state) {
    (void)state;
    struct rng rng;
    uint8_t memory[BYTES];
    rng_init(&rng, 1);
    for (int round = 0; round < ROUNDS; round++) {
        struct view bytes = random_bytes(&rng, memory);
        uint64_t first = rng_below(&rng, bytes.size * 8);
        uint64_t last = first + rng_below(&rng, bytes.size * 8 - first);
        uint64_t count = 0;
        int64_t found[2] = {-1, -1};
        for (uint64_t at = last + 1; at > first; at--) {
            bool bit = bit_at(bytes, at - 1);
            count += bit ? 1 : 0;
            found[bit ? 1 : 0] = (int64_t)at - 1;
        }
        assert_int_equal(bits_count(bytes, first, last), count);
        assert_int_equal(bits_find(bytes, false, first, last), found[0]);
        assert_int_equal(bits_find(bytes, true, first, last), found[1]);
    }
}

static struct bit_field random_field(struct rng *rng, size_t size) {
    struct bit_field field = {.is_signed = rng_below(rng, 2) == 0};
    field.width = (uint8_t)(1 + rng_below(rng, field.is_signed ? 64 : 63));
    field.offset = rng_below(rng, size * 8 - field.width + 1);
    return field;
}

static void test_a_field_keeps_what_fits(void **state) {
    (void)state;
    struct rng rng;
    uint8_t bytes[BYTES] = {0};
    rng_init(&rng, 2);
    for (int round = 0; round < ROUNDS; round++) {
        struct bit_field field = random_field(&rng, BYTES);
        uint8_t before[BYTES];
        memcpy(before, bytes, sizeof(before));
        int64_t number;
        (void)bits_fit(field, (int64_t)rng_next(&rng), OVERFLOW_WRAP, &number);
        bits_store(bytes, field, number);
        assert_int_equal(bits_load(view_of(bytes, BYTES), field), number);
        for (uint64_t at = 0; at < BYTES * UINT64_C(8); at++) {
            bool is_inside = at >= field.offset && at < field.offset + field.width;
            assert_true(is_inside || bit_at(view_of(bytes, BYTES), at) == bit_at(view_of(before, BYTES), at));
        }
    }
    assert_int_equal(bits_load(view_of("\xff", 1), (struct bit_field){4, 8, false}), 0xf0);
    assert_int_equal(bits_load((struct view){0}, (struct bit_field){1000, 64, true}), 0);
}

static void test_overflow(void **state) {
    (void)state;
    static const struct {
        struct bit_field field;
        int64_t before;
        int64_t addend;
        int64_t wrapped;
        int64_t saturated;
        bool fits;
    } cases[] = {
        {{0, 8, false}, 250, 5, 255, 255, true},
        {{0, 8, false}, 250, 6, 0, 255, false},
        {{0, 8, false}, 5, -6, 255, 0, false},
        {{0, 8, true}, 127, 1, -128, 127, false},
        {{0, 8, true}, -128, -1, 127, -128, false},
        {{0, 64, true}, INT64_MAX, 1, INT64_MIN, INT64_MAX, false},
        {{0, 64, true}, INT64_MIN, -1, INT64_MAX, INT64_MIN, false},
        {{0, 63, false}, INT64_MAX, INT64_MAX, INT64_MAX - 1, INT64_MAX, false},
        {{0, 1, false}, 1, INT64_MIN, 1, 0, false},
        {{0, 1, true}, 0, 1, -1, 0, false},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        int64_t number;
        assert_true(bits_add(cases[i].field, cases[i].before, cases[i].addend, OVERFLOW_WRAP, &number));
        assert_int_equal(number, cases[i].wrapped);
        assert_true(bits_add(cases[i].field, cases[i].before, cases[i].addend, OVERFLOW_SATURATE, &number));
        assert_int_equal(number, cases[i].saturated);
        assert_int_equal(bits_add(cases[i].field, cases[i].before, cases[i].addend, OVERFLOW_FAIL, &number),
                         cases[i].fits);
    }
    int64_t number;
    assert_true(bits_fit((struct bit_field){0, 8, false}, -1, OVERFLOW_SATURATE, &number));
    assert_int_equal(number, 255);
}

static uint8_t combined(enum bit_operation operation, uint8_t a, uint8_t b) {
    return (uint8_t)(operation == BITS_AND ? a & b : operation == BITS_OR ? a | b : a ^ b);
}

static void test_strings_combined(void **state) {
    (void)state;
    struct rng rng;
    uint8_t memory[3][BYTES];
    rng_init(&rng, 3);
    for (int round = 0; round < ROUNDS; round++) {
        struct view from[3];
        uint8_t to[BYTES];
        size_t size = 0;
        size_t count = 1 + rng_below(&rng, 3);
        enum bit_operation operation = (enum bit_operation)rng_below(&rng, 4);
        count = operation == BITS_NOT ? 1 : count;
        for (size_t i = 0; i < count; i++) {
            from[i] = random_bytes(&rng, memory[i]);
            from[i].size -= rng_below(&rng, 4) == 0 ? from[i].size : 0;
            size = from[i].size > size ? from[i].size : size;
        }
        bits_combine(operation, from, count, to, size);
        for (size_t at = 0; at < size; at++) {
            uint8_t expected = at < from[0].size ? from[0].data[at] : 0;
            expected = operation == BITS_NOT ? (uint8_t)~expected : expected;
            for (size_t i = 1; i < count; i++) {
                expected = combined(operation, expected, at < from[i].size ? from[i].data[at] : 0);
            }
            assert_int_equal(to[at], expected);
        }
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_ranges),
        cmocka_unit_test(test_a_field_keeps_what_fits),
        cmocka_unit_test(test_overflow),
        cmocka_unit_test(test_strings_combined),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
