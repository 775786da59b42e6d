/* Clients that wait until a key holds something. Those who tell them of it are played by world_tell(). */
#include "front_world.h"

#include <stdio.h>

#define GOT_V "*2\r\n$1\r\nq\r\n$1\r\nv\r\n"

static bool lists(struct world *world, struct session *asker, const char *part) {
    world_send_to(world, asker, VIEW("CLIENT LIST\r\n"));
    struct buffer *output = session_output(asker);
    bool has = view_has(buffer_view(output), part);
    buffer_consume(output, buffer_size(output));
    return has;
}

static void say(struct world *world, struct session *session, const char *line, const char *reply) {
    char text[256];
    (void)snprintf(text, sizeof(text), "%s\r\n", line);
    world_send_to(world, session, view_of_string(text));
    expect_from(world, session, reply);
}

static void test_a_push_ends_the_wait(void **state) {
    struct world *world = *state;
    struct session *other = world_open(world);
    ask(world, "BLPOP empty q 0", "");
    assert_int_equal(world->wait_count, 2);
    assert_true(session_sleeps(world->session));
    say(world, other, "RPUSH q v", ":1\r\n");
    world_tell(world, false); /* of the first key: nothing, and the other may still come */
    expect(world, "");
    world_tell(world, true);
    expect(world, GOT_V);
    assert_false(session_sleeps(world->session));
    say(world, other, "LLEN q", ":0\r\n");
}

/* They ask for a moment at a time: when it is over they try once more, and ask again. */
static void test_waits_are_renewed_until_the_time_is_over(void **state) {
    struct world *world = *state;
    ask(world, "BLPOP q 0.5", "");
    world->now.ns += 400 * NS_PER_MS;
    world_tell(world, false);
    expect(world, "");
    assert_int_equal(world->wait_count, 1);
    assert_int_equal(world->last.wait_for_item.timeout_ms, 100);
    world->now.ns += 100 * NS_PER_MS;
    world_tell(world, false);
    expect(world, "*-1\r\n");
    assert_int_equal(world->wait_count, 0);
}

static void test_unblocking(void **state) {
    struct world *world = *state;
    struct session *other = world_open(world);
    say(world, other, "CLIENT UNBLOCK 1", ":0\r\n");
    ask(world, "BLPOP q 0", "");
    say(world, other, "CLIENT UNBLOCK 2", ":0\r\n");
    say(world, other, "CLIENT UNBLOCK 1", ":1\r\n");
    expect(world, "*-1\r\n");
    say(world, other, "CLIENT UNBLOCK 1 TIMEOUT", ":0\r\n");
    ask(world, "BLMOVE q to LEFT LEFT 0", "");
    say(world, other, "CLIENT UNBLOCK 1 timeout", ":1\r\n");
    expect(world, "*-1\r\n");
    ask(world, "BZPOPMIN q 0", "");
    say(world, other, "CLIENT UNBLOCK 1 ERROR", ":1\r\n");
    expect(world, "-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n");
    ask(world, "BRPOPLPUSH q to 0", "");
    say(world, other, "CLIENT UNBLOCK 1 error", ":1\r\n");
    expect(world, "-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n");
    say(world, other, "CLIENT UNBLOCK 1 now", "-ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR\r\n");
    say(world, other, "CLIENT UNBLOCK x", "-ERR value is not an integer or out of range\r\n");
    say(world, other, "CLIENT UNBLOCK 1 ERROR 2",
        "-ERR unknown subcommand or wrong number of arguments for 'UNBLOCK'. Try CLIENT HELP.\r\n");
}

/* Somebody ends the wait while the client is taking an element: it is not lost. */
static void test_what_is_being_taken_is_still_given(void **state) {
    struct world *world = *state;
    struct session *other = world_open(world);
    ask(world, "BLPOP q 0", "");
    say(world, other, "RPUSH q v", ":1\r\n");
    world->holds = true;
    world_tell(world, true);
    assert_int_equal(world->held_count, 1);
    assert_false(session_sleeps(world->session));
    world_send_to(world, other, VIEW("CLIENT UNBLOCK 1 ERROR\r\n"));
    world_release(world, 1);
    expect_from(world, other, ":1\r\n");
    world_release_all(world);
    expect(world, GOT_V);
    /* Where nothing came, he hears of it. */
    world->holds = false;
    ask(world, "BLPOP q 0", "");
    world->holds = true;
    world_tell(world, true);
    world_send_to(world, other, VIEW("CLIENT UNBLOCK 1 ERROR\r\n"));
    world_release(world, 1);
    world_release_all(world);
    expect(world, "-UNBLOCKED client unblocked via CLIENT UNBLOCK\r\n");
}

static void test_being_seen(void **state) {
    struct world *world = *state;
    struct session *other = world_open(world);
    assert_false(lists(world, other, "flags=b"));
    ask(world, "BLPOP q 0", "");
    assert_true(lists(world, other, "flags=b"));
    world_send_to(world, other, VIEW("INFO clients\r\n"));
    assert_true(view_has(buffer_view(session_output(other)), "blocked_clients:1\r\n"));
    buffer_clear(session_output(other));
    say(world, other, "CLIENT UNBLOCK 1", ":1\r\n");
    expect(world, "*-1\r\n");
    assert_false(lists(world, other, "flags=b"));
    ask(world, "MULTI", "+OK\r\n");
    assert_true(lists(world, other, "flags=x"));
}

/* A minute's wait is no slow command. */
static void test_waiting_takes_no_time(void **state) {
    struct world *world = *state;
    struct session *other = world_open(world);
    ask(world, "BLPOP q 0", "");
    world->now.ns += 60 * NS_PER_S;
    say(world, other, "RPUSH q v", ":1\r\n");
    world_tell(world, true);
    expect(world, GOT_V);
    ask(world, "SLOWLOG LEN", ":0\r\n");
    world_send(world, "INFO commandstats\r\n");
    assert_true(view_has(world_take(world), "cmdstat_blpop:calls=1,usec=0,"));
}

static void test_nobody_waits_inside_exec(void **state) {
    struct world *world = *state;
    ask(world, "MULTI", "+OK\r\n");
    ask(world, "BLPOP q 0", "+QUEUED\r\n");
    ask(world, "BLMOVE q to LEFT LEFT 0", "+QUEUED\r\n");
    ask(world, "EXEC", "*2\r\n*-1\r\n$-1\r\n");
    assert_int_equal(world->wait_count, 0);
}

/* What comes for somebody who is gone is passed on to the next who waits at the owner. */
static void test_a_client_that_is_gone_takes_nothing(void **state) {
    struct world *world = *state;
    struct session *other = world_open(world);
    ask(world, "BLPOP q 0", "");
    say(world, other, "CLIENT KILL ID 1", ":1\r\n");
    assert_true(session_must_close(world->session));
    say(world, other, "RPUSH q v", ":1\r\n");
    uint32_t submitted = world->submitted;
    world_tell(world, true);
    assert_int_equal(world->submitted, submitted + 1);
    assert_int_equal(world->last.kind, OPERATION_WAIT_FOR_ITEM);
    assert_int_equal(world->last.wait_for_item.timeout_ms, 0);
    say(world, other, "LLEN q", ":1\r\n");
    world_send_to(world, other, VIEW("INFO clients\r\n"));
    assert_true(view_has(buffer_view(session_output(other)), "blocked_clients:0\r\n"));
}

static void test_others_of_the_session_wait(void **state) {
    struct world *world = *state;
    struct session *other = world_open(world);
    world_send(world, "SET a b\r\nBLPOP q 0\r\nGET a\r\n");
    expect(world, "+OK\r\n");
    say(world, other, "CLIENT UNBLOCK 1", ":1\r\n");
    world_resume(world);
    expect(world, "*-1\r\n$1\r\nb\r\n");
}

/* A pause holds who begins to wait. */
static void test_pauses(void **state) {
    struct world *world = *state;
    struct session *other = world_open(world);
    say(world, other, "CLIENT PAUSE 1000 WRITE", "+OK\r\n");
    ask(world, "BLPOP q 0", "");
    assert_int_equal(world->wait_count, 0);
    assert_true(lists(world, other, "flags=b"));
    say(world, other, "CLIENT UNBLOCK 1", ":0\r\n");
    say(world, other, "CLIENT UNPAUSE", "+OK\r\n");
    world_resume(world);
    assert_int_equal(world->wait_count, 1);
}

static void test_unblocking_completes_a_move(void **state) {
    struct world *world = *state;
    struct session *other = world_open(world);
    ask(world, "BLMOVE q to LEFT LEFT 0", "");
    say(world, other, "RPUSH q v", ":1\r\n");
    world->holds = true;
    world_tell(world, true);
    world_send_to(world, other, VIEW("CLIENT UNBLOCK 1\r\n"));
    world_release(world, 1);
    world_release_all(world);
    world->holds = false;
    expect(world, "$1\r\nv\r\n");
    ask(world, "LLEN to", ":1\r\n");
    ask(world, "LLEN q", ":0\r\n");
}

static void test_only_the_last_pop_of_a_gone_client_is_abandoned(void **state) {
    struct world *world = *state;
    struct session *other = world_open(world);
    say(world, other, "RPUSH q v v v", ":3\r\n");
    world->presence = CLIENT_HUNG_UP;
    ask(world, "BLPOP q 0", GOT_V);
    world->presence = CLIENT_GONE;
    ask(world, "BLPOP q 0\r\nBLPOP q 0", GOT_V);
    assert_true(session_wants_close(world->session));
    say(world, other, "LLEN q", ":1\r\n");
}

/* The first key was empty: nothing was taken from it. */
static void test_a_pop_tells_what_failed(void **state) {
    struct world *world = *state;
    world->failing = "q";
    world->outcome = OUTCOME_NOREPLICAS;
    ask(world, "BLPOP empty q 0", "-NOREPLICAS too few of the key's replicas are reachable; nothing was done\r\n");
    world->outcome = OUTCOME_INDOUBT;
    ask(world, "LMPOP 2 empty q LEFT",
        "-INDOUBT the write may or may not have been applied: too few of the key's replicas confirmed it in time\r\n");
}

static void test_a_move_that_fails_leaves_the_item(void **state) {
    struct world *world = *state;
    ask(world, "RPUSH q v", ":1\r\n");
    world->outcome = OUTCOME_NOREPLICAS;
    ask(world, "BLMOVE q to RIGHT LEFT 0",
        "-NOREPLICAS too few of the key's replicas are reachable; nothing was done\r\n");
    world->outcome = OUTCOME_DONE;
    ask(world, "LLEN q", ":1\r\n");
    ask(world, "LLEN to", ":0\r\n");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_unblocking_completes_a_move, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_only_the_last_pop_of_a_gone_client_is_abandoned, world_setup,
                                        world_teardown),
        cmocka_unit_test_setup_teardown(test_a_push_ends_the_wait, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_waits_are_renewed_until_the_time_is_over, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_unblocking, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_what_is_being_taken_is_still_given, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_being_seen, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_waiting_takes_no_time, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_nobody_waits_inside_exec, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_client_that_is_gone_takes_nothing, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_others_of_the_session_wait, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_pauses, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_pop_tells_what_failed, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_move_that_fails_leaves_the_item, world_setup, world_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
