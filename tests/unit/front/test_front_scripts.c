/* What the front itself says to EVAL and its like; what scripts do is tried against redis-server (tests/clients). */
#include "front/threads.h"
#include "front_world.h"

static void test_numbers_of_keys(void **state) {
    struct world *world = *state;
    ask(world, "EVAL x y", "-ERR value is not an integer or out of range\r\n");
    ask(world, "EVAL x -1", "-ERR Number of keys can't be negative\r\n");
    ask(world, "EVAL x 2 a", "-ERR Number of keys can't be greater than number of args\r\n");
    assert_int_equal(world->submitted, 0);
}

static void test_names(void **state) {
    struct world *world = *state;
    ask(world, "SCRIPT LOAD \"return 1\"", "$40\r\ne0e1f9fabfc9d4800c877a703b823ac0578ff8db\r\n");
    ask(world, "SCRIPT EXISTS e0e1f9fabfc9d4800c877a703b823ac0578ff8db E0E1F9FABFC9D4800C877A703B823AC0578FF8DB x",
        "*3\r\n:1\r\n:1\r\n:0\r\n");
    ask(world, "EVALSHA x 0", "-NOSCRIPT No matching script. Please use EVAL.\r\n");
    world_send(world, "SCRIPT LOAD return(\r\n");
    assert_true(
        view_starts_with(world_take(world), VIEW("-ERR Error compiling script (new function): user_script:1:")));
    ask(world, "SCRIPT FLUSH now", "-ERR SCRIPT FLUSH only support SYNC|ASYNC option\r\n");
    ask(world, "SCRIPT FLUSH ASYNC", "+OK\r\n");
    ask(world, "SCRIPT EXISTS e0e1f9fabfc9d4800c877a703b823ac0578ff8db", "*1\r\n:0\r\n");
    ask(world, "SCRIPT DEBUG YES", "-ERR 'script' is not supported: Gramme does not have a Lua debugger\r\n");
}

#define RETURN_1 "e0e1f9fabfc9d4800c877a703b823ac0578ff8db"
#define EMPTY    "da39a3ee5e6b4b0d3255bfef95601890afd80709"
#define NOBODYS  "0000000000000000000000000000000000000000"
#define NOSCRIPT "-NOSCRIPT No matching script. Please use EVAL.\r\n"

static void other_knows(struct world *world, const char *text) {
    struct buffer question = {0};
    struct buffer nothing = {0};
    world->other = world->other != NULL ? world->other
                                        : front_new((struct front_options){.max_pipelined = 1, .shard_count = 1},
                                                    (struct front_port){0});
    write_u8(&question, THREAD_TEXT);
    buffer_append_view(&question, view_of_string(text));
    assert_true(front_asked(world->other, buffer_view(&question), world->now, world->wall, &world->arena, &nothing));
    buffer_release(&question);
    buffer_release(&nothing);
}

/* It asks once, and only for what can be a name. */
static void test_texts_of_others(void **state) {
    struct world *world = *state;
    other_knows(world, "return 1");
    other_knows(world, "");
    ask(world, "SCRIPT EXISTS " RETURN_1 " " NOBODYS " x " EMPTY, "*4\r\n:1\r\n:0\r\n:0\r\n:1\r\n");
    assert_int_equal(world->submitted, 1);
    ask(world, "EVALSHA " RETURN_1 " 0", "");
    assert_int_equal(world->submitted, 2);
    world_resume(world);
    assert_int_equal(world->last.kind, OPERATION_PROGRAM);
    (void)world_take(world);
    ask(world, "SCRIPT EXISTS " RETURN_1 " x", "*2\r\n:1\r\n:0\r\n");
    world_send(world, "EVALSHA " RETURN_1 " 0\r\n");
    (void)world_take(world);
    assert_int_equal(world->submitted, 4); /* one more for each time that it ran */
    ask(world, "EVALSHA " NOBODYS " 0", "");
    world_resume(world);
    expect(world, NOSCRIPT);
    assert_int_equal(world->submitted, 5);
    ask(world, "EVALSHA " NOBODYS "0 0", NOSCRIPT);
    ask(world, "EVALSHA g" RETURN_1 " 0", NOSCRIPT);
    assert_int_equal(world->submitted, 5);
    ask(world, "SCRIPT FLUSH", "+OK\r\n");
    ask(world, "SCRIPT EXISTS " RETURN_1 " " EMPTY, "*2\r\n:0\r\n:0\r\n");
}

/* A name is looked up when what came before it is over, and what comes behind it waits. */
static void test_lookups_keep_the_order(void **state) {
    struct world *world = *state;
    world->holds = true;
    world_send(world, "GET a\r\nEVALSHA " NOBODYS " 0\r\nEVALSHA " NOBODYS " 0\r\nPING\r\n");
    assert_int_equal(world->held_count, 1);
    for (int lookups = 0; lookups < 2; lookups++) {
        world_release(world, 0);
        world_resume(world);
        assert_int_equal(world->held_count, 1);
        assert_int_equal(world->last.kind, OPERATION_LIST);
    }
    world_release(world, 0);
    expect(world, "$-1\r\n" NOSCRIPT);
    world_resume(world);
    expect(world, NOSCRIPT "+PONG\r\n");
}

static void test_a_client_that_leaves_during_a_lookup(void **state) {
    struct world *world = *state;
    struct session *session = world_open(world);
    world->holds = true;
    other_knows(world, "return 1");
    world_send_to(world, session, VIEW("EVALSHA " RETURN_1 " 0\r\n"));
    front_close(world->front, session);
    world_release_all(world);
    assert_int_equal(world->submitted, 1);
}

/* An error would be taken for "nothing was done". */
static void test_a_script_in_doubt_ends_the_connection(void **state) {
    struct world *world = *state;
    world->outcome = OUTCOME_NOREPLICAS;
    ask(world, "EVAL x() 0", "-NOREPLICAS too few of the key's replicas are reachable; nothing was done\r\n");
    assert_false(session_wants_close(world->session));
    world->outcome = OUTCOME_INDOUBT;
    ask(world, "CLIENT REPLY SKIP\r\nEVAL x() 0\r\nPING", "+PONG\r\n");
    assert_false(session_wants_close(world->session));
    ask(world, "PING\r\nEVAL x() 0\r\nPING", "+PONG\r\n");
    assert_true(session_wants_close(world->session));
}

/* They may write, so they wait with the writes. */
static void test_pause(void **state) {
    struct world *world = *state;
    ask(world, "CLIENT PAUSE 1000 WRITE", "+OK\r\n");
    ask(world, "GET a", "$-1\r\n");
    size_t before = world->submitted;
    ask(world, "EVAL x() 0", "");
    assert_int_equal(world->submitted, before);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_numbers_of_keys, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_names, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_texts_of_others, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_lookups_keep_the_order, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_client_that_leaves_during_a_lookup, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_script_in_doubt_ends_the_connection, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_pause, world_setup, world_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
