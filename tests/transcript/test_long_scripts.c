/* Scripts that run for so long that their holds may be over (transactions/transactions.h). */
#include "core_harness.h"

#define SET_BOTH "redis.call('set',KEYS[1],'v')redis.call('set',KEYS[2],'w')return'both'"

static struct rig *alone(void) {
    struct rig *rig = rig_new((struct rig_options){
        .protocol = PROTOCOL_WITH_REDO - 1, .members = 1, .replicas = 1, .read_quorum = 1, .write_quorum = 1});
    rig_key(rig, "i", "A");
    rig_key(rig, "j", "A");
    assert_int_not_equal(rig_partition(rig, "i").value, rig_partition(rig, "j").value);
    return rig;
}

static void a_script_changes_keys_of_two_partitions(void **state) {
    (void)state;
    struct rig *rig = alone();
    client(rig, "EVAL " SET_BOTH " 2 i j");
    says(rig, "disk: write i a1=v", "disk: write j aa1=w");
    disk_done(rig);
    says(rig, "client: both");
    rig_free(rig);
}

/* Its holds could be over before all is written. */
static void one_that_runs_for_long_changes_none_of_them(void **state) {
    (void)state;
    struct rig *rig = alone();
    rig->look_ms = 250;
    client(rig, "EVAL " SET_BOTH " 2 i j");
    says_nothing(rig); /* it runs again: maybe the thread was kept from running */
    pass_ms(rig, 20);
    says(rig, "client: -ERR the script ran for too long to change keys in several partitions (the limit is 200 ms, or "
              "100 ms if it removes data); nothing was written. Do less work per call, or give the keys one hash tag");
    client(rig, "EVAL " SET_BOTH " 2 i i");
    says(rig, "disk: write i a2=w");
    rig_free(rig);
}

static void one_that_was_slow_once_is_written(void **state) {
    (void)state;
    struct rig *rig = alone();
    rig->look_ms = 250;
    client(rig, "EVAL " SET_BOTH " 2 i j");
    rig->look_ms = 0;
    pass_ms(rig, 20);
    says(rig, "disk: write i a1=v", "disk: write j aa1=w");
    rig_free(rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_script_changes_keys_of_two_partitions),
        cmocka_unit_test(one_that_runs_for_long_changes_none_of_them),
        cmocka_unit_test(one_that_was_slow_once_is_written),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
