/* Writes by a replica that has missed other writes, or whose peers have missed a flush. */
#include "orset_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static bool has_ttl(struct replica *replica) {
    return orset_expires_at(replica_prepare(replica), replica->now).ms != 0;
}

static void test_a_replica_that_has_only_the_ttl_keeps_it(void **state) {
    (void)state;
    struct replica *a = replica_new(1);
    struct replica *fallback = replica_new(2);
    replica_set(a, VALUE_MEMBER, VIEW("x"), VIEW(""));
    replica_expire(a, 1000);
    replica_receive(fallback, a);
    replica_set(fallback, VALUE_MEMBER, VIEW("y"), VIEW(""));
    replica_receive(a, fallback);
    assert_true(has_ttl(a));
    replica_remove(fallback, VALUE_MEMBER, VIEW("y"));
    replica_receive(a, fallback);
    assert_true(has_ttl(a));
    replica_remove(a, VALUE_MEMBER, VIEW("x"));
    assert_false(has_ttl(a));
}

static void test_a_replica_that_has_not_seen_the_ttl_keeps_it(void **state) {
    (void)state;
    struct replica *a = replica_new(1);
    struct replica *fallback = replica_new(2);
    replica_set(a, VALUE_MEMBER, VIEW("x"), VIEW(""));
    replica_expire(a, 1000);
    fallback->now = a->now;
    replica_set(fallback, VALUE_MEMBER, VIEW("y"), VIEW(""));
    replica_remove(fallback, VALUE_MEMBER, VIEW("y"));
    replica_receive(a, fallback);
    assert_true(has_ttl(a));
}

static void test_a_replica_that_has_lost_its_elements_keeps_the_ttl(void **state) {
    (void)state;
    struct replica *a = replica_new(1);
    replica_set(a, VALUE_MEMBER, VIEW("x"), VIEW(""));
    replica_expire(a, 1000);
    struct replica *b = replica_copy(a, 2);
    struct orset *set = replica_open(b);
    orset_forget_all(set);
    replica_commit(b, set);
    replica_set(b, VALUE_MEMBER, VIEW("y"), VIEW(""));
    assert_true(has_ttl(b));
}

/* A consumer that reads some items and then trims them must not lose one that it was never shown. */
static void test_a_trim_and_a_deletion_spare_an_item_that_the_replica_missed(void **state) {
    (void)state;
    struct replica *a = replica_new(1);
    replica_set(a, VALUE_ITEM, VIEW("1"), VIEW("read"));
    struct replica *b = replica_copy(a, 2);
    replica_set(a, VALUE_ITEM, VIEW("2"), VIEW("missed"));
    replica_set(a, VALUE_ITEM, VIEW("3"), VIEW("read"));
    replica_receive(b, a);
    (void)orset_remove_names(replica_begin(b), VALUE_ITEM, VIEW("1"), VIEW("3"));
    replica_end(b);
    replica_receive(a, b);
    assert_int_equal(replica_count(a), 1);
    replica_clear(b);
    replica_receive(a, b);
    assert_int_equal(replica_count(a), 1);
    (void)replica_catch_up(b, a);
    assert_replicas_equal(a, b);
}

static void test_a_flushed_ttl_does_not_expire_later_writes(void **state) {
    for (int writer_knows_ttl = 0; writer_knows_ttl <= 1; writer_knows_ttl++) {
        struct replica *unaware = replica_new(1);
        replica_set(unaware, VALUE_FIELD, VIEW("old"), VIEW("1"));
        replica_expire(unaware, 100);
        struct replica *b = writer_knows_ttl != 0 ? replica_copy(unaware, 2) : replica_new(2);
        b->now.ms = unaware->now.ms + 10;
        b->floor = hybrid_time_of_wall(b->now);
        replica_set(b, VALUE_FIELD, VIEW("new"), VIEW("2"));
        replica_receive(unaware, b);
        unaware->now.ms += 200;
        replica_commit(unaware, replica_prepare(unaware));
        (void)replica_catch_up(b, unaware);
        assert_true(view_equal(replica_field(b, VIEW("new")), VIEW("2")));
        (void)rig_teardown(state);
    }
}

static void test_a_repeated_delta_loads_no_node_even_after_a_missed_write(void **state) {
    (void)state;
    struct number_name name;
    struct replica *a = replica_new(1);
    for (uint64_t i = 0; i < 500; i++) {
        replica_set(a, VALUE_FIELD, number_name(&name, i), VIEW("old"));
    }
    struct replica *b = replica_copy(a, 2);
    replica_set(a, VALUE_FIELD, number_name(&name, 1), VIEW("missed"));
    replica_set(a, VALUE_FIELD, number_name(&name, 400), VIEW("new"));
    replica_receive(b, a);
    const size_t loads = b->loads;
    replica_receive(b, a);
    assert_true(loads > 0);
    assert_int_equal(b->loads, loads);
    (void)replica_catch_up(b, a);
    assert_replicas_equal(a, b);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_a_replica_that_has_only_the_ttl_keeps_it, rig_teardown),
        cmocka_unit_test_teardown(test_a_replica_that_has_not_seen_the_ttl_keeps_it, rig_teardown),
        cmocka_unit_test_teardown(test_a_replica_that_has_lost_its_elements_keeps_the_ttl, rig_teardown),
        cmocka_unit_test_teardown(test_a_trim_and_a_deletion_spare_an_item_that_the_replica_missed, rig_teardown),
        cmocka_unit_test_teardown(test_a_flushed_ttl_does_not_expire_later_writes, rig_teardown),
        cmocka_unit_test_teardown(test_a_repeated_delta_loads_no_node_even_after_a_missed_write, rig_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
