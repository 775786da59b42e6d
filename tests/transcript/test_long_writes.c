/* Writes and merges that run as long tasks. Here they begin at three elements, and each of their turns takes 10 ms. */
#include "core_group.h"

#include <stdio.h>

enum { MEMBERS = 100, OTHER_CLIENT = 1, DEADLINE_MS = 1000, LONG_ENOUGH_MS = 30000 };

#define REMOVAL "ZREMRANGEBYRANK k 1 -1"

static struct group *group_with_sorted_set(void) {
    struct group *group = group_new((struct rig_options){.long_write_elements = 2});
    for (int member = 0; member < MEMBERS; member++) {
        assert_string_equal(group_ask(group, 'A', "ZADD k %d %02d", member, member), ":1");
    }
    group_run(group, DEADLINE_MS);
    return group;
}

static void begin(struct group *group, char member, int number, const char *command) {
    rig_forget(group_rig(group, member));
    client_of(group_rig(group, member), number, "%s", command);
}

/* Returns the reply, which must take longer than a deadline. */
static const char *late_reply(struct group *group, char member, int number) {
    uint64_t ms = 0;
    for (; ms < LONG_ENOUGH_MS && last_reply(group_rig(group, member), number) == NULL; ms += 100) {
        group_run(group, 100);
    }
    assert_in_range(ms, DEADLINE_MS + 1, LONG_ENOUGH_MS - 1);
    return last_reply(group_rig(group, member), number);
}

static void a_long_write_outlives_its_deadline_through_any_node(void **state) {
    (void)state;
    for (const char *member = "ABC"; *member != '\0'; member++) {
        struct group *group = group_with_sorted_set();
        begin(group, *member, 0, REMOVAL);
        assert_string_equal(late_reply(group, *member, 0), ":99");
        group_run(group, LONG_ENOUGH_MS);
        assert_true(group_agree(group, "k", 'A', 'B') && group_agree(group, "k", 'A', 'C'));
        expect(group, 'C', "ZRANGE k 0 -1", "[00]");
        group_free(group);
    }
}

static void readers_see_the_old_set_and_other_keys_are_written(void **state) {
    (void)state;
    struct group *group = group_with_sorted_set();
    begin(group, 'A', OTHER_CLIENT, REMOVAL);
    group_run(group, 300);
    for (const char *member = "ABC"; *member != '\0'; member++) {
        expect(group, *member, "ZCARD k", ":100");
        expect(group, *member, "SET other 1", "OK");
    }
    assert_string_equal(late_reply(group, 'A', OTHER_CLIENT), ":99");
    group_free(group);
}

static void a_read_waits_while_its_replica_merges_the_write(void **state) {
    (void)state;
    struct group *group = group_with_sorted_set();
    group_turns_sloppy(group);
    group->held_for = 'C';
    begin(group, 'A', 0, REMOVAL);
    assert_string_equal(late_reply(group, 'A', 0), ":99");
    group->held_for = 0;
    group_run(group, 20);
    begin(group, 'C', 0, "ZCARD k");
    assert_string_equal(late_reply(group, 'C', 0), ":1");
    group_free(group);
}

static void a_write_waits_for_a_long_write_of_its_key(void **state) {
    (void)state;
    struct group *group = group_with_sorted_set();
    begin(group, 'A', OTHER_CLIENT, REMOVAL);
    group_run(group, 100);
    client(group_rig(group, 'A'), "ZADD k 50 later");
    assert_string_equal(late_reply(group, 'A', 0), ":1");
    expect(group, 'B', "ZRANGE k 0 -1", "[00, later]");
    group_free(group);
}

/* The removal takes longer than any request may wait for a queue. */
static void a_write_from_another_node_waits_as_long(void **state) {
    (void)state;
    struct group *group = group_with_sorted_set();
    group_turns_sloppy(group);
    begin(group, 'A', OTHER_CLIENT, REMOVAL);
    group_run(group, 100);
    begin(group, 'B', 0, "ZPOPMIN k");
    assert_string_equal(late_reply(group, 'B', 0), "[00, 0]");
    assert_string_equal(last_reply(group_rig(group, 'A'), OTHER_CLIENT), ":99");
    expect(group, 'C', "ZCARD k", ":0");
    group_free(group);
}

static void a_coordinator_that_fails_during_its_task_has_written_nothing(void **state) {
    (void)state;
    struct group *group = group_with_sorted_set();
    begin(group, 'A', 0, REMOVAL);
    group_run(group, 500);
    group_wipe(group, 'A');
    group_run(group, DEADLINE_MS);
    expect(group, 'B', "ZCARD k", ":100");
    group_free(group);
}

static void a_long_write_without_replicas_at_its_end_writes_nothing(void **state) {
    (void)state;
    struct group *group = group_with_sorted_set();
    begin(group, 'A', 0, REMOVAL);
    group_run(group, 100);
    group_disconnect(group, 'A', "BC");
    assert_string_equal(late_reply(group, 'A', 0), "closed"); /* by a node that serves no key, after the reply */
    assert_true(was_said(group_rig(group, 'A'), "client: -NOREPLICAS"));
    assert_true(group_agree(group, "k", 'A', 'B'));
    group_free(group);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_long_write_outlives_its_deadline_through_any_node),
        cmocka_unit_test(readers_see_the_old_set_and_other_keys_are_written),
        cmocka_unit_test(a_read_waits_while_its_replica_merges_the_write),
        cmocka_unit_test(a_write_waits_for_a_long_write_of_its_key),
        cmocka_unit_test(a_write_from_another_node_waits_as_long),
        cmocka_unit_test(a_coordinator_that_fails_during_its_task_has_written_nothing),
        cmocka_unit_test(a_long_write_without_replicas_at_its_end_writes_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
