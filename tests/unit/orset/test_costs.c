/* Bounds on the nodes that operations load, the bytes that they send and the memory that one step takes.
 * ORSET_ELEMENTS=1000000 runs them on a larger collection, and prints the figures. */
#include "budget.h"
#include "orset_rig.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdlib.h>

enum {
    ELEMENTS_DEFAULT = BUDGET_STEP == 1 ? 50000 : 13000,
    FILL_BATCH = 1000,
    HINTED = 1000,
    LATER = 10000,
    PATH_NODES = 6, /* from the root to a leaf, at a million elements */
    KIB = 1024,
    STEP_MEMORY_MAX = 16 * KIB * KIB,
};

static uint64_t element_count(void) {
    const char *count = getenv("ORSET_ELEMENTS");
    return count != NULL ? strtoull(count, NULL, 10) : ELEMENTS_DEFAULT;
}

static void check_at_most(const char *test, const char *what, size_t value, size_t max) {
    if (value > max || getenv("ORSET_ELEMENTS") != NULL) {
        print_message("%s: %s is %zu, at most %zu\n", test, what, value, max);
    }
    assert_true(value <= max);
}

#define assert_at_most(value, max) check_at_most(__func__, #value, value, max)

/* Eight bytes are also a score. */
#define VALUE VIEW("12345678")

static struct replica *filled(enum value_type kind) {
    struct replica *replica = replica_new(1);
    struct number_name name;
    for (uint64_t first = 0; first < element_count(); first += FILL_BATCH) {
        struct orset_write *write = replica_begin(replica);
        for (uint64_t number = first; number < first + FILL_BATCH; number++) {
            (void)orset_set_expiring(write, kind, number_name(&name, number), VALUE, (struct wall_time){0});
        }
        replica_end(replica);
    }
    replica->loads = replica->step_memory_max = 0;
    return replica;
}

static void overwrite(struct replica *replica, uint64_t turn) {
    struct number_name name;
    replica_set(replica, VALUE_FIELD, number_name(&name, turn * 7919 % element_count()), VIEW("new"));
}

static struct traffic measure_catch_up(struct replica *to, struct replica *from) {
    to->loads = from->loads = to->step_memory_max = from->step_memory_max = 0;
    struct traffic traffic = replica_catch_up(to, from);
    assert_at_most(to->step_memory_max, STEP_MEMORY_MAX);
    assert_at_most(from->step_memory_max, STEP_MEMORY_MAX);
    return traffic;
}

static void test_one_differing_element_is_repaired_cheaply(void **state) {
    (void)state;
    struct replica *a = filled(VALUE_FIELD);
    struct replica *b = replica_copy(a, 2);
    overwrite(a, 1);
    struct traffic traffic = measure_catch_up(b, a);
    assert_at_most(traffic.bytes, 8 * KIB);
    assert_at_most(traffic.round_trips, PATH_NODES);
    assert_at_most(a->loads + b->loads, 100 * PATH_NODES);
    assert_replicas_equal(a, b);
}

static void test_a_full_copy_is_linear(void **state) {
    (void)state;
    struct replica *a = filled(VALUE_FIELD);
    struct replica *b = replica_new(2);
    struct traffic traffic = measure_catch_up(b, a);
    assert_at_most(traffic.bytes, 32 * element_count());
    assert_at_most(traffic.round_trips, 20 + element_count() / 1000);
    assert_at_most(a->loads + b->loads, element_count() / 10);
    assert_replicas_equal(a, b);
}

static void check_hint(struct replica *to, struct replica *hint) {
    struct traffic traffic = measure_catch_up(to, hint);
    assert_at_most(traffic.bytes, 150 * HINTED);
    assert_at_most(traffic.round_trips, HINTED / 25);
    assert_at_most(to->loads, 2 * PATH_NODES * HINTED);
    assert_true(orset_has_applied(replica_open(to), &replica_open(hint)->header.state));
}

static void test_a_hint_costs_in_proportion_to_its_size(void **state) {
    (void)state;
    struct replica *a = filled(VALUE_FIELD);
    struct replica *b = replica_copy(a, 2);
    struct replica *hint = replica_new(3);
    for (uint64_t turn = 0; turn < HINTED; turn++) {
        overwrite(a, turn);
        replica_receive(hint, a);
    }
    check_hint(b, hint);
    assert_replicas_equal(a, b);
}

/* The hint's context has a gap before each of its writes. */
static void test_a_hint_with_every_other_write_costs_in_proportion_to_its_size(void **state) {
    (void)state;
    struct replica *a = filled(VALUE_FIELD);
    struct replica *b = replica_copy(a, 2);
    struct replica *hint = replica_new(3);
    for (uint64_t turn = 0; turn < 2 * HINTED; turn++) {
        overwrite(a, turn);
        replica_receive(turn % 2 == 0 ? b : hint, a);
    }
    check_hint(b, hint);
    assert_replicas_equal(a, b);
}

static void test_a_hint_of_a_fallback_coordinator_costs_in_proportion_to_its_size(void **state) {
    (void)state;
    struct replica *a = filled(VALUE_FIELD);
    struct replica *hint = replica_new(3);
    /* The hint's writer then shares its mark with the writer of all the elements. */
    for (uint64_t actor = 10; actor < 10 + TREE_MARKS - MARK_FIRST_WRITER - 1; actor++) {
        a->next_dot = (struct dot){actor, 1};
        overwrite(a, actor);
    }
    for (uint64_t turn = 0; turn < HINTED; turn++) {
        overwrite(hint, turn);
    }
    check_hint(a, hint);
}

static void test_a_replica_that_missed_one_delta_catches_up_in_proportion(void **state) {
    (void)state;
    struct replica *a = filled(VALUE_FIELD);
    struct replica *b = replica_copy(a, 2);
    overwrite(a, 0);
    for (uint64_t turn = 1; turn <= LATER; turn++) {
        overwrite(a, turn);
        replica_receive(b, a);
    }
    assert_at_most(b->loads, 3 * PATH_NODES * LATER);
    struct traffic traffic = measure_catch_up(b, a);
    assert_at_most(traffic.bytes, 8 * KIB);
    assert_at_most(traffic.round_trips, PATH_NODES);
    assert_at_most(a->loads + b->loads, 200 * PATH_NODES);
    assert_replicas_equal(a, b);
    assert_true(tree_is_empty(&replica_open(b)->trees[ORSET_SEEN]));
}

/* Returns a copy that has added one element in the middle. */
static struct replica *with_survivor(struct replica *replica, enum value_type kind) {
    struct replica *copy = replica_copy(replica, 2);
    struct number_name name;
    replica_set(copy, kind, number_name(&name, element_count() / 2), VALUE);
    copy->loads = 0;
    return copy;
}

static void test_a_deletion_reads_only_the_path_to_its_survivor(void **state) {
    const enum value_type kinds[] = {VALUE_FIELD, VALUE_SCORE};
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        struct replica *a = filled(kinds[i]);
        struct replica *b = with_survivor(a, kinds[i]);
        replica_clear(a);
        replica_receive(b, a);
        assert_int_equal(replica_count(b), 1);
        assert_at_most(buffer_size(&a->delta), 128);
        assert_at_most(a->loads, 0);
        assert_at_most(b->loads, 4 * PATH_NODES);
        (void)rig_teardown(state);
    }
}

static void test_a_trim_reads_only_its_edges_and_its_survivor(void **state) {
    (void)state;
    struct replica *a = filled(VALUE_ITEM);
    struct replica *b = with_survivor(a, VALUE_ITEM);
    struct number_name first;
    struct number_name last;
    (void)orset_remove_names(replica_begin(a), VALUE_ITEM, number_name(&first, 100),
                             number_name(&last, element_count() - 101));
    replica_end(a);
    replica_receive(b, a);
    assert_int_equal(replica_count(b), 201);
    assert_at_most(buffer_size(&a->delta), 128);
    assert_at_most(a->loads, 4 * PATH_NODES);
    assert_at_most(b->loads, 6 * PATH_NODES);
}

static void test_expiry_and_a_flush_read_only_the_path_to_their_survivor(void **state) {
    (void)state;
    struct replica *expiring = filled(VALUE_SCORE);
    struct replica *flushed = replica_copy(expiring, 3);
    struct hybrid_time floor = hybrid_time_of_wall((struct wall_time){expiring->now.ms + 5});
    flushed->now.ms += 10;
    struct replica *b = with_survivor(flushed, VALUE_SCORE);
    replica_expire(expiring, 5);
    replica_receive(expiring, b);
    replica_receive(flushed, b);
    expiring->loads = flushed->loads = 0;
    expiring->now.ms += 20;
    flushed->floor = floor;
    assert_int_equal(replica_count(expiring), 1);
    assert_int_equal(replica_count(flushed), 1);
    assert_at_most(expiring->loads, 4 * PATH_NODES);
    assert_at_most(flushed->loads, 4 * PATH_NODES);
}

static void add_members(struct replica *replica, uint64_t first) {
    struct number_name name;
    struct orset_write *write = replica_begin(replica);
    for (uint64_t number = first; number < first + LATER; number++) {
        (void)orset_set_expiring(write, VALUE_MEMBER, number_name(&name, number), VALUE, (struct wall_time){0});
    }
    replica_end(replica);
}

static void test_a_second_expiry_is_cheap_and_a_late_renewal_takes_bounded_steps(void **state) {
    (void)state;
    struct replica *a = replica_new(1);
    add_members(a, 0);
    replica_expire(a, 10);
    struct replica *b = replica_copy(a, 2);
    replica_expire(b, 1000);
    a->now.ms += 20;
    add_members(a, LATER);
    replica_expire(a, 10);
    a->now.ms += 20;
    a->loads = a->step_memory_max = 0;
    replica_set(a, VALUE_MEMBER, VIEW("new"), VALUE);
    assert_at_most(a->loads, 4 * PATH_NODES);
    assert_at_most(buffer_size(&a->delta), KIB);
    assert_int_equal(replica_count(a), 1);
    replica_receive(a, b);
    assert_int_equal(replica_count(a), 2 * LATER + 1);
    assert_at_most(a->step_memory_max, STEP_MEMORY_MAX);
}

static void test_a_second_deletion_does_not_write_all_resets_of_the_first(void **state) {
    (void)state;
    struct replica *a = replica_new(1);
    struct number_name name;
    struct orset_write *write = replica_begin(a);
    for (uint64_t number = 0; number < LATER; number++) {
        (void)orset_increment(write, VALUE_FIELD, number_name(&name, number), (struct fixed){1, 0});
    }
    replica_end(a);
    struct replica *b = replica_copy(a, 2);
    b->step_bytes = 16 * KIB;
    replica_clear(b);
    replica_clear(b);
    assert_at_most(b->next_dot.n, LATER / 20);
    assert_int_equal(replica_count(b), 0);
}

/* A sorted set waits for the nodes of its members first, and then for those of their old scores. */
static void test_a_long_delta_waits_for_the_disk_once_for_each_level(void **state) {
    (void)state;
    struct replica *a = filled(VALUE_SCORE);
    struct replica *b = replica_copy(a, 2);
    struct orset_write *write = replica_begin(a);
    struct number_name name;
    for (uint64_t turn = 0; turn < FILL_BATCH; turn++) {
        (void)orset_remove(write, VALUE_SCORE, number_name(&name, turn * 7919 % element_count()));
    }
    replica_end(a);
    replica_make_cold(b);
    size_t runs = 0;
    struct orset *set;
    do {
        struct update delta;
        set = replica_open(b);
        assert_true(update_decode(buffer_view(&a->delta), set->arena, &delta));
        (void)orset_merge(set, &delta, (struct view){0});
        runs++;
    } while (replica_load_wanted(b, set));
    assert_int_equal(set->header.state.digest, replica_open(a)->header.state.digest);
    assert_at_most(runs, 3 * PATH_NODES);
}

static void test_a_scrub_reads_large_elements_once(void **state) {
    enum { COUNT = 2000 };
    static const uint8_t value[2 * KIB];
    struct replica *replica = replica_new(1);
    struct verify_position position = {0};
    struct buffer from = {0};
    struct number_name name;
    (void)state;
    for (uint64_t number = 0; number < COUNT; number++) {
        replica_set(replica, VALUE_FIELD, number_name(&name, number), view_of(value, sizeof(value)));
    }
    replica->loads = 0;
    while (position.tree < ORSET_TREES) {
        orset_verify(replica_open(replica), &position);
        buffer_clear(&from);
        buffer_append_view(&from, position.from);
        position.from = buffer_view(&from);
    }
    assert_true(replica->loads >= COUNT / 4);
    assert_at_most(replica->loads, 2 * COUNT);
    buffer_release(&from);
}

static void test_a_walk_through_a_cold_tree_is_linear(void **state) {
    enum { CHUNK = 100 };
    (void)state;
    struct replica *replica = filled(VALUE_ITEM);
    for (int is_backwards = 0; is_backwards < 2; is_backwards++) {
        struct named_element elements[CHUNK];
        size_t elements_read = 0;
        struct orset *set;
        replica_make_cold(replica);
        do {
            set = replica_open(replica);
            for (uint64_t done = 0; done < element_count() && orset_status(set) == FOREST_COMPLETE; done += CHUNK) {
                uint64_t rank = is_backwards ? element_count() - done - CHUNK : done;
                elements_read += orset_read(set, VALUE_ITEM, ORDER_OF_KEYS, rank, CHUNK, elements);
            }
        } while (replica_load_wanted(replica, set));
        assert_at_most(elements_read, 2 * PATH_NODES * element_count());
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_one_differing_element_is_repaired_cheaply, rig_teardown),
        cmocka_unit_test_teardown(test_a_full_copy_is_linear, rig_teardown),
        cmocka_unit_test_teardown(test_a_hint_costs_in_proportion_to_its_size, rig_teardown),
        cmocka_unit_test_teardown(test_a_hint_with_every_other_write_costs_in_proportion_to_its_size, rig_teardown),
        cmocka_unit_test_teardown(test_a_hint_of_a_fallback_coordinator_costs_in_proportion_to_its_size, rig_teardown),
        cmocka_unit_test_teardown(test_a_replica_that_missed_one_delta_catches_up_in_proportion, rig_teardown),
        cmocka_unit_test_teardown(test_a_deletion_reads_only_the_path_to_its_survivor, rig_teardown),
        cmocka_unit_test_teardown(test_a_trim_reads_only_its_edges_and_its_survivor, rig_teardown),
        cmocka_unit_test_teardown(test_expiry_and_a_flush_read_only_the_path_to_their_survivor, rig_teardown),
        cmocka_unit_test_teardown(test_a_second_expiry_is_cheap_and_a_late_renewal_takes_bounded_steps, rig_teardown),
        cmocka_unit_test_teardown(test_a_second_deletion_does_not_write_all_resets_of_the_first, rig_teardown),
        cmocka_unit_test_teardown(test_a_long_delta_waits_for_the_disk_once_for_each_level, rig_teardown),
        cmocka_unit_test_teardown(test_a_scrub_reads_large_elements_once, rig_teardown),
        cmocka_unit_test_teardown(test_a_walk_through_a_cold_tree_is_linear, rig_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
