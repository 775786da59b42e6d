/* Runs random calls on trees and on sorted arrays, and compares every result. */
#include "tree_rig.h"

#include "budget.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/rng.h"

#ifndef SEEDS
#define SEEDS BUDGET(12)
#endif

enum { ENTRIES_MAX = 400, CALLS = 2000, CALLS_PER_FOREST_MAX = 300, LONG_PREFIX_BYTES = 200 };

struct entry {
    struct view key;
    struct view value;
};

struct model {
    struct entry entries[ENTRIES_MAX];
    size_t count;
};

/* Everything that a retry has to start from again. */
struct progress {
    struct rng rng;
    struct model models[RIG_TREES];
    uint64_t appended;
};

struct run {
    struct rig rig;
    struct progress now;
    struct arena inputs;
    uint64_t key_style;
    bool is_growing;
    int index; /* of the tree that the current call uses */
    struct tree *tree;
    struct model *model;
    /* Values that the tree returned, and what they must still be when the forest ends. */
    struct view returned[CALLS_PER_FOREST_MAX];
    struct view expected[CALLS_PER_FOREST_MAX];
    size_t returned_count;
};

static uint64_t below(struct run *run, uint64_t bound) {
    return rng_below(&run->now.rng, bound);
}

static bool is_complete(const struct run *run) {
    return forest_status(run->rig.forest) == FOREST_COMPLETE;
}

static size_t lower_bound(const struct model *model, struct view key) {
    size_t low = 0;
    for (size_t high = model->count; low < high;) {
        size_t middle = (low + high) / 2;
        if (view_compare(model->entries[middle].key, key) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

static size_t end_bound(const struct model *model, struct key_range range) {
    size_t first = lower_bound(model, range.first);
    size_t end = range.end.size == 0 ? model->count : lower_bound(model, range.end);
    return end < first ? first : end;
}

static bool has_key_at(const struct model *model, size_t at, struct view key) {
    return at < model->count && view_equal(model->entries[at].key, key);
}

static void model_remove(struct model *model, size_t from, size_t to) {
    memmove(&model->entries[from], &model->entries[to], (model->count - to) * sizeof(struct entry));
    model->count -= to - from;
}

static struct tree_summary model_summary(const struct run *run, size_t from, size_t to) {
    struct tree_summary summary = {0};
    for (size_t i = from; i < to; i++) {
        rig_add_entry(run->index, run->model->entries[i].key, run->model->entries[i].value, &summary);
    }
    return summary;
}

/* Few distinct bytes make keys that are prefixes of each other, and separators at both ends of the alphabet. */
static struct view new_key(struct run *run) {
    uint64_t style = run->key_style == 3 ? below(run, 3) : run->key_style;
    if (style == 0) {
        uint64_t step = ++run->now.appended * 37;
        return number_key(ARENA_ARRAY(&run->inputs, struct number_key, 1), 1,
                          below(run, 2) == 0 ? (1u << 24) + step : (1u << 24) - step);
    }
    static const uint8_t alphabet[] = {0, 1, 0x80, 0xff};
    size_t prefix = style == 1 ? 0 : LONG_PREFIX_BYTES / (1 + below(run, 3));
    size_t size = prefix + 1 + below(run, 7);
    uint8_t *key = arena_take(&run->inputs, size);
    memset(key, 'p', prefix);
    for (size_t i = prefix; i < size; i++) {
        key[i] = alphabet[below(run, sizeof(alphabet))];
    }
    return view_of(key, size);
}

static struct view any_key(struct run *run) {
    if (run->model->count == 0 || below(run, 3) == 0) {
        return new_key(run);
    }
    struct view key = run->model->entries[below(run, run->model->count)].key;
    return below(run, 5) == 0 ? view_slice(key, 0, 1 + below(run, key.size)) : key;
}

static struct key_range any_range(struct run *run) {
    struct key_range range = {any_key(run), any_key(run)};
    if (view_compare(range.first, range.end) > 0 && below(run, 10) > 0) {
        range = (struct key_range){range.end, range.first};
    }
    range.first.size = below(run, 6) == 0 ? 0 : range.first.size;
    range.end.size = below(run, 6) == 0 ? 0 : range.end.size;
    return range;
}

static struct view new_value(struct run *run) {
    size_t size = below(run, 40) == 0 ? below(run, 3000) : below(run, 12);
    uint8_t *value = arena_take(&run->inputs, size + 1);
    rng_fill(&run->now.rng, value, size + 1);
    value[0] %= MALFORMED_BYTE;
    return view_of(value, size);
}

static void call_put(struct run *run) {
    struct entry entry = {below(run, 4) == 0 ? any_key(run) : new_key(run), new_value(run)};
    struct model *model = run->model;
    size_t at = lower_bound(model, entry.key);
    if (!has_key_at(model, at, entry.key)) {
        if (model->count == ENTRIES_MAX) {
            return;
        }
        memmove(&model->entries[at + 1], &model->entries[at], (model->count++ - at) * sizeof(struct entry));
    }
    model->entries[at] = entry;
    struct view old;
    if (below(run, 2) == 0) {
        tree_get(run->tree, entry.key, &old);
    }
    tree_put(run->tree, entry.key, entry.value);
}

static void call_remove(struct run *run) {
    struct view key = any_key(run);
    size_t at = lower_bound(run->model, key);
    bool is_there = has_key_at(run->model, at, key);
    bool is_removed = tree_remove(run->tree, key);
    assert_int_equal(is_removed, is_there && is_complete(run));
    model_remove(run->model, at, at + is_there);
}

static void call_remove_range(struct run *run) {
    struct key_range range = any_range(run);
    size_t from = lower_bound(run->model, range.first);
    size_t near = from + below(run, 12);
    if (below(run, run->is_growing ? 30 : 3) > 0 && near < run->model->count) {
        range.end = run->model->entries[near].key;
    }
    struct tree_summary removed = tree_remove_range(run->tree, range);
    size_t to = is_complete(run) ? end_bound(run->model, range) : from;
    struct tree_summary expected = model_summary(run, from, to);
    rig_assert_summary(&removed, &expected);
    model_remove(run->model, from, to);
}

static void check_value(struct run *run, struct view value, size_t at, bool is_kept) {
    assert_true(view_equal(value, run->model->entries[at].value));
    if (is_kept) {
        run->returned[run->returned_count] = value;
        run->expected[run->returned_count++] = run->model->entries[at].value;
    }
}

static void call_get(struct run *run) {
    struct view key = any_key(run);
    size_t at = lower_bound(run->model, key);
    struct view value;
    bool is_found = tree_get(run->tree, key, &value);
    assert_int_equal(is_found, has_key_at(run->model, at, key) && is_complete(run));
    if (is_found) {
        check_value(run, value, at, true);
    }
}

static void call_summarise(struct run *run) {
    struct key_range range = any_range(run);
    struct tree_summary summary = tree_summarise(run->tree, range);
    uint64_t rank = tree_rank(run->tree, range.first);
    if (is_complete(run)) {
        size_t from = lower_bound(run->model, range.first);
        struct tree_summary expected = model_summary(run, from, end_bound(run->model, range));
        rig_assert_summary(&summary, &expected);
        assert_int_equal(rank, model_summary(run, 0, from).count);
    }
}

static void call_divide(struct run *run) {
    struct key_range range = any_range(run);
    struct view keys[8];
    uint32_t max = 1 + (uint32_t)below(run, 8);
    uint32_t count = tree_divide(run->tree, range, max, keys);
    assert_true(count <= max);
    assert_true(count > 0 || !is_complete(run) ||
                end_bound(run->model, range) - lower_bound(run->model, range.first) < 2);
    for (uint32_t i = 0; i < count; i++) {
        assert_true(key_range_has(range, keys[i]) && view_compare(i == 0 ? range.first : keys[i - 1], keys[i]) < 0);
    }
}

/* The cursor must be at entry `at`, or nowhere if there is none. Walks on from there. */
static void walk(struct run *run, struct tree_cursor *cursor, bool is_placed, size_t at) {
    for (uint64_t steps = below(run, 60);; steps--) {
        assert_int_equal(is_placed, at < run->model->count && is_complete(run));
        if (!is_placed) {
            return;
        }
        assert_true(view_equal(cursor->key, run->model->entries[at].key));
        check_value(run, cursor->value, at, steps == 0);
        if (steps == 0) {
            return;
        }
        is_placed = tree_next(cursor);
        at++;
    }
}

static void call_seek(struct run *run) {
    struct tree_cursor cursor;
    struct view key = below(run, 10) == 0 ? (struct view){0} : any_key(run);
    size_t at = lower_bound(run->model, key);
    if (below(run, 4) == 0) {
        tree_prefetch_key(run->tree, key);
    }
    if (below(run, 2) == 0) {
        walk(run, &cursor, tree_seek(&cursor, run->tree, key), at);
    } else {
        walk(run, &cursor, tree_seek_floor(&cursor, run->tree, key), has_key_at(run->model, at, key) ? at : at - 1);
    }
}

static void call_seek_rank(struct run *run) {
    uint64_t rank = below(run, run->model->count + 2);
    size_t at = 0;
    for (uint64_t passed = 0; at < run->model->count && (passed += model_summary(run, at, at + 1).count) <= rank;) {
        at++;
    }
    if (below(run, 2) == 0) {
        tree_prefetch_ranks(run->tree, rank, below(run, 50));
    }
    struct tree_cursor cursor;
    walk(run, &cursor, tree_seek_rank(&cursor, run->tree, rank), at);
}

static bool has_mark(const void *context, const struct tree_summary *summary) {
    return summary->marks[0] >= *(const uint64_t *)context;
}

static void call_search(struct run *run) {
    struct key_range range = any_range(run);
    uint64_t mark = run->index == COUNTED ? below(run, 2) : 230 + below(run, 26);
    size_t end = end_bound(run->model, range);
    size_t at = lower_bound(run->model, range.first);
    while (at < end && model_summary(run, at, at + 1).marks[0] < mark) {
        at++;
    }
    size_t bytes_max = below(run, 2) == 0 ? 0 : SIZE_MAX;
    struct tree_cursor cursor;
    enum tree_search_result result;
    while ((result = tree_search(&cursor, run->tree, range, has_mark, &mark, bytes_max)) == TREE_SEARCH_PAUSED) {
        assert_true(bytes_max == 0 && key_range_has(range, cursor.key) && view_compare(range.first, cursor.key) < 0);
        range.first = cursor.key;
    }
    walk(run, &cursor, result == TREE_SEARCH_FOUND, at < end ? at : SIZE_MAX);
}

static void call_collect(struct run *run) {
    forest_collect(run->rig.forest, (uint32_t)below(run, 8));
}

static void call_any(struct run *run) {
    static void (*const others[])(struct run *) = {call_get,       call_get,         call_seek,   call_seek,
                                                   call_seek_rank, call_search,      call_divide, call_summarise,
                                                   call_collect,   call_remove_range};
    run->index = below(run, 3) == 0 ? COUNTED : MEASURED;
    run->tree = &run->rig.trees[run->index];
    run->model = &run->now.models[run->index];
    if (below(run, 3) == 0) {
        others[below(run, sizeof(others) / sizeof(others[0]))](run);
    } else if (below(run, 10) < (run->is_growing ? 9u : 2u)) {
        call_put(run);
    } else {
        call_remove(run);
    }
    assert_true(!is_complete(run) || tree_is_empty(run->tree) == (run->model->count == 0));
}

/* Makes the same calls in one forest after another, until none of them has to wait. */
static void run_forest(struct run *run, uint64_t calls) {
    struct progress before = run->now;
    for (;;) {
        run->returned_count = 0;
        for (uint64_t i = 0; i < calls && is_complete(run); i++) {
            call_any(run);
        }
        for (size_t i = 0; i < run->returned_count; i++) {
            assert_true(view_equal(run->returned[i], run->expected[i]));
        }
        if (is_complete(run)) {
            rig_commit(&run->rig);
            return;
        }
        rig_fetch_wanted(&run->rig);
        run->now = before;
    }
}

static void check_contents(struct run *run) {
    rig_check(&run->rig);
    for (size_t id = 0; id < run->rig.capacity; id++) {
        run->rig.records[id].answer = FOREST_COMPLETE;
    }
    for (int tree = 0; tree < RIG_TREES; tree++) {
        const struct model *model = &run->now.models[tree];
        struct tree_cursor cursor;
        size_t at = 0;
        for (bool has = tree_seek(&cursor, &run->rig.trees[tree], VIEW("")); has; has = tree_next(&cursor), at++) {
            assert_true(has_key_at(model, at, cursor.key) && view_equal(cursor.value, model->entries[at].value));
        }
        assert_int_equal(at, model->count);
    }
    rig_begin(&run->rig);
}

static void run_seed(uint64_t seed, uint64_t calls_per_forest, bool evicts) {
    const struct forest_limits limits[] = {tiny_limits, small_limits, normal_limits};
    struct run *run = calloc(1, sizeof(struct run));
    assert_non_null(run);
    rng_init(&run->now.rng, seed);
    run->inputs = (struct arena){0};
    rig_init(&run->rig, limits[seed % 3]);
    run->key_style = seed / 3 % 4;
    for (uint64_t done = 0, checked = 0; done < CALLS;) {
        uint64_t calls = 1 + below(run, calls_per_forest);
        run->is_growing = done < CALLS * 2 / 3;
        run_forest(run, calls);
        done += calls;
        if (done >= checked + 100) {
            check_contents(run);
            checked = done;
            run->rig.limits = seed % 5 == 0 ? limits[below(run, 3)] : run->rig.limits;
        }
        for (size_t i = 0; evicts && run->rig.capacity > 0 && i < 1 + run->rig.capacity / 8; i++) {
            run->rig.records[below(run, run->rig.capacity)].answer = FOREST_WAITING;
        }
    }
    check_contents(run);
    for (int tree = 0; tree < RIG_TREES; tree++) {
        tree_remove_range(&run->rig.trees[tree], (struct key_range){0});
    }
    rig_commit(&run->rig);
    rig_evict_all(&run->rig);
    rig_collect_all(&run->rig);
    assert_int_equal(run->rig.record_count, 0);
    rig_release(&run->rig);
    arena_release(&run->inputs);
    free(run);
}

static void run_seeds(uint64_t first, uint64_t calls_per_forest, bool evicts) {
    print_message("seeds %llu to %llu\n", (unsigned long long)first, (unsigned long long)first + SEEDS - 1);
    for (uint64_t seed = first; seed < first + SEEDS; seed++) {
        run_seed(seed, calls_per_forest, evicts);
    }
}

static void test_one_call_in_each_forest(void **state) {
    (void)state;
    run_seeds(0, 1, false);
}

static void test_many_calls_in_each_forest(void **state) {
    (void)state;
    run_seeds(10000, CALLS_PER_FOREST_MAX, false);
}

static void test_retries_while_nodes_are_on_disk(void **state) {
    (void)state;
    run_seeds(20000, 4, true);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_one_call_in_each_forest),
        cmocka_unit_test(test_many_calls_in_each_forest),
        cmocka_unit_test(test_retries_while_nodes_are_on_disk),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
