/* The setting `consistency`, for the default keyspace and in `keyspace` lines. */
#include "server/config/config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define ID(n)           "0000000000000000000000000000000" #n
#define MEMBER(n, zone) "member " ID(n) " " zone " 1 127.0.0.1:700" #n " 127.0.0.1:1700" #n "\n"
#define NODE "cluster-id " ID(1) "\ncluster-secret " ID(1) "\nnode-id " ID(1) "\nstorage memory\n" MEMBER(1, "east/a")
#define REGIONS      NODE MEMBER(2, "west/a") "region east 1\nregion west 1\n"
#define LINEARIZABLE "consistency linearizable"

static struct keyspace keyspace_in(const char *text, const char *key) {
    struct config config;
    struct config_error error = {0};
    if (!config_parse(view_of_string(text), "gramme.conf", &config, &error)) {
        fail_msg("%s", error.text);
    }
    const struct keyspace keyspace = *keyspace_of_name(&config.keyspaces, view_of_string(key));
    config_release(&config);
    return keyspace;
}

static void a_keyspace_inherits_the_default_consistency(void **state) {
    (void)state;
    const char *text = NODE "keyspace a: maxmemory 1gb\nkeyspace b: consistency eventual conflict lww\n" LINEARIZABLE;
    assert_int_equal(keyspace_in(NODE, "x").consistency, CONSISTENCY_EVENTUAL);
    assert_int_equal(keyspace_in(text, "x").consistency, CONSISTENCY_LINEARIZABLE);
    assert_int_equal(keyspace_in(text, "a:x").consistency, CONSISTENCY_LINEARIZABLE);
    assert_int_equal(keyspace_in(text, "b:x").consistency, CONSISTENCY_EVENTUAL);
}

static void a_linearizable_keyspace_inherits_only_what_it_can_have(void **state) {
    (void)state;
    const char *text = REGIONS "conflict lww\ndurability none\nread-quorum 1\nmaxmemory-policy allkeys-lru\n"
                               "write-scope all-regions\nhome-region west\nhome-unreachable local\n"
                               "keyspace pay: " LINEARIZABLE;
    const struct keyspace pay = keyspace_in(text, "pay:1");
    assert_true(keyspace_is_linearizable(&pay));
    assert_null(keyspace_consistency_problem(&pay));
    assert_string_equal(pay.regions.home, "west");
    assert_int_equal(keyspace_in(text, "x").conflict, CONFLICT_LWW);
    assert_int_equal(keyspace_in(text, "x").regions.scope, WRITE_SCOPE_ALL_REGIONS);
}

static void a_nested_prefix_keeps_the_consistency_and_home_of_its_keys(void **state) {
    (void)state;
    const char *text = REGIONS "keyspace pay:eu:big: maxmemory 2gb\nkeyspace pay:eu: maxmemory 1gb\n"
                               "keyspace pay: home-region west " LINEARIZABLE "\n"
                               "keyspace pay:log: consistency eventual\nkeyspace pay:log:old: durability none\n"
                               "keyspace jobs: home-region east\nkeyspace jobs:low: durability none\n";
    const struct keyspace big = keyspace_in(text, "pay:eu:big:1");
    const struct keyspace low = keyspace_in(text, "jobs:low:1");
    assert_true(keyspace_is_linearizable(&big));
    assert_string_equal(big.regions.home, "west");
    assert_int_equal(keyspace_in(text, "pay:log:old:1").consistency, CONSISTENCY_EVENTUAL);
    assert_string_equal(low.regions.home, "");

    text = NODE LINEARIZABLE "\nkeyspace cache: consistency eventual\nkeyspace cache:big: durability none\n";
    assert_int_equal(keyspace_in(text, "cache:big:1").consistency, CONSISTENCY_EVENTUAL);
}

static void mistakes_are_named(void **state) {
    (void)state;
    static const char *const cases[][2] = {
        {NODE "consistency strong", "linearizable"},
        {NODE "keyspace a: " LINEARIZABLE " " LINEARIZABLE, "set twice"},
        {NODE LINEARIZABLE "\nconflict lww", "gramme.conf:6: a linearizable keyspace has no concurrent writes"},
        {NODE LINEARIZABLE "\ndurability interval", "use durability sync"},
        {NODE LINEARIZABLE "\nmaxmemory-policy allkeys-lru", "noeviction"},
        {NODE LINEARIZABLE "\nwrite-scope all-regions", "use write-scope local"},
        {NODE LINEARIZABLE "\nhome-unreachable local", "use home-unreachable refuse"},
        {NODE LINEARIZABLE "\nwrite-quorum 2", "remove its quorums"},
        {NODE LINEARIZABLE "\nkeyspace a: durability none", "gramme.conf:7: a linearizable keyspace must not forget"},
        {NODE "keyspace a: " LINEARIZABLE " primary-read-quorum 1", "remove its quorums"},
        {NODE "keyspace a: write-scope all-regions " LINEARIZABLE, "use write-scope local"},
        {REGIONS LINEARIZABLE, "needs a home-region"},
        {REGIONS "home-region east\nkeyspace a: home-region none " LINEARIZABLE, "needs a home-region"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct config config;
        struct config_error error = {0};
        if (config_parse(view_of_string(cases[i][0]), "gramme.conf", &config, &error) ||
            strstr(error.text, cases[i][1]) == NULL) {
            fail_msg("expected '%s', got '%s'", cases[i][1], error.text);
        }
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_keyspace_inherits_the_default_consistency),
        cmocka_unit_test(a_linearizable_keyspace_inherits_only_what_it_can_have),
        cmocka_unit_test(a_nested_prefix_keeps_the_consistency_and_home_of_its_keys),
        cmocka_unit_test(mistakes_are_named),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
