/* Settings from variables and secret files, `${NAME}`, and what discovery derives. */
#include "server/config/config.h"
#include "server/config/discovery.h"
#include "server/storage/folder.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define ID     "0000000000000000000000000000000a"
#define SECRET "0123456789abcdef0123456789abcdef"
#define SELF   ID " rack1 1 127.0.0.1:7001 127.0.0.1:17001"
/* Five lines. */
#define NODE "cluster-id " ID "\ncluster-secret " SECRET "\nnode-id " ID "\nstorage memory\nmember " SELF "\n"
#define POD  "discovery nodes.test\ncluster-secret " SECRET "\ndata volume\nnode-name store-1\n"

static struct config config;

static void set(const char *name, const char *value) {
    assert_int_equal(setenv(name, value, 1), 0);
}

static void save(const char *path, struct view text) {
    (void)unlink(path);
    assert_true(folder_write_file(path, text));
}

/* Returns the error, which is empty for a valid configuration. */
static const char *load(const char *text) {
    static struct config_error error;
    save("gramme.conf", view_of_string(text));
    config_release(&config);
    return config_load(text[0] != '\0' ? "gramme.conf" : "", &config, &error) ? "" : error.text;
}

static void accepts(const char *text) {
    assert_string_equal(load(text), "");
}

static void refuses(const char *text, const char *beginning) {
    const char *error = load(text);
    if (strncmp(error, beginning, strlen(beginning)) != 0) {
        fail_msg("expected '%s', got '%s'", beginning, error);
    }
}

static void assert_last_rule(const struct buffer *users, const char *rule) {
    struct view rules = buffer_view(users);
    assert_true(rules.size > strlen(rule));
    assert_memory_equal(rules.data + rules.size - strlen(rule), rule, strlen(rule));
}

static int reset(void **state) {
    (void)state;
    config_release(&config);
    config_clear_environment();
    return 0;
}

static void variables_leave_other_lines_alone(void **state) {
    (void)state;
    set("GRAMME_USER", "gramme");
    set("GRAMME_ACCEPT_OLDER_DATA", "yes-i-know");
    accepts(NODE);
    assert_string_not_equal(load(NODE "user default on no-such-rule\n"), "");
}

static void values_from_kubernetes_and_yaml(void **state) {
    (void)state;
    set("GRAMME_HTTP_PORT", "tcp://10.96.0.6:8001");
    accepts(NODE "http-port 9000\n");
    assert_int_equal(config.http_port, 9000);
    static const char *const switches[] = {"False", "true", "off", "ON", "0", "1"};
    for (size_t i = 0; i < sizeof(switches) / sizeof(switches[0]); i++) {
        set("GRAMME_AUTO_JOIN", switches[i]);
        accepts(POD);
        assert_int_equal(config.auto_join, i % 2);
    }
    set("GRAMME_AUTO_JOIN", "2");
    assert_null(strstr(load(POD), "did you mean"));
}

static void variables_replace_the_lines_of_the_file(void **state) {
    (void)state;
    set("GRAMME_MEMORY_LIMIT", " \"1.5 Gi\"\r");
    set("GRAMME_KEYSPACE", "a: durability none\r\n\nb: conflict lww\n");
    set("GRAMME_REQUIREPASS", "new");
    set("GRAMME_SHARDS", "");
    set("GRAMME_BUSY_REPLY_THRESHOLD", "2s");
    accepts(NODE "Memory-Limit = ${UNSET}\nkeyspace c:\nrequirepass old\nshards 5\nlua-time-limit 7\n");
    assert_int_equal(config.memory_limit_bytes, UINT64_C(1536) << 20);
    assert_int_equal(config.keyspaces.count, 3);
    assert_last_rule(&config.password, ">new");
    assert_int_equal(config.shards, 5);
    assert_int_equal(config.script_time_limit_ms, 2000);
    set("GRAMME_SHARDS", "many");
    refuses(NODE, "GRAMME_SHARDS: shards must be a number");
}

static void a_node_needs_no_file(void **state) {
    (void)state;
    set("GRAMME_CLUSTER_ID", ID);
    set("GRAMME_CLUSTER_SECRET", SECRET);
    assert_false(config_is_in_environment());
    set("GRAMME_NODE_ID", ID);
    assert_true(config_is_in_environment());
    refuses("", "environment: 'data' is missing");
    set("GRAMME_DATA", "/srv/my data #1");
    set("GRAMME_MEMBER", SELF);
    set("GRAMME_SEED", "a:1, b:2\nc:3");
    accepts("");
    assert_string_equal(config.data, "/srv/my data #1");
    assert_int_equal(config.seed_count, 3);
    assert_string_equal(config.seeds[1], "b:2");
    set("GRAMME_CONSISTENCY", "linearizable");
    accepts("");
    assert_true(keyspace_is_linearizable(&config.keyspaces.keyspaces[0]));
    set("GRAMME_DURABILITY", "none");
    refuses("", "GRAMME_CONSISTENCY: a linearizable keyspace must not forget");
}

static void a_secret_file_is_read_as_editors_save_it(void **state) {
    (void)state;
    const struct view forms[] = {VIEW("${A}"), VIEW("${A}\n"), VIEW("\xef\xbb\xbf${A}\r\n"),
                                 VIEW("\xff\xfe$\0{\0A\0}\0\r\0\n\0")};
    set("GRAMME_REQUIREPASS_FILE", "password");
    refuses(NODE, "GRAMME_REQUIREPASS: GRAMME_REQUIREPASS_FILE: cannot open it");
    for (size_t i = 0; i < sizeof(forms) / sizeof(forms[0]); i++) {
        save("password", forms[i]);
        accepts(NODE);
        assert_last_rule(&config.password, ">${A}");
    }
    save("password", VIEW("one\ntwo"));
    refuses(NODE, "GRAMME_REQUIREPASS: the value has several lines");
    save("password", VIEW(""));
    refuses(NODE, "GRAMME_REQUIREPASS: the password is empty");
    set("GRAMME_REQUIREPASS", "other");
    refuses(NODE, "GRAMME_REQUIREPASS: both GRAMME_REQUIREPASS and GRAMME_REQUIREPASS_FILE are set");
}

static void a_reference_becomes_one_word(void **state) {
    (void)state;
    set("WORD", "a\" nopass # ${B}");
    set("SIZE", "512");
    accepts(NODE "requirepass \"${WORD}\"\nuser shop on >${WORD}\nmemory-limit ${SIZE} Mi # ${UNSET}\n"
                 "shards ${UNSET:-7}\ndata /srv/$${SIZE}/${SIZE:-1}/${5}/$SIZE/${\n");
    assert_last_rule(&config.password, ">a\" nopass # ${B}");
    assert_last_rule(&config.users, ">a\" nopass # ${B}");
    assert_int_equal(config.memory_limit_bytes, UINT64_C(512) << 20);
    assert_int_equal(config.shards, 7);
    assert_string_equal(config.data, "/srv/${SIZE}/512/${5}/$SIZE/${");
    set("GRAMME_REQUIREPASS", "${SIZE}");
    accepts(NODE);
    assert_last_rule(&config.password, ">512");
}

static void a_reference_is_never_taken_literally(void **state) {
    (void)state;
    refuses(NODE "user shop ~${UNSET}", "gramme.conf:6: the environment variable UNSET is not set");
    refuses(NODE "keyspace ${UNSET}:", "gramme.conf:6: the environment variable UNSET is not set");
    refuses(NODE "shards ${UNSET:?}", "gramme.conf:6: cannot expand UNSET");
    refuses(NODE "shards ${UNSET:-${OTHER}}", "gramme.conf:6: cannot expand UNSET");
    set("WORD", "");
    refuses(NODE "shards ${WORD}", "gramme.conf:6: the environment variable WORD is empty");
    set("WORD", "a\ninsecure-bind yes-i-know");
    refuses(NODE "shards ${WORD}", "gramme.conf:6: the value of WORD has several lines");
}

static void an_error_does_not_quote_a_password(void **state) {
    (void)state;
    const char *const texts[] = {NODE "requirepass ${hunter2}",   NODE "user shop >${hunter2}",
                                 NODE "requirepass ${hunter2:?}", NODE "requirepass ${hunter2:-${OTHER}}",
                                 NODE "requirepass ${EMPTY}",     NODE "requirepass ${LINES}"};
    set("EMPTY", "");
    set("LINES", "a\ninsecure-bind yes-i-know");
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        refuses(texts[i], "gramme.conf:6: the password has the form ${NAME}");
        assert_null(strstr(load(texts[i]), "hunter2"));
    }
}

static void a_password_may_contain_a_reference(void **state) {
    (void)state;
    assert_int_equal(unsetenv("WORD"), 0);
    accepts(NODE "requirepass x${q7}$${WORD}\nuser shop on >${WORD}!\n");
    assert_last_rule(&config.password, ">x${q7}$${WORD}");
    assert_last_rule(&config.users, ">${WORD}!");
    set("WORD", "new");
    refuses(NODE "requirepass shop-${WORD}", "gramme.conf:6: a part of the password has the form ${NAME}");
    refuses(NODE "user shop on >${WORD}!", "gramme.conf:6: a part of the password has the form ${NAME}");
    accepts(NODE "requirepass $${WORD}");
    assert_last_rule(&config.password, ">${WORD}");
}

static void a_path_that_exists_unexpanded_is_refused(void **state) {
    (void)state;
    set("WORD", "new");
    assert_true(folder_make("data-${WORD}"));
    refuses(NODE "data data-${WORD}", "gramme.conf:6: data is ambiguous");
    accepts(NODE "data data-$${WORD}");
    assert_string_equal(config.data, "data-${WORD}");
}

static void no_error_repeats_a_secret(void **state) {
    (void)state;
    static const char *const lines[] = {
        "hunter2",
        "hunter2 ~* +@all",
        "requirepas hunter2",
        "requirepasshunter2",
        "password = hunter2",
        "requirepass my hunter2",
        "requirepass 'hunter2'",
        "requirepass \"hunter2",
        "user shop on > hunter2",
        "user shop on hunter2",
        "user shop on >my +hunter2",
        "user shop <hunter2",
        "user shop #hunter2",
        "user shop (>hunter2)",
        "user shop (~a >hunter2",
        "user shop>hunter2 on",
        "user hunter2 shop",
        "dynamodb-secret hunter2",
        "previous-cluster-secret hunter2 x",
        "member hunter2 a 1 a:1 a:2",
        "seed redis://shop:hunter2@a:1",
        "seed hunter2@a:1",
        "discovery shop:hunter2@a",
        "memory-limit 1gbrequirepass hunter2",
        "keyspace a: hunter2 x",
    };
    static const char *const variables[][2] = {
        {"GRAMME_REQUIREPASS_FILE", "hunter2"},    {"GRAMME_CLUSTER_SECRET", "hunter2"},
        {"GRAMME_CLUSTER_SECRET_FILE", "hunter2"}, {"GRAMME_CLUSTER_ID", "hunter2"},
        {"GRAMME_USER", "shop on hunter2"},        {"GRAMME_DYNAMODB_SECRET", "\"hunter2"},
    };
    for (size_t i = 0; i < sizeof(lines) / sizeof(lines[0]); i++) {
        const char *error = load(lines[i]);
        if (error[0] == '\0' || strstr(error, "hunter2") != NULL || strstr(error, "is missing") != NULL) {
            fail_msg("%s: '%s'", lines[i], error);
        }
    }
    for (size_t i = 0; i < sizeof(variables) / sizeof(variables[0]); i++) {
        config_clear_environment();
        set(variables[i][0], variables[i][1]);
        refuses(NODE, "GRAMME_");
        assert_null(strstr(load(NODE), "hunter2"));
    }
}

static const char *load_from_folder(const char *text) {
    static struct config_error error;
    assert_true(folder_make("node"));
    save("node/gramme.conf", view_of_string(text));
    config_release(&config);
    return config_load("node/gramme.conf", &config, &error) ? "" : error.text;
}

static void relative_paths_count_from_the_file(void **state) {
    (void)state;
    assert_string_equal(load_from_folder(POD), "");
    assert_string_equal(config.data, "node/volume");
    assert_string_equal(config.unix_socket, "node/volume/clients.sock");
    save("node/secret", VIEW("inside"));
    set("GRAMME_REQUIREPASS_FILE", "secret");
    set("GRAMME_UNIX_SOCKET", "socket");
    assert_string_equal(load_from_folder(NODE "data /srv/x\ntls-cert-file n.crt\ntls-key-file ../n.key"), "");
    assert_last_rule(&config.password, ">inside");
    assert_string_equal(config.data, "/srv/x");
    assert_string_equal(config.unix_socket, "node/socket");
    assert_string_equal(config.tls.certificate, "node/n.crt");
    assert_string_equal(config.tls.key, "node/../n.key");
    save("secret", VIEW("outside"));
    assert_non_null(strstr(load_from_folder(NODE), "set GRAMME_REQUIREPASS_FILE to \"/"));
}

static void data_in_the_working_directory_is_not_left_behind(void **state) {
    (void)state;
    assert_true(folder_make("store/unrelated"));
    assert_string_equal(load_from_folder(NODE "data store"), "");
    assert_true(folder_make("store/db"));
    assert_non_null(strstr(load_from_folder(NODE "data store"), "set data to \"/"));
    assert_true(folder_make("node/store/db"));
    assert_non_null(strstr(load_from_folder(NODE "data store"), "set data to \"/"));
    assert_string_equal(load_from_folder(NODE "data ../store"), "");
    assert_int_equal(symlink("../store", "node/linked"), 0);
    assert_int_equal(symlink("store", "linked"), 0);
    assert_string_equal(load_from_folder(NODE "data linked"), "");
}

static void variables_become_lines_with_the_same_meaning(void **state) {
    (void)state;
    struct buffer text = {0};
    struct config_error error;
    save("keyspaces", VIEW("${A}: conflict lww\n"));
    set("GRAMME_KEYSPACE_FILE", "keyspaces");
    set("GRAMME_SENTINEL_NAMES", "#1,it's");
    set("GRAMME_MAXMEMORY", " '2 MB' ");
    accepts(NODE);
    buffer_append_view(&text, VIEW(NODE));
    assert_true(config_lines_of_variable(&config, "keyspace", &text, &error));
    assert_true(config_lines_of_variable(&config, "sentinel-names", &text, &error));
    assert_true(config_lines_of_variable(&config, "maxmemory", &text, &error));
    buffer_append_byte(&text, '\0');
    config_clear_environment();
    accepts((const char *)buffer_view(&text).data);
    assert_int_equal(keyspace_of_key(&config.keyspaces, VIEW("${A}:1"))->conflict, CONFLICT_LWW);
    assert_string_equal(config.sentinel_names, "#1,it's");
    assert_int_equal(config.keyspaces.keyspaces[0].max_bytes, 2 << 20);
    buffer_release(&text);
}

static void expect_sentence(void *context, struct view sentence) {
    assert_true(view_equal(sentence, VIEW("GRAMME_REQUIRE_PASS is not a setting; did you mean GRAMME_REQUIREPASS?")));
    ++*(int *)context;
}

static void only_a_misspelt_variable_is_reported(void **state) {
    (void)state;
    const char *const names[] = {"GRAMME_REQUIRE_PASS", "GRAMME_PASSWORD",     "GRAMME_SERVICE_HOST",
                                 "GRAMME_PORT",         "GRAMME_TLS_KEY_FILE", "GRAMME_USER_FILE"};
    int count = 0;
    assert_int_equal(clearenv(), 0);
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        set(names[i], "x");
    }
    config_list_misspelt_variables(expect_sentence, &count);
    assert_int_equal(count, 1);
}

/* Volumes and membership logs store these ids, so their derivation must never change. */
static void discovery_derives_the_same_ids_everywhere(void **state) {
    (void)state;
    char id[NODE_ID_TEXT_SIZE];
    accepts(POD);
    node_id_to_text(config.node, id);
    assert_string_equal(id, "6fee3c3d89d51438f6dcef4324326377");
    assert_string_equal(config.members[0].peer_address, "store-1.nodes.test:17001");
    struct member other = discovery_member(&config, 12, 0);
    set("GRAMME_NODE_NAME", "Store-12.somewhere");
    set("GRAMME_DISCOVERY", "NODES.test.:6379");
    accepts(POD);
    assert_true(node_id_equal(config.node, other.id));
    assert_string_equal(config.members[0].client_address, "store-12.nodes.test:6379");
    assert_int_equal(config.tls.clients, CONFIG_DEMAND_YES);
    set("GRAMME_CLUSTER_SECRET", ID);
    accepts(POD);
    assert_false(node_id_equal(config.node, other.id));
}

static void discovery_names_what_is_wrong(void **state) {
    (void)state;
    const char *const names[] = {"store", "3f9c2ab17e41", "store-01", "store-7d9f8-24567", "my store-1"};
    refuses(POD "seed a:1", "gramme.conf:5: seed cannot be used with discovery");
    refuses(POD "tls-ca-cert-file ca.crt", "gramme.conf:1: with discovery, each node signs its own certificate");
    refuses(NODE "node-name a-1", "gramme.conf:6: node-name can only be used with discovery");
    refuses("discovery 10.0.0.1", "gramme.conf:1: discovery must be a DNS name");
    refuses("discovery nodes\nnode-name a-0", "gramme.conf:1: discovery also needs cluster-secret");
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        set("GRAMME_NODE_NAME", names[i]);
        refuses(POD, "gramme.conf:1: discovery needs nodes that are numbered from 0");
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(variables_replace_the_lines_of_the_file, reset),
        cmocka_unit_test_teardown(variables_leave_other_lines_alone, reset),
        cmocka_unit_test_teardown(values_from_kubernetes_and_yaml, reset),
        cmocka_unit_test_teardown(a_node_needs_no_file, reset),
        cmocka_unit_test_teardown(a_secret_file_is_read_as_editors_save_it, reset),
        cmocka_unit_test_teardown(a_reference_becomes_one_word, reset),
        cmocka_unit_test_teardown(a_reference_is_never_taken_literally, reset),
        cmocka_unit_test_teardown(an_error_does_not_quote_a_password, reset),
        cmocka_unit_test_teardown(a_password_may_contain_a_reference, reset),
        cmocka_unit_test_teardown(a_path_that_exists_unexpanded_is_refused, reset),
        cmocka_unit_test_teardown(no_error_repeats_a_secret, reset),
        cmocka_unit_test_teardown(relative_paths_count_from_the_file, reset),
        cmocka_unit_test_teardown(data_in_the_working_directory_is_not_left_behind, reset),
        cmocka_unit_test_teardown(variables_become_lines_with_the_same_meaning, reset),
        cmocka_unit_test_teardown(only_a_misspelt_variable_is_reported, reset),
        cmocka_unit_test_teardown(discovery_derives_the_same_ids_everywhere, reset),
        cmocka_unit_test_teardown(discovery_names_what_is_wrong, reset),
    };
    char folder[] = "/tmp/gramme-environment-XXXXXX";
    if (mkdtemp(folder) == NULL || chdir(folder) != 0) {
        return 1;
    }
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    folder_remove(folder);
    return failed;
}
