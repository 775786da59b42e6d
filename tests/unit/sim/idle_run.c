#include "idle_run.h"
#include "sloppy_requests.h"

#include "sim/faults/recent_faults.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

enum { REPLY_MS_MAX = 5000, TREE_NODE_BYTES = 256 };

struct idle_run {
    struct run run;
    struct sim_session session;
    struct buffer reply;
};

static void ignore_trace(void *watcher, struct sim_shard *shard, const struct trace_record *record) {
    (void)watcher;
    (void)shard;
    (void)record;
}

static struct cluster_options cluster_options_of(const struct idle_options *options) {
    const struct region_layout two_regions = {.founders = 2, .nodes = {3, 3}, .replicas = {3, 3}};
    return (struct cluster_options){
        .regions = options->has_regions ? two_regions : (struct region_layout){0},
        .node_count = options->has_regions ? 6 : 3,
        .shard_count = 1,
        .replica_count = options->replica_count != 0 ? options->replica_count : 3,
        .partition_count = 16,
        .deadline_ms = 350,
        .exchange_period_ms = 5000,
        .scan_records = 4,
        .max_requests = 64,
        .outbox_bytes = 1000000,
        .buffer_bytes = 1000000,
        .outline_bytes = 4096,
        .tree_limits = {.root_bytes = TREE_NODE_BYTES, .leaf_bytes = TREE_NODE_BYTES, .inner_bytes = TREE_NODE_BYTES},
        .tree_step_bytes = 64,
        .long_write_elements = 4,
    };
}

static void init_checkers(struct run *run, const struct idle_options *options) {
    history_init(&run->history);
    for (size_t i = 0; i < IDLE_KEYS_MAX && options->keys[i].name[0] != '\0'; i++) {
        struct key_record key = options->keys[i];
        key.partition = ring_partition_of_key(run->cluster.ring, view_of_string(key.name)).value;
        history_add_key(&run->history, &key);
    }
    history_index_keys(&run->history);
    account_init(&run->account, &run->world, &run->history);
    element_account_init(&run->elements, &run->account, &run->cluster);
    nemesis_init(&run->nemesis, &run->world, &run->cluster, FAULT_BIT(CRASH), run->rng);
    redo_check_init(&run->redo_check, &run->nemesis, &run->history);
    guests_init(&run->guests, &run->world, &run->cluster, &run->nemesis, 1);
    convergence_init(&run->convergence, &run->cluster, &run->history, &run->account);
    workload_init(&run->workload, &run->world, &run->cluster, &run->history, (uint32_t[CLIENT_ROLES]){1}, 1, &run->rng);
    workload_stop(&run->workload);
    run_watch_cluster(run);
    if (options->is_unwatched) {
        run->cluster.watch = ignore_trace;
        run->cluster.watch_record = NULL;
    }
}

struct run *idle_run_new(const struct idle_options *options) {
    all_requests_are_sloppy = options->is_sloppy;
    struct idle_run *idle = calloc(1, sizeof(*idle));
    ENSURE(idle != NULL);
    struct run *run = &idle->run;
    struct keyspace_table keyspaces;
    keyspace_table_init(&keyspaces);
    keyspaces.keyspaces[0].policy = options->policy;
    keyspaces.keyspaces[0].max_bytes = options->max_bytes;
    rng_init(&run->rng, 1);
    world_init(&run->world);
    cluster_init(&run->cluster, &run->world, cluster_options_of(options), &keyspaces, run->rng);
    run->cluster.mixes_protocols = false;
    run->cluster.network.faults.delay_least_ns = 200 * NS_PER_US;
    init_checkers(run, options);
    for (uint32_t i = 0; i < run->cluster.node_count; i++) {
        node_start(&run->cluster.nodes[i]);
    }
    idle_run_pass_ms(run, FAULT_RECOVERY_MS + 1000);
    return run;
}

int idle_run_free(void **state) {
    struct run *run = *state;
    struct idle_run *idle = CONTAINER_OF(run, struct idle_run, run);
    nemesis_release(&run->nemesis);
    redo_check_release(&run->redo_check);
    convergence_release(&run->convergence);
    guests_release(&run->guests);
    cluster_release(&run->cluster);
    workload_release(&run->workload);
    element_account_release(&run->elements);
    account_release(&run->account);
    history_release(&run->history);
    world_release(&run->world);
    buffer_release(&idle->reply);
    free(idle);
    return 0;
}

void idle_run_pass_ms(struct run *run, uint64_t ms) {
    world_run(&run->world, instant_after_ms(run->world.now, ms));
}

static void on_received(struct sim_session *session, struct view bytes) {
    buffer_append_view(&CONTAINER_OF(session, struct idle_run, session)->reply, bytes);
}

static void on_ended(struct sim_session *session) {
    (void)session;
}

void idle_run_send(struct run *run, uint32_t node, const char *command) {
    struct idle_run *idle = CONTAINER_OF(run, struct idle_run, run);
    struct buffer line = {0};
    node_session_close(&idle->session);
    buffer_clear(&idle->reply);
    idle->session.received = on_received;
    idle->session.ended = on_ended;
    assert_true(node_session_open(&run->cluster.nodes[node], 0, &idle->session));
    buffer_append_view(&line, view_of_string(command));
    buffer_append_view(&line, VIEW("\r\n"));
    node_session_send(&idle->session, buffer_view(&line));
    buffer_release(&line);
}

void idle_run_expect(struct run *run, uint32_t node, const char *command, const char *expected) {
    struct buffer *reply = &CONTAINER_OF(run, struct idle_run, run)->reply;
    idle_run_send(run, node, command);
    for (uint32_t waited_ms = 0; buffer_size(reply) == 0 && waited_ms < REPLY_MS_MAX; waited_ms++) {
        idle_run_pass_ms(run, 1);
    }
    buffer_append_byte(reply, '\0');
    const char *text = (const char *)buffer_view(reply).data;
    if (strncmp(text, expected, strlen(expected)) != 0) {
        fail_msg("%s: expected '%s', got '%s'", command, expected, text);
    }
}
