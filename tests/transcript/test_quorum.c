/* Too few owners, and too late: what is certain about a write that is not answered OK. Before the first stamp nothing
 * was done (NOREPLICAS, NOQUORUM); after it a write may have landed (INDOUBT), and nobody says that it didn't. */
#include "core_harness.h"

#include "links/lane.h"

static void without_w_in_reach_nothing_is_stamped(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    peer_dies(rig, 'B');
    peer_dies(rig, 'C');
    client(rig, "SET k v");
    says(rig, "client: -NOREPLICAS...");
    disk_has(rig, "k", "absent");
    rig_free(rig);
}

static void w_in_reach_suffice(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    rig->agrees_with_reads = true;
    peer_dies(rig, 'B');
    client(rig, "SET k v");
    says(rig, "disk: write k a1=v", "C: put k a1=v");
    disk_done(rig);
    answer(rig, 'C', "stored");
    says(rig, "client: OK");
    rig_free(rig);
}

static void owners_lost_after_the_stamp_leave_a_doubt(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    rig->agrees_with_reads = true;
    client(rig, "SET k v");
    disk_done(rig);
    rig_forget(rig);
    peer_dies(rig, 'B');
    says_nothing(rig); /* C may still answer */
    peer_dies(rig, 'C');
    says(rig, "client: -INDOUBT...");
    rig_free(rig);
}

static void owners_that_refuse_or_fail_leave_a_doubt(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    rig->agrees_with_reads = true;
    client(rig, "SET k v");
    disk_done(rig);
    rig_forget(rig);
    answer(rig, 'B', "refused");
    says_nothing(rig);
    answer(rig, 'C', "failed");
    says(rig, "client: -INDOUBT...");
    rig_free(rig);
}

static void a_write_without_w_answers_is_in_doubt_at_its_deadline(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    rig->agrees_with_reads = true;
    client(rig, "SET k v");
    disk_done(rig);
    rig_forget(rig);
    pass_ms(rig, 999);
    says_nothing(rig);
    pass_ms(rig, 1);
    says(rig, "client: -INDOUBT...");
    answer(rig, 'B', "stored");
    says_nothing(rig); /* answered once */
    rig_free(rig);
}

static void a_conditional_write_without_w_in_reach_does_nothing(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){.read_quorum = 1});
    pass_ms(rig, RELINK_MS);
    peer_dies(rig, 'B');
    peer_dies(rig, 'C');
    client(rig, "SET k v NX");
    says(rig, "client: -NOREPLICAS...");
    rig_free(rig);
}

static void a_conditional_write_that_cannot_read_does_nothing(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    client(rig, "SET k v NX");
    says(rig, "B: read k");
    pass_ms(rig, 999);
    rig_forget(rig);
    pass_ms(rig, 1);
    says(rig, "client: -NOQUORUM...");
    rig_free(rig);
}

static void a_peer_whose_process_is_stopped_is_out_of_reach_after_half_a_second(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    peer_dies(rig, 'C');
    client_writes(rig, 0, "SET k v");
    rig->is_silent[1] = true;
    disk_done(rig);
    rig_forget(rig);
    pass_ms(rig, 700);
    says_nothing(rig); /* it may have stored it, and may say so */
    rig_key(rig, "j", "ABC");
    client_of(rig, 1, "SET j w");
    says(rig, "client 1: -NOREPLICAS..."); /* at once: nobody waits for a stopped process twice */
    pass_ms(rig, 300);
    says(rig, "client: -INDOUBT...");
    client(rig, "SET k w");
    says(rig, "client: -NOREPLICAS...");
    client(rig, "GET k");
    says(rig, "client: -NOQUORUM...");
    rig_free(rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(without_w_in_reach_nothing_is_stamped),
        cmocka_unit_test(w_in_reach_suffice),
        cmocka_unit_test(owners_lost_after_the_stamp_leave_a_doubt),
        cmocka_unit_test(owners_that_refuse_or_fail_leave_a_doubt),
        cmocka_unit_test(a_write_without_w_answers_is_in_doubt_at_its_deadline),
        cmocka_unit_test(a_conditional_write_without_w_in_reach_does_nothing),
        cmocka_unit_test(a_conditional_write_that_cannot_read_does_nothing),
        cmocka_unit_test(a_peer_whose_process_is_stopped_is_out_of_reach_after_half_a_second),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
