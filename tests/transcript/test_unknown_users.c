/* A node with a new store whose membership log may be incomplete (members/tables/users.h). */
#include "core_harness.h"
#include "links/lane.h"
#include "members/tables/users.h"
#include "members/gossip/witness.h"
#include "shared/shard_state.h"

static void a_new_single_node_serves_at_once(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.members = 1, .log_is_new = true});
    client(rig, "PING");
    says(rig, "client: PONG");
    rig_free(rig);
}

static void a_wiped_single_node_gives_later_members_time_to_find_it(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.members = 1, .log_is_new = true, .had_earlier_store = true});
    pass_ms(rig, KNOCK_MOST_MS);
    client(rig, "PING");
    says(rig, "client: -LOADING...");
    pass_ms(rig, 2 * REDIAL_MOST_MS);
    client(rig, "PING");
    says(rig, "client: PONG");
    rig_free(rig);
}

static void users_that_no_member_vouched_for_are_given_up_when_one_remembers_more(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.log_is_new = true});
    assert_true(users_are_known(rig->shard));
    peer_dies(rig, 'C');
    pass_ms(rig, 2 * USERS_PATIENCE_MS);
    assert_true(users_are_known(rig->shard));
    rig->shard->witness->began_empty = true;
    pass_ms(rig, 2 * HEARTBEAT_MS);
    assert_int_equal(core_users_standing(rig->shard), USERS_LOST);
    rig_forget(rig);
    rig_free(rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_new_single_node_serves_at_once),
        cmocka_unit_test(a_wiped_single_node_gives_later_members_time_to_find_it),
        cmocka_unit_test(users_that_no_member_vouched_for_are_given_up_when_one_remembers_more),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
