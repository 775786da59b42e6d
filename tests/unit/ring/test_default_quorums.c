/* Default quorums stay a majority while N changes, and quorums that were set to a number stay. */
#include "ring/default_quorums.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "histories.h"

enum { PARTITIONS = 16, REPLICAS_AT_BIRTH = 3 };

static struct membership founders(uint32_t count) {
    struct membership log = {0};
    for (uint32_t number = 1; number <= count; number++) {
        add_event(&log, make_join(number, number, "z", 1));
    }
    return log;
}

static void append(struct membership *log, enum membership_kind kind, uint32_t replicas) {
    struct membership_event event = {
        .lamport = membership_lamport(log) + 1, .issuer = make_id(1), .kind = kind, .replica_count = replicas};
    event.member.id = make_id(1);
    add_event(log, event);
    if (kind == MEMBERSHIP_REPLICAS) {
        event.kind = MEMBERSHIP_MOVE;
        event.replica_count = 0;
        add_event(log, event);
    }
}

/* Does what the first member does, and returns whether the table changed. */
static bool adapt(struct keyspace_table *table, const struct membership *log) {
    struct ring *ring = NULL;
    assert_int_equal(ring_new(log, (struct ring_options){PARTITIONS, REPLICAS_AT_BIRTH}, &ring), RING_OK);
    const bool is_outdated = default_quorums_are_outdated(table, ring);
    if (is_outdated) {
        default_quorums_adapt(table, ring);
    }
    assert_false(default_quorums_are_outdated(table, ring));
    ring_free(ring);
    return is_outdated;
}

static void assert_survives_encoding(const struct keyspace_table *table) {
    struct buffer bytes = {0};
    struct keyspace_table read;
    keyspace_table_encode(&bytes, table);
    assert_true(keyspace_table_decode(buffer_view(&bytes), &read));
    assert_int_equal(read.replicas, table->replicas);
    assert_int_equal(read.keyspaces[0].is_read_quorum_fixed, table->keyspaces[0].is_read_quorum_fixed);
    assert_int_equal(read.keyspaces[0].is_write_quorum_fixed, table->keyspaces[0].is_write_quorum_fixed);
    buffer_release(&bytes);
}

static void change_replicas(struct keyspace_table *table, struct membership *log, uint32_t from, uint32_t to) {
    const enum membership_kind phases[] = {MEMBERSHIP_REPLICAS, MEMBERSHIP_JOINT, MEMBERSHIP_COMMIT, MEMBERSHIP_DONE};
    const struct keyspace *usual = &table->keyspaces[0];
    for (size_t i = 0; i < sizeof(phases) / sizeof(phases[0]); i++) {
        append(log, phases[i], i == 0 ? to : 0);
        const bool has_changed = adapt(table, log);
        assert_true(i == 0 || !has_changed);
        assert_int_equal(usual->read_quorum, majority_of(from > to ? from : to));
    }
    append(log, MEMBERSHIP_SETTLED, 0);
    (void)adapt(table, log);
    assert_int_equal(usual->read_quorum, majority_of(to));
    assert_survives_encoding(table);
}

static void test_they_rise_first_and_fall_last(void **state) {
    (void)state;
    for (uint32_t first = 1; first <= LIMIT_REPLICAS; first++) {
        for (uint32_t second = 1; second <= LIMIT_REPLICAS; second++) {
            struct membership log = founders(LIMIT_REPLICAS);
            struct keyspace_table table;
            keyspace_table_init(&table);
            table.keyspaces[0].primary_read_quorum = 2;
            table.keyspaces[0].is_write_quorum_fixed = true;
            if (first != REPLICAS_AT_BIRTH && second != first) {
                change_replicas(&table, &log, REPLICAS_AT_BIRTH, first);
                change_replicas(&table, &log, first, second);
            }
            assert_int_equal(table.keyspaces[0].primary_read_quorum, table.keyspaces[0].read_quorum);
            assert_int_equal(table.keyspaces[0].write_quorum, 2);
            membership_release(&log);
        }
    }
}

static void test_an_unmarked_quorum_that_is_no_majority_stays(void **state) {
    (void)state;
    struct membership log = founders(5);
    struct keyspace_table table;
    keyspace_table_init(&table);
    table.keyspaces[0].write_quorum = 3;
    change_replicas(&table, &log, 3, 5);
    change_replicas(&table, &log, 5, 3);
    assert_int_equal(table.keyspaces[0].write_quorum, 3);
    membership_release(&log);
}

static void test_the_number_of_members_alone_changes_nothing(void **state) {
    (void)state;
    for (uint32_t members = 1; members <= REPLICAS_AT_BIRTH; members++) {
        struct membership log = founders(members);
        struct keyspace_table table;
        keyspace_table_init(&table);
        assert_false(adapt(&table, &log));
        append(&log, MEMBERSHIP_REPLICAS, LIMIT_REPLICAS);
        assert_false(adapt(&table, &log));
        membership_release(&log);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_they_rise_first_and_fall_last),
        cmocka_unit_test(test_an_unmarked_quorum_that_is_no_majority_stays),
        cmocka_unit_test(test_the_number_of_members_alone_changes_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
