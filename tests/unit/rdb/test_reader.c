/* Strings, checksums and the records of a file. types/test_redis_payload.c covers the encodings of collections. */
#include "base/text/decimal.h"
#include "rdb/reader.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "base/hashing/crc64.h"
#include "base/limits.h"
#include "base/rng.h"
#include "rdb/file_reader.h"
#include "rdb/payload.h"
#include "rdb/value_reader.h"
#include "rdb/writer.h"

static struct arena scratch;
static struct buffer bytes;

static int release(void **state) {
    (void)state;
    arena_release(&scratch);
    buffer_release(&bytes);
    return 0;
}

static void assert_string(struct view encoded, enum rdb_status status, struct view wanted) {
    struct rdb_reader reader = rdb_reader_of(rdb_input_of(encoded, 9), &scratch);
    assert_true(view_equal(rdb_read_string(&reader), wanted));
    assert_int_equal(reader.status, status);
}

static void assert_round_trip(struct view string) {
    buffer_clear(&bytes);
    rdb_write_string(&bytes, string);
    assert_string(buffer_view(&bytes), RDB_OK, string);
}

static void test_strings_at_the_limits_of_their_encodings(void **state) {
    (void)state;
    static const int64_t numbers[] = {0,     -1,    127,    128,       -128,      -129,
                                      32767, 32768, -32769, INT32_MAX, INT32_MIN, INT64_C(2147483648)};
    static const size_t sizes[] = {1, 63, 64, 16383, 16384, LIMIT_VALUE_BYTES};
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
        assert_round_trip(decimal_text(numbers[i], &scratch));
    }
    for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
        assert_round_trip(view_of(memset(arena_take(&scratch, sizes[i]), 'x', sizes[i]), sizes[i]));
    }
    assert_round_trip(VIEW(""));
    assert_round_trip(VIEW("-0"));
    assert_string(VIEW("\xc3\x04\x04\x00x\x20\x00"), RDB_OK, VIEW("xxxx"));
}

static void test_damaged_strings(void **state) {
    (void)state;
    assert_string(VIEW("\x02x"), RDB_TRUNCATED, VIEW(""));
    assert_string(VIEW("\x81\xff\xff\xff\xff\xff\xff\xff\xffx"), RDB_TRUNCATED, VIEW(""));
    assert_string(VIEW("\x82xxxx"), RDB_DAMAGED, VIEW(""));
    assert_string(VIEW("\xc4xxxx"), RDB_DAMAGED, VIEW(""));
    assert_string(VIEW("\xc3\x03\x80\xff\xff\xff\xff\xe0\xff\x00"), RDB_DAMAGED, VIEW("")); /* claims 4 GiB */
    assert_string(VIEW("\xc3\x04\x04\x00x\x20\x01"), RDB_DAMAGED, VIEW("")); /* refers to before its start */
}

static void test_a_payload_equals_that_of_redis(void **state) {
    (void)state;
    struct rdb_input input;
    buffer_clear(&bytes);
    write_u8(&bytes, 0);
    rdb_write_string(&bytes, VIEW("12345"));
    rdb_payload_finish(&bytes, 10);
    assert_true(view_equal(buffer_view(&bytes), VIEW("\x00\xc1\x39\x30\n\x00\x9d\x94\xea'\x93\xfc\b\xb9")));
    assert_true(rdb_payload_open(buffer_view(&bytes), &input));
    bytes.data[2]++;
    assert_false(rdb_payload_open(buffer_view(&bytes), &input));
    assert_false(rdb_payload_open(VIEW(""), &input));
}

static void test_the_checksum_can_be_computed_in_parts(void **state) {
    (void)state;
    static uint8_t data[10000];
    struct rng rng;
    uint64_t wanted = 0;
    rng_init(&rng, 1);
    rng_fill(&rng, data, sizeof(data));
    for (size_t i = 0; i < sizeof(data) * 8; i++) {
        wanted = wanted >> 1 ^ (((wanted ^ data[i / 8] >> i % 8) & 1) != 0 ? UINT64_C(0x95ac9329ac4bc9b5) : 0);
    }
    for (size_t split = 0; split < sizeof(data); split += 487) {
        assert_int_equal(crc64(crc64(0, view_of(data, split)), view_of(data + split, sizeof(data) - split)), wanted);
    }
}

static void test_both_trailers_of_a_listpack_item_of_16383_bytes(void **state) {
    (void)state;
    enum { SIZE = 16378 };
    const struct view ends[] = {VIEW("\x00\xff\xff\x07\x01\xff"), VIEW("\x7f\xff\x07\x01\xff")};
    for (size_t i = 0; i < 2; i++) {
        buffer_clear(&bytes);
        write_u32(&bytes, (uint32_t)(LISTPACK_HEADER_BYTES + 5 + SIZE + ends[i].size));
        write_bytes(&bytes, VIEW("\x02\x00\xf0"));
        write_u32(&bytes, SIZE);
        write_bytes(&bytes, view_of(memset(arena_take(&scratch, SIZE), 'x', SIZE), SIZE));
        write_bytes(&bytes, ends[i]);
        struct packed packed = packed_open(PACKED_LISTPACK, buffer_view(&bytes));
        assert_int_equal(packed_text(&packed, &scratch).size, SIZE);
        assert_int_equal(packed_integer(&packed), 7);
        assert_false(packed_has_more(&packed) || packed.reader.failed);
    }
}

/* Returns the last record, without its name. */
static struct rdb_record read_file(struct view file, enum rdb_status status) {
    struct rdb_reader reader = rdb_reader_of(rdb_input_of(file, 0), &scratch);
    struct rdb_record last = {0};
    (void)rdb_read_header(&reader);
    for (struct rdb_record record = {0}; rdb_read_record(&reader, &record); last = record) {
        if (record.kind == RDB_RECORD_KEY || record.kind == RDB_RECORD_MODULE_DATA) {
            rdb_read_value(&reader, record.type, (struct rdb_visitor){0});
        }
    }
    (void)rdb_read_checksum(&reader);
    assert_int_equal(reader.status, status);
    return last;
}

static void test_rare_records_and_every_truncation(void **state) {
    (void)state;
    struct view file = VIEW("REDIS0013"
                            "\xf7\x05\x02\x01\x03....\x04........\x05\x01s\x00" /* module data */
                            "\xfe\x03\xfb\x01\x01\xf4\x01\x01\x01" /* database 3, its sizes, a slot's sizes */
                            "\xfd\x07\x00\x00\x00\xf8\x09\xf9\xff" /* expiry in seconds, idle time, frequency */
                            "\xf3\x01....\x01\x05\x00"             /* a module's metadata */
                            "\x00\x01k\x01v\xff........");
    struct rdb_record key = read_file(file, RDB_OK);
    assert_true(key.database == 3 && key.expires_at_ms == 7000 && key.has_module_metadata);
    for (size_t size = 0; size < file.size; size++) {
        (void)read_file(view_slice(file, 0, size), RDB_TRUNCATED);
    }
    assert_int_equal(read_file(VIEW("VALKEY080\xf3\x01j\x01\x02\x03\xff........"), RDB_OK).kind,
                     RDB_RECORD_SLOT_IMPORT);
    (void)read_file(VIEW("REDIS0003\x00\x01k\x01v\xff"), RDB_OK);
    (void)read_file(VIEW("REDIS0015\x00\x01k\x01v\xff........"), RDB_OK);
    (void)read_file(VIEW("VALKEY081\x17\x01k"), RDB_TOO_NEW);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_strings_at_the_limits_of_their_encodings),
        cmocka_unit_test(test_damaged_strings),
        cmocka_unit_test(test_a_payload_equals_that_of_redis),
        cmocka_unit_test(test_the_checksum_can_be_computed_in_parts),
        cmocka_unit_test(test_both_trailers_of_a_listpack_item_of_16383_bytes),
        cmocka_unit_test(test_rare_records_and_every_truncation),
    };
    return cmocka_run_group_tests(tests, NULL, release);
}
