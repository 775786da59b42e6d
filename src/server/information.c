#include "server/information.h"

#include "core/health.h"
#include "wire/text.h"
#include "ring/database.h"
#include "server/certificates.h"
#include "server/health/self_check.h"
#include "server/memory.h"
#include "server/node_leaf.h"
#include "server/probe.h"
#include "wire/troubles.h"
#include "server/buffer_printf.h"
#include "rocksdb/rocksdb_leaf.h"

#include <stdio.h>
#include <sys/resource.h>
#include <sys/utsname.h>
#include <time.h>
#include <unistd.h>

static uint16_t port_of(const char *address) {
    char host[MEMBER_ADDRESS_SIZE];
    uint16_t port = 0;
    return config_split_address(address, host, &port) ? port : 0;
}

/* ---- INFO ---- */

static void describe_server(const struct node *node, struct buffer *text) {
    const struct member *self = &node->config->members[node->config->self];
    uint64_t uptime_s = (uv_hrtime() - node->started.ns) / NS_PER_S;
    struct utsname machine;
    struct timespec now;
    (void)clock_gettime(CLOCK_REALTIME, &now);
    if (uname(&machine) == 0) {
        buffer_printf(text, "os:%s %s %s\r\n", machine.sysname, machine.release, machine.machine);
    }
    buffer_printf(text, "process_id:%d\r\n", (int)getpid());
    buffer_printf(text, "run_id:%016llx%016llx00000000\r\n", (unsigned long long)node->run,
                  (unsigned long long)node->run);
    buffer_printf(text, "tcp_port:%u\r\n", port_of(self->client_address));
    buffer_printf(text, "uptime_in_seconds:%llu\r\n", (unsigned long long)uptime_s);
    buffer_printf(text, "uptime_in_days:%llu\r\n", (unsigned long long)(uptime_s / 86400));
    buffer_printf(text, "server_time_usec:%lld\r\n", (long long)now.tv_sec * 1000000 + now.tv_nsec / 1000);
    buffer_printf(text, "multiplexing_api:epoll\r\nhz:10\r\nconfigured_hz:10\r\n");
}

static void list_memory(const struct node *node, uint64_t maxmemory, const struct figure_list *list) {
    uint64_t resident = memory_resident_bytes();
    figure_level(list, VIEW("used_memory"), memory_allocated_bytes(resident));
    figure_level(list, VIEW("used_memory_rss"), resident);
    figure_level(list, VIEW("total_system_memory"), memory_of_machine());
    figure_level(list, VIEW("maxmemory"), maxmemory);
    figure_level(list, VIEW("gramme_memory_is_short"), atomic_load(&node->memory_is_short) ? 1 : 0);
}

/* As in Redis: 900B, 1.50K, 12.00M. */
static void append_human_size(struct buffer *text, const char *name, uint64_t bytes) {
    double size = (double)bytes;
    const char *unit = "BKMGTP";
    for (; size >= 1024 && unit[1] != '\0'; unit++) {
        size /= 1024;
    }
    buffer_printf(text, "%s_human:%.*f%c\r\n", name, *unit == 'B' ? 0 : 2, size, *unit);
}

static void describe_memory(const struct node *node, const struct keyspace *keyspace, struct buffer *text) {
    struct figure_list lines = text_figures(text);
    uint64_t resident = memory_resident_bytes();
    uint64_t allocated = memory_allocated_bytes(resident);
    uint64_t maxmemory = keyspace->max_bytes != 0 ? keyspace->max_bytes : node->config->memory_limit_bytes;
    list_memory(node, maxmemory, &lines);
    uint64_t peak = memory_peak_bytes();
    figure_level(&lines, VIEW("used_memory_peak"), peak);
    buffer_printf(text, "used_memory_peak_perc:%.2f%%\r\n", peak > 0 ? 100 * (double)allocated / (double)peak : 0);
    append_human_size(text, "used_memory", allocated);
    append_human_size(text, "used_memory_rss", resident);
    append_human_size(text, "used_memory_peak", peak);
    append_human_size(text, "total_system_memory", memory_of_machine());
    append_human_size(text, "maxmemory", maxmemory);
    buffer_printf(text, "mem_fragmentation_bytes:%lld\r\n", (long long)resident - (long long)allocated);
    figure_level(&lines, VIEW("gramme_memory_limit"), node->config->memory_limit_bytes);
    buffer_printf(text, "mem_fragmentation_ratio:%.2f\r\n", allocated > 0 ? (double)resident / (double)allocated : 0);
    buffer_printf(text, "maxmemory_policy:%s\r\n", policy_names[keyspace->policy]);
    buffer_printf(text, "mem_allocator:%s\r\n", memory_is_jemalloc() ? "jemalloc" : "libc");
}

static void describe_cpu(struct buffer *text) {
    struct rusage usage;
    if (getrusage(RUSAGE_SELF, &usage) == 0) {
        buffer_printf(text, "used_cpu_sys:%ld.%06ld\r\n", (long)usage.ru_stime.tv_sec, (long)usage.ru_stime.tv_usec);
        buffer_printf(text, "used_cpu_user:%ld.%06ld\r\n", (long)usage.ru_utime.tv_sec, (long)usage.ru_utime.tv_usec);
        buffer_printf(text, "used_cpu_sys_children:0.000000\r\nused_cpu_user_children:0.000000\r\n");
    }
}

/* The sum of one figure over the loops. */
#define FIGURE(node, name) sum_figure((node), offsetof(struct loop_figures, name))

static uint64_t sum_figure(const struct node *node, size_t offset) {
    uint64_t sum = 0;
    for (uint32_t index = 0; index < node->shard_count; index++) {
        const char *figures = (const char *)&node->loops[index].figures;
        sum += atomic_load_explicit((const _Atomic uint64_t *)(const void *)(figures + offset), memory_order_relaxed);
    }
    return sum;
}

static const char *state_name(enum node_leaf_state state) {
    static const char *const names[] = {
        [NODE_LEAF_OK] = "ok", [NODE_LEAF_FULL] = "full", [NODE_LEAF_FAILED] = "failed"};
    return names[state];
}

static void list_storage(const struct node *node, const struct figure_list *list) {
    figure_level(list, VIEW("gramme_storage_failed"), atomic_load(&node->failed) ? 1 : 0);
    figure_count(list, VIEW("gramme_storage_hits"), FIGURE(node, hits));
    figure_count(list, VIEW("gramme_storage_misses"), FIGURE(node, misses));
    figure_count(list, VIEW("gramme_storage_batches"), FIGURE(node, batches));
    figure_count(list, VIEW("gramme_storage_batched_writes"), FIGURE(node, batched_writes));
    figure_count(list, VIEW("gramme_storage_evictions"), FIGURE(node, evictions));
    figure_count(list, VIEW("gramme_storage_corrupt_records"), FIGURE(node, corrupt_records));
    figure_count(list, VIEW("gramme_storage_refusals"), FIGURE(node, refusals));
    figure_level(list, VIEW("gramme_storage_buffer_bytes"), FIGURE(node, buffer_bytes));
    figure_level(list, VIEW("gramme_storage_buffer_records"), FIGURE(node, buffer_records));
    figure_level(list, VIEW("gramme_storage_dirty_records"), FIGURE(node, dirty_records));
    self_check_list(node->self_check, list);
    if (node_leaf_engine(node->leaf) != NULL) {
        struct rocksdb_leaf_statistics usage;
        rocksdb_leaf_statistics(node_leaf_engine(node->leaf), &usage);
        figure_level(list, VIEW("gramme_storage_memory_bytes"), usage.memtable_bytes + usage.table_reader_bytes);
        figure_level(list, VIEW("gramme_storage_file_bytes"), usage.file_bytes);
        figure_count(list, VIEW("gramme_storage_groups"), usage.groups);
        figure_count(list, VIEW("gramme_storage_syncs"), usage.syncs);
        figure_level(list, VIEW("gramme_storage_sync_us"), node_leaf_sync_delay_ns(node->leaf) / NS_PER_US);
        figure_count(list, VIEW("gramme_storage_memory_reads"), usage.memory_reads);
        figure_count(list, VIEW("gramme_storage_disk_reads"), usage.disk_reads);
        figure_level(list, VIEW("gramme_storage_stalled"), usage.is_stalled ? 1 : 0);
    }
}

static bool has_durable_writes(const struct config *config, const struct keyspace *keyspace) {
    return config->storage != CONFIG_STORAGE_MEMORY && keyspace->durability != DURABILITY_NONE;
}

/* The write-ahead log stands for Redis' append-only file. A node never forks to save or rewrite anything. */
static void describe_storage(const struct node *node, const struct keyspace *keyspace, struct buffer *text) {
    struct figure_list lines = text_figures(text);
    buffer_printf(text, "rdb_changes_since_last_save:0\r\nrdb_bgsave_in_progress:0\r\nrdb_last_bgsave_status:ok\r\n");
    buffer_printf(text, "aof_enabled:%d\r\n", has_durable_writes(node->config, keyspace) ? 1 : 0);
    buffer_printf(text, "aof_rewrite_in_progress:0\r\naof_rewrite_scheduled:0\r\naof_last_bgrewrite_status:ok\r\n");
    buffer_printf(text, "aof_last_write_status:%s\r\n", node_leaf_state(node->leaf) == NODE_LEAF_OK ? "ok" : "err");
    buffer_printf(text, "gramme_storage:%s\r\n", node->config->storage == CONFIG_STORAGE_MEMORY ? "memory" : "rocksdb");
    buffer_printf(text, "gramme_store:%s\r\n", state_name(node_leaf_state(node->leaf)));
    list_storage(node, &lines);
}

/* gramme_health_clock_off:0 and so on; a store that has failed is told above. */
static void describe_troubles(const struct node *node, struct buffer *text) {
    uint64_t troubles = atomic_load_explicit(&node->troubles, memory_order_relaxed);
    for (uint32_t nth = 1; nth < TROUBLE_COUNT; nth++) {
        char name[32];
        (void)snprintf(name, sizeof(name), "%s", finding_name(nth));
        for (char *at = strchr(name, '-'); at != NULL; at = strchr(at, '-')) {
            *at = '_';
        }
        buffer_printf(text, "gramme_health_%s:%d\r\n", name, (int)(troubles >> nth & 1));
    }
}

/* Of the node as a whole, whichever of its shards answers. */
static void list_health(const struct node *node, const struct figure_list *list) {
    uint64_t missing = 0;
    for (uint32_t index = 0; index < node->shard_count; index++) {
        uint64_t of_shard = atomic_load_explicit(&node->loops[index].figures.members_missing, memory_order_relaxed);
        missing = of_shard > missing ? of_shard : missing;
    }
    figure_level(list, VIEW("gramme_health_ready"), atomic_load(&node->ready_shards) == node->shard_count ? 1 : 0);
    figure_level(list, VIEW("gramme_health_catching_up"), probe_state(node) != READINESS_READY ? 1 : 0);
    figure_level(list, VIEW("gramme_health_leaving"), node_phase(node) != NODE_RUNNING ? 1 : 0);
    figure_level(list, VIEW("gramme_health_storage_failed"), atomic_load(&node->failed) ? 1 : 0);
    figure_level(list, VIEW("gramme_health_members_missing"), missing);
    figure_level(list, VIEW("gramme_health_uninformed_partitions"), FIGURE(node, uninformed));
    figure_level(list, VIEW("gramme_health_trees_in_doubt"), FIGURE(node, trees_in_doubt));
    figure_level(list, VIEW("gramme_health_partitions_owned"), FIGURE(node, owned));
    figure_level(list, VIEW("gramme_health_partitions_met"), FIGURE(node, met));
    figure_level(list, VIEW("gramme_health_hints_held"), FIGURE(node, hints_held));
    figure_level(list, VIEW("gramme_health_hints_uncounted"), FIGURE(node, hints_uncounted));
    figure_level(list, VIEW("gramme_health_requests"), FIGURE(node, requests));
}

/* The age of the oldest write that another region may lack: 0 if there is none, and INT64_MAX if it is unknown. */
static void describe_unshipped(const struct node *node, const struct figure_list *lines) {
    uint64_t since_ns = UINT64_MAX;
    for (uint32_t index = 0; index < node->shard_count; index++) {
        uint64_t of_shard = atomic_load_explicit(&node->loops[index].figures.unshipped_since_ns, memory_order_relaxed);
        since_ns = of_shard < since_ns ? of_shard : since_ns;
    }
    uint64_t now_ns = uv_hrtime();
    uint64_t age_ms = since_ns < now_ns ? (now_ns - since_ns) / NS_PER_MS + 1 : 0;
    figure_level(lines, VIEW("gramme_health_unshipped_ms"), since_ns == 0 ? INT64_MAX : age_ms);
}

static void describe_health(const struct node *node, struct buffer *text) {
    struct figure_list lines = text_figures(text);
    list_health(node, &lines);
    describe_unshipped(node, &lines);
    describe_troubles(node, text);
    if (node->certificates != NULL) {
        certificates_list(node->certificates, &lines);
    }
}

static void list_clients(const struct node *node, const struct figure_list *list) {
    figure_level(list, VIEW("maxclients"), node->max_clients);
    figure_level(list, VIEW("gramme_clients"), atomic_load(&node->clients));
}

void information_list(const struct node *node, const struct figure_list *list) {
    list_clients(node, list);
    list_memory(node, node->config->memory_limit_bytes, list);
    list_storage(node, list);
    list_health(node, list);
    if (node->certificates != NULL) {
        certificates_list(node->certificates, list);
    }
}

void information_describe(const struct node *node, const struct keyspace *default_keyspace, struct view section,
                          struct buffer *text) {
    struct figure_list lines = text_figures(text);
    if (view_equal_ignoring_case(section, VIEW("server"))) {
        describe_server(node, text);
    } else if (view_equal_ignoring_case(section, VIEW("clients"))) {
        list_clients(node, &lines);
    } else if (view_equal_ignoring_case(section, VIEW("memory"))) {
        describe_memory(node, default_keyspace, text);
    } else if (view_equal_ignoring_case(section, VIEW("persistence"))) {
        describe_storage(node, default_keyspace, text);
    } else if (view_equal_ignoring_case(section, VIEW("stats"))) {
        buffer_printf(text, "sync_full:0\r\nsync_partial_ok:0\r\nsync_partial_err:0\r\n");
        buffer_printf(text, "latest_fork_usec:0\r\ntotal_forks:0\r\n");
    } else if (view_equal_ignoring_case(section, VIEW("replication"))) {
        buffer_printf(text, "master_repl_offset:0\r\nrepl_backlog_active:0\r\n");
    } else if (view_equal_ignoring_case(section, VIEW("cpu"))) {
        describe_cpu(text);
    } else if (view_equal_ignoring_case(section, VIEW("cluster"))) {
        buffer_printf(text, "gramme_ready:%d\r\n", atomic_load(&node->ready_shards) == node->shard_count ? 1 : 0);
    } else if (view_equal_ignoring_case(section, VIEW("health"))) {
        describe_health(node, text);
    }
}

static void publish_health(struct loop *loop) {
    struct loop_figures *figures = &loop->figures;
    struct shard_health health = shard_health(loop->shard);
    atomic_store_explicit(&figures->members_missing, health.members_missing, memory_order_relaxed);
    atomic_store_explicit(&figures->uninformed, health.uninformed, memory_order_relaxed);
    atomic_store_explicit(&figures->trees_in_doubt, health.trees_in_doubt, memory_order_relaxed);
    atomic_store_explicit(&figures->owned, health.owned, memory_order_relaxed);
    atomic_store_explicit(&figures->met, health.met, memory_order_relaxed);
    atomic_store_explicit(&figures->hints_uncounted, health.hints_uncounted, memory_order_relaxed);
    atomic_store_explicit(&figures->hints_held, health.hints_held, memory_order_relaxed);
    atomic_store_explicit(&figures->requests, health.requests, memory_order_relaxed);
    atomic_store_explicit(&figures->unshipped_since_ns, health.shipped_until.ns, memory_order_relaxed);
    atomic_store_explicit(&figures->readiness, health.readiness, memory_order_relaxed);
    atomic_store_explicit(&figures->is_isolated, health.is_isolated, memory_order_relaxed);
}

void information_publish(struct loop *loop) {
    struct store_statistics statistics;
    struct loop_figures *figures = &loop->figures;
    store_statistics(loop->store, &statistics);
    atomic_store_explicit(&figures->hits, statistics.hits, memory_order_relaxed);
    atomic_store_explicit(&figures->misses, statistics.misses, memory_order_relaxed);
    atomic_store_explicit(&figures->batches, statistics.batches, memory_order_relaxed);
    atomic_store_explicit(&figures->batched_writes, statistics.batched_writes, memory_order_relaxed);
    atomic_store_explicit(&figures->evictions, statistics.evictions, memory_order_relaxed);
    atomic_store_explicit(&figures->corrupt_records, statistics.corrupt_records, memory_order_relaxed);
    atomic_store_explicit(&figures->refusals, statistics.refusals, memory_order_relaxed);
    atomic_store_explicit(&figures->buffer_bytes, statistics.buffer_bytes, memory_order_relaxed);
    atomic_store_explicit(&figures->buffer_records, statistics.buffer_records, memory_order_relaxed);
    atomic_store_explicit(&figures->dirty_records, statistics.dirty_records, memory_order_relaxed);
    publish_health(loop);
}

/* ---- CONFIG GET ---- */

void configuration_describe(const struct node *node, void (*emit)(void *context, struct view name, struct view value),
                            void *context) {
    const struct config *config = node->config;
    const char *address = config->members[config->self].client_address;
    char host[MEMBER_ADDRESS_SIZE] = "";
    char number[24];
    uint16_t port = 0;
    (void)config_split_address(address, host, &port);
    emit(context, VIEW("bind"), view_of_string(host));
    (void)snprintf(number, sizeof(number), "%u", port);
    emit(context, VIEW("port"), view_of_string(number));
    (void)snprintf(number, sizeof(number), "%u", node->max_clients);
    emit(context, VIEW("maxclients"), view_of_string(number));
    emit(context, VIEW("save"), VIEW(""));
    bool is_kept = has_durable_writes(config, &config->keyspaces.keyspaces[0]);
    emit(context, VIEW("appendonly"), is_kept ? VIEW("yes") : VIEW("no"));
    emit(context, VIEW("appendfsync"),
         config->keyspaces.keyspaces[0].durability == DURABILITY_SYNC ? VIEW("always") : VIEW("everysec"));
    (void)snprintf(number, sizeof(number), "%llu", (unsigned long long)config->memory_limit_bytes);
    emit(context, VIEW("maxmemory"), view_of_string(number));
    emit(context, VIEW("maxmemory-policy"), VIEW("noeviction"));
    emit(context, VIEW("timeout"), VIEW("0"));
    (void)snprintf(number, sizeof(number), "%d", (int)DATABASE_COUNT);
    emit(context, VIEW("databases"), view_of_string(number));
    emit(context, VIEW("cluster-enabled"), VIEW("yes"));
    config_describe(config, false, emit, context);
}
