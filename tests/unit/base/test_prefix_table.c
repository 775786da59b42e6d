#include "base/prefix_table.h"
#include "base/rng.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

enum { SEED = 1, SUBSCRIBERS = 60, TEXT_BYTES = 2 * PREFIX_BLOCK_BYTES + 4 };

/* Short texts, and texts that differ only around the end of a block. */
static struct view draw_text(struct rng *rng, uint8_t text[TEXT_BYTES]) {
    const size_t common = rng_below(rng, 3) * (PREFIX_BLOCK_BYTES - 1);
    const size_t size = common + rng_below(rng, 5);
    for (size_t i = 0; i < size; i++) {
        text[i] = i < common ? 0 : (uint8_t)rng_below(rng, 2);
    }
    return view_of(text, size);
}

static void test_matches_equal_those_of_a_linear_search(void **state) {
    (void)state;
    struct prefix_subscription subscriptions[SUBSCRIBERS];
    struct prefix_table table;
    struct rng rng;
    uint8_t text[TEXT_BYTES];
    rng_init(&rng, SEED);
    prefix_table_init(&table);
    for (size_t i = 0; i < SUBSCRIBERS; i++) {
        prefix_table_add(&table, &subscriptions[i], draw_text(&rng, text));
    }
    for (int round = 0; round < 2000; round++) {
        struct prefix_subscription *replaced = &subscriptions[rng_below(&rng, SUBSCRIBERS)];
        prefix_table_remove(&table, replaced);
        const struct view prefix = draw_text(&rng, text);
        const bool is_new = prefix_table_find(&table, prefix) == NULL;
        prefix_table_add(&table, replaced, prefix);
        assert_int_equal(prefix_subscription_is_alone(replaced), is_new);

        const struct view key = draw_text(&rng, text);
        unsigned found[SUBSCRIBERS] = {0};
        for (const struct prefix_subscription *match = NULL;
             (match = prefix_table_match(&table, key, match)) != NULL;) {
            found[match - subscriptions]++;
        }
        for (size_t i = 0; i < SUBSCRIBERS; i++) {
            assert_int_equal(found[i], view_starts_with(key, subscriptions[i].prefix->text));
        }
    }
    for (size_t i = 0; i < SUBSCRIBERS; i++) {
        prefix_table_remove(&table, &subscriptions[i]);
    }
    assert_int_equal(table.blobs.bytes_in_use, 0);
    prefix_table_release(&table);
}

static void test_prefixes_with_a_long_common_start_do_not_collide(void **state) {
    (void)state;
    struct prefix_subscription subscriptions[SUBSCRIBERS];
    struct prefix_table table;
    uint8_t text[1000] = {0};
    prefix_table_init(&table);
    for (size_t i = 0; i < SUBSCRIBERS; i++) {
        text[sizeof(text) - 1] = (uint8_t)i;
        prefix_table_add(&table, &subscriptions[i], view_of(text, sizeof(text)));
        assert_null(map_next(&subscriptions[i].prefix->node));
    }
    prefix_table_release(&table);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_matches_equal_those_of_a_linear_search),
        cmocka_unit_test(test_prefixes_with_a_long_common_start_do_not_collide),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
