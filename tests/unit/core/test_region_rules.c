/* Which membership changes a cluster with regions accepts. */
#include "members/membership/region_rules.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>

struct step {
    enum membership_kind kind; /* 0 ends a list */
    uint8_t node;
    const char *zone;
    uint8_t replaces;
};

#define REGION(name)     {MEMBERSHIP_REGION, 1, name, 0}
#define JOIN(node, zone) {MEMBERSHIP_JOIN, node, zone, 0}
#define STEPS(...)       ((const struct step[]){__VA_ARGS__, {0}})

static const struct step plain[] = {JOIN(1, "a"), {0}};
static const struct step two_regions[] = {REGION("east"), REGION("west"), JOIN(1, "east/a"), JOIN(2, "west/a"), {0}};

static struct membership log_of(const struct step *steps) {
    struct membership log = {0};
    for (const struct step *step = steps; step->kind != 0; step++) {
        struct membership_event event = {.lamport = log.count + 1,
                                         .issuer.bytes = {1},
                                         .kind = step->kind,
                                         .member.id.bytes = {step->node},
                                         .replaces.bytes = {step->replaces},
                                         .replica_count = membership_sets_replicas(step->kind) ? 1 : 0};
        (void)snprintf(event.member.zone, MEMBER_ZONE_SIZE, "%s", step->zone);
        if (step->kind == MEMBERSHIP_JOIN) {
            event.member.weight = 1;
            (void)snprintf(event.member.client_address, MEMBER_ADDRESS_SIZE, "node%u:1", step->node);
            (void)snprintf(event.member.peer_address, MEMBER_ADDRESS_SIZE, "node%u:2", step->node);
        }
        assert_int_equal(membership_add(&log, &event), MEMBERSHIP_ADDED);
    }
    return log;
}

static void check(const struct step *cluster, const struct step *change, const char *expected) {
    struct membership log = log_of(cluster);
    struct membership asked = log_of(change);
    struct ring *ring = NULL;
    const char *problem = NULL;
    assert_int_equal(ring_new(&log, (struct ring_options){16, 1}, &ring), RING_OK);
    for (size_t i = 0; i < asked.count && problem == NULL; i++) {
        problem = region_rules_problem(ring, &asked, &asked.events[i]);
    }
    problem = problem != NULL ? problem : "accepted";
    if (strstr(problem, expected) == NULL) {
        fail_msg("expected '%s', got '%s'", expected, problem);
    }
    ring_free(ring);
    membership_release(&asked);
    membership_release(&log);
}

static void the_first_region_is_named_in_a_change_of_its_own(void **state) {
    (void)state;
    check(plain, STEPS(JOIN(2, "west/a"), {MEMBERSHIP_REPLICAS, 1, "", 0}), "accepted");
    check(plain, STEPS(REGION("east"), {MEMBERSHIP_MOVE, 1, "", 0}), "accepted");
    check(plain, STEPS(REGION("west"), JOIN(2, "west/a")), "a change of its own");
}

static void a_new_region_brings_members_and_removes_none(void **state) {
    (void)state;
    check(two_regions, STEPS(REGION("north"), JOIN(3, "north/a"), JOIN(4, "north")), "accepted");
    check(two_regions, STEPS(REGION("north"), JOIN(3, "northern/a")), "needs members");
    check(two_regions, STEPS(REGION("north"), JOIN(3, "north/a"), {MEMBERSHIP_LEAVE, 2, "", 0}), "cannot leave");
    check(two_regions, STEPS(REGION("north"), JOIN(3, "north/a"), {MEMBERSHIP_JOIN, 4, "west/a", 2}), "cannot leave");
}

static void replicas_are_set_for_one_region(void **state) {
    (void)state;
    check(two_regions, STEPS(REGION("east"), REGION("west")), "accepted");
    check(two_regions, STEPS(REGION("west"), REGION("west")), "twice");
    check(two_regions, STEPS({MEMBERSHIP_REPLICAS, 1, "", 0}), "its own number");
}

static void a_member_belongs_to_one_region_for_good(void **state) {
    (void)state;
    check(two_regions, STEPS(JOIN(3, "west/b"), {MEMBERSHIP_JOIN, 4, "east/b", 1}), "accepted");
    check(two_regions, STEPS(JOIN(3, "b")), "must be REGION/ZONE");
    check(two_regions, STEPS({MEMBERSHIP_JOIN, 3, "west/a", 1}), "stay in one region");
    check(two_regions, STEPS({MEMBERSHIP_JOIN, 1, "west/a", 1}), "stay in one region");
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_first_region_is_named_in_a_change_of_its_own),
        cmocka_unit_test(a_new_region_brings_members_and_removes_none),
        cmocka_unit_test(replicas_are_set_for_one_region),
        cmocka_unit_test(a_member_belongs_to_one_region_for_good),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
