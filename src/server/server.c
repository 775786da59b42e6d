#include "server/server.h"

#include "base/ensure.h"
#include "base/heap.h"
#include "base/numbers.h"
#include "members/membership/roster.h"
#include "members/tables/users.h"
#include "rocksdb/descriptors.h"
#include "server/network/acceptor.h"
#include "server/system/again.h"
#include "server/storage/cache_budget.h"
#include "server/security/certificates.h"
#include "server/system/clock.h"
#include "server/cluster_settings/start.h"
#include "server/discovery/identity.h"
#include "server/storage/empty_folder.h"
#include "server/health/self_check.h"
#include "server/discovery/joining.h"
#include "server/storage/loading.h"
#include "server/loop/loop.h"
#include "server/system/memory.h"
#include "server/monitor/monitor.h"
#include "server/monitor/watch.h"
#include "server/storage/node_leaf.h"
#include "server/storage/old_data.h"
#include "server/security/password_thread.h"
#include "server/security/secrecy.h"
#include "server/system/service_manager.h"
#include "server/storage/store_marker.h"
#include "wire/message.h"
#include "server/information.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/random.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

enum {
    EXIT_CODE_FAILURE = 1,
    EXIT_CODE_CONFIGURATION = 3,
    OUTLINE_BYTES = 2048,
    HEADS_SHARE = 16,                   /* of the memory for records, one part in so many */
    HEADS_BYTES_MAX = 32 * 1024 * 1024, /* for each shard: this cache does not shrink under pressure */
    SCAN_RECORDS = 256,                 /* that background work reads at once */
    START_SAMPLE_BYTES = 4 * 1024 * 1024,
    PRUNE_PAUSE_MS = 30000,
    PIPELINED_MOST = 256, /* commands of one session under way; the rest of its input waits */
    DRAIN_LEAST_MS = 2000,
    DRAIN_MARGIN_MS = 500, /* beyond the deadline of what is under way */
    DRAIN_REPORT_MS = 1000,
    END_LIMIT_MS = 10000,
    STOP_POLL_MS = 5,
    WATCH_MS = 200,
    STRANGERS_DIVISOR = 4,         /* of the connections that clients may have, those that nobody has logged in by */
    DESCRIPTORS_OF_ITS_OWN = 1024, /* links, greetings, RocksDB's files, loops */
    DESCRIPTORS_LEAST = 1024,      /* half of them for clients; with fewer, strangers at the door fail the store */
};

#define EMPTY_FOLDER_ADVICE                                                                                            \
    "empty the data folder, create the file " CONFIG_NEW_NODE_FILE " in it and start the node again; it learns the "   \
    "members from its seeds and copies its data from the other replicas"

#define OLD_DATA_ADVICE                                                                                                \
    "why=\"this folder has collections of release 0.2.0 that are not migrated yet\" do=\"stop all nodes, run "         \
    "'gramme migrate FOLDER...' with the data folders of all members, and start the nodes again\""

struct stage {
    struct config *config;
    struct node node;
    struct listening listening;
    struct list early; /* clients that came while the store was opened */
    sigset_t signals;  /* that end the node */
    struct store_birth birth;
    struct membership log; /* the membership log that this start begins with, and its ring */
    struct roster_kept kept;
    struct buffer configured_addresses;
    struct buffer addresses_from_seed;
    struct start_settings settings;
    struct ring *ring;
    struct monitor *monitor;
    bool starts_again;
    bool was_told_to_stop;                                /* by another process */
    bool (*change_identity)(const struct config *config); /* to be called once the store is closed; may be NULL */
};

static uint16_t protocol_spoken = PROTOCOL_VERSION;

void server_speak(uint16_t version) {
    protocol_spoken = version;
}

uint16_t server_protocol(void) {
    return protocol_spoken;
}

/* ---- before the node ---- */

/* Signals are taken by sigwait() in this thread, so every thread to come must have them blocked. SIGHUP is not among
 * those that end the node: it stays until wait_for_end() takes it. */
static void take_signals(struct stage *stage) {
    (void)signal(SIGPIPE, SIG_IGN);
    (void)signal(SIGHUP, SIG_IGN);
    (void)signal(NODE_STOP_SIGNAL, SIG_IGN); /* discards one that is pending from before a restart */
    (void)sigemptyset(&stage->signals);
    (void)sigaddset(&stage->signals, SIGINT);
    (void)sigaddset(&stage->signals, SIGTERM);
    sigset_t blocked = stage->signals;
    (void)sigaddset(&blocked, SIGHUP);
    (void)sigaddset(&blocked, NODE_STOP_SIGNAL);
    (void)pthread_sigmask(SIG_BLOCK, &blocked, NULL);
}

/* As many clients as asked for, or as there are descriptors for; 0: too few for a node. */
static uint32_t raise_descriptor_limit(uint32_t max_clients) {
    struct rlimit limit;
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0) {
        return max_clients;
    }
    limit.rlim_cur = limit.rlim_max;
    (void)setrlimit(RLIMIT_NOFILE, &limit);
    (void)getrlimit(RLIMIT_NOFILE, &limit);
    /* The store's files get half of what clients leave. */
    descriptors_set_limit(max_u64(limit.rlim_cur - min_u64(limit.rlim_cur, max_clients), DESCRIPTORS_LEAST / 2) / 2);
    if (limit.rlim_cur >= (rlim_t)max_clients + DESCRIPTORS_OF_ITS_OWN) {
        return max_clients;
    }
    if (limit.rlim_cur < DESCRIPTORS_LEAST) {
        log_event(CONFIG_LOG_ERROR, "few-descriptors",
                  "limit=%llu why=\"a node needs at least %d file descriptors; raise the limit with 'ulimit -n' or "
                  "LimitNOFILE\"",
                  (unsigned long long)limit.rlim_cur, DESCRIPTORS_LEAST);
        return 0;
    }
    rlim_t possible =
        limit.rlim_cur > 2 * DESCRIPTORS_OF_ITS_OWN ? limit.rlim_cur - DESCRIPTORS_OF_ITS_OWN : limit.rlim_cur / 2;
    possible = possible < max_clients ? possible : max_clients;
    log_event(CONFIG_LOG_WARNING, "few-descriptors", "limit=%llu max_clients=%u", (unsigned long long)limit.rlim_cur,
              (unsigned)possible);
    return (uint32_t)possible;
}

static bool draw_random(void *bytes, size_t size) {
    ssize_t drawn = getrandom(bytes, size, 0);
    if (drawn == (ssize_t)size) {
        return true;
    }
    log_event(CONFIG_LOG_ERROR, "no-randomness", "why=\"%s\"", uv_strerror(-errno));
    return false;
}

/* ---- start ---- */

static void wake_shard(void *self, uint32_t shard) {
    struct node *node = self;
    /* A completion may come before the loops are there: they look before they sleep. */
    struct loop *loops = atomic_load(&node->loops);
    if (loops != NULL) {
        loop_wake(&loops[shard]);
    }
}

/* Replaying the journal or reading the metadata can meet a damaged table, which reopening the leaf repairs. The node's
 * leaf is NULL afterwards if it cannot be opened. */
static enum leaf_status open_store(struct stage *stage, struct store_opening *opening, bool *ret_needs_migration,
                                   bool *ret_is_refused) {
    enum { ATTEMPTS_MAX = 8 };
    struct node *node = &stage->node;
    for (int attempt = 1;; attempt++) {
        node->leaf = node_leaf_open(stage->config, node->shard_count, wake_shard, node);
        if (node->leaf == NULL) {
            return LEAF_FAILED;
        }
        opening->was_repaired = opening->was_repaired || node_leaf_was_repaired(node->leaf);
        struct leaf_port *port = node_leaf_port(node->leaf, 0);
        enum leaf_status status = old_data_needs_migration(node_leaf_engine(node->leaf), port, ret_needs_migration);
        *ret_is_refused = status == LEAF_DONE && !start_settings_check(&stage->settings, stage->config, port);
        if (status == LEAF_DONE && !*ret_needs_migration && !*ret_is_refused) {
            status = store_open_metadata(port, opening, &stage->birth);
        }
        if (status == LEAF_DONE || !node_leaf_is_damaged(node->leaf) || attempt == ATTEMPTS_MAX) {
            return status;
        }
        (void)node_leaf_close(node->leaf);
    }
}

/* The mark comes after the checks that can refuse the folder, so that the program which wrote it can still open it. */
static bool mark_format(const struct stage *stage) {
    char problem[NODE_LEAF_TEXT_SIZE];
    const bool is_marked = node_leaf_mark_format(stage->node.leaf, problem);
    if (!is_marked) {
        log_event(CONFIG_LOG_ERROR, "data-unusable",
                  "data=\"%s\" why=\"cannot mark the folder with its data format: %s\" do=\"check the disk and its "
                  "free space, and start the node again\"",
                  stage->config->data, problem);
    }
    return is_marked;
}

static int open_leaf(struct stage *stage) {
    struct node *node = &stage->node;
    const struct config *config = stage->config;
    if (!start_settings_create(&stage->settings, config)) {
        return EXIT_CODE_FAILURE;
    }
    struct store_opening opening = {
        .node = config->node,
        .cluster = config->secrets.cluster,
        .run = node->run,
        .shard_count = node->shard_count,
        .accepts_older_data = config->accepts_older_data,
        .configured_keyspaces = &stage->settings.keyspaces,
    };
    bool needs_migration = false;
    bool is_refused = false;
    enum leaf_status status = open_store(stage, &opening, &needs_migration, &is_refused);
    if (node->leaf == NULL) {
        return EXIT_CODE_FAILURE;
    }
    int code = 0;
    if (status != LEAF_DONE) {
        log_event(CONFIG_LOG_ERROR, "data-unreadable", "data=\"%s\"", config->data);
        code = EXIT_CODE_FAILURE;
    } else if (config->storage != CONFIG_STORAGE_MEMORY && !secrecy_close_data(config->data)) {
        log_event(CONFIG_LOG_ERROR, "data-unusable", "data=\"%s\" why=\"" SECRECY_DATA_IS_OPEN "\"", config->data);
        code = EXIT_CODE_CONFIGURATION;
    } else if (is_refused) {
        code = EXIT_CODE_CONFIGURATION;
    } else if (needs_migration) {
        log_event(CONFIG_LOG_ERROR, "data-needs-migration", "data=\"%s\" " OLD_DATA_ADVICE, config->data);
        code = EXIT_CODE_CONFIGURATION;
    } else if (stage->birth.is_foreign) {
        log_event(CONFIG_LOG_ERROR, "foreign-data",
                  "data=\"%s\" why=\"this folder belongs to another node or another cluster%s\"", config->data,
                  config_has_discovery(config)
                      ? "; set cluster-id to its old value if the secret or the discovery name has changed"
                      : "");
        code = EXIT_CODE_CONFIGURATION;
    } else if (stage->birth.cluster_version > protocol_spoken) {
        log_event(CONFIG_LOG_ERROR, "data-unusable",
                  "data=\"%s\" why=\"this release is older than the cluster version, which cannot be rolled back\" "
                  "do=\"install the release that the other members run\"",
                  config->data);
        code = EXIT_CODE_FAILURE;
    } else if (stage->birth.is_rolled_back) {
        log_event(CONFIG_LOG_ERROR, "data-rolled-back",
                  "data=\"%s\" why=\"the data folder is older than what other nodes last saw from this node\" "
                  "do=\"" ROLLED_BACK_ADVICE "\"",
                  config->data);
        code = EXIT_CODE_FAILURE;
    } else if (!mark_format(stage)) {
        code = EXIT_CODE_FAILURE;
    }
    if (code != 0) {
        (void)node_leaf_close(node->leaf);
    }
    return code;
}

static bool listen_for_all(struct stage *stage) {
    const struct config *config = stage->config;
    uint32_t offset = config->moved_port_offset;
    if (config->unix_socket[0] != '\0') {
        listening_add_operator(&stage->listening, config->unix_socket);
    }
    return listening_add(&stage->listening, config->listen_clients, 0, LISTENS_FOR_CLIENTS) &&
           (offset == 0 ||
            listening_add(&stage->listening, config->listen_clients, offset, LISTENS_FOR_CLUSTER_CLIENTS)) &&
           (config->listen_dynamodb[0] == '\0' ||
            listening_add(&stage->listening, config->listen_dynamodb, 0, LISTENS_FOR_DYNAMODB)) &&
           listening_add(&stage->listening, config->listen_peers, 0, LISTENS_FOR_PEERS);
}

/* After a crash, the stored table tells which keys were acknowledged without an fsync. */
static bool store_joined_keyspaces(struct stage *stage) {
    const bool is_stored = stage->birth.keyspaces.version > 0 ||
                           store_replace_keyspaces(node_leaf_port(stage->node.leaf, 0), stage->node.shard_count,
                                                   &stage->settings.keyspaces) == LEAF_DONE;
    if (!is_stored) {
        log_event(CONFIG_LOG_ERROR, "data-unusable", "data=\"%s\" why=\"cannot store the keyspaces\"",
                  stage->config->data);
    }
    return is_stored;
}

/* Nobody listens meanwhile: who knocks is told at once that nobody is there. */
static int join(struct stage *stage, bool *ret_stopped) {
    listening_close(&stage->listening);
    arrivals_turn_away(&stage->early);
    switch (joining_wait(stage->config, &stage->settings, &stage->signals, &stage->node.founding_fingerprint,
                         &stage->log, &stage->addresses_from_seed)) {
    case JOINING_IS_MEMBER:
        stage->kept.addresses = buffer_view(&stage->addresses_from_seed);
        return store_joined_keyspaces(stage) && listen_for_all(stage) ? 0 : EXIT_CODE_FAILURE;
    case JOINING_NEEDS_NEW_ID:
        stage->change_identity = identity_adopt_generation;
        *ret_stopped = true;
        return 0;
    case JOINING_STOPPED:
        *ret_stopped = true;
        return 0;
    case JOINING_REFUSED:
        return EXIT_CODE_CONFIGURATION;
    }
    return EXIT_CODE_FAILURE;
}

static int read_kept_log(struct stage *stage) {
    struct config *config = stage->config;
    struct config_error error;
    if (!roster_read(buffer_view(&stage->birth.membership), &stage->log, &stage->kept)) {
        log_event(CONFIG_LOG_ERROR, "membership-unreadable",
                  "data=\"%s\" why=\"the membership log in this folder is damaged\" do=\"" EMPTY_FOLDER_ADVICE "\"",
                  config->data);
        return EXIT_CODE_FAILURE;
    }
    if (!config_take_shape(config, stage->kept.shape, &error)) {
        log_event(CONFIG_LOG_ERROR, "configuration", "why=\"%s\"", error.text);
        return EXIT_CODE_CONFIGURATION;
    }
    start_settings_refresh(&stage->settings, config);
    return 0;
}

/* The log that this node's store has; a new store's is what its seeds have, or the cluster's birth, as configured. */
static int make_log(struct stage *stage, bool *ret_stopped) {
    if (buffer_size(&stage->birth.membership) > 0) {
        return read_kept_log(stage);
    }
    if (stage->config->seed_count > 0) {
        return join(stage, ret_stopped);
    }
    config_add_members(stage->config, &stage->log);
    return 0;
}

static int make_ring(struct stage *stage) {
    const struct config *config = stage->config;
    struct member_index self;
    enum ring_status status = ring_new(&stage->log, config_ring_options(config), &stage->ring);
    if (status != RING_OK) {
        log_event(CONFIG_LOG_ERROR, "membership-unreadable", "data=\"%s\" why=\"%s\"", config->data,
                  ring_status_text(status));
        return EXIT_CODE_FAILURE;
    }
    if (!ring_find_member(stage->ring, config->node, &self) || !ring_is_awaited(stage->ring, self)) {
        if (config_has_discovery(config)) {
            stage->change_identity = identity_set_store_aside;
            return EXIT_CODE_FAILURE;
        }
        log_event(CONFIG_LOG_ERROR, "no-member",
                  "why=\"this node was removed from the cluster\" do=\"join as a new node, with a new node-id and an "
                  "empty data folder\"");
        return EXIT_CODE_CONFIGURATION;
    }
    return 0;
}

/* The same on all nodes: places and trees are compared. */
static uint64_t place_seed(const struct config *config) {
    return store_hash_seed(config->secrets.cluster);
}

static void log_unused_users(const struct stage *stage) {
    const struct view configured = buffer_view(&stage->settings.own_users);
    struct stored_table kept;
    struct table_record record;
    bool are_old = configured.size > 0 && stored_table_decode(buffer_view(&stage->birth.tables[TABLE_USERS]), &kept) &&
                   table_record_decode(kept.record, &record) && !view_equal(record.table, configured);
    if (are_old) {
        log_event(CONFIG_LOG_INFO, "users-of-configuration-unused",
                  "why=\"users have been changed by command, so the user and requirepass lines are ignored\"");
    }
}

static size_t shard_record_bytes(const struct stage *stage) {
    return cache_budget_max(stage->config) / stage->node.shard_count;
}

/* Tests set GRAMME_TINY_TREE_NODES, so that a few elements make a deep tree. */
static struct forest_limits tree_limits(const struct config *config) {
    const struct forest_limits tiny = {.root_bytes = 48, .leaf_bytes = 48, .inner_bytes = 96};
    if (getenv("GRAMME_TINY_TREE_NODES") != NULL) {
        return tiny;
    }
    return config->storage == CONFIG_STORAGE_MEMORY ? FOREST_MEMORY_LIMITS : FOREST_DEFAULT_LIMITS;
}

/* Tests set GRAMME_EXTRA_SILENCE_MS, so that a busy machine does not look like a network partition. */
static uint32_t extra_silence_ms(void) {
    const char *text = getenv("GRAMME_EXTRA_SILENCE_MS");
    return text == NULL ? 0 : (uint32_t)strtoul(text, NULL, 10);
}

static void set_sizes(struct shard_options *options, struct stage *stage) {
    options->outline_bytes = OUTLINE_BYTES;
    options->tree_limits = tree_limits(stage->config);
    options->tree_step_bytes = 256 * 1024;
    options->long_write_elements = getenv("GRAMME_TINY_TREE_NODES") != NULL ? 32 : 4096;
    size_t heads_bytes = shard_record_bytes(stage) / HEADS_SHARE;
    options->heads_bytes = heads_bytes < HEADS_BYTES_MAX ? heads_bytes : HEADS_BYTES_MAX;
    /* A node that was declared dead while it was down should find that out before it admits clients. */
    options->scan_records = SCAN_RECORDS;
    options->start_sample_bytes = START_SAMPLE_BYTES / stage->node.shard_count;
    options->budget = budget_for(stage->config->memory_limit_bytes, stage->node.shard_count);
    if (stage->config->storage == CONFIG_STORAGE_MEMORY) {
        options->budget.record_bytes = budget_record_bytes(stage->config->memory_limit_bytes) / stage->node.shard_count;
    }
    if (stage->config->memory_limit_bytes != 0) {
        budget_init_shared(&stage->node.memory_budget, stage->config->memory_limit_bytes);
        options->budget.shared = &stage->node.memory_budget;
    }
    if (stage->config->script_memory_limit_bytes != 0) {
        budget_set_transaction_bytes(&options->budget, stage->config->script_memory_limit_bytes);
    }
}

static struct front_options front_options_of(const struct node *node, const struct config *config) {
    return (struct front_options){
        .max_pipelined = PIPELINED_MOST,
        .ordering = config->ordering,
        .max_strangers = node->max_clients / STRANGERS_DIVISOR / node->shard_count + 1,
        .moved_port_offset = config->moved_port_offset,
        .answers_for_cluster = config->answers_for == CONFIG_ANSWERS_FOR_CLUSTER,
        .redis_mode = config->redis_mode,
        .sentinel_names = config->sentinel_names,
        .slow_us = config->slow_us,
        .slow_most = config->slow_most,
        .latency_threshold_ms = config->latency_threshold_ms,
        .script_time_limit_ms = config->script_time_limit_ms,
        .tracked_keys_max = config->tracked_keys_max,
        .bootstrap_bytes_per_s = config->bootstrap_bytes_per_s,
        .notify_flags = config->notify_flags,
        .enforces_table_limits = config->enforces_table_limits != 0,
        .backup_max_age_s = config->backup_max_age_s,
    };
}

/* What the store may lack, and why. */
static void set_losses(struct shard_options *options, const struct stage *stage) {
    const struct store_birth *birth = &stage->birth;
    options->redo_records = buffer_view(&birth->redo_records);
    options->may_lack_unsynced = birth->doubts_unsynced;
    options->unsynced = &birth->unsynced;
    options->is_refilling = birth->doubts_all;
    options->damaged = &birth->damaged;
    options->unverified = &birth->unverified;
    options->refill_cause = birth->refill_cause;
    options->had_earlier_store = store_marker_check(stage->config, birth->lineage.store);
    options->must_be_new = stage->node.must_be_new;
    options->exclusion = buffer_view(&birth->exclusion);
    options->horizon = birth->horizon;
    options->horizon_lists = buffer_view(&birth->horizon_lists);
    options->incidents = buffer_view(&birth->incidents);
    options->data_loss = buffer_view(&birth->data_loss);
    options->cluster_version = (uint16_t)birth->cluster_version;
}

static void set_settings(struct shard_options *options, const struct stage *stage) {
    const struct start_settings *settings = &stage->settings;
    log_unused_users(stage);
    options->users = settings->users;
    options->has_inherited_users = buffer_size(&settings->inherited.users) > 0;
    options->has_inherited_keyspaces = buffer_size(&settings->inherited.keyspaces) > 0;
    options->offer = buffer_view(&settings->offer);
}

/* False when there is no randomness to be had. */
static bool make_loops(struct stage *stage) {
    struct node *node = &stage->node;
    const struct config *config = stage->config;
    struct shard_options options = {
        .ring = stage->ring,
        .log = &stage->log,
        .log_is_kept = buffer_size(&stage->birth.membership) > 0,
        .was_cleaned = stage->birth.is_new || stage->kept.cleaned == membership_lamport(&stage->log),
        .addresses = stage->kept.addresses,
        .promise = buffer_view(&stage->birth.promise),
        .tables = stage->birth.tables,
        .table_promises = stage->birth.table_promises,
        .shard_count = node->shard_count,
        .keyspaces = stage->birth.keyspaces.version > 0 ? &stage->birth.keyspaces : &stage->settings.keyspaces,
        .secrets = config->secrets,
        .protocol = protocol_spoken,
        .run = node->run,
        .clock_floor = stage->birth.clock_floor,
        .lineage = stage->birth.lineage,
        .is_rolled_back = stage->birth.is_rolled_back,
        .witnessed = buffer_view(&stage->birth.witnessed),
        .fence_floor = stage->birth.fence_floor,
        .flush_floor = stage->birth.flush_floor,
        .was_clean = stage->birth.was_clean || stage->birth.is_new,
        .summaries = &stage->birth.summaries,
        .place_seed = place_seed(config),
        .exchange_period_ms = config->exchange_period_ms,
        .scrub_period_ms = (uint64_t)config->scrub_period_s * 1000,
        .deadline_ms = config->deadline_ms,
        .ordering = config->ordering,
        .extra_silence_ms = extra_silence_ms(),
        .max_requests = config->max_requests,
        .auto_join = config->auto_join != 0,
        .background_latency_ms = config->background_latency_ms,
        .prune_pause_ms = PRUNE_PAUSE_MS,
    };
    uint64_t seeds[LIMIT_SHARDS];
    set_sizes(&options, stage);
    set_losses(&options, stage);
    config_add_addresses(config, &stage->configured_addresses);
    set_settings(&options, stage);
    options.configured_addresses = buffer_view(&stage->configured_addresses);
    bool is_member = ring_find_member(stage->ring, config->node, &options.self);
    ENSURE(is_member); /* make_ring() has seen to it */
    if (!draw_random(seeds, sizeof(seeds))) {
        return false;
    }
    struct store_options store_options = {
        .turn_read_bytes = node->memory_budget.transit_bytes / node->shard_count,
        .buffer_bytes = shard_record_bytes(stage) - options.heads_bytes,
        .pacing_bytes = options.budget.unwritten_bytes,
        .hash_seed = place_seed(config),
    };
    struct loop *loops = heap_take_zeroed(node->shard_count * sizeof(*loops));
    for (uint32_t index = 0; index < node->shard_count; index++) {
        options.seed = seeds[index];
        loop_init(&loops[index], node, index, node_leaf_port(node->leaf, index), &options,
                  front_options_of(node, config), store_options);
    }
    node->store_id = stage->birth.lineage.store;
    store_birth_release(&stage->birth);
    atomic_store(&node->loops, loops);
    return true;
}

static void release_loops(struct stage *stage) {
    struct node *node = &stage->node;
    struct loop *loops = atomic_load(&node->loops);
    for (uint32_t index = 0; index < node->shard_count; index++) {
        loop_release(&loops[index]);
    }
    atomic_store(&node->loops, NULL);
    heap_give(loops);
}

/* ---- stop ---- */

static void report_draining(const struct node *node) {
    unsigned long long requests = node_figures(node).health.requests;
    log_repeated(CONFIG_LOG_INFO, "draining", (struct log_subject){.kind = "draining"}, "clients=%u requests=%llu%s",
                 atomic_load(&node->clients), requests, atomic_load(&node->is_backing_up) ? " waits_for=backup" : "");
}

/* True when the count came to the number of shards in time, or once a backup was made. A second signal ends the
 * process: somebody is in a hurry.
 */
static bool wait_for(struct stage *stage, const _Atomic uint32_t *count, uint64_t limit_ms) {
    uint64_t since = uv_hrtime();
    uint64_t report_at = since + DRAIN_REPORT_MS * NS_PER_MS;
    struct timespec none = {0};
    while (atomic_load(count) < stage->node.shard_count) {
        if (atomic_load(&stage->node.is_backing_up)) {
            since = uv_hrtime(); /* a store can't be closed under it */
        } else if (uv_hrtime() - since > limit_ms * NS_PER_MS) {
            return false;
        }
        if (sigtimedwait(&stage->signals, NULL, &none) > 0) {
            if (stage->was_told_to_stop) {
                log_event(CONFIG_LOG_WARNING, "stopped-at-once", "why=\"a second signal\"");
                _exit(EXIT_CODE_FAILURE);
            }
            stage->was_told_to_stop = true;
            stage->starts_again = false; /* it was to come back, and is not now */
        }
        if (uv_hrtime() > report_at) {
            report_draining(&stage->node);
            report_at += DRAIN_REPORT_MS * NS_PER_MS;
        }
        uv_sleep(STOP_POLL_MS);
    }
    return true;
}

static void enter_phase(struct node *node, enum node_phase phase, uint32_t started) {
    struct loop *loops = atomic_load(&node->loops);
    atomic_store_explicit(&node->phase, phase, memory_order_release);
    for (uint32_t index = 0; index < started; index++) {
        loop_wake(&loops[index]);
    }
}

/* Everybody is answered, and sent away. */
static void drain_loops(struct stage *stage) {
    struct node *node = &stage->node;
    uint64_t since = uv_hrtime();
    uint64_t limit_ms = node->config->deadline_ms + DRAIN_MARGIN_MS;
    limit_ms = limit_ms < DRAIN_LEAST_MS ? DRAIN_LEAST_MS : limit_ms;
    report_draining(node);
    enter_phase(node, NODE_QUIETENING, node->shard_count);
    if (atomic_load(&node->is_rolled_back)) {
        return;
    }
    if (wait_for(stage, &node->quiet_loops, limit_ms)) {
        log_event(CONFIG_LOG_INFO, "drained", "ms=%llu", (unsigned long long)((uv_hrtime() - since) / NS_PER_MS));
    } else {
        report_draining(node);
        log_event(CONFIG_LOG_WARNING, "requests-cut",
                  "why=\"some requests were still unanswered after %llu ms of shutdown\"",
                  (unsigned long long)limit_ms);
    }
}

static void stop_loops(struct stage *stage) {
    struct node *node = &stage->node;
    struct loop *loops = atomic_load(&node->loops);
    drain_loops(stage);
    monitor_end(stage->monitor);
    stage->monitor = NULL;
    node_leaf_give_up(node->leaf);
    enter_phase(node, NODE_ENDING, node->shard_count);
    if (!wait_for(stage, &node->ended_loops, END_LIMIT_MS)) {
        log_event(CONFIG_LOG_ERROR, "stuck", "why=\"a shard did not stop within %d ms\"", END_LIMIT_MS);
        _exit(EXIT_CODE_FAILURE);
    }
    for (uint32_t index = 0; index < node->shard_count; index++) {
        loop_join(&loops[index]);
    }
}

/* ---- the whole ---- */

/* SIGHUP: here as elsewhere it means that files are to be read anew, or that a terminal went away. */
static void reload(struct node *node) {
    char problem[TLS_PROBLEM_SIZE];
    if (node->certificates != NULL && !certificates_reload(node->certificates, problem)) {
        log_event(CONFIG_LOG_ERROR, "certificate-unusable",
                  "why=\"%s\" meaning=\"the node keeps using its current certificate\"", problem);
    }
}

/* A signal that ends the node, or -1 after a while. */
static int next_signal(struct stage *stage) {
    const struct timespec pause = {.tv_nsec = WATCH_MS * 1000 * 1000};
    sigset_t taken = stage->signals;
    (void)sigaddset(&taken, SIGHUP);
    (void)sigaddset(&taken, NODE_STOP_SIGNAL);
    int number = sigtimedwait(&taken, NULL, &pause);
    if (number == SIGHUP) {
        reload(&stage->node);
        return -1;
    }
    stage->was_told_to_stop = stage->was_told_to_stop || (number > 0 && number != NODE_STOP_SIGNAL);
    return number == NODE_STOP_SIGNAL ? SIGTERM : number;
}

/* A signal, or what makes the node start again. This thread has nothing else to do: it looks after the store, and after
 * the certificate. */
static void wait_for_end(struct stage *stage) {
    struct node_leaf *leaf = stage->node.leaf;
    int signal_number = -1;
    const char *why = NULL;
    while (signal_number <= 0 && why == NULL) {
        signal_number = next_signal(stage);
        node_leaf_look(leaf, atomic_load(&stage->node.memory_is_short));
        self_check_poll(stage->node.self_check);
        why = node_leaf_wants_start(leaf);
        if (stage->node.certificates != NULL) {
            (void)certificates_look(stage->node.certificates, clock_now_ms());
        }
    }
    stage->starts_again = signal_number <= 0;
    if (stage->starts_again) {
        log_event(CONFIG_LOG_WARNING, "starting-again", "why=\"%s\"", why);
    } else {
        log_event(CONFIG_LOG_INFO, "stopping", "signal=%d", signal_number);
        service_manager_tell("STOPPING=1\nSTATUS=finishing requests before stopping");
    }
}

static int run_loops(struct stage *stage) {
    struct node *node = &stage->node;
    struct loop *loops = atomic_load(&node->loops);
    node->self_check = self_check_new(node, &stage->settings);
    loops[0].acceptor = acceptor_new(&loops[0], &stage->listening, &stage->early);
    for (uint32_t index = 0; index < node->shard_count; index++) {
        if (!loop_start(&loops[index])) {
            /* Threads that run already hold what is below: nothing can be taken down in order. */
            log_event(CONFIG_LOG_ERROR, "no-thread", "shard=%u", index);
            _exit(EXIT_CODE_FAILURE);
        }
    }
    service_manager_tell("STATUS=serving clients at %s", node->config->members[node->config->self].client_address);
    wait_for_end(stage);
    stop_loops(stage);
    if (atomic_load(&node->standing) == SHARD_IS_DEAD) {
        stage->change_identity = config_has_discovery(node->config) ? identity_set_store_aside : NULL;
        return EXIT_CODE_CONFIGURATION;
    }
    return atomic_load(&node->is_rolled_back) ? EXIT_CODE_FAILURE : 0;
}

static int end_storage(struct stage *stage) {
    struct node *node = &stage->node;
    bool is_well = !atomic_load(&node->failed) && !atomic_load(&node->is_rolled_back);
    bool is_marked = is_well && store_mark_clean_stop(node_leaf_port(node->leaf, 0), node->run) == LEAF_DONE;
    is_marked = node_leaf_close(node->leaf) && is_marked;
    log_event(is_marked ? CONFIG_LOG_INFO : CONFIG_LOG_ERROR, "stopped", "clean=%s", is_marked ? "yes" : "no");
    return is_marked ? 0 : EXIT_CODE_FAILURE;
}

static int run_above_leaf(struct stage *stage) {
    struct node *node = &stage->node;
    const struct config *config = stage->config;
    char id[NODE_ID_TEXT_SIZE];
    node_id_to_text(config->node, id);
    log_event(CONFIG_LOG_INFO, "started",
              "version=%s protocol=%u node=%s members=%zu shards=%u data=\"%s\" new=%s clean=%s", GRAMME_VERSION,
              protocol_spoken, id, config->member_count, node->shard_count, config->data,
              stage->birth.is_new ? "yes" : "no", stage->birth.was_clean ? "yes" : "no");
    start_settings_record(&stage->settings, config);
    bool is_stopped = false;
    int code = make_log(stage, &is_stopped);
    if (code == 0 && !is_stopped) {
        code = make_ring(stage);
    }
    if (code == 0 && !is_stopped && !make_loops(stage)) {
        code = EXIT_CODE_FAILURE;
    }
    if (code != 0 || is_stopped) {
        (void)node_leaf_close(node->leaf);
        return code;
    }
    empty_folder_end_permission(config);
    code = run_loops(stage);
    password_thread_stop(node->passwords);
    release_loops(stage);
    int storage_code = end_storage(stage);
    if (node->must_be_new && atomic_load(&node->is_rolled_back)) {
        empty_folder_reject_store(config);
    }
    return code != 0 ? code : storage_code;
}

/* A container that exits is restarted, and the node would join again. It therefore stays alive until it is stopped. */
static void idle_after_leaving(struct stage *stage) {
    log_event(CONFIG_LOG_INFO, "idle",
              "meaning=\"this node has left the cluster; if you restart it, it joins as a new node\"");
    watch_free(stage->node.watch);
    stage->node.watch = NULL;
    stage->monitor = monitor_begin(&stage->node);
    while (!stage->was_told_to_stop) {
        (void)next_signal(stage);
    }
}

static int run_listening(struct stage *stage) {
    const enum empty_folder_verdict verdict = empty_folder_check(stage->config);
    if (verdict == EMPTY_FOLDER_STOP) {
        return EXIT_CODE_FAILURE;
    }
    stage->node.must_be_new = verdict == EMPTY_FOLDER_START_IF_NEW;
    if (!listen_for_all(stage)) {
        return listening_is_unwanted() ? 0 : EXIT_CODE_FAILURE;
    }
    service_manager_tell("READY=1\nSTATUS=opening the database");
    stage->monitor = monitor_begin(&stage->node);
    struct loading *loading = loading_begin(&stage->listening, &stage->node);
    int code = open_leaf(stage);
    if (!loading_end(loading, &stage->early) && code == 0) {
        (void)node_leaf_close(stage->node.leaf);
        code = EXIT_CODE_FAILURE;
    }
    code = code != 0 ? code : run_above_leaf(stage);
    if (stage->change_identity != NULL) {
        stage->starts_again = stage->change_identity(stage->config);
        return EXIT_CODE_FAILURE; /* counts only if the restart fails */
    }
    if (code == 0 && config_has_discovery(stage->config) && !stage->was_told_to_stop &&
        atomic_load(&stage->node.standing) == SHARD_HAS_LEFT) {
        idle_after_leaving(stage);
    }
    return code;
}

static void log_misspelt_variable(void *context, struct view sentence) {
    (void)context;
    log_event(CONFIG_LOG_WARNING, "unknown-variable", "why=\"%.*s\"", (int)sentence.size, (const char *)sentence.data);
}

int server_run(struct config *config) {
    struct stage stage = {.config = config};
    struct node *node = &stage.node;
    const char *offset = getenv("GRAMME_CLOCK_OFFSET_MS");
    char problem[TLS_PROBLEM_SIZE];
    list_init(&stage.early);
    log_open(config->log_level);
    take_signals(&stage);
    memory_prepare_large_blocks();
    node->config = config;
    node->shard_count = config->shards;
    node->started = (struct instant){uv_hrtime()};
    node->started_at = (int64_t)time(NULL);
    node->clock_offset_ms = offset != NULL ? strtoll(offset, NULL, 10) : 0;
    node->max_clients = raise_descriptor_limit(config->max_clients);
    if (node->max_clients == 0 || !draw_random(&node->run, sizeof(node->run))) {
        return EXIT_CODE_FAILURE;
    }
    node->run |= 1; /* 0 is no run */
    if (!certificates_open(config, &node->certificates, problem)) {
        log_event(CONFIG_LOG_ERROR, "certificate-unusable", "why=\"%s\"", problem);
        return EXIT_CODE_CONFIGURATION;
    }
    secrecy_check(config);
    config_list_misspelt_variables(log_misspelt_variable, NULL);
    node->passwords = password_thread_new(view_of(&config->secrets.cluster, sizeof(config->secrets.cluster)));
    if (node->passwords == NULL) {
        log_event(CONFIG_LOG_ERROR, "no-thread", "of=passwords why=\"%s\"", strerrordesc_np(errno));
        return EXIT_CODE_FAILURE;
    }
    node->mail = mail_new(node->shard_count);
    int code = start_settings_prepare(&stage.settings, config) ? run_listening(&stage) : EXIT_CODE_CONFIGURATION;
    monitor_end(stage.monitor);
    watch_free(node->watch);
    self_check_free(node->self_check);
    password_thread_free(node->passwords);
    store_birth_release(&stage.birth);
    buffer_release(&stage.configured_addresses);
    buffer_release(&stage.addresses_from_seed);
    start_settings_release(&stage.settings);
    listening_close(&stage.listening);
    arrivals_turn_away(&stage.early);
    mail_free(node->mail);
    certificates_close(node->certificates);
    ring_free(stage.ring);
    membership_release(&stage.log);
    log_close();
    if (stage.starts_again) {
        start_again();
        log_event(CONFIG_LOG_ERROR, "not-started-again", "why=\"%s\"", strerrordesc_np(errno));
    }
    return code;
}
