/* Every message of a SET and of a GET through a partition's log (consensus/leader.h, coordinator/log/agreement.h). A is
 * the first replica of the key "k", and so its leader. test_sloppy_set.c has the SET of a partition without a
 * majority. */
#include "core_harness.h"

/* Nothing of the log is hidden, and nothing happens by itself. */
static struct rig *showing_the_log(struct rig *rig) {
    rig_forget(rig);
    rig->shows_log = true;
    rig->holds_acks = true;
    rig->disk.holds_log = true;
    return rig;
}

/* ---- at the leader ---- */

/* A has been elected, and its log has only the change that opened its term. */
static struct rig *leader(struct rig_options options) {
    struct rig *rig = rig_new(options);
    pass_ms(rig, 2000); /* it knows its Merkle trees by then */
    client(rig, "GET k");
    return showing_the_log(rig);
}

static void the_first_request_elects_a_leader(void **state) {
    (void)state;
    struct rig *rig = showing_the_log(rig_new((struct rig_options){0}));
    client(rig, "SET k v");
    says(rig, "B: pre-vote", "C: pre-vote");
    peer_acks(rig, 'B');
    peer_acks(rig, 'C');
    says(rig, "B: elect", "C: elect");
    disk_done(rig); /* its own promise */
    peer_acks(rig, 'B');
    says(rig, "disk: write log record", "B: whole log", "C: whole log");
    disk_done(rig);
    says_nothing(rig);
    peer_acks(rig, 'B');
    says(rig, "disk: write log record", "B: append write k a1=v", "C: append write k a1=v");
    rig_free(rig);
}

static void a_set_is_stored_and_answered_when_a_majority_has_logged_it(void **state) {
    (void)state;
    struct rig *rig = leader((struct rig_options){0});
    client(rig, "SET k v");
    says(rig, "disk: write log record", "B: append write k a1=v", "C: append write k a1=v");
    peer_acks(rig, 'B');
    says_nothing(rig); /* one durable copy so far */
    disk_done(rig);
    says(rig, "disk: write k a1=v", "client: OK", "B: committed up to 2", "C: committed up to 2");
    rig_free(rig);
}

static void the_leaders_own_log_is_no_majority(void **state) {
    (void)state;
    struct rig *rig = leader((struct rig_options){0});
    client(rig, "SET k v");
    rig_forget(rig);
    disk_done(rig);
    says_nothing(rig);
    disk_has(rig, "k", "absent");
    peer_acks(rig, 'C');
    assert_string_equal(last_reply(rig, 0), "OK");
    rig_free(rig);
}

static void two_followers_suffice_while_the_leaders_disk_is_slow(void **state) {
    (void)state;
    struct rig *rig = leader((struct rig_options){0});
    client(rig, "SET k v");
    rig_forget(rig);
    peer_acks(rig, 'B');
    says_nothing(rig);
    peer_acks(rig, 'C');
    assert_string_equal(last_reply(rig, 0), "OK");
    rig_free(rig);
}

static void a_set_with_weak_durability_asks_for_no_fsync(void **state) {
    (void)state;
    struct rig *rig = leader((struct rig_options){.durability = DURABILITY_INTERVAL});
    client(rig, "SET k v");
    says(rig, "disk: write log record", "B: append write k a1=v, unsynced", "C: append write k a1=v, unsynced");
    rig_free(rig);
}

static void a_get_is_answered_when_one_follower_has_confirmed_the_term(void **state) {
    (void)state;
    struct rig *rig = leader((struct rig_options){0});
    disk_holds(rig, "k", "b1=v");
    client(rig, "GET k");
    says(rig, "B: confirm the term");
    peer_acks(rig, 'B');
    says(rig, "client: v");
    rig_free(rig);
}

static void a_get_waits_for_the_entry_of_its_key(void **state) {
    (void)state;
    struct rig *rig = leader((struct rig_options){0});
    client(rig, "SET k v");
    rig_forget(rig);
    client_of(rig, 1, "GET k");
    says_nothing(rig);
    disk_done(rig);
    peer_acks(rig, 'B');
    assert_true(was_said(rig, "client: OK") && last_reply(rig, 1) == NULL);
    peer_acks(rig, 'B');
    assert_string_equal(last_reply(rig, 1), "v");
    rig_free(rig);
}

/* ---- at a follower ---- */

/* The shard is B's, and has stored the log with which A has opened its term. */
static struct rig *follower(void) {
    struct rig *rig = showing_the_log(rig_new((struct rig_options){.self = 1}));
    peer_opens_term(rig, 'A', "k");
    says(rig, "disk: write log record");
    disk_done(rig);
    says(rig, "A: ack, durable up to 1");
    return rig;
}

static void a_follower_logs_a_set_and_stores_it_only_after_the_commit(void **state) {
    (void)state;
    struct rig *rig = follower();
    client(rig, "SET k v");
    says(rig, "A: operation set k v, hopped");
    peer_appends(rig, 'A', "k", "c1=v");
    says(rig, "disk: write log record");
    disk_done(rig);
    says(rig, "A: ack, durable up to 2");
    answer(rig, 'A', "done");
    says(rig, "client: OK");
    disk_has(rig, "k", "absent");
    peer_commits(rig, 'A', "k");
    says(rig, "disk: write k c1=v");
    rig_free(rig);
}

/* The leader sends no append for this read, because it and the follower that has forwarded it are a majority. */
static void a_follower_confirms_the_term_of_a_get_that_it_has_forwarded(void **state) {
    (void)state;
    struct rig *rig = follower();
    client(rig, "GET k");
    says(rig, "A: operation get k, hopped");
    rig->unconfirmed_term = PEER_TERM;
    answer(rig, 'A', "done c1=v");
    says(rig, "client: v");
    client(rig, "GET k");
    rig_forget(rig);
    rig->unconfirmed_term = PEER_TERM - 1; /* it has promised a greater one */
    answer(rig, 'A', "done c1=v");
    says(rig, "A: operation get k, hopped");
    rig_free(rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_first_request_elects_a_leader),
        cmocka_unit_test(a_set_is_stored_and_answered_when_a_majority_has_logged_it),
        cmocka_unit_test(the_leaders_own_log_is_no_majority),
        cmocka_unit_test(two_followers_suffice_while_the_leaders_disk_is_slow),
        cmocka_unit_test(a_set_with_weak_durability_asks_for_no_fsync),
        cmocka_unit_test(a_get_is_answered_when_one_follower_has_confirmed_the_term),
        cmocka_unit_test(a_get_waits_for_the_entry_of_its_key),
        cmocka_unit_test(a_follower_logs_a_set_and_stores_it_only_after_the_commit),
        cmocka_unit_test(a_follower_confirms_the_term_of_a_get_that_it_has_forwarded),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
