/* Bounds on the space that trees take, and on the nodes and memory that calls use. */
#include "tree_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/hashing/hash.h"
#include "tree/path.h"

enum { ENTRIES = 10000, LARGE_BYTES = 1 << 20, LONG_KEY_BYTES = 70000 };

static uint64_t scattered(uint64_t number) {
    return hash64(view_of(&number, sizeof(number)), 0);
}

static void put_number(struct rig *rig, uint8_t kind, uint64_t number) {
    struct number_key key;
    tree_put(&rig->trees[MEASURED], number_key(&key, kind, number), VIEW("some value"));
}

static void remove_number(struct rig *rig, uint8_t kind, uint64_t number) {
    struct number_key key;
    assert_true(tree_remove(&rig->trees[MEASURED], number_key(&key, kind, number)));
}

static void fill_scattered(struct rig *rig, uint64_t count) {
    rig_init(rig, normal_limits);
    for (uint64_t i = 0; i < count; i++) {
        put_number(rig, 1, scattered(i));
    }
}

static size_t fill_percent(struct rig *rig) {
    rig_commit(rig);
    struct rig_shape shape = rig_check(rig);
    return 100 * shape.leaf_bytes / (shape.leaves * rig->limits.leaf_bytes);
}

/* Queues grow in both directions, with some unrelated entries beyond both ends. */
static void test_queues_fill_their_leaves(void **state) {
    (void)state;
    const uint64_t unrelated_counts[] = {0, 1, 12, 300};
    const int64_t steps[] = {1, -1, 1000003, -1000003};
    for (size_t i = 0; i < 16; i++) {
        struct rig rig;
        rig_init(&rig, normal_limits);
        for (uint64_t j = 0; j < unrelated_counts[i / 4]; j++) {
            put_number(&rig, 0, j);
            put_number(&rig, 2, j);
        }
        uint64_t step = (uint64_t)steps[i % 4];
        uint64_t start = UINT64_C(1) << 63;
        for (uint64_t j = 0; j < 5000; j++) {
            put_number(&rig, 1, start + j * step);
            if (j >= 3500) {
                remove_number(&rig, 1, start + (j - 3500) * step);
            }
        }
        assert_in_range(fill_percent(&rig), 90, 100);
        assert_in_range(rig_check(&rig).levels[MEASURED], 2, 4);
        rig_release(&rig);
    }
}

static void test_consecutive_keys_take_four_bytes_each(void **state) {
    (void)state;
    struct rig rig;
    rig_init(&rig, normal_limits);
    struct number_key key;
    for (uint64_t i = 0; i < ENTRIES; i++) {
        tree_put(&rig.trees[COUNTED], number_key(&key, 1, i), VIEW(""));
    }
    rig_commit(&rig);
    assert_true(rig.written_bytes < ENTRIES * 42 / 10);
    rig_release(&rig);
}

static void test_random_removals_merge_leaves_until_the_tree_is_inline(void **state) {
    (void)state;
    struct rig rig;
    fill_scattered(&rig, ENTRIES);
    assert_in_range(fill_percent(&rig), 60, 100);
    for (uint64_t i = ENTRIES; i-- > 5;) {
        remove_number(&rig, 1, scattered(i));
        if (i == ENTRIES / 2 || i == ENTRIES / 10 || i == ENTRIES / 50) {
            assert_in_range(fill_percent(&rig), 40, 100);
        }
    }
    rig_commit(&rig);
    assert_true(tree_is_inline(&rig.trees[MEASURED]));
    assert_int_equal(rig.record_count, 0);
    rig_release(&rig);
}

static void test_a_range_removal_reads_only_its_edges(void **state) {
    (void)state;
    struct rig rig;
    rig_init(&rig, small_limits);
    for (uint64_t i = 0; i < ENTRIES; i++) {
        put_number(&rig, 1, i);
    }
    rig_commit(&rig);
    struct rig_shape shape = rig_check(&rig);
    struct number_key first;
    struct number_key end;
    struct key_range range = {number_key(&first, 1, 1), number_key(&end, 1, ENTRIES - 1)};
    assert_int_equal(tree_summarise(&rig.trees[MEASURED], range).count, ENTRIES - 2);
    assert_true(rig.loads <= 2 * (size_t)shape.levels[MEASURED]);
    assert_int_equal(tree_remove_range(&rig.trees[MEASURED], range).count, ENTRIES - 2);
    assert_true(rig.loads <= 2 * (size_t)shape.levels[MEASURED]);
    rig_commit(&rig);
    assert_true(tree_is_inline(&rig.trees[MEASURED]));

    size_t records = rig.record_count;
    forest_collect(rig.forest, 10);
    rig_commit(&rig);
    assert_in_range(records - rig.record_count, 1, 30);
    forest_collect(rig.forest, UINT32_MAX);
    assert_true(rig.loads <= records - shape.leaves + shape.levels[MEASURED]);
    rig_commit(&rig);
    assert_int_equal(rig.record_count, 0);
    rig_release(&rig);
}

static void test_memory_follows_what_is_touched(void **state) {
    (void)state;
    struct rig rig;
    fill_scattered(&rig, 3 * (uint64_t)ENTRIES);
    size_t arena_used = arena_bytes(&rig.arena);
    rig_commit(&rig);
    assert_true(arena_used < 4 * rig.written_bytes);

    size_t levels = rig_check(&rig).levels[MEASURED];
    struct number_key key;
    struct view value;
    assert_true(tree_get(&rig.trees[MEASURED], number_key(&key, 1, scattered(7)), &value));
    tree_put(&rig.trees[MEASURED], number_key(&key, 1, scattered(7)), VIEW("next value"));
    assert_int_equal(rig.loads, levels - 1);
    assert_true(arena_bytes(&rig.arena) < 3000 + 1200 * levels);
    rig_commit(&rig);

    put_number(&rig, 1, scattered(8));
    rig_commit(&rig);
    assert_int_equal(rig.written_bytes, 0);
    rig_release(&rig);
}

/* A write looks an element up, replaces it, and then reads it for its delta. The three share one search. */
static void test_a_seek_after_a_put_finds_the_new_entry(void **state) {
    (void)state;
    const struct forest_limits limits[] = {tiny_limits, small_limits, normal_limits};
    for (size_t i = 0; i < 3; i++) {
        struct rig rig;
        rig_init(&rig, limits[i]);
        for (uint64_t j = 0; j < 3000; j++) {
            struct tree *tree = &rig.trees[MEASURED];
            struct number_key bytes;
            struct view key = number_key(&bytes, 1, scattered(j % 700));
            struct view value = view_slice(VIEW("a value whose size goes up and down"), 0, 1 + scattered(j) % 35);
            struct view found;
            struct tree_cursor cursor;
            assert_int_equal(tree_get(tree, key, &found), j >= 700);
            tree_put(tree, key, value);
            assert_true(tree_get(tree, key, &found) && view_equal(found, value));
            assert_true(tree_seek(&cursor, tree, key) && view_equal(cursor.key, key) &&
                        view_equal(cursor.value, value));
            uint64_t rank = tree_rank(tree, key);
            assert_true(!tree_next(&cursor) || tree_rank(tree, cursor.key) == rank + 1);
            if (j % 5 == 0) {
                rig_commit(&rig);
            }
        }
        rig_commit(&rig);
        rig_check(&rig);
        rig_release(&rig);
    }
}

static void test_division_gives_parts_of_similar_size(void **state) {
    (void)state;
    for (uint64_t entries = 15; entries < 5000; entries *= 4) {
        struct rig rig;
        fill_scattered(&rig, entries);
        struct view keys[5] = {0};
        uint32_t parts = 1 + tree_divide(&rig.trees[MEASURED], (struct key_range){0}, 3, keys + 1);
        assert_in_range(parts, 2, 4);
        for (size_t i = 0; i < parts; i++) {
            uint64_t count = tree_summarise(&rig.trees[MEASURED], (struct key_range){keys[i], keys[i + 1]}).count;
            assert_in_range(count, entries / parts / 3, 2 * entries / parts);
        }
        rig_release(&rig);
    }
}

static uint8_t large[LARGE_BYTES];

static void test_a_large_entry_is_written_once(void **state) {
    (void)state;
    struct rig rig;
    rig_init(&rig, normal_limits);
    struct number_key key;
    tree_put(&rig.trees[MEASURED], number_key(&key, 1, 1000), view_of(large, sizeof(large)));
    rig_commit(&rig);
    assert_true(rig.roots[MEASURED].size < 100);
    for (uint64_t i = 0; i < 800; i++) {
        uint64_t distance = 200 - i / 2 % 200;
        (i < 400 ? put_number : remove_number)(&rig, 1, i % 2 == 0 ? 1000 - distance : 1000 + distance);
        assert_true(arena_bytes(&rig.arena) < 20000);
        rig_commit(&rig);
        assert_true(rig.written_bytes < 5000);
        if (i == 399) {
            assert_true(rig_check(&rig).leaves < 16);
        }
    }
    assert_int_equal(rig.record_count, 1);
    rig_release(&rig);
}

static void test_long_keys_keep_the_tree_shallow(void **state) {
    (void)state;
    struct rig rig;
    rig_init(&rig, normal_limits);
    for (uint8_t i = 0; i < 64; i++) {
        large[LONG_KEY_BYTES - 1] = (uint8_t)(i * 37);
        tree_put(&rig.trees[COUNTED], view_of(large, LONG_KEY_BYTES), VIEW(""));
    }
    rig_commit(&rig);
    assert_in_range(rig_check(&rig).levels[COUNTED], 2, 7);
    assert_true(rig.roots[COUNTED].size <= normal_limits.root_bytes);
    assert_int_equal(tree_summarise(&rig.trees[COUNTED], (struct key_range){0}).count, 64);
    rig_release(&rig);
}

/* With tiny limits every inner node has two or three children, so these patterns come closest to a binary tree. */
static void test_depth_is_logarithmic(void **state) {
    (void)state;
    for (int pattern = 0; pattern < 4; pattern++) {
        struct rig rig;
        rig_init(&rig, tiny_limits);
        for (uint64_t i = 0; i < 2048; i++) {
            const uint64_t numbers[] = {i, ~i, i % 2 == 0 ? i : ~i, i};
            put_number(&rig, 1, numbers[pattern]);
            if (pattern == 3 && i >= 16) {
                remove_number(&rig, 1, i - 16);
            }
        }
        rig_commit(&rig);
        assert_in_range(rig_check(&rig).levels[MEASURED], 2, pattern == 3 ? 6 : 13);
        rig_release(&rig);
    }
}

/* A search from the root resets the path's count of visited nodes. */
static size_t is_searched_from_root(struct tree *tree, uint64_t number) {
    struct number_key key;
    struct view value;
    if (tree->lookup->path != NULL) {
        tree->lookup->path->visited = SIZE_MAX;
    }
    if (!tree_get(tree, number_key(&key, 1, number), &value)) {
        tree_put(tree, number_key(&key, 1, number), VIEW("some value"));
    }
    return tree->lookup->path->visited != SIZE_MAX;
}

/* The first pass appends even numbers, the second finds them, and the third fills the gaps, also between two leaves. */
static void test_neighbouring_keys_share_a_path(void **state) {
    (void)state;
    struct rig rig;
    rig_init(&rig, normal_limits);
    for (uint64_t pass = 0; pass < 3; pass++) {
        size_t searches = 0;
        for (uint64_t i = 0; i < ENTRIES; i++) {
            searches += is_searched_from_root(&rig.trees[COUNTED], 2 * i + pass / 2);
        }
        assert_in_range(searches, 1, ENTRIES / 5);
        rig_commit(&rig);
        (void)rig_check(&rig);
    }
    rig_release(&rig);
}

static size_t measured_entries;

static bool count_and_measure(const void *context, struct view key, struct view value, struct tree_summary *summary) {
    measured_entries++;
    return rig_measure(context, key, value, summary);
}

static void test_a_seek_by_rank_decodes_values_only_beside_a_hidden_entry(void **state) {
    (void)state;
    struct rig rig;
    struct number_key key;
    struct tree_cursor cursor;
    rig_init(&rig, normal_limits);
    for (uint64_t i = 0; i < ENTRIES; i++) {
        put_number(&rig, 1, i);
    }
    tree_put(&rig.trees[MEASURED], number_key(&key, 1, 0), VIEW("hidden"));
    rig.trees[MEASURED].measure = count_and_measure;
    assert_true(tree_seek_rank(&cursor, &rig.trees[MEASURED], ENTRIES - 2));
    assert_true(view_equal(cursor.key, number_key(&key, 1, ENTRIES - 1)));
    assert_int_equal(measured_entries, 0);
    assert_true(tree_seek_rank(&cursor, &rig.trees[MEASURED], 0));
    assert_true(view_equal(cursor.key, number_key(&key, 1, 1)));
    assert_int_equal(measured_entries, 2);
    rig_release(&rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_queues_fill_their_leaves),
        cmocka_unit_test(test_consecutive_keys_take_four_bytes_each),
        cmocka_unit_test(test_random_removals_merge_leaves_until_the_tree_is_inline),
        cmocka_unit_test(test_a_range_removal_reads_only_its_edges),
        cmocka_unit_test(test_memory_follows_what_is_touched),
        cmocka_unit_test(test_a_seek_after_a_put_finds_the_new_entry),
        cmocka_unit_test(test_division_gives_parts_of_similar_size),
        cmocka_unit_test(test_a_large_entry_is_written_once),
        cmocka_unit_test(test_long_keys_keep_the_tree_shallow),
        cmocka_unit_test(test_depth_is_logarithmic),
        cmocka_unit_test(test_neighbouring_keys_share_a_path),
        cmocka_unit_test(test_a_seek_by_rank_decodes_values_only_beside_a_hidden_entry),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
