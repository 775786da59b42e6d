/* A group is as strict as its strictest member (transactions/transaction_group.h). */
#include "transactions/transaction_group.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "shared/shard_state.h"
#include "wire/transactions/script_message.h"

static const struct operation lenient = {
    .flags = OPERATION_MAY_SKIP_READ,
    .write_quorum = 1,
    .deadline_ms = 4000,
    .footprint = 1,
    .transaction.is_throttled = true,
};

/* The group has a lenient member before this one, and another after it. The result's views are not valid. */
static struct operation group_around(struct operation middle) {
    struct shard shard = {0};
    struct transaction_group group = {0};
    struct group_member members[] = {{.operation = lenient}, {.operation = middle}, {.operation = lenient}};
    struct buffer message = {0};
    script_message_encode(&message, &(struct script_message){.protocol = 2});
    list_init(&group.members);
    for (size_t i = 0; i < sizeof(members) / sizeof(*members); i++) {
        members[i].operation.value = buffer_view(&message);
        members[i].deadline = instant_after_ms(shard_now(&shard), members[i].operation.deadline_ms);
        list_push_back(&group.members, &members[i].link);
    }
    const struct operation shared = group_operation(&shard, &group);
    buffer_release(&message);
    arena_release(&shard.scratch);
    return shared;
}

static void lenient_members_make_a_lenient_group(void **state) {
    (void)state;
    struct operation other_items = lenient;
    other_items.footprint = 4;
    const struct operation shared = group_around(other_items);
    assert_int_equal(shared.flags, OPERATION_MAY_SKIP_READ);
    assert_int_equal(shared.write_quorum, 1);
    assert_int_equal(shared.deadline_ms, 4000);
    assert_int_equal(shared.footprint, 5);
    assert_false(shared.transaction.is_impatient);
}

static void one_strict_member_makes_a_strict_group(void **state) {
    (void)state;
    const struct operation shared =
        group_around((struct operation){.deadline_ms = 3000, .transaction.is_impatient = true});
    assert_int_equal(shared.flags, 0);
    assert_int_equal(shared.write_quorum, 0);
    assert_int_equal(shared.deadline_ms, 2000);
    assert_int_equal(shared.footprint, 0);
    assert_true(shared.transaction.is_impatient);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lenient_members_make_a_lenient_group),
        cmocka_unit_test(one_strict_member_makes_a_strict_group),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
