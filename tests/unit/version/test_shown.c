#include "version/shown.h"

#include "base/values/hyperloglog.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

/* HyperLogLogs that stand side by side; counters are in test_counter.c, elements in types/test_collection.c. */

struct fixture {
    struct arena arena;
    struct wall_time now;
    struct context nothing;
    struct object object; /* all that was written, each by an actor of its own that had seen nothing */
    uint64_t writes;
};

static int setup(void **state) {
    static struct fixture fixture;
    fixture = (struct fixture){.now = {1000}, .nothing = context_empty(), .object = object_empty()};
    fixture.arena = (struct arena){0};
    *state = &fixture;
    return 0;
}

static int teardown(void **state) {
    struct fixture *fixture = *state;
    arena_release(&fixture->arena);
    return 0;
}

/* Later than those before it, beside them. */
static void write(struct fixture *fixture, enum value_type type, struct view bytes, uint64_t expires_at_ms) {
    uint64_t time = ++fixture->writes;
    struct stamp stamp = {.dot = {100 - time, 1}, .time = {time}};
    struct value value = {.type = type, .format = VALUE_FORMAT, .bytes = bytes, .hash = hash128(bytes)};
    if (expires_at_ms != 0) {
        value.expiry = (struct expiry){{expires_at_ms}, {time}};
    }
    fixture->object =
        object_put(&fixture->object, &fixture->nothing, &stamp, &value, CONFLICT_SIBLINGS, &fixture->arena);
}

static void write_log(struct fixture *fixture, const char *letters, uint64_t expires_at_ms) {
    struct hyperloglog log = {{0}};
    uint8_t *bytes = arena_take(&fixture->arena, HYPERLOGLOG_BYTES);
    for (size_t i = 0; letters[i] != '\0'; i++) {
        (void)hyperloglog_add(&log, view_of(letters + i, 1));
    }
    hyperloglog_write(&log, bytes);
    write(fixture, VALUE_STRING, view_of(bytes, HYPERLOGLOG_BYTES), expires_at_ms);
}

static const struct value *shown(struct fixture *fixture) {
    return object_shown(&fixture->object, fixture->now, &fixture->arena);
}

static void assert_counts(struct fixture *fixture, uint64_t count) {
    struct hyperloglog log;
    const struct value *value = shown(fixture);
    assert_non_null(value);
    assert_int_equal(hyperloglog_read(value->bytes, &log), HYPERLOGLOG_READ);
    assert_int_equal(hyperloglog_count(&log), count);
    assert_true(digest_equal(value->hash, hash128(value->bytes)));
}

static void test_logs_are_shown_as_one(void **state) {
    struct fixture *fixture = *state;
    write_log(fixture, "abc", 0);
    write_log(fixture, "cd", 5000);
    assert_counts(fixture, 4);
    assert_int_equal(shown(fixture)->time.value, 2);
    assert_int_equal(shown(fixture)->expiry.at.ms, 0); /* as long as any of them */
    write_log(fixture, "", 0);
    assert_counts(fixture, 4);
    fixture->now.ms = 5000;
    assert_counts(fixture, 3);
}

static void test_a_tombstone_hides_none_that_it_had_not_seen(void **state) {
    struct fixture *fixture = *state;
    write_log(fixture, "ab", 0);
    write(fixture, VALUE_TOMBSTONE, (struct view){0}, 0);
    assert_counts(fixture, 2);
}

static void test_another_string_that_is_later_hides_them(void **state) {
    struct fixture *fixture = *state;
    write_log(fixture, "ab", 0);
    write(fixture, VALUE_STRING, VIEW("word"), 0);
    assert_true(view_equal(shown(fixture)->bytes, VIEW("word")));
    write_log(fixture, "c", 0);
    assert_counts(fixture, 3);
}

static void test_a_damaged_one_is_shown_only_when_it_is_alone(void **state) {
    struct fixture *fixture = *state;
    static const uint8_t damaged[HYPERLOGLOG_HEAD_BYTES] = {'H', 'Y', 'L', 'L', 1};
    write(fixture, VALUE_STRING, VIEW("word"), 0);
    write(fixture, VALUE_STRING, view_of(damaged, sizeof(damaged)), 0);
    assert_int_equal(shown(fixture)->bytes.size, sizeof(damaged));
    write_log(fixture, "ab", 0);
    write(fixture, VALUE_STRING, view_of(damaged, sizeof(damaged)), 0);
    assert_counts(fixture, 2);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_logs_are_shown_as_one, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_tombstone_hides_none_that_it_had_not_seen, setup, teardown),
        cmocka_unit_test_setup_teardown(test_another_string_that_is_later_hides_them, setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_damaged_one_is_shown_only_when_it_is_alone, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
