/* Commands on single members of a sorted set; and what comes of two sides that change one. */
#include "type_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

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

static void test_members_are_set_read_and_removed(void **state) {
    struct type_rig *rig = *state;
    RIG_EXPECT(rig, "ZSCORE k a", "null");
    RIG_EXPECT(rig, "ZADD k 1 a 2.5 b inf c", "3");
    RIG_EXPECT(rig, "ZADD k 3 a 4 d 5 d", "1");
    RIG_EXPECT(rig, "ZSCORE k a", "\"3\"");
    RIG_EXPECT(rig, "ZMSCORE k d no b c", "[\"5\", null, \"2.5\", \"inf\"]");
    RIG_EXPECT(rig, "ZCARD k", "4");
    RIG_EXPECT(rig, "ZREM k a a no", "1");
    RIG_EXPECT(rig, "ZADD k -inf \"\"", "1");
    RIG_EXPECT(rig, "ZSCAN k 0", "[\"0\", [\"\", \"-inf\", \"b\", \"2.5\", \"d\", \"5\", \"c\", \"inf\"]]");
    rig->protocol = 3;
    RIG_EXPECT(rig, "ZSCORE k b", "2.5");
    RIG_EXPECT(rig, "ZSCAN k 0 MATCH b", "[\"0\", [\"b\", \"2.5\"]]");
    RIG_EXPECT(rig, "ZREM k \"\" b c d", "4");
    RIG_EXPECT(rig, "ZCARD k", "0");
}

static void test_conditions(void **state) {
    struct type_rig *rig = *state;
    RIG_EXPECT(rig, "ZADD k XX 1 a", "0");
    RIG_EXPECT(rig, "ZADD k GT 5 a", "1");
    RIG_EXPECT(rig, "ZADD k NX 6 a 6 b", "1");
    RIG_EXPECT(rig, "ZADD k NX CH 7 a", "0");
    RIG_EXPECT(rig, "ZADD k XX CH 7 a 6 b 1 new", "1");
    RIG_EXPECT(rig, "ZADD k GT CH 6 a 7 b 1 new", "2");
    RIG_EXPECT(rig, "ZADD k LT XX CH 6 a 8 b 1 other", "1");
    RIG_EXPECT(rig, "ZMSCORE k a b new other", "[\"6\", \"7\", \"1\", null]");
    RIG_EXPECT(rig, "ZADD k XX INCR 1 a", "\"7\"");
    RIG_EXPECT(rig, "ZADD k NX INCR 1 a", "null");
    RIG_EXPECT(rig, "ZADD k GT INCR -1 a", "null");
    RIG_EXPECT(rig, "ZADD k LT INCR -1 a", "\"6\"");
    RIG_EXPECT(rig, "ZADD k INCR 0.5 a", "\"6.5\"");
    RIG_EXPECT(rig, "ZSCORE k a", "\"6.5\"");
}

static void test_errors_are_those_of_redis(void **state) {
    struct type_rig *rig = *state;
    RIG_EXPECT(rig, "ZADD k 1 a 2", "(error) ERR syntax error");
    RIG_EXPECT(rig, "ZADD k NX CH", "(error) ERR syntax error");
    RIG_EXPECT(rig, "ZADD k NX XX 1 a", "(error) ERR XX and NX options at the same time are not compatible");
    RIG_EXPECT(rig, "ZADD k GT LT 1 a", "(error) ERR GT, LT, and/or NX options at the same time are not compatible");
    RIG_EXPECT(rig, "ZADD k INCR 1 a 2 b", "(error) ERR INCR option supports a single increment-element pair");
    RIG_EXPECT(rig, "ZADD k 1 a nan b", "(error) ERR value is not a valid float");
    RIG_EXPECT(rig, "ZCARD k", "0");
    RIG_EXPECT(rig, "ZINCRBY k x a", "(error) ERR value is not a valid float");
    RIG_EXPECT(rig, "ZADD k inf a", "1");
    RIG_EXPECT(rig, "ZINCRBY k -inf a", "(error) ERR resulting score is not a number (NaN)");
    RIG_EXPECT(rig, "ZPOPMIN k -1", "(error) ERR value is out of range, must be positive");
    RIG_EXPECT(rig, "ZPOPMAX k 1 2", "(error) ERR syntax error");
    RIG_EXPECT(rig, "HGET k a", "(error) WRONGTYPE Operation against a key holding the wrong kind of value");
    RIG_EXPECT(rig, "ZREM k a", "1");
    RIG_EXPECT(rig, "HSET k a 1", "1");
    RIG_EXPECT(rig, "ZADD k 1 a", "(error) WRONGTYPE Operation against a key holding the wrong kind of value");
    RIG_EXPECT(rig, "ZADD k 1e400 a", "(error) ERR value is not a valid float");
    RIG_EXPECT(rig, "ZADD k 1e-400 a", "(error) ERR value is not a valid float");
    RIG_EXPECT(rig, "GRAMME.FILL k 5 0 0 a short", "(error) ERR syntax error"); /* as another node may send it */
}

/* What a client was told is what the next one reads, and what Redis would have told. */
static void test_additions(void **state) {
    struct type_rig *rig = *state;
    RIG_EXPECT(rig, "ZADD k 0.1 a", "1");
    RIG_EXPECT(rig, "ZINCRBY k 0.2 a", "\"0.30000000000000004\"");
    RIG_EXPECT(rig, "ZSCORE k a", "\"0.30000000000000004\"");
    RIG_EXPECT(rig, "ZINCRBY k 1e-300 tiny", "\"1e-300\"");
    RIG_EXPECT(rig, "ZSCORE k tiny", "\"1e-300\"");
    RIG_EXPECT(rig, "ZINCRBY k 9e18 huge", "\"9e+18\"");
    RIG_EXPECT(rig, "ZINCRBY k 9e18 huge", "\"1.8e+19\"");
    RIG_EXPECT(rig, "ZSCORE k huge", "\"1.8e+19\"");
    RIG_EXPECT(rig, "ZINCRBY k -inf huge", "\"-inf\"");
    RIG_EXPECT(rig, "ZINCRBY k 5 huge", "\"-inf\"");
    RIG_EXPECT(rig, "ZINCRBY k 0 zero", "\"0\"");
    RIG_EXPECT(rig, "ZCARD k", "4");
}

/* No cent has an end in the digits of a double, and what is cut off of each must not gather. */
static void test_many_small_additions(void **state) {
    struct type_rig *rig = *state;
    char told[64];
    for (int i = 0; i < 21; i++) {
        (void)snprintf(told, sizeof(told), "%s", rig_say(rig, "ZINCRBY k 0.01 cents"));
        RIG_EXPECT(rig, "ZSCORE k cents", told);
    }
    assert_string_equal(told, "\"0.21000000000000005\"");
}

static void test_pops_take_the_first_or_the_last(void **state) {
    struct type_rig *rig = *state;
    RIG_EXPECT(rig, "ZPOPMIN k", "[]");
    RIG_EXPECT(rig, "ZADD k 2 c 1 b 1 a 3 d 3 e", "5");
    RIG_EXPECT(rig, "ZPOPMIN k 0", "[]");
    RIG_EXPECT(rig, "ZPOPMIN k", "[\"a\", \"1\"]");
    RIG_EXPECT(rig, "ZPOPMAX k 2", "[\"e\", \"3\", \"d\", \"3\"]");
    rig->protocol = 3;
    RIG_EXPECT(rig, "ZPOPMAX k", "[\"c\", 2]");
    RIG_EXPECT(rig, "ZPOPMAX k 7", "[[\"b\", 1]]");
    RIG_EXPECT(rig, "ZCARD k", "0");
}

static void test_members_by_chance(void **state) {
    struct type_rig *rig = *state;
    RIG_EXPECT(rig, "ZRANDMEMBER k", "null");
    RIG_EXPECT(rig, "ZADD k 2 a", "1");
    RIG_EXPECT(rig, "ZRANDMEMBER k", "\"a\"");
    RIG_EXPECT(rig, "ZRANDMEMBER k 5 WITHSCORES", "[\"a\", \"2\"]");
    RIG_EXPECT(rig, "ZRANDMEMBER k 1 WITHVALUES", "(error) ERR syntax error");
    rig->protocol = 3;
    RIG_EXPECT(rig, "ZRANDMEMBER k -2 WITHSCORES", "[[\"a\", 2], [\"a\", 2]]");
}

static void test_two_sides_keep_what_they_did(void **state) {
    struct type_rig *left = *state;
    struct type_rig right;
    RIG_EXPECT(left, "ZADD k 10 ann 20 bob 30 cid", "3");
    rig_split(left, &right, 100);
    RIG_EXPECT(left, "ZINCRBY k 5 ann", "\"15\"");
    RIG_EXPECT(left, "ZADD k INCR 0.25 dan", "\"0.25\"");
    RIG_EXPECT(left, "ZADD k 21 bob", "0");
    RIG_EXPECT(left, "ZREM k cid", "1");
    right.now.ms += 10;
    RIG_EXPECT(&right, "ZINCRBY k -1.5 ann", "\"8.5\"");
    RIG_EXPECT(&right, "ZINCRBY k 1 dan", "\"1\"");
    RIG_EXPECT(&right, "ZADD k 22 bob", "0");
    RIG_EXPECT(&right, "ZADD k 30 cid", "0");
    rig_merge(left, &right);
    RIG_EXPECT(left, "ZMSCORE k ann bob cid dan", "[\"13.5\", \"22\", \"30\", \"1.25\"]");
    RIG_EXPECT(left, "ZINCRBY k 1 ann", "\"14.5\"");
    rig_end(&right);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_members_are_set_read_and_removed, setup, teardown),
        cmocka_unit_test_setup_teardown(test_conditions, setup, teardown),
        cmocka_unit_test_setup_teardown(test_errors_are_those_of_redis, setup, teardown),
        cmocka_unit_test_setup_teardown(test_additions, setup, teardown),
        cmocka_unit_test_setup_teardown(test_many_small_additions, setup, teardown),
        cmocka_unit_test_setup_teardown(test_pops_take_the_first_or_the_last, setup, teardown),
        cmocka_unit_test_setup_teardown(test_members_by_chance, setup, teardown),
        cmocka_unit_test_setup_teardown(test_two_sides_keep_what_they_did, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
