/* FLUSHALL: a floor that every member holds before anybody keeps it, and what that makes go (members/settings/flush.h).
 */
#include "core_harness.h"
#include "shared/shard_state.h"
#include "wire/members/question_message.h"

#include <stdio.h>

/* As a client of that database calls it `name`. */
static void key_in_database(struct rig *rig, const char *alias, uint8_t database, const char *name) {
    struct rig_key *key = &rig->keys[rig->key_count++];
    database_mark(database, (uint8_t *)key->name);
    (void)snprintf(key->name + DATABASE_MARK_BYTES, sizeof(key->name) - DATABASE_MARK_BYTES, "%s", name);
    (void)snprintf(key->alias, sizeof(key->alias), "%s", alias);
}

static void both_say(struct rig *rig, enum question question, int64_t ms) {
    peer_responds(rig, 'B', question, ms);
    peer_responds(rig, 'C', question, ms);
}

static void a_flush_is_held_by_all_before_it_is_done(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){0});
    client(rig, "FLUSHALL");
    says(rig, "B: flush ask", "C: flush ask");
    peer_responds(rig, 'B', QUESTION_FLUSH_ASK, 400);
    says_nothing(rig);
    peer_responds(rig, 'C', QUESTION_FLUSH_ASK, 100);
    says(rig, "B: flush hold +400", "C: flush hold +400");
    assert_int_equal(rig->shard->floor.of.of[0].value, 0);
    both_say(rig, QUESTION_FLUSH_HOLD, 400);
    says(rig, "B: flush do +400", "C: flush do +400");
    assert_int_equal(rig->disk.flush_floor.of[0].value, rig->shard->floor.of.of[0].value);
    peer_responds(rig, 'B', QUESTION_FLUSH_DO, 400);
    says_nothing(rig);
    peer_responds(rig, 'B', QUESTION_FLUSH_DO, 400); /* said twice, it counts once */
    says_nothing(rig);
    peer_responds(rig, 'C', QUESTION_FLUSH_DO, 400);
    says(rig, "client: OK");
    rig_free(rig);
}

static void what_is_written_after_it_stays_though_the_clock_was_behind(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.self = 1});
    rig->attempt = 7;
    peer_questions(rig, 'A', QUESTION_FLUSH_ASK, 0);
    says(rig, "A: reply to flush ask +0");
    peer_questions(rig, 'A', QUESTION_FLUSH_HOLD, 5000);
    says(rig, "A: reply to flush hold +5000");
    peer_operates(rig, 'A', true, "set k new"); /* before DO comes */
    disk_done(rig);
    rig_forget(rig);
    peer_questions(rig, 'A', QUESTION_FLUSH_DO, 5000);
    says(rig, "A: reply to flush do +5000");
    peer_reads(rig, 'A', "k", NULL);
    says(rig, "A: object a1=new");
    rig_free(rig);
}

/* Its time is above the floor, and what its actor had added before is not. (Found by a seed.) */
static void an_addition_beside_a_flush_counts_without_those_before(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    client(rig, "INCRBY k 40");
    answer(rig, 'B', "absent");
    disk_done(rig);
    answer(rig, 'B', "stored");
    client(rig, "INCRBY k 2");
    answer(rig, 'B', "same");
    rig_forget(rig);
    disk_done(rig);
    answer(rig, 'B', "stored");
    says(rig, "client: :42");
    rig->attempt = 7;
    pass_ms(rig, 1);
    peer_questions(rig, 'B', QUESTION_FLUSH_ASK, 0);
    says(rig, "B: reply to flush ask +0");
    client(rig, "INCR k");
    says(rig, "B: read k");
    answer(rig, 'B', "same");
    says_nothing(rig); /* it cannot be known yet what it may go on from */
    peer_questions(rig, 'B', QUESTION_FLUSH_HOLD, 0);
    says(rig, "disk: write k a2=(+42) & aa1=(+1)", "B: put k a2=(+42) & aa1=(+1)", "B: reply to flush hold +0",
         "C: put k a2=(+42) & aa1=(+1)");
    disk_done(rig);
    answer(rig, 'B', "stored");
    says(rig, "client: :43");
    peer_questions(rig, 'B', QUESTION_FLUSH_DO, 0);
    rig_forget(rig);
    peer_reads(rig, 'B', "k", NULL);
    says(rig, "B: object aa1=(+1) over a2-42");
    rig_free(rig);
}

static void an_increment_that_waited_for_a_flush_sees_what_was_written_meanwhile(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    rig->attempt = 7;
    peer_questions(rig, 'B', QUESTION_FLUSH_ASK, 0);
    client(rig, "INCR k");
    answer(rig, 'B', "absent");
    peer_puts(rig, 'C', "k", "c1=text", 0);
    disk_done(rig);
    rig_forget(rig);
    peer_questions(rig, 'B', QUESTION_FLUSH_HOLD, 0);
    says(rig, "B: reply to flush hold +0", "client: -ERR value is not an integer...");
    rig_free(rig);
}

static void what_was_there_is_gone_and_nothing_old_is_taken(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.self = 1});
    disk_holds(rig, "k", "c1=old");
    peer_questions(rig, 'A', QUESTION_FLUSH_DO, 400);
    rig_forget(rig);
    peer_reads(rig, 'A', "k", NULL);
    says(rig, "A: absent");
    peer_puts(rig, 'C', "k", "c1=old", 0);
    says(rig, "C: stored");
    pass_ms(rig, 1000);
    says(rig, "disk: remove k");
    assert_int_equal(rig->shard->floor.dropped, 1);
    assert_true(rig->shard->floor.is_swept);
    peer_puts(rig, 'C', "k", "c2=old over c1", 0); /* stamped after the floor all the same */
    says(rig, "disk: write k c2=old");
    rig_free(rig);
}

/* Its last elements were removed, each beside the other. */
static void an_object_without_values_is_gone_too(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.self = 1});
    disk_holds(rig, "k", " over c1");
    peer_questions(rig, 'A', QUESTION_FLUSH_DO, 400);
    rig_forget(rig);
    pass_ms(rig, 1000);
    says(rig, "disk: remove k");
    rig_free(rig);
}

static void of_siblings_those_above_the_floor_stay(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.self = 1});
    disk_holds(rig, "k", "c1=old & d1=new@+900");
    peer_questions(rig, 'A', QUESTION_FLUSH_DO, 400);
    rig_forget(rig);
    peer_reads(rig, 'A', "k", NULL);
    says(rig, "A: object d1=new over c1");
    pass_ms(rig, 1000);
    says(rig, "disk: write k d1=new over c1");
    rig_free(rig);
}

static void without_enough_members_nothing_is_done(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){0});
    client(rig, "FLUSHALL");
    rig_forget(rig);
    both_say(rig, QUESTION_FLUSH_ASK, 0);
    peer_responds(rig, 'B', QUESTION_FLUSH_HOLD, 0);
    rig_forget(rig);
    pass_ms(rig, 1000);
    says(rig, "client: -NOREPLICAS this command needs...");
    assert_int_equal(rig->shard->floor.of.of[0].value, 0);
    peer_dies(rig, 'B');
    peer_dies(rig, 'C');
    rig_forget(rig);
    client(rig, "FLUSHDB");
    says(rig, "client: -NOREPLICAS this command needs...");
    rig_free(rig);
}

static void an_absent_member_is_cut_off_first(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){0});
    peer_dies(rig, 'C');
    rig_forget(rig);
    client(rig, "FLUSHALL");
    says(rig, "B: cut off");
    peer_responds(rig, 'B', QUESTION_CUT_OFF, 0);
    says(rig, "B: flush ask");
    peer_responds(rig, 'B', QUESTION_FLUSH_ASK, 400);
    says(rig, "B: flush hold +400");
    peer_responds(rig, 'B', QUESTION_FLUSH_HOLD, 400);
    says(rig, "B: flush do +400");
    peer_responds(rig, 'B', QUESTION_FLUSH_DO, 400);
    says(rig, "client: OK");
    rig_free(rig);
}

static void a_returning_member_is_told_of_an_unfinished_flush(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){0});
    peer_dies(rig, 'C');
    client(rig, "FLUSHALL");
    peer_responds(rig, 'B', QUESTION_CUT_OFF, 0);
    peer_responds(rig, 'B', QUESTION_FLUSH_ASK, 5000);
    pass_ms(rig, 1000);
    rig_forget(rig);
    peer_returns(rig, 'C');
    pass_ms(rig, 1100);
    says(rig, "C: flush held +...", "C bulk: flush held +...");
    rig_free(rig);
}

static void writes_survive_a_flush_that_was_held_without_this_member(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.self = 1});
    peer_questions(rig, 'A', QUESTION_FLUSH_HELD, 5000);
    says_nothing(rig);
    peer_operates(rig, 'A', true, "set k new");
    disk_done(rig);
    peer_fence_flushed(rig, 'C', 5000);
    rig_forget(rig);
    peer_reads(rig, 'A', "k", NULL);
    says(rig, "A: object a1=new");
    rig_free(rig);
}

static void once_begun_it_is_in_doubt(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){0});
    client(rig, "FLUSHALL ASYNC");
    both_say(rig, QUESTION_FLUSH_ASK, 0);
    both_say(rig, QUESTION_FLUSH_HOLD, 0);
    peer_responds(rig, 'B', QUESTION_FLUSH_DO, 0);
    rig_forget(rig);
    pass_ms(rig, 1000);
    says(rig, "client: -INDOUBT...");
    rig_free(rig);
}

static void a_time_far_ahead_is_not_held_while_the_clocks_differ(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.self = 1});
    rig->wall_offset_ms[0] = 70000;
    pass_ms(rig, 300);
    rig_forget(rig);
    peer_questions(rig, 'A', QUESTION_FLUSH_HOLD, 70000);
    says_nothing(rig);
    peer_questions(rig, 'A', QUESTION_FLUSH_DO, INT64_C(1) << 46); /* no clock shows this */
    assert_int_equal(rig->shard->floor.of.of[0].value, 0);
    rig_free(rig);
}

/* In the order of the session, though its commands go on side by side. */
static void a_sessions_commands_stay_before_and_behind_it(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){0});
    rig->holds_acks = true;
    client(rig, "SET k v");
    rig_forget(rig);
    client(rig, "FLUSHALL");
    client(rig, "GET k");
    says_nothing(rig);
    rig->holds_acks = false;
    peer_acks(rig, 'B');
    says(rig, "disk: write k a1=v", "client: OK", "B: flush ask", "C: flush ask");
    both_say(rig, QUESTION_FLUSH_ASK, 400);
    both_say(rig, QUESTION_FLUSH_HOLD, 400);
    rig_forget(rig);
    both_say(rig, QUESTION_FLUSH_DO, 400);
    says(rig, "client: OK", "client: (nil)");
    rig_free(rig);
}

static void a_greeting_tells_the_floor(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.self = 1});
    disk_holds(rig, "k", "c1=old");
    peer_fence_flushed(rig, 'C', 400);
    peer_reads(rig, 'A', "k", NULL);
    says(rig, "A: absent");
    rig_free(rig);
}

/* Its store was wiped: it has forgotten that its clock was moved. */
static void what_is_stamped_is_above_a_floor_that_was_only_heard_of(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.self = 1});
    peer_fence_flushed(rig, 'C', 5000);
    peer_operates(rig, 'A', true, "set k new");
    disk_done(rig);
    rig_forget(rig);
    peer_reads(rig, 'A', "k", NULL);
    says(rig, "A: object a1=new");
    rig_free(rig);
}

/* The disk was still busy with an earlier one. */
static void two_flushes_at_once_are_both_answered(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.self = 1});
    rig->disk.holds_flush = true;
    rig->attempt = 7;
    peer_questions(rig, 'A', QUESTION_FLUSH_DO, 100);
    rig->attempt = 8;
    peer_questions(rig, 'C', QUESTION_FLUSH_DO, 200);
    says_nothing(rig);
    disk_done(rig);
    says(rig, "A: reply to flush do +100");
    disk_done(rig);
    says(rig, "C: reply to flush do +200");
    rig_free(rig);
}

static void one_database_is_emptied_and_the_others_stay(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){0});
    disk_holds(rig, "k", "c1=zero");
    key_in_database(rig, "k-in-3", 3, "k");
    disk_holds(rig, "k-in-3", "c1=three");
    client(rig, "SELECT 3");
    client(rig, "FLUSHDB");
    rig_forget(rig);
    both_say(rig, QUESTION_FLUSH_ASK, 400);
    says(rig, "B: flush hold +400", "C: flush hold +400");
    both_say(rig, QUESTION_FLUSH_HOLD, 400);
    says(rig, "B: flush do in 3 +400", "C: flush do in 3 +400");
    both_say(rig, QUESTION_FLUSH_SOME, 400);
    says(rig, "client: OK");
    assert_int_equal(rig->disk.flush_floor.of[0].value, 0);
    assert_true(rig->disk.flush_floor.of[3].value != 0);
    peer_reads(rig, 'B', "k-in-3", NULL);
    says(rig, "B: absent");
    peer_reads(rig, 'B', "k", NULL);
    says(rig, "B: object c1=zero");
    rig_free(rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_flush_is_held_by_all_before_it_is_done),
        cmocka_unit_test(what_is_written_after_it_stays_though_the_clock_was_behind),
        cmocka_unit_test(an_addition_beside_a_flush_counts_without_those_before),
        cmocka_unit_test(an_increment_that_waited_for_a_flush_sees_what_was_written_meanwhile),
        cmocka_unit_test(what_was_there_is_gone_and_nothing_old_is_taken),
        cmocka_unit_test(an_object_without_values_is_gone_too),
        cmocka_unit_test(of_siblings_those_above_the_floor_stay),
        cmocka_unit_test(without_enough_members_nothing_is_done),
        cmocka_unit_test(an_absent_member_is_cut_off_first),
        cmocka_unit_test(a_returning_member_is_told_of_an_unfinished_flush),
        cmocka_unit_test(writes_survive_a_flush_that_was_held_without_this_member),
        cmocka_unit_test(once_begun_it_is_in_doubt),
        cmocka_unit_test(a_time_far_ahead_is_not_held_while_the_clocks_differ),
        cmocka_unit_test(a_sessions_commands_stay_before_and_behind_it),
        cmocka_unit_test(a_greeting_tells_the_floor),
        cmocka_unit_test(what_is_stamped_is_above_a_floor_that_was_only_heard_of),
        cmocka_unit_test(two_flushes_at_once_are_both_answered),
        cmocka_unit_test(one_database_is_emptied_and_the_others_stay),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
