/* Users of a configuration: what lines mean, and what their passwords become. */
#include "server/config/config_users.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>

#define NODE    "00000000000000000000000000000001"
#define CLUSTER "000102030405060708090a0b0c0d0e0f"
#define HEAD                                                                                                           \
    "cluster-id " CLUSTER "\ncluster-secret " CLUSTER "\nnode-id " NODE "\nstorage memory\nreplicas 1\nmember " NODE   \
    " z 1 127.0.0.1:7001 127.0.0.1:17001\n"
/* Of "secret", as Python's hashlib makes it. */
#define SHA256 "2bb80d537b1da3e38bd30361aa855686bde0eacd7162fef6a25fe97bf527a25b"
#define SCRYPT                                                                                                         \
    "#scrypt:14:8:1:b38640c736c90517704962f1adc602ee:d46389096b546122f1cfa6f97d36cbfa1dbc5a370625739daaf8d52c02da969e"

static void expect_table(const char *lines, const char *expected) {
    struct config config;
    struct config_error error = {""};
    struct buffer text = {0};
    struct buffer table = {0};
    buffer_append_view(&text, VIEW(HEAD));
    buffer_append_view(&text, view_of_string(lines));
    if (!config_parse(buffer_view(&text), "f", &config, &error)) {
        fail_msg("%s", error.text);
    }
    config_users(&config, &table);
    assert_int_equal(buffer_size(&table), strlen(expected));
    assert_memory_equal(buffer_view(&table).data, expected, strlen(expected));
    config_release(&config);
    buffer_release(&text);
    buffer_release(&table);
}

static void expect_error(const char *lines, const char *expected) {
    struct config config;
    struct config_error error = {""};
    struct buffer text = {0};
    buffer_append_view(&text, VIEW(HEAD));
    buffer_append_view(&text, view_of_string(lines));
    assert_false(config_parse(buffer_view(&text), "f", &config, &error));
    assert_string_equal(error.text, expected);
    buffer_release(&text);
}

static void test_passwords(void **state) {
    (void)state;
    expect_table("log-level info", "");
    expect_table("user joe on >secret +get # and nothing else",
                 "user default on nopass ~* &* +@all\nuser joe on " SCRYPT " resetchannels -@all +get\n");
    expect_table("user joe on #" SHA256,
                 "user default on nopass ~* &* +@all\nuser joe on " SCRYPT " resetchannels -@all\n");
    expect_table("user joe " SCRYPT,
                 "user default on nopass ~* &* +@all\nuser joe off " SCRYPT " resetchannels -@all\n");
    expect_table("requirepass \"\"", "user default on nopass ~* &* +@all\n");
    expect_table("USER default on nopass +ping\nuser al", "user al off resetchannels -@all\nuser default on nopass "
                                                          "resetchannels -@all +ping\n");
}

static void test_forms_of_a_password(void **state) {
    (void)state;
    static const char *const cases[][2] = {
        {"requirepass = secret", ">secret"},       {"requirepass: secret # it's long", ">secret"},
        {"RequirePass=secret", ">secret"},         {"requirepass = \"my secret\"", ">my secret"},
        {"requirepass #secret", ">#secret"},       {"requirepass a\\n`b=c:", ">a\\n`b=c:"},
        {"requirepass \"'secret'\"", ">'secret'"}, {"requirepass \"=\"", ">="},
        {"requirepass caf\xe9", ">caf\xe9"},       {"user = joe on \">it's me\"", ">it's me"},
        {"user: joe on '>a \"b\"'", ">a \"b\""},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct config config;
        struct config_error error = {""};
        char text[512];
        snprintf(text, sizeof(text), HEAD "%s", cases[i][0]);
        if (!config_parse(view_of_string(text), "f", &config, &error)) {
            fail_msg("%s: %s", cases[i][0], error.text);
        }
        const struct view rules = buffer_view(buffer_size(&config.users) > 0 ? &config.users : &config.password);
        assert_true(view_ends_with(rules, view_of_string(cases[i][1])));
        config_release(&config);
    }
}

static void test_a_rate_limit(void **state) {
    (void)state;
    expect_table("user joe ratelimit:50",
                 "user default on nopass ~* &* +@all\nuser joe off ratelimit:50 resetchannels -@all\n");
}

static void test_what_is_wrong(void **state) {
    (void)state;
    expect_error("user", "f:7: expected 'user NAME [rule ...]', for example: user alice on >password ~cart:* +@read");
    expect_error("user >secret on",
                 "f:7: expected 'user NAME [rule ...]', for example: user alice on >password ~cart:* +@read");
    expect_error("user joe on +nosuch", "f:7: rule 2 after the user's name: Unknown command or category name in ACL");
    expect_error("user joe #12", "f:7: rule 1 after the user's name: The password hash must be exactly 64 characters "
                                 "and contain only lowercase hexadecimal characters");
    expect_error("user joe > ~secret",
                 "f:7: a password must follow its '>' without a space; write \">\" for an empty one");
    expect_error("user joe\nuser joe", "f:8: this user is defined twice");
    expect_error("requirepass 'secret'", "f:7: the password is in single quotes, which earlier releases took as part "
                                         "of it; write \"...\" to leave them out, or \"'...'\" to keep them");
    expect_error("requirepass =secret",
                 "f:7: the password starts with '='; put a space after the '=', or the value in double quotes");
    expect_error("requirepass = # none", "f:7: requirepass needs a password");
    expect_error("requirepass", "f:7: requirepass needs a password");
    expect_error("requirepass a\nrequirepass b", "f:8: 'requirepass' is set twice");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_passwords),
        cmocka_unit_test(test_forms_of_a_password),
        cmocka_unit_test(test_a_rate_limit),
        cmocka_unit_test(test_what_is_wrong),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
