/* Records on shelves, by way of the table that moves them: they stay what they are, and leave no holes. */
#include "store/memory_table.h"

#include "base/rng.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { KEYS = 4000, ROUNDS = 12, GROWTH_BYTES = 100, HEAD_BYTES = 16 /* of a record: link, lengths, key */ };

static uint8_t noise[KEYS + 2 * SHELF_BYTES_MOST];

static bool always(struct view key) {
    (void)key;
    return true;
}

static void check(const struct memory_table *table, const size_t *sizes) {
    for (uint32_t key = 0; key < KEYS; key++) {
        struct view value = {0};
        assert_int_equal(memory_table_get(table, view_of(&key, sizeof(key)), &value), sizes[key] > 0);
        assert_true(view_equal(value, view_of(noise + key, sizes[key])));
    }
}

/* One in ten stays behind in each round: an allocator that moves nothing could give back none of its slabs. */
static void records_that_grow_leave_no_holes(void **state) {
    (void)state;
    static size_t sizes[KEYS];
    struct memory_table table;
    struct rng rng;
    rng_init(&rng, 3);
    rng_fill(&rng, noise, sizeof(noise));
    memory_table_init(&table, MEMORY_TABLE_NAMES);
    memory_table_let_move(&table, always);
    for (uint32_t round = 1; round <= ROUNDS; round++) {
        for (uint32_t key = 0; key < KEYS; key++) {
            if (round == 1 || sizes[key] == (round - 1) * GROWTH_BYTES) {
                sizes[key] += round > 1 && rng_below(&rng, 10) == 0 ? 0 : GROWTH_BYTES;
                memory_table_put(&table, view_of(&key, sizeof(key)), view_of(noise + key, sizes[key]));
            }
        }
        check(&table, sizes);
    }
    size_t full = (table.bytes + KEYS * SHELF_STEP_BYTES) / SHELF_BOARD_BYTES;
    assert_in_range(table.shelves.board_count, table.bytes / SHELF_BOARD_BYTES, full + ROUNDS);
    for (uint32_t i = 0; i < KEYS; i++) {
        uint32_t key = i % 50;
        sizes[key] = SHELF_BYTES_MOST - HEAD_BYTES - 4 + rng_below(&rng, 8); /* on a shelf, and too large for any */
        memory_table_put(&table, view_of(&key, sizeof(key)), view_of(noise + key, sizes[key]));
    }
    check(&table, sizes);
    for (uint32_t key = 0; key < KEYS; key++) {
        assert_true(memory_table_delete(&table, view_of(&key, sizeof(key))));
    }
    assert_int_equal(table.shelves.board_count, 0);
    memory_table_release(&table);
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(records_that_grow_leave_no_holes)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
