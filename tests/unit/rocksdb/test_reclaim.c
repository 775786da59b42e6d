/* Garbage is measured in bytes, and its space comes back (rocksdb/space/). */
#include "filled_store.h"
#include "rocksdb/space/collection.h"
#include "rocksdb/space/rewrite.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { DATA_BYTES = 8 * MIB, LARGE = 2 * LARGE_VALUE_BYTES, MEDIUM = 16 * KIB, TOMBSTONE = 40 };

static struct filled_store store;

static void begin(enum leaf_family family, size_t segment_bytes) {
    store = (struct filled_store){.family = family, .segment_bytes = segment_bytes};
    folder_make_in_memory(&store.folder);
    filled_store_open(&store);
}

static void end(void) {
    filled_store_check(&store);
    filled_store_close(&store);
    folder_remove(&store.folder);
}

static uint64_t garbage_percent(void) {
    struct store_files files;
    filled_store_survey(&store, &files);
    const uint64_t garbage = garbage_estimate(&store.leaf->garbage, &files);
    store_files_release(&files);
    return garbage * 100 / (rocksdb_leaf_file_bytes(store.leaf) + 1);
}

/* After a partial survey, a collection could leave less garbage than the next one must free. */
static void await_empty_store(void) {
    (void)garbage_percent();
    filled_store_await_size(&store, MIB);
}

static void the_estimate_follows_flushes_in_compressed_tables_and_blob_files(void **state) {
    (void)state;
    for (uint32_t size = KIB; size <= LARGE_VALUE_BYTES; size *= 64) {
        begin(LEAF_OBJECTS, MIB);
        store.is_compressible = true;
        filled_store_write(&store, (struct key_series){0, DATA_BYTES / size, 1}, size);
        filled_store_compact(&store);
        assert_int_equal(garbage_percent(), 0);
        filled_store_write(&store, (struct key_series){0, DATA_BYTES / size, 2}, TOMBSTONE);
        filled_store_flush(&store);
        assert_in_range(garbage_percent(), 20, 80);
        end();
    }
}

static void a_few_large_records_among_many_small_ones_free_their_space(void **state) {
    static const struct {
        enum leaf_family family;
        uint32_t before;
        uint32_t after;
        bool restarts;
    } forms[] = {
        {LEAF_OBJECTS, LARGE, FILLED_DELETED, false}, {LEAF_OBJECTS, LARGE, TOMBSTONE, true},
        {LEAF_OBJECTS, MEDIUM, TOMBSTONE, false},     {LEAF_OBJECTS, MEDIUM, FILLED_DELETED, true},
        {LEAF_HINTS, MEDIUM, FILLED_DELETED, false},
    };
    (void)state;
    for (size_t i = 0; i < sizeof(forms) / sizeof(*forms); i++) {
        const struct key_series large = {0, DATA_BYTES / forms[i].before, 1};
        begin(forms[i].family, MIB);
        filled_store_write(&store, (struct key_series){large.end, FILLED_KEYS_MAX, 1}, 8);
        filled_store_write(&store, large, forms[i].before);
        filled_store_compact(&store);
        filled_store_write(&store, large, forms[i].after);
        if (forms[i].restarts) {
            filled_store_close(&store);
            filled_store_open(&store);
        }
        await_empty_store();
        end();
    }
}

static void garbage_that_never_left_the_wal_frees_its_space(void **state) {
    (void)state;
    const struct key_series keys = {0, 5 * MIB / MEDIUM, 1};
    begin(LEAF_OBJECTS, 2 * DATA_BYTES);
    filled_store_write(&store, keys, MEDIUM);
    filled_store_write(&store, keys, FILLED_DELETED);
    filled_store_await_size(&store, 4 * MIB);
    end();
}

static void a_dropped_range_frees_its_space(void **state) {
    (void)state;
    struct leaf_bulk drop = {.kind = LEAF_BULK_DROP, .ranges = {{{0, 1}, {0, 2}}}, .range_count = 1};
    for (uint32_t size = MEDIUM; size <= LARGE; size *= LARGE / MEDIUM) {
        begin(LEAF_OBJECTS, MIB);
        filled_store_write(&store, (struct key_series){0, DATA_BYTES / size, 1}, size);
        filled_store_compact(&store);
        assert_int_equal(garbage_percent(), 0);
        store.port->operations->submit_bulk(store.port, &drop, 1);
        assert_int_equal(leaf_await(store.port).status, LEAF_DONE);
        memset(store.sizes, 0, sizeof(store.sizes));
        await_empty_store();
        end();
    }
}

static void only_blob_files_with_garbage_are_rewritten(void **state) {
    enum { COUNT = DATA_BYTES / LARGE };
    struct store_files cold;
    struct store_files after;
    (void)state;
    begin(LEAF_OBJECTS, MIB);
    filled_store_write(&store, (struct key_series){0, COUNT, 1}, LARGE);
    filled_store_flush(&store);
    store_files_init(&cold, store.leaf, LEAF_OBJECTS);
    filled_store_write(&store, (struct key_series){COUNT, 3 * COUNT, 1}, LARGE);
    filled_store_write(&store, (struct key_series){COUNT, 3 * COUNT, 2}, FILLED_DELETED);
    filled_store_await_size(&store, 2 * DATA_BYTES + 6 * MIB);
    store_files_init(&after, store.leaf, LEAF_OBJECTS);
    assert_true(cold.count > cold.table_count);
    for (size_t i = cold.table_count; i < cold.count; i++) {
        assert_true(store_files_contain(&after, cold.items[i].id));
    }
    store_files_release(&cold);
    store_files_release(&after);
    end();
}

static void a_collection_runs_only_at_its_price(void **state) {
    (void)state;
    struct store_file items[] = {
        {.id = {1, false}, .bytes = 100},
        {.id = {2, true}, .bytes = 1000},
        {.id = {3, true}, .bytes = 100, .garbage_bytes = 30},
    };
    const struct store_files files = {.items = items, .count = 3, .table_count = 1};
    struct collection_plan plan;
    assert_false(collection_plan_make(&files, (struct collection_terms){.price = 16}, &plan));
    assert_true(collection_plan_make(&files, (struct collection_terms){.price = 64}, &plan));
    items[2].garbage_bytes = 60;
    assert_true(collection_plan_make(&files, (struct collection_terms){.price = 4}, &plan));
    assert_false(collection_plan_touches(&plan, &items[1]));
    assert_false(collection_plan_make(&files, (struct collection_terms){.price = 4, .gain_min_bytes = 60}, &plan));
    items[0].bytes = 1000;
    assert_false(collection_plan_make(&files, (struct collection_terms){.price = 4}, &plan));
}

static void blob_files_are_collected_before_a_fifth_of_them_is_garbage(void **state) {
    (void)state;
    struct store_file items[] = {
        {.id = {1, true}, .bytes = 100},
        {.id = {2, true}, .bytes = 100, .garbage_bytes = 30},
    };
    const struct store_files files = {.items = items, .count = 2};
    struct collection_plan plan;
    assert_true(collection_plan_make(&files, (struct collection_terms){.price = 4}, &plan));
    items[0].garbage_bytes = items[1].garbage_bytes = 15;
    assert_false(collection_plan_make(&files, (struct collection_terms){.price = 4}, &plan));
}

static void a_wrong_estimate_does_not_make_a_collection_exceed_its_budget(void **state) {
    struct store_files before;
    struct store_files after;
    uint64_t rewritten_bytes = 0;
    (void)state;
    begin(LEAF_OBJECTS, MIB / 4);
    filled_store_write(&store, (struct key_series){0, 3 * MIB / LARGE, 1}, LARGE);
    filled_store_flush(&store);
    filled_store_survey(&store, &before);
    for (size_t i = before.table_count; i < before.count; i++) {
        garbage_note_emptied(&store.leaf->garbage, LEAF_OBJECTS, before.items[i].id);
    }
    (void)collection_run(store.leaf, LEAF_OBJECTS, (struct collection_terms){.price = 4});
    store_files_init(&after, store.leaf, LEAF_OBJECTS);
    for (size_t i = after.table_count; i < after.count; i++) {
        rewritten_bytes += store_files_contain(&before, after.items[i].id) ? 0 : after.items[i].bytes;
    }
    assert_in_range(rewritten_bytes, MIB, 3 * MIB / 2);
    store_files_release(&before);
    store_files_release(&after);
    end();
}

static void a_slow_rewrite_lets_flushes_through(void **state) {
    struct store_files files;
    (void)state;
    begin(LEAF_OBJECTS, MIB);
    filled_store_write(&store, (struct key_series){0, 1, 1}, LARGE);
    filled_store_flush(&store);
    store_files_init(&files, store.leaf, LEAF_OBJECTS);
    struct rewrite rewrite = {.leaf = store.leaf, .family = LEAF_OBJECTS};
    rewrite_key(&rewrite, VIEW("begins the batch"));
    rewrite.batch_deadline = instant_now();
    rewrite_blob_file(&rewrite, files.items[files.table_count].id);
    assert_false(rewrite.is_locked);
    assert_true(rewrite_finish(&rewrite));
    store_files_release(&files);
    end();
}

static void *collect_repeatedly(void *collections) {
    while (atomic_load((atomic_int *)collections) > 0) {
        (void)garbage_percent();
        if (collection_run(store.leaf, LEAF_OBJECTS, (struct collection_terms){.price = 64})) {
            atomic_fetch_sub((atomic_int *)collections, 1);
        }
    }
    return NULL;
}

static void a_rewrite_never_replaces_a_newer_value(void **state) {
    enum { COUNT = 24 };
    static const uint32_t sizes[] = {LARGE_VALUE_BYTES, LARGE_VALUE_BYTES, TOMBSTONE, FILLED_DELETED};
    atomic_int collections = 10;
    pthread_t collector;
    struct rng rng;
    (void)state;
    rng_init(&rng, 1);
    begin(LEAF_OBJECTS, MIB);
    assert_int_equal(pthread_create(&collector, NULL, collect_repeatedly, &collections), 0);
    while (atomic_load(&collections) > 0) {
        const struct key_series keys = {(uint32_t)rng_below(&rng, 7), COUNT, (uint32_t)rng_between(&rng, 3, 7)};
        filled_store_write(&store, keys, sizes[rng_below(&rng, 4)]);
        filled_store_flush(&store);
        filled_store_check(&store);
    }
    pthread_join(collector, NULL);
    end();
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_estimate_follows_flushes_in_compressed_tables_and_blob_files),
        cmocka_unit_test(a_few_large_records_among_many_small_ones_free_their_space),
        cmocka_unit_test(garbage_that_never_left_the_wal_frees_its_space),
        cmocka_unit_test(a_dropped_range_frees_its_space),
        cmocka_unit_test(only_blob_files_with_garbage_are_rewritten),
        cmocka_unit_test(a_collection_runs_only_at_its_price),
        cmocka_unit_test(blob_files_are_collected_before_a_fifth_of_them_is_garbage),
        cmocka_unit_test(a_wrong_estimate_does_not_make_a_collection_exceed_its_budget),
        cmocka_unit_test(a_slow_rewrite_lets_flushes_through),
        cmocka_unit_test(a_rewrite_never_replaces_a_newer_value),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
