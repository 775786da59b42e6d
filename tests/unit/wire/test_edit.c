#include "wire/operations/edit.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/limits.h"
#include "base/rng.h"

struct editing {
    struct blobs blobs;
    struct buffer edit;
    struct buffer told;
    struct blob value;
};

static void editing_init(struct editing *editing) {
    *editing = (struct editing){0};
    blobs_init(&editing->blobs);
    editing->edit = (struct buffer){0};
    editing->told = (struct buffer){0};
}

static void editing_release(struct editing *editing) {
    blobs_release(&editing->blobs);
    buffer_release(&editing->edit);
    buffer_release(&editing->told);
}

/* Runs the edit and clears it. */
static const char *apply(struct editing *editing, const struct view *before) {
    blob_give(&editing->blobs, &editing->value);
    buffer_clear(&editing->told);
    const char *problem =
        edit_apply(buffer_view(&editing->edit), before, &editing->blobs, &editing->value, &editing->told);
    buffer_clear(&editing->edit);
    return problem;
}

static void write_step(struct editing *editing, enum field_verb verb, struct bit_field field, int64_t number) {
    edit_write_step(&editing->edit, &(struct field_step){verb, OVERFLOW_FAIL, field, number});
}

static void test_steps_see_what_those_before_them_did(void **state) {
    (void)state;
    struct editing editing;
    struct view before = VIEW("a");
    int64_t number;
    editing_init(&editing);
    edit_write_fields(&editing.edit);
    write_step(&editing, FIELD_SET, (struct bit_field){8, 8, false}, 'b');
    write_step(&editing, FIELD_ADD, (struct bit_field){8, 8, false}, 1);
    write_step(&editing, FIELD_ADD, (struct bit_field){8, 8, false}, 1000);
    write_step(&editing, FIELD_GET, (struct bit_field){0, 16, false}, 0);
    assert_null(apply(&editing, &before));
    assert_true(view_equal(blob_view(&editing.value), VIEW("ac")));
    struct reader told = reader_of(buffer_view(&editing.told));
    assert_true(edit_read_told(&told, &number) && number == 0);
    assert_true(edit_read_told(&told, &number) && number == 'c');
    assert_false(edit_read_told(&told, &number)); /* does not fit */
    assert_true(edit_read_told(&told, &number) && number == ('a' << 8 | 'c'));
    assert_true(reader_finished(&told));
    editing_release(&editing);
}

static void test_a_value_does_not_grow_past_its_limit(void **state) {
    (void)state;
    struct editing editing;
    editing_init(&editing);
    edit_write_fields(&editing.edit);
    write_step(&editing, FIELD_SET, (struct bit_field){LIMIT_VALUE_BYTES * UINT64_C(8) - 1, 1, false}, 1);
    assert_null(apply(&editing, NULL));
    assert_int_equal(editing.value.size, LIMIT_VALUE_BYTES);
    assert_int_equal(editing.value.data[LIMIT_VALUE_BYTES - 1], 1);
    edit_write_fields(&editing.edit);
    write_step(&editing, FIELD_SET, (struct bit_field){LIMIT_VALUE_BYTES * UINT64_C(8), 1, false}, 0);
    assert_non_null(apply(&editing, NULL));
    editing_release(&editing);
}

static void test_floats(void **state) {
    (void)state;
    static const struct {
        const char *before;
        const char *added;
        const char *after; /* NULL: refused */
    } cases[] = {{NULL, "0.5", "0.5"},       {"10.5", "0.1", "10.6"}, {"3", "-3", "0"},
                 {"5.0e3", "2.0e2", "5200"}, {"x", "1", NULL},        {"", "1", NULL},
                 {"inf", "-inf", NULL},      {"1", "inf", NULL},      {"0.1", "0.2", "0.3"}};
    struct editing editing;
    editing_init(&editing);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct view before = view_of_string(cases[i].before == NULL ? "" : cases[i].before);
        edit_write_float(&editing.edit, view_of_string(cases[i].added));
        const char *problem = apply(&editing, cases[i].before == NULL ? NULL : &before);
        assert_int_equal(problem == NULL, cases[i].after != NULL);
        if (problem == NULL) {
            assert_true(view_equal(blob_view(&editing.value), view_of_string(cases[i].after)));
            assert_true(view_equal(buffer_view(&editing.told), view_of_string(cases[i].after)));
        }
    }
    editing_release(&editing);
}

static const char *count(struct editing *editing, const struct view *before, const struct view *elements,
                         size_t count) {
    edit_write_elements(&editing->edit, elements, count);
    return apply(editing, before);
}

static void test_what_a_hyperloglog_has_seen_changes_nothing(void **state) {
    (void)state;
    const struct view elements[] = {VIEW("a"), VIEW(""), VIEW("a")};
    struct hyperloglog log;
    struct editing editing;
    editing_init(&editing);
    assert_null(count(&editing, NULL, NULL, 0)); /* makes the key */
    assert_true(view_equal(buffer_view(&editing.told), VIEW("\1")));
    struct blob held = blob_copy(&editing.blobs, blob_view(&editing.value));
    struct view before = blob_view(&held);
    assert_null(count(&editing, &before, NULL, 0));
    assert_true(editing.value.data == NULL && view_equal(buffer_view(&editing.told), view_of("", 1)));
    assert_null(count(&editing, &before, elements, 3));
    assert_true(view_equal(buffer_view(&editing.told), VIEW("\1")));
    held = blob_copy(&editing.blobs, blob_view(&editing.value));
    before = blob_view(&held);
    assert_null(edit_read_log(before, &log));
    assert_int_equal(hyperloglog_count(&log), 2);
    assert_null(count(&editing, &before, elements, 3));
    assert_true(editing.value.data == NULL && view_equal(buffer_view(&editing.told), view_of("", 1)));
    edit_write_log(&editing.edit, &log);
    assert_null(apply(&editing, &before));
    assert_null(editing.value.data);
    (void)hyperloglog_add(&log, VIEW("b"));
    edit_write_log(&editing.edit, &log);
    assert_null(apply(&editing, &before));
    assert_null(edit_read_log(blob_view(&editing.value), &log));
    assert_int_equal(hyperloglog_count(&log), 3);
    editing_release(&editing);
}

static void test_other_strings_are_no_hyperloglogs(void **state) {
    (void)state;
    static const uint8_t sparse[HYPERLOGLOG_HEAD_BYTES] = {'H', 'Y', 'L', 'L', 1}; /* without registers */
    const struct view word = VIEW("word");
    const struct view broken = view_of(sparse, sizeof(sparse));
    const struct view element = VIEW("a");
    struct editing editing;
    editing_init(&editing);
    assert_string_equal(count(&editing, &word, &element, 1), "WRONGTYPE Key is not a valid HyperLogLog string value.");
    assert_string_equal(count(&editing, &broken, &element, 1), "INVALIDOBJ Corrupted HLL object detected");
    editing_release(&editing);
}

/* They come from another node. */
static void test_any_bytes_are_an_edit_or_refused(void **state) {
    (void)state;
    struct editing editing;
    struct rng rng;
    struct view before = VIEW("before");
    rng_init(&rng, 1);
    editing_init(&editing);
    for (int round = 0; round < 50000; round++) {
        write_u8(&editing.edit, (uint8_t)rng_below(&rng, 6));
        for (uint64_t left = rng_below(&rng, 24); left > 0; left--) {
            write_u8(&editing.edit, (uint8_t)(rng_next(&rng) >> rng_below(&rng, 8)));
        }
        if (apply(&editing, &before) == NULL) {
            assert_true(editing.value.size > 0 && editing.value.size <= LIMIT_VALUE_BYTES);
        }
        if (round % 10 == 0) {
            write_u8(&editing.edit, (uint8_t)(3 + rng_below(&rng, 2)));
            write_u64(&editing.edit, rng_next(&rng) & 0x0f0f0f0f0f0f0f0f);
            bool is_read = apply(&editing, NULL) == NULL;
            assert_true(editing.value.size == (is_read ? HYPERLOGLOG_BYTES : 0));
        }
    }
    editing_release(&editing);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_steps_see_what_those_before_them_did),
        cmocka_unit_test(test_a_value_does_not_grow_past_its_limit),
        cmocka_unit_test(test_floats),
        cmocka_unit_test(test_what_a_hyperloglog_has_seen_changes_nothing),
        cmocka_unit_test(test_other_strings_are_no_hyperloglogs),
        cmocka_unit_test(test_any_bytes_are_an_edit_or_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
