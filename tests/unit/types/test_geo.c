/* Commands on places. Each reply is what Redis 7.0 says, but for STORE. */
#include "type_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static int setup(void **state) {
    static struct type_rig rig;
    rig_begin(&rig, 1);
    RIG_EXPECT(&rig, "GEOADD k 13.361389 38.115556 Palermo 15.087269 37.502669 Catania", "2");
    *state = &rig;
    return 0;
}

static int teardown(void **state) {
    rig_end(*state);
    return 0;
}

static void test_single_places(void **state) {
    struct type_rig *rig = *state;
    RIG_EXPECT(rig, "ZSCORE k Palermo", "\"3479099956230698\"");
    RIG_EXPECT(rig, "GEOPOS k Palermo no", "[[\"13.36138933897018433\", \"38.11555639549629859\"], null]");
    RIG_EXPECT(rig, "GEOHASH k Palermo Catania no", "[\"sqc8b49rny0\", \"sqdtr74hyu0\", null]");
    RIG_EXPECT(rig, "GEODIST k Palermo Catania", "\"166274.1516\"");
    RIG_EXPECT(rig, "GEODIST k Palermo Catania KM", "\"166.2742\"");
    RIG_EXPECT(rig, "GEODIST k Palermo no", "null");
    RIG_EXPECT(rig, "GEOADD k NX 1 1 Palermo", "0");
    RIG_EXPECT(rig, "GEOADD k XX CH 1 1 Palermo 1 1 new", "1");
    rig->protocol = 3;
    RIG_EXPECT(rig, "GEOPOS k Catania", "[[15.08726745843887329, 37.50266842333162032]]");
}

static void test_searches(void **state) {
    struct type_rig *rig = *state;
    RIG_EXPECT(rig, "GEOSEARCH k FROMLONLAT 15 37 BYRADIUS 200 km ASC", "[\"Catania\", \"Palermo\"]");
    RIG_EXPECT(rig, "GEOSEARCH k FROMLONLAT 15 37 BYRADIUS 200 km COUNT 1", "[\"Catania\"]");
    RIG_EXPECT(rig, "GEOSEARCH k FROMLONLAT 15 37 BYRADIUS 200 km COUNT 1 DESC", "[\"Palermo\"]");
    RIG_EXPECT(rig, "GEOSEARCH k FROMLONLAT 15 37 BYRADIUS 200 km COUNT 1 ANY", "[\"Palermo\"]");
    RIG_EXPECT(rig, "GEOSEARCH k BYBOX 400 100 km FROMMEMBER Catania", "[\"Catania\"]");
    RIG_EXPECT(rig, "GEOSEARCH k FROMLONLAT 15 37 BYRADIUS 100 km WITHCOORD WITHHASH WITHDIST",
               "[[\"Catania\", \"56.4413\", 3479447370796909, [\"15.08726745843887329\", \"37.50266842333162032\"]]]");
    RIG_EXPECT(rig, "GEORADIUS k 15 37 200 km WITHDIST DESC",
               "[[\"Palermo\", \"190.4424\"], [\"Catania\", \"56.4413\"]]");
    RIG_EXPECT(rig, "GEORADIUSBYMEMBER_RO k Palermo 1 m", "[\"Palermo\"]");
    RIG_EXPECT(rig, "ZREMRANGEBYRANK k 0 -1", "2");
    RIG_EXPECT(rig, "GEOSEARCH k FROMMEMBER no BYRADIUS 1 m", "[]");
    RIG_EXPECT(rig, "GEORADIUSBYMEMBER k no x y", "[]");
}

static void test_scores_that_are_no_places(void **state) {
    struct type_rig *rig = *state;
    RIG_EXPECT(rig, "ZREM k Palermo Catania", "2");
    RIG_EXPECT(rig, "ZADD k -1 below 1e16 above", "2");
    RIG_EXPECT(rig, "GEOSEARCH k FROMLONLAT 0 0 BYRADIUS 30000 km", "[]");
    RIG_EXPECT(rig, "GEOHASH k below above", "[\"bp05b5048p0\", \"21b024bh2j0\"]");
}

static void test_searches_are_stored(void **state) {
    struct type_rig *rig = *state;
    struct type_rig other;
    rig_begin(&other, 50);
    other.sources[0] = rig->object;
    other.source_count = 1;
    RIG_EXPECT(&other, "GEOSEARCHSTORE to k FROMLONLAT 15 37 BYRADIUS 200 km", "2");
    RIG_EXPECT(&other, "ZSCORE to Catania", "\"3479447370796909\"");
    RIG_EXPECT(&other, "GEOSEARCHSTORE to k FROMLONLAT 15 37 BYRADIUS 200 km COUNT 1 STOREDIST", "1");
    RIG_EXPECT(&other, "GEODIST to Catania Palermo", "null");
    RIG_EXPECT(&other, "ZCOUNT to 56.441 56.442", "1");
    RIG_EXPECT(&other, "GEOSEARCHSTORE to k FROMLONLAT 15 37 BYRADIUS 200 km WITHDIST",
               "(error) ERR GEOSEARCHSTORE is not compatible with WITHDIST, WITHHASH and WITHCOORD options");
    rig_end(&other);
}

static void test_errors_are_those_of_redis(void **state) {
    struct type_rig *rig = *state;
    RIG_EXPECT(rig, "GEOADD k 200 0 a", "(error) ERR invalid longitude,latitude pair 200.000000,0.000000");
    RIG_EXPECT(rig, "GEOADD k 1 x a", "(error) ERR value is not a valid float");
    RIG_EXPECT(rig, "GEOADD k 1 2 a 3", "(error) ERR syntax error");
    RIG_EXPECT(rig, "GEOADD k NX XX 1 2 a", "(error) ERR syntax error");
    RIG_EXPECT(rig, "GEODIST k a b miles", "(error) ERR unsupported unit provided. please use M, KM, FT, MI");
    RIG_EXPECT(rig, "GEOSEARCH k FROMMEMBER no BYRADIUS 1 m", "(error) ERR could not decode requested zset member");
    RIG_EXPECT(rig, "GEOSEARCH k FROMLONLAT 1 1 BYRADIUS -1 m", "(error) ERR radius cannot be negative");
    RIG_EXPECT(rig, "GEOSEARCH k FROMLONLAT 1 1 BYBOX 1 x m", "(error) ERR need numeric height");
    RIG_EXPECT(rig, "GEOSEARCH k FROMLONLAT 1 1 BYRADIUS 1 m BYBOX 1 1 m", "(error) ERR syntax error");
    RIG_EXPECT(rig, "GEOSEARCH k FROMLONLAT 1 1 ASC WITHDIST",
               "(error) ERR exactly one of BYRADIUS and BYBOX can be specified for geosearch");
    RIG_EXPECT(rig, "GEOSEARCH k FROMLONLAT 1 1 BYRADIUS 1 m ANY",
               "(error) ERR the ANY argument requires COUNT argument");
    RIG_EXPECT(rig, "GEORADIUS k 1 1 1 m COUNT 0", "(error) ERR COUNT must be > 0");
    RIG_EXPECT(rig, "GEORADIUS_RO k 1 1 1 m STORE to", "(error) ERR syntax error");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_single_places, setup, teardown),
        cmocka_unit_test_setup_teardown(test_searches, setup, teardown),
        cmocka_unit_test_setup_teardown(test_scores_that_are_no_places, setup, teardown),
        cmocka_unit_test_setup_teardown(test_searches_are_stored, setup, teardown),
        cmocka_unit_test_setup_teardown(test_errors_are_those_of_redis, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
