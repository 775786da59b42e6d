/* A deadline is for what stands still (links/progress.h); large values take turns, and siblings travel once. */
#include "core_harness.h"
#include "links/progress.h"
#include "shared/shard_state.h"
#include "wire/links/moving_message.h"

static struct rig *coordinating_all(void) {
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    rig_key(rig, "j", "ABC");
    rig_key(rig, "l", "ABC");
    rig_key(rig, "m", "ABC");
    return rig;
}

static void a_write_waits_while_the_disk_moves(void **state) {
    (void)state;
    struct rig *rig = coordinating_all();
    rig->agrees_with_reads = true;
    client_of(rig, 1, "SET j one");
    client_of(rig, 2, "SET l two");
    client(rig, "SET k v");
    answer_nth(rig, 'B', 2, "stored");
    rig_forget(rig);
    pass_ms(rig, 900);
    disk_done_first(rig);
    pass_ms(rig, 900);
    disk_done_first(rig);
    pass_ms(rig, 900);
    rig_forget(rig);
    disk_done_first(rig);
    says(rig, "client: OK");
    rig_free(rig);
}

static void a_write_waits_while_an_owner_stores_what_it_had_before(void **state) {
    (void)state;
    struct rig *rig = coordinating_all();
    rig->agrees_with_reads = true;
    client_of(rig, 1, "SET j one");
    client(rig, "SET k v");
    disk_done(rig);
    pass_ms(rig, 900);
    answer_nth(rig, 'B', 0, "stored");
    rig_forget(rig);
    pass_ms(rig, 900);
    says_nothing(rig);
    answer_nth(rig, 'B', 1, "stored");
    says(rig, "client: OK");
    rig_free(rig);
}

static void says_that_its_disk_moves(struct rig *rig, char peer) {
    struct buffer frames = {0};
    message_encode_moving(&frames);
    peer_sends(rig, peer, 0, false, &frames);
    buffer_release(&frames);
}

static void a_write_waits_while_an_owner_says_that_its_disk_moves(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    rig->agrees_with_reads = true;
    client(rig, "SET k v");
    disk_done(rig);
    for (int times = 0; times < 4; times++) {
        pass_ms(rig, 800);
        says_that_its_disk_moves(rig, 'C');
    }
    rig_forget(rig);
    answer(rig, 'C', "stored");
    says(rig, "client: OK");
    rig_free(rig);
}

static void a_read_waits_while_an_owner_reads_for_others(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){.read_quorum = 3});
    rig_key(rig, "j", "ABC");
    disk_holds(rig, "j", "b1=x");
    disk_holds(rig, "k", "b1=y");
    client_of(rig, 1, "GET j");
    client(rig, "GET k");
    answer_nth(rig, 'C', 0, "same");
    answer_nth(rig, 'C', 1, "same");
    pass_ms(rig, 900);
    answer_nth(rig, 'B', 0, "same");
    rig_forget(rig);
    pass_ms(rig, 900);
    says_nothing(rig);
    answer_nth(rig, 'B', 1, "same");
    says(rig, "client: y");
    rig_free(rig);
}

static void a_read_waits_while_the_disk_reads(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){.read_quorum = 1});
    rig_key(rig, "j", "ABC");
    disk_holds(rig, "j", "b1=x");
    disk_holds(rig, "k", "b1=y");
    disk_slow(rig, "j");
    disk_slow(rig, "k");
    client_of(rig, 1, "GET j");
    client(rig, "GET k");
    pass_ms(rig, 900);
    disk_found(rig, "j");
    rig_forget(rig);
    pass_ms(rig, 900);
    says_nothing(rig);
    disk_found(rig, "k");
    says(rig, "client: y");
    rig_free(rig);
}

static void others_are_told_while_the_disk_moves_and_no_longer(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    rig_key(rig, "j", "ABC");
    peer_puts(rig, 'B', "k", "b1=x", 0);
    peer_puts(rig, 'B', "j", "b1=y", 0);
    pass_ms(rig, 150);
    assert_int_equal(rig->moving[1], 0);
    pass_ms(rig, 300);
    assert_true(rig->moving[1] >= 2 && rig->moving[2] >= 2);
    disk_done_first(rig);
    uint32_t told = rig->moving[1];
    pass_ms(rig, 450);
    assert_true(rig->moving[1] >= told + 4);
    pass_ms(rig, 200);
    told = rig->moving[1];
    pass_ms(rig, 2000); /* it hangs */
    assert_int_equal(rig->moving[1], told);
    rig_free(rig);
}

static void it_ends_a_deadline_after_the_last_that_moved(void **state) {
    (void)state;
    struct rig *rig = coordinating_all();
    rig->agrees_with_reads = true;
    client_of(rig, 1, "SET j one");
    client(rig, "SET k v");
    disk_done(rig);
    pass_ms(rig, 500);
    answer_nth(rig, 'B', 0, "stored");
    rig_forget(rig);
    pass_ms(rig, 999);
    says_nothing(rig);
    pass_ms(rig, PROGRESS_LOOK_MS + 1);
    says(rig, "client: -INDOUBT...");
    rig_free(rig);
}

static void it_ends_after_some_deadlines_whatever_moves(void **state) {
    (void)state;
    struct rig *rig = coordinating_all();
    rig->agrees_with_reads = true;
    client(rig, "SET k v");
    disk_done(rig);
    for (size_t other = 1; other <= DEADLINES_MAX * 5 / 4; other++) {
        rig_forget(rig);
        pass_ms(rig, 400);
        says_nothing(rig);
        client_of(rig, 1, "SET j %zu", other);
        disk_done(rig);
        answer_nth(rig, 'B', other, "stored");
        rig_forget(rig);
        pass_ms(rig, 400);
    }
    says(rig, "client: -INDOUBT...");
    rig_free(rig);
}

static void who_fell_silent_may_still_answer(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    rig->agrees_with_reads = true;
    peer_dies(rig, 'C');
    client(rig, "SET k v");
    disk_done(rig);
    rig->is_silent[1] = true;
    pass_ms(rig, 800);
    rig->is_silent[1] = false;
    rig_forget(rig);
    answer(rig, 'B', "stored");
    says(rig, "client: OK");
    rig_free(rig);
}

static void who_fell_silent_is_answered(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    peer_puts(rig, 'B', "k", "b1=v", 0);
    rig->is_silent[1] = true;
    pass_ms(rig, 800);
    rig_forget(rig);
    disk_done(rig);
    says(rig, "B: stored");
    rig_free(rig);
}

/* Its small link may be read a moment later. */
static void who_is_heard_on_its_bulk_link_first_is_answered_there(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    rig->is_silent[1] = true;
    pass_ms(rig, 800);
    rig_forget(rig);
    peer_puts(rig, 'B', "k", "b1=x*70000", 0);
    disk_done(rig);
    says(rig, "disk: write k b1=x*70000", "B bulk: stored");
    rig_free(rig);
}

static void large_values_take_turns_and_small_ones_pass(void **state) {
    (void)state;
    struct rig *rig = coordinating_all();
    rig->agrees_with_reads = true;
    client_of(rig, 0, "SET k %s", "x*12000000");
    rig_forget(rig);
    client_of(rig, 1, "SET l %s", "y*12000000");
    says_nothing(rig);
    client_of(rig, 2, "SET m small");
    says(rig, "disk: write m aa1=small", "B: put m aa1=small", "C: put m aa1=small");
    pass_ms(rig, 1500); /* its time has not begun */
    disk_done(rig);
    rig_forget(rig);
    answer_nth(rig, 'B', 0, "stored");
    says(rig, "client: OK", "disk: write l aaa1=y*12000000", "B bulk: put l aaa1=y*12000000",
         "C bulk: put l aaa1=y*12000000");
    rig_free(rig);
}

static void a_read_with_large_arguments_takes_no_turn(void **state) {
    (void)state;
    struct rig *rig = coordinating_all();
    client_of(rig, 0, "SET k %s", "x*12000000");
    client_of(rig, 1, "SET l %s", "y*12000000");
    rig_forget(rig);
    client_of(rig, 2, "SMISMEMBER l a %s", "z*1100000");
    says(rig, "B: read l");
    answer_nth(rig, 'B', 1, "absent");
    says(rig, "client 2: [:0, :0]");
    rig_free(rig);
}

static void what_follows_on_the_key_of_one_that_waits_stays_behind_it(void **state) {
    (void)state;
    struct rig *rig = coordinating_all();
    rig->agrees_with_reads = true;
    client_of(rig, 0, "SET k %s", "x*12000000");
    client_of(rig, 1, "SET l %s", "y*12000000");
    rig_forget(rig);
    client_of(rig, 2, "SET l later");
    says_nothing(rig);
    disk_done(rig);
    rig_forget(rig);
    answer_nth(rig, 'B', 0, "stored");
    says(rig, "client: OK", "disk: write l aa1=y*12000000", "B bulk: put l aa1=y*12000000",
         "C bulk: put l aa1=y*12000000");
    disk_done(rig);
    answer_nth(rig, 'B', 1, "stored");
    says(rig, "client 1: OK", "disk: write l aa2=later", "B: put l aa2=later", "C: put l aa2=later");
    rig_free(rig);
}

/* Its turn ends with what it was taken for, though the value is longer by then. */
static void a_turn_is_over_when_a_value_has_grown(void **state) {
    (void)state;
    struct rig *rig = coordinating_all();
    disk_holds(rig, "k", "b1=x*3000000");
    client(rig, "APPEND k %s", "x*1500000");
    answer(rig, 'B', "same");
    disk_done(rig);
    rig_forget(rig);
    answer(rig, 'B', "stored");
    says(rig, "client: :4500000");
    rig->agrees_with_reads = true;
    client(rig, "SET l %s", "y*1500000");
    says(rig, "disk: write l aa1=y*1500000", "B bulk: put l aa1=y*1500000", "C bulk: put l aa1=y*1500000");
    rig_free(rig);
}

static void siblings_that_are_large_do_not_travel_again(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    disk_holds(rig, "k", "b1=x*900000 & c1=y*300");
    client(rig, "GRAMME.PUT k v");
    says(rig, "disk: write k a1=v & b1=x*900000 & c1=y*300", "B: put k a1=v", "C: put k a1=v");
    rig_free(rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_write_waits_while_the_disk_moves),
        cmocka_unit_test(a_write_waits_while_an_owner_stores_what_it_had_before),
        cmocka_unit_test(a_write_waits_while_an_owner_says_that_its_disk_moves),
        cmocka_unit_test(a_read_waits_while_an_owner_reads_for_others),
        cmocka_unit_test(a_read_waits_while_the_disk_reads),
        cmocka_unit_test(others_are_told_while_the_disk_moves_and_no_longer),
        cmocka_unit_test(it_ends_a_deadline_after_the_last_that_moved),
        cmocka_unit_test(it_ends_after_some_deadlines_whatever_moves),
        cmocka_unit_test(who_fell_silent_may_still_answer),
        cmocka_unit_test(who_fell_silent_is_answered),
        cmocka_unit_test(who_is_heard_on_its_bulk_link_first_is_answered_there),
        cmocka_unit_test(large_values_take_turns_and_small_ones_pass),
        cmocka_unit_test(a_read_with_large_arguments_takes_no_turn),
        cmocka_unit_test(what_follows_on_the_key_of_one_that_waits_stays_behind_it),
        cmocka_unit_test(a_turn_is_over_when_a_value_has_grown),
        cmocka_unit_test(siblings_that_are_large_do_not_travel_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
