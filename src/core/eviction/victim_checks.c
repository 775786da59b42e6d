#include "eviction/victim_checks.h"

#include "eviction/eviction.h"
#include "coordinator/regions/region_choice.h"
#include "routing/relay.h"
#include "routing/router.h"
#include "coordinator/router_choice.h"
#include "orset/header.h"
#include "shared/shard_state.h"
#include "version/object_codec.h"
#include "wire/operation.h"

enum { UNREACHABLE_PER_STEP = 16, REQUESTS_DIVISOR = 4 };

static void on_answer(struct shard *shard, uint64_t slot, const struct result *result);

static const struct requester requester = {.answer = on_answer, .traits = REQUESTER_IS_UNCOUNTED};

/* Reads in a region that does not serve go to another one, so such a region has no writes of its own. */
static bool must_ask(const struct shard *shard, struct region region) {
    return region.value != ring_home(shard->ring).value && ring_region_state(shard->ring, region) == REGION_SERVING;
}

static bool reaches_all(struct shard *shard, const struct operation *read, struct partition partition) {
    for (struct region region = {0}; region.value < ring_region_count(shard->ring); region.value++) {
        if (must_ask(shard, region) && router_choose_owner(shard, region_ring(shard, region), read, partition, 0) < 0) {
            return false;
        }
    }
    return true;
}

static void count_answer(struct shard *shard, struct victim_check *check) {
    ENSURE(check->awaited > 0);
    if (--check->awaited > 0) {
        return;
    }
    shard->eviction->checks.count--;
    shard->eviction->checks.bytes -= check->bytes;
    blob_give(&shard->blobs, &check->local);
    cache_index_wake(shard);
    struct cache_entry *entry = cache_index_find_hash(shard, check->key_hash);
    if (entry != NULL && entry->state == ENTRY_LEAVING && (check->has_objection || !eviction_delete(shard, entry))) {
        cache_index_set_leaving(shard->cache_index, entry, false);
    }
}

static struct operation read_of(struct shard *shard, const struct cache_entry *entry) {
    return (struct operation){.kind = OPERATION_READ,
                              .deadline_ms = shard->options.deadline_ms,
                              .key = arena_copy(&shard->scratch, view_of(entry->key, entry->key_bytes))};
}

/* Returns false if a region is unreachable. */
static bool start_check(struct shard *shard, struct cache_entry *entry) {
    struct victim_checks *checks = &shard->eviction->checks;
    const struct operation read = read_of(shard, entry);
    const struct partition partition = ring_partition_of_key(shard->ring, read.key);
    if (!reaches_all(shard, &read, partition)) {
        return false;
    }
    while (checks->slots[checks->next_slot].awaited > 0) {
        checks->next_slot = (checks->next_slot + 1) % VICTIM_CHECKS_MAX;
    }
    const struct origin origin = origin_of(&requester, checks->next_slot);
    struct victim_check *check = &checks->slots[checks->next_slot];
    *check = (struct victim_check){.key_hash = entry->node.hash, .awaited = 1, .bytes = entry->record_bytes};
    checks->count++;
    checks->bytes += check->bytes;
    cache_index_set_leaving(shard->cache_index, entry, true);
    router_route(shard, &read, &origin);
    return true;
}

static void ask_other_regions(struct shard *shard, const struct cache_entry *entry, uint64_t slot) {
    const struct operation read = read_of(shard, entry);
    const struct origin origin = origin_of(&requester, slot);
    for (struct region region = {0}; region.value < ring_region_count(shard->ring); region.value++) {
        if (must_ask(shard, region)) {
            shard->eviction->checks.slots[slot].awaited++;
            relay_to_replica(shard, &read, &origin, ring_partition_of_key(shard->ring, read.key),
                             region_ring(shard, region));
        }
    }
}

static bool has_room(const struct shard *shard) {
    const struct eviction *eviction = shard->eviction;
    const uint32_t requests = eviction->checks.count * (ring_region_count(shard->ring) - 1) + eviction->pending;
    return !eviction->has_failure && eviction->checks.count < VICTIM_CHECKS_MAX &&
           eviction->checks.bytes < shard->load.budget.step_bytes &&
           requests <= shard->options.max_requests / REQUESTS_DIVISOR;
}

void victim_checks_start(struct shard *shard, const struct key_budget *budget) {
    uint32_t unreachable = 0;
    for (uint32_t i = 0; i < VICTIM_CHECKS_MAX && unreachable < UNREACHABLE_PER_STEP && has_room(shard); i++) {
        struct cache_entry *entry = cache_index_sample_queued(shard->cache_index, budget);
        if (entry == NULL) {
            return;
        }
        if (budget->used_bytes <= budget->max_bytes / 2) { /* there is plenty of room again */
            cache_index_set_leaving(shard->cache_index, entry, false);
        } else if (!start_check(shard, entry)) {
            unreachable++;
        }
    }
}

static bool part_covers(const struct collection_part *local, const struct collection_part *remote,
                        struct arena *arena) {
    struct orset_header ours;
    struct orset_header theirs;
    return local != NULL && orset_header_decode(local->bytes, arena, &ours) &&
           orset_header_decode(remote->bytes, arena, &theirs) &&
           dot_set_covers(ours.state.context, theirs.state.context) &&
           dot_set_covers(dot_set_union(ours.state.context, ours.state.partial, arena), theirs.state.partial);
}

/* A change of the TTL takes no dot, so only the timestamp shows it. */
static bool has_seen(struct shard *shard, const struct victim_check *check, const struct object *remote) {
    struct object local;
    return object_decode(blob_view(&check->local), &shard->scratch, &local) &&
           remote->context.greatest.value <= local.context.greatest.value &&
           context_covered_by(&remote->context, &local.context) &&
           (remote->collection == NULL || part_covers(local.collection, remote->collection, &shard->scratch));
}

/* A delete that has missed a write would leave a part of a collection or a counter. */
static bool allows_eviction(struct shard *shard, const struct victim_check *check, struct view remote) {
    struct object object = object_empty();
    if (remote.size > 0 && !object_decode(remote, &shard->scratch, &object)) {
        return false;
    }
    const struct key_life life = object_life(&object);
    return !life.is_key || (life.expires_at_ms != 0 && has_seen(shard, check, &object));
}

static void on_answer(struct shard *shard, uint64_t slot, const struct result *result) {
    ENSURE(slot < VICTIM_CHECKS_MAX);
    struct victim_check *check = &shard->eviction->checks.slots[slot];
    const struct cache_entry *entry = cache_index_find_hash(shard, check->key_hash);
    if (result->outcome != OUTCOME_DONE) {
        shard->eviction->has_failure = true;
        check->has_objection = true;
    } else if (check->local.size > 0) {
        check->has_objection = check->has_objection || !allows_eviction(shard, check, result->object);
    } else if (entry != NULL && result->object.size > 0) {
        check->local = blob_copy(&shard->blobs, result->object);
        ask_other_regions(shard, entry, slot);
    } else {
        check->has_objection = true;
    }
    count_answer(shard, check);
}
