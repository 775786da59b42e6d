#include "base/text/pattern.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/rng.h"

#include <stdlib.h>

enum { TEXT_BYTES_MAX = 1024 };

struct text {
    uint8_t bytes[TEXT_BYTES_MAX];
    size_t size;
};

static void append(struct text *text, const char *piece) {
    size_t size = strlen(piece);
    assert_true(text->size + size <= TEXT_BYTES_MAX);
    memcpy(text->bytes + text->size, piece, size);
    text->size += size;
}

/* ---- the reference: a backtracking matcher ---- */

static uint8_t fold(uint8_t byte, enum letter_case letters) {
    return letters == CASE_ASIDE && byte >= 'A' && byte <= 'Z' ? (uint8_t)(byte + ('a' - 'A')) : byte;
}

/* Advances `at` from just after the '[' to the ']' or the pattern's end. */
static bool class_matches(struct view pattern, size_t *at, uint8_t byte, enum letter_case letters) {
    bool is_negated = *at < pattern.size && pattern.data[*at] == '^';
    bool is_listed = false;
    for (*at += is_negated ? 1 : 0; *at < pattern.size && pattern.data[*at] != ']'; ++*at) {
        *at += pattern.data[*at] == '\\' && *at + 1 < pattern.size ? 1 : 0;
        uint8_t first = fold(pattern.data[*at], letters);
        *at += *at + 2 < pattern.size && pattern.data[*at + 1] == '-' ? 2 : 0;
        uint8_t last = fold(pattern.data[*at], letters);
        is_listed = is_listed || (first <= byte && byte <= last) || (last <= byte && byte <= first);
    }
    return is_listed != is_negated;
}

/* Advances `at` past the element. */
static bool element_matches(struct view pattern, size_t *at, uint8_t byte, enum letter_case letters) {
    uint8_t element = pattern.data[(*at)++];
    if (element == '[') {
        bool matches = class_matches(pattern, at, byte, letters);
        *at += *at < pattern.size ? 1 : 0;
        return matches;
    }
    if (element == '\\' && *at < pattern.size) {
        return fold(pattern.data[(*at)++], letters) == byte;
    }
    return element == '?' || fold(element, letters) == byte;
}

static bool reference_matches(struct view pattern, struct view name, enum letter_case letters) {
    size_t at = 0;
    size_t in_name = 0;
    size_t after_star = 0;
    size_t retry_from = SIZE_MAX;
    while (at < pattern.size || in_name < name.size) {
        if (at < pattern.size && pattern.data[at] == '*') {
            after_star = ++at;
            retry_from = in_name;
        } else if (at < pattern.size && in_name < name.size &&
                   element_matches(pattern, &at, fold(name.data[in_name], letters), letters)) {
            in_name++;
        } else if (retry_from < name.size) {
            at = after_star;
            in_name = ++retry_from;
        } else {
            return false;
        }
    }
    return true;
}

/* Returns how many of the two modes match. */
static unsigned compare(const struct text *pattern_text, const struct text *name_text) {
    static const enum letter_case modes[] = {CASE_COUNTS, CASE_ASIDE};
    struct view pattern = view_of(pattern_text->bytes, pattern_text->size);
    struct view name = view_of(name_text->bytes, name_text->size);
    unsigned matches = 0;
    for (size_t i = 0; i < 2; i++) {
        bool expected = reference_matches(pattern, name, modes[i]);
        struct pattern_budget budget = pattern_budget_for_short_names();
        if (pattern_matches(pattern, name, modes[i]) != expected ||
            pattern_matches_within(pattern, name, modes[i], &budget) != expected) {
            fail_msg("'%.*s' and '%.*s' in mode %zu: expected %d", (int)pattern.size, (const char *)pattern.data,
                     (int)name.size, (const char *)name.data, i, expected);
        }
        matches += expected ? 1 : 0;
    }
    return matches;
}

/* ---- tests ---- */

#define PICK(rng, choices) (choices)[rng_below((rng), sizeof(choices) / sizeof((choices)[0]))]

static void test_short_patterns_match_like_the_reference(void **state) {
    static const char *const in_pattern[] = {"*", "*", "*", "*", "?", "[",  "[", "]",    "]",
                                             "^", "-", "a", "a", "B", "\\", "b", "\x01", "\xf0"};
    static const char *const in_name[] = {"a", "a", "a", "b", "A", "B", "*", "]", "-", "\\", "^", "\x80", "\xff"};
    struct rng rng;
    unsigned matches = 0;
    (void)state;
    rng_init(&rng, 1);
    for (int round = 0; round < 200000; round++) {
        struct text pattern;
        struct text name;
        pattern.size = name.size = 0;
        for (uint64_t left = rng_below(&rng, 10); left > 0; left--) {
            append(&pattern, PICK(&rng, in_pattern));
        }
        for (uint64_t left = rng_below(&rng, 8); left > 0; left--) {
            append(&name, PICK(&rng, in_name));
        }
        matches += compare(&pattern, &name);
    }
    assert_true(matches > 10000);
}

/* Segments of up to 200 elements span several words of the search state. */
static void test_long_segments_match_like_the_reference(void **state) {
    static const char *const for_a[] = {"a", "a", "?", "[ac]", "[^b]", "\\a"};
    static const char *const for_b[] = {"b", "b", "?", "[b-d]"};
    enum { ROUNDS = 1000 };
    struct rng rng;
    unsigned matches = 0;
    (void)state;
    rng_init(&rng, 2);
    for (int round = 0; round < ROUNDS; round++) {
        struct text pattern = {"*", 1};
        struct text name = {.size = 0};
        while (name.size < 300) {
            append(&name, rng_below(&rng, 20) == 0 ? "b" : "a");
        }
        size_t from = rng_below(&rng, 100);
        size_t to = from + 1 + rng_below(&rng, 200);
        for (size_t i = from; i < to; i++) {
            append(&pattern, name.bytes[i] == 'a' ? PICK(&rng, for_a) : PICK(&rng, for_b));
        }
        append(&pattern, "*");
        name.bytes[rng_below(&rng, name.size)] = 'x';
        matches += compare(&pattern, &name);
    }
    assert_in_range(matches, ROUNDS, 2 * ROUNDS - 100);
}

/* `before`, then `count` times `byte`, then `after`. The caller frees the data. */
static struct view repeated(const char *before, char byte, size_t count, const char *after) {
    size_t start = strlen(before);
    char *text = malloc(start + count + strlen(after) + 1);
    assert_non_null(text);
    memcpy(text, before, start + 1);
    memset(text + start, byte, count);
    memcpy(text + start + count, after, strlen(after) + 1);
    return view_of_string(text);
}

static void release(struct view text) {
    free((void *)(uintptr_t)text.data);
}

/* A matcher that backtracks needs about 10^12 steps for each of these, and so does not finish. */
static void test_long_patterns_do_not_backtrack(void **state) {
    enum { SIZE = 1 << 20 };
    struct view name = repeated("", 'k', 2 * (size_t)SIZE, "");
    const struct view patterns[] = {repeated("*", 'k', SIZE, "b"), repeated("*", '?', SIZE, "b"),
                                    repeated("*", 'k', SIZE, "b*"), repeated("*[", 'b', SIZE, "]*")};
    (void)state;
    for (size_t i = 0; i < sizeof(patterns) / sizeof(patterns[0]); i++) {
        assert_false(pattern_matches(patterns[i], name, CASE_COUNTS));
        release(patterns[i]);
    }
    release(name);
}

static void test_complexity_limit(void **state) {
    static const struct {
        const char *before;
        const char *after;
        size_t count;
        char byte;
        bool is_complex;
    } cases[] = {
        {"*", "*", PATTERN_COMPLEXITY_MAX, '?', false},
        {"*", "*", PATTERN_COMPLEXITY_MAX + 1, '?', true},
        {"*?", "*", PATTERN_COMPLEXITY_MAX, 'a', true},
        {"[", "]", PATTERN_COMPLEXITY_MAX - 2, 'a', false},
        {"[", "]", PATTERN_COMPLEXITY_MAX - 1, 'a', true},
        {"", "", PATTERN_COMPLEXITY_MAX + 1, '*', false},
        {"", "", PATTERN_COMPLEXITY_MAX + 2, '*', true},
        {"*", "*", 100000, 'a', false},
        {"", "*", 100000, '?', false},
        {"*", "", 100000, '?', false},
    };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct view pattern = repeated(cases[i].before, cases[i].byte, cases[i].count, cases[i].after);
        assert_int_equal(pattern_is_complex(pattern), cases[i].is_complex);
        release(pattern);
    }
}

static void test_a_complex_pattern_is_matched_until_its_budget_is_spent(void **state) {
    enum { STEPS = 100000 };
    struct view pattern = repeated("*", '?', 3000, "b*");
    struct view cheap = repeated("", 'k', 3000, "b");
    struct view costly = repeated("", 'k', 6000, "b");
    struct pattern_budget budget = pattern_budget_for(pattern);
    (void)state;
    budget.steps_left = STEPS;
    assert_true(pattern_matches_within(pattern, cheap, CASE_COUNTS, &budget));
    assert_false(pattern_matches_within(pattern, VIEW("short"), CASE_COUNTS, &budget));
    assert_in_range(budget.steps_left, STEPS - 4000, STEPS - 3000);
    pattern_budget_extend(&budget, 1);
    assert_true(budget.steps_left > STEPS);
    assert_false(pattern_matches_within(pattern, costly, CASE_COUNTS, &budget));
    pattern_budget_extend(&budget, UINT32_MAX);
    assert_true(pattern_budget_is_spent(&budget));
    assert_false(pattern_matches_within(pattern, cheap, CASE_COUNTS, &budget));
    release(pattern);
    release(cheap);
    release(costly);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_short_patterns_match_like_the_reference),
        cmocka_unit_test(test_long_segments_match_like_the_reference),
        cmocka_unit_test(test_long_patterns_do_not_backtrack),
        cmocka_unit_test(test_complexity_limit),
        cmocka_unit_test(test_a_complex_pattern_is_matched_until_its_budget_is_spent),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
