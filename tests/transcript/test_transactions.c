/* Transactions: keys are held where they are served, read and written together, and let go
 * (transactions/transactions.h, coordinator/locks/locks.h). */
#include "coordinator/coordinator_state.h"
#include "core_harness.h"

#include "coordinator/coordinator.h"
#include "links/lane.h"
#include "shared/shard_state.h"
#include "wire/transactions/group_message.h"

static struct rig *with_two_keys(struct rig_options options) {
    struct rig *rig = rig_new(options);
    rig_key_beside(rig, "j", "k");
    return rig;
}

/* MULTI, these two commands and EXEC. */
static void client_executes(struct rig *rig, const char *first, const char *second) {
    client(rig, "MULTI");
    client(rig, "%s", first);
    client(rig, "%s", second);
    rig_forget(rig);
    client(rig, "EXEC");
}

/* ---- EXEC ---- */

static void a_transaction_in_one_partition_is_one_entry(void **state) {
    (void)state;
    struct rig *rig = with_two_keys((struct rig_options){0});
    disk_holds(rig, "k", "b1=x");
    client(rig, "GET k");
    rig->shows_log = rig->holds_acks = true;
    client_executes(rig, "APPEND k y", "SET j w");
    says(rig, "disk: write log record", "B: append write k a1=xy over b1 j aa1=w",
         "C: append write k a1=xy over b1 j aa1=w");
    rig->shows_log = false;
    peer_acks(rig, 'B');
    says(rig, "disk: write k a1=xy over b1", "disk: write j aa1=w", "client: [:2, OK]");
    rig_free(rig);
}

static void rename_is_a_transaction(void **state) {
    (void)state;
    struct rig *rig = with_two_keys((struct rig_options){0});
    disk_holds(rig, "k", "b1=x");
    rig->shows_log = true;
    client(rig, "RENAME k j");
    assert_true(was_said(rig, "B: append write k a1=(deleted) over b1 j aa1=x\n"));
    assert_string_equal(last_reply(rig, 0), "OK");
    disk_has(rig, "k", "a1=(deleted) over b1");
    disk_has(rig, "j", "aa1=x");
    rig_free(rig);
}

static void a_key_that_another_serves_is_held_there(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){0});
    rig_key(rig, "j", "BCA");
    client_executes(rig, "APPEND k y", "APPEND j w");
    says(rig, "B: operation hold j, hopped");
    answer(rig, 'B', "held b1=v, next b2");
    says(rig, "B: operation prepare j b2=vw, hopped");
    answer(rig, 'B', "done");
    says(rig, "B: operation commit, hopped", "client: [:1, :2]", "disk: write k a1=y");
    rig_free(rig);
}

static void a_key_of_another_shard_is_held_there(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.shard_count = 2});
    rig_key_of_shard(rig, "i", "ABC", 0);
    rig_key_of_shard(rig, "j", "ABC", 1);
    client_executes(rig, "GET i", "APPEND j w");
    says(rig, "shard 1: operation hold j");

    mail_answers(rig, 1, "held b1=v, next b2");
    says(rig, "shard 1: operation prepare j b2=vw");
    mail_answers(rig, 1, "done");
    says(rig, "shard 1: operation commit", "client: [(nil), :2]");
    rig_free(rig);
}

static void a_read_in_line_behind_a_transaction_passes_once_that_holds_the_key(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){.read_quorum = 1});
    rig_key(rig, "j", "BCA");
    client_of(rig, 1, "APPEND k x");
    client_executes(rig, "APPEND k y", "APPEND j w");
    client_of(rig, 2, "GET k");
    says(rig, "B: operation hold j, hopped");
    disk_done(rig);
    answer_nth(rig, 'B', 0, "stored");
    says(rig, "client 1: :1", "client 2: x");
    rig_free(rig);
}

static void who_is_refused_a_key_lets_go_and_waits_for_it_alone(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){0});
    rig_key(rig, "j", "BCA");
    client_executes(rig, "APPEND k y", "APPEND j w");
    rig_forget(rig);
    client_of(rig, 1, "SET k z");
    says_nothing(rig);
    answer(rig, 'B', "unchanged");
    says(rig, "B: operation hold j, alone, hopped", "disk: write k a1=z", "client 1: OK");
    answer(rig, 'B', "held b1=v, next b2");
    says(rig, "B: operation prepare j b2=vw, hopped");
    answer(rig, 'B', "done");
    disk_has(rig, "k", "a2=zy");
    rig_free(rig);
}

/* B can't say any more that j is as it was. */
static void what_was_written_nowhere_begins_anew(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){0});
    rig_key(rig, "j", "BCA");
    client_executes(rig, "GET k", "APPEND j w");

    answer(rig, 'B', "held b1=v, next b2");
    rig_forget(rig);
    answer(rig, 'B', "unchanged");
    says(rig, "B: operation abort, hopped", "B: operation settle j as it is, hopped", "B: operation hold j, hopped");
    answer(rig, 'B', "done");
    answer(rig, 'B', "done");

    answer(rig, 'B', "held b3=new, next b4");
    says(rig, "B: operation prepare j b4=neww, hopped");
    answer(rig, 'B', "done");
    says(rig, "B: operation commit, hopped", "client: [(nil), :4]");
    rig_free(rig);
}

/* B has not looked at its holds, which would be in the way of the next. */
static void what_was_settled_too_late_is_let_go(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){0});
    rig_key(rig, "j", "BCA");
    client_executes(rig, "GET k", "APPEND j w");

    answer(rig, 'B', "held b1=v, next b2");
    rig_forget(rig);
    answer(rig, 'B', "noreplicas");
    says(rig, "B: operation abort, hopped", "B: operation settle j as it is, hopped", "B: operation hold j, hopped");
    rig_free(rig);
}

/* B can read the key, and too few are in reach to write it: that lasts for longer than a round trip. */
static void what_cannot_be_written_is_tried_again_after_a_rest(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){0});
    rig_key(rig, "j", "BCA");
    client(rig, "EVAL return(redis.call('append',KEYS[2],'w')) 2 k j");
    for (int attempt = 0; attempt < 2; attempt++) {
        pass_ms(rig, 1);

        answer(rig, 'B', "held b1=v, next b2");
        rig_forget(rig);
        answer(rig, 'B', "noreplicas");
        assert_int_equal(was_said(rig, "B: operation hold j"), attempt == 0);
        answer(rig, 'B', "done"); /* it has aborted */
        answer(rig, 'B', "done"); /* and let go */
    }
    rig_forget(rig);
    pass_ms(rig, 5);
    says(rig, "B: operation hold j, hopped");
    rig_free(rig);
}

static void whose_time_ends_while_it_rests_is_told_what_was_in_its_way(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){0});
    rig_key(rig, "j", "BCA");
    client(rig, "EVAL return(redis.call('append',KEYS[2],'w')) 2 k j");
    for (int attempt = 0; attempt < 1000 && !was_said(rig, "client: "); attempt++) {

        answer(rig, 'B', "held b1=v, next b2");
        answer(rig, 'B', "noreplicas");
        answer(rig, 'B', "done");
        answer(rig, 'B', "done");
        rig->asked_count = attempt > 0 ? 0 : rig->asked_count; /* the second follows at once */
        rig_forget(rig);
        pass_ms(rig, attempt > 0 ? 5 : 0);
    }
    says(rig, "client: -NOREPLICAS...");
    rig_free(rig);
}

/* k may be below the floor, and j above it: one would go, and the other stay. */
static void what_a_flush_came_between_begins_anew(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){0});
    rig_key(rig, "j", "BCA");
    client_executes(rig, "APPEND k y", "APPEND j w");

    peer_questions(rig, 'C', QUESTION_FLUSH_ASK, 0);
    peer_questions(rig, 'C', QUESTION_FLUSH_HOLD, 400);
    rig_forget(rig);
    answer(rig, 'B', "held b1=v, next b2");
    says(rig, "B: operation settle j as it is, hopped");
    answer(rig, 'B', "done");
    pass_ms(rig, 5);

    answer(rig, 'B', "held b1=v, next b2");
    says(rig, "B: operation hold j, hopped", "B: operation settle j as it is, hopped");
    answer(rig, 'B', "done");
    peer_questions(rig, 'C', QUESTION_FLUSH_DO, 400); /* here, but B may not know yet */
    pass_ms(rig, 5);

    rig_forget(rig);
    answer(rig, 'B', "held b1=v, next b2");
    says(rig, "B: operation settle j as it is, hopped");
    answer(rig, 'B', "done");
    pass_ms(rig, 5);

    rig_forget(rig);
    answer(rig, 'B', "held absent, next b2");
    says(rig, "B: operation prepare j b2!=w, hopped");
    rig_free(rig);
}

static void a_key_whose_holder_is_lost_before_is_held_at_the_next(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    rig_key(rig, "j", "BCA");
    client_executes(rig, "GET k", "APPEND j w");
    rig_forget(rig);
    pass_ms(rig, 1);
    peer_dies(rig, 'B');
    says(rig, "C: read k");
    answer(rig, 'C', "absent");
    says(rig, "C: read k", "C: operation hold j, hopped");
    rig_free(rig);
}

/* ---- transactions that are locked only for their reads ---- */

/* A alone is left, and has k and j, which are in different slots. */
static struct rig *alone_with_quorums(uint8_t read_quorum, uint8_t write_quorum) {
    struct rig *rig = rig_new((struct rig_options){.read_quorum = read_quorum, .write_quorum = write_quorum});
    rig->disk.writes_at_once = true;
    rig_key(rig, "j", "ABC");
    disk_holds(rig, "k", "b1=x");
    disk_holds(rig, "j", "b1=y");
    pass_ms(rig, RELINK_MS);
    peer_dies(rig, 'B');
    peer_dies(rig, 'C');
    return rig;
}

static void reads_are_locked_without_a_write_quorum(void **state) {
    (void)state;
    struct rig *rig = alone_with_quorums(1, 2);
    client_executes(rig, "GET k", "GET j");
    says(rig, "client: [x, y]");
    client(rig, "INFO all");
    assert_true(was_said(rig, "gramme_transactions_unisolated:0"));
    rig_forget(rig);
    client_executes(rig, "MGET k j", "SET j z");
    /* With a write, the transaction asks for its locks until its time is up, and then writes nothing. */
    for (int turn = 0; turn < 100 && !was_said(rig, "client: "); turn++) {
        pass_ms(rig, rig->shard->options.deadline_ms / 4);
    }
    says(rig, "client: -NOREPLICAS...");
    rig_free(rig);
}

static void only_sets_are_done_without_a_read_quorum(void **state) {
    (void)state;
    struct rig *rig = alone_with_quorums(2, 1);
    client_executes(rig, "MGET k j", "SET j z");
    says(rig, "client: -NOQUORUM...");
    client_executes(rig, "SET k w", "SET j z");
    assert_true(was_said(rig, "disk: write k") && was_said(rig, "disk: write j") && was_said(rig, "client: [OK, OK]"));
    rig_forget(rig);
    rig_free(rig);
}

/* ---- GROUP ---- */

static void a_group_is_taken_as_a_whole_when_all_its_keys_are_at_hand(void **state) {
    (void)state;
    struct rig *rig = with_two_keys((struct rig_options){0});
    disk_slow(rig, "j");
    peer_groups(rig, 'B', "k", "b1=v", "j", "b1=w");
    says(rig, "disk: read j");
    disk_found(rig, "j");
    says(rig, "disk: write k b1=v", "disk: write j b1=w");
    disk_done(rig);
    says(rig, "B: stored", "B: stored");
    rig_free(rig);
}

/* ---- silent lock holders ---- */

/* Else it would hold the key for nobody, once it goes on. */
static void a_holder_that_has_fallen_silent_is_told_to_let_go(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    rig_key(rig, "j", "BCA");
    rig_key(rig, "i", "CAB");
    client(rig, "MULTI");
    client(rig, "GET k");
    client(rig, "GET j");
    client(rig, "APPEND i x");
    rig_forget(rig);
    client(rig, "EXEC");
    says(rig, "B: read k", "B: operation hold j, hopped", "C: operation hold i, hopped");
    answer(rig, 'B', "absent");
    answer(rig, 'B', "held b1=v, next b2");
    rig->is_silent[1] = true;
    pass_ms(rig, 800);
    rig_forget(rig);
    answer(rig, 'C', "held c1=w, next c2");
    /* The transaction then restarts, because another coordinator may have changed what it has read of j. */
    says(rig, "B: operation settle j as it is, hopped", "C: operation settle i as it is, hopped", "C: read k",
         "C: operation hold j, hopped", "C: operation hold i, hopped");
    rig_free(rig);
}

/* It stood still, and was given up meanwhile. */
static void who_holds_a_key_too_late_is_told_to_let_go(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    rig_key(rig, "j", "BCA");
    client_executes(rig, "GET k", "APPEND j w");
    says(rig, "B: read k", "B: operation hold j, hopped");
    answer(rig, 'B', "absent");
    rig->is_silent[1] = true;
    pass_ms(rig, 800);
    says(rig, "C: read k", "C: operation hold j, hopped");
    rig_forget(rig);
    answer(rig, 'B', "held b1=v, next b2");
    says(rig, "B: operation settle j as it is, hopped");
    rig_free(rig);
}

/* ---- scripts ---- */

#define INCR "EVAL return(redis.call('incr',KEYS[1])) 1 k"

static void scripts_that_wait_for_a_key_run_as_one_write(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    client(rig, INCR);
    says(rig, "B: read k");
    client_of(rig, 1, INCR);
    client_of(rig, 2, INCR);
    says_nothing(rig);
    answer(rig, 'B', "absent");
    says(rig, "disk: write k a1=(+1)", "B: put k a1=(+1)", "C: put k a1=(+1)");
    disk_done(rig);
    answer(rig, 'B', "stored");
    says(rig, "B: read k", "client: :1"); /* for those who had come by now */
    answer(rig, 'B', "same");
    says(rig, "disk: write k a3=(+3)", "B: put k a3=(+3)", "C: put k a3=(+3)");
    disk_done(rig);
    says_nothing(rig);
    answer(rig, 'B', "stored");
    says(rig, "client 1: :2", "client 2: :3");
    rig_free(rig);
}

static void a_script_that_uses_another_key_is_run_again_with_both(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){0});
    rig_key(rig, "j", "ABC");
    client(rig, "EVAL return(redis.call('append',KEYS[1],'y')..redis.call('append',ARGV[1],'w')) 1 k j");
    says(rig, "client: 11", "disk: write j a1=w", "disk: write k aa1=y");
    rig_free(rig);
}

/* Large values take turns, and it gives its own back. */
static void a_large_script_that_uses_another_key_is_run_again_too(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    rig_key(rig, "j", "ABC");
    client(rig, "EVAL return(redis.call('strlen',ARGV[1])..#ARGV[2]) 1 k j x*2000000");
    says(rig, "B: read k");
    answer(rig, 'B', "absent");
    says(rig, "B: read k", "B: read j");
    answer(rig, 'B', "absent");
    answer(rig, 'B', "absent");
    says(rig, "client: 02000000");
    assert_int_equal(rig->shard->coordinator->large_bytes, 0);
    rig_free(rig);
}

/* A node alone answers itself at once: each ends before the next begins. Client 2 is refused both keys and waits for
 * j alone, so it comes to k behind client 3. */
static void who_waits_for_a_key_is_served_in_order(void **state) {
    (void)state;
    struct rig *rig = with_two_keys((struct rig_options){.members = 1, .replicas = 1});
    rig->disk.writes_at_once = true;
    client_of(rig, 1, "WATCH j"); /* so that the transactions meet at the locks, and not in the queue */
    client_of(rig, 1, "MULTI");
    client_of(rig, 1, "APPEND j y");
    client_of(rig, 1, "INCR k");
    client_of(rig, 1, "GET j");
    disk_slow(rig, "k");
    client(rig, INCR);
    client_of(rig, 1, "EXEC");
    client_of(rig, 2, "EVAL return(redis.call('incr',KEYS[1])..redis.call('append',KEYS[2],'z')) 2 k j");
    client_of(rig, 3, INCR);
    rig_forget(rig);
    disk_found(rig, "k");
    says(rig, "disk: write k a1=(+1)", "client: :1", "disk: write j aa1=y", "disk: write k a2=(+2)",
         "client 1: [:1, :2, y]", "disk: write k a3=(+3)", "disk: write j aa2=yz", "client 2: 32",
         "disk: write k a4=(+4)", "client 3: :4");
    rig_free(rig);
}

/* ---- WATCH ---- */

static void exec_does_nothing_once_a_watched_key_was_written(void **state) {
    (void)state;
    struct rig *rig = with_two_keys((struct rig_options){0});
    disk_holds(rig, "k", "b1=x");
    client(rig, "WATCH k");

    says(rig, "client: OK");
    client(rig, "MULTI");
    client(rig, "SET j v");
    rig_forget(rig);
    disk_holds(rig, "k", "b2=x");
    client(rig, "EXEC");

    says(rig, "client: (nil)");
    rig_free(rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_transaction_in_one_partition_is_one_entry),
        cmocka_unit_test(rename_is_a_transaction),
        cmocka_unit_test(a_key_that_another_serves_is_held_there),
        cmocka_unit_test(a_key_of_another_shard_is_held_there),
        cmocka_unit_test(a_read_in_line_behind_a_transaction_passes_once_that_holds_the_key),
        cmocka_unit_test(who_is_refused_a_key_lets_go_and_waits_for_it_alone),
        cmocka_unit_test(what_was_written_nowhere_begins_anew),
        cmocka_unit_test(what_cannot_be_written_is_tried_again_after_a_rest),
        cmocka_unit_test(whose_time_ends_while_it_rests_is_told_what_was_in_its_way),
        cmocka_unit_test(what_a_flush_came_between_begins_anew),
        cmocka_unit_test(a_key_whose_holder_is_lost_before_is_held_at_the_next),
        cmocka_unit_test(reads_are_locked_without_a_write_quorum),
        cmocka_unit_test(only_sets_are_done_without_a_read_quorum),
        cmocka_unit_test(a_group_is_taken_as_a_whole_when_all_its_keys_are_at_hand),
        cmocka_unit_test(a_holder_that_has_fallen_silent_is_told_to_let_go),
        cmocka_unit_test(who_holds_a_key_too_late_is_told_to_let_go),
        cmocka_unit_test(what_was_settled_too_late_is_let_go),
        cmocka_unit_test(scripts_that_wait_for_a_key_run_as_one_write),
        cmocka_unit_test(a_script_that_uses_another_key_is_run_again_with_both),
        cmocka_unit_test(a_large_script_that_uses_another_key_is_run_again_too),
        cmocka_unit_test(who_waits_for_a_key_is_served_in_order),
        cmocka_unit_test(exec_does_nothing_once_a_watched_key_was_written),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
