/* Where items of a list lie: always strictly between their neighbours, and named shortly however they are inserted. */
#include "types/list_position.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

enum { ITEMS_MOST = 4000 };

struct names {
    struct arena arena;
    struct rng rng;
    struct view items[ITEMS_MOST];
    size_t count;
};

static struct names names;

static int setup(void **state) {
    memset(&names, 0, sizeof(names));
    names.arena = (struct arena){0};
    rng_init(&names.rng, 7);
    *state = &names;
    return 0;
}

static int teardown(void **state) {
    (void)state;
    arena_release(&names.arena);
    return 0;
}

/* Puts a name in front of the item at `place`, or behind all of them, and checks that it lies there. */
static void insert(size_t place) {
    struct view before = place == 0 ? (struct view){0} : names.items[place - 1];
    struct view after = place == names.count ? (struct view){0} : names.items[place];
    struct view name = position_between(before, after, &names.rng, &names.arena);
    assert_true(names.count < ITEMS_MOST);
    assert_true(before.size == 0 || view_compare(before, name) < 0);
    assert_true(after.size == 0 || view_compare(name, after) < 0);
    memmove(&names.items[place + 1], &names.items[place], sizeof(names.items[0]) * (names.count - place));
    names.items[place] = name;
    names.count++;
}

static void push(int64_t number) {
    names.items[names.count++] = position_pushed(number, &names.rng, &names.arena);
}

static void begin_again(void) {
    names.count = 0;
    push(1000);
    push(1001);
}

static size_t longest(void) {
    size_t size = 0;
    for (size_t i = 0; i < names.count; i++) {
        size = names.items[i].size > size ? names.items[i].size : size;
    }
    return size;
}

static void test_numbers_are_in_order(void **state) {
    (void)state;
    static const int64_t numbers[] = {INT64_MIN, -((int64_t)1 << 57), -256, -1, 0, 1, 255, 256, INT64_MAX};
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
        push(numbers[i]);
        assert_true(position_number(names.items[i]) == numbers[i]);
        assert_int_equal(names.items[i].size, 16);
        assert_true(i == 0 || view_compare(names.items[i - 1], names.items[i]) < 0);
    }
    assert_true(position_number_at((struct wall_time){2}) > position_number_at((struct wall_time){1}));
    assert_true(position_number_at((struct wall_time){UINT64_MAX}) > 0);
}

static void test_insertions_anywhere_keep_names_short(void **state) {
    (void)state;
    begin_again();
    while (names.count < ITEMS_MOST) {
        insert(rng_below(&names.rng, names.count + 1));
    }
    assert_in_range(longest(), 16, 48);
}

/* What programs do: always behind the same item, always in front of it, or each behind the one before. */
static void test_insertions_in_one_place_keep_names_short(void **state) {
    (void)state;
    for (int way = 0; way < 3; way++) {
        begin_again();
        for (size_t i = 0; i < 2000; i++) {
            insert(way == 0 ? 1 : way == 1 ? names.count - 1 : i + 1);
        }
        assert_in_range(longest(), 16, 48);
    }
}

static void test_beyond_the_ends_lies_what_is_pushed(void **state) {
    (void)state;
    begin_again();
    for (size_t i = 0; i < 300; i++) {
        insert(0);
        insert(names.count);
    }
    struct view lower = position_pushed(999, &names.rng, &names.arena);
    struct view higher = position_pushed(1002, &names.rng, &names.arena);
    assert_true(view_compare(lower, names.items[0]) < 0);
    assert_true(view_compare(names.items[names.count - 1], higher) < 0);
    assert_true(position_number(names.items[0]) == 1000);
    assert_true(position_number(names.items[names.count - 1]) == 1001);
}

static void check_between(struct view before, struct view after) {
    for (int i = 0; i < 100; i++) {
        struct view name = position_between(before, after, &names.rng, &names.arena);
        assert_true(view_compare(before, name) < 0 && view_compare(name, after) < 0);
        assert_int_not_equal(name.data[name.size - 1], 0);
    }
}

static void test_between_names_that_are_hard_to_part(void **state) {
    (void)state;
    check_between(VIEW("abcdefgh"), VIEW("abcdefgh\1"));
    check_between(VIEW("abcdefgh"), VIEW("abcdefgh\0\0\0\1"));
    check_between(VIEW("abcdefgh\377\377\377"), VIEW("abcdefgi"));
    check_between(VIEW("abcdefgh\377\377\377"), VIEW("abcdefgi\0\0\0\0\1"));
    check_between(VIEW("abcdefgh\1"), VIEW("abcdefgh\2"));
    check_between(VIEW("a"), VIEW("b"));
}

/* Nobody here makes them, but they may come from elsewhere. */
static void test_names_without_room_do_no_harm(void **state) {
    (void)state;
    (void)position_between(VIEW("a"), VIEW("a\0"), &names.rng, &names.arena);
    (void)position_between(VIEW("b"), VIEW("a"), &names.rng, &names.arena);
    (void)position_between(position_pushed(INT64_MAX, &names.rng, &names.arena), (struct view){0}, &names.rng,
                           &names.arena);
    assert_true(position_number(VIEW("a")) < 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_numbers_are_in_order, setup, teardown),
        cmocka_unit_test_setup_teardown(test_insertions_anywhere_keep_names_short, setup, teardown),
        cmocka_unit_test_setup_teardown(test_insertions_in_one_place_keep_names_short, setup, teardown),
        cmocka_unit_test_setup_teardown(test_beyond_the_ends_lies_what_is_pushed, setup, teardown),
        cmocka_unit_test_setup_teardown(test_between_names_that_are_hard_to_part, setup, teardown),
        cmocka_unit_test_setup_teardown(test_names_without_room_do_no_harm, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
