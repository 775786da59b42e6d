/* A node that starts with an empty store: when it is ready (repair/readiness.h), when it reports that every replica was
 * lost (repair/recovery.h), and how the report ends (members/gossip/data_loss.h). */
#include "core/health.h"
#include "core_harness.h"
#include "members/gossip/data_loss.h"
#include "repair/exchange.h"
#include "repair/readiness.h"
#include "repair/recovery.h"
#include "replica/replica.h"
#include "shared/shard_state.h"

#include <stdio.h>

enum { EARLIER_STORE = 99, A_WHILE_MS = 300 };

/* No peer is connected yet. */
static struct rig *rig_with_empty_store(void) {
    return rig_new((struct rig_options){.is_refilling = true, .stays_alone = true});
}

static void connect_peer(struct rig *rig, char peer, uint64_t remembered_store) {
    rig->hello_remembered = (struct witnessed){.store = remembered_store};
    peer_returns(rig, peer);
    pass_ms(rig, 1100);
}

static struct rig *rig_replaced(void) {
    struct rig *rig = rig_with_empty_store();
    connect_peer(rig, 'B', EARLIER_STORE);
    connect_peer(rig, 'C', EARLIER_STORE);
    pass_ms(rig, RECOVERY_CONNECT_MS);
    return rig;
}

/* The peer says that all of its replicas are in this state. */
static void peer_is(struct rig *rig, char peer, enum replica_state state) {
    struct buffer frames = {0};
    size_t begun = frame_begin(&frames, MESSAGE_REPLICA_STATES);
    for (uint32_t index = 0; state != REPLICA_COMPLETE && index < ring_partition_count(rig->ring); index++) {
        message_add_replica_state(&frames, (struct replica_state_entry){{(uint16_t)index}, state});
    }
    frame_end(&frames, begun);
    peer_sends(rig, peer, 0, false, &frames);
    buffer_release(&frames);
    pass_ms(rig, A_WHILE_MS);
}

/* Anti-entropy finds all partitions equal to the peer's. */
static void peer_is_equal(struct rig *rig, char peer) {
    struct buffer frames = {0};
    message_encode_summary(&frames, MESSAGE_ALL_SAME,
                           &(struct message_summary){.ring = ring_digest(rig->ring),
                                                     .your_losses = rig->shard->exchange->losses,
                                                     .your_turns = rig->shard->trees->turns});
    peer_sends(rig, peer, 0, false, &frames);
    buffer_release(&frames);
    pass_ms(rig, A_WHILE_MS);
}

static void peer_gossips(struct rig *rig, char peer, struct member_condition condition) {
    struct member_record record = {.condition = condition};
    (void)snprintf(record.addresses.client, sizeof(record.addresses.client), "10.0.0.%d:7000", peer - 'A' + 1);
    (void)snprintf(record.addresses.peer, sizeof(record.addresses.peer), "10.0.0.%d:17000", peer - 'A' + 1);
    peer_tells_record(rig, peer, peer, rig->moment.wall.ms, &record);
    pass_ms(rig, A_WHILE_MS);
}

/* ---- readiness ---- */

static void an_intact_node_is_ready_at_once_even_after_a_crash(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.was_unclean = true, .stays_alone = true});
    assert_int_equal(shard_health(rig->shard).readiness, READINESS_READY);
    rig_free(rig);
}

static void the_first_node_of_a_new_cluster_does_not_wait_for_the_others(void **state) {
    (void)state;
    struct rig *rig = rig_with_empty_store();
    assert_int_equal(shard_health(rig->shard).readiness, READINESS_COMPARING);
    pass_ms(rig, RECOVERY_CONNECT_MS + A_WHILE_MS);
    assert_int_equal(shard_health(rig->shard).readiness, READINESS_READY);
    connect_peer(rig, 'B', EARLIER_STORE); /* it was not new after all */
    assert_int_equal(shard_health(rig->shard).readiness, READINESS_REFILLING);
    rig_free(rig);
}

static void a_replacement_waits_for_every_owner_and_for_hints(void **state) {
    (void)state;
    struct rig *rig = rig_with_empty_store();
    connect_peer(rig, 'B', EARLIER_STORE);
    peer_is_equal(rig, 'B');
    pass_ms(rig, 2 * READINESS_STALL_MS);
    assert_int_equal(shard_health(rig->shard).readiness, READINESS_REFILLING);
    connect_peer(rig, 'C', EARLIER_STORE);
    peer_gossips(rig, 'B', (struct member_condition){0});
    peer_gossips(rig, 'C', (struct member_condition){.hints = 3});
    peer_is_equal(rig, 'C');
    assert_int_equal(shard_health(rig->shard).readiness, READINESS_AWAITING_HINTS);
    peer_gossips(rig, 'C', (struct member_condition){0});
    assert_int_equal(shard_health(rig->shard).readiness, READINESS_READY);
    peer_dies(rig, 'B');
    peer_dies(rig, 'C');
    pass_ms(rig, A_WHILE_MS);
    assert_int_equal(shard_health(rig->shard).readiness, READINESS_READY);
    assert_false(data_loss_is_open(rig->shard));
    rig_free(rig);
}

static void after_a_crash_without_sync_a_node_waits_only_for_reachable_owners(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.was_unclean = true, .durability = DURABILITY_INTERVAL});
    peer_dies(rig, 'C');
    pass_ms(rig, RECOVERY_CONNECT_MS + A_WHILE_MS);
    assert_int_equal(shard_health(rig->shard).readiness, READINESS_COMPARING);
    peer_is_equal(rig, 'B');
    assert_int_equal(shard_health(rig->shard).readiness, READINESS_READY);
    rig_free(rig);
}

static void an_owner_that_never_becomes_equal_does_not_keep_a_crashed_node_unready(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){.was_unclean = true, .durability = DURABILITY_INTERVAL});
    pass_ms(rig, READINESS_STALL_MS / 2);
    peer_is_equal(rig, 'B');
    pass_ms(rig, READINESS_STALL_MS - 2 * A_WHILE_MS);
    assert_int_equal(shard_health(rig->shard).readiness, READINESS_COMPARING);
    pass_ms(rig, 2 * A_WHILE_MS);
    assert_int_equal(shard_health(rig->shard).readiness, READINESS_READY);
    rig_free(rig);
}

/* ---- finding a loss ---- */

static void a_new_cluster_is_ready_and_reports_nothing(void **state) {
    (void)state;
    struct rig *rig = rig_with_empty_store();
    connect_peer(rig, 'B', 0);
    peer_is(rig, 'B', REPLICA_LOST); /* B and C were wiped once before they had any data; this node has kept all */
    connect_peer(rig, 'C', 0);
    peer_is(rig, 'C', REPLICA_LOST);
    assert_int_equal(shard_health(rig->shard).readiness, READINESS_COMPARING); /* it cannot vote yet */
    peer_is_equal(rig, 'B');
    peer_is_equal(rig, 'C');
    pass_ms(rig, A_WHILE_MS);
    assert_int_equal(shard_health(rig->shard).readiness, READINESS_READY);
    assert_false(data_loss_is_open(rig->shard));
    rig_free(rig);
}

static void a_loss_is_reported_once_every_owner_has_lost_its_replica(void **state) {
    (void)state;
    struct rig *rig = rig_replaced();
    assert_int_equal(rig->replica_states_told['B' - 'A'], ring_partition_count(rig->ring));
    peer_is(rig, 'B', REPLICA_LOST);
    peer_is(rig, 'C', REPLICA_UNVERIFIED);
    peer_is_equal(rig, 'B');
    peer_is_equal(rig, 'C');
    assert_false(data_loss_is_open(rig->shard));
    peer_is(rig, 'C', REPLICA_LOST);
    assert_true(data_loss_is_open(rig->shard));
    assert_int_equal(shard_lost_partitions(rig->shard), ring_partition_count(rig->ring));
    assert_int_equal(rig->replica_states_told['B' - 'A'], 0);
    rig_free(rig);
}

static void wiped_founders_give_later_members_time_to_connect(void **state) {
    (void)state;
    struct rig *rig = rig_with_empty_store();
    for (const char *peer = "BC"; *peer != '\0'; peer++) {
        connect_peer(rig, *peer, EARLIER_STORE);
        peer_is(rig, *peer, REPLICA_LOST);
        peer_is_equal(rig, *peer);
    }
    assert_false(data_loss_is_open(rig->shard));
    assert_int_equal(shard_health(rig->shard).readiness, READINESS_REFILLING);
    pass_ms(rig, RECOVERY_CONNECT_MS);
    assert_true(data_loss_is_open(rig->shard));
    rig_free(rig);
}

static void a_replica_that_was_refilled_in_time_prevents_the_report(void **state) {
    (void)state;
    struct rig *rig = rig_replaced();
    peer_is(rig, 'B', REPLICA_LOST);
    peer_is_equal(rig, 'C');
    peer_is(rig, 'C', REPLICA_LOST);
    assert_false(data_loss_is_open(rig->shard));
    rig_free(rig);
}

static void an_owner_that_is_down_may_have_been_refilled(void **state) {
    (void)state;
    struct rig *rig = rig_replaced();
    peer_is(rig, 'B', REPLICA_LOST);
    peer_dies(rig, 'B');
    peer_is(rig, 'C', REPLICA_LOST);
    connect_peer(rig, 'B', 0); /* it says nothing, so its replicas are complete */
    assert_false(data_loss_is_open(rig->shard));
    rig_free(rig);
}

static void damage_on_the_last_complete_replica_is_a_loss(void **state) {
    (void)state;
    struct rig *rig = rig_new((struct rig_options){0});
    peer_is(rig, 'B', REPLICA_LOST);
    peer_is(rig, 'C', REPLICA_LOST);
    assert_false(data_loss_is_open(rig->shard));
    disk_holds(rig, "k", "b1=x");
    disk_damaged(rig, "k");
    peer_reads(rig, 'B', "k", NULL);
    pass_ms(rig, A_WHILE_MS);
    assert_int_equal(shard_lost_partitions(rig->shard), 1);
    rig_free(rig);
}

/* ---- the report ---- */

static void a_report_that_was_heard_is_stored_until_it_is_acknowledged(void **state) {
    (void)state;
    struct rig *first = rig_new((struct rig_options){0});
    peer_gossips(first, 'B', (struct member_condition){.loss = {.found_ms = 7}});
    struct rig *second = rig_new((struct rig_options){.data_loss = buffer_view(&first->disk.data_loss)});
    assert_true(data_loss_is_open(second->shard));
    client(second, "GRAMME.MEMBERS ACKNOWLEDGE-LOSS");
    says(second, "client: OK");
    struct rig *third = rig_new((struct rig_options){.data_loss = buffer_view(&second->disk.data_loss)});
    peer_gossips(third, 'B', (struct member_condition){.loss = {.found_ms = 7}}); /* B has not heard yet */
    assert_false(data_loss_is_open(third->shard));
    rig_free(first);
    rig_free(second);
    rig_free(third);
}

static void an_old_acknowledgement_with_a_later_timestamp_does_not_hide_a_new_loss(void **state) {
    (void)state;
    struct rig *rig = rig_replaced();
    peer_is(rig, 'B', REPLICA_LOST);
    peer_is(rig, 'C', REPLICA_LOST);
    uint64_t future_ms = rig->moment.wall.ms + 3600 * 1000;
    peer_gossips(rig, 'B', (struct member_condition){.loss = {future_ms, future_ms}});
    peer_gossips(rig, 'C', (struct member_condition){0});
    assert_true(data_loss_is_open(rig->shard));
    peer_gossips(rig, 'B', (struct member_condition){.loss = {future_ms + 1, future_ms + 1}});
    assert_false(data_loss_is_open(rig->shard));
    rig_free(rig);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_intact_node_is_ready_at_once_even_after_a_crash),
        cmocka_unit_test(the_first_node_of_a_new_cluster_does_not_wait_for_the_others),
        cmocka_unit_test(a_replacement_waits_for_every_owner_and_for_hints),
        cmocka_unit_test(after_a_crash_without_sync_a_node_waits_only_for_reachable_owners),
        cmocka_unit_test(an_owner_that_never_becomes_equal_does_not_keep_a_crashed_node_unready),
        cmocka_unit_test(a_new_cluster_is_ready_and_reports_nothing),
        cmocka_unit_test(a_loss_is_reported_once_every_owner_has_lost_its_replica),
        cmocka_unit_test(wiped_founders_give_later_members_time_to_connect),
        cmocka_unit_test(a_replica_that_was_refilled_in_time_prevents_the_report),
        cmocka_unit_test(an_owner_that_is_down_may_have_been_refilled),
        cmocka_unit_test(damage_on_the_last_complete_replica_is_a_loss),
        cmocka_unit_test(a_report_that_was_heard_is_stored_until_it_is_acknowledged),
        cmocka_unit_test(an_old_acknowledgement_with_a_later_timestamp_does_not_hide_a_new_loss),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
