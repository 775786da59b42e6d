/* Users: how one logs in, what one is refused and in which words, and whom a change of the table ends. */
#include "front/threads.h"
#include "front/session.h"
#include "front_world.h"
#include "wire/message.h"

#define NO_KEY           "-NOPERM this user has no permissions to access one of the keys used as arguments\r\n"
#define NO_CHANNEL       "-NOPERM this user has no permissions to access one of the channels used as arguments\r\n"
#define NO_COMMAND(name) "-NOPERM this user has no permissions to run the '" name "' command\r\n"
#define WRONG            "-WRONGPASS invalid username-password pair or user is disabled.\r\n"
#define NOAUTH           "-NOAUTH Authentication required.\r\n"

/* A line to another session, and its whole reply. */
#define ask_as(world, session, command, reply)                                                                         \
    (world_send_to((world), (session), VIEW(command "\r\n")), expect_from((world), (session), (reply)))

static void test_the_first_user(void **state) {
    struct world *world = *state;
    ask(world, "ACL WHOAMI", "$7\r\ndefault\r\n");
    ask(world, "ACL USERS", "*1\r\n$7\r\ndefault\r\n");
    ask(world, "ACL LIST", "*1\r\n$34\r\nuser default on nopass ~* &* +@all\r\n");
    ask(world, "ACL LOG RESET", "+OK\r\n");
    ask(world, "ACL LOG", "*0\r\n");
    ask(world, "ACL DELUSER joe", ":0\r\n");
    ask(world, "ACL DELUSER joe default", "-ERR The 'default' user cannot be removed\r\n");
    ask(world, "ACL SAVE", "+OK\r\n");
    ask(world, "CONFIG GET requirepass", "*2\r\n$11\r\nrequirepass\r\n$0\r\n\r\n");
}

static void test_logging_in(void **state) {
    struct world *world = *state;
    struct session *other = world_open(world);
    ask(world, "ACL SETUSER alice on >secret >second +@all ~*", "+OK\r\n");
    ask_as(world, other, "AUTH alice secret", "+OK\r\n");
    ask_as(world, other, "ACL WHOAMI", "$5\r\nalice\r\n");
    ask_as(world, other, "AUTH alice wrong", WRONG);
    ask_as(world, other, "AUTH bob secret", WRONG);
    ask_as(world, other, "ACL WHOAMI", "$5\r\nalice\r\n");
    ask_as(world, other, "RESET", "+RESET\r\n");
    ask_as(world, other, "ACL WHOAMI", "$7\r\ndefault\r\n");
    world_send_to(world, other, VIEW("HELLO 3 SETNAME me AUTH alice second\r\n"));
    assert_true(view_has(buffer_view(session_output(other)), "%7\r\n"));
    buffer_clear(session_output(other));
    ask_as(world, other, "CLIENT GETNAME", "$2\r\nme\r\n");
    ask(world, "ACL SETUSER alice off", "+OK\r\n");
    ask(world, "AUTH alice secret", WRONG);
}

static void test_before_logging_in(void **state) {
    struct world *world = *state;
    ask(world, "CONFIG SET requirepass secret", "+OK\r\n");
    ask(world, "PING", "+PONG\r\n"); /* who was here stays */
    struct session *other = world_open(world);
    ask_as(world, other, "PING", NOAUTH);
    ask_as(world, other, "GET", "-ERR wrong number of arguments for 'get' command\r\n");
    ask_as(world, other, "EXEC", "-EXECABORT Transaction discarded because of: NOAUTH Authentication required.\r\n");
    ask_as(world, other, "HELLO 3",
           "-NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO AUTH <user> <pass> "
           "option can be used to authenticate the client and select the RESP protocol version at the same time\r\n");
    ask_as(world, other, "AUTH wrong", WRONG);
    ask_as(world, other, "AUTH secret", "+OK\r\n");
    ask_as(world, other, "PING", "+PONG\r\n");
    ask_as(world, other, "RESET", "+RESET\r\n");
    ask_as(world, other, "PING", NOAUTH);
    ask_as(world, other, "*11", "-ERR Protocol error: unauthenticated multibulk length\r\n");
    assert_true(session_wants_close(other));
    struct session *third = world_open(world);
    ask_as(world, third, "PING", NOAUTH);
    ask(world, "CONFIG SET requirepass \"\"", "+OK\r\n");
    ask_as(world, third, "PING", "+PONG\r\n");
}

/* As a lie clients would believe it for good. */
static void test_no_time_for_passwords(void **state) {
    struct world *world = *state;
    struct session *other = world_open(world);
    ask(world, "ACL SETUSER alice on >secret", "+OK\r\n");
    world->passwords_are_busy = true;
    ask_as(world, other, "AUTH alice secret", "");
    assert_true(session_wants_close(other));
}

static void test_commands_and_keys(void **state) {
    struct world *world = *state;
    struct session *alice = world_open(world);
    ask(world, "ACL SETUSER alice on >p ~a* %R~r* %W~w* &ch* +@all -config +config|get -keys -@bitmap +select|0",
        "+OK\r\n");
    ask_as(world, alice, "AUTH alice p", "+OK\r\n");
    ask_as(world, alice, "GET a", "$-1\r\n");
    ask_as(world, alice, "GET b", NO_KEY);
    ask_as(world, alice, "GET w", NO_KEY);
    ask_as(world, alice, "EXISTS w", ":0\r\n");
    ask_as(world, alice, "SET w 1", "+OK\r\n");
    ask_as(world, alice, "SET w 1 GET", NO_KEY);
    ask_as(world, alice, "SET r 1", NO_KEY);
    ask_as(world, alice, "MGET a a b", NO_KEY);
    ask_as(world, alice, "SORT a STORE r", NO_KEY);
    ask_as(world, alice, "COPY w a", NO_KEY);
    ask_as(world, alice, "FLUSHALL", NO_KEY);
    ask_as(world, alice, "SETBIT a 1 1", NO_COMMAND("setbit"));
    ask_as(world, alice, "KEYS *", NO_COMMAND("keys"));
    ask_as(world, alice, "CONFIG SET port 1", NO_COMMAND("config|set"));
    ask_as(world, alice, "CONFIG GET port", "*2\r\n$4\r\nport\r\n$4\r\n7001\r\n");
    ask_as(world, alice, "SUBSCRIBE ch1 no", NO_CHANNEL);
    ask_as(world, alice, "PUBLISH no x", NO_CHANNEL);
    ask_as(world, alice, "PSUBSCRIBE ch1*", NO_CHANNEL);
    ask_as(world, alice, "PSUBSCRIBE ch*", "*3\r\n$10\r\npsubscribe\r\n$3\r\nch*\r\n:1\r\n");
}

static void test_who_sees_which_names(void **state) {
    struct world *world = *state;
    struct session *alice = world_open(world);
    ask(world, "MSET a1 1 b1 1 a2 1 b2 1", "+OK\r\n");
    ask(world, "ACL SETUSER alice on >p ~a* %W~b2 +@all", "+OK\r\n");
    ask_as(world, alice, "AUTH alice p", "+OK\r\n");
    ask_as(world, alice, "KEYS *", "*2\r\n$2\r\na1\r\n$2\r\na2\r\n");
    ask_as(world, alice, "SCAN 0 COUNT 100", "*2\r\n$1\r\n0\r\n*2\r\n$2\r\na1\r\n$2\r\na2\r\n");
    ask_as(world, alice, "RANDOMKEY", "$2\r\na2\r\n");
    ask(world, "ACL SETUSER alice resetkeys ~c", "+OK\r\n");
    ask_as(world, alice, "RANDOMKEY", "$-1\r\n");
}

static void test_transactions(void **state) {
    struct world *world = *state;
    struct session *alice = world_open(world);
    ask(world, "ACL SETUSER alice on >p ~a* +@all", "+OK\r\n");
    ask_as(world, alice, "AUTH alice p", "+OK\r\n");
    ask_as(world, alice, "MULTI", "+OK\r\n");
    ask_as(world, alice, "GET b", NO_KEY);
    ask_as(world, alice, "EXEC", "-EXECABORT Transaction discarded because of previous errors.\r\n");
    ask_as(world, alice, "MULTI", "+OK\r\n");
    ask_as(world, alice, "GET a", "+QUEUED\r\n");
    ask(world, "ACL SETUSER alice -get", "+OK\r\n");
    ask_as(
        world, alice, "EXEC",
        "*1\r\n-NOPERM ACLs rules changed between the moment the transaction was accumulated and the EXEC call. This "
        "command is no longer allowed for the following reason: no permission to execute the command or "
        "subcommand\r\n");
}

static void test_whom_a_change_ends(void **state) {
    struct world *world = *state;
    struct session *first = world_open(world);
    struct session *second = world_open(world);
    struct session *listener = world_open(world);
    ask(world, "ACL SETUSER alice on >one >two +@all ~* &*", "+OK\r\n");
    ask_as(world, first, "AUTH alice one", "+OK\r\n");
    ask_as(world, second, "AUTH alice two", "+OK\r\n");
    ask_as(world, listener, "AUTH alice two", "+OK\r\n");
    ask_as(world, listener, "SUBSCRIBE a", "*3\r\n$9\r\nsubscribe\r\n$1\r\na\r\n:1\r\n");
    ask(world, "ACL SETUSER alice >three -get", "+OK\r\n");
    assert_false(session_wants_close(first) || session_wants_close(second) || session_wants_close(listener));
    ask_as(world, first, "GET a", NO_COMMAND("get"));
    ask(world, "ACL SETUSER alice <one", "+OK\r\n");
    assert_true(session_wants_close(first));
    assert_false(session_wants_close(second) || session_wants_close(listener));
    ask(world, "ACL SETUSER alice resetchannels &b", "+OK\r\n");
    assert_true(session_wants_close(listener));
    assert_false(session_wants_close(second));
    ask_as(world, second, "ACL SETUSER alice off", "+OK\r\n"); /* it is told, and then ended */
    assert_true(session_wants_close(second));
    ask(world, "ACL DELUSER alice", ":1\r\n");
    ask(world, "PING", "+PONG\r\n");
}

static void test_who_needs_no_password(void **state) {
    struct world *world = *state;
    struct session *chief = world_open(world);
    struct session *named = world_open(world);
    assert_true(front_is_open(world->front));
    front_enter_as_operator(world->front, chief);
    ask_as(world, chief, "ACL SETUSER default off", "+OK\r\n");
    assert_false(front_is_open(world->front));
    assert_true(session_wants_close(world->session) && session_wants_close(named));
    ask_as(world, chief, "RESET", "+RESET\r\n");
    ask_as(world, chief, "ACL SETUSER alice on >p +@all", "+OK\r\n");
    ask_as(world, chief, "ACL SETUSER bob", "+OK\r\n");
    named = world_open(world);
    ask_as(world, named, "PING", NOAUTH);
    assert_false(front_enter(world->front, named, VIEW("bob")));
    assert_false(front_enter(world->front, named, VIEW("carl")));
    ask_as(world, named, "PING", NOAUTH);
    assert_true(front_enter(world->front, named, VIEW("alice")));
    ask_as(world, named, "ACL WHOAMI", "$5\r\nalice\r\n");
    ask_as(world, chief, "CLIENT KILL USER nobody", "-ERR No such user 'nobody'\r\n");
    ask_as(world, chief, "CLIENT KILL USER alice", ":1\r\n");
    assert_true(session_wants_close(named));
}

static void test_rules_of_older_releases_keep_working(void **state) {
    struct world *world = *state;
    ask(world, "ACL SETUSER app on >p ~app:* +function +echo|a|b", "+OK\r\n");
    ask(world, "AUTH app p", "+OK\r\n");
    ask(world, "ECHO a|b", "$3\r\na|b\r\n");
    ask(world, "FUNCTION FLUSH", "+OK\r\n");
    ask(world, "FUNCTION DELETE f", "-ERR Library not found\r\n");
    ask(world, "FUNCTION LOAD code", NO_KEY);
}

static void test_bad_rules(void **state) {
    struct world *world = *state;
    ask(world, "ACL SETUSER a +nosuch",
        "-ERR Error in ACL SETUSER modifier '+nosuch': Unknown command or category name in ACL\r\n");
    ask(world, "ACL SETUSER a on foo", "-ERR Error in ACL SETUSER modifier '(redacted)': Syntax error\r\n");
    ask(world, "ACL SETUSER a #12",
        "-ERR Error in ACL SETUSER modifier '(redacted)': The password hash must be exactly 64 characters and contain "
        "only "
        "lowercase hexadecimal characters\r\n");
    ask(world, "ACL SETUSER a <none",
        "-ERR Error in ACL SETUSER modifier '(redacted)': The password you are trying to remove from the user does not "
        "exist\r\n");
    ask(world, "ACL SETUSER a \"(~b) +get)\"",
        "-ERR Error in ACL SETUSER modifier '(~b) +get)': A rule in a selector cannot end with ')'; write '[)]' "
        "instead\r\n");
    ask(world, "ACL SETUSER \"a b\" on", "-ERR Usernames can't contain spaces or null characters\r\n");
    ask(world, "ACL SETUSER a +migrate +swapdb", "+OK\r\n");
    ask(world, "ACL USERS", "*2\r\n$1\r\na\r\n$7\r\ndefault\r\n");
}

static void test_what_is_told(void **state) {
    struct world *world = *state;
    ask(world, "ACL SETUSER a on nopass ~x %R~y &c +get -del", "+OK\r\n");
    ask(world, "ACL GETUSER a",
        "*12\r\n$5\r\nflags\r\n*2\r\n$2\r\non\r\n$6\r\nnopass\r\n$9\r\npasswords\r\n*0\r\n$8\r\ncommands\r\n$15\r\n-@"
        "all "
        "+get -del\r\n$4\r\nkeys\r\n$7\r\n~x %R~y\r\n$8\r\nchannels\r\n$2\r\n&c\r\n$9\r\nselectors\r\n*0\r\n");
    ask(world, "ACL GETUSER b", "*-1\r\n");
    ask(world, "ACL DRYRUN a get x", "+OK\r\n");
    ask(world, "ACL DRYRUN a get z", "$50\r\nThis user has no permissions to access the 'z' key\r\n");
    ask(world, "ACL DRYRUN a del x", "$53\r\nThis user has no permissions to run the 'del' command\r\n");
    ask(world, "ACL DRYRUN b get x", "-ERR User 'b' not found\r\n");
    ask(world, "ACL DRYRUN a nosuch", "-ERR Command 'nosuch' not found\r\n");
    ask(world, "ACL GENPASS 5", "$2\r\na5\r\n");
    ask(world, "ACL CAT nosuch", "-ERR Unknown category 'nosuch'\r\n");
    world_send(world, "ACL CAT transaction\r\n");
    assert_true(view_has(world_take(world), "$4\r\nexec\r\n"));
}

static void test_the_log_of_refusals(void **state) {
    struct world *world = *state;
    struct session *alice = world_open(world);
    ask(world, "ACL SETUSER alice on >p +get ~a", "+OK\r\n");
    ask_as(world, alice, "AUTH alice wrong", WRONG);
    ask_as(world, alice, "AUTH alice p", "+OK\r\n");
    ask_as(world, alice, "SET a 1", NO_COMMAND("set"));
    ask_as(world, alice, "GET b", NO_KEY);
    ask_as(world, alice, "GET b", NO_KEY);
    world_send(world, "ACL LOG 2\r\n");
    struct view log = world_take(world);
    assert_int_equal(view_count(log, "client-info"), 2);
    assert_true(view_has(log, "$5\r\ncount\r\n:2\r\n$6\r\nreason\r\n$3\r\nkey\r\n$7\r\ncontext\r\n$8\r\ntoplevel\r\n"
                              "$6\r\nobject\r\n$1\r\nb\r\n$8\r\nusername\r\n$5\r\nalice\r\n"));
    world_send(world, "INFO stats\r\n");
    struct view stats = world_take(world);
    assert_true(view_has(stats, "acl_access_denied_auth:1\r\nacl_access_denied_cmd:1\r\nacl_access_denied_key:2\r\n"));
    ask(world, "ACL LOG RESET", "+OK\r\n");
    ask(world, "ACL LOG", "*0\r\n");
}

/* Neither by an error, nor by MONITOR, ACL LOG or the slow log, and also not after a typing error. */
static void test_passwords_are_never_repeated(void **state) {
    struct world *world = *state;
    ask(world, "CONFIG SET slowlog-log-slower-than 0", "+OK\r\n");
    static const char *const commands[] = {
        "AUTH alice sesame",
        "AUTH sesame alice",
        "ACL SETUSER alice on >sesame",
        "ACL SETUSER alice on > sesame",
        "ACL SETUSER alice > +sesame",
        "ACL SETUSER alice <sesame",
        "ACL SETUSER alice (>sesame",
        "ACL SETUSER >sesame x",
        "ACL SETUSR alice >sesame",
        "ACL \"SETUSER alice >sesame\"",
        "ACL DRYRUN default AUTH sesame",
        "ACL DRYRUN default CONFIG SET requirepass sesame",
        "COMMAND GETKEYS MIGRATE h 1 k 0 1 AUTH sesame",
        "MIGRATE h 1 k 0 1 AUTH sesame",
        "HELLO 2 AUTH bob sesame",
        "HELLO 2 AUTH sesame",
        "HELLO 2 AUHT bob sesame",
        "HELLO 2 sesame",
        "HELLO sesame",
        "HELLO 2 AUTH default open sesame",
        "AUHT sesame",
        "\"AUTH sesame\"",
        "CONFG SET requirepass sesame",
        "CONFIG SET masterauth sesame",
        "CONFIG SET requirpass sesame",
        "CONFIG SET maxmemory 0 masterauth sesame",
        "CONFIG SET requirepass open sesame x",
        "CONFIG SET requirepass=sesame",
        "MULTI",
        "CONFIG SET tls-key-file-pass sesame",
        "EXEC",
        "CONFIG SET requirepass sesame",
        "ACL LOG",
        "SLOWLOG GET 100",
    };
    struct session *monitor = world_open(world);
    ask_as(world, monitor, "MONITOR", "+OK\r\n");
    struct view reply = {0};
    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++) {
        world_send(world, commands[i]);
        world_send(world, "\r\n");
        reply = world_take(world);
        if (view_has(reply, "sesame")) {
            fail_msg("%s: %.*s", commands[i], (int)reply.size, (const char *)reply.data);
        }
    }
    assert_true(view_has(buffer_view(&monitor->output), "\"HELLO\""));
    assert_false(view_has(buffer_view(&monitor->output), "sesame"));
    assert_true(view_has(reply, "$10\r\nmasterauth\r\n$10\r\n(redacted)\r\n"));
    assert_true(view_has(reply, "$23\r\nslowlog-log-slower-than\r\n$1\r\n0\r\n"));
}

#define WORLD_TEST(name) cmocka_unit_test_setup_teardown(name, world_setup, world_teardown)

int main(void) {
    const struct CMUnitTest tests[] = {
        WORLD_TEST(test_the_first_user),
        WORLD_TEST(test_logging_in),
        WORLD_TEST(test_before_logging_in),
        WORLD_TEST(test_no_time_for_passwords),
        WORLD_TEST(test_commands_and_keys),
        WORLD_TEST(test_who_sees_which_names),
        WORLD_TEST(test_transactions),
        WORLD_TEST(test_whom_a_change_ends),
        WORLD_TEST(test_who_needs_no_password),
        WORLD_TEST(test_rules_of_older_releases_keep_working),
        WORLD_TEST(test_bad_rules),
        WORLD_TEST(test_what_is_told),
        WORLD_TEST(test_the_log_of_refusals),
        WORLD_TEST(test_passwords_are_never_repeated),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
