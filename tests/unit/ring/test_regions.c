/* Each region has its own placement, which looks the same from everywhere and ignores changes in other regions. */
#include "histories.h"
#include "ring/regions.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>

enum { PARTITIONS = 32, REGIONS = 3, SEEDS = 20, CHANGES = 16 };

static const char *const names[REGIONS] = {"east", "east-2", "west"};

static struct membership_event make_event(uint64_t lamport, enum membership_kind kind, uint32_t subject) {
    return (struct membership_event){
        .lamport = lamport, .issuer = make_id(1), .kind = kind, .member.id = make_id(subject)};
}

static void declare(struct membership *log, uint64_t lamport, const char *name, uint32_t replicas) {
    struct membership_event event = make_event(lamport, MEMBERSHIP_REGION, 1);
    event.replica_count = replicas;
    (void)snprintf(event.member.zone, sizeof(event.member.zone), "%s", name);
    add_event(log, event);
}

static struct ring *fold(const struct membership *log) {
    struct ring *ring = NULL;
    assert_int_equal(ring_new(log, (struct ring_options){PARTITIONS, 3}, &ring), RING_OK);
    return ring;
}

static void assert_same_placement(const struct ring *one, const struct ring *other, struct region region) {
    for (struct partition partition = {0}; partition.value < (uint16_t)PARTITIONS; partition.value++) {
        const struct region_replicas first = ring_region_replicas(one, region, partition);
        const struct region_replicas second = ring_region_replicas(other, region, partition);
        assert_int_equal(first.count, second.count);
        for (uint32_t i = 0; i < first.count; i++) {
            assert_true(
                node_id_equal(ring_member(one, first.members[i])->id, ring_member(other, second.members[i])->id));
        }
    }
}

static void check_region(struct ring *ring, struct region region, uint32_t replicas) {
    struct ring *local = ring_seen_from(ring, region);
    for (struct partition partition = {0}; partition.value < (uint16_t)PARTITIONS; partition.value++) {
        const struct region_replicas placed = ring_region_replicas(ring, region, partition);
        const struct member_index *preference = ring_preference(local, partition);
        struct member_index all[ALL_REPLICAS_MAX];
        uint64_t seen = 0;
        assert_int_equal(placed.count, replicas);
        assert_memory_equal(placed.members, preference, replicas * sizeof(*preference));
        for (size_t i = 0; i < ring_preference_length(local); i++) {
            assert_true(ring_is_local(local, preference[i]) && (seen >> preference[i].value & 1) == 0);
            seen |= UINT64_C(1) << preference[i].value;
        }
        assert_true(ring_all_replicas(ring, partition, all) > replicas);
        assert_true(ring_is_first_of_all(local, partition, all[0]));
    }
    ring_free(local);
}

static void check_history(uint64_t seed) {
    struct membership log = {0};
    struct rng rng;
    uint32_t replicas[REGIONS];
    uint32_t sizes[REGIONS];
    uint32_t members[REGIONS][CHANGES + 1];
    rng_init(&rng, seed);
    for (uint32_t i = 0; i < REGIONS; i++) {
        replicas[i] = 1 + (uint32_t)(rng_next(&rng) % 4);
        sizes[i] = 1;
        declare(&log, i + 1, names[i], replicas[i]);
        add_event(&log, make_join(REGIONS + i + 1, i + 1, names[i], 1));
    }
    struct ring *before = fold(&log);
    for (uint32_t number = 10; number < 10 + CHANGES; number++) {
        const uint64_t changed = rng_next(&rng) % REGIONS;
        char zone[MEMBER_ZONE_SIZE];
        (void)snprintf(zone, sizeof(zone), "%s/%u", names[changed], number % 3);
        if (sizes[changed] > 1 && rng_next(&rng) % 4 == 0) {
            add_event(&log, make_leave(number, members[changed][--sizes[changed]]));
        } else {
            members[changed][sizes[changed]++] = number;
            add_event(&log, make_join(number, number, zone, 1));
        }
        struct ring *ring = fold(&log);
        for (size_t i = 0; i < REGIONS; i++) {
            const struct region region = {(uint8_t)i};
            check_region(ring, region, sizes[i] < replicas[i] ? sizes[i] : replicas[i]);
            if (i != changed) {
                assert_same_placement(before, ring, region);
            }
        }
        ring_free(before);
        before = ring;
    }
    ring_free(before);
    membership_release(&log);
}

static void a_change_moves_data_only_within_its_region(void **state) {
    (void)state;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        print_message("seed %llu\n", (unsigned long long)seed);
        check_history(seed);
    }
}

/* Adds an entry, and checks the second region's state and from which region its members read. */
static void advance(struct membership *log, struct membership_event event, enum region_state expected, uint8_t source) {
    add_event(log, event);
    struct ring *ring = fold(log);
    struct ring *west = ring_seen_from(ring, (struct region){1});
    assert_int_equal(ring_region_state(ring, ring_home(west)), expected);
    assert_int_equal(ring_region_of(west, ring_preference(west, (struct partition){0})[0]).value, source);
    ring_free(west);
    ring_free(ring);
}

static void a_cluster_becomes_a_region_and_gains_another(void **state) {
    (void)state;
    struct membership log = {0};
    for (uint32_t number = 1; number <= 5; number++) {
        add_event(&log, make_join(number, number, number % 2 == 0 ? "west/a" : "rack", 1));
    }
    struct ring *plain = fold(&log);
    assert_false(ring_has_regions(plain));
    declare(&log, 6, "east", 3);
    declare(&log, 7, "west", 1);
    add_event(&log, make_join(7, 6, "west/a", 1));
    advance(&log, make_event(7, MEMBERSHIP_MOVE, 1), REGION_EMPTY, 0);
    advance(&log, make_event(8, MEMBERSHIP_JOINT, 1), REGION_FILLING, 0);
    advance(&log, make_event(9, MEMBERSHIP_COMMIT, 1), REGION_SERVING, 1);
    add_event(&log, make_event(10, MEMBERSHIP_EXCUSE, 6));
    struct ring *ring = fold(&log);
    assert_int_equal(ring_region_state(ring, (struct region){1}), REGION_EMPTY);
    assert_same_placement(plain, ring, (struct region){0});
    ring_free(ring);
    ring_free(plain);
    membership_release(&log);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_change_moves_data_only_within_its_region),
        cmocka_unit_test(a_cluster_becomes_a_region_and_gains_another),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
