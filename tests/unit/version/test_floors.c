/* Floors of databases: each rises by itself, and they come back from bytes. */
#include "version/floors.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static struct hybrid_time at(uint64_t value) {
    return (struct hybrid_time){value};
}

static void each_rises_by_itself_in_any_order(void **state) {
    (void)state;
    const struct floors words[] = {floors_at(1, at(5)), floors_at(1 << 3, at(9)), floors_at(DATABASES_ALL, at(7))};
    static const int orders[][3] = {{0, 1, 2}, {2, 1, 0}, {1, 0, 2}};
    for (int order = 0; order < 3; order++) {
        struct floors floors = {0};
        for (int word = 0; word < 3; word++) {
            (void)floors_raise(&floors, &words[orders[order][word]]);
        }
        assert_true(floors.of[0].value == 7 && floors.of[3].value == 9 && floors.of[15].value == 7);
        assert_true(floors_least(&floors).value == 7 && floors_greatest(&floors).value == 9);
        assert_int_equal(floors_raise(&floors, &words[1]), 0);
        assert_true(floors_reach(&floors, 1 << 3, at(9)));
        assert_false(floors_reach(&floors, 1 << 3 | 1, at(9)));
    }
}

static void they_come_back_from_bytes(void **state) {
    (void)state;
    struct floors floors = floors_at(DATABASES_ALL, at(7));
    struct buffer bytes = {0};
    floors_encode_rest(&bytes, &floors);
    assert_int_equal(buffer_size(&bytes), 2);
    floors.of[0].value = 8;
    floors.of[15].value = UINT64_MAX;
    buffer_clear(&bytes);
    floors_encode_rest(&bytes, &floors);
    struct reader reader = reader_of(buffer_view(&bytes));
    struct floors back = floors_decode_rest(&reader, floors_least(&floors));
    assert_true(reader_finished(&reader));
    assert_memory_equal(&back, &floors, sizeof(back));
    reader = reader_of(view_slice(buffer_view(&bytes), 0, buffer_size(&bytes) - 1));
    (void)floors_decode_rest(&reader, at(7));
    assert_true(reader.failed);
    reader = reader_of((struct view){0}); /* from who knows one floor alone */
    back = floors_decode_rest(&reader, at(7));
    assert_true(!reader.failed && back.of[0].value == 7 && back.of[15].value == 7);
    buffer_release(&bytes);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_rises_by_itself_in_any_order),
        cmocka_unit_test(they_come_back_from_bytes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
