#include "users/table.h"
#include "users/words.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define SALT     "00112233445566778899aabbccddeeff"
#define HASH     "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f"
#define PASSWORD "scrypt:14:8:1:" SALT ":" HASH

/* A table, and what became of the last change of it. */
struct world {
    struct buffer table;
    struct buffer problem;
};

static void apply(struct world *world, const struct users_change *change) {
    struct buffer encoded = {0};
    struct buffer table = {0};
    buffer_clear(&world->problem);
    users_change_encode(&encoded, change);
    bool is_good = users_apply(buffer_view(&world->table), buffer_view(&encoded), &table, &world->problem);
    assert_int_equal(is_good, buffer_size(&world->problem) == 0);
    if (is_good) {
        buffer_swap(&table, &world->table);
        assert_true(users_table_is_valid(buffer_view(&world->table)));
    }
    buffer_release(&encoded);
    buffer_release(&table);
}

static size_t split(const char *text, struct view words[16]) {
    struct view rest = view_of_string(text);
    size_t count = 0;
    while (count < 16 && words_next(&rest, &words[count])) {
        count++;
    }
    return count;
}

static void set(struct world *world, const char *name, const char *rules) {
    struct view words[16];
    size_t count = split(rules, words);
    apply(world, &(struct users_change){.name = view_of_string(name), .words = words, .count = count});
}

static void drop(struct world *world, const char *names) {
    struct view words[16];
    size_t count = split(names, words);
    apply(world, &(struct users_change){.deletes = true, .words = words, .count = count});
}

static void expect_rules(const struct world *world, const char *name, const char *rules) {
    struct user_line user;
    assert_true(users_find(buffer_view(&world->table), view_of_string(name), &user));
    assert_int_equal(user.rules.size, strlen(rules));
    assert_memory_equal(user.rules.data, rules, user.rules.size);
}

static void expect_problem(const struct world *world, const char *problem) {
    assert_int_equal(buffer_size(&world->problem), strlen(problem));
    assert_memory_equal(buffer_view(&world->problem).data, problem, strlen(problem));
}

static void begin(struct world *world) {
    world->table = (struct buffer){0};
    world->problem = (struct buffer){0};
}

static void end(struct world *world) {
    buffer_release(&world->table);
    buffer_release(&world->problem);
}

static void test_the_first_table(void **state) {
    struct world world;
    (void)state;
    begin(&world);
    expect_rules(&world, "default", "on nopass ~* &* +@all");
    set(&world, "default", "on");
    expect_rules(&world, "default", "on nopass ~* &* +@all");
    end(&world);
}

static void test_users_come_and_go_in_order(void **state) {
    struct world world;
    (void)state;
    begin(&world);
    set(&world, "eve", "");
    set(&world, "alice", "on");
    set(&world, "al", "on");
    struct view rest = users_all(buffer_view(&world.table));
    struct user_line user;
    const char *const names[] = {"al", "alice", "default", "eve"};
    for (size_t i = 0; i < 4; i++) {
        assert_true(users_next(&rest, &user));
        assert_true(view_equal(user.name, view_of_string(names[i])));
    }
    assert_false(users_next(&rest, &user));
    drop(&world, "al eve nobody");
    assert_false(users_find(buffer_view(&world.table), VIEW("al"), &user));
    assert_true(users_find(buffer_view(&world.table), VIEW("alice"), &user));
    drop(&world, "alice default");
    expect_problem(&world, "ERR The 'default' user cannot be removed");
    assert_true(users_find(buffer_view(&world.table), VIEW("alice"), &user));
    end(&world);
}

static void test_rules_in_their_order(void **state) {
    struct world world;
    (void)state;
    begin(&world);
    set(&world, "alice", "");
    expect_rules(&world, "alice", "off resetchannels -@all");
    set(&world, "alice", "ON #" PASSWORD " ~cart:* %R~cat:* &news:* +@write +@read -keys");
    expect_rules(&world, "alice", "on #" PASSWORD " ~cart:* %R~cat:* resetchannels &news:* -@all +@write +@read -keys");
    set(&world, "alice", "%w~cat:* #" PASSWORD " +KEYS +config|get allchannels");
    expect_rules(&world, "alice", "on #" PASSWORD " ~cart:* ~cat:* &* -@all +@write +@read +keys +config|get");
    set(&world, "alice", "-config +config|set !" PASSWORD " resetkeys %RW~a");
    expect_rules(&world, "alice", "on ~a &* -@all +@write +@read +keys -config +config|set");
    set(&world, "alice", "nopass allkeys allcommands -get");
    expect_rules(&world, "alice", "on nopass ~* &* +@all -get");
    set(&world, "alice", "resetkeys ~a %R~* %W~*");
    expect_rules(&world, "alice", "on nopass ~* &* +@all -get");
    set(&world, "alice", "#" PASSWORD " reset");
    expect_rules(&world, "alice", "off resetchannels -@all");
    end(&world);
}

static void test_a_bad_rule_changes_nothing(void **state) {
    static const char *const bad[][2] = {
        {"on foo", "ERR Error in ACL SETUSER modifier 'foo': Syntax error"},
        {"on %~a", "ERR Error in ACL SETUSER modifier '%~a': Syntax error"},
        {"on %RR~a", "ERR Error in ACL SETUSER modifier '%RR~a': Syntax error"},
        {"on +", "ERR Error in ACL SETUSER modifier '+': Syntax error"},
        {"#scrypt:20:8:1:" SALT ":" HASH,
         "ERR Error in ACL SETUSER modifier '#scrypt:20:8:1:" SALT ":" HASH "': Syntax error"},
        {"!" PASSWORD, "ERR Error in ACL SETUSER modifier '!" PASSWORD
                       "': The password you are trying to remove from the user does not exist"},
        {"on ~* ~a", "ERR Error in ACL SETUSER modifier '~a': Adding a pattern after the * pattern (or the 'allkeys' "
                     "flag) is not valid and does not have any effect. Try 'resetkeys' to start with an empty list of "
                     "patterns"},
    };
    struct world world;
    (void)state;
    begin(&world);
    set(&world, "alice", "~b");
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        set(&world, "alice", bad[i][0]);
        expect_problem(&world, bad[i][1]);
        expect_rules(&world, "alice", "off ~b resetchannels -@all");
    }
    end(&world);
}

static void test_tables_of_strangers(void **state) {
    (void)state;
    assert_true(users_table_is_valid(VIEW("")));
    assert_true(users_table_is_valid(VIEW("user default on nopass ~* &* +@all\n")));
    assert_false(users_table_is_valid(VIEW("user default on nopass ~* &* +@all")));
    assert_false(users_table_is_valid(VIEW("user default  on nopass ~* &* +@all\n")));
    assert_false(users_table_is_valid(VIEW("user default on ~* nopass &* +@all\n")));
    assert_false(users_table_is_valid(VIEW("user alice on resetchannels -@all\n")));
    assert_false(users_table_is_valid(VIEW("user eve off resetchannels -@all\nuser default on resetchannels -@all\n")));
    assert_false(users_table_is_valid(VIEW("\n")));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_first_table),      cmocka_unit_test(test_users_come_and_go_in_order),
        cmocka_unit_test(test_rules_in_their_order), cmocka_unit_test(test_a_bad_rule_changes_nothing),
        cmocka_unit_test(test_tables_of_strangers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
