/* Any one bit of a WAL segment's frames can be corrected, and a search that fails changes nothing. */
#include "rocksdb/wal/journal_correction.h"

#include "rocksdb/wal/journal_frame.h"
#include "store/object_buffer.h"
#include "store/seal.h"
#include "store/leaf.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { SEED = 7, BUDGET_BYTES = 16 * 1024 * 1024 };

static struct buffer segment_of(uint32_t frames, uint32_t records) {
    const struct view record = VIEW("the bytes of a record");
    struct buffer segment = {0};
    struct leaf_batch batch = {0};
    uint8_t header[JOURNAL_FRAME_BYTES] = {0};
    uint8_t key[PLACE_BYTES];
    leaf_batch_delete(&batch, LEAF_HINTS, VIEW("gone"));
    for (uint32_t place = 0; place < records; place++) {
        object_place_write(key, (struct partition){3}, place);
        seal_write(leaf_batch_put_room(&batch, LEAF_OBJECTS, view_of(key, sizeof(key)), SEAL_BYTES + record.size),
                   record, place);
    }
    buffer_append(&segment, header, JOURNAL_HEAD_BYTES);
    for (uint32_t i = 0; i < frames; i++) {
        const size_t at = buffer_size(&segment);
        buffer_append(&segment, header, sizeof(header));
        buffer_append_view(&segment, buffer_view(&batch.entries));
        const struct journal_frame frame = {.body = view_from(buffer_view(&segment), at + sizeof(header))};
        journal_frame_seal(segment.data + at, &frame, SEED);
    }
    leaf_batch_release(&batch);
    return segment;
}

static uint32_t correct(struct buffer *segment) {
    return journal_correct_bits(segment->data, buffer_size(segment), SEED, BUDGET_BYTES);
}

static void one_bit_is_corrected_and_two_are_left_alone(void **state) {
    (void)state;
    struct buffer segment = segment_of(2, 2);
    const uint64_t original = hash64(buffer_view(&segment), 0);
    for (size_t at = JOURNAL_HEAD_BYTES; at < buffer_size(&segment); at++) {
        for (unsigned bit = 0; bit < 8; bit++) {
            segment.data[at] ^= (uint8_t)(1U << bit);
            assert_int_equal(correct(&segment), 1);
        }
        segment.data[at] ^= 3;
        assert_int_equal(correct(&segment), 0);
        segment.data[at] ^= 3;
        assert_int_equal(hash64(buffer_view(&segment), 0), original);
    }
    buffer_release(&segment);
}

static void a_seal_narrows_the_search_in_a_large_frame(void **state) {
    (void)state;
    struct buffer segment = segment_of(1, 2000);
    segment.data[buffer_size(&segment) - 1] ^= 1;
    assert_int_equal(correct(&segment), 1);
    buffer_release(&segment);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_bit_is_corrected_and_two_are_left_alone),
        cmocka_unit_test(a_seal_narrows_the_search_in_a_large_frame),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
