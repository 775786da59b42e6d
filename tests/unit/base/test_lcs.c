#include "base/values/lcs.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/limits.h"
#include "base/rng.h"

enum { BYTES = 150, ROUNDS = 2000 };

/* The textbook's table of lengths. */
static size_t lengths[BYTES + 1][BYTES + 1];

static void fill_table(struct view a, struct view b) {
    for (size_t i = 0; i <= a.size; i++) {
        for (size_t j = 0; j <= b.size; j++) {
            bool is_edge = i == 0 || j == 0;
            size_t up = is_edge ? 0 : lengths[i - 1][j];
            size_t left = is_edge ? 0 : lengths[i][j - 1];
            bool is_equal = !is_edge && a.data[i - 1] == b.data[j - 1];
            lengths[i][j] = is_edge ? 0 : is_equal ? lengths[i - 1][j - 1] + 1 : up > left ? up : left;
        }
    }
}

static struct view random_text(struct rng *rng, uint8_t *bytes, uint64_t letters) {
    size_t size = rng_below(rng, BYTES + 1);
    for (size_t i = 0; i < size; i++) {
        bytes[i] = (uint8_t)('a' + rng_below(rng, letters));
    }
    return view_of(bytes, size);
}

/* The way back as Redis goes it: through equal bytes, else where the table is longer, and along b when it is not. */
static void check_way_back(struct lcs *lcs, struct view a, struct view b) {
    size_t i = a.size;
    size_t j = b.size;
    size_t total = 0;
    struct lcs_run run;
    while (lcs_next_run(lcs, &run)) {
        while (a.data[i - 1] != b.data[j - 1]) {
            bool goes_up = lengths[i - 1][j] > lengths[i][j - 1];
            i -= goes_up ? 1 : 0;
            j -= goes_up ? 0 : 1;
        }
        assert_int_equal(run.in_a + run.size, i);
        assert_int_equal(run.in_b + run.size, j);
        assert_memory_equal(a.data + run.in_a, b.data + run.in_b, run.size);
        i -= run.size;
        j -= run.size;
        total += run.size;
    }
    assert_int_equal(total, lcs->length);
}

static void test_as_the_textbook(void **state) {
    (void)state;
    struct rng rng;
    struct arena arena = {0};
    uint8_t memory[2][BYTES];
    rng_init(&rng, 1);
    for (int round = 0; round < ROUNDS; round++) {
        struct lcs lcs;
        uint64_t letters = 1 + rng_below(&rng, 20);
        struct view a = random_text(&rng, memory[0], letters);
        struct view b = random_text(&rng, memory[1], letters);
        fill_table(a, b);
        lcs_begin(&lcs, a, b, &arena);
        assert_int_equal(lcs.length, lengths[a.size][b.size]);
        check_way_back(&lcs, a, b);
        arena_reset(&arena);
    }
    arena_release(&arena);
}

static void test_the_table_is_bounded(void **state) {
    (void)state;
    struct view none = {0};
    struct view value = view_of("", LIMIT_VALUE_BYTES); /* only its size is looked at */
    assert_true(lcs_fits(value, none));
    assert_true(lcs_fits(none, value));
    assert_true(lcs_fits(view_of("", 8192), view_of("", 16384)));
    assert_false(lcs_fits(view_of("", 8193), view_of("", 16384)));
    assert_false(lcs_fits(value, view_of("", 1)));
    assert_false(lcs_fits(value, value));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_as_the_textbook),
        cmocka_unit_test(test_the_table_is_bounded),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
