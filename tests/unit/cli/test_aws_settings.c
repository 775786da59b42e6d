#include "cli/dynamodb/aws/aws_settings.h"

#include "cli/dynamodb/export_files.h"
#include "cli/dynamodb/json_fields.h"
#include "cli/dynamodb/aws/shell_words.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

/* This only reads the URLs, and connects to nothing. */
static void test_the_endpoint_gives_the_region_and_the_streams(void **state) {
    (void)state;
    static const char *const cases[][3] = {
        {"https://dynamodb.eu-west-1.amazonaws.com/", "eu-west-1", "https://streams.dynamodb.eu-west-1.amazonaws.com"},
        {"https://dynamodb.cn-north-1.amazonaws.com.cn:443", "cn-north-1",
         "https://streams.dynamodb.cn-north-1.amazonaws.com.cn"},
        {"https://dynamodb.us-east-2.api.aws", "us-east-2", "https://streams-dynamodb.us-east-2.api.aws"},
        {"http://dynamodb.shop.example:9001", "local", "http://dynamodb.shop.example:9001"},
    };
    struct arena arena = {0};
    clearenv();
    setenv("HOME", "/nonexistent", 1);
    setenv("AWS_ACCESS_KEY_ID", "any", 1);
    setenv("AWS_SECRET_ACCESS_KEY", "any", 1);
    setenv("AWS_DEFAULT_REGION", "local", 1);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct aws_settings settings;
        assert_null(aws_settings_read(cases[i][0], &arena, &settings));
        assert_string_equal(settings.region, cases[i][1]);
        assert_string_equal(settings.streams_url, cases[i][2]);
    }
    arena_release(&arena);
}

#define KEYS(id) "aws_access_key_id = " id "\naws_secret_access_key = s\n"
#define PROCESS  "credential_process = tool\n"
#define SSO      "sso_session = work\nsso_account_id = 1\nsso_role_name = reader\n"

struct profile_case {
    const char *credentials;
    const char *config;
    const char *expected; /* a part of the problem, or of what outcome_of() prints */
};

static int set_file(const char *variable, const char *text, struct arena *arena) {
    const int descriptor = memfd_create(variable, 0);
    assert_int_equal(write(descriptor, text, strlen(text)), strlen(text));
    setenv(variable, arena_printf(arena, "/proc/self/fd/%d", descriptor), 1);
    return descriptor;
}

static const char *outcome_of(const struct profile_case *files, struct arena *arena) {
    const int credentials = set_file("AWS_SHARED_CREDENTIALS_FILE", files->credentials, arena);
    const int config = set_file("AWS_CONFIG_FILE", files->config, arena);
    struct aws_settings settings;
    const char *problem = aws_settings_read("http://127.0.0.1:1", arena, &settings);
    close(credentials);
    close(config);
    return problem != NULL ? problem
                           : arena_printf(arena, "id=%s; token=%s; region=%s; process=%s;", settings.keys.id,
                                          settings.keys.token, settings.region, arena_string(arena, settings.process));
}

static void check_cases(const struct profile_case *cases, size_t count) {
    struct arena arena = {0};
    for (size_t i = 0; i < count; i++) {
        const char *outcome = outcome_of(&cases[i], &arena);
        if (strstr(outcome, cases[i].expected) == NULL) {
            fail_msg("case %zu: expected %s, but got %s", i, cases[i].expected, outcome);
        }
    }
    arena_release(&arena);
}

static void test_credentials_have_the_precedence_of_the_aws_cli(void **state) {
    (void)state;
    static const struct profile_case cases[] = {
        {"[default]\n" KEYS("A"), "[default]\nrole_arn = r\n" SSO PROCESS, "has role_arn"},
        {"[default]\n" KEYS("A"), "[default]\nweb_identity_token_file = f\n", "has web_identity_token_file"},
        {"[default]\n" KEYS("A"), "[default]\n" SSO, "has sso_account_id"},
        {"[default]\nsso_role_name = r\n" KEYS("A"), "", "has sso_role_name"},
        {"", "[default]\n" PROCESS SSO, "has sso_account_id"},
        {"[default]\n" KEYS("A"), "[default]\nsso_session = only-for-tokens\n", "id=A;"},
        {"[default]\n" KEYS("A"), "[default]\nlogin_session = l\n" PROCESS KEYS("B"), "id=A;"},
        {"", "[default]\nlogin_session = l\n" PROCESS KEYS("B"), "has login_session"},
        {"", "[default]\n" KEYS("B") PROCESS, "process=tool;"},
        {"[default]\ncredential_process = first\n", "[default]\n" PROCESS, "process=first;"},
        {"[default]\nregion = r\n", "[default]\n" KEYS("B"), "id=B; token=; region=r;"},
        {"[default]\n" KEYS("A"), "[default]\naws_session_token = t\n", "id=A; token=;"},
        {"[default]\naws_access_key_id = A\n", "[default]\n" PROCESS, "both keys"},
        {"[default]\n" KEYS("A") "aws_security_token = t\n", "[profile other]\n" SSO, "id=A; token=t;"},
    };
    clearenv();
    check_cases(cases, sizeof(cases) / sizeof(cases[0]));
    setenv("AWS_WEB_IDENTITY_TOKEN_FILE", "token", 1);
    check_cases(&(struct profile_case){"[default]\n" KEYS("A"), "", "AWS_WEB_IDENTITY_TOKEN_FILE"}, 1);
    setenv("AWS_ACCESS_KEY_ID", "E", 1);
    setenv("AWS_SECRET_ACCESS_KEY", "s", 1);
    check_cases(&(struct profile_case){"", "[default]\n" SSO PROCESS, "id=E; token=; region=us-east-1; process=;"}, 1);
}

static void test_profile_files_are_read_as_the_aws_cli_reads_them(void **state) {
    (void)state;
    static const struct profile_case cases[] = {
        {"[shop]\n" KEYS("A"), "\xef\xbb\xbf[profile shop] # note\r\nSSO_Account_ID=1\r\n", "has sso_account_id"},
        {"[shop]\n" KEYS("A"), "[profile\t'shop']\rsso_account_id: 1\r", "has sso_account_id"},
        {"[shop]\n" KEYS("A"), "[DEFAULT]\nrole_arn = r\n[profile shop]\n", "has role_arn"},
        {"[shop]\n" KEYS("A"), "[profile shop]\n# role_arn = r\n  ; sso_account_id = 1\n", "id=A;"},
        {"[shop]\n" KEYS("A"), "[profile Shop]\n" SSO "[sso-session shop]\n" SSO, "id=A;"},
        {"[shop]\n" KEYS("A"), "[profile shop]\ns3 =\n  region = nested\nregion = r ; note\n", "region=r;"},
        {"", "[profile shop]\n  region = r\n  Credential_Process = a b=c:d #e \r\n", "region=r; process=a b=c:d #e;"},
        {"", "[profile shop]\ncredential_process = a\n # note\n\n region=b\nregion=r",
         "region=r; process=a\nregion=b;"},
        /* The AWS CLI ignores these sections. */
        {"[profile shop]\n" KEYS("A"), "[profile shop]\n" PROCESS, "process=tool;"},
        {"[profile shop]\n" KEYS("A"), "", "under [NAME] in"},
        {"", "[ shop ]\nregion = r\n  " KEYS("B"), "under [profile NAME] in"},
    };
    clearenv();
    check_cases(&(struct profile_case){"", "[default]\n" SSO "[profile default]\n" KEYS("B"), "id=B;"}, 1);
    setenv("AWS_PROFILE", "shop", 1);
    check_cases(cases, sizeof(cases) / sizeof(cases[0]));
    struct arena arena = {0};
    const char *huge = arena_printf(&arena, "%*s\n[profile shop]\n" SSO, 2 * 1024 * 1024, "");
    check_cases(&(struct profile_case){"[shop]\n" KEYS("A"), huge, "larger than the limit"}, 1);
    arena_release(&arena);
}

static void test_a_command_is_split_by_its_quotes(void **state) {
    (void)state;
    static const char *const expected[] = {"/my tool", "--as=a \"b", "c d", "e\"\\f\\g", "", "$HOME", "~", "#", "\\"};
    struct arena arena = {0};
    struct shell_words words;
    assert_true(shell_words_split(VIEW(" \"/my tool\"\t--as='a \"b' c\\ d\n\"e\\\"\\\\f\\g\" '' $HOME ~ # '\\'"),
                                  &arena, &words));
    assert_int_equal(words.count, sizeof(expected) / sizeof(expected[0]));
    for (size_t i = 0; i < words.count; i++) {
        assert_string_equal(words.all[i], expected[i]);
    }
    assert_false(shell_words_split(VIEW("a 'b"), &arena, &words));
    assert_false(shell_words_split(VIEW("a\\"), &arena, &words));
    assert_false(shell_words_split(VIEW("a\0b"), &arena, &words));
    arena_release(&arena);
}

static const char *parse_with(const char *fields, struct arena *arena, struct aws_keys *ret_keys) {
    const char *output =
        arena_printf(arena, "{\"Version\":1,\"AccessKeyId\":\"A\",\"SecretAccessKey\":\"s\",%s}\r\n", fields);
    return aws_keys_parse(view_of_string(output), arena, ret_keys);
}

static void test_the_output_of_a_process_is_checked(void **state) {
    (void)state;
    static const char *const times[] = {"2027-01-31T09:30:00Z",      "2027-01-31T09:30:00.123456789Z",
                                        "2027-01-31T11:30:00+02:00", "2027-01-31T04:00:00.5-0530",
                                        "2027-01-31 10:30:00+01",    "2027-01-31T09:30:00UTC",
                                        "2027-01-31T09:30",          "20270131T093000Z"};
    static const char *const mistakes[] = {"\"Expiration\":\"soon\"",
                                           "\"Expiration\":\"2027-02-30T09:30:00Z\"",
                                           "\"Expiration\":\"2027-01-31T09:30:00+2\"",
                                           "\"Version\":2",
                                           "\"SessionToken\":\"a\\r\\nb: c\"",
                                           "\"SecretAccessKey\":\"\"",
                                           "\"AccessKeyId\":7",
                                           ""};
    struct arena arena = {0};
    struct aws_keys keys;
    for (size_t i = 0; i < sizeof(times) / sizeof(times[0]); i++) {
        assert_null(parse_with(arena_printf(&arena, "\"Expiration\":\"%s\"", times[i]), &arena, &keys));
        assert_int_equal(keys.expires_at_ms, 1801387800000);
    }
    for (size_t i = 0; i < sizeof(mistakes) / sizeof(mistakes[0]); i++) {
        assert_non_null(parse_with(mistakes[i], &arena, &keys));
    }
    assert_null(parse_with("\"SessionToken\":null,\"Expiration\":null,\"AccountId\":\"1\"", &arena, &keys));
    assert_true(keys.expires_at_ms == 0 && keys.token[0] == '\0');
    arena_release(&arena);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_endpoint_gives_the_region_and_the_streams),
        cmocka_unit_test(test_credentials_have_the_precedence_of_the_aws_cli),
        cmocka_unit_test(test_profile_files_are_read_as_the_aws_cli_reads_them),
        cmocka_unit_test(test_a_command_is_split_by_its_quotes),
        cmocka_unit_test(test_the_output_of_a_process_is_checked),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
