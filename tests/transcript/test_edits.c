/* Writes made of what was there (wire/operations/edit.h), and commands that write several keys one after the other
 * (front/commands/keys/copies.c, msetnx.c). */
#include "core_harness.h"

#include "wire/operations/edit.h"

static void a_bit_is_set_where_the_key_is_held(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    disk_holds(rig, "k", "b1=a");
    client(rig, "SETBIT k 6 1");
    says(rig, "B: read k");
    answer(rig, 'B', "same");
    says(rig, "disk: write k a1=c over b1", "B: put k a1=c over b1", "C: put k a1=c over b1");
    disk_done(rig);
    answer(rig, 'B', "stored");
    says(rig, "client: :0");
    client(rig, "SETBIT k 7 0");
    says(rig, "B: read k");
    answer(rig, 'B', "same");
    says(rig, "disk: write k a2=b over b1", "B: put k a2=b over b1", "C: put k a2=b over b1");
    disk_done(rig);
    answer(rig, 'B', "stored");
    says(rig, "client: :1");
    rig_free(rig);
}

static void a_fraction_is_added_to_what_a_counter_shows(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    disk_holds(rig, "k", "b2=(+7) & c1=100");
    client(rig, "INCRBYFLOAT k 0.5");
    says(rig, "B: read k");
    answer(rig, 'B', "same");
    says(rig, "disk: write k a1=(+0.5) & b2=(+7) & c1=100", "B: put k a1=(+0.5) & b2=(+7) & c1=100",
         "C: put k a1=(+0.5) & b2=(+7) & c1=100");
    disk_done(rig);
    answer(rig, 'B', "stored");
    says(rig, "client: 107.5");
    rig_free(rig);
}

/* What two sides counted at the same time is one from then on, and takes the place of both. */
static void an_element_is_added_to_logs_that_stand_side_by_side(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    disk_holds(rig, "k", "b1={abx}@-2 & c1={ac}");
    client(rig, "PFADD k d");
    says(rig, "B: read k");
    answer(rig, 'B', "same");
    says(rig, "disk: write k a1={abcdx} over b1 c1", "B: put k a1={abcdx} over b1 c1",
         "C: put k a1={abcdx} over b1 c1");
    disk_done(rig);
    answer(rig, 'B', "stored");
    says(rig, "client: :1");
    client(rig, "PFADD k x b"); /* nothing is new, and nothing written */
    says(rig, "B: read k");
    answer(rig, 'B', "same");
    says(rig, "client: :0");
    rig_free(rig);
}

static void what_was_counted_outlives_a_deletion_that_had_not_seen_it(void **state) {
    (void)state;
    struct rig *rig = rig_new_sloppy((struct rig_options){0});
    disk_holds(rig, "k", "b1={ab}@-2 & c1=(deleted)");
    client(rig, "PFCOUNT k");
    says(rig, "B: read k");
    answer(rig, 'B', "same");
    says(rig, "client: :2");
    rig_free(rig);
}

static void logs_are_merged_into_the_first(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){0});
    rig_key(rig, "one", "ABC");
    rig_key(rig, "two", "ACB");
    disk_holds(rig, "one", "b1={a}");
    disk_holds(rig, "two", "b1={bc}@-2 & c1={d}");
    client(rig, "PFMERGE one two");
    says(rig, "client: OK", "disk: write one a1={abcd} over b1");
    rig_free(rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_bit_is_set_where_the_key_is_held),
        cmocka_unit_test(a_fraction_is_added_to_what_a_counter_shows),
        cmocka_unit_test(an_element_is_added_to_logs_that_stand_side_by_side),
        cmocka_unit_test(what_was_counted_outlives_a_deletion_that_had_not_seen_it),
        cmocka_unit_test(logs_are_merged_into_the_first),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
