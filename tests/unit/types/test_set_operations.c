/* Unions, intersections and differences, of what several keys held. */
#include "type_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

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

/* One more source, which holds what the line makes of nothing; NULL: nothing. */
static void add_source(struct type_rig *rig, const char *line) {
    struct object target = rig->object;
    rig->object = (struct object){0};
    if (line != NULL) {
        (void)rig_say(rig, line);
    }
    rig->sources[rig->source_count++] = rig->object;
    rig->object = target;
}

static void test_sets_are_combined(void **state) {
    struct type_rig *rig = *state;
    add_source(rig, "SADD a 1 2 3 4 5");
    RIG_EXPECT(rig, "SUNION a", "[\"1\", \"2\", \"3\", \"4\", \"5\"]");
    RIG_EXPECT(rig, "SINTER a", "[\"1\", \"2\", \"3\", \"4\", \"5\"]");
    RIG_EXPECT(rig, "SDIFF a", "[\"1\", \"2\", \"3\", \"4\", \"5\"]");
    add_source(rig, "SADD b 4 2 6");
    RIG_EXPECT(rig, "SUNION a b", "[\"1\", \"2\", \"3\", \"4\", \"5\", \"6\"]");
    RIG_EXPECT(rig, "SINTER a b", "[\"2\", \"4\"]");
    RIG_EXPECT(rig, "SDIFF a b", "[\"1\", \"3\", \"5\"]");
    add_source(rig, "SADD c 5 4 7 8 9");
    rig->protocol = 3;
    RIG_EXPECT(rig, "SUNION a b c", "(\"1\", \"2\", \"3\", \"4\", \"5\", \"6\", \"7\", \"8\", \"9\")");
    RIG_EXPECT(rig, "SINTER a b c", "(\"4\")");
    RIG_EXPECT(rig, "SDIFF a b c", "(\"1\", \"3\")");
    add_source(rig, NULL);
    RIG_EXPECT(rig, "SINTER a b c no", "()");
    RIG_EXPECT(rig, "SDIFF a b c no", "(\"1\", \"3\")");
}

static void test_nothing_and_itself(void **state) {
    struct type_rig *rig = *state;
    add_source(rig, NULL);
    RIG_EXPECT(rig, "SUNION no", "[]");
    RIG_EXPECT(rig, "SINTER no", "[]");
    RIG_EXPECT(rig, "SDIFF no", "[]");
    add_source(rig, "SADD a 1");
    RIG_EXPECT(rig, "SDIFF no a", "[]");
    RIG_EXPECT(rig, "SUNION no a", "[\"1\"]");
    rig->sources[0] = rig->sources[1];
    RIG_EXPECT(rig, "SINTER a a", "[\"1\"]");
    RIG_EXPECT(rig, "SUNION a a", "[\"1\"]");
    RIG_EXPECT(rig, "SDIFF a a", "[]");
}

static void test_results_replace_the_target(void **state) {
    struct type_rig *rig = *state;
    add_source(rig, "SADD a 1 2 3");
    add_source(rig, "SADD b 3 4");
    RIG_EXPECT(rig, "HSET target field value", "1");
    RIG_EXPECT(rig, "SUNIONSTORE target a b", "4");
    RIG_EXPECT(rig, "SMEMBERS target", "[\"1\", \"2\", \"3\", \"4\"]");
    RIG_EXPECT(rig, "SADD target old", "1");
    RIG_EXPECT(rig, "SDIFFSTORE target a b", "2");
    RIG_EXPECT(rig, "SMEMBERS target", "[\"1\", \"2\"]");
    RIG_EXPECT(rig, "SINTERSTORE target a b", "1");
    RIG_EXPECT(rig, "SMEMBERS target", "[\"3\"]");
    rig->sources[1] = (struct object){0};
    RIG_EXPECT(rig, "SINTERSTORE target a no", "0");
}

static void test_what_was_added_elsewhere_meanwhile_outlives_a_result(void **state) {
    struct type_rig *left = *state;
    struct type_rig right;
    add_source(left, "SADD a 1 2");
    RIG_EXPECT(left, "SADD target seen", "1");
    rig_split(left, &right, 2);
    RIG_EXPECT(&right, "SADD target unseen", "1");
    RIG_EXPECT(left, "SUNIONSTORE target a", "2");
    rig_merge(left, &right);
    RIG_EXPECT(left, "SMISMEMBER target 1 2 seen unseen", "[1, 1, 0, 1]");
    rig_end(&right);
}

static void test_another_type_is_an_error_wherever_it_stands(void **state) {
    struct type_rig *rig = *state;
    static const char *const lines[] = {"SUNION no hash",        "SINTER no hash",        "SDIFF no hash",
                                        "SUNIONSTORE t no hash", "SINTERSTORE t no hash", "SDIFFSTORE t no hash",
                                        "SINTERCARD 2 no hash"};
    RIG_EXPECT(rig, "SADD t kept", "1");
    for (int turn = 0; turn < 2; turn++) {
        rig->source_count = 0;
        add_source(rig, turn == 0 ? NULL : "HSET hash field value");
        add_source(rig, turn == 1 ? NULL : "HSET hash field value");
        for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++) {
            RIG_EXPECT(rig, lines[i], "(error) " TYPE_WRONG);
        }
    }
    RIG_EXPECT(rig, "SMEMBERS t", "[\"kept\"]");
}

static void test_common_members_are_counted(void **state) {
    struct type_rig *rig = *state;
    add_source(rig, "SADD a 1 2 3 4");
    add_source(rig, "SADD b 2 3 4 5 6");
    RIG_EXPECT(rig, "SINTERCARD 2 a b", "3");
    RIG_EXPECT(rig, "SINTERCARD 2 a b limit 0", "3");
    RIG_EXPECT(rig, "SINTERCARD 2 a b LIMIT 2", "2");
    RIG_EXPECT(rig, "SINTERCARD 2 a b LIMIT 9223372036854775807", "3");
    RIG_EXPECT(rig, "SINTERCARD 2 a b LIMIT 2 LIMIT 1", "1");
}

/* Each before any key is looked at. */
static void test_errors_of_counted_keys(void **state) {
    struct type_rig *rig = *state;
    add_source(rig, "HSET hash field value");
    RIG_EXPECT(rig, "SINTERCARD 0 hash", "(error) ERR numkeys should be greater than 0");
    RIG_EXPECT(rig, "SINTERCARD x hash", "(error) ERR numkeys should be greater than 0");
    RIG_EXPECT(rig, "SINTERCARD -1 hash", "(error) ERR numkeys should be greater than 0");
    RIG_EXPECT(rig, "SINTERCARD 2 hash", "(error) ERR Number of keys can't be greater than number of args");
    RIG_EXPECT(rig, "SINTERCARD 1 hash limit", "(error) ERR syntax error");
    RIG_EXPECT(rig, "SINTERCARD 1 hash other", "(error) ERR syntax error");
    RIG_EXPECT(rig, "SINTERCARD 1 hash other 1", "(error) ERR syntax error");
    RIG_EXPECT(rig, "SINTERCARD 1 hash limit 1 x", "(error) ERR syntax error");
    RIG_EXPECT(rig, "SINTERCARD 1 hash limit -1", "(error) ERR LIMIT can't be negative");
    RIG_EXPECT(rig, "SINTERCARD 1 hash limit x", "(error) ERR LIMIT can't be negative");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_sets_are_combined, setup, teardown),
        cmocka_unit_test_setup_teardown(test_nothing_and_itself, setup, teardown),
        cmocka_unit_test_setup_teardown(test_results_replace_the_target, setup, teardown),
        cmocka_unit_test_setup_teardown(test_what_was_added_elsewhere_meanwhile_outlives_a_result, setup, teardown),
        cmocka_unit_test_setup_teardown(test_another_type_is_an_error_wherever_it_stands, setup, teardown),
        cmocka_unit_test_setup_teardown(test_common_members_are_counted, setup, teardown),
        cmocka_unit_test_setup_teardown(test_errors_of_counted_keys, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
