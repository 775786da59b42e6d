/* Commands that are under way while a key or a field expires. */
#include "core_group.h"

static void a_write_replies_with_the_old_value_that_it_saw(void **state) {
    (void)state;
    static const struct {
        const char *setup, *command, *if_live, *if_expired;
    } cases[] = {
        {"SET k 70", "INCR k", ":71", ":1"},         {"INCRBY k 70", "DECRBY k 2", ":68", ":-2"},
        {"SET k 70", "APPEND k x", ":3", ":1"},      {"SET k 70", "SETRANGE k 0 x", ":2", ":1"},
        {"SET k 70", "SET k x GET", "70", "(nil)"},    {"SET k 70", "SET k x NX GET", "70", "nil"},
        {"SET k 70", "GETSET k x", "70", "(nil)"},     {"SET k 70", "GETDEL k", "70", "nil"},
        {"SET k 70", "GETEX k EX 100", "70", "(nil)"}, {"SET k 70", "PERSIST k", ":1", ":0"},
        {"SADD k a", "PERSIST k", ":1", ":0"},
    };
    for (size_t i = 0; i < 2 * sizeof(cases) / sizeof(cases[0]); i++) {
        const bool is_live = i % 2 == 0;
        struct group *group = group_new((struct rig_options){0});
        (void)group_ask(group, 'A', "%s", cases[i / 2].setup);
        expect(group, 'A', "PEXPIRE k 50", ":1");
        group_run(group, is_live ? 30 : 60);
        group->holds[MESSAGE_RESULT] = true;
        client(group_rig(group, 'B'), "%s", cases[i / 2].command);
        group_run(group, 30);
        group->holds[MESSAGE_RESULT] = false;
        assert_string_equal(group_reply(group, 'B', 0), is_live ? cases[i / 2].if_live : cases[i / 2].if_expired);
        group_free(group);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_write_replies_with_the_old_value_that_it_saw),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
