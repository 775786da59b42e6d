/* Vote records and log records. Replicas store these bytes, so a later release must go on reading them. */
#include "wire/log/vote_record.h"

#include "assert_bytes.h"

#define TERM    "\1sixteen bytes id" U64("\2")
#define IMAGE   TERM "\3\4" U64("\5") "\6\0"
#define RECORD  "\3" U64("\7") TERM "\45" IMAGE
#define SECTION U64("\7") "\3\2\10\4"

static void a_vote_record_has_the_documented_layout(void **state) {
    (void)state;
    const struct term promise = {1, {"sixteen bytes id"}, 2};
    struct buffer bytes = {0};
    struct vote_record record;
    vote_record_write(&bytes, 7, &promise, VIEW(IMAGE));
    assert_bytes(&bytes, VIEW(RECORD));
    assert_true(vote_record_decode(VIEW(RECORD "\14" SECTION), &record));
    assert_true(record.generation == 7 && term_compare(&record.promise, &promise) == 0 && record.image.head.index == 3);
    assert_true(view_equal(record.sections, VIEW("\14" SECTION)));
}

static void malformed_vote_records_are_refused(void **state) {
    (void)state;
    struct vote_record record;
    for (size_t size = 0; size < VIEW(RECORD).size; size++) {
        assert_false(vote_record_decode(view_slice(VIEW(RECORD), 0, size), &record));
    }
    assert_false(vote_record_decode(VIEW("\4" U64("\7") TERM "\45" IMAGE), &record));
    assert_false(vote_record_decode(VIEW("\3" U64("\7") TERM "\46" IMAGE "\3"), &record));
}

static void a_section_has_the_documented_layout(void **state) {
    (void)state;
    struct buffer bytes = {0};
    struct stored_section section;
    stored_section_add(&bytes, (struct partition){0x102}, &(struct stored_section){7, 3, VIEW("\2\10\4")});
    assert_bytes(&bytes, VIEW("\2\1\14" SECTION));
    assert_true(stored_section_decode(VIEW(SECTION), &section));
    assert_true(section.generation == 7 && section.index == 3 && view_equal(section.changes, VIEW("\2\10\4")));
    assert_false(stored_section_decode(VIEW(U64("\7")), &section));
}

static void the_keys_stay_as_they_are_stored(void **state) {
    (void)state;
    struct vote_key key;
    uint32_t slot;
    assert_true(view_equal(vote_record_key((struct partition){0x102}, &key), VIEW("vote\2\1")));
    assert_true(view_equal(log_record_key(5, 0x01020304, &key), VIEW("logs\5\4\3\2\1")));
    assert_true(log_record_key_decode(VIEW("logs\5\4\3\2\1"), &slot) && slot == 0x01020304);
    assert_false(log_record_key_decode(VIEW("vote\5\4\3\2\1"), &slot));
    assert_false(log_record_key_decode(VIEW("logs\5\4\3\2"), &slot));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_vote_record_has_the_documented_layout),
        cmocka_unit_test(malformed_vote_records_are_refused),
        cmocka_unit_test(a_section_has_the_documented_layout),
        cmocka_unit_test(the_keys_stay_as_they_are_stored),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
