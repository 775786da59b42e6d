/* A coordinator locks keys for the transaction of another node, writes them, and ends the locks
 * (coordinator/locks/locks.h, transactions/commit/settle.h). */
#include "core_harness.h"
#include "coordinator/locks/key_lock.h"

#include "coordinator/coordinator.h"
#include "links/lane.h"
#include "shared/shard_state.h"
#include "wire/transactions/group_message.h"

static struct rig *with_two_keys(struct rig_options options) {
    struct rig *rig = rig_new_sloppy(options);
    rig_key_beside(rig, "j", "k");
    return rig;
}

/* ---- holding ---- */

static void a_held_key_keeps_writes_waiting_and_reads_for_a_moment(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    disk_holds(rig, "k", "b1=x");
    peer_holds(rig, 'B', "k", 1);
    says(rig, "B: read k");
    answer(rig, 'B', "same");
    says(rig, "B: held b1=x, next a1");
    client(rig, "SET k v");
    says_nothing(rig);
    client_of(rig, 1, "GET k");
    pass_ms(rig, commit_wait_ms(rig->shard) - 1);
    says_nothing(rig);
    pass_ms(rig, 1);
    says(rig, "B: read k");
    answer(rig, 'B', "same");
    says(rig, "client 1: x");
    rig->agrees_with_reads = true;
    peer_settles(rig, 'B', "leave k");
    says(rig, "B: result done", "disk: write k aa1=v over b1", "B: put k aa1=v over b1", "C: put k aa1=v over b1");
    rig_free(rig);
}

static void settle_writes_with_the_stamp_that_hold_was_told(void **state) {
    (void)state;
    struct rig *rig = with_two_keys((struct rig_options){0});
    peer_holds(rig, 'B', "k", 1);
    answer(rig, 'B', "absent");
    peer_holds(rig, 'B', "j", 1);
    answer(rig, 'B', "absent");
    says(rig, "B: read k", "B: held absent, next a1", "B: read j", "B: held absent, next aa1");
    pass_ms(rig, 50);
    peer_puts(rig, 'C', "k", "c1=later", 0); /* through another owner: as if it came behind the transaction */
    disk_done(rig);
    rig_forget(rig);
    peer_settles(rig, 'B', "set k v", "leave j");
    says(rig, "disk: write k a1=v & c1=later", "B: put k a1=v & c1=later", "C: put k a1=v & c1=later");
    disk_done(rig);
    answer(rig, 'B', "stored");
    says(rig, "B: result done");
    client(rig, "GET k");
    answer(rig, 'B', "same");
    says(rig, "B: read k", "client: later");
    rig_free(rig);
}

static struct rig *with_key_on_disk(void) {
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    peer_holds(rig, 'B', "k", 1);
    pass_ms(rig, 3);
    says(rig, "B: read k", "C: read k");
    answer(rig, 'B', "absent");
    rig_forget(rig);
    disk_slow(rig, "k");
    peer_settles(rig, 'B', "set k v");
    says(rig, "disk: read k");
    return rig;
}

static void settle_writes_at_most_one_key(void **state) {
    (void)state;
    struct rig *rig = with_two_keys((struct rig_options){0});
    peer_holds(rig, 'B', "k", 1);
    answer(rig, 'B', "absent");
    peer_holds(rig, 'B', "j", 1);
    answer(rig, 'B', "absent");
    rig_forget(rig);
    peer_settles(rig, 'B', "set k v", "set j w");
    says(rig, "B: result unchanged");
    assert_int_equal(rig->shard->load.locks, 0);
    rig_free(rig);
}

static void settle_waits_until_its_key_is_loaded(void **state) {
    (void)state;
    struct rig *rig = with_key_on_disk();
    disk_found(rig, "k");
    says(rig, "disk: write k a1=v", "B: put k a1=v", "C: put k a1=v");
    rig_free(rig);
}

/* C was asked when the key was read, and never answered. */
static void settle_that_waits_goes_on_without_an_owner_that_is_lost(void **state) {
    (void)state;
    struct rig *rig = with_key_on_disk();
    peer_dies(rig, 'C');
    says_nothing(rig);
    disk_found(rig, "k");
    says(rig, "disk: write k a1=v", "B: put k a1=v");
    disk_done(rig);
    answer(rig, 'B', "stored");
    says(rig, "B: result done");
    rig_free(rig);
}

static void settle_that_waits_too_long_writes_nothing(void **state) {
    (void)state;
    struct rig *rig = with_key_on_disk();
    pass_ms(rig, 999);
    says_nothing(rig);
    pass_ms(rig, 1);
    says(rig, "B: result noreplicas");
    disk_found(rig, "k");
    says_nothing(rig);
    rig_free(rig);
}

/* The tombstone's context is longer than the value. */
static void a_short_value_is_deleted_while_memory_is_short(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    disk_holds(rig, "k", "b1=v");
    shard_memory_short(rig->shard, true);
    peer_holds(rig, 'B', "k", 1);
    answer(rig, 'B', "same");
    peer_settles(rig, 'B', "del k");
    assert_true(was_said(rig, "disk: write k"));
    rig_free(rig);
}

/* ---- the end of a hold ---- */

/* B holds k. */
static struct rig *with_hold(struct rig_options options) {
    struct rig *rig = rig_new_sloppy(options);
    peer_holds(rig, 'B', "k", 1);
    answer(rig, 'B', "absent");
    says(rig, "B: read k", "B: held absent, next a1");
    return rig;
}

static void a_hold_ends_with_its_askers_link(void **state) {
    (void)state;
    struct rig *rig = with_hold((struct rig_options){0});
    rig->agrees_with_reads = true;
    client(rig, "SET k v");
    says_nothing(rig);
    peer_dies(rig, 'B');
    says_nothing(rig); /* a keeper may yet send the transaction's delta */
    pass_ms(rig, 300);
    says(rig, "disk: write k aa1=v", "C: put k aa1=v");
    peer_returns(rig, 'B');
    pass_ms(rig, 100);
    rig_forget(rig);
    peer_settles(rig, 'B', "set k w");
    says(rig, "B: result unchanged");
    rig_free(rig);
}

/* It would keep everybody waiting for nobody. */
static void a_key_is_not_held_for_who_is_gone(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    peer_holds(rig, 'C', "k", 1);
    says(rig, "B: read k");
    client(rig, "SET k v");
    peer_dies(rig, 'C');
    says_nothing(rig);
    rig->agrees_with_reads = true;
    answer(rig, 'B', "absent");
    says(rig, "disk: write k a1=v", "B: put k a1=v");
    rig_free(rig);
}

static void a_lock_ends_300_ms_after_its_deadline(void **state) {
    (void)state;
    struct rig *rig = with_hold((struct rig_options){0});
    rig->agrees_with_reads = true;
    pass_ms(rig, 1299);
    client(rig, "SET k v");
    says_nothing(rig);
    pass_ms(rig, 1);
    says(rig, "disk: write k aa1=v", "B: put k aa1=v", "C: put k aa1=v");
    peer_settles(rig, 'B', "set k w");
    says(rig, "B: result unchanged");
    rig_free(rig);
}

static void nothing_is_written_after_a_flush(void **state) {
    (void)state;
    struct rig *rig = with_hold((struct rig_options){0});
    peer_questions(rig, 'C', QUESTION_FLUSH_DO, 0);
    rig_forget(rig);
    peer_settles(rig, 'B', "set k w");
    says(rig, "B: result unchanged");
    rig_free(rig);
}

/* The key was locked before the flush, so the transaction is earlier too. */
static void what_lies_below_a_floor_as_a_whole_is_written(void **state) {
    (void)state;
    struct rig *rig = with_hold((struct rig_options){0});
    pass_ms(rig, 1);
    peer_questions(rig, 'C', QUESTION_FLUSH_ASK, 0);
    rig_forget(rig);
    peer_settles(rig, 'B', "set k v");
    says_nothing(rig); /* the flush has no timestamp yet */
    peer_questions(rig, 'C', QUESTION_FLUSH_HOLD, 0);
    says(rig, "disk: write k a1=v", "B: put k a1=v", "C: put k a1=v", "C: reply to flush hold +0");
    rig_free(rig);
}

static struct rig *with_first_replica_back(void) {
    struct rig *rig = rig_new_sloppy((struct rig_options){.self = 1});
    peer_dies(rig, 'A');
    peer_holds(rig, 'C', "k", 1);
    answer(rig, 'C', "absent");
    says(rig, "C: read k", "C: held absent, next a1");
    rig->is_away[0] = false;
    peer_dials(rig, 'A');
    rig_forget(rig);
    return rig;
}

static void a_lock_survives_the_return_of_the_first_replica(void **state) {
    (void)state;
    struct rig *rig = with_first_replica_back();
    peer_settles(rig, 'C', "set k w");
    says(rig, "disk: write k a1=w", "A: put k a1=w", "C: put k a1=w");
    rig_free(rig);
}

/* ---- who waits ---- */

static void only_who_is_older_waits_or_who_holds_nothing_else(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    peer_holds(rig, 'B', "k", 50);
    answer(rig, 'B', "absent");
    rig_forget(rig);
    peer_holds(rig, 'C', "k", 51);
    says(rig, "C: result unchanged");
    peer_holds(rig, 'C', "k", 50);
    says(rig, "C: result unchanged"); /* neither is older */
    peer_holds(rig, 'C', "k", 49);
    says_nothing(rig);
    peer_holds_alone(rig, 'C', "k", 99);
    says_nothing(rig);
    peer_settles(rig, 'B', "leave k");
    says(rig, "B: read k", "B: result done");
    answer(rig, 'B', "absent");
    says(rig, "C: held absent, next aa1");
    peer_settles(rig, 'C', "leave k");
    says(rig, "B: read k", "C: result done");
    answer(rig, 'B', "absent");
    says(rig, "C: held absent, next aaa1");
    rig_free(rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_held_key_keeps_writes_waiting_and_reads_for_a_moment),
        cmocka_unit_test(settle_writes_with_the_stamp_that_hold_was_told),
        cmocka_unit_test(settle_writes_at_most_one_key),
        cmocka_unit_test(settle_waits_until_its_key_is_loaded),
        cmocka_unit_test(settle_that_waits_goes_on_without_an_owner_that_is_lost),
        cmocka_unit_test(settle_that_waits_too_long_writes_nothing),
        cmocka_unit_test(a_hold_ends_with_its_askers_link),
        cmocka_unit_test(a_key_is_not_held_for_who_is_gone),
        cmocka_unit_test(a_lock_ends_300_ms_after_its_deadline),
        cmocka_unit_test(nothing_is_written_after_a_flush),
        cmocka_unit_test(what_lies_below_a_floor_as_a_whole_is_written),
        cmocka_unit_test(a_lock_survives_the_return_of_the_first_replica),
        cmocka_unit_test(only_who_is_older_waits_or_who_holds_nothing_else),
        cmocka_unit_test(a_short_value_is_deleted_while_memory_is_short),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
