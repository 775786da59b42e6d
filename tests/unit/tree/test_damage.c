/* Trees whose nodes are missing, malformed, outdated, unreadable or still on disk. */
#include "tree_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { ENTRIES = 150 };

static void fill(struct rig *rig, struct forest_limits limits, uint64_t count) {
    rig_init(rig, limits);
    struct number_key key;
    for (uint64_t i = 0; i < count; i++) {
        tree_put(&rig->trees[MEASURED], number_key(&key, 1, i * 7 % count), VIEW("value"));
    }
    rig_commit(rig);
}

static uint64_t count_by_walking(struct tree *tree) {
    struct tree_cursor cursor;
    uint64_t count = 0;
    for (bool has = tree_seek(&cursor, tree, VIEW("")); has; has = tree_next(&cursor)) {
        count++;
    }
    return count;
}

static uint64_t count_below(struct rig *rig, struct view node) {
    struct tree_summary summary;
    assert_true(tree_measure_node(&rig->trees[MEASURED], node, &summary));
    return summary.count;
}

enum damage { MISSING, WRONG_FORMAT, WRONG_LEVEL, TRUNCATED, NO_ENTRIES, DAMAGE_KINDS };

static void damage_record(struct rig *rig, uint64_t id, enum damage damage) {
    struct view node = arena_copy(&rig->arena, rig->records[id].bytes);
    uint8_t *bytes = (uint8_t *)(uintptr_t)node.data;
    bytes[0] = (uint8_t)(bytes[0] + (damage == WRONG_FORMAT));
    bytes[1] = (uint8_t)(bytes[1] + (damage == WRONG_LEVEL));
    node.size = damage == MISSING ? 0 : damage == NO_ENTRIES ? NODE_HEADER_BYTES : node.size - (damage == TRUNCATED);
    rig_set_record(rig, id, node);
    rig_begin(rig);
}

/* Removes the range that the tree reported, and checks that exactly the damaged node's entries are gone. */
static void remove_damaged(struct rig *rig, uint64_t lost) {
    struct tree *tree = &rig->trees[MEASURED];
    assert_int_equal(forest_status(rig->forest), FOREST_DAMAGED);
    assert_true(tree->is_damaged && !rig->trees[COUNTED].is_damaged);
    struct arena arena = {0};
    struct key_range range = {arena_copy(&arena, tree->damaged.first), arena_copy(&arena, tree->damaged.end)};
    rig_begin(rig);
    assert_int_equal(tree_remove_range(tree, range).count, lost);
    rig_commit(rig);
    rig_collect_all(rig);
    assert_int_equal(count_by_walking(tree), ENTRIES - lost);
    for (uint64_t i = 0; i < ENTRIES; i++) {
        struct number_key bytes;
        struct view key = number_key(&bytes, 1, i);
        struct view value;
        assert_int_equal(tree_get(tree, key, &value), !key_range_has(range, key));
    }
    assert_int_equal(forest_status(rig->forest), FOREST_COMPLETE);
    arena_release(&arena);
}

static void reclaim_from_cold_disk(struct rig *rig) {
    rig_evict_all(rig);
    rig_begin(rig);
    while (rig->state.unchecked.value != 0) {
        tree_reclaim(rig->trees, RIG_TREES, 20);
        if (forest_status(rig->forest) == FOREST_WAITING) {
            rig_fetch_wanted(rig);
        } else {
            rig_commit(rig);
        }
    }
    for (size_t id = 0; id < rig->capacity; id++) {
        rig->records[id].answer = rig->records[id].bytes.size > 0 ? FOREST_COMPLETE : FOREST_DAMAGED;
    }
    rig_begin(rig);
}

static void test_removing_the_damaged_range_keeps_the_rest(void **state) {
    (void)state;
    const struct forest_limits limits[] = {tiny_limits, small_limits};
    for (size_t i = 0; i < 2; i++) {
        for (uint64_t id = 1, last_id = 1; id <= last_id; id++) {
            struct rig rig;
            fill(&rig, limits[i], ENTRIES);
            last_id = rig.state.last_id;
            uint64_t lost = count_below(&rig, rig.records[id].bytes);
            damage_record(&rig, id, (enum damage)(id % DAMAGE_KINDS));
            count_by_walking(&rig.trees[MEASURED]);
            remove_damaged(&rig, lost);
            reclaim_from_cold_disk(&rig);
            rig_check(&rig);
            assert_int_equal(count_by_walking(&rig.trees[MEASURED]), ENTRIES - lost);
            rig_release(&rig);
        }
    }
}

/* Commits every third entry, then the others. Returns the first commit's copy of a record, which may be empty. */
static struct view fill_in_two_commits(struct rig *rig, struct forest_limits limits, uint64_t id, struct arena *arena) {
    struct view older = {0};
    rig_init(rig, limits);
    for (int commit = 0; commit < 2; commit++) {
        older = id < rig->capacity ? arena_copy(arena, rig->records[id].bytes) : older;
        for (uint64_t i = 0; i < ENTRIES; i++) {
            struct number_key key;
            if ((i % 3 == 0) == (commit == 0)) {
                tree_put(&rig->trees[MEASURED], number_key(&key, 1, i), VIEW("value"));
            }
        }
        rig_commit(rig);
    }
    return older;
}

/* An older inner node lists children that now belong to its sibling, so collecting it must not delete them. */
static void test_an_older_copy_of_a_node_is_damage(void **state) {
    (void)state;
    const struct forest_limits limits[] = {tiny_limits, small_limits};
    size_t tried[2] = {0}; /* inner nodes, leaves */
    struct arena arena = {0};
    for (size_t i = 0; i < 2; i++) {
        for (uint64_t id = 1, last_id = 1; id <= last_id; id++) {
            struct rig rig;
            struct view older = fill_in_two_commits(&rig, limits[i], id, &arena);
            last_id = rig.state.last_id;
            if (older.size > 0 && !view_equal(older, rig.records[id].bytes)) {
                uint64_t lost = count_below(&rig, rig.records[id].bytes);
                tried[node_has_level(older, 0)]++;
                rig_set_record(&rig, id, older);
                count_by_walking(&rig.trees[MEASURED]);
                remove_damaged(&rig, lost);
            }
            rig_release(&rig);
        }
    }
    assert_true(tried[0] > 0 && tried[1] > 0);
    arena_release(&arena);
}

static void test_an_older_copy_is_not_merged_into_its_sibling(void **state) {
    (void)state;
    struct rig rig;
    fill(&rig, small_limits, ENTRIES);
    struct tree *tree = &rig.trees[MEASURED];
    struct number_key key;
    uint64_t count = count_below(&rig, rig.records[1].bytes);
    uint8_t older[256];
    size_t older_bytes = rig.records[1].bytes.size;
    memcpy(older, rig.records[1].bytes.data, older_bytes);
    tree_put(tree, number_key(&key, 1, 0), VIEW("newer"));
    rig_commit(&rig);
    rig_set_record(&rig, 1, view_of(older, older_bytes));
    for (uint64_t i = count; i < ENTRIES; i++) {
        assert_true(tree_remove(tree, number_key(&key, 1, i)));
        rig_commit(&rig);
    }
    struct view value;
    assert_false(tree_get(tree, number_key(&key, 1, 0), &value));
    assert_int_equal(forest_status(rig.forest), FOREST_DAMAGED);
    rig_release(&rig);
}

static void test_a_caller_can_report_one_damaged_entry(void **state) {
    (void)state;
    struct rig rig;
    fill(&rig, small_limits, ENTRIES);
    struct number_key key;
    struct view value;
    tree_report_damage(&rig.trees[MEASURED], number_key(&key, 1, 40));
    tree_report_damage(&rig.trees[MEASURED], number_key(&key, 1, 90)); /* the first report stands */
    assert_false(tree_get(&rig.trees[MEASURED], number_key(&key, 1, 7), &value));
    assert_true(key_range_has(rig.trees[MEASURED].damaged, number_key(&key, 1, 40)));
    remove_damaged(&rig, 1);
    rig_check(&rig);

    /* A caller may have been misled by the empty results of a forest that is waiting. */
    rig_evict_all(&rig);
    assert_false(tree_get(&rig.trees[MEASURED], number_key(&key, 1, 7), &value));
    tree_report_damage(&rig.trees[MEASURED], number_key(&key, 1, 7));
    assert_int_equal(forest_status(rig.forest), FOREST_WAITING);
    assert_false(rig.trees[MEASURED].is_damaged);
    rig_release(&rig);
}

static void test_an_entry_that_the_measure_refuses_damages_its_leaf(void **state) {
    (void)state;
    struct rig rig;
    fill(&rig, small_limits, ENTRIES);
    struct view leaf = rig.records[1].bytes;
    uint64_t lost = count_below(&rig, leaf);
    struct node_entry entry = {0};
    assert_true(node_has_level(leaf, 0) && node_read(leaf, NODE_HEADER_BYTES, &entry));
    *(uint8_t *)(uintptr_t)entry.value.data = MALFORMED_BYTE;
    assert_false(tree_remove(&rig.trees[MEASURED], entry.suffix));
    remove_damaged(&rig, lost);
    rig_check(&rig);
    rig_release(&rig);
}

static void test_a_malformed_root_can_be_removed(void **state) {
    (void)state;
    const struct view roots[] = {VIEW("\1"), VIEW("\2\0\0\0\0\1\0k"), VIEW("\1\xf0\0\0\0\1\0k"),
                                 VIEW("\1\0\0\0\0\5\0k")};
    for (size_t i = 0; i < sizeof(roots) / sizeof(roots[0]); i++) {
        struct rig rig;
        struct tree tree;
        rig_init(&rig, normal_limits);
        tree_open(&tree, rig.forest, roots[i], NULL, NULL);
        tree_put(&tree, VIEW("key"), VIEW(""));
        assert_int_equal(forest_status(rig.forest), FOREST_DAMAGED);
        assert_true(tree.is_damaged && key_range_is_everything(tree.damaged));
        rig_begin(&rig);
        tree_open(&tree, rig.forest, roots[i], NULL, NULL);
        tree_remove_range(&tree, (struct key_range){0});
        assert_true(forest_status(rig.forest) == FOREST_COMPLETE && tree_is_empty(&tree));
        rig_release(&rig);
    }
}

static void test_an_unreadable_node_is_not_damage(void **state) {
    (void)state;
    struct rig rig;
    fill(&rig, small_limits, ENTRIES);
    rig.records[1].answer = FOREST_UNREADABLE;
    count_by_walking(&rig.trees[MEASURED]);
    assert_int_equal(forest_status(rig.forest), FOREST_UNREADABLE);
    assert_false(rig.trees[MEASURED].is_damaged);
    tree_put(&rig.trees[COUNTED], VIEW("key"), VIEW(""));
    assert_true(tree_is_empty(&rig.trees[COUNTED]));
    rig_release(&rig);
}

static void test_a_merge_is_skipped_if_the_sibling_is_unavailable(void **state) {
    (void)state;
    for (int answer = FOREST_WAITING; answer <= FOREST_DAMAGED; answer++) {
        struct rig rig;
        fill(&rig, small_limits, ENTRIES);
        uint64_t count = count_below(&rig, rig.records[1].bytes); /* the first leaf keeps the first id */
        for (uint64_t id = 2; id <= rig.state.last_id; id++) {
            if (node_has_level(rig.records[id].bytes, 0)) {
                rig.records[id].answer = (enum forest_status)answer;
            }
        }
        struct number_key key;
        for (uint64_t i = 0; i < count; i++) {
            assert_true(tree_remove(&rig.trees[MEASURED], number_key(&key, 1, i)));
            rig_commit(&rig);
        }
        rig_check(&rig);
        rig_release(&rig);
    }
}

static void test_prefetching_waits_once_for_each_level(void **state) {
    (void)state;
    struct rig rig;
    fill(&rig, small_limits, 2000);
    struct tree *tree = &rig.trees[MEASURED];
    uint32_t levels = rig_check(&rig).levels[MEASURED];
    rig_evict_all(&rig);
    struct number_key key;
    for (uint32_t level = 1;; level++) {
        tree_prefetch_key(tree, number_key(&key, 1, 3));
        tree_prefetch_ranks(tree, 500, 700);
        tree_prefetch_key(tree, number_key(&key, 1, 1999));
        if (level == levels) {
            break;
        }
        rig_fetch_wanted(&rig);
    }
    size_t prefetched = rig.loads;
    struct view value;
    struct tree_cursor cursor;
    assert_true(tree_get(tree, number_key(&key, 1, 3), &value) && tree_get(tree, number_key(&key, 1, 1999), &value));
    assert_true(tree_seek_rank(&cursor, tree, 500));
    for (int i = 1; i < 700; i++) {
        assert_true(tree_next(&cursor));
    }
    assert_int_equal(rig.loads, prefetched);
    assert_true(prefetched < rig.record_count / 2);
    rig_release(&rig);
}

static bool passes_if_several(const void *context, const struct tree_summary *summary) {
    (void)context;
    return summary->count > 1;
}

/* Forty levels in which both pointers name the same child would be a walk through 2^40 leaves. */
static void test_pointers_that_share_a_child_end_a_walk(void **state) {
    (void)state;
    struct rig rig;
    rig_init(&rig, normal_limits);
    rig_set_record(&rig, 1, VIEW("\1\0\0\0\0\1\0k"));
    for (uint8_t level = 1; level <= 40; level++) {
        const uint8_t node[] = {NODE_FORMAT, level, 0, 0, 0, 0, 4, 0, 0, level, 2, 0, 1, 4, 'k', 0, 0, level, 2};
        rig_set_record(&rig, level + 1u, view_of(node, sizeof(node)));
    }
    rig.state.last_id = 41;
    for (int is_search = 0; is_search < 2; is_search++) {
        struct tree tree;
        struct tree_cursor cursor;
        rig_begin(&rig);
        tree_open(&tree, rig.forest, rig.records[41].bytes, NULL, NULL);
        tree_prefetch_ranks(&tree, 0, UINT64_MAX);
        if (is_search) {
            tree_search(&cursor, &tree, (struct key_range){0}, passes_if_several, NULL, SIZE_MAX);
        } else {
            count_by_walking(&tree);
        }
        assert_int_equal(forest_status(rig.forest), FOREST_DAMAGED);
    }
    rig_release(&rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_removing_the_damaged_range_keeps_the_rest),
        cmocka_unit_test(test_an_older_copy_of_a_node_is_damage),
        cmocka_unit_test(test_an_older_copy_is_not_merged_into_its_sibling),
        cmocka_unit_test(test_a_caller_can_report_one_damaged_entry),
        cmocka_unit_test(test_an_entry_that_the_measure_refuses_damages_its_leaf),
        cmocka_unit_test(test_a_malformed_root_can_be_removed),
        cmocka_unit_test(test_an_unreadable_node_is_not_damage),
        cmocka_unit_test(test_a_merge_is_skipped_if_the_sibling_is_unavailable),
        cmocka_unit_test(test_prefetching_waits_once_for_each_level),
        cmocka_unit_test(test_pointers_that_share_a_child_end_a_walk),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
