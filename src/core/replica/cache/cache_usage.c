#include "replica/cache/cache_usage.h"

#include "links/lane.h"
#include "shared/shard_state.h"
#include "wire/repair/eviction_message.h"

enum {
    SAMPLES = 10,
    LRU_RESOLUTION_MS = 10,          /* a hot key is reported at most once in this time */
    REMOTE_LRU_RESOLUTION_MS = 1000, /* and to other regions in this one */
    /* The frequency is a logarithmic counter with the parameters of Redis' default configuration. */
    LFU_INITIAL = 5,
    LFU_LOG_FACTOR = 10,
    LFU_DECAY_MS = 60000,
    TIME_BITS = 48,
};

uint32_t cache_replica_outputs(struct shard *shard, struct partition partition, enum cache_scope scope,
                               struct buffer *ret_outputs[REPLICA_OUTPUTS_MAX]) {
    uint32_t count = 0;
    for (struct region region = {0}; region.value < ring_region_count(shard->ring); region.value++) {
        if (scope == CACHE_THIS_REGION && region.value != ring_home(shard->ring).value) {
            continue;
        }
        const struct region_replicas replicas = ring_region_replicas(shard->ring, region, partition);
        for (uint32_t i = 0; i < replicas.count; i++) {
            if (!member_index_equal(replicas.members[i], shard->self)) {
                ret_outputs[count] = lane_output_later(shard, replicas.members[i], partition, 0);
                count += ret_outputs[count] != NULL ? 1 : 0;
            }
        }
    }
    return count;
}

static bool is_lru(enum eviction_policy policy) {
    return policy == EVICT_ALLKEYS_LRU || policy == EVICT_VOLATILE_LRU;
}

static bool is_lfu(enum eviction_policy policy) {
    return policy == EVICT_ALLKEYS_LFU || policy == EVICT_VOLATILE_LFU;
}

static uint8_t frequency_at(const struct cache_entry *entry, uint64_t now_ms) {
    uint64_t decay = now_ms > entry->used_ms ? now_ms / LFU_DECAY_MS - entry->used_ms / LFU_DECAY_MS : 0;
    return decay < entry->frequency ? (uint8_t)(entry->frequency - decay) : 0;
}

static void set_used(struct cache_entry *entry, uint64_t now_ms) {
    entry->frequency = entry->used_ms == 0 ? LFU_INITIAL : frequency_at(entry, now_ms);
    entry->used_ms = now_ms;
}

void cache_usage_written(const struct shard *shard, struct cache_entry *entry, struct wall_time time) {
    uint64_t at_ms = time.ms < shard_wall(shard).ms ? time.ms : shard_wall(shard).ms;
    if (at_ms > entry->used_ms) {
        set_used(entry, at_ms);
    }
}

static bool draws_increment(struct rng *rng, uint8_t frequency) {
    uint64_t steps = frequency > LFU_INITIAL ? (uint64_t)frequency - LFU_INITIAL : 0;
    return frequency < UINT8_MAX && rng_below(rng, steps * LFU_LOG_FACTOR + 1) == 0;
}

void cache_usage_note(struct shard *shard, struct view key) {
    struct cache_entry *entry = cache_index_find(shard, key);
    if (entry == NULL) {
        return;
    }
    enum eviction_policy policy = shard->cache_index->budgets[entry->keyspace].policy;
    uint64_t now_ms = shard_wall(shard).ms;
    bool is_news = is_lru(policy) && now_ms / LRU_RESOLUTION_MS != entry->used_ms / LRU_RESOLUTION_MS;
    bool is_local_news =
        is_lru(policy) && now_ms / REMOTE_LRU_RESOLUTION_MS == entry->used_ms / REMOTE_LRU_RESOLUTION_MS;
    enum cache_scope scope = is_local_news ? CACHE_THIS_REGION : CACHE_ALL_REGIONS;
    set_used(entry, now_ms);
    if (is_lfu(policy) && draws_increment(&shard->cache_index->rng, entry->frequency)) {
        entry->frequency++;
        is_news = true;
    }
    struct buffer *outputs[REPLICA_OUTPUTS_MAX];
    uint32_t count =
        is_news ? cache_replica_outputs(shard, ring_partition_of_key(shard->ring, key), scope, outputs) : 0;
    for (uint32_t i = 0; i < count; i++) {
        message_encode_used(outputs[i], &(struct message_used){entry->node.hash, entry->frequency});
    }
}

void cache_usage_on_message(struct shard *shard, const struct source *source, struct view body) {
    (void)source;
    struct message_used used;
    struct cache_entry *entry = message_decode_used(body, &used) ? cache_index_find_hash(shard, used.key_hash) : NULL;
    if (entry != NULL) {
        set_used(entry, shard_wall(shard).ms);
        entry->frequency = used.frequency > entry->frequency ? used.frequency : entry->frequency;
    }
}

/* The lowest rank is evicted first. Every policy begins with tombstones and expired keys. */
static uint64_t rank_of(const struct cache_entry *entry, enum eviction_policy policy, uint64_t now_ms) {
    if (entry->expires_at_ms != 0 && entry->expires_at_ms <= now_ms) {
        return 0;
    }
    if (is_lfu(policy)) {
        return (uint64_t)frequency_at(entry, now_ms) << TIME_BITS | entry->used_ms;
    }
    return is_lru(policy) ? entry->used_ms : policy == EVICT_VOLATILE_TTL ? entry->expires_at_ms : 1;
}

struct cache_entry *cache_usage_choose_victim(struct shard *shard, const struct key_budget *budget) {
    struct cache_entry *samples[SAMPLES];
    for (uint32_t i = 0; i < SAMPLES; i++) {
        samples[i] = cache_index_sample(shard->cache_index, budget);
        __builtin_prefetch(&samples[i]->used_ms);
    }
    struct cache_entry *victim = samples[0];
    for (uint32_t i = 1; i < SAMPLES; i++) {
        if (rank_of(samples[i], budget->policy, shard_wall(shard).ms) <
            rank_of(victim, budget->policy, shard_wall(shard).ms)) {
            victim = samples[i];
        }
    }
    return victim;
}
