/* `region` lines, and the keyspace options for regions. */
#include "ring/regions.h"
#include "server/config/config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>

#define ID(n)           "0000000000000000000000000000000" #n
#define MEMBER(n, zone) "member " ID(n) " " zone " 1 127.0.0.1:700" #n " 127.0.0.1:1700" #n "\n"
#define NODE  "cluster-id " ID(1) "\ncluster-secret " ID(1) "\nnode-id " ID(1) "\nstorage memory\n" MEMBER(1, "east/a")
#define NODES NODE MEMBER(2, "west/a") MEMBER(3, "west")
#define CLUSTER NODES "region east 1\nregion west 2\n"

static struct ring *ring_of(const char *text) {
    struct config config;
    struct config_error error = {0};
    if (!config_parse(view_of_string(text), "gramme.conf", &config, &error)) {
        fail_msg("%s", error.text);
    }
    struct ring *ring = config_ring(&config);
    config_release(&config);
    return ring;
}

static void the_order_of_the_region_lines_does_not_matter(void **state) {
    (void)state;
    struct ring *rings[] = {ring_of(CLUSTER "write-quorum 2\nhome-region West"),
                            ring_of("region west 2\nREGION east 1\n" NODES)};
    for (size_t i = 0; i < 2; i++) {
        struct region west;
        assert_true(ring_find_region(rings[i], VIEW("west"), &west));
        assert_int_equal(west.value, 1);
        assert_int_equal(ring_region_replicas(rings[i], west, (struct partition){0}).count, 2);
        ring_free(rings[i]);
    }
}

static void a_slash_means_nothing_without_region_lines(void **state) {
    (void)state;
    struct ring *ring = ring_of(NODES);
    assert_false(ring_has_regions(ring));
    assert_int_equal(ring_replica_count(ring), 3);
    ring_free(ring);
}

static void mistakes_are_named(void **state) {
    (void)state;
    static const char *const cases[][2] = {
        {NODE "region east", "expected 'region NAME REPLICAS'"},
        {NODE "region east 0", "the replicas of a region"},
        {NODE "region none 1", "other than 'none'"},
        {NODE "region east/a 1", "lower-case"},
        {NODE "region east 1\nseed 127.0.0.1:7002", "remove the region lines"},
        {NODES "region east 1", "gramme.conf:6: the zone 'west/a' is in no region"},
        {CLUSTER "region west 1", "defined twice"},
        {CLUSTER "region north 1", "north has no member"},
        {CLUSTER "region c 1\nregion d 1\nregion e 1\nregion f 1\nregion g 1\nregion h 1\nregion i 1",
         "the limit is 8"},
        {CLUSTER "replicas 2", "remove the replicas line"},
        {CLUSTER "write-quorum 3", "write-quorum"},
        {CLUSTER "keyspace a: write-scope all", "local or all-regions"},
        {CLUSTER "keyspace a: home-region north", "north"},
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
        cmocka_unit_test(the_order_of_the_region_lines_does_not_matter),
        cmocka_unit_test(a_slash_means_nothing_without_region_lines),
        cmocka_unit_test(mistakes_are_named),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
