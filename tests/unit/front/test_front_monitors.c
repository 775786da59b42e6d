/* MONITOR at one front, and what it tells other threads of the node. */
#include "front/threads.h"
#include "front_world.h"

#define AT    "+1700000000.123000 "
#define FROM  AT "[0 127.0.0.1:5555] "
#define OTHER 3 /* another thread */

static struct session *monitor(struct world *world) {
    struct session *session = world_open(world);
    world_send_to(world, session, VIEW("MONITOR\r\n"));
    expect_from(world, session, "+OK\r\n");
    return session;
}

static void test_lines(void **state) {
    struct world *world = *state;
    struct session *other = monitor(world);
    ask(world, "set a \"x \\\"\\\\\\n\\r\\t\\a\\b\\x00\\x7f\\xc3\"", "+OK\r\n");
    expect_from(world, other, FROM "\"set\" \"a\" \"x \\\"\\\\\\n\\r\\t\\a\\b\\x00\\x7f\\xc3\"\r\n");
    ask(world, "SELECT 3", "+OK\r\n");
    ask(world, "GET a", "$-1\r\n");
    expect_from(world, other, AT "[3 127.0.0.1:5555] \"SELECT\" \"3\"\r\n" AT "[3 127.0.0.1:5555] \"GET\" \"a\"\r\n");
    world_send(world, "GET\r\nFOO\r\nCONFIG GET port\r\nCLIENT LIST\r\nSLOWLOG LEN\r\n");
    (void)world_take(world);
    expect_from(world, other, "");
}

static void test_passwords_are_never_shown(void **state) {
    struct world *world = *state;
    struct session *other = monitor(world);
    world_send(world, "AUTH secret\r\nAUTH joe secret\r\nHELLO 2 SETNAME a AUTH default secret\r\n");
    (void)world_take(world);
    expect_from(world, other,
                FROM "\"AUTH\" \"(redacted)\"\r\n" FROM "\"AUTH\" \"(redacted)\" \"(redacted)\"\r\n" FROM
                     "\"HELLO\" \"2\" \"SETNAME\" \"a\" \"AUTH\" \"(redacted)\" \"(redacted)\"\r\n");
}

static void test_commands_of_a_batch_as_they_run(void **state) {
    struct world *world = *state;
    struct session *other = monitor(world);
    ask(world, "MULTI", "+OK\r\n");
    ask(world, "PING", "+QUEUED\r\n");
    expect_from(world, other, FROM "\"MULTI\"\r\n");
    ask(world, "EXEC", "*1\r\n+PONG\r\n");
    expect_from(world, other, FROM "\"PING\"\r\n" FROM "\"EXEC\"\r\n");
}

static void test_a_monitor_sends_commands(void **state) {
    struct world *world = *state;
    ask(world, "MONITOR", "+OK\r\n");
    ask(world, "MONITOR", "");
    ask(world, "PING", "+PONG\r\n" FROM "\"PING\"\r\n");
    ask(world, "GET a", "-ERR Replica can't interact with the keyspace\r\n");
    world_send(world, "CLIENT INFO\r\n");
    assert_true(view_has(world_take(world), " flags=O "));
    world_send(world, "MULTI\r\nPING\r\n");
    (void)world_take(world);
    ask(world, "EXEC", "*1\r\n+PONG\r\n" FROM "\"PING\"\r\n" FROM "\"EXEC\"\r\n");
    ask(world, "RESET", "+RESET\r\n");
    ask(world, "GET a", "$-1\r\n");
}

static void test_who_leaves_too_much_unread_is_closed(void **state) {
    struct world *world = *state;
    struct session *other = monitor(world);
    struct buffer request = {0};
    buffer_append_view(&request, VIEW("*2\r\n$4\r\nECHO\r\n$8000000\r\n"));
    memset(buffer_reserve(&request, 8000002), 'x', 8000000);
    buffer_commit(&request, 8000000);
    buffer_append_view(&request, VIEW("\r\n"));
    for (int count = 0; count < 9; count++) {
        assert_false(session_must_close(other));
        world_send_to(world, world->session, buffer_view(&request));
        (void)world_take(world);
    }
    assert_true(session_must_close(other));
    assert_int_equal(buffer_size(session_output(other)), 0);
    buffer_release(&request);
}

static void test_other_threads(void **state) {
    struct world *world = *state;
    const uint8_t question[] = {THREAD_MONITOR, OTHER};
    struct buffer answer = {0};
    assert_true(front_asked(world->front, view_of(question, sizeof(question)), world->now, world->wall, &world->arena,
                            &answer));
    ask(world, "PING", "+PONG\r\n");
    assert_int_equal(world->shown_to, OTHER);
    assert_string_equal(world->shown, FROM "\"PING\"\r\n");
    front_shown(world->front, OTHER, (struct view){0}); /* nobody monitors there any more */
    ask(world, "ECHO a", "$1\r\na\r\n");
    assert_string_equal(world->shown, FROM "\"PING\"\r\n");
    front_shown(world->front, OTHER, VIEW("+line\r\n")); /* nor here */
    assert_string_equal(world->shown, "");
    ask(world, "MONITOR", "+OK\r\n");
    front_shown(world->front, OTHER, VIEW("+line\r\n"));
    expect(world, "+line\r\n");
    buffer_release(&answer);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_lines, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_passwords_are_never_shown, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_commands_of_a_batch_as_they_run, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_monitor_sends_commands, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_who_leaves_too_much_unread_is_closed, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_other_threads, world_setup, world_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
