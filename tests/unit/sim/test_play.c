/* The scenario runner must fail when a scenario's expectation does not hold, or when it does not understand a line. */
#include "sim/run.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <unistd.h>

#include <cmocka.h>

static struct run_result play(const char *text) {
    char path[] = "/tmp/gramme-scenario-XXXXXX";
    const int file = mkstemp(path);
    struct run_result result;
    assert_int_equal(write(file, text, strlen(text)), strlen(text));
    assert_int_equal(close(file), 0);
    run_seed(&(struct run_options){.scenario_path = path}, &result);
    assert_int_equal(unlink(path), 0);
    return result;
}

static void loops_variables_and_patterns_work_with_any_line_ends(void **state) {
    (void)state;
    const struct run_result result = play("# A comment\r\nnodes A B C\r\n\r\n"
                                          "repeat 2\n\trepeat 3\nA: RPUSH l $(i)$(j) -> 1..6 as $length\nend\nend\n"
                                          "B: LRANGE l 0 -1 ; LLEN l -> nil or [11 12 * 23] ; $(length)");
    assert_string_equal(result.violation, "");
    assert_true(result.passed);
    assert_int_equal(result.operations, 7);
}

static void each_mistake_is_reported_with_its_line(void **state) {
    static const char *const cases[][2] = {
        {"nodes A B\n\nA: GET k -> v", ":3: expected v, got nil"},
        {"nodes A B\nA: GET k -> not nil", ":2: expected not nil"},
        {"nodes A B\nA: INCR k -> 2..3", ":2: expected 2..3, got 1"},
        {"nodes A B\nA: BLPOP k 2 -> * within 1s", "got (nothing)"},
        {"nodes A B\nA: GET k -> eventually v within 1s", ":2: expected v"},
        {"nodes A B\ncrash A\nA: GET k -> not v", "got (closed)"},
        {"nodes A B\ncrash A\nconverge within 1s", ":3: a member is not ready"},
        {"nodes A B\nA: GET k", ":2: a command ends with"},
        {"nodes A B\ncrush A", "'crush' is neither"},
        {"nodes A B\nhold NOTHING A > B", "no MESSAGE_NOTHING"},
        {"nodes A B\nwait 3", "'3' is not a duration"},
        {"nodes A B\nrepeat 2\nA: PING -> PONG", "has no 'end'"},
        {"nodes A B with colour=1", ":1: unexpected 'colour=1"},
        {"nodes A B", "checks no reply"},
        {"wait 1s", ":1: a scenario has one 'nodes' line"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        const struct run_result result = play(cases[i][0]);
        assert_false(result.passed);
        if (strstr(result.violation, cases[i][1]) == NULL) {
            fail_msg("wanted '%s' in '%s'", cases[i][1], result.violation);
        }
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(loops_variables_and_patterns_work_with_any_line_ends),
        cmocka_unit_test(each_mistake_is_reported_with_its_line),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
