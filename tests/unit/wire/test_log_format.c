/* Changes and images of logs. Replicas store these bytes, so a later release must go on reading them. */
#include "wire/log/log_format.h"

#include "assert_bytes.h"

#define ID        U64("\3") "\11"
#define ONE_WRITE "\1k\1d"
#define RECEIPTS  "\14" ID "\2\1r"
#define WRITE     "\1\7" U64("\5") "\0" ONE_WRITE
#define PREPARE   "\2" ID "\1\2\6\0\7" U64("\5") "\0" ONE_WRITE
#define TERM      "\1sixteen bytes id" U64("\2")
#define HEAD      TERM "\3\4" U64("\5") "\6"
#define REWIND    "\7" U64("\10")

static void each_change_has_the_documented_layout(void **state) {
    (void)state;
    const struct attempt_id id = {3, 9};
    const struct view receipts = VIEW(ID "\2\1r");
    const struct {
        struct log_change change;
        struct view bytes;
    } examples[] = {
        {{.kind = LOG_WRITE, .epoch = 7, .latest = {5}, .writes = VIEW(ONE_WRITE)}, VIEW(WRITE)},
        {{.kind = LOG_WRITE, .is_of_transaction = true, .receipts = receipts}, VIEW("\x81\0" U64("\0") RECEIPTS)},
        {{LOG_PREPARE, false, id, 8, 7, {5}, {0}, VIEW("\6\0"), {0}, VIEW(ONE_WRITE)}, VIEW(PREPARE)},
        {{.kind = LOG_COMMIT, .id = id}, VIEW("\3" ID)},
        {{.kind = LOG_ABORT, .id = id}, VIEW("\4" ID)},
        {{.kind = LOG_UNPIN, .id = id}, VIEW("\5" ID)},
        {{.kind = LOG_FORGET, .id = id}, VIEW("\6" ID)},
        {{.kind = LOG_DROP_ORIGIN, .id = id}, VIEW("\7" ID)},
        {{.kind = LOG_TIME, .time = {4}}, VIEW("\10\4")},
    };
    for (size_t i = 0; i < sizeof(examples) / sizeof(examples[0]); i++) {
        const struct view expected = examples[i].bytes;
        struct buffer bytes = {0};
        struct log_change decoded;
        log_change_write(&bytes, &examples[i].change);
        assert_bytes(&bytes, expected);
        assert_true(log_change_decode(expected, &decoded));
        log_change_write(&bytes, &decoded);
        assert_bytes(&bytes, expected);
        for (size_t size = 0; size < expected.size; size++) {
            const bool lacks_only_writes = size == expected.size - examples[i].change.writes.size;
            assert_int_equal(log_change_decode(view_slice(expected, 0, size), &decoded), lacks_only_writes);
        }
    }
}

static void malformed_changes_are_refused(void **state) {
    (void)state;
    const struct view malformed[] = {
        VIEW("\0" ID),
        VIEW("\11" ID),
        VIEW("\3" ID "\0"),
        VIEW("\3" U64("\3") VARINT_2_POWER_63),
        VIEW("\1\7" U64("\5") "\14" ID "\12\1r"),   /* a receipt whose lowest open number is negative */
        VIEW("\2" ID "\12\2\6\0\7" U64("\5") "\0"), /* likewise for the transaction */
        VIEW("\2" ID "\1\0\7" U64("\5") "\0"),      /* no first partition */
        VIEW("\2" ID "\1\1\6\7" U64("\5") "\0"),    /* half a partition */
    };
    for (size_t i = 0; i < sizeof(malformed) / sizeof(malformed[0]); i++) {
        assert_false(log_change_decode(malformed[i], &(struct log_change){0}));
    }
}

static void a_key_of_a_write_is_limited(void **state) {
    (void)state;
    static const uint8_t key[LIMIT_KEY_BYTES + 1];
    for (size_t size = LIMIT_KEY_BYTES; size <= sizeof(key); size++) {
        struct buffer bytes = {0};
        log_change_write(&bytes, &(struct log_change){.kind = LOG_WRITE});
        log_write_add(&bytes, &(struct log_write){view_of(key, size), VIEW("d")});
        assert_int_equal(log_change_decode(buffer_view(&bytes), &(struct log_change){0}), size == LIMIT_KEY_BYTES);
        buffer_release(&bytes);
    }
}

static void a_greater_term_wins_over_a_greater_index(void **state) {
    (void)state;
    const struct log_head ascending[] = {
        {.term = {1, {{9}}, 9}, .index = 8}, {.term = {1, {{9}}, 9}, .index = 9}, {.term = {2, {{1}}, 9}, .index = 5},
        {.term = {2, {{2}}, 1}, .index = 4}, {.term = {2, {{2}}, 2}, .index = 0},
    };
    const size_t count = sizeof(ascending) / sizeof(ascending[0]);
    for (size_t i = 0; i < count * count; i++) {
        assert_int_equal(log_head_is_later(&ascending[i / count], &ascending[i % count]), i / count > i % count);
    }
}

static void an_image_has_the_documented_layout(void **state) {
    (void)state;
    const struct view expected =
        VIEW(HEAD "\1" REWIND "\1" ID "\2\2" ID "\1r\2\6\0\3\2\17" WRITE "\3\3\34" PREPARE "\4\1\34" PREPARE);
    const struct log_item items[] = {
        {.kind = LOG_ITEM_HORIZON, .id = {3, 9}, .horizon = 2},
        {.kind = LOG_ITEM_RECEIPT, .id = {3, 9}, .bytes = VIEW("r"), .pin = VIEW("\6\0")},
        {.kind = LOG_ITEM_ENTRY, .index = 2, .bytes = VIEW(WRITE)},
        {.kind = LOG_ITEM_ENTRY, .index = 3, .bytes = VIEW(PREPARE)},
        {.kind = LOG_ITEM_PREPARED, .index = 1, .bytes = VIEW(PREPARE)},
    };
    struct buffer bytes = {0};
    struct log_image image;
    log_head_write(&bytes, &(struct log_head){{1, {"sixteen bytes id"}, 2}, 3, {4}, {5}, 6, 1, {{{7}, {8}}}});
    for (size_t i = 0; i < sizeof(items) / sizeof(items[0]); i++) {
        log_item_add(&bytes, &items[i]);
    }
    assert_bytes(&bytes, expected);
    assert_true(log_image_decode(expected, &image));
    log_head_write(&bytes, &image.head);
    struct reader reader = reader_of(image.items);
    for (struct log_item item; log_item_read(&reader, &item);) {
        log_item_add(&bytes, &item);
    }
    assert_bytes(&bytes, expected);
}

static void malformed_images_are_refused(void **state) {
    (void)state;
    const struct view malformed[] = {
        VIEW(HEAD),
        VIEW(HEAD "\1"),
        VIEW(HEAD "\11" REWIND REWIND REWIND REWIND REWIND REWIND REWIND REWIND REWIND),
        VIEW(TERM VARINT_2_POWER_63 "\4" U64("\5") "\6\0"),
        VIEW(TERM "\3\4" U64("\5") VARINT_2_POWER_63 "\0"),
        VIEW(HEAD "\0\1" ID VARINT_2_POWER_63),
        VIEW(HEAD "\0\2" ID "\1r\1\6"),               /* half a partition */
        VIEW(HEAD "\0\3\0\17" WRITE),                 /* indexes begin at 1 */
        VIEW(HEAD "\0\3\4\17" WRITE),                 /* and end at the head's */
        VIEW(HEAD "\0\3\3\17" WRITE "\3\2\17" WRITE), /* out of order */
        VIEW(HEAD "\0\3\1\13\1\7" U64("\5") "\0"),    /* an entry without writes */
        VIEW(HEAD "\0\4\1\17" WRITE),                 /* a write as a prepared entry */
        VIEW(HEAD "\0\5\1\17" WRITE),
    };
    assert_true(log_image_decode(VIEW(HEAD "\0"), &(struct log_image){0}));
    for (size_t i = 0; i < sizeof(malformed) / sizeof(malformed[0]); i++) {
        assert_false(log_image_decode(malformed[i], &(struct log_image){0}));
    }
}

static void a_prepared_entry_can_lock_a_key_without_a_delta(void **state) {
    (void)state;
    struct buffer bytes = {0};
    struct log_change change = {.kind = LOG_PREPARE, .id = {3, 9}, .lowest_open = 8, .partitions = VIEW("\6\0")};
    struct log_write write;
    log_change_write(&bytes, &change);
    log_write_add(&bytes, &(struct log_write){.key = VIEW("read")});
    log_write_add(&bytes, &(struct log_write){VIEW("k"), VIEW("d")});
    assert_true(log_change_decode(buffer_view(&bytes), &change));
    struct reader writes = reader_of(change.writes);
    assert_true(log_write_read(&writes, &write) && view_equal(write.key, VIEW("read")) && write.delta.size == 0);
    assert_true(log_write_read(&writes, &write) && view_equal(write.delta, VIEW("d")));
    assert_true(!log_write_read(&writes, &write) && reader_finished(&writes));
    buffer_release(&bytes);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_change_has_the_documented_layout),
        cmocka_unit_test(malformed_changes_are_refused),
        cmocka_unit_test(a_key_of_a_write_is_limited),
        cmocka_unit_test(a_greater_term_wins_over_a_greater_index),
        cmocka_unit_test(an_image_has_the_documented_layout),
        cmocka_unit_test(malformed_images_are_refused),
        cmocka_unit_test(a_prepared_entry_can_lock_a_key_without_a_delta),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
