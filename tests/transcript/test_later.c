/* What nobody waits for leaves a moment later, with other messages to the same peer (links/lane.h): the copy beyond W,
 * and the answer to it. */
#include "core_harness.h"
#include "links/lane.h"

static void the_copy_beyond_w_leaves_a_moment_later(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){.heeds_later = true});
    rig->agrees_with_reads = true;
    client(rig, "SET k v");
    says(rig, "disk: write k a1=v", "B: put k a1=v");
    disk_done(rig);
    answer(rig, 'B', "stored");
    says(rig, "client: OK");
    pass_ms(rig, LATER_MS);
    says(rig, "C: put k a1=v");
    rig_free(rig);
}

static void it_stays_in_front_of_what_comes_next(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){.heeds_later = true});
    rig->agrees_with_reads = true;
    client(rig, "SET k v");
    rig_forget(rig);
    peer_reads(rig, 'C', "k", "absent");
    says(rig, "C: put k a1=v", "C: object a1=v");
    rig_free(rig);
}

static void all_leave_at_once_where_w_is_all(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){.heeds_later = true, .write_quorum = 3});
    rig->agrees_with_reads = true;
    client(rig, "SET k v");
    says(rig, "disk: write k a1=v", "B: put k a1=v", "C: put k a1=v");
    rig_free(rig);
}

/* An owner that is out of reach may leave no other to spare. */
static void all_leave_at_once_where_one_is_missing(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){.heeds_later = true, .members = 4});
    rig->agrees_with_reads = true;
    peer_dies(rig, 'B');
    rig_forget(rig);
    client(rig, "SET k v");
    says(rig, "disk: write k a1=v", "C: put k a1=v", "D: hint k a1=v, for B");
    rig_free(rig);
}

/* Whoever sent that copy has what it waits for. */
static void so_does_the_answer_to_that_copy(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){.heeds_later = true});
    peer_puts(rig, 'B', "k", "b1=v", PUT_PATIENT);
    says(rig, "disk: write k b1=v");
    disk_done(rig);
    says_nothing(rig);
    pass_ms(rig, LATER_MS);
    says(rig, "B: stored");
    peer_puts(rig, 'B', "k", "b2=w", 0);
    disk_done(rig);
    says(rig, "disk: write k b2=w", "B: stored");
    rig_free(rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_copy_beyond_w_leaves_a_moment_later),
        cmocka_unit_test(it_stays_in_front_of_what_comes_next),
        cmocka_unit_test(so_does_the_answer_to_that_copy),
        cmocka_unit_test(all_leave_at_once_where_w_is_all),
        cmocka_unit_test(all_leave_at_once_where_one_is_missing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
