/* What a node finds out about its store when it starts. */
#include "sim/world/memory_leaf.h"
#include "store/metadata.h"
#include "store/seal.h"
#include "store/store.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static const struct node_id node = {{1, 2, 3}};
static const struct node_id other_node = {{1, 2, 4}};
static const struct cluster_id cluster = {{9}};
static const struct cluster_id other_cluster = {{8}};

static struct store_birth open_as(struct memory_leaf *leaf, struct node_id as_node, struct cluster_id as_cluster) {
    struct leaf_port *port = memory_leaf_open_port(leaf);
    struct store_birth birth;
    assert_int_equal(
        store_open_metadata(port, &(struct store_opening){as_node, as_cluster, 7, 2, false, NULL, false}, &birth),
        LEAF_DONE);
    memory_leaf_close_port(port);
    return birth;
}

static void a_clean_stop_is_believed_once(void **state) {
    (void)state;
    struct memory_leaf *leaf = memory_leaf_new(MEMORY_LEAF_SIMULATED);
    struct store_birth birth = open_as(leaf, node, cluster);
    assert_true(birth.is_new && !birth.was_clean && !birth.is_foreign && birth.clock_floor.value == 0);
    struct leaf_port *port = memory_leaf_open_port(leaf);
    assert_int_equal(store_mark_clean_stop(port, 1), LEAF_DONE);
    memory_leaf_close_port(port);
    birth = open_as(leaf, node, cluster);
    assert_true(!birth.is_new && birth.was_clean);
    memory_leaf_crash(leaf, 0);
    birth = open_as(leaf, node, cluster);
    assert_true(!birth.is_new && !birth.was_clean);
    memory_leaf_free(leaf);
}

static void settle(struct memory_leaf *leaf, uint32_t shard_index) {
    struct leaf_port *port = memory_leaf_open_port(leaf);
    struct store *store = store_new(port, (struct store_options){.shard_index = shard_index});
    struct storage storage = store_storage(store);
    assert_int_equal(storage.remember_doubt(storage.self, &(struct doubt){0}), STORAGE_PENDING);
    store_end_turn(store);
    memory_leaf_complete_all(leaf);
    store_free(store);
    memory_leaf_close_port(port);
}

static void clean_stop(struct memory_leaf *leaf) {
    struct leaf_port *port = memory_leaf_open_port(leaf);
    assert_int_equal(store_mark_clean_stop(port, 1), LEAF_DONE);
    memory_leaf_close_port(port);
}

/* A new store lacks whatever its node had: until every shard was filled, whatever stops come between. */
static void doubt_outlives_stops_until_all_shards_settled_it(void **state) {
    (void)state;
    struct memory_leaf *leaf = memory_leaf_new(MEMORY_LEAF_SIMULATED);
    struct store_birth birth = open_as(leaf, node, cluster);
    assert_true(birth.doubts_all && birth.doubts_unsynced);
    settle(leaf, 0);
    clean_stop(leaf);
    birth = open_as(leaf, node, cluster); /* shard 1 had not settled */
    assert_true(birth.was_clean && birth.doubts_all);
    settle(leaf, 0);
    settle(leaf, 1);
    clean_stop(leaf);
    birth = open_as(leaf, node, cluster);
    assert_true(!birth.doubts_all && !birth.doubts_unsynced);
    memory_leaf_crash(leaf, 0);
    birth = open_as(leaf, node, cluster);
    assert_true(!birth.doubts_all && birth.doubts_unsynced);
    clean_stop(leaf);
    birth = open_as(leaf, node, cluster); /* a clean stop does not bring back what the crash before it took */
    assert_true(birth.was_clean && birth.doubts_unsynced);
    memory_leaf_wipe(leaf);
    assert_true(open_as(leaf, node, cluster).doubts_all);
    memory_leaf_free(leaf);
}

static void a_store_remembers_whether_it_is_new_or_damaged(void **state) {
    (void)state;
    struct memory_leaf *leaf = memory_leaf_new(MEMORY_LEAF_SIMULATED);
    assert_int_equal(open_as(leaf, node, cluster).refill_cause, REFILL_NEW_STORE);
    settle(leaf, 0);
    assert_int_equal(open_as(leaf, node, cluster).refill_cause, REFILL_NEW_STORE);
    settle(leaf, 0);
    settle(leaf, 1);
    struct leaf_port *port = memory_leaf_open_port(leaf);
    struct store *store = store_new(port, (struct store_options){0});
    struct storage storage = store_storage(store);
    assert_int_equal(storage.remember_doubt(storage.self, &(struct doubt){.is_total = true}), STORAGE_PENDING);
    store_end_turn(store);
    memory_leaf_complete_all(leaf);
    store_free(store);
    memory_leaf_close_port(port);
    for (int start = 0; start < 2; start++) {
        struct store_birth birth = open_as(leaf, node, cluster);
        assert_true(birth.doubts_all && birth.refill_cause == REFILL_DAMAGE);
    }
    memory_leaf_free(leaf);
}

static void remember_damage(struct memory_leaf *leaf, uint32_t shard_index, struct partition partition) {
    struct leaf_port *port = memory_leaf_open_port(leaf);
    struct store *store = store_new(port, (struct store_options){.shard_index = shard_index});
    struct doubt doubt = {0};
    (void)partition_set_add(&doubt.damaged, partition);
    assert_int_equal(store_storage(store).remember_doubt(store, &doubt), STORAGE_PENDING);
    store_end_turn(store);
    memory_leaf_complete_all(leaf);
    store_free(store);
    memory_leaf_close_port(port);
}

static void damaged_partitions_outlive_the_shards_that_found_them(void **state) {
    (void)state;
    struct memory_leaf *leaf = memory_leaf_new(MEMORY_LEAF_SIMULATED);
    const struct partition last = {PARTITION_COUNT_MOST - 1};
    (void)open_as(leaf, node, cluster);
    settle(leaf, 0);
    settle(leaf, 1);
    remember_damage(leaf, 1, (struct partition){9});
    remember_damage(leaf, 7, last);
    clean_stop(leaf);
    for (int crashes = 0; crashes < 2; crashes++) {
        const struct store_birth birth = open_as(leaf, node, cluster);
        assert_true(!birth.doubts_all && birth.doubts_unsynced == (crashes > 0));
        assert_true(birth.damaged.count == 2 && partition_set_has(&birth.damaged, last));
    }
    clean_stop(leaf);
    assert_true(open_as(leaf, node, cluster).doubts_unsynced);
    memory_leaf_free(leaf);
}

/* ---- keys that a crash may have lost ---- */

/* The default keyspace, and one for "cache:" with the given durability. */
static struct keyspace_table table_with_cache(uint64_t version, enum durability durability) {
    struct keyspace_table table;
    keyspace_table_init(&table);
    struct keyspace cache = table.keyspaces[0];
    memcpy(cache.prefix, "cache:", 6);
    cache.prefix_bytes = 6;
    cache.durability = durability;
    assert_true(keyspace_table_add(&table, &cache));
    table.version = version;
    return table;
}

static void change_keyspaces(struct memory_leaf *leaf, uint32_t shard_index, uint64_t version,
                             enum durability durability) {
    struct keyspace_table table = table_with_cache(version, durability);
    struct leaf_port *port = memory_leaf_open_port(leaf);
    struct store *store = store_new(port, (struct store_options){.shard_index = shard_index});
    struct storage storage = store_storage(store);
    struct buffer bytes = {0};
    keyspace_table_encode(&bytes, &table);
    assert_int_equal(storage.remember_keyspaces(storage.self, buffer_view(&bytes), 0), STORAGE_PENDING);
    store_end_turn(store);
    memory_leaf_complete_all(leaf);
    buffer_release(&bytes);
    store_free(store);
    memory_leaf_close_port(port);
}

/* Starts with "cache:" configured as given, and says which keys are in doubt: "none", "cache" or "all". */
static const char *start_with_cache(struct memory_leaf *leaf, enum durability durability) {
    struct keyspace_table configured = table_with_cache(0, durability);
    struct leaf_port *port = memory_leaf_open_port(leaf);
    struct store_birth birth;
    assert_int_equal(
        store_open_metadata(port, &(struct store_opening){node, cluster, 7, 2, false, &configured, false}, &birth),
        LEAF_DONE);
    memory_leaf_close_port(port);
    if (unsynced_keys_overlap(&birth.unsynced, &configured, &configured.keyspaces[0])) {
        return "all";
    }
    return unsynced_keys_overlap(&birth.unsynced, &configured, &configured.keyspaces[1]) ? "cache" : "none";
}

static void a_crash_puts_only_keys_in_doubt_that_the_last_run_did_not_sync(void **state) {
    (void)state;
    struct memory_leaf *leaf = memory_leaf_new(MEMORY_LEAF_SIMULATED);
    assert_string_equal(start_with_cache(leaf, DURABILITY_SYNC), "none");
    assert_string_equal(start_with_cache(leaf, DURABILITY_NONE), "none");
    assert_string_equal(start_with_cache(leaf, DURABILITY_SYNC), "cache"); /* the configuration was edited */
    assert_string_equal(start_with_cache(leaf, DURABILITY_SYNC), "cache"); /* and the node has not caught up */
    settle(leaf, 0);
    settle(leaf, 1);
    assert_string_equal(start_with_cache(leaf, DURABILITY_SYNC), "none");
    memory_leaf_free(leaf);
}

static void a_crash_during_a_keyspace_change_counts_the_table_of_each_shard(void **state) {
    (void)state;
    struct memory_leaf *leaf = memory_leaf_new(MEMORY_LEAF_SIMULATED);
    start_with_cache(leaf, DURABILITY_SYNC);
    change_keyspaces(leaf, 0, 1, DURABILITY_INTERVAL);
    change_keyspaces(leaf, 1, 1, DURABILITY_INTERVAL);
    change_keyspaces(leaf, 0, 2, DURABILITY_SYNC);
    assert_string_equal(start_with_cache(leaf, DURABILITY_SYNC), "cache");
    settle(leaf, 0);
    settle(leaf, 1);
    assert_string_equal(start_with_cache(leaf, DURABILITY_SYNC), "none"); /* both shards ran with version 2 */
    memory_leaf_free(leaf);
}

static void after_a_crash_of_an_older_version_changed_keyspaces_put_all_keys_in_doubt(void **state) {
    (void)state;
    struct memory_leaf *leaf = memory_leaf_new(MEMORY_LEAF_SIMULATED);
    start_with_cache(leaf, DURABILITY_NONE);
    memory_leaf_forget(leaf, LEAF_METADATA, VIEW("unsynced"));
    assert_string_equal(start_with_cache(leaf, DURABILITY_NONE), "cache");
    change_keyspaces(leaf, 0, 1, DURABILITY_SYNC);
    memory_leaf_forget(leaf, LEAF_METADATA, VIEW("unsynced"));
    assert_string_equal(start_with_cache(leaf, DURABILITY_NONE), "all");
    memory_leaf_free(leaf);
}

static void the_greatest_clock_bound_is_the_floor(void **state) {
    (void)state;
    struct memory_leaf *leaf = memory_leaf_new(MEMORY_LEAF_SIMULATED);
    open_as(leaf, node, cluster);
    const uint64_t bounds[] = {70000, 900000000, 3};
    for (uint32_t i = 0; i < 3; i++) {
        struct leaf_port *port = memory_leaf_open_port(leaf);
        struct store *store = store_new(port, (struct store_options){.shard_index = i});
        struct storage storage = store_storage(store);
        enum storage_status status = storage.remember_clock(storage.self, (struct hybrid_time){bounds[i]}, 77);
        assert_int_equal(status, STORAGE_PENDING);
        store_end_turn(store);
        memory_leaf_complete_all(leaf);
        struct store_event event;
        assert_false(store_next_event(store, &event)); /* it is yet to be synced */
        memory_leaf_complete_all(leaf);
        assert_true(store_next_event(store, &event));
        assert_int_equal(event.token, 77);
        assert_int_equal(event.status, STORAGE_FOUND);
        store_free(store);
    }
    memory_leaf_crash(leaf, 0);
    assert_int_equal(open_as(leaf, node, cluster).clock_floor.value, 900000000);
    memory_leaf_free(leaf);
}

static void remember_floors(struct memory_leaf *leaf, uint32_t shard, struct floors floors) {
    struct leaf_port *port = memory_leaf_open_port(leaf);
    struct store *store = store_new(port, (struct store_options){.shard_index = shard});
    struct storage storage = store_storage(store);
    assert_int_equal(storage.remember_flush(storage.self, &floors, 77), STORAGE_PENDING);
    store_end_turn(store);
    memory_leaf_complete_all(leaf);
    store_free(store);
}

static void floors_of_flushes_are_the_greatest_of_each_database(void **state) {
    (void)state;
    struct memory_leaf *leaf = memory_leaf_new(MEMORY_LEAF_SIMULATED);
    open_as(leaf, node, cluster);
    struct floors floors = floors_at(DATABASES_ALL, (struct hybrid_time){500});
    floors.of[3].value = 900;
    remember_floors(leaf, 0, floors);
    remember_floors(leaf, 1, floors_at(DATABASES_ALL, (struct hybrid_time){700}));
    memory_leaf_crash(leaf, 0);
    struct floors found = open_as(leaf, node, cluster).flush_floor;
    assert_true(found.of[0].value == 700 && found.of[3].value == 900 && found.of[15].value == 700);
    memory_leaf_free(leaf);
}

static void anothers_data_is_refused(void **state) {
    (void)state;
    struct memory_leaf *leaf = memory_leaf_new(MEMORY_LEAF_SIMULATED);
    open_as(leaf, node, cluster);
    assert_true(open_as(leaf, other_node, cluster).is_foreign);
    assert_true(open_as(leaf, node, other_cluster).is_foreign);
    assert_false(open_as(leaf, node, cluster).is_foreign);
    memory_leaf_free(leaf);
}

static void damaged_or_lost_metadata_is_refused(void **state) {
    (void)state;
    struct memory_leaf *leaf = memory_leaf_new(MEMORY_LEAF_SIMULATED);
    open_as(leaf, node, cluster);
    struct leaf_port *port = memory_leaf_open_port(leaf);
    struct store_birth birth;
    memory_leaf_corrupt(leaf, LEAF_METADATA, VIEW("identity"), 99);
    assert_int_equal(
        store_open_metadata(port, &(struct store_opening){node, cluster, 7, 2, false, NULL, false}, &birth),
        LEAF_FAILED);
    memory_leaf_corrupt(leaf, LEAF_METADATA, VIEW("identity"), 99);
    assert_int_equal(
        store_open_metadata(port, &(struct store_opening){node, cluster, 7, 2, false, NULL, false}, &birth), LEAF_DONE);
    struct leaf_batch batch = {0};
    leaf_batch_put(&batch, LEAF_OBJECTS, VIEW("some object"), VIEW("of somebody"));
    port->operations->submit(port, &batch, DURABILITY_SYNC, 0);
    leaf_batch_release(&batch);
    memory_leaf_forget(leaf, LEAF_METADATA, VIEW("identity"));
    assert_int_equal(
        store_open_metadata(port, &(struct store_opening){node, cluster, 7, 2, false, NULL, false}, &birth),
        LEAF_FAILED);
    memory_leaf_free(leaf);
}

static const struct leaf_port_operations *real_operations;

static enum leaf_status scan_no_trees(struct leaf_port *port, enum leaf_family family, struct view from, struct view to,
                                      bool (*visit)(void *self, struct view key, struct view value), void *self) {
    enum leaf_status status = real_operations->scan(port, family, from, to, visit, self);
    return view_equal(from, VIEW("tree")) ? LEAF_FAILED : status;
}

/* The few records beside them are what a node cannot start without. */
static void trees_that_cannot_be_read_keep_no_node_from_starting(void **state) {
    (void)state;
    struct memory_leaf *leaf = memory_leaf_new(MEMORY_LEAF_SIMULATED);
    struct store_birth birth = open_as(leaf, node, cluster);
    clean_stop(leaf);
    struct leaf_port *port = memory_leaf_open_port(leaf);
    struct leaf_port_operations operations = *port->operations;
    real_operations = port->operations;
    operations.scan = scan_no_trees;
    port->operations = &operations;
    assert_int_equal(
        store_open_metadata(port, &(struct store_opening){node, cluster, 7, 2, false, NULL, false}, &birth), LEAF_DONE);
    assert_true(birth.was_clean);
    memory_leaf_free(leaf);
}

static void write_both_families_and_condemn(struct memory_leaf *leaf) {
    struct leaf_port *port = memory_leaf_open_port(leaf);
    struct store *store = store_new(port, (struct store_options){.buffer_bytes = 1024});
    struct storage storage = store_storage(store);
    for (int family = STORAGE_OBJECTS; family <= STORAGE_HINTS; family++) {
        assert_int_equal(storage.write(storage.self, (enum storage_family)family, (struct partition){3}, VIEW("k"),
                                       VIEW("record"), DURABILITY_SYNC, 0),
                         STORAGE_PENDING);
    }
    assert_int_equal(storage.remember_membership(storage.self, STORAGE_MEMBERSHIP_ROLLED_BACK, (struct view){0}, 0),
                     STORAGE_PENDING);
    store_end_turn(store);
    memory_leaf_complete_all(leaf);
    store_free(store);
    memory_leaf_close_port(port);
}

/* Accepted, it is another store, of which nobody remembers anything; its hints are of before fences that passed. */
static void a_rolled_back_store_stays_one_until_it_is_accepted(void **state) {
    (void)state;
    struct memory_leaf *leaf = memory_leaf_new(MEMORY_LEAF_SIMULATED);
    struct store_birth birth = open_as(leaf, node, cluster);
    assert_false(birth.is_rolled_back);
    write_both_families_and_condemn(leaf);
    clean_stop(leaf);
    for (int start = 0; start < 2; start++) {
        birth = open_as(leaf, node, cluster);
        assert_true(birth.is_rolled_back && birth.lineage.store == 7);
        store_birth_release(&birth);
    }
    struct leaf_port *port = memory_leaf_open_port(leaf);
    struct store_opening opening = {node, cluster, 8, 2, true, NULL, false};
    assert_int_equal(store_open_metadata(port, &opening, &birth), LEAF_DONE);
    memory_leaf_close_port(port);
    assert_true(!birth.is_rolled_back && birth.doubts_all);
    assert_true(birth.lineage.store == 8 && birth.lineage.count == 1);
    assert_int_equal(memory_leaf_record_count(leaf, LEAF_OBJECTS), 1);
    assert_int_equal(memory_leaf_record_count(leaf, LEAF_HINTS), 0);
    store_birth_release(&birth);
    birth = open_as(leaf, node, cluster);
    assert_true(!birth.is_rolled_back && birth.lineage.store == 8 && birth.refill_cause == REFILL_OLDER_DATA);
    store_birth_release(&birth);
    memory_leaf_free(leaf);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_clean_stop_is_believed_once),
        cmocka_unit_test(doubt_outlives_stops_until_all_shards_settled_it),
        cmocka_unit_test(damaged_partitions_outlive_the_shards_that_found_them),
        cmocka_unit_test(a_store_remembers_whether_it_is_new_or_damaged),
        cmocka_unit_test(a_crash_puts_only_keys_in_doubt_that_the_last_run_did_not_sync),
        cmocka_unit_test(a_crash_during_a_keyspace_change_counts_the_table_of_each_shard),
        cmocka_unit_test(after_a_crash_of_an_older_version_changed_keyspaces_put_all_keys_in_doubt),
        cmocka_unit_test(the_greatest_clock_bound_is_the_floor),
        cmocka_unit_test(floors_of_flushes_are_the_greatest_of_each_database),
        cmocka_unit_test(anothers_data_is_refused),
        cmocka_unit_test(damaged_or_lost_metadata_is_refused),
        cmocka_unit_test(a_rolled_back_store_stays_one_until_it_is_accepted),
        cmocka_unit_test(trees_that_cannot_be_read_keep_no_node_from_starting),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
