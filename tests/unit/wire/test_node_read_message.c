/* The request for a locked collection's tree nodes, and the reader of the answer. */
#include "wire/transactions/node_read_message.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void test_a_request_names_the_header(void **state) {
    (void)state;
    struct buffer request = {0};
    node_request_begin(&request, &(struct collection_part){.generation = 7, .bytes = VIEW("header")});
    struct reader reader = reader_of(buffer_view(&request));
    assert_int_equal(read_u64(&reader), 7);
    assert_int_equal(read_u64(&reader), hash64(VIEW("header"), 0));
    assert_true(reader_finished(&reader));
    buffer_release(&request);
}

static void test_a_truncated_answer_gives_only_its_whole_nodes(void **state) {
    (void)state;
    const struct view answer = VIEW("\5\4leaf\254\2\0");
    for (size_t size = 0; size <= answer.size; size++) {
        struct reader reader = reader_of(view_slice(answer, 0, size));
        uint64_t id;
        struct view node;
        assert_int_equal(node_answer_next(&reader, &id, &node), size >= 6);
        assert_true(size < 6 || (id == 5 && view_equal(node, VIEW("leaf"))));
        assert_int_equal(node_answer_next(&reader, &id, &node), size == answer.size);
        assert_true(size < answer.size || (id == 300 && node.size == 0));
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_request_names_the_header),
        cmocka_unit_test(test_a_truncated_answer_gives_only_its_whole_nodes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
