#include "budget.h"
#include "base/ranked.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/ranked_leaf.h"
#include "base/rng.h"

#include <endian.h>
#include <stdlib.h>

enum { NAMES_MOST = 3000, NAME_BYTES_MOST = 64 * 1024 };

/* What the set must equal: its entries in an array. The names are those of a table, which outlives both. */
struct plain {
    struct ranked_entry entries[NAMES_MOST];
    size_t count;
};

struct trial {
    struct blobs blobs;
    struct ranked ranked;
    struct plain plain;
    struct rng rng;
    struct view names[NAMES_MOST];
    size_t name_count;
    const double *scores;
    size_t score_count;
};

static int entry_compare(const struct ranked_entry *a, const struct ranked_entry *b) {
    return a->score < b->score ? -1 : a->score > b->score ? 1 : view_compare(a->name, b->name);
}

static size_t plain_before(const struct plain *plain, const struct ranked_entry *entry) {
    size_t low = 0;
    for (size_t high = plain->count; low < high;) {
        size_t middle = (low + high) / 2;
        if (entry_compare(&plain->entries[middle], entry) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static bool plain_holds(const struct plain *plain, size_t at, const struct ranked_entry *entry) {
    return at < plain->count && entry_compare(&plain->entries[at], entry) == 0;
}

static void assert_entry(const struct ranked_entry *entry, const struct ranked_entry *expected) {
    assert_true(entry->score >= expected->score && entry->score <= expected->score);
    assert_true(view_equal(entry->name, expected->name));
}

/* ---- trials ---- */

/* Names share beginnings, end in zeros, or go on far beyond what a leaf has room for. */
static struct view random_name(struct rng *rng, size_t bytes_most, size_t number) {
    size_t size = rng_below(rng, 1 + rng_below(rng, bytes_most));
    uint8_t *name = malloc(size + sizeof(uint16_t));
    assert_non_null(name);
    memset(name, rng_chance(rng, 500000) ? 0 : 'a', size);
    uint16_t unique = (uint16_t)number;
    memcpy(name + size, &unique, sizeof(unique));
    return view_of(name, size + sizeof(unique));
}

static struct trial *trial_new(uint64_t seed, size_t name_count, size_t name_bytes_most, const double *scores,
                               size_t score_count) {
    struct trial *trial = calloc(1, sizeof(*trial));
    assert_non_null(trial);
    blobs_init(&trial->blobs);
    ranked_init(&trial->ranked, &trial->blobs);
    rng_init(&trial->rng, seed);
    trial->name_count = name_count;
    trial->scores = scores;
    trial->score_count = score_count;
    trial->names[0] = view_of(NULL, 0);
    for (size_t i = 1; i < name_count; i++) {
        trial->names[i] = random_name(&trial->rng, name_bytes_most, i);
    }
    return trial;
}

static void trial_free(struct trial *trial) {
    ranked_release(&trial->ranked);
    ranked_check(&trial->ranked);
    assert_int_equal(trial->blobs.bytes_in_use, 0);
    blobs_release(&trial->blobs);
    for (size_t i = 1; i < trial->name_count; i++) {
        free((void *)(uintptr_t)trial->names[i].data);
    }
    free(trial);
}

static struct ranked_entry random_entry(struct trial *trial) {
    return (struct ranked_entry){trial->scores[rng_below(&trial->rng, trial->score_count)],
                                 trial->names[rng_below(&trial->rng, trial->name_count)]};
}

static void add(struct trial *trial, struct ranked_entry entry) {
    struct plain *plain = &trial->plain;
    size_t at = plain_before(plain, &entry);
    bool is_new = !plain_holds(plain, at, &entry);
    assert_int_equal(ranked_add(&trial->ranked, entry.score, entry.name), is_new);
    if (is_new) {
        memmove(&plain->entries[at + 1], &plain->entries[at], sizeof(entry) * (plain->count - at));
        plain->entries[at] = entry;
        plain->count++;
    }
}

static void drop(struct trial *trial, struct ranked_entry entry) {
    struct plain *plain = &trial->plain;
    size_t at = plain_before(plain, &entry);
    bool is_there = plain_holds(plain, at, &entry);
    assert_int_equal(ranked_remove(&trial->ranked, entry.score, entry.name), is_there);
    if (is_there) {
        plain->count--;
        memmove(&plain->entries[at], &plain->entries[at + 1], sizeof(entry) * (plain->count - at));
    }
}

/* The entry is found in the set itself, as those who pop do. */
static void pop(struct trial *trial, size_t rank) {
    struct ranked_entry entry;
    assert_int_equal(ranked_at(&trial->ranked, rank, &entry), rank < trial->plain.count);
    if (rank < trial->plain.count) {
        assert_entry(&entry, &trial->plain.entries[rank]);
        assert_true(ranked_remove(&trial->ranked, entry.score, entry.name));
        trial->plain.count--;
        memmove(&trial->plain.entries[rank], &trial->plain.entries[rank + 1],
                sizeof(entry) * (trial->plain.count - rank));
    }
}

static void compare_one(struct trial *trial) {
    const struct plain *plain = &trial->plain;
    struct ranked_entry entry = random_entry(trial);
    assert_int_equal(ranked_before(&trial->ranked, entry.score, entry.name), plain_before(plain, &entry));
    size_t less = 0;
    size_t equal = 0;
    for (size_t i = 0; i < plain->count; i++) {
        less += plain->entries[i].score < entry.score;
        equal += plain->entries[i].score <= entry.score;
    }
    assert_int_equal(ranked_before_score(&trial->ranked, entry.score, false), less);
    assert_int_equal(ranked_before_score(&trial->ranked, entry.score, true), equal);
}

static void compare_all(struct trial *trial) {
    const struct plain *plain = &trial->plain;
    ranked_check(&trial->ranked);
    assert_int_equal(trial->ranked.count, plain->count);
    assert_int_equal(trial->ranked.bytes, trial->blobs.bytes_in_use);
    size_t from = rng_below(&trial->rng, plain->count + 2);
    struct ranked_cursor cursor = ranked_from(&trial->ranked, from);
    struct ranked_entry entry;
    for (size_t i = from; i < plain->count; i++) {
        assert_true(ranked_next(&cursor, &entry));
        assert_entry(&entry, &plain->entries[i]);
    }
    assert_false(ranked_next(&cursor, &entry));
    assert_false(ranked_next(&cursor, &entry));
}

/* Grows and shrinks in turns, so that nodes come and go; now and then all is taken from one end. */
static void run(struct trial *trial, int rounds) {
    for (int round = 0; round < rounds; round++) {
        bool is_growing = round / 4000 % 2 == 0;
        if (rng_chance(&trial->rng, is_growing ? 800000 : 200000)) {
            add(trial, random_entry(trial));
        } else if (rng_chance(&trial->rng, 500000)) {
            drop(trial, random_entry(trial));
        } else {
            size_t count = trial->plain.count;
            size_t ranks[] = {0, count == 0 ? 0 : count - 1, rng_below(&trial->rng, count + 1)};
            pop(trial, ranks[rng_below(&trial->rng, 3)]);
        }
        compare_one(trial);
        if (round % 250 == 0) {
            compare_all(trial);
        }
        if (round % 9000 == 8999) {
            for (bool is_first = rng_chance(&trial->rng, 500000); trial->plain.count > 0;) {
                pop(trial, is_first ? 0 : trial->plain.count - 1);
            }
            compare_all(trial);
            assert_int_equal(trial->blobs.bytes_in_use, 0);
        }
        if (trial->plain.count == NAMES_MOST) {
            pop(trial, rng_below(&trial->rng, NAMES_MOST));
        }
    }
}

static const double mixed_scores[] = {
    0, 1, 2, 3, -1, 0.1, 1e300, -1e-300, 1700000000, __builtin_inf(), -__builtin_inf()};

static void test_against_an_array(void **state) {
    (void)state;
    static const struct {
        size_t names;
        size_t name_bytes_most;
        size_t scores;
    } shapes[] = {
        {5, 10, 11}, {NAMES_MOST, 4, 1}, {NAMES_MOST, 4, 11}, {NAMES_MOST, 30, 5}, {NAMES_MOST, 300, 11}, {300, 20, 2},
    };
    for (size_t i = 0; i < sizeof(shapes) / sizeof(shapes[0]); i++) {
        struct trial *trial =
            trial_new(100 + i, shapes[i].names, shapes[i].name_bytes_most, mixed_scores, shapes[i].scores);
        run(trial, 9000 + BUDGET(21000));
        trial_free(trial);
    }
}

static void test_long_names(void **state) {
    (void)state;
    struct trial *trial = trial_new(7, 200, NAME_BYTES_MOST - 2, mixed_scores, 3);
    run(trial, 10000);
    trial_free(trial);
}

/* Scores of all widths: a leaf of short ones has to become several when the first wide one comes. */
static void test_random_scores(void **state) {
    (void)state;
    static double scores[NAMES_MOST];
    struct rng rng;
    rng_init(&rng, 5);
    for (size_t i = 0; i < NAMES_MOST; i++) {
        scores[i] = (double)rng_below(&rng, (uint64_t)1 << rng_below(&rng, 50)) / (rng_chance(&rng, 900000) ? 1 : 3);
    }
    struct trial *trial = trial_new(8, 2000, 12, scores, NAMES_MOST);
    run(trial, 40000);
    trial_free(trial);
}

/* The most entries that a leaf can hold, all of score 0, and then one that needs the most room for its score and name.
 */
static void test_a_wide_score_among_narrow_ones(void **state) {
    (void)state;
    struct blobs blobs;
    blobs_init(&blobs);
    struct ranked ranked;
    ranked_init(&ranked, &blobs);
    uint64_t count = 0;
    for (uint32_t first = 0; first < 256; first++) {
        uint8_t name[2] = {(uint8_t)first, 0};
        count += ranked_add(&ranked, 0, view_of(name, 1));
        if (first < 63) {
            count += ranked_add(&ranked, 0, view_of(name, 2));
        }
    }
    assert_int_equal(count, 256 + 63);
    size_t one_leaf = ranked.bytes;
    assert_true(one_leaf < 4 * RANKED_LEAF_BYTES);
    static const uint8_t longest[RANKED_NAME_INSIDE_MOST] = {100};
    assert_true(ranked_add(&ranked, 0.1, view_of(longest, sizeof(longest))));
    ranked_check(&ranked);
    assert_int_equal(ranked.bytes, one_leaf + 4 * RANKED_LEAF_BYTES);
    assert_true(ranked_remove(&ranked, 0.1, view_of(longest, sizeof(longest))));
    ranked_check(&ranked);
    ranked_release(&ranked);
    assert_int_equal(blobs.bytes_in_use, 0);
    blobs_release(&blobs);
}

enum { TALL_COUNT = 30000 };

/* Adds numbers in one order and removes them in the other. Few go into a leaf, so that there are four levels; all names
 * begin alike, for longer than inner nodes tell. */
static void grow_tall(const uint32_t *added, const uint32_t *removed) {
    struct blobs blobs;
    blobs_init(&blobs);
    struct ranked ranked;
    ranked_init(&ranked, &blobs);
    uint8_t name[100] = {0};
    for (uint32_t i = 0; i < 2 * TALL_COUNT; i++) {
        bool is_added = i < TALL_COUNT;
        uint32_t number = is_added ? added[i] : removed[i - TALL_COUNT];
        uint32_t ordered = htobe32(number);
        memcpy(name + 50, &ordered, sizeof(ordered));
        if (is_added) {
            assert_true(ranked_add(&ranked, 7, view_of(name, sizeof(name))));
        }
        if (i == TALL_COUNT) {
            assert_int_equal(ranked.height, 3);
            assert_int_equal(ranked_before(&ranked, 7, view_of(name, sizeof(name))), number);
        }
        if (!is_added) {
            assert_true(ranked_remove(&ranked, 7, view_of(name, sizeof(name))));
        }
        if (i % 1000 == 0) {
            ranked_check(&ranked);
        }
    }
    assert_int_equal(ranked.count, 0);
    assert_int_equal(blobs.bytes_in_use, 0);
    ranked_release(&ranked);
    blobs_release(&blobs);
}

static void test_tall(void **state) {
    (void)state;
    static uint32_t orders[3][TALL_COUNT]; /* up, down, mixed */
    struct rng rng;
    rng_init(&rng, 31);
    for (uint32_t i = 0; i < TALL_COUNT; i++) {
        orders[0][i] = i;
        orders[1][i] = TALL_COUNT - 1 - i;
        uint32_t other = (uint32_t)rng_below(&rng, i + 1);
        orders[2][i] = orders[2][other];
        orders[2][other] = i;
    }
    for (size_t i = 0; i < 9; i++) {
        grow_tall(orders[i / 3], orders[i % 3]);
    }
}

static void test_zeros_and_infinities(void **state) {
    (void)state;
    struct blobs blobs;
    blobs_init(&blobs);
    struct ranked ranked;
    ranked_init(&ranked, &blobs);
    struct ranked_entry entry;
    assert_false(ranked_at(&ranked, 0, &entry));
    assert_false(ranked_remove(&ranked, 0, VIEW("a")));
    assert_int_equal(ranked_before_score(&ranked, __builtin_inf(), true), 0);
    assert_true(ranked_add(&ranked, -0.0, VIEW("a")));
    assert_false(ranked_add(&ranked, 0.0, VIEW("a")));
    assert_true(ranked_at(&ranked, 0, &entry));
    assert_false(__builtin_signbit(entry.score));
    assert_true(ranked_add(&ranked, __builtin_inf(), VIEW("")));
    assert_true(ranked_add(&ranked, -__builtin_inf(), VIEW("z")));
    assert_int_equal(ranked_before(&ranked, -0.0, VIEW("a")), 1);
    assert_int_equal(ranked_before(&ranked, __builtin_inf(), VIEW("")), 2);
    assert_int_equal(ranked_before_score(&ranked, -__builtin_inf(), false), 0);
    assert_int_equal(ranked_before_score(&ranked, -0.0, true), 2);
    assert_true(ranked_remove(&ranked, -0.0, VIEW("a")));
    ranked_check(&ranked);
    ranked_release(&ranked);
    assert_int_equal(blobs.bytes_in_use, 0);
    blobs_release(&blobs);
}

/* A queue that goes on for long: what comes at one end and leaves at the other is packed densely and leaves nothing. */
static void test_queue(void **state) {
    (void)state;
    struct blobs blobs;
    blobs_init(&blobs);
    struct ranked ranked;
    ranked_init(&ranked, &blobs);
    enum { LENGTH = 20000, PUSHED = 200000 };
    for (uint32_t i = 0; i < PUSHED; i++) {
        uint8_t name[12] = {(uint8_t)(i >> 24), (uint8_t)(i >> 16), (uint8_t)(i >> 8), (uint8_t)i};
        assert_true(ranked_add(&ranked, 0, view_of(name, sizeof(name))));
        if (ranked.count > LENGTH) {
            struct ranked_entry entry;
            assert_true(ranked_at(&ranked, 0, &entry));
            assert_true(ranked_remove(&ranked, entry.score, entry.name));
        }
        if (i % 20000 == 0) {
            ranked_check(&ranked);
        }
    }
    assert_true(ranked.bytes < LENGTH * (sizeof(uint8_t[12]) + 5));
    uint32_t steps = 1;
    for (size_t bytes = ranked.bytes; !ranked_release_some(&ranked, 7); bytes = ranked.bytes, steps++) {
        assert_true(ranked.bytes < bytes);
    }
    assert_true(steps > 20);
    assert_int_equal(blobs.bytes_in_use, 0);
    blobs_release(&blobs);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_against_an_array),
        cmocka_unit_test(test_long_names),
        cmocka_unit_test(test_random_scores),
        cmocka_unit_test(test_a_wide_score_among_narrow_ones),
        cmocka_unit_test(test_tall),
        cmocka_unit_test(test_zeros_and_infinities),
        cmocka_unit_test(test_queue),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
