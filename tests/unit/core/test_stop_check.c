/* When a node may be stopped. */
#include "admin/ailments.h"
#include "admin/stop_check.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>

enum { PARTITIONS = 64, MEMBERS_MAX = 8 };

struct cluster {
    uint8_t members; /* 0: as many as replicas */
    uint8_t replicas;
    uint8_t quorum;
    bool has_linearizable_keys;
    bool last_is_joining;
};

static void add_event(struct membership *log, enum membership_kind kind, uint8_t node, uint64_t lamport) {
    struct membership_event event = {.lamport = lamport, .issuer.bytes = {1}, .kind = kind, .member.id.bytes = {node}};
    if (kind == MEMBERSHIP_JOIN) {
        event.member.weight = 1;
        (void)snprintf(event.member.zone, MEMBER_ZONE_SIZE, "zone%u", node % 3U);
        (void)snprintf(event.member.client_address, MEMBER_ADDRESS_SIZE, "node%u:1", node);
        (void)snprintf(event.member.peer_address, MEMBER_ADDRESS_SIZE, "node%u:2", node);
    }
    assert_int_equal(membership_add(log, &event), MEMBERSHIP_ADDED);
}

/* The verdict of the first member. Every third member is in its zone. */
static struct stop_verdict judge(struct cluster cluster, const uint8_t *ailments) {
    const uint8_t members = cluster.members != 0 ? cluster.members : cluster.replicas;
    struct membership log = {0};
    for (uint8_t node = 1; node <= members; node++) {
        if (node == members && cluster.last_is_joining) {
            add_event(&log, MEMBERSHIP_MOVE, 1, node);
        }
        add_event(&log, MEMBERSHIP_JOIN, node, node);
    }
    if (cluster.last_is_joining) {
        add_event(&log, MEMBERSHIP_JOINT, 1, members + 1U);
    }
    struct ring *ring = NULL;
    assert_int_equal(ring_new(&log, (struct ring_options){PARTITIONS, cluster.replicas}, &ring), RING_OK);
    const struct keyspace_table table = {
        .keyspaces = {{.read_quorum = 1, .write_quorum = cluster.quorum}, {.consistency = CONSISTENCY_LINEARIZABLE}},
        .count = cluster.has_linearizable_keys ? 2 : 1};
    const struct stop_verdict verdict = stop_check_judge(ring, &table, (struct member_index){0}, ailments);
    ring_free(ring);
    membership_release(&log);
    return verdict;
}

#define VERDICT(cluster, ...) judge(cluster, (const uint8_t[MEMBERS_MAX]){__VA_ARGS__})
#define IS_SAFE(cluster, ...) (VERDICT(cluster, __VA_ARGS__).partitions == 0)

static const struct cluster usual = {.replicas = 3, .quorum = 2};

static void only_the_sick_node_may_be_stopped(void **state) {
    (void)state;
    assert_true(IS_SAFE(usual, 0));
    for (unsigned ailment = 1; ailment <= AILMENT_IMPAIRED; ailment *= 2) {
        const struct stop_verdict verdict = VERDICT(usual, 0, 0, (uint8_t)ailment);
        assert_int_equal(verdict.partitions, PARTITIONS);
        assert_int_equal(verdict.member.value, 2);
        assert_int_equal(verdict.ailments, ailment);
        assert_true(IS_SAFE(usual, (uint8_t)ailment));
    }
}

static void a_sick_node_stays_while_a_quorum_needs_what_it_still_does(void **state) {
    (void)state;
    assert_true(IS_SAFE(usual, AILMENT_DISK_FULL, AILMENT_DISK_FULL, AILMENT_DISK_FULL));
    assert_true(IS_SAFE(usual, AILMENT_STORAGE_FAILED, AILMENT_UNREACHABLE));
    assert_true(IS_SAFE(usual, AILMENT_DISK_FULL, AILMENT_IMPAIRED));
    assert_false(IS_SAFE(usual, AILMENT_IMPAIRED, AILMENT_DISK_FULL));
    assert_false(IS_SAFE(usual, AILMENT_DISK_FULL, AILMENT_UNREACHABLE));
    assert_false(IS_SAFE(usual, AILMENT_CATCHING_UP, AILMENT_UNREACHABLE));
    assert_false(IS_SAFE(usual, AILMENT_CATCHING_UP, AILMENT_CATCHING_UP));
}

static void only_shared_partitions_count(void **state) {
    (void)state;
    const struct cluster six = {.members = 6, .replicas = 3, .quorum = 2};
    assert_true(IS_SAFE(six, [3] = AILMENT_UNREACHABLE));
    assert_false(IS_SAFE(six, [1] = AILMENT_UNREACHABLE, [4] = AILMENT_UNREACHABLE));
}

static void a_move_needs_a_quorum_of_the_new_replicas(void **state) {
    (void)state;
    const struct cluster growing = {.members = 5, .replicas = 3, .quorum = 2, .last_is_joining = true};
    assert_true(IS_SAFE(growing, [4] = AILMENT_CATCHING_UP));
    assert_false(IS_SAFE(growing, [4] = AILMENT_UNREACHABLE));
}

static void the_largest_quorum_decides(void **state) {
    (void)state;
    struct cluster five = {.replicas = 5, .quorum = 2};
    assert_true(IS_SAFE(five, 0, AILMENT_UNREACHABLE, AILMENT_DISK_FULL));
    five.has_linearizable_keys = true;
    assert_false(IS_SAFE(five, 0, AILMENT_UNREACHABLE, AILMENT_DISK_FULL));
    assert_true(IS_SAFE(five, 0, AILMENT_UNREACHABLE));
}

static void a_quorum_of_all_replicas_is_only_a_warning(void **state) {
    (void)state;
    const struct cluster strict = {.replicas = 3, .quorum = 3};
    assert_false(VERDICT(usual, 0).needs_all_replicas);
    assert_true(VERDICT(strict, 0).needs_all_replicas);
    assert_true(IS_SAFE(strict, AILMENT_IMPAIRED));
    assert_false(IS_SAFE(strict, 0, AILMENT_UNREACHABLE));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_sick_node_may_be_stopped),
        cmocka_unit_test(a_sick_node_stays_while_a_quorum_needs_what_it_still_does),
        cmocka_unit_test(only_shared_partitions_count),
        cmocka_unit_test(a_move_needs_a_quorum_of_the_new_replicas),
        cmocka_unit_test(the_largest_quorum_decides),
        cmocka_unit_test(a_quorum_of_all_replicas_is_only_a_warning),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
