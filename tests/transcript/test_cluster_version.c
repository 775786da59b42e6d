/* How a feature of a new protocol raises the cluster version, what that means for older members, and how a
 * node reports a member with which it shares no protocol. */
#include "core_harness.h"

#include "admin/findings.h"
#include "links/lane.h"
#include "members/membership/cluster_version.h"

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
    struct rig *rig = rig_new((struct rig_options){.stays_alone = true, .protocol = PROTOCOL_VERSION_NEXT});
    greet(rig, 'B', PROTOCOL_VERSION_NEXT);
    assert_non_null(cluster_version_require(rig->shard, PROTOCOL_VERSION_NEXT));
    greet(rig, 'C', PROTOCOL_VERSION_NEXT);
    pass_ms(rig, 300);
    assert_false(cluster_version_has(rig->shard, PROTOCOL_VERSION_NEXT));
    assert_null(cluster_version_require(rig->shard, PROTOCOL_VERSION_NEXT));
    assert_true(cluster_version_has(rig->shard, PROTOCOL_VERSION_NEXT));
    rig_forget(rig);
    rig_free(rig);
}

static void a_feature_is_refused_if_the_version_cannot_be_stored(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.stays_alone = true, .protocol = PROTOCOL_VERSION_NEXT});
    greet(rig, 'B', PROTOCOL_VERSION_NEXT);
    greet(rig, 'C', PROTOCOL_VERSION_NEXT);
    rig->disk.has_stopped = true;
    assert_non_null(cluster_version_require(rig->shard, PROTOCOL_VERSION_NEXT));
    assert_int_equal(cluster_version_shown(rig->shard), PROTOCOL_VERSION_LEAST);
    rig_forget(rig);
    rig_free(rig);
}

static void a_member_that_was_rolled_back_meanwhile_is_disconnected(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.stays_alone = true, .protocol = PROTOCOL_VERSION_NEXT});
    greet(rig, 'B', PROTOCOL_VERSION_NEXT);
    greet(rig, 'C', PROTOCOL_VERSION_LEAST);
    assert_non_null(cluster_version_require(rig->shard, PROTOCOL_VERSION_NEXT));
    announce(rig, PROTOCOL_VERSION_NEXT);
    assert_int_equal(lanes_reachable_members(rig->shard), 2);
    assert_null(cluster_version_require(rig->shard, PROTOCOL_VERSION_NEXT));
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

static void note_kind(void *kinds, const struct finding *finding) {
    ((uint32_t *)kinds)[finding->kind]++;
}

static uint32_t count_findings(const struct rig *rig, enum finding_kind kind) {
    uint32_t kinds[FINDING_KIND_COUNT] = {0};
    findings_each(rig->shard, note_kind, kinds);
    return kinds[kind];
}

static void an_outdated_member_is_reported_until_it_is_upgraded(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.stays_alone = true});
    greet(rig, 'B', PROTOCOL_VERSION_LEAST - 1);
    assert_int_equal(lanes_reachable_members(rig->shard), 1);
    assert_int_equal(count_findings(rig, FINDING_OLDER_RELEASE), 1);
    assert_int_equal(count_findings(rig, FINDING_UNREACHABLE), 1); /* C, and no advice to remove B */
    pass_ms(rig, 200);
    greet(rig, 'B', PROTOCOL_VERSION);
    assert_int_equal(peer_recent_refusal(rig->shard, (struct member_index){1}), REFUSAL_NONE);
    assert_int_equal(count_findings(rig, FINDING_OLDER_RELEASE), 0);
    rig_forget(rig);
    rig_free(rig);
}

/* B has the greater id, so it never dials. It closes this node's connections without a handshake. */
static void an_outdated_member_is_known_by_its_knocks_until_they_stop(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.stays_alone = true});
    struct message_hello hello = rig_hello(rig, 'B', 0, false);
    hello.version_least = hello.version = PROTOCOL_VERSION_LEAST - 1;
    hello.is_knock = true;
    link_sends_hello(rig, link_accepts(rig, 'B', 0, false), &hello);
    assert_int_equal(count_findings(rig, FINDING_OLDER_RELEASE), 1);
    pass_ms(rig, REFUSAL_SHOWN_MS);
    assert_int_equal(count_findings(rig, FINDING_OLDER_RELEASE), 0);
    assert_int_equal(count_findings(rig, FINDING_UNREACHABLE), 2);
    rig_forget(rig);
    rig_free(rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_feature_waits_for_every_member_to_confirm_its_protocol),
        cmocka_unit_test(a_feature_is_refused_if_the_version_cannot_be_stored),
        cmocka_unit_test(a_member_that_was_rolled_back_meanwhile_is_disconnected),
        cmocka_unit_test(a_version_beyond_the_protocol_of_the_connection_is_ignored),
        cmocka_unit_test(an_outdated_member_is_reported_until_it_is_upgraded),
        cmocka_unit_test(an_outdated_member_is_known_by_its_knocks_until_they_stop),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
