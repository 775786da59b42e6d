/* Where each kind of transaction runs, and with which flags. */
#include "front/transactions/transaction_plan.h"

#include "base/limits.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

/* A transaction's options, as bits above its flags. */
enum {
    ONE_KEY = 0,
    KEYS = 1 << 16,
    STEPS = KEYS | 1 << 17,
    SPLITS = KEYS | 1 << 18,
};

static uint32_t options_of(const struct operation *operation) {
    const struct transaction_options options = operation->transaction;
    return operation->flags | (uint32_t)options.on_keys << 16 | (uint32_t)options.in_steps << 17 |
           (uint32_t)options.may_fall_back << 18;
}

/* The planner looks only at the size of a payload. */
#define LONGEST      .payload = {.size = LIMIT_VALUE_BYTES}
#define OVERSIZED    .payload = {.size = LIMIT_VALUE_BYTES + 1}
#define ACROSS_SLOTS .uses_other_keys = true, .spans_slots = true
#define LONG_EXEC    .is_bulk = true
#define PIPELINE     .is_bulk = true, .may_split = true
#define NO_SCRIPTS   .may_be_throttled = true
#define RESTORE      .is_recipe = true, .must_run_locally = true

static const struct example {
    const char *name;
    struct transaction_request request;
    enum transaction_route route;
    uint32_t flags;
    uint8_t write_quorum;
} examples[] = {
    {"one key", {}, TRANSACTION_FORWARDED, ONE_KEY, 0},
    {"one slot", {.uses_other_keys = true}, TRANSACTION_FORWARDED, KEYS, 0},
    {"several slots", {ACROSS_SLOTS}, TRANSACTION_LOCAL, STEPS, 0},
    {"a transfer", {.must_run_locally = true}, TRANSACTION_LOCAL, STEPS, 0},
    {"allow-oom", {.allows_oom = true}, TRANSACTION_FORWARDED, ONE_KEY | OPERATION_ALLOWS_OOM, 0},
    {"oversized, with WATCH", {OVERSIZED, .is_read_only = true}, TRANSACTION_LOCAL, STEPS, 0},

    {"RESTORE", {RESTORE, .if_absent = true}, TRANSACTION_LOCAL, STEPS | OPERATION_IF_ABSENT, 0},
    {"RESTORE REPLACE", {RESTORE, OVERSIZED}, TRANSACTION_LOCAL, STEPS, 0},

    {"EXEC", {NO_SCRIPTS, LONGEST}, TRANSACTION_FORWARDED, ONE_KEY, 0},
    {"EXEC of reads", {NO_SCRIPTS, .is_read_only = true}, TRANSACTION_FORWARDED, ONE_KEY, 0},
    {"EXEC across slots", {NO_SCRIPTS, ACROSS_SLOTS}, TRANSACTION_THROTTLED, STEPS, 0},
    {"EXEC of scripts", {ACROSS_SLOTS}, TRANSACTION_LOCAL, STEPS, 0},
    {"oversized EXEC", {NO_SCRIPTS, OVERSIZED}, TRANSACTION_LOCAL, STEPS, 0},
    {"oversized across slots", {NO_SCRIPTS, ACROSS_SLOTS, OVERSIZED}, TRANSACTION_THROTTLED, STEPS, 0},
    {"long EXEC", {LONG_EXEC, NO_SCRIPTS}, TRANSACTION_THROTTLED, STEPS, 0},
    {"long EXEC of reads", {LONG_EXEC, NO_SCRIPTS, .is_read_only = true}, TRANSACTION_THROTTLED, STEPS, 1},

    {"pipeline or DEL", {PIPELINE, NO_SCRIPTS}, TRANSACTION_THROTTLED, SPLITS, 0},
    {"pipeline of reads", {PIPELINE, NO_SCRIPTS, .is_read_only = true}, TRANSACTION_THROTTLED, SPLITS, 1},
    {"pipeline with SELECT", {PIPELINE, NO_SCRIPTS, .must_run_locally = true}, TRANSACTION_LOCAL, SPLITS, 0},
    {"pipeline on few keys", {PIPELINE, NO_SCRIPTS, .has_few_keys = true}, TRANSACTION_FORWARDED, ONE_KEY, 0},
    {"pipeline of scripts", {PIPELINE, .has_few_keys = true}, TRANSACTION_LOCAL, SPLITS, 0},
    {"MSET", {PIPELINE, NO_SCRIPTS, .may_skip_read = true}, TRANSACTION_THROTTLED, SPLITS | OPERATION_MAY_SKIP_READ, 0},
};

static void test_examples(void **state) {
    (void)state;
    for (size_t i = 0; i < sizeof(examples) / sizeof(examples[0]); i++) {
        const struct example *example = &examples[i];
        struct transaction_request request = example->request;
        request.key = VIEW("key");
        const struct transaction_plan plan = transaction_plan(&request);
        if (plan.route != example->route || options_of(&plan.operation) != example->flags ||
            plan.operation.write_quorum != example->write_quorum) {
            fail_msg("%s: route %d, flags %#x, write quorum %d", example->name, (int)plan.route,
                     options_of(&plan.operation), plan.operation.write_quorum);
        }
        assert_int_equal(plan.operation.kind, request.is_recipe ? OPERATION_STORE : OPERATION_PROGRAM);
        assert_true(view_equal(plan.operation.key, request.key));
        assert_int_equal(plan.operation.value.size, request.payload.size);
    }
}

static void test_keys_with_one_hash_tag_share_a_slot(void **state) {
    (void)state;
    const struct view keys[] = {VIEW("{a}1"), VIEW("{a}2"), VIEW("b")};
    assert_false(keys_span_slots(keys, 0));
    assert_false(keys_span_slots(keys, 2));
    assert_true(keys_span_slots(keys, 3));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_examples),
        cmocka_unit_test(test_keys_with_one_hash_tag_share_a_slot),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
