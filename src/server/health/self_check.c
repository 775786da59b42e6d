#include "server/health/self_check.h"

#include "admin/ailments.h"
#include "admin/stop_check.h"
#include "base/heap.h"
#include "base/numbers.h"
#include "front/usage/ranking.h"
#include "links/impairment.h"
#include "links/link_health.h"
#include "members/membership/advance.h"
#include "members/gossip/member_records.h"
#include "members/gossip/troubles.h"
#include "server/security/certificates.h"
#include "server/system/clock.h"
#include "server/config/settings.h"
#include "server/health/config_watch.h"
#include "server/health/disk_use.h"
#include "server/health/onsets.h"
#include "core/trends.h"
#include "server/loop/loop.h"
#include "server/storage/node_leaf.h"
#include "server/information.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    CHECK_MS = 1000,
    POLL_MS = 2000,
    TICKS_PER_VITALS = 3,
    TICKS_PER_USAGE = 10,
    STALLING_TICKS_PERCENT = 60, /* a thread that gets no more of its ticks than this is stalling */
    NEARLY_FULL_PERCENT = 90,
};

struct shard_progress {
    _Atomic uint64_t ticks;
    _Atomic uint64_t vitals[VITAL_COUNT];
    uint64_t checked_ticks; /* at the last check */
    struct buffer usage;    /* under the mutex */
};

struct self_check {
    struct node *node;
    struct config_watch *config;
    int64_t polled_ms;
    struct shard_progress shards[LIMIT_SHARDS];
    _Atomic uint8_t stop_obstacle;
    _Atomic bool wants_usage; /* there have been signs of an overload */

    /* Only the first loop uses these. */
    struct trends trends;
    uint64_t logged_kinds; /* a bit for each kind of finding */
    uint64_t users_hash;
    uint64_t settings_hash;

    pthread_mutex_t mutex; /* guards the results of the last poll */
    struct health_report polled;
    struct disk_use disk;
    struct onsets onsets; /* only the first loop changes them */
};

static_assert(FINDING_KIND_COUNT <= 64, "logged_kinds has a bit for each kind");

static void hash_common_setting(void *context, struct view name, struct view value) {
    uint64_t *hash = context;
    *hash = settings_is_inheritable(name) ? hash64(value, *hash) | 1 : *hash;
}

struct self_check *self_check_new(struct node *node, const struct start_settings *start) {
    struct self_check *check = heap_take_zeroed(sizeof(*check));
    check->node = node;
    check->stop_obstacle = AILMENT_UNREACHABLE;
    check->config = config_watch_new(node->config, start, node->started_at);
    check->users_hash = hash64(start->users, 0) | 1;
    config_describe(node->config, false, hash_common_setting, &check->settings_hash);
    pthread_mutex_init(&check->mutex, NULL);
    self_check_poll(check);
    return check;
}

void self_check_free(struct self_check *check) {
    if (check != NULL) {
        for (size_t index = 0; index < LIMIT_SHARDS; index++) {
            buffer_release(&check->shards[index].usage);
        }
        onsets_release(&check->onsets);
        config_watch_free(check->config);
        pthread_mutex_destroy(&check->mutex);
        heap_give(check);
    }
}

void self_check_poll(struct self_check *check) {
    const struct node *node = check->node;
    config_watch_poll(check->config);
    if (check->polled_ms != 0 && clock_now_ms() < check->polled_ms + POLL_MS) {
        return;
    }
    check->polled_ms = clock_now_ms();
    bool has_disk = node->config->storage != CONFIG_STORAGE_MEMORY;
    struct disk_use disk = has_disk ? disk_use_measure(node->config->data) : (struct disk_use){0};
    struct health_report report = {.disk_percent = disk_use_percent(disk)};
    if (disk_use_is_nearly_full(disk, node_leaf_space(node->leaf).level) &&
        node_leaf_state(node->leaf) != NODE_LEAF_FULL) {
        char percent[16];
        (void)snprintf(percent, sizeof(percent), "%u", report.disk_percent);
        health_report_add(&report,
                          (struct health_entry){.kind = FINDING_DISK_NEARLY_FULL, .detail = view_of_string(percent)});
    }
    if (node->certificates != NULL) {
        certificates_report(node->certificates, &report);
    }
    pthread_mutex_lock(&check->mutex);
    check->polled = report;
    check->disk = disk;
    pthread_mutex_unlock(&check->mutex);
}

void self_check_list(struct self_check *check, bool has_snapshots, const struct figure_list *list) {
    pthread_mutex_lock(&check->mutex);
    struct disk_use disk = check->disk;
    pthread_mutex_unlock(&check->mutex);
    if (disk.total_bytes > 0) {
        figure_level(list, VIEW("gramme_disk_size_bytes"), disk.total_bytes);
        figure_level(list, VIEW("gramme_disk_free_bytes"), disk.free_bytes);
        figure_level(list, VIEW("gramme_disk_data_bytes"), disk.data_bytes);
    }
    const struct disk_space space = node_leaf_space(check->node->leaf);
    if (space.total_bytes > 0) {
        const uint64_t live_bytes = space.data_bytes - min_u64(space.garbage_bytes, space.data_bytes);
        /* The engine does not count the old files that only a snapshot keeps. */
        const uint64_t all_bytes = max_u64(space.data_bytes, has_snapshots ? disk.data_bytes : 0);
        figure_level(list, VIEW("gramme_disk_live_bytes"), live_bytes);
        figure_level(list, VIEW("gramme_disk_garbage_bytes"), all_bytes - live_bytes);
        figure_level(list, VIEW("gramme_disk_room_bytes"), disk_space_until(&space, SPACE_FULL));
        figure_level(list, VIEW("gramme_disk_level"), space.level);
    }
}

uint8_t self_check_stop_obstacle(const struct self_check *check) {
    return atomic_load(&check->stop_obstacle);
}

uint64_t self_check_finding_age_ms(struct self_check *check, const struct finding *finding) {
    pthread_mutex_lock(&check->mutex);
    const uint64_t age_ms = onsets_age_ms(&check->onsets, finding, (uint64_t)clock_now_ms());
    pthread_mutex_unlock(&check->mutex);
    return age_ms;
}

static void publish_onsets(struct self_check *check, const struct loop *loop, uint64_t now_ms) {
    struct onsets onsets = onsets_observe(&check->onsets, loop->shard, now_ms);
    pthread_mutex_lock(&check->mutex);
    buffer_swap(&check->onsets.items, &onsets.items);
    pthread_mutex_unlock(&check->mutex);
    onsets_release(&onsets);
}

static void publish_usage(struct self_check *check, struct loop *loop) {
    struct buffer usage = {0};
    if (atomic_load(&check->wants_usage)) {
        assembly_write_usage(&loop->assembly, &usage);
    }
    pthread_mutex_lock(&check->mutex);
    buffer_swap(&check->shards[loop->index].usage, &usage);
    pthread_mutex_unlock(&check->mutex);
    buffer_release(&usage);
}

static struct client_name find_heaviest_client(struct self_check *check) {
    struct client_name name = {{0}};
    struct buffer reports = {0};
    struct arena arena = {0};
    pthread_mutex_lock(&check->mutex);
    for (uint32_t index = 0; index < check->node->shard_count; index++) {
        buffer_append_view(&reports, buffer_view(&check->shards[index].usage));
    }
    pthread_mutex_unlock(&check->mutex);
    view_store(name.text,
               view_truncated(ranking_heaviest_client(buffer_view(&reports), &arena), sizeof(name.text) - 1));
    arena_release(&arena);
    buffer_release(&reports);
    return name;
}

static struct trend_sample take_sample(struct self_check *check, const struct loop *loop, uint64_t now_ms) {
    struct trend_sample sample = {.at_ms = now_ms, .change_progress = shard_change_progress(loop->shard)};
    uint64_t elapsed_ms = now_ms - check->trends.previous.at_ms;
    for (uint32_t index = 0; index < check->node->shard_count; index++) {
        struct shard_progress *shard = &check->shards[index];
        uint64_t ticks = atomic_load(&shard->ticks);
        uint64_t ticked_ms = (ticks - shard->checked_ticks) * HOUSEKEEPING_MS;
        sample.is_stalling = sample.is_stalling || ticked_ms * 100 <= elapsed_ms * STALLING_TICKS_PERCENT;
        shard->checked_ticks = ticks;
        for (size_t i = 0; i < VITAL_COUNT; i++) {
            sample.vitals[i] += atomic_load(&shard->vitals[i]);
        }
    }
    sample.has_slow_cpu = impairment_slowness(loop->shard) == SLOWNESS_CPU;
    sample.is_catching_up =
        node_figures(check->node).health.readiness != READINESS_READY || sample.vitals[VITAL_CATCHING_UP] > 0;
    sample.heaviest_client = find_heaviest_client(check);
    return sample;
}

static bool is_nearly_full(uint64_t used, uint64_t limit) {
    return used * 100 / NEARLY_FULL_PERCENT > limit && used < limit;
}

static void check_resources(const struct loop *loop, const struct trend_sample *sample, struct health_report *report) {
    const struct node *node = loop->node;
    /* With a disk, most of the memory is a cache that shrinks when it has to. */
    bool memory_can_fill = node->config->storage == CONFIG_STORAGE_MEMORY && !atomic_load(&node->memory_is_short);
    health_report_add_if(report, FINDING_MEMORY_NEARLY_FULL,
                         memory_can_fill && is_nearly_full(loop->memory.resident, loop->memory.limit));
    health_report_add_if(report, FINDING_CLIENTS_NEARLY_FULL,
                         is_nearly_full(atomic_load(&node->clients), node->max_clients));
    health_report_add_if(report, FINDING_DISK_DAMAGED,
                         node_leaf_has_found_damage(node->leaf) || sample->vitals[VITAL_DAMAGED_RECORDS] > 0);
}

static void log_changes(struct self_check *check, const struct health_report *report) {
    struct reader entries = health_report_entries(report);
    struct health_entry entry;
    uint64_t kinds = 0;
    while (health_report_next(&entries, &entry)) {
        /* A lost link has log events of its own. */
        if (entry.kind != FINDING_LINK_DOWN && finding_severity(entry.kind) != SEVERITY_NOTE) {
            kinds |= UINT64_C(1) << entry.kind;
        }
    }
    for (enum finding_kind kind = 0; kind < FINDING_KIND_COUNT; kind++) {
        if (((kinds & ~check->logged_kinds) >> kind & 1) != 0) {
            log_event(CONFIG_LOG_WARNING, "finding", "name=%s do=\"run 'gramme cluster check'\"", finding_name(kind));
        } else if (((check->logged_kinds & ~kinds) >> kind & 1) != 0) {
            log_event(CONFIG_LOG_INFO, "finding-cleared", "name=%s", finding_name(kind));
        }
    }
    check->logged_kinds = kinds;
}

static void make_report(struct self_check *check, struct loop *loop, uint64_t now_ms) {
    struct cluster_settings cluster = shard_cluster_settings(loop->shard);
    struct trend_sample sample = take_sample(check, loop, now_ms);
    pthread_mutex_lock(&check->mutex);
    struct health_report report = check->polled;
    pthread_mutex_unlock(&check->mutex);
    report.settings_hash = check->settings_hash;
    /* Once a command has changed the users, all members share one table. */
    report.users_hash = cluster.users_version == 0 ? check->users_hash : 0;
    trends_check(&check->trends, &sample, &report);
    atomic_store(&check->wants_usage, check->trends.overloaded.history != 0);
    check_resources(loop, &sample, &report);
    config_watch_check(check->config, &cluster, &report);
    link_health_check(loop->shard, &report);
    log_changes(check, &report);
    troubles_set_behind(loop->shard, sample.is_catching_up);
    records_set_health(loop->shard, &report);
    advance_report_soon(loop->shard);
}

void self_check_tick(struct self_check *check, struct loop *loop) {
    struct shard_progress *shard = &check->shards[loop->index];
    const uint64_t ticks = atomic_fetch_add(&shard->ticks, 1);
    if (ticks % TICKS_PER_USAGE == 0) {
        publish_usage(check, loop);
    }
    if (ticks % TICKS_PER_VITALS == 0) {
        uint64_t vitals[VITAL_COUNT];
        shard_vitals(loop->shard, vitals);
        for (size_t i = 0; i < VITAL_COUNT; i++) {
            atomic_store(&shard->vitals[i], vitals[i]);
        }
    }
    uint64_t now_ms = (uint64_t)clock_now_ms();
    if (loop->index == 0 && now_ms >= check->trends.previous.at_ms + CHECK_MS) {
        make_report(check, loop, now_ms);
        publish_onsets(check, loop, now_ms);
    }
    if (loop->index == 0) {
        atomic_store(&check->stop_obstacle, stop_check(loop->shard).ailments);
    }
}
