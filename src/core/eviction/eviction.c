#include "eviction/eviction.h"

#include "coordinator/locks/key_lock.h"
#include "routing/router.h"
#include "regions/shipping_types.h"
#include "replica/cache/cache_usage.h"
#include "replica/cache/horizons.h"
#include "wire/repair/eviction_message.h"

enum { VICTIMS_PER_STEP = 512, PENDING_MAX = 256, BUSY_VICTIMS_MAX = 16 };

static parked_handler on_loaded;
static void on_answer(struct shard *shard, uint64_t key_hash, const struct result *result);

static const struct requester requester = {.answer = on_answer};

/* Evicting such a key would be safe, but its write would fail or be lost. A lock holder that is reading, or that waits
 * for a version, will load the copy again. */
static bool is_busy(const struct shard *shard, struct view key) {
    const struct request *holder = key_lock_holder(shard, key);
    return request_is_setting(shard, key) || (holder != NULL && holder->state != REQUEST_READING &&
                                              holder->state != REQUEST_COMMITTING && holder->wait != WAIT_TIMESTAMP);
}

static struct lifetime lifetime_of(const struct shard *shard, struct view key, const struct copy *copy,
                                   struct hybrid_time horizon) {
    return lifetime_after(keyspace_of_key(shard->options.keyspaces, key), &copy->object, horizon);
}

/* ---- victims ---- */

static void await_victim(struct shard *shard, struct cache_entry *entry) {
    shard->eviction->pending++;
    cache_index_set_leaving(shard->cache_index, entry, true);
}

bool eviction_delete(struct shard *shard, struct cache_entry *entry) {
    const struct view key = arena_copy(&shard->scratch, view_of(entry->key, entry->key_bytes));
    bool needs_ttl = policy_is_volatile(shard->cache_index->budgets[entry->keyspace].policy);
    const struct operation operation = {.kind = OPERATION_PUT,
                                        .flags = OPERATION_EVICTS,
                                        .ttl_conditions = needs_ttl ? TTL_IF_SOME : 0,
                                        .deadline_ms = shard->options.deadline_ms,
                                        .key = key};
    if (shard->eviction->has_failure) {
        return false;
    }
    await_victim(shard, entry);
    router_route(shard, &operation,
                 &(struct origin){.kind = ORIGIN_MODULE, .requester = &requester, .token = entry->node.hash});
    return true;
}

static bool evict_pinned(struct shard *shard, struct cache_entry *entry) {
    if (shipping_is_on(shard) && policy_is_volatile(shard->cache_index->budgets[entry->keyspace].policy)) {
        cache_index_set_queued(shard->cache_index, entry);
        return true;
    }
    return eviction_delete(shard, entry) && !shard->eviction->has_failure;
}

/* Returns false if the key stays. A former replica leaves its keys to the partition handoff. */
static bool evict(struct shard *shard, struct cache_entry *entry) {
    const struct view key = arena_copy(&shard->scratch, view_of(entry->key, entry->key_bytes));
    const struct partition partition = ring_partition_of_key(shard->ring, key);
    struct copy copy;
    enum storage_status status =
        replica_role(shard, partition) == ROLE_HOLDER ? replica_load(shard, partition, key, &copy) : STORAGE_ABSENT;
    if (status == STORAGE_ABSENT) {
        cache_index_remove(shard, key);
        return true;
    }
    if (status == STORAGE_PENDING) {
        await_victim(shard, entry);
        replica_park(shard, key, on_loaded, 0);
        return true;
    }
    if (status != STORAGE_FOUND || is_busy(shard, key)) {
        return false;
    }
    if (lifetime_is_pinned(lifetime_of(shard, key, &copy, (struct hybrid_time){0}))) {
        return evict_pinned(shard, entry);
    }
    bool is_live = object_has_live(&copy.object, shard_wall(shard));
    bool is_evicted = replica_evict_everywhere(shard, partition, key, &copy, (struct hybrid_time){0});
    shard->eviction->evicted += is_evicted && is_live ? 1 : 0;
    return is_evicted;
}

/* Returns whether the entry is still the victim. A write in between has made it a candidate again, or protected it. */
static bool end_wait(struct shard *shard, struct cache_entry *entry) {
    bool is_victim = entry != NULL && entry->state == ENTRY_LEAVING;
    shard->eviction->pending--;
    if (is_victim) {
        cache_index_set_leaving(shard->cache_index, entry, false);
    }
    cache_index_wake(shard);
    return is_victim;
}

static void on_loaded(struct shard *shard, const struct parked *parked) {
    const struct view key = blob_view(&parked->key);
    struct cache_entry *entry = cache_index_find(shard, key);
    if (end_wait(shard, entry)) {
        (void)evict(shard, entry);
    }
}

static void on_answer(struct shard *shard, uint64_t key_hash, const struct result *result) {
    struct eviction *eviction = shard->eviction;
    (void)end_wait(shard, cache_index_find_hash(shard, key_hash));
    eviction->evicted += result->outcome == OUTCOME_DONE ? 1 : 0;
    eviction->has_failure =
        eviction->has_failure || (result->outcome != OUTCOME_DONE && result->outcome != OUTCOME_UNCHANGED);
}

/* A replica that lacks the key keeps its horizon, because it may still be fetching older keys. */
void eviction_on_notice(struct shard *shard, const struct source *source, struct view body) {
    struct message_evicted notice;
    struct copy copy;
    if (!message_decode_evicted(body, &notice)) {
        return;
    }
    struct partition partition = ring_partition_of_key(shard->ring, notice.key);
    if (replica_role(shard, partition) != ROLE_HOLDER || is_busy(shard, notice.key)) {
        return;
    }
    enum storage_status status = replica_load(shard, partition, notice.key, &copy);
    if (status == STORAGE_PENDING) {
        replica_park_message(shard, notice.key, eviction_on_notice, source, body);
    } else if (status == STORAGE_FOUND && lifetime_is_over(lifetime_of(shard, notice.key, &copy, notice.horizon))) {
        (void)replica_evict(shard, partition, notice.key, &copy, notice.horizon, DURABILITY_NONE, NULL);
    }
}

/* ---- budgets ---- */

/* Returns false if it finds nothing that it can evict now. */
static bool make_room(struct shard *shard, const struct key_budget *budget) {
    uint32_t busy = 0;
    for (uint32_t count = 0; key_budget_needs_eviction(budget) && shard->eviction->pending < PENDING_MAX; count++) {
        if (count == VICTIMS_PER_STEP || load_step_is_full(shard)) {
            cache_index_wake(shard);
            break;
        }
        busy = evict(shard, cache_usage_choose_victim(shard, budget)) ? 0 : busy + 1;
        if (busy == BUSY_VICTIMS_MAX) {
            return false;
        }
    }
    return true;
}

static void on_pressure(struct shard *shard, struct alarm *alarm) {
    (void)alarm;
    bool has_opened = false;
    for (size_t i = 0; i < LIMIT_KEYSPACES; i++) {
        struct key_budget *budget = &shard->cache_index->budgets[i];
        struct gate *gate = &budget->gate;
        uint64_t before = key_budget_staying_bytes(budget);
        bool is_stuck = !make_room(shard, budget);
        uint64_t freed = before > key_budget_staying_bytes(budget) ? before - key_budget_staying_bytes(budget) : 0;
        gate->level_bytes =
            freed > 0 ? key_budget_staying_bytes(budget) + freed / (2 * (uint64_t)ring_replica_count(shard->ring)) : 0;
        enum gate_state next = is_stuck ? GATE_STUCK : key_budget_is_exceeded(budget) ? GATE_CLOSED : GATE_OPEN;
        has_opened = has_opened || (gate->state == GATE_CLOSED && next != GATE_CLOSED);
        gate->state = next;
        victim_checks_start(shard, budget);
    }
    if (has_opened) {
        shard_wake_for_versions(shard);
    }
}

void eviction_tick(struct shard *shard) {
    shard->eviction->has_failure = false;
    if (shard->cache_index->has_budgets) {
        cache_index_share_memory(shard);
        on_pressure(shard, &shard->cache_index->pressure);
    }
}

/* Waiting writes must look for their gates again, since the keyspaces may have other positions now. */
void eviction_follow_table(struct shard *shard) {
    bool had_budgets = shard->cache_index->has_budgets;
    horizons_follow_table(shard);
    cache_index_follow_table(shard);
    if (had_budgets) {
        shard_wake_for_versions(shard);
    }
}

void eviction_figures(const struct shard *shard, const struct figure_list *list) {
    const struct cache_index *index = shard->cache_index;
    uint64_t max_bytes = 0;
    uint64_t used_bytes = 0;
    bool is_full = false;
    for (size_t i = 0; i < index->table->count; i++) {
        max_bytes += index->table->keyspaces[i].max_bytes;
        used_bytes += index->budgets[i].used_bytes;
        is_full = is_full || key_budget_is_full(&index->budgets[i]);
    }
    figure_most(list, VIEW("gramme_cache_budget_bytes"), max_bytes);
    figure_level(list, VIEW("gramme_cache_used_bytes"), used_bytes);
    figure_most(list, VIEW("gramme_cache_full"), is_full ? 1 : 0);
    figure_most(list, VIEW("gramme_cache_scanning"), index->scan.state != CACHE_SCAN_DONE ? 1 : 0);
    figure_count(list, VIEW("gramme_cache_delayed_writes"), index->delayed_writes);
}

void eviction_init(struct shard *shard) {
    shard->cache_index->pressure.ring = on_pressure;
}
