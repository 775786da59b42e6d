/* Which contexts GRAMME.HSET refuses after a field's totals have been folded. */
#include "orset_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "orset/client_context.h"
#include "types/orset_source.h"

#define FIELD VIEW("f")

/* The context lives in the arena of a replica that is never opened. */
static struct context context_now(struct replica *replica) {
    struct arena *arena = &replica_new(99)->arena;
    return client_context_of(replica_prepare(replica), element_key(VALUE_FIELD, FIELD, arena), arena);
}

static bool is_refused(struct replica *replica, const struct context *context) {
    struct element_source *source = orset_source_of(replica_prepare(replica));
    return source->functions->check_context(source, FIELD, context).is_outdated;
}

static void test_every_context_that_a_fold_affects_is_refused(void **state) {
    (void)state;
    struct replica *replica = replica_new(1);
    const struct context before_all = context_now(replica);
    replica_increment(replica, FIELD, 1);
    const struct context of_open_writer = context_now(replica);
    struct context of_closed[3];
    for (uint64_t i = 0; i < 3; i++) {
        replica->next_dot = (struct dot){10 + i, 1};
        (void)orset_increment(replica_begin(replica), VALUE_FIELD, FIELD, (struct fixed){0, FIXED_PARTS / 4});
        replica_end(replica);
        of_closed[i] = context_now(replica);
    }
    assert_false(is_refused(replica, &of_closed[0]));

    struct orset *set = replica_open(replica);
    for (uint64_t i = 0; i < 3; i++) {
        orset_close_writer(set, 10 + i);
    }
    replica_commit(replica, set);
    replica->next_dot = (struct dot){1, 2};
    replica_increment(replica, FIELD, 1);
    for (size_t i = 0; i < 3; i++) {
        assert_true(is_refused(replica, &of_closed[i]));
    }
    const struct context after = context_now(replica);
    assert_false(is_refused(replica, &after));
    assert_false(is_refused(replica, &before_all));
    assert_false(is_refused(replica, &of_open_writer));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_every_context_that_a_fold_affects_is_refused, rig_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
