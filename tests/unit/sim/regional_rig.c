#include "regional_rig.h"

#include "base/heap.h"
#include "ring/regional_key.h"
#include "sim/checkers/divergence.h"
#include "sim/checkers/final.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

enum { PROGRAM_SET_BOTH = 7, PATIENCE_MS = 120000, TREE_NODE_BYTES = 256 };

static void report(void *self, const char *problem) {
    struct rig *rig = self;
    if (!rig->world.failed) {
        (void)snprintf(rig->violation, sizeof(rig->violation), "%s", problem);
        rig->world.failed = true;
    }
}

static void watch(void *self, struct sim_shard *shard, const struct trace_record *record) {
    (void)shard;
    if (record->kind == TRACE_TREE_DIVERGED) {
        report(self, "a Merkle tree differs from its data");
    }
}

static void ignore_node(void *self, struct node *node) {
    (void)self;
    (void)node;
}

static void complete(void *self, uint64_t token, const struct result *result) {
    struct rig *rig = self;
    if (token == rig->tokens) {
        rig->has_result = true;
        rig->result = *result;
        rig->result.object = arena_copy(&rig->arena, result->object);
        rig->result.detail = arena_copy(&rig->arena, result->detail);
    }
}

static const struct cluster_options options = {
    .regions = {.founders = 2, .nodes = {3, 4, 3}, .replicas = {3, 3, 3}},
    .node_count = R2,
    .spare_count = RIG_NODES - R2,
    .shard_count = 2,
    .replica_count = 3,
    .partition_count = 16,
    .deadline_ms = 1000,
    .exchange_period_ms = 2000,
    .scan_records = 8,
    .max_requests = 1024,
    .outbox_bytes = 1000000,
    .buffer_bytes = 1000000,
    .outline_bytes = 4096,
    .tree_limits = {.root_bytes = TREE_NODE_BYTES, .leaf_bytes = TREE_NODE_BYTES, .inner_bytes = TREE_NODE_BYTES},
    .tree_step_bytes = 4096,
    .long_write_elements = 4096,
};

struct rig *rig_new(void **state) {
    struct rig *rig = *state = heap_take_zeroed(sizeof(*rig));
    struct cluster *cluster = &rig->cluster;
    struct keyspace_table keyspaces;
    struct rng rng;
    keyspace_table_init(&keyspaces);
    rng_init(&rng, 1);
    world_init(&rig->world);
    cluster_init(cluster, &rig->world, options, &keyspaces, rng_split(&rng));
    rig->client = (struct core_client){.self = rig, .complete = complete};
    cluster->mixes_protocols = false;
    cluster->watch = watch;
    cluster->report = report;
    cluster->watcher = rig;
    cluster->network.faults.delay_least_ns = 200 * NS_PER_US;
    cluster->disk.sync_least_ns = 500 * NS_PER_US;
    for (uint32_t pair = 0; pair < SIM_REGIONS_MAX * SIM_REGIONS_MAX; pair++) {
        const uint32_t from = pair / SIM_REGIONS_MAX;
        const uint32_t to = pair % SIM_REGIONS_MAX;
        cluster->network.links[from][to].delay_ns = from != to ? 20 * NS_PER_MS : 0;
    }
    rig_pass_ms(rig, 1000); /* the core reads instant 0 as never */
    rig_start(rig, NODES_OF_R0 | NODES_OF_R1);
    steward_init(&rig->steward, &rig->world, cluster, rng);
    rig->steward.is_resting = true;
    rig->steward.node_gone = rig->steward.node_back = ignore_node;
    steward_start(&rig->steward);
    rig_pass_ms(rig, 3000);
    rig_set_home(rig, "r0");
    while (!rig->has_result) {
        rig_pass_ms(rig, 100);
    }
    assert_int_equal(rig->result.outcome, OUTCOME_DONE);
    return rig;
}

int rig_free(void **state) {
    struct rig *rig = *state;
    steward_stop(&rig->steward);
    cluster_release(&rig->cluster);
    world_release(&rig->world);
    arena_release(&rig->arena);
    heap_give(rig);
    return 0;
}

void rig_pass_ms(struct rig *rig, uint64_t ms) {
    world_run(&rig->world, instant_after_ms(rig->world.now, ms));
    if (rig->world.failed) {
        fail_msg("%s", rig->violation);
    }
}

void rig_converge(struct rig *rig) {
    const char *problem = "";
    for (uint32_t ms = 0; problem != NULL && ms < PATIENCE_MS; ms += 500) {
        rig_pass_ms(rig, 500);
        problem = steward_is_done(&rig->steward) ? cluster_divergence(&rig->cluster) : "a move has not ended";
    }
    if (problem != NULL) {
        fail_msg("%s", problem);
    }
}

/* ---- operations ---- */

struct view rig_key(struct rig *rig, const char *region, uint32_t number) {
    struct buffer key = {0};
    char rest[16];
    (void)snprintf(rest, sizeof(rest), number < ONE_SLOT ? "key%u" : "{key}%u", number);
    buffer_append_view(&key, regional_key_prefix(view_of_string(region), &rig->arena));
    buffer_append_view(&key, view_of_string(rest));
    return arena_adopt(&rig->arena, &key);
}

static void set_both(void *state, const struct program_call *call) {
    (void)state;
    for (size_t i = 0; i < call->message->key_count; i++) {
        const struct operation put = {.kind = OPERATION_PUT,
                                      .flags = OPERATION_PLAIN,
                                      .key = call->message->keys[i],
                                      .value = call->message->text};
        (void)execution_apply(call->execution, &put);
    }
}

struct operation rig_set_both(struct rig *rig, struct view first, struct view second, struct view value) {
    struct buffer encoded = {0};
    script_message_encode(&encoded, &(struct script_message){.kind = (enum script_kind)PROGRAM_SET_BOTH,
                                                             .text = value,
                                                             .keys = (struct view[]){first, second},
                                                             .key_count = 2});
    return (struct operation){.kind = OPERATION_PROGRAM,
                              .transaction.on_keys = true,
                              .key = first,
                              .value = arena_adopt(&rig->arena, &encoded)};
}

static void add_program(struct rig *rig, const struct node *node) {
    static const struct program program = {.numbers = 1U << PROGRAM_SET_BOTH, .run = set_both};
    if (node->is_up && rig->runs_with_program[node->index] != node->runs) {
        rig->runs_with_program[node->index] = node->runs;
        for (uint32_t i = 0; i < node->shard_count; i++) {
            core_add_program(node->shards[i].shard, &program);
        }
    }
}

void rig_submit(struct rig *rig, uint32_t node, struct operation operation) {
    for (uint32_t i = 0; i < RIG_NODES; i++) {
        add_program(rig, &rig->cluster.nodes[i]);
    }
    rig->has_result = false;
    operation.deadline_ms = operation.deadline_ms != 0 ? operation.deadline_ms : options.deadline_ms;
    node_submit(&rig->cluster.nodes[node], &rig->client, &operation, ++rig->tokens);
}

enum outcome rig_call(struct rig *rig, uint32_t node, struct operation operation) {
    rig_submit(rig, node, operation);
    for (uint32_t ms = 0; !rig->has_result && ms < PATIENCE_MS; ms++) {
        rig_pass_ms(rig, 1);
    }
    assert_true(rig->has_result);
    return rig->result.outcome;
}

void rig_set_home(struct rig *rig, const char *region) {
    struct keyspace_change change = keyspace_change_none();
    struct buffer encoded = {0};
    view_store(change.keyspace.prefix, internal_key_mark());
    change.keyspace.prefix_bytes = DATABASE_MARK_BYTES;
    change.keyspace.consistency = CONSISTENCY_LINEARIZABLE;
    memcpy(change.keyspace.regions.home, region, strlen(region) + 1);
    change.region_options = 1U << REGION_OPTION_HOME;
    keyspace_change_encode(&encoded, &change);
    rig_submit(rig, R0,
               (struct operation){
                   .kind = OPERATION_KEYSPACES, .value = arena_adopt(&rig->arena, &encoded), .deadline_ms = 60000});
}

/* ---- faults and changes ---- */

void rig_cut_off(struct rig *rig, uint32_t nodes) {
    for (uint32_t from = 0; from < RIG_NODES; from++) {
        for (uint32_t to = 0; to < RIG_NODES; to++) {
            rig->cluster.network.cut[from][to] = (nodes >> from & 1) != (nodes >> to & 1);
        }
    }
}

void rig_crash(struct rig *rig, uint32_t nodes, bool wipes) {
    for (; nodes != 0; nodes &= nodes - 1) {
        struct node *node = &rig->cluster.nodes[__builtin_ctz(nodes)];
        node_crash(node, 0);
        if (wipes) {
            memory_leaf_wipe(node->leaf);
        }
    }
}

void rig_start(struct rig *rig, uint32_t nodes) {
    for (; nodes != 0; nodes &= nodes - 1) {
        node_start(&rig->cluster.nodes[__builtin_ctz(nodes)]);
    }
}

void rig_change_members(struct rig *rig, const char *head, const char *verb, uint32_t nodes) {
    const uint64_t version = ring_version(rig->cluster.ring);
    char line[1024];
    char id[NODE_ID_TEXT_SIZE];
    size_t used = (size_t)snprintf(line, sizeof(line), "GRAMME.MEMBERS CHANGE%s", head);
    for (; nodes != 0; nodes &= nodes - 1) {
        const struct node *node = &rig->cluster.nodes[__builtin_ctz(nodes)];
        node_id_to_text(node->id, id);
        used += (size_t)snprintf(line + used, sizeof(line) - used, " %s %s", verb, id);
        if (strcmp(verb, "JOIN") == 0) {
            used += (size_t)snprintf(line + used, sizeof(line) - used, " %sz%u 1 %s %s", node_zone_prefix(node),
                                     node->index % 3, node->addresses.client, node->addresses.peer);
        }
    }
    (void)snprintf(line + used, sizeof(line) - used, "\r\n");
    for (uint32_t ms = 0; ring_version(rig->cluster.ring) == version && ms < PATIENCE_MS; ms++) {
        if (ms % 1000 == 0) {
            (void)steward_send(&rig->steward, line);
        }
        rig_pass_ms(rig, 1);
    }
    assert_true(ring_version(rig->cluster.ring) > version);
}

uint32_t rig_holders(struct rig *rig, struct view key) {
    uint32_t nodes = 0;
    for (uint32_t i = 0; i < RIG_NODES; i++) {
        const struct object object = final_durable_object(&rig->cluster, &rig->cluster.nodes[i], key);
        nodes |= node_takes_part(&rig->cluster.nodes[i]) && !object_is_absent(&object) ? 1U << i : 0;
    }
    return nodes;
}
