#include "front_world.h"

#include "front/state.h"

#include <stdio.h>

static unsigned record_count;
static char last_record[256];

static void keep_record(const struct audit_record *record) {
    static const char *const outcomes[] = {[AUDIT_DONE] = "done", [AUDIT_IN_DOUBT] = "doubt", [AUDIT_FAILED] = "fail"};
    record_count++;
    (void)snprintf(last_record, sizeof(last_record), "%s: %.*s by %.*s at %.*s", outcomes[record->outcome],
                   (int)record->command.size, (const char *)record->command.data, (int)record->user.size,
                   (const char *)record->user.data, (int)record->address.size, (const char *)record->address.data);
}

static struct world *audited(void **state) {
    struct world *world = *state;
    world->front->port.driver.audit = keep_record;
    record_count = 0;
    return world;
}

static void test_a_change_is_reported_after_its_client_has_left(void **state) {
    struct world *world = audited(state);
    struct session *leaver = world_open(world);
    world->holds = true;
    world_send_to(world, leaver, VIEW("ACL SETUSER orphan on\r\n"));
    front_close(world->front, leaver);
    assert_int_equal(record_count, 0);
    world_release_all(world);
    assert_int_equal(record_count, 1);
    assert_string_equal(last_record, "done: ACL SETUSER orphan on by default at 127.0.0.1:5555");
}

static void test_a_change_in_doubt_is_reported_and_a_refused_one_is_not(void **state) {
    struct world *world = audited(state);
    world->outcome = OUTCOME_NOQUORUM;
    world_send(world, "ACL DELUSER a\r\n");
    assert_int_equal(record_count, 0);
    world->outcome = OUTCOME_INDOUBT;
    world_send(world, "ACL DELUSER b\r\n");
    assert_string_equal(last_record, "doubt: ACL DELUSER b by default at 127.0.0.1:5555");
    world->detail = "INDOUBT a majority of the members did not answer in time";
    world_send(world, "GRAMME.MEMBERS CHANGE ABORT\r\n");
    assert_string_equal(last_record, "doubt: GRAMME.MEMBERS CHANGE ABORT by default at 127.0.0.1:5555");
    assert_int_equal(record_count, 2);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_change_is_reported_after_its_client_has_left, world_setup,
                                        world_teardown),
        cmocka_unit_test_setup_teardown(test_a_change_in_doubt_is_reported_and_a_refused_one_is_not, world_setup,
                                        world_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
