/* When a member proposes the join of a waiting node by itself (admin/auto_join.h). */
#include "core_harness.h"
#include "members/membership/council.h"
#include "admin/stage.h"
#include "shared/shard_state.h"

static const struct member newcomer = {
    .id = {{'Z'}}, .zone = "zone", .weight = 1, .client_address = "z:1", .peer_address = "z:2"};

static struct rig *admitting_rig(void) {
    struct rig *rig = rig_new((struct rig_options){0});
    rig->shard->options.auto_join = true;
    return rig;
}

/* The node asks twice a second for `seconds`. Returns whether a vote has begun after six seconds. */
static bool is_proposed(struct rig *rig, const struct member *node, int seconds) {
    for (int half = 0; half < 12; half++) {
        if (half <= 2 * seconds) {
            stage_heard(rig->shard, node);
        }
        pass_ms(rig, 500);
        rig_forget(rig);
    }
    return rig->shard->council->is_proposing;
}

static void only_the_setting_admits_a_node(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){0});
    assert_false(is_proposed(rig, &newcomer, 6));
    rig->shard->options.auto_join = true;
    assert_true(is_proposed(rig, &newcomer, 6));
    rig_free(rig);
}

static void a_node_that_has_stopped_asking_is_not_admitted(void **state) {
    (void)state;
    struct rig *rig = admitting_rig();
    assert_false(is_proposed(rig, &newcomer, 1));
    rig_free(rig);
}

static void a_join_waits_for_an_unreachable_member(void **state) {
    (void)state;
    struct rig *rig = admitting_rig();
    peer_dies(rig, 'C');
    assert_false(is_proposed(rig, &newcomer, 6));
    peer_returns(rig, 'C');
    assert_true(is_proposed(rig, &newcomer, 6));
    rig_free(rig);
}

static void a_join_waits_for_the_plan_of_an_operator(void **state) {
    (void)state;
    struct rig *rig = admitting_rig();
    client(rig, "GRAMME.MEMBERS STAGE REPLICAS 2");
    assert_false(is_proposed(rig, &newcomer, 6));
    client(rig, "GRAMME.MEMBERS UNSTAGE ALL");
    assert_true(is_proposed(rig, &newcomer, 6));
    rig_free(rig);
}

static void a_node_at_the_address_of_a_member_is_not_admitted(void **state) {
    (void)state;
    struct rig *rig = admitting_rig();
    struct member successor = *ring_member(rig->shard->ring, (struct member_index){1});
    successor.id = newcomer.id;
    assert_false(is_proposed(rig, &successor, 6));
    rig_free(rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_setting_admits_a_node),
        cmocka_unit_test(a_node_that_has_stopped_asking_is_not_admitted),
        cmocka_unit_test(a_join_waits_for_an_unreachable_member),
        cmocka_unit_test(a_join_waits_for_the_plan_of_an_operator),
        cmocka_unit_test(a_node_at_the_address_of_a_member_is_not_admitted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
