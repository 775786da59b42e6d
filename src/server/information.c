#include "server/information.h"

#include "core/health.h"
#include "server/system/clock.h"
#include "wire/resp/text.h"
#include "ring/database.h"
#include "server/storage/backup_format.h"
#include "server/security/certificates.h"
#include "server/network/dynamodb_protocol.h"
#include "server/health/self_check.h"
#include "server/system/memory.h"
#include "server/storage/node_leaf.h"
#include "wire/health/troubles.h"
#include "server/buffer_printf.h"
#include "rocksdb/rocksdb_leaf.h"
#include "rocksdb/scrub/scrub.h"
#include "base/numbers.h"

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
    if (uname(&machine) == 0) {
        buffer_printf(text, "os:%s %s %s\r\n", machine.sysname, machine.release, machine.machine);
    }
    buffer_printf(text, "process_id:%d\r\n", (int)getpid());
    buffer_printf(text, "run_id:%016llx%016llx00000000\r\n", (unsigned long long)node->run,
                  (unsigned long long)node->run);
    buffer_printf(text, "tcp_port:%u\r\n", port_of(self->client_address));
    buffer_printf(text, "uptime_in_seconds:%llu\r\n", (unsigned long long)uptime_s);
    buffer_printf(text, "uptime_in_days:%llu\r\n", (unsigned long long)(uptime_s / 86400));
    buffer_printf(text, "server_time_usec:%llu\r\n", (unsigned long long)(clock_ns(CLOCK_REALTIME) / 1000));
    buffer_printf(text, "multiplexing_api:epoll\r\nhz:10\r\nconfigured_hz:10\r\n");
    dynamodb_write_fingerprint(node->config, INFO_DYNAMODB_FINGERPRINT ":", "\r\n", text);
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

static const char *state_name(enum node_leaf_state state) {
    static const char *const names[] = {
        [NODE_LEAF_OK] = "ok", [NODE_LEAF_FULL] = "full", [NODE_LEAF_FAILED] = "failed"};
    return names[state];
}

static void list_storage(const struct node *node, const struct figure_list *list) {
    const struct store_statistics store = node_figures(node).store;
    figure_level(list, VIEW("gramme_storage_failed"), atomic_load(&node->failed) ? 1 : 0);
    figure_count(list, VIEW("gramme_storage_hits"), store.hits);
    figure_count(list, VIEW("gramme_storage_misses"), store.misses);
    figure_count(list, VIEW("gramme_storage_batches"), store.batches);
    figure_count(list, VIEW("gramme_storage_batched_writes"), store.batched_writes);
    figure_count(list, VIEW("gramme_storage_evictions"), store.evictions);
    figure_count(list, VIEW("gramme_storage_corrupt_records"), store.corrupt_records);
    figure_count(list, VIEW("gramme_storage_refusals"), store.refusals);
    figure_level(list, VIEW("gramme_storage_buffer_bytes"), store.buffer_bytes);
    figure_level(list, VIEW("gramme_storage_buffer_records"), store.buffer_records);
    figure_level(list, VIEW("gramme_storage_dirty_records"), store.dirty_records);
    if (node_leaf_engine(node->leaf) != NULL) {
        struct rocksdb_leaf_statistics usage;
        rocksdb_leaf_statistics(node_leaf_engine(node->leaf), &usage);
        self_check_list(node->self_check, usage.open_snapshots > 0, list);
        figure_level(list, VIEW("gramme_storage_memory_bytes"), usage.memtable_bytes + usage.table_reader_bytes);
        figure_level(list, VIEW("gramme_storage_file_bytes"), usage.file_bytes);
        figure_level(list, VIEW("gramme_storage_snapshots"), usage.open_snapshots);
        figure_count(list, VIEW("gramme_storage_groups"), usage.groups);
        figure_count(list, VIEW("gramme_storage_syncs"), usage.syncs);
        figure_level(list, VIEW("gramme_storage_sync_us"), node_leaf_sync_delay_ns(node->leaf) / NS_PER_US);
        figure_count(list, VIEW("gramme_storage_memory_reads"), usage.memory_reads);
        figure_count(list, VIEW("gramme_storage_disk_reads"), usage.disk_reads);
        figure_count(list, VIEW("gramme_storage_scrubbed_files"),
                     rocksdb_leaf_scrubbed_files(node_leaf_engine(node->leaf)));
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
    const struct shard_health health = node_figures(node).health;
    figure_level(list, VIEW("gramme_health_ready"), atomic_load(&node->ready_shards) == node->shard_count ? 1 : 0);
    figure_level(list, VIEW("gramme_health_catching_up"), health.readiness != READINESS_READY ? 1 : 0);
    figure_level(list, VIEW("gramme_health_leaving"), node_phase(node) != NODE_RUNNING ? 1 : 0);
    figure_level(list, VIEW("gramme_health_storage_failed"), atomic_load(&node->failed) ? 1 : 0);
    figure_level(list, VIEW("gramme_health_members_missing"), health.members_missing);
    figure_level(list, VIEW("gramme_health_uninformed_partitions"), health.uninformed);
    figure_level(list, VIEW("gramme_health_trees_in_doubt"), health.trees_in_doubt);
    figure_level(list, VIEW("gramme_health_partitions_owned"), health.owned);
    figure_level(list, VIEW("gramme_health_partitions_met"), health.met);
    figure_level(list, VIEW("gramme_health_hints_held"), health.hints_held);
    figure_level(list, VIEW("gramme_health_hints_uncounted"), health.hints_uncounted);
    figure_level(list, VIEW("gramme_health_requests"), health.requests);
}

/* The age of the oldest write that another region may lack: 0 if there is none, and INT64_MAX if it is unknown. */
static void describe_unshipped(const struct node *node, const struct figure_list *lines) {
    uint64_t since_ns = node_figures(node).health.shipped_until.ns;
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

static void add_figures(struct loop_figures *sum, const struct loop_figures *part) {
    sum->store.hits += part->store.hits;
    sum->store.misses += part->store.misses;
    sum->store.batches += part->store.batches;
    sum->store.batched_writes += part->store.batched_writes;
    sum->store.evictions += part->store.evictions;
    sum->store.corrupt_records += part->store.corrupt_records;
    sum->store.refusals += part->store.refusals;
    sum->store.buffer_bytes += part->store.buffer_bytes;
    sum->store.buffer_records += part->store.buffer_records;
    sum->store.dirty_records += part->store.dirty_records;
    sum->health.uninformed += part->health.uninformed;
    sum->health.trees_in_doubt += part->health.trees_in_doubt;
    sum->health.owned += part->health.owned;
    sum->health.met += part->health.met;
    sum->health.hints_uncounted += part->health.hints_uncounted;
    sum->health.hints_held += part->health.hints_held;
    sum->health.requests += part->health.requests;
    sum->health.members_missing = (uint32_t)max_u64(sum->health.members_missing, part->health.members_missing);
    sum->health.shipped_until.ns = min_u64(sum->health.shipped_until.ns, part->health.shipped_until.ns);
    sum->health.readiness = (enum readiness_state)min_u64(sum->health.readiness, part->health.readiness);
    sum->health.is_isolated |= part->health.is_isolated;
}

struct loop_figures node_figures(const struct node *node) {
    struct loop *loops = atomic_load(&node->loops);
    struct loop_figures sum = {
        .health = {.shipped_until = {UINT64_MAX}, .readiness = loops == NULL ? READINESS_STARTING : READINESS_READY}};
    for (uint32_t index = 0; loops != NULL && index < node->shard_count; index++) {
        pthread_mutex_lock(&loops[index].figures_mutex);
        add_figures(&sum, &loops[index].figures);
        pthread_mutex_unlock(&loops[index].figures_mutex);
    }
    return sum;
}

void information_publish(struct loop *loop) {
    struct loop_figures figures = {.health = shard_health(loop->shard)};
    store_statistics(loop->store, &figures.store);
    pthread_mutex_lock(&loop->figures_mutex);
    loop->figures = figures;
    pthread_mutex_unlock(&loop->figures_mutex);
}

/* ---- CONFIG GET ---- */

void configuration_describe(const struct loop *loop, void (*emit)(void *context, struct view name, struct view value),
                            void *context) {
    const struct node *node = loop->node;
    const struct cluster_settings cluster = shard_cluster_settings(loop->shard);
    struct config present = *node->config;
    present.keyspaces.keyspaces[0] = cluster.keyspaces->keyspaces[0];
    present.replicas = ring_configured_replica_count(cluster.ring);
    const struct config *config = &present;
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
