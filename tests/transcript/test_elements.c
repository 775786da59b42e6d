/* How a write of a collection travels: the change alone, to those who hold what was changed. */
#include "core_harness.h"

/* Here c2 never came, which had replaced c1. Were the change taken, c1 would be shown once b2 is removed. */
static void who_holds_anything_else_wants_the_whole(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){0});
    disk_holds(rig, "k", "c1=old");
    peer_changes(rig, 'B', "k", "c2=new", "b2=newest over c2");
    says(rig, "B: other");
    peer_puts(rig, 'B', "k", "b2=newest over c2", 0);
    says(rig, "disk: write k b2=newest over c2");
    disk_done(rig);
    says(rig, "B: stored");
    rig_free(rig);
}

enum { HEDGED_MS = 25 }; /* by then a proposal has gone to all replicas */

/* k holds the field f. */
static struct rig *rig_with_a_hash(void) {
    struct rig *rig = rig_new((struct rig_options){0});
    client(rig, "HSET k f v");
    says(rig, "B: read k");
    answer(rig, 'B', "absent");
    disk_done(rig);
    answer(rig, 'B', "stored");
    answer(rig, 'C', "stored");
    rig_forget(rig);
    return rig;
}

static void who_has_the_same_was_read_and_takes_the_change_at_once(void **state) {
    (void)state;
    struct rig *rig = rig_with_a_hash();
    client(rig, "HSET k g w");
    says(rig, "B: change k delta(a2=g:w) of a2");
    answer(rig, 'B', "stored");
    says(rig, "disk: write k tree(a1=f:v & a2=g:w) of a1-2",
         "C: put k delta(a2=g:w) of a2"); /* not before: it might still be refused */
    disk_done(rig);
    says(rig, "client: :1");
    rig_free(rig);
}

static void an_owner_that_missed_a_write_gets_the_confirmed_delta(void **state) {
    (void)state;
    struct rig *rig = rig_with_a_hash();
    client(rig, "HSET k g w");
    pass_ms(rig, HEDGED_MS);
    rig_forget(rig);
    answer(rig, 'C', "other");
    says_nothing(rig);
    answer(rig, 'B', "stored");
    says(rig, "disk: write k tree(a1=f:v & a2=g:w) of a1-2", "C: put k delta(a2=g:w) of a2");
    disk_done(rig);
    says(rig, "client: :1");
    rig_free(rig);
}

static void where_nobody_has_the_same_it_was_not_done_and_owners_are_read(void **state) {
    (void)state;
    struct rig *rig = rig_with_a_hash();
    client(rig, "HSET k g w");
    pass_ms(rig, HEDGED_MS);
    rig_forget(rig);
    answer(rig, 'B', "other");
    says_nothing(rig);
    answer(rig, 'C', "other");
    says(rig, "B: read k");
    answer(rig, 'B', "object b1=text over a1");
    says(rig, "disk: write k b1=text...", "B: repair k b1=text...", "client: -WRONGTYPE...");
    rig_free(rig);
}

/* C may have it, so it cannot be withdrawn. */
static void a_blind_write_goes_on_without_an_equal_copy(void **state) {
    (void)state;
    struct rig *rig = rig_with_a_hash();
    client(rig, "HSET k g w");
    pass_ms(rig, HEDGED_MS);
    rig_forget(rig);
    answer(rig, 'B', "other");
    peer_dies(rig, 'C');
    says(rig, "disk: write k tree(a1=f:v & a2=g:w) of a1-2", "B: put k delta(a2=g:w) of a2");
    disk_done(rig);
    answer(rig, 'B', "stored");
    says(rig, "client: :1");
    rig_free(rig);
}

/* C may have it, and the dot is C's then: the next write here has another actor. */
static void what_may_have_been_taken_is_in_doubt(void **state) {
    (void)state;
    struct rig *rig = rig_with_a_hash();
    client(rig, "HSET k g w");
    pass_ms(rig, HEDGED_MS);
    rig_forget(rig);
    answer(rig, 'B', "refused");
    peer_dies(rig, 'C');
    says(rig, "client: -INDOUBT...");
    client(rig, "HSET k h x");
    says(rig, "B: change k delta(aa1=h:x) of aa1");
    rig_free(rig);
}

/* They are read once for all. */
static void who_waits_for_the_key_is_not_tried_at_once(void **state) {
    (void)state;
    struct rig *rig = rig_with_a_hash();
    client(rig, "HSET k g w");
    client_of(rig, 1, "HSET k h x");
    client_of(rig, 2, "HSET k i y");
    rig_forget(rig);
    answer(rig, 'B', "stored");
    disk_done(rig);
    rig_forget(rig);
    answer(rig, 'B', "same");
    says(rig, "disk: write k tree(a1=f:v & a2=g:w & a3=h:x & a4=i:y) of a1-4",
         "B: put k delta(a3=h:x & a4=i:y) of a3-4", "C: put k delta(a3=h:x & a4=i:y) of a3-4");
    rig_free(rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(who_holds_anything_else_wants_the_whole),
        cmocka_unit_test(who_has_the_same_was_read_and_takes_the_change_at_once),
        cmocka_unit_test(an_owner_that_missed_a_write_gets_the_confirmed_delta),
        cmocka_unit_test(where_nobody_has_the_same_it_was_not_done_and_owners_are_read),
        cmocka_unit_test(a_blind_write_goes_on_without_an_equal_copy),
        cmocka_unit_test(what_may_have_been_taken_is_in_doubt),
        cmocka_unit_test(who_waits_for_the_key_is_not_tried_at_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
