#include "tables/indexes/delivery_pass.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { FROM = 5 };

/* Each digit of `sequences` is an entry that the replica has. */
static bool is_complete(const char *sequences, uint64_t tail, uint64_t wanted_end) {
    struct arena arena = {0};
    struct row rows[8];
    struct outbox_page page = {.state.outbox_tail.sequence = tail, .from.sequence = FROM, .entries.rows = rows};
    for (; *sequences != '\0'; sequences++) {
        rows[page.entries.count++].name = row_numbered(ROW_OUTBOX, (uint64_t)(*sequences - '0'), VIEW(""), &arena);
    }
    const bool is = outbox_page_is_complete(&page, wanted_end);
    arena_release(&arena);
    return is;
}

static void a_page_without_gaps_is_complete(void **state) {
    (void)state;
    assert_true(is_complete("567", 8, 8));
    assert_true(is_complete("56", 9, 9)); /* the next pass reads the rest */
    assert_true(is_complete("", FROM, 0));
}

static void a_missing_entry_is_noticed(void **state) {
    (void)state;
    assert_false(is_complete("67", 8, 0));
    assert_false(is_complete("57", 8, 0));
    assert_false(is_complete("", 8, 0));
}

static void an_old_state_is_noticed(void **state) {
    (void)state;
    assert_false(is_complete("56", 7, 8));
    assert_false(is_complete("", FROM - 1, 0));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_page_without_gaps_is_complete),
        cmocka_unit_test(a_missing_entry_is_noticed),
        cmocka_unit_test(an_old_state_is_noticed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
