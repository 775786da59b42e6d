/* Commands that run as straight-line code in a transaction: each has exactly one reply, also if an operation fails. */
#include "front_world.h"

#define REFUSAL    "-ERR refused\r\n"
#define WRONG_TYPE "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n"

static void refuse_key(struct world *world, const char *key) {
    world->failing = key;
    world->outcome = OUTCOME_REFUSED;
    world->detail = "ERR refused";
}

static void test_msetnx_writes_all_keys_or_none(void **state) {
    struct world *world = *state;
    ask(world, "MSETNX a 1 b 2 a 3", ":1\r\n");
    ask(world, "MSETNX c 4 b 5", ":0\r\n");
    refuse_key(world, "bad");
    ask(world, "MSETNX c 4 bad 5", REFUSAL);
    ask(world, "MGET a b c", "*3\r\n$1\r\n3\r\n$1\r\n2\r\n$-1\r\n");
}

static void test_msetnx_of_one_key_needs_no_transaction(void **state) {
    struct world *world = *state;
    ask(world, "MSETNX a 1", ":1\r\n");
    assert_int_equal(world->last.flags, OPERATION_PLAIN | OPERATION_IF_ABSENT);
    ask(world, "MSETNX a 2", ":0\r\n");
}

static void test_msetex_has_one_reply_if_a_key_fails(void **state) {
    struct world *world = *state;
    refuse_key(world, "bad");
    ask(world, "MSETEX 3 bad 1 a 2 bad 3 EX 9", REFUSAL);
    ask(world, "MSETEX 2 a 1 bad 2 NX", REFUSAL);
    ask(world, "EXISTS a", ":0\r\n");
}

static void test_a_refused_destination_leaves_the_source(void **state) {
    struct world *world = *state;
    ask(world, "SET string v", "+OK\r\n");
    ask(world, "SADD set m", ":1\r\n");
    refuse_key(world, "bad");
    ask(world, "RENAME string bad", REFUSAL);
    ask(world, "RENAMENX set bad", REFUSAL);
    ask(world, "COPY string bad", REFUSAL);
    ask(world, "SMOVE set bad m", REFUSAL);
    ask(world, "EXISTS string set", ":2\r\n");
}

static void test_bitop_replies_with_its_first_error(void **state) {
    struct world *world = *state;
    ask(world, "SET to v", "+OK\r\n");
    ask(world, "SADD set m", ":1\r\n");
    refuse_key(world, "bad");
    ask(world, "BITOP OR to set bad set", WRONG_TYPE);
    ask(world, "BITOP OR to bad set", REFUSAL);
    ask(world, "GET to", "$1\r\nv\r\n");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_msetnx_writes_all_keys_or_none, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_msetnx_of_one_key_needs_no_transaction, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_msetex_has_one_reply_if_a_key_fails, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_a_refused_destination_leaves_the_source, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_bitop_replies_with_its_first_error, world_setup, world_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
