/* The pieces of a redo record: bytes and back, and no other bytes. */
#include "wire/transactions/redo_message.h"

#include "base/limits.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

/* The key "k", the timestamp 5 and the delta "d". */
#define ONE_ENTRY "\1k\5\0\0\0\0\0\0\0\1d"

static struct redo_piece example(void) {
    const struct redo_header header = {
        .id = {1, 2},
        .piece_count = 3,
        .label = 300,
        .latest = {4},
        .write_quorum = 2,
        .durability = DURABILITY_INTERVAL,
        .condition = {VIEW("to"), {6, 7}},
    };
    return (struct redo_piece){header, 2, VIEW(ONE_ENTRY)};
}

static bool decodes(struct redo_piece piece) {
    struct buffer bytes = {0};
    redo_piece_encode(&bytes, &piece);
    bool is_valid = redo_piece_decode(buffer_view(&bytes), &piece);
    buffer_release(&bytes);
    return is_valid;
}

/* Keepers store these bytes, so a later release must go on reading them. */
static const char stored[] = "\1"                               /* format */
                             "\1\0\0\0\0\0\0\0\2\0\0\0\0\0\0\0" /* id */
                             "\2\3\xac\2"                       /* index, count, label */
                             "\4\0\0\0\0\0\0\0\2\1"             /* latest, write quorum, durability */
                             "\1\2to\6\0\0\0\0\0\0\0\7" ONE_ENTRY;
enum { CONDITION_FLAG_AT = 31 };

static void a_piece_has_the_documented_layout(void **state) {
    (void)state;
    const struct redo_piece written = example();
    struct redo_piece piece;
    struct buffer bytes = {0};
    redo_piece_encode(&bytes, &written);
    assert_true(view_equal(buffer_view(&bytes), view_of(stored, sizeof(stored) - 1)));
    assert_true(redo_piece_decode(view_of(stored, sizeof(stored) - 1), &piece));
    buffer_clear(&bytes);
    redo_piece_encode(&bytes, &piece);
    assert_true(view_equal(buffer_view(&bytes), view_of(stored, sizeof(stored) - 1)));
    buffer_release(&bytes);
}

static void a_piece_that_is_cut_short_or_goes_on_is_refused(void **state) {
    (void)state;
    struct redo_piece piece;
    for (size_t size = 0; size <= sizeof(stored); size++) {
        assert_int_equal(redo_piece_decode(view_of(stored, size), &piece), size == sizeof(stored) - 1);
    }
}

static void an_unknown_format_or_flag_is_refused(void **state) {
    (void)state;
    static const size_t places[] = {0, CONDITION_FLAG_AT};
    for (size_t i = 0; i < 2; i++) {
        char changed[sizeof(stored)];
        struct redo_piece piece;
        memcpy(changed, stored, sizeof(stored));
        changed[places[i]]++;
        assert_false(redo_piece_decode(view_of(changed, sizeof(stored) - 1), &piece));
    }
}

static void fields_out_of_range_are_refused(void **state) {
    (void)state;
    struct redo_piece piece = example();
    piece.header.condition = (struct redo_condition){0};
    piece.header.piece_count = REDO_PIECES_MAX;
    assert_true(decodes(piece));
    piece.header.piece_count++;
    assert_false(decodes(piece));
    piece = example();
    piece.index = piece.header.piece_count;
    assert_false(decodes(piece));
    piece = example();
    piece.header.write_quorum = 0;
    assert_false(decodes(piece));
    piece = example();
    piece.header.durability = (enum durability)(DURABILITY_NONE + 1);
    assert_false(decodes(piece));
}

static void entries_come_back_in_order_until_one_is_malformed(void **state) {
    (void)state;
    static const uint8_t long_key[LIMIT_KEY_BYTES + 1];
    const struct redo_entry malformed[] = {{VIEW("j"), {0}, {0}},
                                           {view_of(long_key, sizeof(long_key)), {0}, VIEW("d")}};
    for (size_t i = 0; i < 2; i++) {
        struct buffer entries = {0};
        struct redo_entry entry;
        redo_entry_add(&entries, &(struct redo_entry){VIEW("k"), {5}, VIEW("d")});
        redo_entry_add(&entries, &(struct redo_entry){VIEW(""), {UINT64_MAX}, VIEW("other")});
        redo_entry_add(&entries, &malformed[i]);
        struct reader reader = reader_of(buffer_view(&entries));
        assert_true(redo_entry_read(&reader, &entry) && view_equal(entry.key, VIEW("k")));
        assert_int_equal(entry.locked_at.value, 5);
        assert_true(redo_entry_read(&reader, &entry) && view_equal(entry.delta, VIEW("other")));
        assert_false(redo_entry_read(&reader, &entry));
        struct redo_piece piece = example();
        piece.entries = buffer_view(&entries);
        assert_false(decodes(piece));
        buffer_release(&entries);
    }
}

static void an_id_has_exactly_sixteen_bytes(void **state) {
    (void)state;
    struct redo_id id;
    for (size_t size = 0; size <= 17; size++) {
        assert_int_equal(redo_id_decode(view_of(stored + 1, size), &id), size == 16);
    }
    assert_true(redo_id_decode(view_of(stored + 1, 16), &id) && redo_id_equal(id, example().header.id));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_piece_has_the_documented_layout),
        cmocka_unit_test(a_piece_that_is_cut_short_or_goes_on_is_refused),
        cmocka_unit_test(an_unknown_format_or_flag_is_refused),
        cmocka_unit_test(fields_out_of_range_are_refused),
        cmocka_unit_test(entries_come_back_in_order_until_one_is_malformed),
        cmocka_unit_test(an_id_has_exactly_sixteen_bytes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
