/* One bucket of an original, and the versions that another replica would send it. */
#include "global/global.h"
#include "global/exchange.h"
#include "items/text.h"
#include "tables/recovery/history.h"
#include "tables/recovery/rebuild.h"

#include "tiny_cluster.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

enum { OWN_ID = 100, PEER_ID = 200, RESYNC = 5 };

struct rig {
    struct tiny_cluster *cluster;
    struct global_tables globals[TINY_NODES];
    struct arena arena;
    struct table_index primary;
    struct table_replica members[TABLE_REPLICAS_MAX];
    struct table table;
    struct result result;
    bool is_answered;
};

static int set_up(void **state) {
    struct rig *rig = *state = test_calloc(1, sizeof(*rig));
    rig->cluster = tiny_cluster_new();
    for (uint32_t i = 0; i < TINY_NODES; i++) {
        global_attach(&rig->globals[i], rig->cluster->nodes[i].shard);
    }
    rig->primary = (struct table_index){
        .id = OWN_ID, .keys = {{VIEW("k"), ATTRIBUTE_STRING}}, .key_count = 1, .partition_key_count = 1};
    rig->members[0] = (struct table_replica){.id = OWN_ID, .bucket_count = 1, .phase = REPLICA_ACTIVE};
    rig->members[1] = (struct table_replica){VIEW("west"), PEER_ID, .bucket_count = 1, .phase = REPLICA_ACTIVE};
    rig->table = (struct table){
        .name = VIEW("carts"),
        .bucket_count = 1,
        .version = RESYNC,
        .indexes = &rig->primary,
        .index_count = 1,
        .replicas = {.id = OWN_ID, .revision = RESYNC, .resync = RESYNC, .members = rig->members, .count = 2}};
    return 0;
}

static int tear_down(void **state) {
    struct rig *rig = *state;
    for (uint32_t i = 0; i < TINY_NODES; i++) {
        shard_stop(rig->cluster->nodes[i].shard);
        global_detach(&rig->globals[i]);
        shard_free(rig->cluster->nodes[i].shard);
        rig->cluster->nodes[i].shard = NULL;
    }
    tiny_cluster_free(rig->cluster);
    arena_release(&rig->arena);
    test_free(rig);
    return 0;
}

static void on_result(void *self, uint64_t token, const struct result *result) {
    struct rig *rig = self;
    (void)token;
    rig->result = (struct result){.outcome = result->outcome, .object = arena_copy(&rig->arena, result->object)};
    rig->is_answered = true;
}

static const struct result *run(struct rig *rig, struct operation operation) {
    const struct core_client client = {.self = rig, .complete = on_result};
    struct shard *shard = rig->cluster->nodes[0].shard;
    operation.deadline_ms = 1000;
    rig->is_answered = false;
    shard_begin_client_step(shard, rig->cluster->moment);
    core_submit(shard, &client, &operation, 0);
    shard_end_client_step(shard);
    while (!rig->is_answered) {
        tiny_cluster_run(rig->cluster, 1);
    }
    return &rig->result;
}

static struct exchange_reply exchange(struct rig *rig, struct exchange_request request) {
    request.resync = request.resync != 0 ? request.resync : rig->table.replicas.resync;
    request.peer_id = PEER_ID;
    return exchange_take_result(run(rig, exchange_operation(&rig->table, 0, &request, &rig->arena)));
}

static struct attribute item_of(struct rig *rig, int key) {
    const struct attribute value = {ATTRIBUTE_STRING, text_of_integer(&rig->arena, key)};
    return attribute_map_with(NO_ATTRIBUTE, VIEW("k"), value, &rig->arena);
}

static struct view name_of(struct rig *rig, int key) {
    return row_of_item(&rig->table, &rig->primary, item_of(rig, key), &rig->arena);
}

static void write_here(struct rig *rig, enum action_kind kind, int key) {
    struct action *action = &(struct action){.kind = kind, .table = &rig->table, .item = item_of(rig, key)};
    assert_int_equal(program_status(run(rig, actions_operation(&action, 1, VIEW(""), &rig->arena))->object),
                     BUCKET_DONE);
}

static struct exchange_request shipment(struct rig *rig, enum action_kind kind, uint64_t time_us, uint64_t epoch) {
    struct buffer versions = {0};
    write_sized(&versions, name_of(rig, 1));
    write_varint(&versions, time_us);
    write_varint(&versions, stamp_source(PEER_ID));
    write_sized(&versions, kind == ACTION_PUT ? item_of(rig, 1).bytes : VIEW(""));
    return (struct exchange_request){
        .command = EXCHANGE_APPLY, .epoch = epoch, .page.versions = arena_adopt(&rig->arena, &versions)};
}

static struct row_page rows_of(struct rig *rig, enum row_kind kind) {
    const struct row_range range = rows_of_kind(kind, 1, &rig->arena);
    struct operation read = rows_read_operation(bucket_key(&rig->table, &rig->primary, 0, &rig->arena),
                                                rows_query(&range, 1, &rig->arena), true);
    struct row_page page;
    assert_int_equal(rows_take_result(run(rig, read), &rig->arena, &page, 1).outcome, OUTCOME_DONE);
    return page;
}

static void upkeep(struct rig *rig) {
    const struct upkeep_request request = {.scope = UPKEEP_ALL};
    assert_int_equal(program_status(run(rig, upkeep_operation(&rig->table, 0, &request, &rig->arena))->object),
                     BUCKET_DONE);
}

static void allow_purge(struct rig *rig, uint64_t epoch) {
    const struct exchange_request mark = {.command = EXCHANGE_MARK, .epoch = epoch + 1, .purge_before = epoch};
    assert_int_equal(exchange(rig, mark).status, BUCKET_DONE);
}

static void the_later_version_wins_and_then_the_tombstone(void **state) {
    struct rig *rig = *state;
    assert_int_equal(exchange(rig, shipment(rig, ACTION_PUT, 20, 1)).status, BUCKET_DONE);
    assert_int_equal(exchange(rig, shipment(rig, ACTION_DELETE, 19, 1)).status, BUCKET_DONE);
    assert_int_equal(rows_of(rig, ROW_ITEM).total, 1);
    (void)exchange(rig, shipment(rig, ACTION_DELETE, 20, 1));
    (void)exchange(rig, shipment(rig, ACTION_PUT, 20, 1));
    assert_int_equal(rows_of(rig, ROW_ITEM).total, 0);
    assert_int_equal(rows_of(rig, ROW_CHANGE).total, 0);
}

static void a_delayed_shipment_does_not_revive_a_purged_item(void **state) {
    struct rig *rig = *state;
    (void)exchange(rig, shipment(rig, ACTION_DELETE, 20, 1));
    allow_purge(rig, 1);
    upkeep(rig);
    assert_int_equal(rows_of(rig, ROW_STAMP).total, 1); /* it is not from before that epoch */
    allow_purge(rig, 2);
    upkeep(rig);
    assert_int_equal(rows_of(rig, ROW_STAMP).total + rows_of(rig, ROW_TOMBSTONE).total, 0);
    const struct exchange_reply refusal = exchange(rig, shipment(rig, ACTION_PUT, 10, 2));
    assert_int_equal(refusal.status, BUCKET_REJECTED);
    assert_int_equal(refusal.epoch, 3);
    assert_int_equal(rows_of(rig, ROW_ITEM).total, 0);
}

static void a_resync_stops_the_purge_and_earlier_shipments(void **state) {
    struct rig *rig = *state;
    write_here(rig, ACTION_DELETE, 1);
    tiny_cluster_run(rig->cluster, 5);
    allow_purge(rig, 2);
    rig->table.replicas.resync = rig->table.replicas.revision = ++rig->table.version;
    upkeep(rig);
    assert_int_equal(rows_of(rig, ROW_TOMBSTONE).total, 1);
    struct exchange_request late = shipment(rig, ACTION_PUT, UINT64_MAX / 4, 9);
    late.resync = RESYNC;
    assert_int_equal(exchange(rig, late).status, BUCKET_REJECTED);
}

static void a_tombstone_from_the_future_waits(void **state) {
    struct rig *rig = *state;
    const uint64_t future_us = (rig->cluster->moment.wall.ms + 500) * US_PER_MS;
    (void)exchange(rig, shipment(rig, ACTION_DELETE, future_us, 1));
    allow_purge(rig, 2);
    upkeep(rig);
    assert_int_equal(rows_of(rig, ROW_TOMBSTONE).total, 1);
    tiny_cluster_run(rig->cluster, 600);
    allow_purge(rig, 4);
    upkeep(rig);
    assert_int_equal(rows_of(rig, ROW_TOMBSTONE).total, 0);
    /* Another replica may still have the tombstone, so a write must follow it although the clock is set back. */
    rig->cluster->moment.wall.ms -= 5000;
    tiny_cluster_run(rig->cluster, 1000);
    write_here(rig, ACTION_PUT, 1);
    const struct view item = row_page_value(rows_of(rig, ROW_ITEM));
    assert_true(stamp_of_rows(row_page_value(rows_of(rig, ROW_STAMP)), item).time_us > future_us);
}

static void a_cursor_gets_the_epoch_only_when_nothing_is_left(void **state) {
    enum { ITEMS = 600 };
    struct rig *rig = *state;
    struct exchange_request read = {.command = EXCHANGE_READ, .epoch = 1, .stores_cursor = true};
    read.cursor = exchange(rig, read).cursor;
    assert_int_equal(read.cursor.epoch, 1);
    for (int key = 0; key < ITEMS + 10; key++) {
        write_here(rig, ACTION_PUT, key % ITEMS);
    }
    assert_int_equal(rows_of(rig, ROW_CHANGE).total, ITEMS);
    read.epoch = 2;
    read.cursor = exchange(rig, read).cursor;
    assert_int_equal(read.cursor.epoch, 1);
    assert_int_equal(rows_of(rig, ROW_CHANGE).total, ITEMS); /* the peer has yet to confirm them */
    read.cursor = exchange(rig, read).cursor;
    assert_int_equal(read.cursor.epoch, 2);
    assert_true(exchange(rig, read).is_stored);
    assert_int_equal(rows_of(rig, ROW_CHANGE).total, 0);
}

static void a_stamp_of_another_item_does_not_count(void **state) {
    struct rig *rig = *state;
    (void)exchange(rig, shipment(rig, ACTION_PUT, 20, 1));
    const struct view stamp = row_page_value(rows_of(rig, ROW_STAMP));
    assert_int_equal(stamp_of_rows(stamp, item_of(rig, 1).bytes).time_us, 20);
    assert_int_equal(stamp_of_rows(stamp, item_of(rig, 2).bytes).time_us, 0);
    assert_int_equal(stamp_of_rows(stamp, VIEW("")).kind, VERSION_NONE);
}

static void a_replica_with_a_new_loss_takes_nothing(void **state) {
    struct rig *rig = *state;
    rig->table.version = first_version_after_loss(1000);
    assert_int_equal(exchange(rig, shipment(rig, ACTION_PUT, 20, 1)).status, BUCKET_REJECTED);
    rig->members[0].loss_ms = 1000;
    assert_int_equal(exchange(rig, shipment(rig, ACTION_PUT, 20, 1)).status, BUCKET_DONE);
}

static void local_indexes_are_repaired(void **state) {
    struct rig *rig = *state;
    struct table_index indexes[] = {rig->primary, rig->primary};
    struct buffer damage = {0};
    indexes[1].kind = INDEX_LOCAL;
    indexes[1].id = 1;
    rig->table.indexes = indexes;
    rig->table.index_count = 2;
    write_here(rig, ACTION_PUT, 1);
    const struct row right = rows_of(rig, ROW_LOCAL).rows[0];
    rows_add_change(&damage, right.name, VIEW(""));
    rows_add_change(&damage, row_of_item(&rig->table, &indexes[1], item_of(rig, 2), &rig->arena),
                    item_of(rig, 2).bytes);
    (void)run(rig, (struct operation){.kind = OPERATION_UPDATE,
                                      .key = bucket_key(&rig->table, indexes, 0, &rig->arena),
                                      .value = rows_update(arena_adopt(&rig->arena, &damage), &rig->arena)});
    assert_false(view_equal(rows_of(rig, ROW_LOCAL).rows[0].name, right.name));
    (void)run(rig, upkeep_operation(&rig->table, 0, &(struct upkeep_request){.scope = UPKEEP_REPAIRS}, &rig->arena));
    assert_int_equal(rows_of(rig, ROW_LOCAL).total, 1);
    assert_true(view_equal(rows_of(rig, ROW_LOCAL).rows[0].name, right.name));
}

#define WITH_RIG(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void) {
    const struct CMUnitTest tests[] = {
        WITH_RIG(the_later_version_wins_and_then_the_tombstone),
        WITH_RIG(a_delayed_shipment_does_not_revive_a_purged_item),
        WITH_RIG(a_resync_stops_the_purge_and_earlier_shipments),
        WITH_RIG(a_tombstone_from_the_future_waits),
        WITH_RIG(a_cursor_gets_the_epoch_only_when_nothing_is_left),
        WITH_RIG(a_stamp_of_another_item_does_not_count),
        WITH_RIG(a_replica_with_a_new_loss_takes_nothing),
        WITH_RIG(local_indexes_are_repaired),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
