/* SELECT: each database has keys of its own, whatever the command. */
#include "front_world.h"

#include "ring/database.h"

static void a_key_is_seen_in_its_database_alone(void **state) {
    struct world *world = *state;
    ask(world, "SET k zero", "+OK\r\n");
    ask(world, "SELECT 1", "+OK\r\n");
    ask(world, "GET k", "$-1\r\n");
    ask(world, "MSET k one l more", "+OK\r\n");
    ask(world, "MGET k l", "*2\r\n$3\r\none\r\n$4\r\nmore\r\n");
    ask(world, "SELECT 15", "+OK\r\n");
    ask(world, "EXISTS k l", ":0\r\n");
    ask(world, "SELECT 0", "+OK\r\n");
    ask(world, "MGET k l", "*2\r\n$4\r\nzero\r\n$-1\r\n");
    ask(world, "DEL k l", ":1\r\n");
    ask(world, "SELECT 1", "+OK\r\n");
    ask(world, "OBJECT ENCODING k", "$6\r\nembstr\r\n");
    ask(world, "GET k", "$3\r\none\r\n");
    world_send(world, "GRAMME.EXPLAIN k\r\n");
    assert_true(view_has(world_take(world), "$3\r\nkey\r\n$1\r\nk\r\n"));
}

static void a_connection_begins_in_the_first_and_returns_to_it(void **state) {
    struct world *world = *state;
    struct session *other = world_open(world);
    ask(world, "SELECT 2", "+OK\r\n");
    ask(world, "SET k two", "+OK\r\n");
    world_send(world, "CLIENT INFO\r\n");
    assert_true(view_has(world_take(world), " db=2 "));
    world_send_to(world, other, VIEW("GET k\r\n"));
    expect_from(world, other, "$-1\r\n");
    ask(world, "RESET", "+RESET\r\n");
    ask(world, "GET k", "$-1\r\n");
}

static void a_batch_selects_as_it_runs(void **state) {
    struct world *world = *state;
    ask(world, "MULTI", "+OK\r\n");
    ask(world, "SELECT 3", "+QUEUED\r\n");
    ask(world, "SET k three", "+QUEUED\r\n");
    ask(world, "SELECT 0", "+QUEUED\r\n");
    ask(world, "GET k", "+QUEUED\r\n");
    ask(world, "EXEC", "*4\r\n+OK\r\n+OK\r\n+OK\r\n$-1\r\n");
    ask(world, "SELECT 3", "+OK\r\n");
    ask(world, "GET k", "$5\r\nthree\r\n");
}

static void nobody_reaches_another_database_by_a_name(void **state) {
    struct world *world = *state;
    char command[64] = "GET ";
    database_mark(1, (uint8_t *)command + 4);
    memcpy(command + 4 + DATABASE_MARK_BYTES, "k\r\n", 4);
    world_send(world, command);
    expect(world, "-ERR the key starts with an 8-byte prefix that is reserved for another database; use SELECT or "
                  "another key name\r\n");
    ask(world, "SELECT 2", "+OK\r\n");
    world_send(world, command); /* here it is a name like any other */
    expect(world, "$-1\r\n");
}

static void clients_of_a_cluster_have_one(void **state) {
    struct world *world = *state;
    session_redirect(world->session);
    ask(world, "SELECT 0", "+OK\r\n");
    ask(world, "SELECT 1", "-ERR SELECT is not allowed in cluster mode\r\n");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_key_is_seen_in_its_database_alone, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(a_connection_begins_in_the_first_and_returns_to_it, world_setup,
                                        world_teardown),
        cmocka_unit_test_setup_teardown(a_batch_selects_as_it_runs, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(nobody_reaches_another_database_by_a_name, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(clients_of_a_cluster_have_one, world_setup, world_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
