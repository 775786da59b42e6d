#include "front/sentinel_clients.h"

#include "front_world.h"

static void test_all_nodes_see_one_host(void **state) {
    static const struct {
        const char *client;
        const char *node;
        const char *host;
    } cases[] = {
        {"10.0.0.9:50000", "10.0.0.1:7001", "10.0.0.9"},  {"[::ffff:10.0.0.9]:50001", "10.0.0.1:7001", "10.0.0.9"},
        {"[fd00::9]:50000", "[fd00::1]:7001", "fd00::9"}, {"[::1]:50000", "[fd00::1]:7001", "fd00::1"},
        {"127.0.0.1:50000", "10.0.0.1:7001", "10.0.0.1"}, {"[::ffff:127.0.0.1]:50000", "10.0.0.1:7001", "10.0.0.1"},
        {"unix-socket:0", "10.0.0.1:7001", "10.0.0.1"},   {"127.0.0.1:50000", "127.0.0.2:7001", "127.0.0.1"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        const struct view host = sentinel_client_host(view_of_string(cases[i].client), cases[i].node);
        assert_true(view_equal(host, view_of_string(cases[i].host)));
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_all_nodes_see_one_host)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
