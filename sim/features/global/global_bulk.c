/* Two endings of --global-tables with a second table, whose items are large enough to saturate a link or fill a disk.
 * Both finish by deleting that table region by region, and repeat each deletion as an SDK does after a lost reply. */
#include "sim/features/global/global_state.h"

#include "sim/world/disk_size.h"

#include <stdio.h>

enum { ITEM_BYTES = 4000, BACKLOG_ITEMS = 48, FILLING_ITEMS = 96, ROOM_BYTES = 150000 };
enum { QUIET_S = 5, REPEAT_S_MAX = 8, CROSSINGS_MAX = 3 };

#define BULK_TABLE "'TableName':'cargo'"
#define BULK_KEY   "'id':{'N':'%u'}"

static const char *find_inactive_replica(struct global_run *global) {
    const struct json_value *table =
        json_at(global_call(global, FIRST_HOME, "DescribeTable", "{" BULK_TABLE "}"), "Table");
    return global_listed_regions(table, "ACTIVE") == 0 ? "liveness: a new replica does not become ACTIVE" : NULL;
}

static void create_table(struct global_run *global) {
    global->bulk.region = region_draw(&global->run->regions, (1U << global->run->regions.count) - 2);
    (void)global_call(global, FIRST_HOME, "CreateTable",
                      "{" BULK_TABLE ",'AttributeDefinitions':[{'AttributeName':'id','AttributeType':'N'}],"
                      "'KeySchema':[{'AttributeName':'id','KeyType':'HASH'}],'BillingMode':'PAY_PER_REQUEST',"
                      "'Tags':[{'Key':'gramme:buckets','Value':'%u'}]}",
                      1U << global_draw(global, 5));
    (void)global_call(global, FIRST_HOME, "UpdateTable",
                      "{" BULK_TABLE ",'ReplicaUpdates':[{'Create':{'RegionName':'r%u'}}]}", global->bulk.region);
    global_await(global, find_inactive_replica, 1);
    feature_run_pass_s(global->run, 1);
}

/* The text is random, because shipments are compressed. Returns whether the write was accepted. */
static bool try_put(struct global_run *global, uint32_t region, uint32_t item) {
    char text[ITEM_BYTES];
    for (size_t i = 0; i < sizeof(text); i++) {
        text[i] = (char)('(' + global_draw(global, '[' - '(' + 1));
    }
    return global_try(global, region, "PutItem", "{" BULK_TABLE ",'Item':{" BULK_KEY ",'text':{'S':'%.*s'}}}", item,
                      ITEM_BYTES, text) == CALL_ACCEPTED;
}

static void put(struct global_run *global, uint32_t region, uint32_t item) {
    if (!try_put(global, region, item)) {
        feature_run_fail(global->run, global_problem_in(global, region, "liveness: a healthy replica refuses a write"));
    }
}

static int64_t count_items(struct global_run *global, uint32_t region) {
    return json_integer_at(
        global_call(global, region, "Scan", "{" BULK_TABLE ",'Select':'COUNT','ConsistentRead':true}"), "Count");
}

static const char *find_wrong_count(struct global_run *global) {
    const uint32_t regions[] = {FIRST_HOME, global->bulk.region};
    for (size_t i = 0; i < 2; i++) {
        if (count_items(global, regions[i]) != global->bulk.item_count) {
            return global_problem_in(global, regions[i], "liveness: a replica does not get the writes of another");
        }
    }
    return NULL;
}

/* ---- deleting the table ---- */

static const char *find_table(struct global_run *global) {
    const enum api_outcome outcome = global_try(global, global->bulk.region, "DescribeTable", "{" BULK_TABLE "}");
    return outcome != CALL_REJECTED ? "global: a region still finds a table after its DeleteTable" : NULL;
}

static const char *find_listed_replica(struct global_run *global) {
    const struct json_value *table =
        json_at(global_call(global, FIRST_HOME, "DescribeTable", "{" BULK_TABLE "}"), "Table");
    return global_listed_regions(table, NULL) != 0 ? "liveness: a replica is not removed" : NULL;
}

static void delete_replica(struct global_run *global) {
    (void)global_call(global, global->bulk.region, "DeleteTable", "{" BULK_TABLE "}");
    feature_run_pass_s(global->run, global_draw(global, REPEAT_S_MAX));
    (void)global_try(global, global->bulk.region, "DeleteTable", "{" BULK_TABLE "}");
    global_await(global, find_listed_replica, 1);
    global_await(global, find_table, 1);
    if (global_try(global, global->bulk.region, "DeleteTable", "{" BULK_TABLE "}") != CALL_REJECTED) {
        feature_run_fail(global->run, "global: a repeated DeleteTable is accepted after its replica has gone");
    }
    if (count_items(global, FIRST_HOME) != global->bulk.item_count) {
        feature_run_fail(global->run, "global: deleting a replica has changed the items of another");
    }
}

/* ---- a narrow link ---- */

static void set_bandwidth(struct global_run *global, uint32_t bytes_per_ms) {
    struct network *network = &global->run->cluster.network;
    network->links[global->bulk.region][FIRST_HOME].bytes_per_ms = bytes_per_ms;
    network->links[FIRST_HOME][global->bulk.region].bytes_per_ms = bytes_per_ms;
}

static const char *find_stalled_backlog(struct global_run *global) {
    const int64_t before = global->bulk.arrived_count;
    global->bulk.arrived_count = count_items(global, FIRST_HOME);
    return global->bulk.arrived_count > before ? NULL : "liveness: a backlog makes no progress on a narrow link";
}

/* The simulated link delivers everything within seconds, however much is sent, so the time of arrival proves little.
 * What counts is how often the backlog crosses. Heartbeats and syncs are measured afterwards, and subtracted. */
void global_bulk_cross_narrow_link(struct global_run *global) {
    struct feature_run *run = global->run;
    const uint32_t bytes_per_ms = 2U << global_draw(global, 4);
    feature_run_describe(run, " backlog-at=%ukB/s", bytes_per_ms);
    create_table(global);
    const uint32_t region = global->bulk.region;
    global_set_cut_off(global, region, true);
    for (; global->bulk.item_count < BACKLOG_ITEMS && !run->world.failed; global->bulk.item_count++) {
        put(global, region, global->bulk.item_count);
    }
    const uint64_t *sent = &run->cluster.network.crossed_bytes[region][FIRST_HOME];
    const uint64_t sent_before = *sent;
    const struct instant began = run->world.now;
    set_bandwidth(global, bytes_per_ms);
    global_set_cut_off(global, region, false);
    while (global->bulk.arrived_count < BACKLOG_ITEMS && !run->world.failed) {
        global_await(global, find_stalled_backlog, 2);
    }
    const uint64_t seconds = (run->world.now.ns - began.ns) / NS_PER_S + 1;
    const uint64_t with_backlog = *sent - sent_before;
    set_bandwidth(global, 0);
    feature_run_pass_s(run, QUIET_S);
    const uint64_t quiet_before = *sent;
    feature_run_pass_s(run, QUIET_S);
    const uint64_t other_bytes = (*sent - quiet_before) * seconds / QUIET_S;
    world_trace(&run->world, "%llu bytes have crossed in %llu s, of which others have sent about %llu",
                (unsigned long long)with_backlog, (unsigned long long)seconds, (unsigned long long)other_bytes);
    if (with_backlog > other_bytes + CROSSINGS_MAX * BACKLOG_ITEMS * ITEM_BYTES) {
        feature_run_fail(run, "global: a backlog crosses a narrow link again and again");
    }
    delete_replica(global);
}

/* ---- a full disk ---- */

/* The reserves (base/load/disk_space.c) grow with the size, so it is found by trying. */
static void leave_little_room(struct node *node) {
    for (uint64_t bytes = memory_leaf_bytes(node->leaf);
         disk_space_until(&node->disk_space, SPACE_FULL) < ROOM_BYTES || node->disk_space.total_bytes == 0;
         bytes += ROOM_BYTES / 8) {
        node_set_disk_size(node, bytes);
    }
}

static const char *find_full_disk(struct global_run *global) {
    const struct cluster *cluster = &global->run->cluster;
    for (const struct node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        feature_run_fail(global->run, node_disk_overflows(node) ? "G34: a node has used up its reserve" : NULL);
        if (disk_space_until(&node->disk_space, SPACE_FULL) < ROOM_BYTES / 4) {
            return "G34: a disk stays full although its items were deleted";
        }
    }
    return NULL;
}

/* Either of the two regions has the small disks, and either has the application. */
void global_bulk_fill_disks(struct global_run *global) {
    struct feature_run *run = global->run;
    create_table(global);
    const uint32_t small = global_draw(global, 2) == 0 ? FIRST_HOME : global->bulk.region;
    const uint32_t writer = global_draw(global, 2) == 0 ? FIRST_HOME : global->bulk.region;
    for (struct node *node = run->cluster.nodes; node < run->cluster.nodes + run->cluster.node_count; node++) {
        if (node->region == small && node_takes_part(node)) {
            leave_little_room(node);
        }
    }
    uint32_t tried = 0;
    for (bool fits = true; fits && tried < FILLING_ITEMS && !run->world.failed; tried++) {
        fits = try_put(global, writer, tried);
        world_run(&run->world, instant_after_ms(run->world.now, global_draw(global, 100)));
    }
    feature_run_pass_s(run, 2);
    feature_run_describe(run, " r%u-%s-r%u", writer, find_full_disk(global) != NULL ? "fills" : "fits-into", small);
    for (uint32_t item = 0; item < tried && !run->world.failed; item++) {
        (void)global_call(global, writer, "DeleteItem", "{" BULK_TABLE ",'Key':{" BULK_KEY "}}", item);
    }
    global_await(global, find_wrong_count, 2);
    global_await(global, find_full_disk, 2);
    feature_run_pass_s(run, QUIET_S);
    put(global, small, global->bulk.item_count++);
    global_await(global, find_wrong_count, 2);
    delete_replica(global);
}
