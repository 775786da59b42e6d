/* Ids of entries: text, names and the order of both. */
#include "types/streams/stream_id.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void check_text(const char *from, const char *to) {
    uint8_t text[STREAM_ID_TEXT_BYTES_MOST];
    struct stream_id id;
    assert_true(stream_id_parse(view_of_string(from), 7, &id));
    assert_true(view_equal(stream_id_text(id, text), view_of_string(to)));
}

static void test_texts(void **state) {
    static const char *const wrong[] = {
        "", "-", "5-", "-5", "x", "5-x", "5-1-1", "5 -1", "5- ", "18446744073709551616", "5 "};
    (void)state;
    check_text("5-1", "5-1");
    check_text("5", "5-7");
    check_text("0-0", "0-0");
    check_text("005-01", "5-1");
    check_text(" +5- 1", "5-1");
    check_text("18446744073709551615-18446744073709551615", "18446744073709551615-18446744073709551615");
    for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
        struct stream_id id = {1, 2};
        assert_false(stream_id_parse(view_of_string(wrong[i]), 0, &id));
        assert_true(id.ms == 1 && id.number == 2);
    }
}

static void test_names_are_in_the_order_of_ids(void **state) {
    static const struct stream_id ids[] = {{0, 0},   {0, 1},          {0, UINT64_MAX}, {1, 0},
                                           {255, 1}, {UINT64_MAX, 0}, {256, 0}};
    struct arena arena = {0};
    (void)state;
    for (size_t a = 0; a < sizeof(ids) / sizeof(ids[0]); a++) {
        struct view name = stream_id_name(ids[a], &arena);
        assert_int_equal(stream_id_compare(stream_id_of_name(name), ids[a]), 0);
        for (size_t b = 0; b < sizeof(ids) / sizeof(ids[0]); b++) {
            int order = view_compare(name, stream_id_name(ids[b], &arena));
            assert_int_equal((order > 0) - (order < 0), stream_id_compare(ids[a], ids[b]));
        }
    }
    assert_int_equal(stream_id_compare(stream_id_of_name(VIEW("short")), ids[0]), 0);
    arena_release(&arena);
}

static void test_neighbours(void **state) {
    struct stream_id id = {5, UINT64_MAX};
    (void)state;
    assert_true(stream_id_next(&id));
    assert_true(id.ms == 6 && id.number == 0);
    assert_true(stream_id_previous(&id));
    assert_true(id.ms == 5 && id.number == UINT64_MAX);
    assert_true(stream_id_previous(&id) && stream_id_next(&id));
    assert_true(id.ms == 5 && id.number == UINT64_MAX);
    id = (struct stream_id){UINT64_MAX, UINT64_MAX};
    assert_false(stream_id_next(&id));
    id = (struct stream_id){0, 0};
    assert_false(stream_id_previous(&id));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_texts),
        cmocka_unit_test(test_names_are_in_the_order_of_ids),
        cmocka_unit_test(test_neighbours),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
