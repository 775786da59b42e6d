/* Commands on several collections, and commands on strings that meet a collection: in what order errors come. */
#include "front_world.h"

#include <stdio.h>

#define WRONG       "-WRONGTYPE Operation against a key holding the wrong kind of value\r\n"
#define NEGATIVE    "-ERR timeout is negative\r\n"
#define FEW         "-ERR count should be greater than 0\r\n"
#define NO_FLOAT    "-ERR value is not a valid float\r\n"
#define NO_STRINGS  "-ERR The specified keys must contain string values\r\n"
#define TOO_LONG    "-ERR string exceeds maximum allowed size (proto-max-bulk-len)\r\n"
#define BOTH        "-ERR If you want both the length and indexes, please just use IDX.\r\n"
#define NO_TIMEOUT  "-ERR timeout is not a float or out of range\r\n"
#define OUT_OF_TIME "-ERR timeout is out of range\r\n"

static void test_members_move(void **state) {
    struct world *world = *state;
    ask(world, "SADD from a b", ":2\r\n");
    ask(world, "RPUSH list x", ":1\r\n");
    ask(world, "SMOVE from to a", ":1\r\n");
    ask(world, "SMEMBERS to", "*1\r\n$1\r\na\r\n");
    ask(world, "SMOVE from to none", ":0\r\n");
    /* To itself it stays. */
    ask(world, "SMOVE from from b", ":1\r\n");
    ask(world, "SMOVE from from none", ":0\r\n");
    ask(world, "SMEMBERS from", "*1\r\n$1\r\nb\r\n");
    /* What the other key holds is looked at also where nothing moves, but not where there is no set at all. */
    ask(world, "SMOVE from list none", WRONG);
    ask(world, "SMOVE from list b", WRONG);
    ask(world, "SMOVE list to x", WRONG);
    ask(world, "SMOVE none list x", ":0\r\n");
    ask(world, "SCARD from", ":1\r\n");
}

static void test_errors_of_pops(void **state) {
    struct world *world = *state;
    ask(world, "LMPOP 1 q LEFT COUNT 0 COUNT 1", FEW);
    ask(world, "LMPOP 1 q LEFT COUNT 1 COUNT 1", "-ERR syntax error\r\n");
    ask(world, "BLMPOP x 1 q LEFT COUNT 0", FEW);
    ask(world, "BLMPOP x 1 q LEFT COUNT 1", NO_TIMEOUT);
    ask(world, "BLPOP q 1e400", "-ERR timeout is out of range\r\n");
    ask(world, "BLPOP q -1", NEGATIVE);
    ask(world, "BLPOP q 9223372036854775", OUT_OF_TIME);
    ask(world, "RPUSH q v", ":1\r\n");
    ask(world, "BLPOP q 100000000000", "*2\r\n$1\r\nq\r\n$1\r\nv\r\n");
}

static void test_strings_meet_collections(void **state) {
    struct world *world = *state;
    ask(world, "HSET h f v", ":1\r\n");
    ask(world, "INCRBYFLOAT h x", WRONG);
    ask(world, "INCRBYFLOAT none x", NO_FLOAT);
    ask(world, "SETRANGE h 9223372036854775807 v", WRONG);
    ask(world, "SETRANGE none 9223372036854775807 v", TOO_LONG);
    ask(world, "LCS h none FOO", NO_STRINGS);
    ask(world, "LCS none none FOO", "-ERR syntax error\r\n");
    ask(world, "LCS none none LEN IDX", BOTH);
    /* The coordinator refuses it where no string is, and leaves the hour as it was. */
    ask(world, "GETEX h EX 10", WRONG);
    assert_true((world->last.flags & OPERATION_RETURN_OLD) != 0);
}

static void test_names_in_errors_are_small(void **state) {
    struct world *world = *state;
    ask(world, "ZDIFFSTORE to 0 a", "-ERR at least 1 input key is needed for 'zdiffstore' command\r\n");
    ask(world, "ZDIFF -1 a", "-ERR at least 1 input key is needed for 'zdiff' command\r\n");
}

static void expect_encoding(struct world *world, const char *key, const char *encoding) {
    char text[64];
    (void)snprintf(text, sizeof(text), "OBJECT ENCODING %s\r\n", key);
    world_send(world, text);
    (void)snprintf(text, sizeof(text), "$%zu\r\n%s\r\n", strlen(encoding), encoding);
    expect(world, text);
}

/* As redis-server's own settings have it: 512 fields, and 128 members with scores. */
static void test_encodings(void **state) {
    struct world *world = *state;
    for (int i = 1; i <= 513; i++) {
        char text[64];
        (void)snprintf(text, sizeof(text), "HSET h %d 1\r\nZADD z 1 %d\r\n", i, i);
        world_send(world, text);
        expect(world, ":1\r\n:1\r\n");
        if (i == 128) {
            expect_encoding(world, "z", "listpack");
        } else if (i == 129) {
            expect_encoding(world, "z", "skiplist");
        } else if (i == 512) {
            expect_encoding(world, "h", "listpack");
        }
    }
    expect_encoding(world, "h", "hashtable");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_members_move, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_errors_of_pops, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_strings_meet_collections, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_encodings, world_setup, world_teardown),
        cmocka_unit_test_setup_teardown(test_names_in_errors_are_small, world_setup, world_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
