/* Commands on streams; and what comes of two sides that change one. */
#include "type_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

static const char invalid[] = "(error) ERR Invalid stream ID specified as stream command argument";
static const char too_small[] =
    "(error) ERR The ID specified in XADD is equal or smaller than the target stream top item";

static int setup(void **state) {
    static struct type_rig rig;
    rig_begin(&rig, 1);
    *state = &rig;
    return 0;
}

static int teardown(void **state) {
    rig_end(*state);
    return 0;
}

static void test_entries_are_added_and_read(void **state) {
    struct type_rig *rig = *state;
    RIG_EXPECT(rig, "XLEN s", "0");
    RIG_EXPECT(rig, "XRANGE s - +", "[]");
    RIG_EXPECT(rig, "XADD s NOMKSTREAM 1 a 1", "null");
    RIG_EXPECT(rig, "XADD s 0-* a 1", "\"0-1\"");
    RIG_EXPECT(rig, "XADD s 5 a 1 a 1 \"\" \"\"", "\"5-0\"");
    RIG_EXPECT(rig, "XADD s nomkstream 5-* b 2", "\"5-1\"");
    RIG_EXPECT(rig, "XADD s 7-3 c 3", "\"7-3\"");
    RIG_EXPECT(rig, "XLEN s", "4");
    RIG_EXPECT(rig, "XRANGE s 5 5", "[[\"5-0\", [\"a\", \"1\", \"a\", \"1\", \"\", \"\"]], [\"5-1\", [\"b\", \"2\"]]]");
    RIG_EXPECT(rig, "XRANGE s (5 (7-3", "[[\"5-1\", [\"b\", \"2\"]]]");
    RIG_EXPECT(rig, "XRANGE s - + COUNT 1", "[[\"0-1\", [\"a\", \"1\"]]]");
    RIG_EXPECT(rig, "XREVRANGE s + 5-1", "[[\"7-3\", [\"c\", \"3\"]], [\"5-1\", [\"b\", \"2\"]]]");
    RIG_EXPECT(rig, "XREVRANGE s + - COUNT 1", "[[\"7-3\", [\"c\", \"3\"]]]");
    RIG_EXPECT(rig, "XRANGE s + -", "[]");
    RIG_EXPECT(rig, "XRANGE s - + COUNT 0", "null");
}

static void test_ids_of_the_present(void **state) {
    struct type_rig *rig = *state;
    unsigned long long ms;
    unsigned long long number;
    unsigned long long last = 0;
    for (int i = 0; i < 50; i++) {
        assert_int_equal(sscanf(rig_say(rig, "XADD s * a 1"), "\"%llu-%llu\"", &ms, &number), 2);
        assert_true(ms == rig->now.ms && number > last);
        last = number;
    }
    rig->now.ms -= 500; /* another node's clock */
    assert_int_equal(sscanf(rig_say(rig, "XADD s * a 1"), "\"%llu-%llu\"", &ms, &number), 2);
    assert_true(ms == rig->now.ms + 500 && number > last);
    RIG_EXPECT(rig, "XLEN s", "51");
    RIG_EXPECT(rig, "XADD s 18446744073709551615-18446744073709551614 a 1",
               "\"18446744073709551615-18446744073709551614\"");
    RIG_EXPECT(rig, "XADD s * a 1", "\"18446744073709551615-18446744073709551615\"");
    RIG_EXPECT(rig, "XADD s * a 1",
               "(error) ERR The stream has exhausted the last possible ID, unable to add more items");
}

static void test_trimming(void **state) {
    struct type_rig *rig = *state;
    for (int i = 1; i <= 9; i++) {
        char line[64];
        (void)snprintf(line, sizeof(line), "XADD s %d a %d", i, i);
        (void)rig_say(rig, line);
    }
    RIG_EXPECT(rig, "XTRIM s MAXLEN 9", "0");
    RIG_EXPECT(rig, "XTRIM s MAXLEN = 8", "1");
    RIG_EXPECT(rig, "XTRIM s MAXLEN ~ 5 LIMIT 1", "1");
    RIG_EXPECT(rig, "XTRIM s MAXLEN ~ 5 LIMIT 0", "2");
    RIG_EXPECT(rig, "XTRIM s MINID 6-0", "1");
    RIG_EXPECT(rig, "XADD s MAXLEN 2 10 a 10", "\"10-0\"");
    RIG_EXPECT(rig, "XRANGE s - +", "[[\"9-0\", [\"a\", \"9\"]], [\"10-0\", [\"a\", \"10\"]]]");
    RIG_EXPECT(rig, "XADD s MINID ~ 12 11 a 11", "\"11-0\"");
    RIG_EXPECT(rig, "XLEN s", "0");
}

static void test_ids_never_go_back(void **state) {
    struct type_rig *rig = *state;
    RIG_EXPECT(rig, "XADD s 5 a 1", "\"5-0\"");
    RIG_EXPECT(rig, "XADD s 6 a 1", "\"6-0\"");
    RIG_EXPECT(rig, "XADD s 6 a 1", too_small);
    RIG_EXPECT(rig, "XADD s 5-* a 1", too_small);
    RIG_EXPECT(rig, "XDEL s 6 6 7", "1");
    RIG_EXPECT(rig, "XADD s 6 a 1", too_small);
    RIG_EXPECT(rig, "XTRIM s MAXLEN 0", "1");
    RIG_EXPECT(rig, "XLEN s", "0");
    RIG_EXPECT(rig, "XRANGE s - +", "[]");
    assert_true(object_has_live(&rig->object, rig->now)); /* an empty stream is a key */
    RIG_EXPECT(rig, "HGET s a", "(error) " TYPE_WRONG);
    RIG_EXPECT(rig, "XADD s 6 a 1", too_small);
    RIG_EXPECT(rig, "XADD s NOMKSTREAM 6-* a 1", "\"6-1\"");
    RIG_EXPECT(rig, "XDEL s 6-1", "1");
    RIG_EXPECT(rig, "XADD s 6-* a 1", "\"6-2\"");
}

static void test_errors_of_reading(void **state) {
    struct type_rig *rig = *state;
    RIG_EXPECT(rig, "XRANGE s x +", invalid);
    RIG_EXPECT(rig, "XRANGE s (- +", invalid);
    RIG_EXPECT(rig, "XRANGE s - (0-0", "(error) ERR invalid end ID for the interval");
    RIG_EXPECT(rig, "XREVRANGE s + (18446744073709551615-18446744073709551615",
               "(error) ERR invalid start ID for the interval");
    RIG_EXPECT(rig, "XRANGE s - + COUNT", "(error) ERR syntax error");
    RIG_EXPECT(rig, "XRANGE s - + COUNT x", "(error) ERR value is not an integer or out of range");
    RIG_EXPECT(rig, "XDEL s x", "0");
}

static void test_errors_of_writing(void **state) {
    struct type_rig *rig = *state;
    RIG_EXPECT(rig, "XADD s x a 1", invalid);
    RIG_EXPECT(rig, "XADD s 1-** a 1", invalid);
    RIG_EXPECT(rig, "XADD s MAXLEN 1 a 1", invalid);
    RIG_EXPECT(rig, "XADD s 1 a 1 b", "(error) ERR wrong number of arguments for 'xadd' command");
    RIG_EXPECT(rig, "XADD s MAXLEN 1 *", "(error) ERR wrong number of arguments for 'xadd' command");
    RIG_EXPECT(rig, "XADD s MAXLEN 1 NOMKSTREAM", "(error) ERR wrong number of arguments for 'xadd' command");
    RIG_EXPECT(rig, "XADD s 0-0 a 1", "(error) ERR The ID specified in XADD must be greater than 0-0");
    RIG_EXPECT(rig, "XTRIM s MAXLEN -1", "(error) ERR The MAXLEN argument must be >= 0.");
    RIG_EXPECT(rig, "XTRIM s MAXLEN ~ 1 LIMIT -1", "(error) ERR The LIMIT argument must be >= 0.");
    RIG_EXPECT(rig, "XTRIM s MINID x", invalid);
    RIG_EXPECT(rig, "XTRIM s NOMKSTREAM 1", "(error) ERR syntax error");
    assert_non_null(strstr(rig_say(rig, "XTRIM s MAXLEN 1 MINID 1"), "at the same time are not compatible"));
    assert_non_null(strstr(rig_say(rig, "XTRIM s MAXLEN 1 LIMIT 1"), "without the special ~ option"));
    assert_non_null(strstr(rig_say(rig, "XADD s LIMIT 1 1 a 1"), "without specifying a trimming strategy"));
    assert_non_null(strstr(rig_say(rig, "XTRIM s LIMIT 0"), "XTRIM must be called with a trimming strategy"));
    RIG_EXPECT(rig, "XLEN s", "0");
    RIG_EXPECT(rig, "HSET s a 1", "1");
    RIG_EXPECT(rig, "XADD s 1 a 1", "(error) " TYPE_WRONG);
    RIG_EXPECT(rig, "XLEN s", "(error) " TYPE_WRONG);
    RIG_EXPECT(rig, "XDEL s x", "(error) " TYPE_WRONG);
}

static void test_two_sides_keep_what_they_added(void **state) {
    struct type_rig *left = *state;
    struct type_rig right;
    RIG_EXPECT(left, "XADD s 1 a 1", "\"1-0\"");
    rig_split(left, &right, 2);
    for (int i = 0; i < 100; i++) {
        (void)rig_say(left, "XADD s * side left");
        (void)rig_say(&right, "XADD s * side right");
    }
    RIG_EXPECT(left, "XDEL s 1", "1");
    rig_merge(left, &right);
    rig_merge(&right, left);
    assert_true(object_equal(&left->object, &right.object));
    RIG_EXPECT(left, "XLEN s", "200");
    rig_end(&right);
}

/* The last id, where both sides emptied the stream, and the one that had come further did so first. */
static void test_the_greatest_note_holds(void **state) {
    struct type_rig *left = *state;
    struct type_rig right;
    RIG_EXPECT(left, "XADD s 1 a 1", "\"1-0\"");
    rig_split(left, &right, 2);
    RIG_EXPECT(left, "XADD s 9 a 1", "\"9-0\"");
    RIG_EXPECT(left, "XTRIM s MAXLEN 0", "2");
    right.now.ms += 100;
    RIG_EXPECT(&right, "XADD s 3 a 1", "\"3-0\"");
    RIG_EXPECT(&right, "XTRIM s MAXLEN 0", "2");
    rig_merge(left, &right);
    RIG_EXPECT(left, "XLEN s", "0");
    RIG_EXPECT(left, "XADD s 9 a 1", too_small);
    RIG_EXPECT(left, "XADD s 10 a 1", "\"10-0\"");
    rig_end(&right);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_entries_are_added_and_read, setup, teardown),
        cmocka_unit_test_setup_teardown(test_ids_of_the_present, setup, teardown),
        cmocka_unit_test_setup_teardown(test_trimming, setup, teardown),
        cmocka_unit_test_setup_teardown(test_ids_never_go_back, setup, teardown),
        cmocka_unit_test_setup_teardown(test_errors_of_reading, setup, teardown),
        cmocka_unit_test_setup_teardown(test_errors_of_writing, setup, teardown),
        cmocka_unit_test_setup_teardown(test_two_sides_keep_what_they_added, setup, teardown),
        cmocka_unit_test_setup_teardown(test_the_greatest_note_holds, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
