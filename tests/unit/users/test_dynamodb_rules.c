#include "users/access_key.h"
#include "users/dynamodb_rules.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define ID "GRAMAAAAAAAAAAAAAAA7"

static void test_operations_and_tables(void **state) {
    (void)state;
    static const struct {
        const char *rules;
        const char *operation;
        const char *table;
        enum dynamodb_category category;
        bool is_allowed;
    } cases[] = {
        {"~* +@all", "DeleteTable", "a", DYNAMODB_ADMIN, true},
        {"~* +@all -@dangerous", "DeleteTable", "a", DYNAMODB_ADMIN, false},
        {"~* +@read +@write", "DeleteTable", "a", DYNAMODB_ADMIN, false},
        {"%R~* +@admin", "DeleteTable", "a", DYNAMODB_ADMIN, false},
        {"~* +@write -dynamodb|DeleteItem", "DeleteItem", "a", DYNAMODB_WRITE, false},
        {"~* +@write -dynamodb|deleteitem", "PutItem", "a", DYNAMODB_WRITE, true},
        {"~* -dynamodb|putitem +@write", "PutItem", "a", DYNAMODB_WRITE, true},
        {"~* +@all -dynamodb", "GetItem", "a", DYNAMODB_READ, false},
        {"~a +dynamodb", "GetItem", "a", DYNAMODB_READ, false},
        {"+dynamodb|listtables", "ListTables", "", DYNAMODB_READ, true},
        {"%R~dynamodb:a* +dynamodb", "GetItem", "ab", DYNAMODB_READ, true},
        {"%R~dynamodb:a* +dynamodb", "PutItem", "ab", DYNAMODB_WRITE, false},
        {"~dynamodb:a +@read (~dynamodb:b +@write)", "PutItem", "b", DYNAMODB_WRITE, true},
        {"~dynamodb:a +@read (~dynamodb:b +@write)", "PutItem", "a", DYNAMODB_WRITE, false},
        {"+dynamodb|listtables (%W~dynamodb:a +dynamodb|partiqlinsert)", "", "a", DYNAMODB_ANY, true},
        {"%W~dynamodb:a +@admin", "", "a", DYNAMODB_ANY, true},
        {"%W~dynamodb:a +@read", "", "a", DYNAMODB_ANY, false},
        {"~dynamodb:a +@read (~* +@all -dynamodb)", "", "b", DYNAMODB_ANY, false},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct user user;
        user_init(&user);
        assert_true(user_read(&user, view_of_string(cases[i].rules)));
        const struct dynamodb_right right = {.operation = view_of_string(cases[i].operation),
                                             .category = cases[i].category,
                                             .table = view_of_string(cases[i].table)};
        if (dynamodb_is_allowed(&user, &right) != cases[i].is_allowed) {
            fail_msg("%s with %s", cases[i].operation, cases[i].rules);
        }
        user_release(&user);
    }
}

static void test_only_real_operations_can_be_named(void **state) {
    (void)state;
    assert_true(dynamodb_command_exists(VIEW("DynamoDB")) && dynamodb_command_exists(VIEW("dynamodb|getrecords")));
    assert_false(dynamodb_command_exists(VIEW("dynamodb|")) || dynamodb_command_exists(VIEW("dynamodb|put")));
}

static bool change(struct buffer *table, struct view name, struct view rule) {
    struct buffer encoded = {0};
    struct buffer next = {0};
    struct buffer problem = {0};
    users_change_encode(&encoded, &(struct users_change){.name = name, .words = &rule, .count = 1});
    const bool is_made = users_apply(buffer_view(table), buffer_view(&encoded), &next, &problem);
    if (is_made) {
        buffer_swap(table, &next);
    }
    assert_true(users_table_is_valid(buffer_view(table)));
    buffer_release(&encoded);
    buffer_release(&next);
    buffer_release(&problem);
    return is_made;
}

static void test_a_key_belongs_to_one_user(void **state) {
    (void)state;
    struct buffer table = {0};
    struct user_line owner;
    assert_false(change(&table, VIEW("shop"), VIEW("accesskey:short")));
    assert_true(change(&table, VIEW("shop"), VIEW("accesskey:" ID)));
    assert_true(change(&table, VIEW("shop"), VIEW("accesskey:" ID)));
    assert_false(change(&table, VIEW("other"), VIEW("accesskey:" ID)));
    assert_true(change(&table, VIEW("shop"), VIEW("resetpass")));
    assert_true(access_key_find(buffer_view(&table), VIEW(ID), &owner));
    assert_true(view_equal(owner.line, VIEW("user shop off accesskey:" ID " resetchannels -@all")));
    assert_true(change(&table, VIEW("shop"), VIEW("delaccesskey:" ID)));
    assert_false(access_key_find(buffer_view(&table), VIEW(ID), &owner));
    assert_true(change(&table, VIEW("other"), VIEW("accesskey:" ID)));
    assert_true(change(&table, VIEW("other"), VIEW("reset")));
    assert_false(access_key_find(buffer_view(&table), VIEW(ID), &owner));
    buffer_release(&table);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_operations_and_tables),
        cmocka_unit_test(test_only_real_operations_can_be_named),
        cmocka_unit_test(test_a_key_belongs_to_one_user),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
