#include "server/security/certificates.h"

#include "authority.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define OWN "gramme:c1000000000000000000000000000000/a0000000000000000000000000000000"

enum { MINUTE_MS = 60 * 1000 };

struct world {
    struct authority authority;
    struct config config;
    struct certificates *certificates;
    int64_t now_ms;
};

static int begin(void **state) {
    static struct world world;
    memset(&world, 0, sizeof(world));
    authority_init(&world.authority);
    authority_sign(&world.authority, "node", OWN, 90);
    world.config.secrets.cluster.bytes[0] = 0xc1;
    world.config.node.bytes[0] = 0xa0;
    world.config.tls.peers = CONFIG_PEERS_REQUIRE;
    const struct tls_options options = authority_options(&world.authority, "node");
    (void)snprintf(world.config.tls.certificate, CONFIG_PATH_SIZE, "%s", options.certificate_file);
    (void)snprintf(world.config.tls.key, CONFIG_PATH_SIZE, "%s", options.key_file);
    (void)snprintf(world.config.tls.authority, CONFIG_PATH_SIZE, "%s", options.authority_file);
    world.now_ms = MINUTE_MS;
    char problem[TLS_PROBLEM_SIZE];
    assert_true(certificates_open(&world.config, &world.certificates, problem));
    *state = &world;
    return 0;
}

static int end(void **state) {
    struct world *world = *state;
    certificates_close(world->certificates);
    authority_release(&world->authority);
    return 0;
}

static bool look_after(struct world *world, int64_t ms) {
    world->now_ms += ms;
    return certificates_look(world->certificates, world->now_ms);
}

static void keep_days(void *self, struct view name, enum figure_kind kind, uint64_t value) {
    (void)kind;
    if (view_equal(name, VIEW("gramme_tls_days_left"))) {
        *(uint64_t *)self = value;
    }
}

static uint64_t days_left(const struct world *world) {
    uint64_t days = 0;
    const struct figure_list list = {&days, keep_days};
    certificates_list(world->certificates, &list);
    return days;
}

static void test_renewed_files_are_found_each_minute(void **state) {
    struct world *world = *state;
    assert_int_equal(days_left(world), 90);
    assert_true(look_after(world, 0));
    authority_sign(&world->authority, "node", OWN, 200);
    assert_true(look_after(world, MINUTE_MS - 1));
    assert_int_equal(days_left(world), 90);
    assert_true(look_after(world, 1));
    assert_int_equal(days_left(world), 200);
}

/* The certificate is replaced, and a moment later its key. */
static void test_half_a_pair_is_no_trouble_at_first(void **state) {
    struct world *world = *state;
    const char *key = authority_path(&world->authority, "node", "key");
    const char *kept = authority_path(&world->authority, "new", "key");
    assert_int_equal(rename(key, authority_path(&world->authority, "old", "key")), 0);
    authority_sign(&world->authority, "node", OWN, 200);
    assert_int_equal(rename(key, kept), 0);
    assert_int_equal(rename(authority_path(&world->authority, "old", "key"), key), 0);
    assert_true(look_after(world, MINUTE_MS));
    assert_false(look_after(world, MINUTE_MS));
    assert_int_equal(days_left(world), 90);
    assert_int_equal(rename(kept, key), 0);
    assert_true(look_after(world, MINUTE_MS));
    assert_int_equal(days_left(world), 200);
}

static void test_a_certificate_of_another_node_is_not_taken(void **state) {
    struct world *world = *state;
    char problem[TLS_PROBLEM_SIZE];
    authority_sign(&world->authority, "node",
                   "gramme:c1000000000000000000000000000000/b0000000000000000000000000000000", 200);
    assert_false(certificates_reload(world->certificates, problem));
    assert_non_null(strstr(problem, "it does not name this node"));
    assert_int_equal(days_left(world), 90);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_renewed_files_are_found_each_minute, begin, end),
        cmocka_unit_test_setup_teardown(test_half_a_pair_is_no_trouble_at_first, begin, end),
        cmocka_unit_test_setup_teardown(test_a_certificate_of_another_node_is_not_taken, begin, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
