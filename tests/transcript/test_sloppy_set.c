/* A plain SET in a partition without a majority: it reads what copies it can, and waits for W nodes (Dynamo, sections
 * 4.4 and 4.5; coordinator/quorums/commit.h). */
#include "core_harness.h"
#include "links/lane.h"

static void set_is_answered_after_w_durable_answers(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    rig->agrees_with_reads = true;
    client(rig, "SET k v");
    says(rig, "disk: write k a1=v", "B: put k a1=v", "C: put k a1=v");
    answer(rig, 'B', "stored");
    says_nothing(rig); /* one durable copy so far: our own is not on the disk yet */
    disk_done(rig);
    says(rig, "client: OK");
    answer(rig, 'C', "stored");
    says_nothing(rig);
    rig_free(rig);
}

static void own_durability_alone_does_not_answer(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    rig->agrees_with_reads = true;
    client(rig, "SET k v");
    rig_forget(rig);
    disk_done(rig);
    says_nothing(rig);
    answer(rig, 'C', "stored");
    says(rig, "client: OK");
    rig_free(rig);
}

static void two_others_suffice_while_the_own_disk_is_slow(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    rig->agrees_with_reads = true;
    client(rig, "SET k v");
    rig_forget(rig);
    answer(rig, 'B', "stored");
    says_nothing(rig);
    answer(rig, 'C', "stored");
    says(rig, "client: OK");
    disk_done(rig);
    says_nothing(rig);
    rig_free(rig);
}

static void an_answer_that_comes_twice_counts_once(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    rig->agrees_with_reads = true;
    client(rig, "SET k v");
    rig_forget(rig);
    answer(rig, 'B', "stored");
    answer_nth(rig, 'B', 0, "stored");
    says_nothing(rig);
    answer(rig, 'C', "stored");
    says(rig, "client: OK");
    rig_free(rig);
}

static void dots_of_a_key_are_counted_without_gaps(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    rig->agrees_with_reads = true;
    rig->disk.writes_at_once = true;
    client(rig, "SET k v1");
    answer(rig, 'B', "stored");
    rig_forget(rig);
    client(rig, "SET k v2");
    says(rig, "disk: write k a2=v2", "B: put k a2=v2", "C: put k a2=v2");
    answer(rig, 'B', "stored");
    says(rig, "client: OK");
    disk_has(rig, "k", "a2=v2");
    rig_free(rig);
}

/* The record says that this replica has coordinated the key, but in another run of the process: a crash may have
 * forgotten some of its dots. */
static void a_new_run_draws_a_new_actor(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    rig->agrees_with_reads = true;
    struct local_actor before = {.run = 6, .actor = 'b', .n = 3};
    struct object object = notation_object(&rig->notation, "b3=x");
    struct buffer bytes = {0};
    record_encode(&bytes, &before, &object);
    disk_record_set(disk_record(&rig->disk, rig_key_name(rig, "k")), buffer_view(&bytes));
    buffer_release(&bytes);
    client(rig, "SET k v");
    says(rig, "disk: write k a1=v over b3", "B: put k a1=v over b3", "C: put k a1=v over b3");
    rig_free(rig);
}

/* A copy that came from elsewhere brings no actor with it: the first event here is of a new one. */
static void set_replaces_what_its_coordinator_has(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    rig->agrees_with_reads = true;
    disk_holds(rig, "k", "b1=x@+20 & c2=y over d5");
    client(rig, "SET k v");
    says(rig, "disk: write k a1=v over b1 c2 d5", "B: put k a1=v over b1 c2 d5", "C: put k a1=v over b1 c2 d5");
    struct object replaced = notation_object(&rig->notation, "b1=x@+20");
    assert_true(rig->last_time.value > replaced.context.greatest.value); /* whatever the clocks say */
    rig_free(rig);
}

static void a_set_replaces_what_the_other_replica_has_whatever_its_time(void **state) {
    (void)state;
    for (int is_lww = 0; is_lww < 2; is_lww++) {
        struct rig *rig =
            rig_new_sloppy((struct rig_options){.conflict = is_lww ? CONFLICT_LWW : (enum conflict_rule){0}});
        client(rig, "SET k v");
        says(rig, "B: read k");
        answer(rig, 'B', "object b1=w@+3");
        assert_true(was_said(rig, "B: put k a1=v over b1\n") && was_said(rig, "C: put k a1=v over b1\n"));
        disk_has(rig, "k", "a1=v over b1");
        assert_true(rig->last_time.value > notation_object(&rig->notation, "b1=w@+3").context.greatest.value);
        rig_free(rig);
    }
}

/* C has lost its disk, so only B can have an earlier value. A strict quorum promises that the last SET shows. */
static void a_strict_set_needs_a_replica_that_is_in_sync(void **state) {
    (void)state;
    for (uint8_t primary = 0; primary <= 2; primary += 2) {
        struct rig *rig = rig_new_sloppy((struct rig_options){.primary_write_quorum = primary});
        pass_ms(rig, RELINK_MS);
        peer_dies(rig, 'B');
        client(rig, "SET k v");
        says(rig, "C: read k");
        answer(rig, 'C', "absent, uninformed");
        if (primary == 0) {
            says(rig, "disk: write k a1=v", "C: put k a1=v");
        } else {
            says(rig, "client: -NO...");
        }
        rig_free(rig);
    }
}

static void a_cluster_of_one_answers_for_itself(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){.members = 1});
    client(rig, "SET k v");
    says(rig, "disk: write k a1=v");
    disk_done(rig);
    says(rig, "client: OK");
    client(rig, "GET k");
    says(rig, "client: v");
    rig_free(rig);
}

static void with_two_members_w_is_two(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){.members = 2, .write_quorum = 3});
    rig->agrees_with_reads = true;
    client(rig, "SET k v");
    says(rig, "disk: write k a1=v", "B: put k a1=v");
    disk_done(rig);
    says_nothing(rig);
    answer(rig, 'B', "stored");
    says(rig, "client: OK");
    rig_free(rig);
}

static void commands_of_one_client_on_one_key_stay_in_order(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    rig->agrees_with_reads = true;
    client(rig, "SET k v1");
    client(rig, "SET k v2");
    says(rig, "disk: write k a1=v1", "B: put k a1=v1", "C: put k a1=v1");
    disk_done(rig);
    answer(rig, 'B', "stored");
    assert_true(was_said(rig, "client: OK") && was_said(rig, "disk: write k a2=v2"));
    rig_forget(rig);
    disk_done(rig);
    answer(rig, 'B', "stored");
    says(rig, "client: OK");
    rig_free(rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(set_is_answered_after_w_durable_answers),
        cmocka_unit_test(own_durability_alone_does_not_answer),
        cmocka_unit_test(two_others_suffice_while_the_own_disk_is_slow),
        cmocka_unit_test(an_answer_that_comes_twice_counts_once),
        cmocka_unit_test(dots_of_a_key_are_counted_without_gaps),
        cmocka_unit_test(a_new_run_draws_a_new_actor),
        cmocka_unit_test(set_replaces_what_its_coordinator_has),
        cmocka_unit_test(a_set_replaces_what_the_other_replica_has_whatever_its_time),
        cmocka_unit_test(a_strict_set_needs_a_replica_that_is_in_sync),
        cmocka_unit_test(a_cluster_of_one_answers_for_itself),
        cmocka_unit_test(with_two_members_w_is_two),
        cmocka_unit_test(commands_of_one_client_on_one_key_stay_in_order),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
