/* What there is none of here is cleaned up with OK, listed as nothing, and refused to whoever would make some. */
#include "front_world.h"

static void test_tracking(void **state) {
    struct world *world = *state;
    ask(world, "CLIENT TRACKING OFF", "+OK\r\n");
    ask(world, "CLIENT TRACKING maybe", "-ERR syntax error\r\n");
    ask(world, "CLIENT TRACKINGINFO",
        "*6\r\n$5\r\nflags\r\n*1\r\n$3\r\noff\r\n$8\r\nredirect\r\n:-1\r\n$8\r\nprefixes\r\n*0\r\n");
    ask(world, "CLIENT GETREDIR", ":-1\r\n");
    ask(world, "CLIENT UNBLOCK 7", ":0\r\n");
}

static void test_modules(void **state) {
    struct world *world = *state;
    ask(world, "MODULE LIST", "*0\r\n");
}

/* It tells how many copies besides one there surely are. */
static void test_wait(void **state) {
    struct world *world = *state;
    ask(world, "WAIT 1 100", ":1\r\n");
    world->replica_count = 1;
    ask(world, "WAIT 1 100", ":0\r\n");
}

/* To set what is so already changes nothing. */
static void test_settings_as_they_are(void **state) {
    struct world *world = *state;
    ask(world, "CONFIG SET notify-keyspace-events \"\"", "+OK\r\n");
    ask(world, "CONFIG GET notify-keyspace-events", "*2\r\n$22\r\nnotify-keyspace-events\r\n$0\r\n\r\n");
    ask(world, "CONFIG SET maxclients 100 maxmemory 0", "+OK\r\n");
    world_send(world, "CONFIG SET maxclients 101\r\nCONFIG SET notify-keyspace-events KEA?\r\n");
    assert_int_equal(view_count(world_take(world), "-ERR "), 2);
}

#define WORLD_TEST(name) cmocka_unit_test_setup_teardown(name, world_setup, world_teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        WORLD_TEST(test_tracking),
        WORLD_TEST(test_modules),
        WORLD_TEST(test_wait),
        WORLD_TEST(test_settings_as_they_are),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
