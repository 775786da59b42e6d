/* How a feature of a new protocol raises the cluster version, and what that means for older members. */
#include "core_harness.h"

#include "links/lane.h"
#include "members/cluster_version.h"

static void greet(struct rig *rig, char peer, uint16_t protocol) {
    struct fake_link *link = link_connects(rig, peer);
    struct message_hello hello = rig_hello(rig, peer, 0, false);
    hello.version = protocol;
    link_sends_hello(rig, link, &hello);
}

static void announce(struct rig *rig, uint16_t version) {
    struct buffer frames = {0};
    message_encode_cluster_version(&frames, version);
    peer_sends(rig, 'B', 0, false, &frames);
    buffer_release(&frames);
}

static void a_feature_waits_for_every_member_to_confirm_its_protocol(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.stays_alone = true});
    greet(rig, 'B', PROTOCOL_VERSION);
    assert_non_null(core_require_protocol(rig->shard, PROTOCOL_VERSION));
    greet(rig, 'C', PROTOCOL_VERSION);
    pass_ms(rig, 300);
    assert_false(cluster_version_has(rig->shard, PROTOCOL_VERSION));
    assert_null(core_require_protocol(rig->shard, PROTOCOL_VERSION));
    assert_true(cluster_version_has(rig->shard, PROTOCOL_VERSION));
    rig_forget(rig);
    rig_free(rig);
}

static void a_feature_is_refused_if_the_version_cannot_be_stored(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.stays_alone = true});
    greet(rig, 'B', PROTOCOL_VERSION);
    greet(rig, 'C', PROTOCOL_VERSION);
    rig->disk.has_stopped = true;
    assert_non_null(core_require_protocol(rig->shard, PROTOCOL_VERSION));
    assert_int_equal(cluster_version_shown(rig->shard), PROTOCOL_VERSION_LEAST);
    rig_forget(rig);
    rig_free(rig);
}

static void a_member_that_was_rolled_back_meanwhile_is_disconnected(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.stays_alone = true});
    greet(rig, 'B', PROTOCOL_VERSION);
    greet(rig, 'C', PROTOCOL_VERSION_LEAST);
    assert_non_null(core_require_protocol(rig->shard, PROTOCOL_VERSION));
    announce(rig, PROTOCOL_VERSION);
    assert_int_equal(lanes_reachable_members(rig->shard), 2);
    assert_null(core_require_protocol(rig->shard, PROTOCOL_VERSION));
    pass_ms(rig, 200);
    greet(rig, 'C', PROTOCOL_VERSION_LEAST);
    assert_int_equal(lanes_reachable_members(rig->shard), 2);
    rig_forget(rig);
    rig_free(rig);
}

static void a_version_beyond_the_protocol_of_the_connection_is_ignored(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.stays_alone = true});
    greet(rig, 'B', PROTOCOL_VERSION_NEXT);
    announce(rig, PROTOCOL_VERSION_NEXT);
    assert_int_equal(cluster_version_shown(rig->shard), PROTOCOL_VERSION_LEAST);
    rig_forget(rig);
    rig_free(rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_feature_waits_for_every_member_to_confirm_its_protocol),
        cmocka_unit_test(a_feature_is_refused_if_the_version_cannot_be_stored),
        cmocka_unit_test(a_member_that_was_rolled_back_meanwhile_is_disconnected),
        cmocka_unit_test(a_version_beyond_the_protocol_of_the_connection_is_ignored),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
