#include "items/number.h"
#include "items/text.h"
#include "ring/database.h"
#include "ring/slot.h"
#include "tables/layout.h"

#include "base/rng.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { SEED = 11, ROUNDS = 4000, SLOTS = 16384 };

/* The bytes are those that the encoding of keys treats specially. */
static struct attribute draw_key(struct rng *rng, enum attribute_type type, struct arena *arena) {
    static const uint8_t alphabet[] = {0, 1, 0xfe, 0xff};
    struct attribute key = {.type = type};
    if (type == ATTRIBUTE_NUMBER) {
        const struct view text = FORMAT(arena, "%e%", text_of_integer(arena, (int64_t)rng_below(rng, 241) - 120),
                                        text_of_integer(arena, (int64_t)rng_below(rng, 5) - 2));
        assert_null(number_parse(text, arena, &key.bytes));
        return key;
    }
    const size_t size = (size_t)rng_between(rng, 1, 3);
    uint8_t *bytes = arena_take(arena, size);
    for (size_t i = 0; i < size; i++) {
        bytes[i] = alphabet[rng_below(rng, sizeof(alphabet))];
    }
    key.bytes = view_of(bytes, size);
    return key;
}

static int order_of(struct view a, struct view b) {
    const int order = view_compare(a, b);
    return (order > 0) - (order < 0);
}

/* Two items of one partition, in the table and in an index that orders them by `i` and then by the sort key `s`. */
static void check_two_items(struct rng *rng, struct arena *arena) {
    const enum attribute_type types[] = {ATTRIBUTE_BINARY, ATTRIBUTE_NUMBER};
    const struct key_attribute p = {.name = VIEW("p"), .type = types[rng_below(rng, 2)]};
    const struct key_attribute s = {.name = VIEW("s"), .type = types[rng_below(rng, 2)]};
    const struct key_attribute i = {.name = VIEW("i"), .type = types[rng_below(rng, 2)]};
    struct table_index indexes[] = {{.kind = INDEX_PRIMARY, .keys = {p, s}, .key_count = 2, .partition_key_count = 1},
                                    {.kind = rng_below(rng, 2) == 0 ? INDEX_LOCAL : INDEX_GLOBAL,
                                     .id = 1,
                                     .keys = {p, i},
                                     .key_count = 2,
                                     .partition_key_count = 1}};
    const struct table table = {.indexes = indexes, .index_count = 2, .bucket_count = 1};
    const struct attribute partition = draw_key(rng, p.type, arena);
    struct attribute keys[2][2]; /* by index, and then by item */
    struct attribute items[2];
    for (int item = 0; item < 2; item++) {
        keys[0][item] = draw_key(rng, s.type, arena);
        keys[1][item] = draw_key(rng, i.type, arena);
        struct named_attribute entries[] = {{p.name, partition}, {s.name, keys[0][item]}, {i.name, keys[1][item]}};
        items[item] = attribute_map_of(entries, 3, arena);
    }
    for (int index = 0; index < 2; index++) {
        const struct view first = row_of_item(&table, &indexes[index], items[0], arena);
        const struct view second = row_of_item(&table, &indexes[index], items[1], arena);
        const int order = order_of(keys[index][0].bytes, keys[index][1].bytes);
        assert_int_equal(order_of(first, second), order != 0 ? order : order_of(keys[0][0].bytes, keys[0][1].bytes));

        const struct view hash =
            row_prefix_of_hash(&indexes[index], partition_key_hash(&indexes[index], &partition), arena);
        const struct view start = row_prefix_add(hash, partition, true, arena);
        const struct view equal = row_prefix_add(start, keys[index][1], true, arena);
        const struct view longer = row_prefix_add(start, keys[index][1], false, arena);
        assert_int_equal(view_starts_with(first, equal), order == 0);
        assert_int_equal(view_compare(first, equal) >= 0, order >= 0);
        assert_int_equal(view_compare(first, row_prefix_end(equal, arena)) < 0, order <= 0);
        assert_int_equal(view_starts_with(first, longer), view_starts_with(keys[index][0].bytes, keys[index][1].bytes));
        assert_true(view_compare(first, row_prefix_of_hash(&indexes[index], HASHES, arena)) < 0);
    }
}

static void rows_have_the_order_of_their_keys(void **state) {
    struct arena arena = {0};
    struct rng rng;
    (void)state;
    print_message("seed %d\n", SEED);
    rng_init(&rng, SEED);
    for (int round = 0; round < ROUNDS; round++) {
        check_two_items(&rng, &arena);
        arena_reset(&arena);
    }
    arena_release(&arena);
}

static void buckets_are_spread_evenly_over_the_slots(void **state) {
    struct arena arena = {0};
    struct rng rng;
    (void)state;
    rng_init(&rng, SEED);
    for (int round = 0; round < 40; round++) {
        struct table_index indexes[] = {{.kind = INDEX_PRIMARY, .id = rng_next(&rng) >> 1},
                                        {.kind = INDEX_LOCAL, .id = 1}};
        const uint32_t count = round == 0 ? BUCKETS_MAX : (uint32_t)rng_between(&rng, 1, BUCKETS_MAX);
        const struct table table = {.indexes = indexes, .index_count = 2, .bucket_count = count};
        for (uint32_t bucket = 0; bucket < count; bucket++) {
            const struct view key = bucket_key(&table, &indexes[0], bucket, &arena);
            assert_int_equal(slot_of_key(key).value, (indexes[0].id + bucket * SLOTS / count) % SLOTS);
            assert_true(key_is_internal(key));
            assert_true(view_equal(bucket_key(&table, &indexes[1], bucket, &arena), key));
        }
        assert_int_equal(directory_find(&table, indexes, 0).bucket, 0);
        assert_int_equal(directory_find(&table, indexes, HASHES - 1).bucket, count - 1);
        arena_reset(&arena);
    }
    arena_release(&arena);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(rows_have_the_order_of_their_keys),
        cmocka_unit_test(buckets_are_spread_evenly_over_the_slots),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
