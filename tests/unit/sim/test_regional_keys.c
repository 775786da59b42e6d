/* Regional keys, the losses of regions and the lag of global tables, without the table layer. The simulator checks
 * throughout that no regional key leaves its region (sim/regions/regional_keys.h). */
#include "regional_rig.h"

#include "regions/shipping.h"
#include "shared/shard_state.h"
#include "sim/world/node_findings.h"
#include "sim/regions/regional_keys.h"
#include "types/type_call.h"
#include "version/object_codec.h"
#include "version/shown.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

enum { KEYS = 24, LARGE_KEY = 100, FOUNDERS = NODES_OF_R0 | NODES_OF_R1 };

static struct operation put_of(struct view key, struct view value) {
    return (struct operation){.kind = OPERATION_PUT, .flags = OPERATION_PLAIN, .key = key, .value = value};
}

static struct operation deletion_of(struct view key) {
    return (struct operation){.kind = OPERATION_PUT, .flags = OPERATION_PLAIN | OPERATION_TOMBSTONE, .key = key};
}

static struct operation read_of(struct view key, bool asks_one) {
    return (struct operation){
        .kind = OPERATION_READ, .key = key, .read_quorum = asks_one, .primary_read_quorum = asks_one};
}

static void expect_done(struct rig *rig, uint32_t node, struct operation operation) {
    if (rig_call(rig, node, operation) != OUTCOME_DONE) {
        fail_msg("outcome %d: %.*s", rig->result.outcome, (int)rig->result.detail.size,
                 (const char *)rig->result.detail.data);
    }
}

static void expect_read(struct rig *rig, uint32_t node, struct operation read, struct view value) {
    struct object object;
    expect_done(rig, node, read);
    assert_true(object_decode(rig->result.object, &rig->arena, &object));
    const struct value *shown = object_shown(&object, node_wall(&rig->cluster.nodes[node]), &rig->arena);
    assert_true(shown != NULL && view_equal(shown->bytes, value));
}

static void expect_refused_at_once(struct rig *rig, uint32_t node, struct operation operation) {
    rig_submit(rig, node, operation);
    assert_true(rig->has_result);
    assert_int_equal(rig->result.outcome, OUTCOME_NOREPLICAS);
}

/* Writes strings to most partitions, and a hash that has tree nodes. */
static void fill(struct rig *rig, uint32_t node, const char *region, struct view value) {
    for (uint32_t i = 0; i < KEYS; i++) {
        struct buffer encoded = {0};
        expect_done(rig, node, put_of(rig_key(rig, region, i), value));
        type_arguments_encode(&encoded, (struct view[]){VIEW("hset"), VIEW(""), rig_key(rig, "field", i), value}, 4, 2);
        expect_done(rig, node,
                    (struct operation){.kind = OPERATION_UPDATE,
                                       .key = rig_key(rig, region, LARGE_KEY),
                                       .value = arena_adopt(&rig->arena, &encoded)});
        assert_true(view_starts_with(rig->result.object, VIEW(":")));
    }
}

struct metric_sum {
    struct view name;
    uint64_t value;
};

static void add_metric(void *self, struct view name, enum figure_kind kind, uint64_t value) {
    struct metric_sum *sum = self;
    (void)kind;
    sum->value += view_equal(name, sum->name) ? value : 0;
}

static uint64_t total(struct rig *rig, const char *name) {
    struct metric_sum sum = {view_of_string(name), 0};
    for (const struct node *node = rig->cluster.nodes; node < rig->cluster.nodes + RIG_NODES; node++) {
        for (uint32_t i = 0; node->is_up && i < node->shard_count; i++) {
            core_list_metrics(node->shards[i].shard, &(struct figure_list){&sum, add_metric});
        }
    }
    return sum.value;
}

static struct shard *core_of(struct rig *rig, uint32_t node, uint32_t shard) {
    return rig->cluster.nodes[node].shards[shard].shard;
}

/* ---- regional keys ---- */

static void any_node_reaches_the_keys_of_a_region(void **state) {
    struct rig *rig = rig_new(state);
    const struct view a = rig_key(rig, "r1", 1);
    const struct view b = rig_key(rig, "r1", 2);
    for (uint32_t node = 0; node < R2; node++) {
        const struct view value = rig_key(rig, "value", node);
        expect_done(rig, node, rig_set_both(rig, a, b, value));
        expect_read(rig, R2 - 1 - node, read_of(b, false), value);
        rig_pass_ms(rig, 100);
        expect_read(rig, node, read_of(a, true), value);
    }
    assert_int_equal(rig_holders(rig, a), cluster_replicas(&rig->cluster, a));
    struct operation inspect = {
        .kind = OPERATION_INSPECT, .key = a, .target = rig->cluster.nodes[__builtin_ctz(rig_holders(rig, a))].id};
    expect_done(rig, R0, inspect);
    assert_true(rig->result.object.size > 0);
    inspect.target = rig->cluster.nodes[R0].id;
    expect_refused_at_once(rig, R0, inspect);

    assert_int_equal(rig_call(rig, R1, rig_set_both(rig, a, rig_key(rig, "r0", 1), VIEW("v"))), OUTCOME_REFUSED);
    assert_int_not_equal(rig_call(rig, R0, rig_set_both(rig, rig_key(rig, "", 1), rig_key(rig, "r2", 1), VIEW("v"))),
                         OUTCOME_DONE);
    expect_refused_at_once(rig, R0, put_of(rig_key(rig, "r2", 1), VIEW("v")));
    expect_refused_at_once(rig, R1, read_of(rig_key(rig, "r2", 1), true));

    /* In the tables' home, only the shared key of a transaction is shipped. */
    expect_done(rig, R1, rig_set_both(rig, rig_key(rig, "r0", 1), rig_key(rig, "", 1), VIEW("v")));
    rig_converge(rig);
    assert_int_equal(rig_holders(rig, rig_key(rig, "r0", 1)), NODES_OF_R0);
    assert_int_equal(__builtin_popcount(rig_holders(rig, rig_key(rig, "", 1))), 6);
}

static void a_region_serves_them_while_it_is_cut_off(void **state) {
    struct rig *rig = rig_new(state);
    fill(rig, R0, "", VIEW("v"));
    fill(rig, R1, "r1", VIEW("old"));
    rig_pass_ms(rig, 2000);
    rig_cut_off(rig, NODES_OF_R1);
    rig_pass_ms(rig, 3000);
    fill(rig, R1, "r1", VIEW("new"));
    rig_crash(rig, 1U << (R1 + 1), false);
    for (uint32_t i = 0; i < 300; i++) {
        rig_submit(rig, R1, put_of(rig_key(rig, "r1", 1 + i % KEYS), VIEW("new")));
        rig_pass_ms(rig, 10);
    }
    assert_false(shipping_has_backlog(core_of(rig, R1, 0)) || shipping_has_backlog(core_of(rig, R1, 1)));

    rig_crash(rig, NODES_OF_R1 & ~(1U << (R1 + 1)), false);
    rig_start(rig, NODES_OF_R1);
    rig_pass_ms(rig, 6000);
    expect_read(rig, R1, read_of(rig_key(rig, "r1", 0), false), VIEW("new"));
    fill(rig, R1, "r1", VIEW("newer"));
    assert_int_not_equal(rig_call(rig, R0, read_of(rig_key(rig, "r1", 0), true)), OUTCOME_DONE);
    network_heal(&rig->cluster.network);
    rig_converge(rig);
    assert_int_equal(core_region_lost_ms(core_of(rig, R1, 0), VIEW("r1")), 0);
}

/* Trees are kept up by writes, loaded after a restart, built after a wipe, and scrubbed. */
static void syncs_between_regions_find_nothing_to_do(void **state) {
    struct rig *rig = rig_new(state);
    fill(rig, R0, "", VIEW("v"));
    fill(rig, R0, "r0", VIEW("v"));
    fill(rig, R1, "r1", VIEW("v"));
    rig_pass_ms(rig, 2000);
    rig_crash(rig, FOUNDERS & ~(1U << R1), false);
    rig_crash(rig, 1U << R1, true);
    rig_start(rig, FOUNDERS);
    rig_converge(rig);
    assert_true(total(rig, "gramme_trees_kept") > 0);
    rig->cluster.network.rules[rig->cluster.network.rule_count++] =
        (struct message_rule){FATE_DROPPED, MESSAGE_SHIPMENT, FOUNDERS, FOUNDERS};
    rig_pass_ms(rig, 2 * SIM_SCRUB_PERIOD_MS);
    for (uint32_t node = 0; node < R2; node++) {
        assert_false(shipping_has_backlog(core_of(rig, node, 0)));
    }
    /* Here the segments differ, so the syncs scan past regional keys. */
    for (uint32_t i = 0; i < 200; i++) {
        expect_done(rig, R0, put_of(rig_key(rig, i % 2 == 0 ? "" : "r0", ONE_SLOT + i), VIEW("w")));
    }
    rig->cluster.network.rule_count = 0;
    rig_crash(rig, NODES_OF_R0, false);
    rig_start(rig, NODES_OF_R0);
    rig_converge(rig);
}

static void a_region_purges_them_by_itself(void **state) {
    struct rig *rig = rig_new(state);
    for (uint32_t i = 0; i < 3 * KEYS; i++) {
        struct operation put = put_of(rig_key(rig, (const char *[]){"", "r0", "r1"}[i % 3], i / 3), VIEW("v"));
        put.expires_at_ms = i < KEYS ? node_wall_ms(&rig->cluster.nodes[R0]) + 1000 : 0;
        expect_done(rig, R0, put);
        if (i >= KEYS) {
            expect_done(rig, R0, deletion_of(put.key));
        }
    }
    rig_pass_ms(rig, 200000);
    for (uint32_t i = 0; i < 3 * KEYS; i++) {
        assert_int_equal(rig_holders(rig, rig_key(rig, (const char *[]){"", "r0", "r1"}[i % 3], i / 3)), 0);
    }
}

static void a_region_frees_their_expired_values_while_purging_is_blocked(void **state) {
    struct rig *rig = rig_new(state);
    struct operation put = put_of(rig_key(rig, "r1", 0), VIEW("v"));
    put.expires_at_ms = node_wall_ms(&rig->cluster.nodes[R0]) + 1000;
    expect_done(rig, R1, put);
    rig_crash(rig, 1U << R0, false);
    rig_pass_ms(rig, 200000);
    assert_int_equal(total(rig, "gramme_expired_values_freed"), 3);
}

static void they_are_served_while_the_tables_move_home(void **state) {
    struct rig *rig = rig_new(state);
    rig_set_home(rig, "r1");
    rig_pass_ms(rig, 200);
    assert_int_equal(rig_call(rig, R0, put_of(rig_key(rig, "", 0), VIEW("v"))), OUTCOME_REFUSED);
    fill(rig, R0, "r0", VIEW("v"));
    expect_done(rig, R1, rig_set_both(rig, rig_key(rig, "r1", 0), rig_key(rig, "r1", 1), VIEW("v")));
    assert_true(core_cluster(core_of(rig, R1, 0)).keyspaces->keyspaces[1].is_switching);
    for (uint32_t i = 0; i < 200; i++) {
        expect_done(rig, R1, put_of(rig_key(rig, "r0", 0), VIEW("w")));
    }
    expect_done(rig, R0, put_of(rig_key(rig, "", 0), VIEW("v")));
    rig_converge(rig);
}

/* Transactions go on in r1 while it is removed, so its leaders still have writes to merge when it stops serving. */
static void they_stay_behind_when_regions_come_and_go(void **state) {
    struct rig *rig = rig_new(state);
    fill(rig, R0, "r0", VIEW("v"));
    fill(rig, R1, "r1", VIEW("v"));
    rig_change_members(rig, " REGION r2 3", "JOIN", NODES_OF_R2);
    expect_refused_at_once(rig, R0, put_of(rig_key(rig, "r2", 0), VIEW("v")));
    rig_converge(rig);
    fill(rig, R0, "r2", VIEW("v"));
    assert_int_equal(core_region_lost_ms(core_of(rig, R0, 0), VIEW("r2")), 0);

    rig->cluster.disk.sync_least_ns = 10 * NS_PER_MS;
    for (uint32_t i = 0; i < 45; i++) { /* some of their purges are under way when the region stops serving */
        const struct view key = rig_key(rig, "r1", LARGE_KEY + 1 + i);
        expect_done(rig, R1, put_of(key, VIEW("v")));
        expect_done(rig, R1, deletion_of(key));
        rig_pass_ms(rig, 100);
    }
    rig_change_members(rig, "", "LEAVE", NODES_OF_R1);
    for (uint32_t i = 0; ring_phase(rig->cluster.ring) != RING_SETTLING && i < 30000; i++) {
        rig_submit(rig, R1 + i % 4,
                   rig_set_both(rig, rig_key(rig, "r1", 1000 + i), rig_key(rig, "r1", 100000 + i), VIEW("w")));
        rig_pass_ms(rig, 2);
    }
    rig_converge(rig);
    expect_refused_at_once(rig, R0, read_of(rig_key(rig, "r1", 0), false));
    expect_read(rig, R0, read_of(rig_key(rig, "r2", 0), false), VIEW("v"));
    assert_true(core_region_lost_ms(core_of(rig, R0, 0), VIEW("r1")) > 0);
    assert_false(node_has_finding(&rig->cluster.nodes[R0], FINDING_MAJORITY_LOST));
}

static void the_checker_notices_a_key_in_another_region(void **state) {
    struct rig *rig = rig_new(state);
    regional_keys_check_stored(&rig->cluster.nodes[R1], rig_key(rig, "r1", 0));
    assert_false(rig->world.failed);
    regional_keys_check_stored(&rig->cluster.nodes[R0], rig_key(rig, "r1", 0));
    assert_true(rig->world.failed);
}

/* ---- losses and lag ---- */

/* All shards of the nodes must agree. */
static uint64_t lost_ms(struct rig *rig, uint32_t nodes, const char *region) {
    const uint64_t ms = core_region_lost_ms(core_of(rig, (uint32_t)__builtin_ctz(nodes), 0), view_of_string(region));
    for (; nodes != 0; nodes &= nodes - 1) {
        for (uint32_t i = 0; i < rig->cluster.options.shard_count; i++) {
            assert_int_equal(
                core_region_lost_ms(core_of(rig, (uint32_t)__builtin_ctz(nodes), i), view_of_string(region)), ms);
        }
    }
    return ms;
}

static void wipe_and_refill(struct rig *rig, uint32_t nodes) {
    rig_crash(rig, nodes, true);
    rig_start(rig, nodes);
    rig_pass_ms(rig, 10000);
    rig_converge(rig);
}

static void a_loss_concerns_only_its_region(void **state) {
    struct rig *rig = rig_new(state);
    const uint64_t revision = core_loss_revision(core_of(rig, R0, 1));
    wipe_and_refill(rig, 1U << R1);
    assert_int_equal(lost_ms(rig, FOUNDERS, "r1"), 0);
    wipe_and_refill(rig, 3U << R1);
    const uint64_t first_ms = lost_ms(rig, FOUNDERS, "r1");
    assert_true(first_ms > 0 && core_loss_revision(core_of(rig, R0, 1)) != revision);
    assert_false(node_has_finding(&rig->cluster.nodes[R0], FINDING_MAJORITY_LOST));

    /* Only r0 remembers that r1 has had regional keys. */
    fill(rig, R1, "r1", VIEW("v"));
    rig_pass_ms(rig, 3000);
    wipe_and_refill(rig, NODES_OF_R1);
    const uint64_t second_ms = lost_ms(rig, FOUNDERS, "r1");
    assert_true(second_ms > first_ms);
    assert_true(node_has_finding(&rig->cluster.nodes[R0], FINDING_MAJORITY_LOST));

    rig_crash(rig, FOUNDERS, false);
    rig_start(rig, FOUNDERS);
    rig_pass_ms(rig, 3000);
    assert_int_equal(lost_ms(rig, FOUNDERS, "r1"), second_ms);
    assert_int_equal(lost_ms(rig, FOUNDERS, "r0"), 0);
    assert_int_equal(core_majority_lost_ms(core_of(rig, R0, 0)), 0);
}

static void a_region_knows_of_its_loss_before_it_serves(void **state) {
    struct rig *rig = rig_new(state);
    const struct view key = rig_key(rig, "r1", 0);
    expect_done(rig, R1, put_of(key, VIEW("v")));
    const uint32_t replicas = cluster_replicas(&rig->cluster, key);
    rig_crash(rig, replicas & (replicas - 1), true);
    rig_start(rig, replicas & (replicas - 1));
    for (uint32_t i = 0; rig_call(rig, (uint32_t)__builtin_ctz(replicas), read_of(key, false)) != OUTCOME_DONE; i++) {
        assert_true(i < 20000);
        rig_pass_ms(rig, 1);
    }
    assert_true(lost_ms(rig, 1U << __builtin_ctz(replicas), "r1") > 0);
}

static void a_dead_region_is_a_loss(void **state) {
    struct rig *rig = rig_new(state);
    fill(rig, R1, "r1", VIEW("v"));
    rig_pass_ms(rig, 3000);
    rig_crash(rig, 3U << R1, false);
    rig_pass_ms(rig, 5000);
    assert_true(node_has_finding(&rig->cluster.nodes[R1 + 2], FINDING_NO_MAJORITY));
    rig_crash(rig, 3U << (R1 + 2), false);
    for (uint32_t node = R1; node < R2; node++) {
        rig->cluster.nodes[node].standing = NODE_OUT;
    }
    rig_change_members(rig, " FORCE", "DEAD", NODES_OF_R1);
    rig_pass_ms(rig, 3000);
    assert_true(lost_ms(rig, NODES_OF_R0, "r1") > 0);
    assert_int_equal(lost_ms(rig, NODES_OF_R0, "r0"), 0);
    assert_int_equal(core_majority_lost_ms(core_of(rig, R0, 0)), 0);
    assert_true(node_has_finding(&rig->cluster.nodes[R0], FINDING_MAJORITY_LOST));
    expect_refused_at_once(rig, R0, read_of(rig_key(rig, "r1", 0), false));
}

static void the_lag_of_the_tables_is_only_reported(void **state) {
    struct rig *rig = rig_new(state);
    core_set_table_lag(core_of(rig, R1 + 1, 1), VIEW("r0"), 15000);
    rig_pass_ms(rig, 2000);
    assert_true(node_has_finding(&rig->cluster.nodes[R0], FINDING_REGION_BEHIND));
    assert_false(shipping_has_backlog(core_of(rig, R1 + 1, 1)));
    core_set_table_lag(core_of(rig, R1 + 1, 1), VIEW("r0"), 0);
    rig_pass_ms(rig, 2000);
    assert_false(node_has_finding(&rig->cluster.nodes[R0], FINDING_REGION_BEHIND));
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(any_node_reaches_the_keys_of_a_region, rig_free),
        cmocka_unit_test_teardown(a_region_serves_them_while_it_is_cut_off, rig_free),
        cmocka_unit_test_teardown(syncs_between_regions_find_nothing_to_do, rig_free),
        cmocka_unit_test_teardown(a_region_purges_them_by_itself, rig_free),
        cmocka_unit_test_teardown(a_region_frees_their_expired_values_while_purging_is_blocked, rig_free),
        cmocka_unit_test_teardown(they_are_served_while_the_tables_move_home, rig_free),
        cmocka_unit_test_teardown(they_stay_behind_when_regions_come_and_go, rig_free),
        cmocka_unit_test_teardown(the_checker_notices_a_key_in_another_region, rig_free),
        cmocka_unit_test_teardown(a_loss_concerns_only_its_region, rig_free),
        cmocka_unit_test_teardown(a_region_knows_of_its_loss_before_it_serves, rig_free),
        cmocka_unit_test_teardown(a_dead_region_is_a_loss, rig_free),
        cmocka_unit_test_teardown(the_lag_of_the_tables_is_only_reported, rig_free),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
