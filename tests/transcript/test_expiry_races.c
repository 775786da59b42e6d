/* Commands that are under way while a key or a field expires. */
#include "core_group.h"

#include "shared/shard_state.h"

static void a_write_replies_with_the_old_value_that_it_saw(void **state) {
    (void)state;
    static const struct {
        const char *setup, *command, *if_live, *if_expired;
    } cases[] = {
        {"SET k 70", "INCR k", ":71", ":1"},           {"INCRBY k 70", "DECRBY k 2", ":68", ":-2"},
        {"SET k 70", "APPEND k x", ":3", ":1"},        {"SET k 70", "SETRANGE k 0 x", ":2", ":1"},
        {"SET k 70", "SET k x GET", "70", "(nil)"},    {"SET k 70", "SET k x NX GET", "70", "(nil)"},
        {"SET k 70", "GETSET k x", "70", "(nil)"},     {"SET k 70", "GETDEL k", "70", "(nil)"},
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

enum { FIELDS = 40 };

/* k is a hash with a deep tree of expiries. The field "early" has expired, and "due" expires in a second. */
static struct group *group_with_a_hash(void) {
    struct group *group = group_new((struct rig_options){0});
    for (int field = 0; field < FIELDS; field++) {
        assert_string_equal(group_ask(group, 'A', "HSETEX k EX 9000 FIELDS 1 %d v", field), ":1");
    }
    expect(group, 'A', "HSETEX k PX 1 FIELDS 1 early v", ":1");
    expect(group, 'A', "HSETEX k EX 1 FIELDS 1 due v", ":1");
    group_run(group, 10);
    return group;
}

static bool exec_succeeds(struct group *group, const char *key) {
    expect(group, 'B', "MULTI", "OK");
    (void)group_ask(group, 'B', "EXISTS %s", key);
    const char *reply = group_ask(group, 'B', "EXEC");
    assert_true(reply[0] == '[' || strcmp(reply, "(nil)") == 0);
    return reply[0] == '[';
}

static void reclaim(struct group *group) {
    struct rig *rig = group_rig(group, 'A');
    step_begin(rig);
    rig->shard->up.write_upkeep(rig->shard, rig_partition(rig, "k"), rig_key_name(rig, "k"), rig->moment.wall);
    step_end(rig);
    group_run(group, 10);
    assert_true(disk_object(rig, "k").collection->field_expiries.first.ms > rig->moment.wall.ms);
}

/* With a key of another slot, the transaction runs at B and must fetch the tree's nodes. */
static void watch_sees_the_expiry_of_any_field(void **state) {
    (void)state;
    const char *keys[] = {"k", "other"};
    for (size_t i = 0; i < 2; i++) {
        struct group *group = group_with_a_hash();
        for (int turn = 0; turn < 3; turn++) {
            expect(group, 'B', "WATCH k", "OK");
            group_run(group, 700);
            assert_int_equal(exec_succeeds(group, keys[i]), turn != 1);
        }
        group_free(group);
    }
}

static void reclaiming_neither_fails_a_watch_nor_hides_an_expiry(void **state) {
    (void)state;
    struct group *group = group_with_a_hash();
    expect(group, 'B', "WATCH k", "OK");
    reclaim(group);
    assert_true(exec_succeeds(group, "k"));
    expect(group, 'B', "WATCH k", "OK");
    group_run(group, 61000);
    reclaim(group);
    assert_false(exec_succeeds(group, "k"));
    group_free(group);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_write_replies_with_the_old_value_that_it_saw),
        cmocka_unit_test(watch_sees_the_expiry_of_any_field),
        cmocka_unit_test(reclaiming_neither_fails_a_watch_nor_hides_an_expiry),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
