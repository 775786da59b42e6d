/* Configurations as people save and type them. Each form is read as what it means, or refused with the cause. */
#include "server/config/config.h"
#include "server/config/quantities.h"
#include "server/config/words.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define ID1     "0000000000000000000000000000000a"
#define ID2     "0000000000000000000000000000000b"
#define CLUSTER "cluster-id 0123456789abcdef0123456789abcdef\ncluster-secret ffffffffffffffffffffffffffffffff\n"
#define NODE    "node-id " ID1 "\n"
#define DATA    "data /srv/x\n"
#define MEMBER  "member " ID1 " rack1 1 127.0.0.1:7001 127.0.0.1:17001\n"
/* Four lines, so that what a test adds begins in line 5. */
#define HEAD CLUSTER NODE DATA
#define NBSP "\xc2\xa0"

struct said {
    const char *name;
    char value[CONFIG_PATH_SIZE];
};

static void find(void *context, struct view name, struct view value) {
    struct said *said = context;
    if (view_equal(name, view_of_string(said->name))) {
        snprintf(said->value, sizeof(said->value), "%.*s", (int)value.size, (const char *)value.data);
    }
}

static struct config parse_bytes(struct view text) {
    struct config config;
    struct config_error error;
    if (!config_parse(text, "gramme.conf", &config, &error)) {
        fail_msg("%s", error.text);
    }
    return config;
}

/* What the setting is, as it is shown, when the text has that line. */
static void means(const char *text, const char *name, const char *expected) {
    struct config config = parse_bytes(view_of_string(text));
    struct said said = {.name = name};
    config_describe(&config, true, find, &said);
    if (strcmp(said.value, expected) != 0) {
        fail_msg("%s: %s is '%s', not '%s'", text, name, said.value, expected);
    }
    config_release(&config);
}

static void refuse(const char *text, const char *expected) {
    struct config config;
    struct config_error error = {""};
    assert_false(config_parse(view_of_string(text), "gramme.conf", &config, &error));
    assert_string_equal(error.text, expected);
}

static void refuse_for(const char *text, const char *cause) {
    struct config config;
    struct config_error error = {""};
    if (config_parse(view_of_string(text), "gramme.conf", &config, &error) || strstr(error.text, cause) == NULL) {
        fail_msg("%s: expected '%s', got '%s'", text, cause, error.text);
    }
}

#define CHECK(line, name, expected) means(HEAD line "\n" MEMBER, name, expected)

static void test_every_setting_in_capitals(void **state) {
    (void)state;
    means("CLUSTER-ID 0123456789ABCDEF0123456789ABCDEF\nCluster-Secret FFFFFFFFFFFFFFFFFFFFFFFFFFFFFFFF\n"
          "Previous-Cluster-Secret 0000000000000000000000000000000A\nNODE-ID 0000000000000000000000000000000A\n"
          "DATA /Srv/X\nMEMBER 0000000000000000000000000000000A Rack1 1 LOCALHOST:7001 127.0.0.1:17001\n",
          "data", "/Srv/X");
    CHECK("Storage MEMORY", "storage", "memory");
    CHECK("SHARDS 3", "shards", "3");
    CHECK("Partitions 64", "partitions", "64");
    CHECK("REPLICAS 2", "replicas", "2");
    CHECK("Read-Quorum 1", "read-quorum", "1");
    CHECK("Write-Quorum 1", "write-quorum", "1");
    CHECK("Primary-Read-Quorum 1", "primary-read-quorum", "1");
    CHECK("Primary-Write-Quorum 1", "primary-write-quorum", "1");
    CHECK("Conflict LWW", "conflict", "lww");
    CHECK("Durability Interval", "durability", "interval");
    CHECK("OBJECT-BUFFER 1MB", "object-buffer", "1048576");
    CHECK("Deadline-MS 20", "deadline-ms", "20");
    CHECK("Exchange-Period-MS 200", "exchange-period-ms", "200");
    CHECK("Scrub-Period-S 20", "scrub-period-s", "20");
    CHECK("Max-Clients 20", "max-clients", "20");
    CHECK("Max-Requests 20", "max-requests", "20");
    CHECK("Memory-Limit 1GB", "memory-limit", "1073741824");
    CHECK("Background-Latency-MS 20", "background-latency-ms", "20");
    CHECK("Moved-Port-Offset 20", "moved-port-offset", "20");
    CHECK("SlowLog-Log-Slower-Than 20", "slowlog-log-slower-than", "20");
    CHECK("SlowLog-Max-Len 20", "slowlog-max-len", "20");
    CHECK("Latency-Monitor-Threshold 20", "latency-monitor-threshold", "20");
    CHECK("Log-Level DEBUG", "log-level", "debug");
    CHECK("Debug-Commands YES-I-KNOW", "debug-commands", "yes-i-know");
    CHECK("INSECURE-BIND Yes-I-Know", "insecure-bind", "yes-i-know");
    CHECK("Accept-Older-Data YES-I-KNOW", "accept-older-data", "yes-i-know");
}

static void test_quantities(void **state) {
    (void)state;
    CHECK("object-buffer 1G", "object-buffer", "1073741824");
    CHECK("object-buffer 64m", "object-buffer", "67108864");
    CHECK("object-buffer 512 MB", "object-buffer", "536870912");
    CHECK("object-buffer = 512 MB # half a gigabyte", "object-buffer", "536870912");
    CHECK("object-buffer \"512 MB\"", "object-buffer", "536870912");
    CHECK("memory-limit 1gib", "memory-limit", "1073741824");
    CHECK("memory-limit 1 t", "memory-limit", "1099511627776");
    CHECK("object-buffer 128k", "object-buffer", "131072");
    CHECK("object-buffer 65536 bytes", "object-buffer", "65536");
    CHECK("deadline-ms 2s", "deadline-ms", "2000");
    CHECK("deadline-ms 2000ms", "deadline-ms", "2000");
    CHECK("exchange-period-ms 1 min", "exchange-period-ms", "60000");
    CHECK("background-latency-ms 20 ms", "background-latency-ms", "20");
    CHECK("scrub-period-s 1d", "scrub-period-s", "86400");
    CHECK("scrub-period-s 12 hours", "scrub-period-s", "43200");
    CHECK("scrub-period-s 5000ms", "scrub-period-s", "5");
    CHECK("slowlog-log-slower-than 10ms", "slowlog-log-slower-than", "10000");
    CHECK("slowlog-log-slower-than 10 \xc2\xb5s", "slowlog-log-slower-than", "10");
    CHECK("slowlog-log-slower-than -1", "slowlog-log-slower-than", "-1");
    CHECK("latency-monitor-threshold 1s", "latency-monitor-threshold", "1000");
    refuse(HEAD "scrub-period-s 1500ms",
           "gramme.conf:5: scrub-period-s must be a number from 1 to 31536000, not '1500ms'");
    refuse(HEAD "object-buffer 1.500G",
           "gramme.conf:5: object-buffer must be a size from 64kb to 4096gb, not '1.500G'");
    refuse(HEAD "shards 4 MB",
           "gramme.conf:5: 'shards' takes one value, not 2 (put a value that contains spaces in double quotes)");
    uint64_t number = 7;
    assert_false(size_from_text(VIEW("18446744073709551615k"), &number));
    assert_false(size_from_text(VIEW("mb"), &number));
    assert_false(size_from_text(VIEW(""), &number));
    assert_false(duration_from_text(VIEW("18446744073709551615"), UNIT_MS, &number));
    assert_int_equal(number, 7);
}

static void test_names_and_values(void **state) {
    (void)state;
    CHECK("shards = 3", "shards", "3");
    CHECK("shards=3", "shards", "3");
    CHECK("shards =3", "shards", "3");
    CHECK("shards: 3", "shards", "3");
    CHECK("shards : 3", "shards", "3");
    CHECK("shards:3", "shards", "3");
    CHECK("\tshards\t\t3\t# it's \"three", "shards", "3");
    CHECK("shards '3'", "shards", "3");
    CHECK("\"shards\"=\"3\"", "shards", "3");
    CHECK("log\xe2\x80\x93level debug", "log-level", "debug");
    CHECK("insecure-bind yes\xe2\x80\x91i\xe2\x80\x91know", "insecure-bind", "yes-i-know");
    CHECK("# caf\xe9" NBSP "\nshards 3", "shards", "3");
    refuse_for(HEAD "storage caf\xe9", "gramme.conf:5: this line is not valid UTF-8; save the file as UTF-8");
}

static void test_ambiguous_words_are_refused(void **state) {
    (void)state;
    static const char *const lines[] = {
        "data %s",    "requirepass %s",   "requirepass = %s",           "keyspace %s conflict lww",
        "user %s on", "user shop on >%s", "member " ID2 " %s 1 a:1 a:2"};
    static const char *const words[][2] = {
        {"it's", "a quote inside"},
        {"a\"b\"", "a quote inside"},
        {"\"a\\\\b\"", "backslash"},
        {"\"a\\\"b\"", "backslash"},
        {"'a\\'b'", "backslash"},
        {"\"a", "must end with the same quote"},
        {"'a", "must end with the same quote"},
        {"\"a\"b", "must end with the same quote"},
        {"`a`", "typographic"},
        {"\xe2\x80\x9cx\xe2\x80\x9d", "typographic"},
        {"\xc2\xabx\xc2\xbb", "typographic"},
        {"x" NBSP, "no-break space"},
        {"\xe2\x80\x8bx", "invisible"},
    };
    for (size_t line = 0; line < sizeof(lines) / sizeof(lines[0]); line++) {
        for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
            char text[256];
            const char *place = strstr(lines[line], "%s");
            const bool is_inside = place[-1] == '>' && strchr("\"'", words[i][0][0]) != NULL;
            snprintf(text, sizeof(text), "%.*s%s%s", (int)(place - lines[line]), lines[line], words[i][0], place + 2);
            refuse_for(text, is_inside ? "a quote inside" : words[i][1]);
        }
    }
}

static void test_a_word_too_many_is_refused(void **state) {
    (void)state;
    refuse_for("requirepass my secret", "takes one password");
    refuse_for("requirepass = my secret", "takes one password");
    refuse_for("requirepass my #1", "takes one password");
    refuse_for("data /srv/my x", "takes one value");
    refuse_for("memory-limit 1 GB 2", "takes one value");
    refuse_for("memory-limit 1 000", "takes one value");
    refuse_for("seed a:1 b:1", "expected 'seed");
    refuse_for("keyspace a: conflict lww siblings", "expected 'keyspace");
}

static void test_lines_of_several_words(void **state) {
    (void)state;
    struct config config = parse_bytes(
        VIEW(HEAD "Keyspace = cart: Conflict=LWW maxmemory 2 MB read-quorum = 1\nKEYSPACE :1: Durability NONE\n"
                  "keyspace a=b write-quorum 3\nSEED '127.0.0.1:7002'\nseed=[::1]:7003\nseed: localhost:7004\n"
                  "member = " ID1 " rack1 1 '127.0.0.1:7001' \"127.0.0.1:17001\"\n"));
    const struct keyspace *keyspace = keyspace_of_key(&config.keyspaces, VIEW("cart:1"));
    assert_int_equal(keyspace->conflict, CONFLICT_LWW);
    assert_int_equal(keyspace->read_quorum, 1);
    assert_int_equal(keyspace->max_bytes, 2 << 20);
    keyspace = keyspace_of_key(&config.keyspaces, VIEW(":1:key"));
    assert_int_equal(keyspace->prefix_bytes, 3);
    assert_int_equal(keyspace->durability, DURABILITY_NONE);
    assert_int_equal(keyspace_of_key(&config.keyspaces, VIEW("a=bc"))->write_quorum, 3);
    assert_int_equal(config.seed_count, 3);
    assert_string_equal(config.seeds[0], "127.0.0.1:7002");
    assert_string_equal(config.seeds[1], "[::1]:7003");
    assert_string_equal(config.seeds[2], "localhost:7004");
    assert_string_equal(config.members[0].zone, "rack1");
    assert_string_equal(config.members[0].client_address, "127.0.0.1:7001");
    assert_string_equal(config.members[0].peer_address, "127.0.0.1:17001");
    config_release(&config);
}

/* --- Folders and names, which may have any bytes -------------------------------------------------------------------
 */

static void test_a_new_folder(void **state) {
    (void)state;
#define FOLDER(line, expected) means(CLUSTER NODE line "\n" MEMBER, "data", expected)
    FOLDER("data '/srv/x'", "/srv/x");
    FOLDER("data '/srv/my x'", "/srv/my x");
    FOLDER("data=\"/srv/my x\"", "/srv/my x");
    FOLDER("data =/srv/x", "/srv/x");
    FOLDER("data: /srv/x", "/srv/x");
    FOLDER("data /srv/x/", "/srv/x/");
    FOLDER("data \"/srv/bob's\"", "/srv/bob's");
    FOLDER("data '/srv/a\\b \"c\"'", "/srv/a\\b \"c\"");
    FOLDER("data /srv/a\\b#c", "/srv/a\\b#c");
    FOLDER("data \"/srv/caf\xc3\xa9" NBSP "1\"", "/srv/caf\xc3\xa9" NBSP "1");
    FOLDER("data \"'/srv/x'\"", "'/srv/x'");
    refuse_for(CLUSTER NODE "data ':x'", "needs double quotes");
    refuse_for(CLUSTER NODE "data = \"/x\xe2\x80\x9d # on the 3.5\"", "must end with the same quote");
    refuse(CLUSTER NODE "data ~/x",
           "gramme.conf:4: data begins with '~', which only a shell expands; write the full path, not '~/x'");
    refuse(CLUSTER NODE "data /srv/caf\xe9", "gramme.conf:4: data is not valid UTF-8; save the file as UTF-8, or "
                                             "create the folder first if its name really has these bytes");
}

/* Earlier releases used such a folder, so the line must not lead to another one, and there must be a way to name it. */
static void test_a_folder_that_is_there(void **state) {
    (void)state;
    static const char curly[] = "\xe2\x80\x9cx\xe2\x80\x9d";
    static const char blank_behind[] = "x" NBSP;
    const char *const names[] = {"'x'", "caf\xe9", "~", "=x", curly, blank_behind};
    char folder[] = "/tmp/gramme-folders-XXXXXX";
    char before[CONFIG_PATH_SIZE];
    assert_non_null(getcwd(before, sizeof(before)));
    assert_non_null(mkdtemp(folder));
    assert_int_equal(chdir(folder), 0);
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        char text[1024];
        assert_int_equal(mkdir(names[i], 0700), 0);
        char path[64];
        snprintf(text, sizeof(text), CLUSTER NODE "data %s\n" MEMBER, names[i]);
        if (strcmp(names[i], "caf\xe9") == 0) {
            means(text, "data", names[i]);
        } else {
            refuse_for(text, "gramme.conf:4: ");
        }
        snprintf(path, sizeof(path), "./%s", names[i]);
        snprintf(text, sizeof(text), CLUSTER NODE "data \"%s\"\n" MEMBER, path);
        means(text, "data", path);
        assert_int_equal(rmdir(names[i]), 0);
    }
    assert_int_equal(chdir(before), 0);
    assert_int_equal(rmdir(folder), 0);
}

/* All nodes have the same prefixes and zones, so quotes are neither added to them nor taken away silently. */
static void test_names_of_the_cluster(void **state) {
    (void)state;
    refuse_for(HEAD "keyspace 'cart:' conflict lww", "gramme.conf:5: the prefix of a keyspace is in single quotes");
    refuse_for(HEAD "keyspace =cart: conflict lww", "gramme.conf:5: the prefix of a keyspace starts with '='");
    refuse_for(HEAD "member " ID1 " 'rack1' 1 a:1 a:2", "gramme.conf:5: the zone of a member is in single quotes");
    refuse_for(HEAD "keyspace caf\xe9: conflict lww", "gramme.conf:5: this line is not valid UTF-8");
    refuse_for(HEAD "keyspace = \"cart: conflict lww\"", "put only the prefix in quotes");
    refuse_for(HEAD "keyspace lock:* consistency linearizable", "gramme.conf:5: a prefix is not a pattern");
    refuse_for(HEAD "keyspace \"user:*:cart\" conflict lww", "gramme.conf:5: a prefix is not a pattern");
    refuse_for(HEAD "keyspace @dynamodb-tables home-region a", "can only be changed with GRAMME.KEYSPACE SET");
    struct config config =
        parse_bytes(VIEW(HEAD "keyspace \"'cart:'\" conflict lww\nkeyspace \"caf\xe9:\" conflict lww\n"
                              "member " ID1 " \"'rack1'\" 1 127.0.0.1:7001 127.0.0.1:17001\n"));
    assert_int_equal(keyspace_of_key(&config.keyspaces, VIEW("'cart:'1"))->conflict, CONFLICT_LWW);
    assert_int_equal(keyspace_of_key(&config.keyspaces, VIEW("cart:1"))->conflict, CONFLICT_SIBLINGS);
    assert_int_equal(keyspace_of_key(&config.keyspaces, VIEW("caf\xe9:1"))->conflict, CONFLICT_LWW);
    assert_string_equal(config.members[0].zone, "'rack1'");
    config_release(&config);
}

/* --- Files ---------------------------------------------------------------------------------------------------------
 */

static const char ordinary[] = HEAD "# \xc3\xa9\xf0\x9f\x98\x80\nkeyspace \xc3\xa9\xf0\x9f\x98\x80 conflict lww\n"
                                    "shards 3\n" MEMBER;

static void check_ordinary(struct view text) {
    struct config config = parse_bytes(text);
    assert_int_equal(config.shards, 3);
    assert_string_equal(config.data, "/srv/x");
    assert_int_equal(keyspace_of_key(&config.keyspaces, VIEW("\xc3\xa9\xf0\x9f\x98\x80\x31"))->conflict, CONFLICT_LWW);
    config_release(&config);
}

static size_t to_utf16(const char *text, bool big_end_first, uint8_t *to) {
    size_t size = 0;
    while (*text != '\0') {
        uint32_t units[2] = {(uint8_t)*text++, 0};
        if (units[0] == 0xc3) {
            units[0] = 0xc0 | ((uint8_t)*text++ & 0x3f);
        } else if (units[0] == 0xf0) { /* the only one in the text, U+1F600 */
            units[0] = 0xd83d;
            units[1] = 0xde00;
            text += 3;
        }
        for (size_t i = 0; i < 2 && (i == 0 || units[i] != 0); i++) {
            to[size++] = (uint8_t)(big_end_first ? units[i] >> 8 : units[i] & 0xff);
            to[size++] = (uint8_t)(big_end_first ? units[i] & 0xff : units[i] >> 8);
        }
    }
    return size;
}

static void test_encodings(void **state) {
    (void)state;
    uint8_t bytes[2 * sizeof(ordinary) + 4];
    check_ordinary(view_of_string(ordinary));
    memcpy(bytes, "\xef\xbb\xbf", 3);
    memcpy(bytes + 3, ordinary, sizeof(ordinary));
    check_ordinary(view_of(bytes, sizeof(ordinary) + 2));
    for (int big = 0; big < 2; big++) {
        memcpy(bytes, big ? "\xfe\xff" : "\xff\xfe", 2);
        size_t size = to_utf16(ordinary, big, bytes + 2);
        check_ordinary(view_of(bytes, size + 2));
        struct config config;
        struct config_error error;
        assert_false(config_parse(view_of(bytes, size + 1), "gramme.conf", &config, &error));
        assert_non_null(strstr(error.text, "gramme.conf: the file is damaged"));
        assert_false(config_parse(view_of(bytes + 2, size), "gramme.conf", &config, &error));
        assert_non_null(strstr(error.text, "UTF-16 without a byte order mark; save it as UTF-8"));
    }
}

static void test_line_ends(void **state) {
    (void)state;
    char text[2 * sizeof(ordinary)];
    size_t size = 0;
    for (size_t i = 0; i < sizeof(ordinary) - 1; i++) {
        text[size++] = ordinary[i] == '\n' ? '\r' : ordinary[i];
    }
    check_ordinary(view_of(text, size));
    check_ordinary(view_of(text, size - 1)); /* the last line without its end */
    size = 0;
    for (size_t i = 0; i < sizeof(ordinary) - 1; i++) {
        if (ordinary[i] == '\n') {
            text[size++] = '\r';
        }
        text[size++] = ordinary[i];
    }
    check_ordinary(view_of(text, size));
    check_ordinary(view_of(text, size - 2));
    refuse(CLUSTER "\r\n\rshards x", "gramme.conf:5: shards must be a number from 1 to 64, not 'x'");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_setting_in_capitals),
        cmocka_unit_test(test_quantities),
        cmocka_unit_test(test_names_and_values),
        cmocka_unit_test(test_ambiguous_words_are_refused),
        cmocka_unit_test(test_a_word_too_many_is_refused),
        cmocka_unit_test(test_lines_of_several_words),
        cmocka_unit_test(test_a_new_folder),
        cmocka_unit_test(test_a_folder_that_is_there),
        cmocka_unit_test(test_names_of_the_cluster),
        cmocka_unit_test(test_encodings),
        cmocka_unit_test(test_line_ends),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
