/* Shares of the keys: what comes back is what went out, and nothing else is taken. */
#include "wire/operations/share_message.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static const uint8_t bits[] = {0x05, 0x80};

static void a_question_comes_back(void **state) {
    (void)state;
    struct buffer bytes = {0};
    struct share_ask back;
    struct share_ask ask = {.question = SHARE_KEYS,
                            .database = 3,
                            .most = 1000,
                            .first = 700,
                            .place = UINT64_MAX - 1,
                            .asked = view_of(bits, sizeof(bits)),
                            .compared = view_of(bits, 1),
                            .text = VIEW("who")};
    share_ask_encode(&bytes, &ask);
    assert_true(share_ask_decode(buffer_view(&bytes), &back));
    assert_int_equal(back.question, SHARE_KEYS);
    assert_int_equal(back.database, 3);
    assert_int_equal(back.most, 1000);
    assert_int_equal(back.first, 700);
    assert_true(back.place == UINT64_MAX - 1 && view_equal(back.asked, ask.asked) && view_equal(back.text, ask.text));
    assert_true(view_equal(back.compared, ask.compared));
    for (size_t size = 0; size < buffer_size(&bytes); size++) {
        assert_false(share_ask_decode(view_slice(buffer_view(&bytes), 0, size), &back));
    }
    write_u8(&bytes, 0);
    assert_false(share_ask_decode(buffer_view(&bytes), &back));
    buffer_release(&bytes);
}

static void several_shares_make_an_answer(void **state) {
    (void)state;
    struct buffer bytes = {0};
    struct buffer keys = {0};
    struct buffer counts = {0};
    struct share share;
    struct share_key key;
    struct share_count count = {0};
    share_write_key(&keys, &(struct share_key){.time = 5, .is_shown = true, .kind = VALUE_FIELD, .key = VIEW("a")});
    share_write_key(&keys, &(struct share_key){.time = 6, .key = VIEW("")});
    share_write_key(&keys, &(struct share_key){.time = 7, .is_shown = true, .key = VIEW("b")});
    share_write_count(&counts, (struct share_count){9, UINT32_MAX, 3});
    share_encode(&bytes, &(struct share){.reached = {7, 8}, .told = view_of(bits, 2), .entries = buffer_view(&keys)});
    share_encode(&bytes, &(struct share){.reached = {256, 0}, .entries = buffer_view(&counts)});

    struct reader answer = reader_of(buffer_view(&bytes));
    assert_true(share_next(&answer, &share));
    assert_true(share.reached.partition == 7 && share.reached.place == 8);
    assert_true(bitmap_has(share.told, 0) && !bitmap_has(share.told, 1) && bitmap_has(share.told, 15));
    assert_false(bitmap_has(share.told, 16) || bitmap_has(share.sure, 0));
    struct reader entries = reader_of(share.entries);
    assert_true(share_next_key(&entries, &key) && key.is_shown && key.time == 5 && view_equal(key.key, VIEW("a")));
    assert_int_equal(key.kind, VALUE_FIELD);
    assert_true(share_next_key(&entries, &key) && !key.is_shown && key.key.size == 0);
    assert_true(share_next_key(&entries, &key) && key.is_shown && key.kind == VALUE_STRING);
    assert_false(share_next_key(&entries, &key));
    assert_true(share_next(&answer, &share));
    entries = reader_of(share.entries);
    assert_true(share_next_count(&entries, &count) && count.partition == 9 && count.keys == UINT32_MAX);
    assert_int_equal(count.expired, 3);
    assert_false(share_next_count(&entries, &count) || share_next(&answer, &share) || answer.failed);

    struct reader cut = reader_of(view_slice(buffer_view(&bytes), 0, buffer_size(&bytes) - 1));
    assert_true(share_next(&cut, &share));
    assert_false(share_next(&cut, &share));
    assert_true(cut.failed);
    buffer_release(&counts);
    buffer_release(&keys);
    buffer_release(&bytes);
}

static void roots_come_back_with_their_author(void **state) {
    (void)state;
    struct buffer bytes = {0};
    struct buffer roots = {0};
    struct share share = {.author.bytes = {1, 2, 3}};
    struct share back;
    struct share_root root;
    share_write_root(&roots, (struct share_root){9, UINT64_MAX});
    write_u16(&roots, 10);
    write_u64(&roots, 0); /* it would match a partition that nobody has listed */
    share.roots = buffer_view(&roots);
    share_encode(&bytes, &share);
    struct reader answer = reader_of(buffer_view(&bytes));
    assert_true(share_next(&answer, &back) && node_id_equal(back.author, share.author));
    struct reader reader = reader_of(back.roots);
    assert_true(share_next_root(&reader, &root) && root.partition == 9 && root.root == UINT64_MAX);
    assert_false(share_next_root(&reader, &root));
    buffer_release(&roots);
    buffer_release(&bytes);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_question_comes_back),
        cmocka_unit_test(several_shares_make_an_answer),
        cmocka_unit_test(roots_come_back_with_their_author),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
