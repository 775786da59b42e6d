/* The reasons that a node derives from the results of a 0.3.0 peer. The texts are the ones that release sends. */
#include "wire/old_reasons.h"

#include "message_body.h"

static enum reason of_refusal(const char *detail) {
    return reason_of_old_result(&(struct result){.outcome = OUTCOME_REFUSED, .detail = view_of_string(detail)});
}

static enum reason of_reply(const char *reply) {
    return reason_of_old_result(&(struct result){.outcome = OUTCOME_DONE, .object = view_of_string(reply)});
}

static void a_full_disk_differs_from_other_storage_failures(void **state) {
    (void)state;
    assert_int_equal(of_refusal("IOERR the disk is full; nothing was written"), REASON_DISK_FULL);
    assert_int_equal(of_refusal("IOERR this node cannot read its copy of the key"), REASON_STORE_FAILED);
    assert_int_equal(of_refusal("ERR value is not an integer or out of range"), REASON_NONE);
}

static void a_wrong_type_is_found_in_a_refusal_and_in_a_reply(void **state) {
    (void)state;
    assert_int_equal(of_refusal("WRONGTYPE Operation against a key holding the wrong kind of value"),
                     REASON_WRONG_TYPE);
    assert_int_equal(of_reply("-WRONGTYPE Operation against a key holding the wrong kind of value\r\n"),
                     REASON_WRONG_TYPE);
}

static void a_value_that_quotes_an_error_has_no_reason(void **state) {
    (void)state;
    assert_int_equal(of_reply("$12\r\n-WRONGTYPE x\r\n"), REASON_NONE);
    assert_int_equal(of_reply("$22\r\npattern is too complex\r\n"), REASON_NONE);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_full_disk_differs_from_other_storage_failures),
        cmocka_unit_test(a_wrong_type_is_found_in_a_refusal_and_in_a_reply),
        cmocka_unit_test(a_value_that_quotes_an_error_has_no_reason),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
