/* Dot sets against bitmaps. */
#include "orset/dot_set.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/rng.h"

enum { ACTORS = 4, NUMBERS = 16, DOTS = ACTORS * NUMBERS, ROUNDS = 5000 };

/* A bitmap has one bit for each dot, in the order of dots. */
static struct dot dot_of_bit(uint32_t bit) {
    return (struct dot){bit / NUMBERS + 1, bit % NUMBERS + 1};
}

static struct dot_set set_of(uint64_t bits, struct arena *arena) {
    struct dot_run *runs = ARENA_ARRAY(arena, struct dot_run, DOTS);
    uint32_t count = 0;
    for (uint32_t bit = 0; bit < DOTS; bit++) {
        struct dot dot = dot_of_bit(bit);
        if ((bits >> bit & 1) == 0) {
            continue;
        }
        if (dot.n > 1 && (bits >> (bit - 1) & 1) != 0) {
            runs[count - 1].last = dot.n;
        } else {
            runs[count++] = (struct dot_run){dot.actor, dot.n, dot.n};
        }
    }
    return (struct dot_set){runs, count};
}

static uint64_t bits_of(struct dot_set set) {
    uint64_t bits = 0;
    for (uint32_t bit = 0; bit < DOTS; bit++) {
        bits |= (uint64_t)dot_set_has(set, dot_of_bit(bit)) << bit;
    }
    return bits;
}

/* From empty to full, so that sets often cover or miss each other. */
static uint64_t draw_bits(struct rng *rng) {
    uint64_t bits = rng_next(rng);
    for (uint64_t thinnings = rng_below(rng, 8); thinnings > 0; thinnings--) {
        bits &= rng_next(rng);
    }
    return rng_below(rng, 2) == 0 ? bits : ~bits;
}

static void assert_set_is(struct dot_set set, uint64_t bits, struct arena *arena) {
    assert_int_equal(bits_of(set), bits);
    assert_true(dot_set_equal(set, set_of(bits, arena)));
}

static void check_bridge(uint64_t set, uint64_t filler, struct arena *arena) {
    uint64_t expected = set;
    for (uint32_t first = 0; first < DOTS; first++) {
        for (uint32_t last = first + 1; last % NUMBERS != 0; last++) {
            uint64_t span = ((UINT64_C(2) << (last - first)) - 1) << first;
            expected |= (set >> first & set >> last & 1) != 0 && (span & ~(set | filler)) == 0 ? span : 0;
        }
    }
    assert_set_is(dot_set_bridge(set_of(set, arena), set_of(filler, arena), arena), expected, arena);
}

static void test_operations_agree_with_bitmaps(void **state) {
    (void)state;
    struct arena arena = {0};
    struct rng rng;
    rng_init(&rng, 1);
    for (int round = 0; round < ROUNDS; round++) {
        uint64_t x = draw_bits(&rng);
        uint64_t y = draw_bits(&rng);
        uint64_t actor = 1 + rng_below(&rng, ACTORS);
        uint64_t of_actor = UINT64_C(0xffff) << (actor - 1) * NUMBERS;
        struct dot_set a = set_of(x, &arena);
        struct dot_set b = set_of(y, &arena);
        assert_set_is(dot_set_union(a, b, &arena), x | y, &arena);
        assert_set_is(dot_set_minus(a, b, &arena), x & ~y, &arena);
        assert_set_is(dot_set_intersection(a, b, &arena), x & y, &arena);
        assert_set_is(dot_set_without_actor(a, actor, &arena), x & ~of_actor, &arena);
        assert_int_equal(dot_set_covers(a, b), (y & ~x) == 0);
        assert_int_equal(dot_set_overlaps(a, b), (x & y) != 0);
        assert_int_equal(dot_set_equal(a, b), x == y);
        const struct dot_run *run = dot_set_find(a, actor);
        assert_int_equal(run == NULL ? 0 : run->first,
                         (x & of_actor) == 0 ? 0 : dot_of_bit((uint32_t)__builtin_ctzll(x & of_actor)).n);
        check_bridge(x, y, &arena);
        struct reader reader = reader_of(dot_set_bytes(a, &arena));
        assert_set_is(dot_set_read(&reader, &arena), x, &arena);
        assert_true(reader_finished(&reader));
        arena_reset(&arena);
    }
    arena_release(&arena);
}

static bool can_be_read(const struct dot_run runs[2]) {
    struct arena arena = {0};
    struct reader reader = reader_of(dot_set_bytes((struct dot_set){runs, 2}, &arena));
    (void)dot_set_read(&reader, &arena);
    arena_release(&arena);
    return reader_finished(&reader);
}

static void test_only_the_canonical_form_is_read(void **state) {
    (void)state;
    static const struct dot_run refused[][2] = {
        {{1, 1, 3}, {1, 4, 5}}, {{1, 1, 3}, {1, 3, 5}}, {{1, 5, 5}, {1, 1, 1}}, {{2, 1, 1}, {1, 1, 1}},
        {{0, 1, 1}, {1, 1, 1}}, {{1, 0, 1}, {2, 1, 1}}, {{1, 1, 1}, {2, 5, 4}}, {{1, 1, 1}, {2, 1, DOT_NUMBER_MAX}},
    };
    assert_true(can_be_read((struct dot_run[]){{1, 1, 3}, {1, 5, DOT_NUMBER_MAX - 1}}));
    for (size_t i = 0; i < sizeof(refused) / sizeof(refused[0]); i++) {
        assert_false(can_be_read(refused[i]));
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_operations_agree_with_bitmaps),
        cmocka_unit_test(test_only_the_canonical_form_is_read),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
