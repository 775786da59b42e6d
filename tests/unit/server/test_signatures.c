/* SigV4 with OpenSSL, on the example in AWS's documentation: a request for IAM's ListUsers. */
#include "dynamodb/transport/sigv4.h"
#include "server/security/hashing.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define FORM "application/x-www-form-urlencoded; charset=utf-8"

struct example {
    const char *target;
    const char *content_type;
    const char *body;
};

static void add_field(struct request_head *head, const char *name, const char *value) {
    head_append_name(head, view_of_string(name));
    head_end_part(head);
    head_append_value(head, view_of_string(value));
    head_end_part(head);
}

static bool matches(struct example example) {
    struct request_head head = {.method = VIEW("GET")};
    buffer_append_view(&head.target, view_of_string(example.target));
    add_field(&head, "Host", "iam.amazonaws.com");
    add_field(&head, "Content-Type", example.content_type);
    add_field(&head, "X-Amz-Date", "20150830T123600Z");
    add_field(&head, "User-Agent", "is not signed");
    add_field(&head, "Authorization",
              "AWS4-HMAC-SHA256 Credential=AKIDEXAMPLE/20150830/us-east-1/iam/aws4_request, "
              "SignedHeaders=content-type;host;x-amz-date, "
              "Signature=5d672d79c15b13162d9279b0855cfba6789a8edb4c82c400e06b5924a6f2b5d7");
    struct buffer scratch = {0};
    struct sigv4 signed_as;
    uint8_t key[SHA256_BYTES];
    assert_true(sigv4_read(&head, &signed_as, &scratch));
    assert_int_equal(signed_as.time_s, 1440938160);
    sigv4_derive_key(&hashing_cryptography, VIEW("wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY"), &signed_as, key);
    const struct sigv4_check check = {.head = &head,
                                      .signed_as = &signed_as,
                                      .key = key,
                                      .hash = hashing_cryptography.sha256_new(),
                                      .scratch = &scratch};
    hashing_cryptography.sha256_add(check.hash, view_of_string(example.body));
    const bool is_match = sigv4_matches(&hashing_cryptography, &check);
    hashing_cryptography.sha256_free(check.hash);
    buffer_release(&scratch);
    head_release(&head);
    return is_match;
}

static void test_the_documented_example(void **state) {
    (void)state;
    assert_true(matches((struct example){"/?Action=ListUsers&Version=2010-05-08", FORM, ""}));
}

static void test_order_and_blanks_do_not_matter(void **state) {
    (void)state;
    assert_true(matches((struct example){"/?Version=2010-05-08&Action=ListUsers",
                                         " application/x-www-form-urlencoded; \t charset=utf-8 ", ""}));
}

static void test_every_signed_part_matters(void **state) {
    (void)state;
    assert_false(matches((struct example){"/a?Action=ListUsers&Version=2010-05-08", FORM, ""}));
    assert_false(matches((struct example){"/?Action=ListUsers", FORM, ""}));
    assert_false(matches((struct example){"/?Action=ListUsers&Version=2010-05-08", "text/plain", ""}));
    assert_false(matches((struct example){"/?Action=ListUsers&Version=2010-05-08", FORM, "{}"}));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_documented_example),
        cmocka_unit_test(test_order_and_blanks_do_not_matter),
        cmocka_unit_test(test_every_signed_part_matters),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
