/* Syncs between the replicas of one region (repair/sync_requests.h). No round of anti-entropy runs in these tests. */
#include "core_group.h"
#include "repair/exchange.h"
#include "replica/sync/informed.h"
#include "replica/replica.h"
#include "shared/shard_state.h"
#include "wire/repair/catch_up_message.h"

static bool has(struct group *group, char member, const char *key) {
    struct rig *rig = group_rig(group, member);
    struct copy copy;
    return replica_load(rig->shard, rig_partition(rig, key), rig_key_name(rig, key), &copy) == STORAGE_FOUND;
}

static bool is_in_sync(struct group *group, char member) {
    struct rig *rig = group_rig(group, member);
    return informed_has_met_all(rig->shard, rig_partition(rig, "k"));
}

static void compare_soon(struct group *group, char member) {
    struct rig *rig = group_rig(group, member);
    step_begin(rig);
    exchange_compare_soon(rig->shard, rig_partition(rig, "k"));
    step_end(rig);
}

/* Only A and B have k. */
static struct group *c_has_missed_a_write(void) {
    struct group *group = group_new((struct rig_options){0});
    group->holds[MESSAGE_SUMMARY] = true;
    group_run(group, 1000);
    group->held_for = 'C';
    expect(group, 'A', "SET k v", "OK");
    group_lose(group, 'C');
    group->held_for = 0;
    assert_false(has(group, 'C', "k"));
    assert_false(is_in_sync(group, 'C'));
    return group;
}

static void either_replica_can_have_a_partition_repaired(void **state) {
    (void)state;
    for (const char *member = "AC"; *member != '\0'; member++) {
        struct group *group = c_has_missed_a_write();
        compare_soon(group, *member);
        group_run(group, 5);
        assert_true(has(group, 'C', "k"));
        assert_true(is_in_sync(group, *member));
        group_free(group);
    }
}

static void a_sync_ends_only_when_its_objects_are_durable(void **state) {
    (void)state;
    struct group *group = c_has_missed_a_write();
    group->holds[MESSAGE_PUT] = true;
    compare_soon(group, 'C');
    group_run(group, 5);
    group->stalled_disk = 'C';
    group->holds[MESSAGE_PUT] = false;
    group_run(group, 500);
    assert_true(has(group, 'C', "k"));
    assert_int_equal(group_rig(group, 'C')->shard->informed->met_with[rig_partition(group->rigs[0], "k").value], 0);
    group->stalled_disk = 0;
    group_run(group, 5);
    assert_true(is_in_sync(group, 'C'));
    group_free(group);
}

static void a_source_sends_little_more_than_its_target_has_answered(void **state) {
    (void)state;
    enum { KEYS = 40 };
    struct group *group = c_has_missed_a_write();
    struct rig *source = group_rig(group, 'A');
    const struct view tag = rig_key_name(source, "k");
    for (int i = 0; i < KEYS; i++) { /* an empty target would get a bootstrap instead */
        assert_string_equal(group_ask(group, 'A', "SET {%.*s}%d v", (int)tag.size, (const char *)tag.data, i), "OK");
    }
    group->held_for = 'C';
    for (int i = 0; i < KEYS; i++) {
        assert_string_equal(group_ask(group, 'A', "SET {%.*s}%d x*60000", (int)tag.size, (const char *)tag.data, i),
                            "OK");
        group_lose(group, 'C');
    }
    expect(group, 'A', "SET other v", "OK");
    group_lose(group, 'C');
    group->held_for = 0;
    group->holds[MESSAGE_PUT] = true;
    compare_soon(group, 'C');
    group_run(group, 200);
    struct rig *target = group_rig(group, 'C');
    step_begin(target);
    exchange_compare_soon(target->shard, ring_partition_of_key(target->ring, VIEW("other")));
    step_end(target);
    group_run(group, 500);
    assert_int_equal(source->shard->exchange->synced.objects_sent, KEYS + 1);
    group->holds[MESSAGE_PUT] = false;
    group_run(group, 500);
    assert_int_equal(source->shard->exchange->synced.objects_sent, KEYS + 2);
    group_free(group);
}

static void a_sync_from_before_asking_anew_does_not_count(void **state) {
    (void)state;
    struct group *group = c_has_missed_a_write();
    group->holds[MESSAGE_SYNC_END] = true;
    compare_soon(group, 'C');
    group_run(group, 5);
    exchange_ask_anew(group_rig(group, 'C')->shard);
    group->holds[MESSAGE_SYNC_END] = false;
    group_run(group, 5);
    assert_true(has(group, 'C', "k"));
    assert_false(is_in_sync(group, 'C'));
    group_free(group);
}

static void a_lost_end_makes_the_target_ask_again(void **state) {
    (void)state;
    struct group *group = c_has_missed_a_write();
    group->holds[MESSAGE_SYNC_END] = true;
    compare_soon(group, 'C');
    group_run(group, 5);
    group_lose(group, 'C');
    group->holds[MESSAGE_SYNC_END] = false;
    group_run(group, 800);
    assert_false(is_in_sync(group, 'C'));
    group_run(group, 400);
    assert_true(is_in_sync(group, 'C'));
    group_free(group);
}

static bool has_met_a(struct group *group) {
    struct rig *rig = group_rig(group, 'C');
    const struct partition partition = rig_partition(rig, "k");
    const uint8_t of_a = ring_replica_bit(rig->shard->ring, partition, group_rig(group, 'A')->shard->self);
    return (rig->shard->informed->met_with[partition.value] & of_a) != 0;
}

/* A busy collection has a newer header for each sync, so a fixed limit could end every one of them too early. */
static void a_sync_that_timed_out_during_a_fetch_gives_the_next_more_time(void **state) {
    (void)state;
    struct group *group = group_new((struct rig_options){0});
    group->holds[MESSAGE_SUMMARY] = true;
    group_run(group, 1000);
    group->held_for = 'C';
    for (int i = 0; i < 40; i++) {
        assert_string_equal(group_ask(group, 'A', "SADD k %d", i), ":1");
        group_lose(group, 'C');
    }
    group->held_for = 0;
    group->holds[MESSAGE_CATCH_UP] = true;
    compare_soon(group, 'C');
    group_run(group, 25000); /* the syncs from both other replicas fail, one after the other */
    assert_int_equal(group_rig(group, 'A')->shard->sync_sources->by_id.size, 0);
    compare_soon(group, 'C');
    group_run(group, 15000);
    assert_false(has_met_a(group));
    group->holds[MESSAGE_CATCH_UP] = false;
    group_run(group, 4000);
    assert_true(has_met_a(group));
    group_free(group);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(either_replica_can_have_a_partition_repaired),
        cmocka_unit_test(a_sync_ends_only_when_its_objects_are_durable),
        cmocka_unit_test(a_source_sends_little_more_than_its_target_has_answered),
        cmocka_unit_test(a_sync_from_before_asking_anew_does_not_count),
        cmocka_unit_test(a_lost_end_makes_the_target_ask_again),
        cmocka_unit_test(a_sync_that_timed_out_during_a_fetch_gives_the_next_more_time),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
