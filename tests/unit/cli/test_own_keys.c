#include "cli/copy/own_keys.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "base/rng.h"

enum { KEYS = 6, VALUES = 4, STEPS = 300, SEEDS = 50 };

static const char names[KEYS] = {0, 1, 2, 3, 4, 5};

/* The value 0 stands for a deletion. */
static struct key_copy copy_of(uint64_t key, uint64_t value) {
    return (struct key_copy){.key = view_of(&names[key], 1),
                             .state = value == 0 ? COPY_ABSENT : COPY_ENCODED,
                             .summary = {.digest = {value, 0}}};
}

static bool has_value(const struct own_keys *own, uint64_t key, uint64_t value) {
    const struct key_copy copy = copy_of(key, value);
    return own_keys_have_value(own, 0, &copy);
}

static void append(void *marker, struct view records) {
    buffer_append_view(marker, records);
}

static void a_continued_import_knows_the_last_two_values_and_no_other(void **state) {
    (void)state;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        struct rng rng;
        rng_init(&rng, seed);
        struct own_keys own;
        struct buffer marker = {0};
        uint64_t last[KEYS] = {0};
        own_keys_init(&own);
        for (int step = 0; step < STEPS; step++) {
            const uint64_t key = rng_below(&rng, KEYS);
            const uint64_t before = last[key];
            last[key] = (before + 1 + rng_below(&rng, VALUES - 1)) % VALUES;
            const struct key_copy copy = copy_of(key, last[key]);
            own_keys_note(&own, 0, &copy);
            append(&marker, buffer_view(&own.unsaved));
            buffer_clear(&own.unsaved);
            if (rng_below(&rng, 10) == 0) {
                buffer_clear(&marker);
                own_keys_compact(&own, append, &marker);
            }
            own_keys_release(&own);
            own_keys_init(&own);
            own_keys_load(&own, buffer_view(&marker));
            for (uint64_t value = 1; value < VALUES; value++) {
                assert_int_equal(has_value(&own, key, value), value == before || value == last[key]);
            }
            for (uint64_t other = 0; other < KEYS; other++) {
                assert_true(last[other] == 0 || has_value(&own, other, last[other]));
                assert_int_equal(own_keys_state(&own, 1, view_of(&names[other], 1)), OWN_KEY_UNKNOWN);
            }
        }
        own_keys_release(&own);
        buffer_release(&marker);
    }
}

static void any_value_is_its_own_only_while_a_key_is_rebuilt(void **state) {
    (void)state;
    const struct key_copy whole = copy_of(0, 1);
    struct own_keys own;
    own_keys_init(&own);
    own_keys_note_partial(&own, 0, whole.key);
    assert_true(has_value(&own, 0, 2));
    own_keys_note(&own, 0, &whole);
    assert_true(has_value(&own, 0, 1));
    assert_false(has_value(&own, 0, 2));
    own_keys_release(&own);
}

/* Any client can write to a marker. */
static void deleted_keys_are_forgotten_whatever_the_records_hold(void **state) {
    (void)state;
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        struct rng rng;
        rng_init(&rng, seed);
        struct own_keys own;
        struct buffer records = {0};
        for (uint64_t left = rng_below(&rng, 4000); left > 0; left--) {
            buffer_append_byte(&records, rng_below(&rng, 8) == 0 ? (uint8_t)rng_below(&rng, 5) : 0);
        }
        own_keys_init(&own);
        own_keys_load(&own, buffer_view(&records));
        const size_t present = own.map.size - own.deleted_count;
        own_keys_compact(&own, append, &records);
        own_keys_compact(&own, append, &records);
        assert_int_equal(own.map.size, present);
        assert_int_equal(own.deleted_count, 0);
        own_keys_release(&own);
        buffer_release(&records);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_continued_import_knows_the_last_two_values_and_no_other),
        cmocka_unit_test(any_value_is_its_own_only_while_a_key_is_rebuilt),
        cmocka_unit_test(deleted_keys_are_forgotten_whatever_the_records_hold),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
