/* XREAD. Those who tell a client of new entries are played by world_tell(). */
#include "front_world.h"

#include <stdio.h>

#define ENTRY(id, value)   "*2\r\n$3\r\n" id "\r\n*2\r\n$1\r\nf\r\n$1\r\n" value "\r\n"
#define OF_STREAM(entries) "*1\r\n*2\r\n$1\r\ns\r\n" entries

static void add(struct world *world, struct session *session, const char *key, const char *id) {
    char line[64];
    char reply[32];
    (void)snprintf(line, sizeof(line), "XADD %s %s f v\r\n", key, id);
    (void)snprintf(reply, sizeof(reply), "$%zu\r\n%s\r\n", strlen(id), id);
    world_send_to(world, session, view_of_string(line));
    expect_from(world, session, reply);
}

static void test_what_is_there_needs_no_wait(void **state) {
    struct world *world = *state;
    add(world, world->session, "s", "1-1");
    add(world, world->session, "s", "2-1");
    ask(world, "XREAD BLOCK 0 STREAMS s 0", OF_STREAM("*2\r\n" ENTRY("1-1", "v") ENTRY("2-1", "v")));
    ask(world, "XREAD COUNT 1 BLOCK 0 STREAMS none s 0 0", OF_STREAM("*1\r\n" ENTRY("1-1", "v")));
    ask(world, "XREAD BLOCK 0 STREAMS s 00000000000000000000000000000000000000000000000001-1",
        OF_STREAM("*1\r\n" ENTRY("2-1", "v")));
    assert_int_equal(world->wait_count, 0);
}

static void test_several_streams_are_read_at_once(void **state) {
    struct world *world = *state;
    add(world, world->session, "r", "6-0");
    add(world, world->session, "s", "5-0");
    add(world, world->session, "s", "6-0");
    ask(world, "XREAD STREAMS r none s 5 0 0",
        "*2\r\n*2\r\n$1\r\nr\r\n*1\r\n" ENTRY("6-0", "v") "*2\r\n$1\r\ns\r\n*2\r\n" ENTRY("5-0", "v")
            ENTRY("6-0", "v"));
    ask(world, "XREAD COUNT 1 STREAMS r none s $ $ 0", OF_STREAM("*1\r\n" ENTRY("5-0", "v")));
    ask(world, "XREAD STREAMS r none s 6 5 18446744073709551615-18446744073709551615", "*-1\r\n");
    world_send(world, "HELLO 3\r\n");
    (void)world_take(world);
    ask(world, "XREAD STREAMS s none r 5 0 $", "%1\r\n$1\r\ns\r\n*1\r\n" ENTRY("6-0", "v"));
    ask(world, "XREAD STREAMS s none r 6 $ $", "_\r\n");
}

static void test_the_next_that_comes(void **state) {
    struct world *world = *state;
    struct session *other = world_open(world);
    add(world, other, "s", "1-1");
    ask(world, "XREAD BLOCK 0 STREAMS t s $ $", "");
    assert_int_equal(world->wait_count, 2);
    add(world, other, "s", "2-1");
    world_tell(world, false);
    world_tell(world, true);
    expect(world, OF_STREAM("*1\r\n" ENTRY("2-1", "v")));
}

static void test_the_time_is_over(void **state) {
    struct world *world = *state;
    ask(world, "XREAD BLOCK 300 STREAMS s $", "");
    world->now.ns += 300 * NS_PER_MS;
    world_tell(world, false);
    expect(world, "*-1\r\n");
    ask(world, "XREAD BLOCK 18446744073709551615 STREAMS s $", "-ERR timeout is not an integer or out of range\r\n");
    ask(world, "XREAD BLOCK 9223372036854775807 STREAMS s $", "");
    assert_int_equal(world->wait_count, 1);
}

static void test_nobody_waits_inside_exec(void **state) {
    struct world *world = *state;
    ask(world, "MULTI", "+OK\r\n");
    ask(world, "XREAD BLOCK 0 STREAMS s $", "+QUEUED\r\n");
    ask(world, "EXEC", "*1\r\n*-1\r\n");
}

static void test_errors(void **state) {
    struct world *world = *state;
    ask(world, "XREAD BLOCK -1 STREAMS s 0", "-ERR timeout is negative\r\n");
    ask(world, "XREAD BLOCK 0 STREAMS s x", "-ERR Invalid stream ID specified as stream command argument\r\n");
    ask(world, "XREAD BLOCK 0 COUNT x STREAMS s 0", "-ERR value is not an integer or out of range\r\n");
    ask(world, "XREAD BLOCK 0 STREAMS", "-ERR syntax error\r\n");
    ask(world, "XREAD COUNT 1 s 0", "-ERR syntax error\r\n");
    ask(world, "XREAD STREAMS s t 0",
        "-ERR Unbalanced 'xread' list of streams: for each stream key an ID or '$' must be specified.\r\n");
    ask(world, "XREAD GROUP g c STREAMS s 0",
        "-ERR The GROUP option is only supported by XREADGROUP. You called XREAD instead.\r\n");
    ask(world, "XREAD NOACK STREAMS s 0",
        "-ERR The NOACK option is only supported by XREADGROUP. You called XREAD instead.\r\n");
    ask(world, "XREAD STREAMS s >",
        "-ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.\r\n");
    ask(world, "XREADGROUP COUNT 1 NOACK STREAMS s >", "-ERR Missing GROUP option for XREADGROUP\r\n");
    ask(world, "SADD set a", ":1\r\n");
    ask(world, "XREAD BLOCK 0 STREAMS s set 0 0",
        "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n");
}

static void test_the_newer_protocol(void **state) {
    struct world *world = *state;
    struct session *other = world_open(world);
    world_send(world, "HELLO 3\r\n");
    (void)world_take(world);
    ask(world, "XREAD BLOCK 0 STREAMS s $", "");
    add(world, other, "s", "2-1");
    world_tell(world, true);
    expect(world, "%1\r\n$1\r\ns\r\n*1\r\n" ENTRY("2-1", "v"));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_what_is_there_needs_no_wait, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_several_streams_are_read_at_once, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_the_next_that_comes, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_the_time_is_over, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_nobody_waits_inside_exec, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_errors, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_the_newer_protocol, world_setup, world_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
