/* The verbs that create a cluster, name its nodes and wait for it. */
#include "core/health.h"
#include "members/gossip/data_loss.h"
#include "sim/checkers/divergence.h"
#include "sim/play/player.h"
#include "sim/world/trace_line.h"
#include "sim/faults/upgrades.h"
#include "wire/events/key_event.h"

enum { POLL_MS = 100 };

/* Removes NAME=NUMBER from the options, so that the caller can report those that are left. */
static uint32_t take_option(struct player *player, struct view *options, const char *name, uint32_t otherwise) {
    struct buffer others = {0};
    uint32_t number = otherwise;
    while (options->size > 0) {
        const struct view option = play_take_word(options);
        struct view value = option;
        if (view_equal(play_take_until(&value, "="), view_of_string(name))) {
            number = (uint32_t)play_take_number(player, &value);
        } else {
            buffer_append_view(&others, option);
            buffer_append_byte(&others, ' ');
        }
    }
    *options = arena_copy(&player->texts, buffer_view(&others));
    buffer_release(&others);
    return number;
}

static struct cluster_options take_cluster_options(struct player *player, struct view *line) {
    struct cluster_options options = {.outline_bytes = 4096};
    const uint32_t shards = player->options->shard_count;
    options.shard_count = take_option(player, line, "shards", shards != 0 ? shards : 1);
    options.replica_count = take_option(player, line, "replicas", 3);
    options.partition_count = take_option(player, line, "partitions", 16);
    options.deadline_ms = take_option(player, line, "deadline-ms", 1000);
    options.max_requests = take_option(player, line, "max-requests", 4096);
    options.exchange_period_ms = take_option(player, line, "anti-entropy-ms", 5000);
    options.outbox_bytes = take_option(player, line, "outbox-bytes", 1000000);
    options.memory_limit = take_option(player, line, "memory-limit", 0);
    options.buffer_bytes = take_option(player, line, "cache-bytes", 1000000);
    options.ordering = take_option(player, line, "strict-ordering", 0) != 0 ? ORDERING_STRICT : ORDERING_BULK;
    options.slow_reads = take_option(player, line, "cold-reads", 0) != 0;
    options.notify_flags = take_option(player, line, "events", 0) != 0 ? NOTIFY_ALL | NOTIFY_KEYEVENT : 0;
    options.expiry_queue_bytes = take_option(player, line, "expiry-queue-bytes", 0);
    options.receipt_bytes = take_option(player, line, "receipt-bytes", 0);
    options.cpu_slowdown = take_option(player, line, "cpu-slowdown", 0);
    options.scan_records = take_option(player, line, "scan-records", 32);
    options.long_write_elements = take_option(player, line, "long-write-elements", 4096);
    options.tree_step_bytes = take_option(player, line, "tree-step-bytes", 256 * 1024);
    const uint32_t bytes = take_option(player, line, "tree-node-bytes", 1024);
    options.tree_limits = (struct forest_limits){.root_bytes = bytes, .leaf_bytes = bytes, .inner_bytes = 2 * bytes};
    return options;
}

static uint32_t name_nodes(struct player *player, struct view names) {
    const uint32_t before = player->name_count;
    while (names.size > 0) {
        play_name_node(player, play_take_word(&names), player->name_count);
    }
    return player->name_count - before;
}

static void lay_out(struct player *player, struct view names, struct cluster_options *options) {
    struct view members = play_take_until(&names, "+");
    struct region_layout layout = {0};
    for (; members.size > 0 && layout.founders < SIM_REGIONS_MAX; layout.founders++) {
        const uint32_t count = name_nodes(player, play_take_until(&members, "|"));
        layout.nodes[layout.founders] = count;
        layout.replicas[layout.founders] = count < options->replica_count ? count : options->replica_count;
        options->node_count += count;
    }
    options->spare_count = name_nodes(player, names);
    options->regions = layout.founders > 1 ? layout : (struct region_layout){0};
    if (members.size > 0 || options->node_count == 0 || options->shard_count - 1 >= SIM_SHARDS_MOST) {
        play_fail(player, "a cluster has 1 to %d regions, and a node 1 to %d shards", SIM_REGIONS_MAX, SIM_SHARDS_MOST);
    }
}

static void take_delays(struct player *player, struct view *line) {
    struct cluster *cluster = &player->cluster;
    const uint64_t jitter_ns = take_option(player, line, "jitter-us", 0) * NS_PER_US;
    const uint64_t region_ns = take_option(player, line, "region-delay-ms", 20) * NS_PER_MS;
    cluster->network.faults = (struct network_faults){.delay_least_ns = 200 * NS_PER_US, .delay_spread_ns = jitter_ns};
    cluster->disk = (struct disk_faults){
        .sync_least_ns = 500 * NS_PER_US, .sync_spread_ns = jitter_ns, .read_spread_ns = 200 * NS_PER_US};
    for (uint32_t from = 0; from < SIM_REGIONS_MAX; from++) {
        for (uint32_t to = 0; to < SIM_REGIONS_MAX; to++) {
            cluster->network.links[from][to].delay_ns = from != to ? region_ns : 0;
        }
    }
}

static void watch(void *self, struct sim_shard *shard, const struct trace_record *record) {
    struct player *player = self;
    if (world_traces(&player->world)) {
        trace_line(&player->world, shard->node->index, record);
    }
}

static void watch_summary(void *self, const struct node *node, const char *problem) {
    if (problem != NULL) {
        play_fail(self, "node %u %s", node->index, problem);
    }
}

static void report(void *self, const char *problem) {
    play_fail(self, "%s", problem);
}

static void ignore_node(void *self, struct node *node) {
    (void)self;
    (void)node;
}

static const char *why_not_converged(struct player *player) {
    struct cluster *cluster = &player->cluster;
    for (const struct node *node = cluster->nodes; node < cluster->nodes + cluster->node_count; node++) {
        if (node_takes_part(node) && !node_is_ready(node)) {
            return "a member is not ready";
        }
    }
    return steward_is_done(&player->steward) ? cluster_divergence(cluster) : "a membership change has not ended";
}

static void converge(struct player *player, struct view *line) {
    const uint64_t limit_ms = play_take_if(line, "within") ? play_take_duration_ms(player, line) : PLAY_PATIENCE_MS;
    const char *problem;
    uint64_t waited_ms = 0;
    do {
        play_pass_ms(player, POLL_MS);
        waited_ms += POLL_MS;
        problem = why_not_converged(player);
    } while (problem != NULL && waited_ms < limit_ms);
    if (problem != NULL) {
        play_fail(player, "%s", problem);
    }
}

static void create_cluster(struct player *player, struct view *line) {
    const struct view names = play_take_until(line, " with ");
    struct cluster_options options = take_cluster_options(player, line);
    struct cluster *cluster = &player->cluster;
    struct keyspace_table keyspaces;
    struct rng rng;
    lay_out(player, names, &options);
    if (player->world.failed) {
        return;
    }
    keyspace_table_init(&keyspaces);
    if (take_option(player, line, "linearizable", 0) != 0) {
        keyspace_make_linearizable(&keyspaces.keyspaces[0]);
        if (options.regions.founders > 0) {
            memcpy(keyspaces.keyspaces[0].regions.home, sim_region_name(0).data, sim_region_name(0).size);
        }
    }
    rng_init(&rng, take_option(player, line, "seed", 1));
    cluster_init(cluster, &player->world, options, &keyspaces, rng_split(&rng));
    cluster->mixes_protocols = false;
    cluster->trusts_own_clocks = take_option(player, line, "own-clocks", 0) != 0;
    cluster->watch = watch;
    cluster->watch_summary = watch_summary;
    cluster->report = report;
    cluster->watcher = player;
    take_delays(player, line);
    play_pass_ms(player, 1000); /* the core reads instant 0 as never */
    if (take_option(player, line, "upgraded", 0) != 0) {
        cluster->has_upgrade = true;
    } else if (take_option(player, line, "upgrading", 0) != 0) {
        upgrades_prepare(cluster);
    }
    for (struct node *node = cluster->nodes; node < cluster->nodes + options.node_count; node++) {
        node_start(node);
    }
    steward_init(&player->steward, &player->world, cluster, rng);
    player->steward.is_resting = true;
    player->steward.node_gone = player->steward.node_back = ignore_node;
    steward_start(&player->steward);
    play_pass_ms(player, 3000);
    converge(player, line);
}

static void name_replicas(struct player *player, struct view *line) {
    struct cluster *cluster = &player->cluster;
    const struct view key = play_take_word(line);
    struct region region = ring_home(cluster->ring);
    if (ring_has_regions(cluster->ring) &&
        !(play_take_if(line, "in") && ring_find_region(cluster->ring, play_take_word(line), &region))) {
        play_fail(player, "name a region, as in 'replicas KEY in r0 P Q R'");
        return;
    }
    struct ring *ring = ring_seen_from(cluster->ring, region);
    const struct member_index *members = ring_preference(ring, ring_partition_of_key(ring, key));
    for (size_t i = 0; i < ring_preference_length(ring) && line->size > 0; i++) {
        play_name_node(player, play_take_word(line), cluster_node_of_member(cluster, members[i])->index);
    }
    ring_free(ring);
}

static void name_entry_node(struct player *player, struct view *line) {
    struct cluster *cluster = &player->cluster;
    const struct node *asked = play_take_node(player, line);
    if (player->world.failed || !asked->is_up || !core_entry_node(asked->shards[0].shard).is_usable) {
        play_fail(player, "the node knows of no entry node");
        return;
    }
    const struct ring *ring = shard_ring(asked->shards[0].shard);
    const struct member_index entry = core_entry_node(asked->shards[0].shard).member;
    play_name_node(player, play_take_word(line), cluster_node_of(cluster, ring_member(ring, entry)->id)->index);
    for (size_t nth = 0; nth < ring_present_count(ring) && line->size > 0; nth++) {
        const struct member_index member = ring_nth_by_id(ring, nth);
        if (ring_is_local(ring, member) && !member_index_equal(member, entry)) {
            const struct node *node = cluster_node_of(cluster, ring_member(ring, member)->id);
            play_name_node(player, play_take_word(line), node->index);
        }
    }
}

static void pass_time(struct player *player, struct view *line) {
    play_pass_ms(player, play_take_duration_ms(player, line));
}

static void await_ready(struct player *player, struct node *node) {
    for (uint64_t waited_ms = 0; waited_ms < PLAY_PATIENCE_MS && !node_is_ready(node); waited_ms++) {
        play_pass_ms(player, 1);
    }
    if (!node_is_ready(node)) {
        play_fail(player, "node %u does not become ready", node->index);
    }
}

static void expect_not_ready(struct player *player, struct node *node) {
    if (node_is_ready(node)) {
        play_fail(player, "node %u is ready", node->index);
    }
}

static void await_caught_up(struct player *player, struct node *node) {
    for (uint64_t waited_ms = 0; waited_ms < PLAY_PATIENCE_MS && !node_passes_probe(node); waited_ms++) {
        play_pass_ms(player, 1);
    }
    if (!node_passes_probe(node)) {
        play_fail(player, "node %u does not catch up", node->index);
    }
}

static void expect_catching_up(struct player *player, struct node *node) {
    if (node_passes_probe(node)) {
        play_fail(player, "node %u passes its readiness probe", node->index);
    }
}

static void expect_impaired_member(struct player *player, struct node *node) {
    bool knows_one = false;
    for (uint16_t i = 0; node->is_up && i < ring_member_count(node->cluster->ring); i++) {
        knows_one |= core_member(node->shards[0].shard, (struct member_index){i}).is_impaired;
    }
    if (!knows_one) {
        play_fail(player, "node %u knows of no impaired member", node->index);
    }
}

static void expect_loss(struct player *player, struct node *node) {
    if (!node->is_up || !data_loss_is_open(node->shards[0].shard)) {
        play_fail(player, "node %u reports no lost data", node->index);
    }
}

static void expect_no_loss(struct player *player, struct node *node) {
    if (node->is_up && data_loss_is_open(node->shards[0].shard)) {
        play_fail(player, "node %u reports lost data", node->index);
    }
}

static void expect_nothing_reserved(struct player *player, struct node *node) {
    const struct memory_budget *budget = &node->memory_budget;
    size_t bytes = budget->mail_bytes;
    uint32_t permits = 0;
    for (enum memory_use use = 0; use < MEMORY_USE_COUNT; use++) {
        bytes += use != MEMORY_FOR_BACKLOG ? memory_budget_used(budget, use) : 0; /* measured, and not reserved */
    }
    for (enum memory_permit permit = 0; permit < PERMIT_COUNT; permit++) {
        permits += memory_permit_holder(budget, permit) != NULL ? 1 : 0;
    }
    if (bytes > 0 || permits > 0) {
        play_fail(player, "node %u has reserved %zu bytes and %u permits", node->index, bytes, permits);
    }
}

const struct verb play_cluster_verbs[] = {
    {"nodes", .run = create_cluster},
    {"replicas", .run = name_replicas},
    {"entry-node", .run = name_entry_node},
    {"wait", .run = pass_time},
    {"converge", .run = converge},
    {"ready", .on_node = await_ready},
    {"not-ready", .on_node = expect_not_ready},
    {"caught-up", .on_node = await_caught_up},
    {"catching-up", .on_node = expect_catching_up},
    {"knows-impaired", .on_node = expect_impaired_member},
    {"nothing-reserved", .on_node = expect_nothing_reserved},
    {"data-lost", .on_node = expect_loss},
    {"no-data-lost", .on_node = expect_no_loss},
    {0},
};
