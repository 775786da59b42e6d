#include "base/rng.h"
#include "store/record_cache.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { KEYS = 3000, RECORD_BYTES_MAX = 5000, MIB = 1024 * 1024 };

/* Four keys share each hash and differ only in family or partition, and two such partitions share an index. */
static struct record_name name_of(uint32_t number, uint32_t *key) {
    *key = number / 4;
    struct view bytes = view_of(key, sizeof(*key));
    return (struct record_name){number % 2 == 0 ? LEAF_OBJECTS : LEAF_HINTS,
                                {(uint16_t)(*key % 5 + number / 2 % 2 * 1024)},
                                bytes,
                                hash64(bytes, 0)};
}

static struct view put(struct record_cache *cache, uint32_t number, uint8_t fill, size_t size) {
    uint8_t bytes[RECORD_BYTES_MAX];
    uint32_t key;
    struct record_name name = name_of(number, &key);
    memset(bytes, fill, size);
    return record_cache_put(cache, &name, view_of(bytes, size));
}

static bool get(struct record_cache *cache, uint32_t number, struct view *ret_record) {
    uint32_t key;
    struct record_name name = name_of(number, &key);
    record_cache_expect(cache, name.partition, name.hash);
    return record_cache_get(cache, &name, ret_record);
}

static void run_against_model(uint64_t seed, size_t budget, bool holds_all) {
    struct {
        bool exists;
        uint8_t fill;
        size_t size;
    } model[KEYS] = {0};
    struct record_cache cache;
    struct rng rng;
    rng_init(&rng, seed);
    record_cache_init(&cache, budget);
    for (uint32_t step = 0; step < 60000; step++) {
        uint32_t number = (uint32_t)rng_below(&rng, 1 + rng_below(&rng, KEYS));
        uint64_t action = rng_below(&rng, 10);
        struct view record;
        uint32_t key;
        if (action < 3) {
            model[number].exists = true;
            model[number].fill = (uint8_t)step;
            model[number].size = rng_below(&rng, step % 20 == 0 ? RECORD_BYTES_MAX : 40);
            (void)put(&cache, number, model[number].fill, model[number].size);
        } else if (action == 3) {
            struct record_name name = name_of(number, &key);
            record_cache_remove(&cache, &name);
            model[number].exists = false;
        } else if (action == 4) {
            record_cache_end_turn(&cache);
            assert_true(cache.bytes <= budget);
        } else if (get(&cache, number, &record)) {
            assert_true(model[number].exists);
            assert_int_equal(record.size, model[number].size);
            assert_true(record.size == 0 || record.data[record.size - 1] == model[number].fill);
        } else {
            assert_false(holds_all && model[number].exists);
        }
    }
    record_cache_release(&cache);
}

static void the_cache_returns_only_the_latest_record(void **state) {
    (void)state;
    run_against_model(1, 0, false);
    run_against_model(2, 4096, false);
    run_against_model(3, 100000, false);
    run_against_model(4, MIB, true);
}

static void overwrites_do_not_fill_a_large_budget_with_garbage(void **state) {
    (void)state;
    struct record_cache cache;
    record_cache_init(&cache, (size_t)1024 * MIB);
    for (uint32_t step = 0; step < 100000; step++) {
        (void)put(&cache, step % 1000, 1, 200 + step % 77 * 8);
        record_cache_end_turn(&cache);
    }
    assert_int_equal(cache.count, 1000);
    assert_true(cache.bytes < (size_t)2 * MIB);
    record_cache_release(&cache);
}

static void hot_records_outlast_a_stream_of_cold_ones(void **state) {
    (void)state;
    struct record_cache cache;
    struct view record;
    record_cache_init(&cache, MIB);
    for (uint32_t number = 0; number < 100000; number++) {
        (void)put(&cache, number, 1, 150);
        assert_true(get(&cache, number % 1000 / 10 * 10, &record));
        record_cache_end_turn(&cache);
    }
    assert_true(cache.count > MIB / 210);
    record_cache_release(&cache);
}

static void shrinking_within_a_turn_spares_borrowed_records(void **state) {
    (void)state;
    struct record_cache cache;
    struct view borrowed;
    struct view again;
    record_cache_init(&cache, MIB);
    for (uint32_t number = 0; number < 4000; number++) {
        (void)put(&cache, number, (uint8_t)number, 150);
    }
    record_cache_end_turn(&cache);
    assert_true(get(&cache, 7, &borrowed));
    record_cache_set_budget(&cache, 0);
    assert_true(cache.bytes < MIB / 8);
    assert_true(get(&cache, 7, &again));
    assert_ptr_equal(borrowed.data, again.data);
    record_cache_end_turn(&cache);
    assert_int_equal(cache.bytes, 0);
    record_cache_release(&cache);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_cache_returns_only_the_latest_record),
        cmocka_unit_test(overwrites_do_not_fill_a_large_budget_with_garbage),
        cmocka_unit_test(hot_records_outlast_a_stream_of_cold_ones),
        cmocka_unit_test(shrinking_within_a_turn_spares_borrowed_records),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
