#include "http/fields.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void test_hosts(void **state) {
    (void)state;
    static const struct {
        const char *host;
        const char *name;
        bool is_plain;
    } cases[] = {
        {"127.0.0.1:8001", "127.0.0.1", true},
        {"10.0.0.1", "10.0.0.1", true},
        {"[::1]:8001", "::1", true},
        {"localhost:8001", "localhost", true},
        {"LOCALHOST", "LOCALHOST", true},
        {"node1:8001", "node1", false},
        {"evil.example", "evil.example", false},
        {"127.0.0.1.evil.example", "127.0.0.1.evil.example", false},
        {"localhost.evil.example:8001", "localhost.evil.example", false},
        {"1.2.3:8001", "1.2.3", false},
        {"[", "", true},
        {"", "", false},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct view host = view_of_string(cases[i].host);
        assert_true(view_equal(http_host_name(host), view_of_string(cases[i].name)));
        assert_int_equal(http_host_is_plain(host), cases[i].is_plain);
    }
}

static void test_logins(void **state) {
    (void)state;
    static const struct {
        const char *authorization;
        const char *user; /* NULL: none is read */
        const char *password;
    } cases[] = {
        {"Basic YWxpY2U6c2VjcmV0", "alice", "secret"},
        {"basic YWxpY2U6", "alice", ""},
        {"Basic OmE6Yg==", "", "a:b"},
        {"Basic OmE6Yg====", "", "a:b"},
        {"Basic ===", NULL, NULL},
        {"Basic Pz8/Oj4+Pg==", "???", ">>>"}, /* the plain alphabet's last two letters */
        {"Basic YWxpY2U=", NULL, NULL},       /* no colon */
        {"Basic YWxp*", NULL, NULL},
        {"Basic ", NULL, NULL},
        {"Bearer YWxpY2U6c2VjcmV0", NULL, NULL},
        {"", NULL, NULL},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct buffer user = {0};
        struct buffer password = {0};
        bool is_read = http_read_login(view_of_string(cases[i].authorization), &user, &password);
        assert_int_equal(is_read, cases[i].user != NULL);
        if (is_read) {
            assert_true(view_equal(buffer_view(&user), view_of_string(cases[i].user)));
            assert_true(view_equal(buffer_view(&password), view_of_string(cases[i].password)));
        }
        buffer_release(&user);
        buffer_release(&password);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_hosts), cmocka_unit_test(test_logins)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
