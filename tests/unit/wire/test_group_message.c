/* What transactions and the holders of their keys tell each other: bytes and back, and no other bytes. */
#include "wire/transactions/group_message.h"

#include "wire/operation.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

struct fixture {
    struct arena arena;
    struct buffer bytes;
};

static int setup(void **state) {
    static struct fixture fixture;
    fixture.arena = (struct arena){0};
    fixture.bytes = (struct buffer){0};
    *state = &fixture;
    return 0;
}

static int teardown(void **state) {
    struct fixture *fixture = *state;
    arena_release(&fixture->arena);
    buffer_release(&fixture->bytes);
    return 0;
}

/* ---- the answer to LOCK ---- */

static struct held_message held_example(void) {
    return (struct held_message){
        .hold = 7,
        .holder = {"a node's id"},
        .holder_shard = 63,
        .stamp = {.dot = {UINT64_MAX, 300}, .time = {12345}, .mark = 9},
        .object = VIEW("an object"),

    };
}

static void assert_held_comes_back(struct fixture *fixture, const struct held_message *message) {
    struct held_message read;
    buffer_clear(&fixture->bytes);
    held_message_encode(&fixture->bytes, message);
    assert_true(held_message_decode(buffer_view(&fixture->bytes), &read));
    assert_int_equal(read.hold, message->hold);
    assert_true(node_id_equal(read.holder, message->holder));
    assert_int_equal(read.holder_shard, message->holder_shard);
    assert_true(dot_equal(read.stamp.dot, message->stamp.dot));
    assert_int_equal(read.stamp.time.value, message->stamp.time.value);
    assert_int_equal(read.stamp.mark, message->stamp.mark);
    assert_true(view_equal(read.object, message->object));
}

static void a_held_key_comes_back(void **state) {
    struct fixture *fixture = *state;
    struct held_message message = held_example();
    assert_held_comes_back(fixture, &message);
    message.object = (struct view){0};
    assert_held_comes_back(fixture, &message);
}

static void a_held_key_that_was_cut_does_not(void **state) {
    struct fixture *fixture = *state;
    const struct held_message message = held_example();
    struct held_message read;
    held_message_encode(&fixture->bytes, &message);
    struct view bytes = buffer_view(&fixture->bytes);
    for (size_t size = 0; size < bytes.size; size++) {
        assert_false(held_message_decode(view_slice(bytes, 0, size), &read));
    }
}

/* ---- SETTLE ---- */

static void what_became_of_keys_comes_back(void **state) {
    struct fixture *fixture = *state;
    struct settle_part part = {.hold = 5, .key = VIEW("k"), .changes = VIEW("some")};
    settle_add(&fixture->bytes, &part);
    size_t first = buffer_size(&fixture->bytes);
    part = (struct settle_part){.hold = 6, .key = VIEW("")};
    settle_add(&fixture->bytes, &part);
    struct view bytes = buffer_view(&fixture->bytes);
    struct reader reader = reader_of(bytes);
    assert_true(settle_read(&reader, &part));
    assert_true(part.hold == 5 && view_equal(part.key, VIEW("k")) && view_equal(part.changes, VIEW("some")));
    assert_true(settle_read(&reader, &part));
    assert_true(part.hold == 6 && part.key.size == 0 && part.changes.size == 0);
    assert_false(settle_read(&reader, &part));
    assert_true(reader_finished(&reader));
    for (size_t size = 0; size < bytes.size; size++) {
        reader = reader_of(view_slice(bytes, 0, size));
        while (settle_read(&reader, &part)) {
        }
        assert_true(reader_finished(&reader) == (size == 0 || size == first));
    }
}

/* A later version's operation must not be done in part. */
static void an_operation_with_unknown_bits_does_not(void **state) {
    struct fixture *fixture = *state;
    const struct {
        uint8_t kind;
        uint32_t flags;
    } strange[] = {{2, UINT32_C(1) << 31}, {20, 0}, {0, 0}};
    for (size_t i = 0; i < sizeof(strange) / sizeof(strange[0]); i++) {
        struct operation read;
        buffer_clear(&fixture->bytes);
        write_u8(&fixture->bytes, strange[i].kind);
        write_bytes(&fixture->bytes, VIEW("\0\0\0\0\0"));
        write_varint(&fixture->bytes, strange[i].flags);
        write_bytes(&fixture->bytes, VIEW("\0\0\0"));
        struct reader reader = reader_of(buffer_view(&fixture->bytes));
        assert_false(operation_decode(&reader, &read));
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_held_key_comes_back, setup, teardown),
        cmocka_unit_test_setup_teardown(a_held_key_that_was_cut_does_not, setup, teardown),
        cmocka_unit_test_setup_teardown(what_became_of_keys_comes_back, setup, teardown),
        cmocka_unit_test_setup_teardown(an_operation_with_unknown_bits_does_not, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
