#include "front_world.h"

static const char denied[] =
    "-DENIED this node refuses clients on other machines while the user 'default' has no password. To set one, connect "
    "to the node's unix-socket and run: ACL SETUSER default >PASSWORD\r\n";

static void test_strangers_are_denied(void **state) {
    struct world *world = *state;
    session_guard(world->session);
    world_send(world, "PING\r\nSET a b\r\n");
    expect(world, denied);
    assert_true(session_wants_close(world->session));
    struct session *other = world_open(world);
    world_send_to(world, other, VIEW("GET a\r\n"));
    expect_from(world, other, "$-1\r\n");
    assert_false(session_wants_close(other));
    front_close(world->front, other);
}

/* Who logs in as somebody may yet be known, and a node that seeks its cluster has a proof of its own. */
static void test_door_stays_open(void **state) {
    struct world *world = *state;
    session_guard(world->session);
    ask(world, "AUTH joe a", "-WRONGPASS invalid username-password pair or user is disabled.\r\n");
    ask(world, "GRAMME.MEMBERS SEEK a", "-ERR syntax error\r\n");
    assert_false(session_wants_close(world->session));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_strangers_are_denied, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_door_stays_open, world_setup, world_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
