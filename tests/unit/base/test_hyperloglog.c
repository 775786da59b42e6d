/* The counts are those that redis-server 7.0 tells of the same elements, and the strings those that it keeps. */
#include "base/values/hyperloglog.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/text/decimal.h"

static bool add_number(struct hyperloglog *log, struct view prefix, uint64_t number) {
    uint8_t text[16 + DECIMAL_BYTES_MOST];
    memcpy(text, prefix.data, prefix.size);
    return hyperloglog_add(log, view_of(text, (size_t)(decimal_store(text + prefix.size, number) - text)));
}

static void test_counts_are_those_of_redis(void **state) {
    (void)state;
    static const struct {
        uint64_t elements;
        uint64_t count;
        uint64_t count_of_bare_numbers;
    } steps[] = {{1, 1, 1},
                 {2, 2, 2},
                 {3, 3, 3},
                 {10, 10, 10},
                 {100, 99, 100},
                 {1000, 997, 1001},
                 {3000, 3002, 3004},
                 {10000, 10017, 9987},
                 {100000, 100039, 99565},
                 {1000000, 1010357, 1009972}};
    struct hyperloglog log = {{0}};
    struct hyperloglog bare = {{0}};
    uint64_t added = 0;
    assert_int_equal(hyperloglog_count(&log), 0);
    for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
        for (; added < steps[i].elements; added++) {
            (void)add_number(&log, VIEW("element:"), added);
            (void)add_number(&bare, VIEW(""), added);
        }
        assert_int_equal(hyperloglog_count(&log), steps[i].count);
        assert_int_equal(hyperloglog_count(&bare), steps[i].count_of_bare_numbers);
    }
}

/* Each length has its own way through the hash; Redis counts 44 too. */
static void test_elements_of_any_length(void **state) {
    (void)state;
    const struct view words = VIEW("The quick brown fox jumps over the lazy dog");
    struct hyperloglog log = {{0}};
    for (size_t size = 0; size <= words.size; size++) {
        assert_true(hyperloglog_add(&log, view_slice(words, 0, size)));
        assert_false(hyperloglog_add(&log, view_slice(words, 0, size)));
    }
    assert_int_equal(hyperloglog_count(&log), 44);
}

/* Registers that only a SET can make, or more elements than anybody has. */
static void test_full_registers_are_counted(void **state) {
    (void)state;
    struct hyperloglog log = {{0}};
    memset(log.registers, 51, HYPERLOGLOG_REGISTERS - 1);
    assert_int_equal(hyperloglog_count(&log), 193623433);
    memset(log.registers, 40, HYPERLOGLOG_REGISTERS);
    memset(log.registers, 51, 8000);
    assert_int_equal(hyperloglog_count(&log), 25386988755192828);
    for (int filling = 50; filling < 64; filling++) {
        memset(log.registers, filling, HYPERLOGLOG_REGISTERS);
        assert_int_equal(hyperloglog_count(&log), INT64_MAX);
    }
}

static void test_merging_is_adding_all(void **state) {
    (void)state;
    struct hyperloglog both = {{0}};
    struct hyperloglog even = {{0}};
    struct hyperloglog odd = {{0}};
    for (uint64_t i = 0; i < 20000; i++) {
        (void)add_number(i % 2 == 0 ? &even : &odd, VIEW(""), i);
        (void)add_number(&both, VIEW(""), i);
    }
    struct hyperloglog merged = even;
    hyperloglog_merge(&merged, &odd);
    assert_memory_equal(&merged, &both, sizeof(both));
    hyperloglog_merge(&merged, &even);
    assert_memory_equal(&merged, &both, sizeof(both));
    hyperloglog_merge(&odd, &even);
    assert_memory_equal(&odd, &both, sizeof(both));
}

/* What GET tells behind PFADD k a b c "". */
static void test_a_sparse_string_of_redis_is_read(void **state) {
    (void)state;
    const struct view kept = VIEW("HYLL\1\0\0\0\0\0\0\0\0\0\0\x80W1\x84I\xc0\x80P\xb1\x84K\xfb\x80"
                                  "BZ");
    struct hyperloglog log;
    struct hyperloglog added = {{0}};
    assert_int_equal(hyperloglog_read(kept, &log), HYPERLOGLOG_READ);
    assert_true(hyperloglog_add(&added, VIEW("a")) && hyperloglog_add(&added, VIEW("b")));
    assert_true(hyperloglog_add(&added, VIEW("c")) && hyperloglog_add(&added, VIEW("")));
    assert_memory_equal(&log, &added, sizeof(log));
    assert_int_equal(hyperloglog_count(&log), 4);
    for (size_t size = HYPERLOGLOG_HEAD_BYTES; size < kept.size; size++) {
        assert_int_equal(hyperloglog_read(view_slice(kept, 0, size), &log), HYPERLOGLOG_BROKEN);
    }
}

static void test_a_dense_string_comes_back(void **state) {
    (void)state;
    struct hyperloglog log;
    struct hyperloglog read;
    uint8_t bytes[HYPERLOGLOG_BYTES];
    for (size_t i = 0; i < HYPERLOGLOG_REGISTERS; i++) {
        log.registers[i] = (uint8_t)(i * 7 % 52);
    }
    hyperloglog_write(&log, bytes);
    /* 0, 7, 14 and 21 in six bits each, the lowest first. */
    assert_memory_equal(bytes, "HYLL\0\0\0\0\0\0\0\0\0\0\0\x80\xc0\xe1\x54", 19);
    assert_int_equal(hyperloglog_read(view_of(bytes, sizeof(bytes)), &read), HYPERLOGLOG_READ);
    assert_memory_equal(&read, &log, sizeof(log));
}

static void test_other_strings_are_told_apart(void **state) {
    (void)state;
    struct hyperloglog log = {{0}};
    uint8_t bytes[HYPERLOGLOG_BYTES + 1] = {0};
    hyperloglog_write(&log, bytes);
    assert_int_equal(hyperloglog_read(VIEW(""), &log), HYPERLOGLOG_OTHER);
    assert_int_equal(hyperloglog_read(VIEW("HYLL"), &log), HYPERLOGLOG_OTHER);
    assert_int_equal(hyperloglog_read(view_of(bytes, HYPERLOGLOG_BYTES - 1), &log), HYPERLOGLOG_OTHER);
    assert_int_equal(hyperloglog_read(view_of(bytes, HYPERLOGLOG_BYTES + 1), &log), HYPERLOGLOG_OTHER);
    bytes[4] = 2;
    assert_int_equal(hyperloglog_read(view_of(bytes, HYPERLOGLOG_BYTES), &log), HYPERLOGLOG_OTHER);
    /* Sparse: one run of all registers, one fewer, one more, and half a run. */
    memcpy(bytes + 4, "\1", 1);
    memcpy(bytes + HYPERLOGLOG_HEAD_BYTES, "\x7f\xff\0", 3);
    assert_int_equal(hyperloglog_read(view_of(bytes, HYPERLOGLOG_HEAD_BYTES + 2), &log), HYPERLOGLOG_READ);
    assert_int_equal(hyperloglog_read(view_of(bytes, HYPERLOGLOG_HEAD_BYTES + 3), &log), HYPERLOGLOG_BROKEN);
    assert_int_equal(hyperloglog_read(view_of(bytes, HYPERLOGLOG_HEAD_BYTES + 1), &log), HYPERLOGLOG_BROKEN);
    bytes[HYPERLOGLOG_HEAD_BYTES + 1] = 0xfe;
    assert_int_equal(hyperloglog_read(view_of(bytes, HYPERLOGLOG_HEAD_BYTES + 2), &log), HYPERLOGLOG_BROKEN);
    bytes[0] = 'h';
    assert_int_equal(hyperloglog_read(view_of(bytes, HYPERLOGLOG_HEAD_BYTES + 2), &log), HYPERLOGLOG_OTHER);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_counts_are_those_of_redis),        cmocka_unit_test(test_elements_of_any_length),
        cmocka_unit_test(test_full_registers_are_counted),       cmocka_unit_test(test_merging_is_adding_all),
        cmocka_unit_test(test_a_sparse_string_of_redis_is_read), cmocka_unit_test(test_a_dense_string_comes_back),
        cmocka_unit_test(test_other_strings_are_told_apart),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
