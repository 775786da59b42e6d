/* What a recipe knows about its result before it has read any element. */
#include "types/recipe.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static uint64_t results_of_sort(const char *start, const char *count) {
    const struct view arguments[] = {VIEW("sort"),          VIEW("to"),           VIEW("from"), VIEW("LIMIT"),
                                     view_of_string(start), view_of_string(count)};
    const struct recipe recipe = {
        .kind = RECIPE_COMMAND, .source_count = 1, .arguments = arguments, .argument_count = 6};
    const uint64_t source_count = 1000000;
    struct arena arena = {0};
    const struct recipe_size size = recipe_least_size(&recipe, &source_count, &arena);
    arena_release(&arena);
    return size.results;
}

/* Otherwise each attempt would sort the whole source, only to find that the result needs several steps. */
static void the_size_of_a_sorted_list_follows_from_its_limit(void **state) {
    (void)state;
    assert_int_equal(results_of_sort("0", "-1"), 1000000);
    assert_int_equal(results_of_sort("5", "10"), 10);
    assert_int_equal(results_of_sort("999997", "10"), 3);
    assert_int_equal(results_of_sort("no number", "10"), 0);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_size_of_a_sorted_list_follows_from_its_limit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
