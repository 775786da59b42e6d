/* Commands on hashes, one key at a time; and what comes of two sides that change one. */
#include "type_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static int setup(void **state) {
    static struct type_rig rig;
    rig_begin(&rig, 1);
    *state = &rig;
    return 0;
}

static int teardown(void **state) {
    rig_end(*state);
    return 0;
}

static void test_fields_are_set_read_and_removed(void **state) {
    struct type_rig *rig = *state;
    RIG_EXPECT(rig, "HSET k a 1 b 2", "2");
    RIG_EXPECT(rig, "HSET k a 3 c 4", "1");
    RIG_EXPECT(rig, "HGET k a", "\"3\"");
    RIG_EXPECT(rig, "HGET k no", "null");
    RIG_EXPECT(rig, "HMGET k c no b", "[\"4\", null, \"2\"]");
    RIG_EXPECT(rig, "HLEN k", "3");
    RIG_EXPECT(rig, "HSTRLEN k a", "1");
    RIG_EXPECT(rig, "HEXISTS k a", "1");
    RIG_EXPECT(rig, "HDEL k a a no", "1");
    RIG_EXPECT(rig, "HEXISTS k a", "0");
    RIG_EXPECT(rig, "HGETALL k", "[\"b\", \"2\", \"c\", \"4\"]");
    RIG_EXPECT(rig, "HKEYS k", "[\"b\", \"c\"]");
    RIG_EXPECT(rig, "HVALS k", "[\"2\", \"4\"]");
    RIG_EXPECT(rig, "HSETNX k b 5", "0");
    RIG_EXPECT(rig, "HSETNX k d 5", "1");
    RIG_EXPECT(rig, "HMSET k d 6 d 7", "OK");
    RIG_EXPECT(rig, "HGET k d", "\"7\"");
    RIG_EXPECT(rig, "HDEL k b c d", "3");
    RIG_EXPECT(rig, "HGETALL k", "[]");
    rig->protocol = 3;
    RIG_EXPECT(rig, "HSET k a 1", "1");
    RIG_EXPECT(rig, "HGETALL k", "{\"a\": \"1\"}");
}

static void test_errors_are_those_of_redis(void **state) {
    struct type_rig *rig = *state;
    RIG_EXPECT(rig, "HSET k a 1 b", "(error) ERR wrong number of arguments for 'hset' command");
    RIG_EXPECT(rig, "HSET k word text big 9223372036854775807", "2");
    RIG_EXPECT(rig, "HINCRBY k word 1", "(error) ERR hash value is not an integer");
    RIG_EXPECT(rig, "HINCRBY k word x", "(error) ERR value is not an integer or out of range");
    RIG_EXPECT(rig, "HINCRBY k big 1", "(error) ERR increment or decrement would overflow");
    RIG_EXPECT(rig, "HINCRBYFLOAT k word 1", "(error) ERR hash value is not a float");
    RIG_EXPECT(rig, "HINCRBYFLOAT k word x", "(error) ERR value is not a valid float");
    RIG_EXPECT(rig, "HRANDFIELD k 1 withscores", "(error) ERR syntax error");
    RIG_EXPECT(rig, "HSCAN k x", "(error) ERR invalid cursor");
    RIG_EXPECT(rig, "HSCAN k 0 count 0", "(error) ERR syntax error");
    RIG_EXPECT(rig, "HRANDFIELD k -9223372036854775808",
               "(error) ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807");
    RIG_EXPECT(rig, "HRANDFIELD k -9223372036854775807 WITHVALUES", "(error) ERR value is out of range");
}

static void test_numbers(void **state) {
    struct type_rig *rig = *state;
    RIG_EXPECT(rig, "HINCRBY k n 5", "5");
    RIG_EXPECT(rig, "HINCRBY k n -7", "-2");
    RIG_EXPECT(rig, "HGET k n", "\"-2\"");
    RIG_EXPECT(rig, "HINCRBYFLOAT k n 0.5", "\"-1.5\"");
    RIG_EXPECT(rig, "HINCRBYFLOAT k n 1.5", "\"0\"");
    RIG_EXPECT(rig, "HSET k n 10", "0");
    RIG_EXPECT(rig, "HINCRBY k n 1", "11");
    RIG_EXPECT(rig, "HSET k f 1e3", "1");
    RIG_EXPECT(rig, "HINCRBYFLOAT k f 0.5", "\"1000.5\"");
    RIG_EXPECT(rig, "HINCRBY k zero 0", "0");
    RIG_EXPECT(rig, "HGET k zero", "\"0\"");
    RIG_EXPECT(rig, "HDEL k n", "1");
    RIG_EXPECT(rig, "HINCRBY k n 1", "1");
}

static void test_two_sides_keep_what_they_did(void **state) {
    struct type_rig *left = *state;
    struct type_rig right;
    RIG_EXPECT(left, "HSET cart apples 2 pears 1", "2");
    RIG_EXPECT(left, "HINCRBY cart visits 10", "10");
    rig_split(left, &right, 2);
    RIG_EXPECT(left, "HSET cart plums 5", "1");
    RIG_EXPECT(left, "HDEL cart apples", "1");
    RIG_EXPECT(left, "HINCRBY cart visits 1", "11");
    right.now.ms += 10;
    RIG_EXPECT(&right, "HSET cart apples 3", "0");
    RIG_EXPECT(&right, "HDEL cart pears", "1");
    RIG_EXPECT(&right, "HINCRBYFLOAT cart visits 2.25", "\"12.25\"");
    rig_merge(left, &right);
    RIG_EXPECT(left, "HMGET cart apples pears plums visits", "[\"3\", null, \"5\", \"13.25\"]");
    rig_end(&right);
}

static void test_scans_and_chance(void **state) {
    struct type_rig *rig = *state;
    RIG_EXPECT(rig, "HRANDFIELD k", "null");
    RIG_EXPECT(rig, "HRANDFIELD k 3", "[]");
    RIG_EXPECT(rig, "HSCAN k 0 nonsense", "[\"0\", []]");
    RIG_EXPECT(rig, "HSET k aa 1 ab 2 b 3", "3");
    RIG_EXPECT(rig, "HSCAN k 0 match a* count 1", "[\"0\", [\"aa\", \"1\", \"ab\", \"2\"]]");
    RIG_EXPECT(rig, "HDEL k aa ab", "2");
    RIG_EXPECT(rig, "HRANDFIELD k", "\"b\"");
    RIG_EXPECT(rig, "HRANDFIELD k 5 withvalues", "[\"b\", \"3\"]");
    RIG_EXPECT(rig, "HRANDFIELD k -2", "[\"b\", \"b\"]");
    rig->protocol = 3;
    RIG_EXPECT(rig, "HRANDFIELD k -2 withvalues", "[[\"b\", \"3\"], [\"b\", \"3\"]]");
    rig->protocol = 2;
    RIG_EXPECT(rig, "HSCAN k \" 0\"", "[\"0\", [\"b\", \"3\"]]");
    RIG_EXPECT(rig, "HSCAN k \"\"", "(error) ERR invalid cursor");
    RIG_EXPECT(rig, "HSCAN k -1", "(error) ERR invalid cursor");
    RIG_EXPECT(rig, "HSCAN k -", "(error) ERR invalid cursor");
    RIG_EXPECT(rig, "HSCAN k 18446744073709551616", "(error) ERR invalid cursor");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_fields_are_set_read_and_removed, setup, teardown),
        cmocka_unit_test_setup_teardown(test_errors_are_those_of_redis, setup, teardown),
        cmocka_unit_test_setup_teardown(test_numbers, setup, teardown),
        cmocka_unit_test_setup_teardown(test_two_sides_keep_what_they_did, setup, teardown),
        cmocka_unit_test_setup_teardown(test_scans_and_chance, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
