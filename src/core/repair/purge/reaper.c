#include "repair/purge/reaper.h"

#include "links/lane.h"
#include "links/member_space.h"
#include "members/membership/advance.h"
#include "repair/equalizing.h"
#include "repair/purge/fence.h"
#include "repair/purge/purge_protocol.h"
#include "repair/purge/stable_point.h"
#include "replica/collections/collection_work.h"
#include "replica/collections/partial_expiry.h"
#include "replica/collections/staging.h"
#include "replica/due.h"
#include "replica/label.h"
#include "replica/replica.h"
#include "replica/sync/trees.h"
#include "ring/regional_key.h"
#include "shared/shard_state.h"
#include "wire/repair/fence_message.h"

enum {
    ENTRIES_AT_ONCE = 64,   /* of one vector, to be pruned: the next pass takes the rest */
    QUEUED_WORK_MAX = 8192, /* a pass waits while this many collections do; the scrub pauses sooner */
    STALLED_MS = 30000,     /* an epoch that takes this long counts as blocked, although all members are reachable */
};

static alarm_handler on_rested;
static parked_handler on_listed_key_loaded;
static scan_handler on_scanned;

/* Every member can be asked, and nobody holds what he is not to hold: what he has might come back. */
static bool may_reap(const struct shard *shard) {
    return lanes_reach_all(shard) && advance_is_over(shard);
}

void reaper_init(struct shard *shard) {
    struct reaper *reaper = shard->reaper;
    uint32_t partitions = ring_partition_count(shard->ring);
    map_init(&reaper->by_attempt, 64);
    list_init(&reaper->waiting);
    list_init(&reaper->passed);
    pool_init(&reaper->pool, sizeof(struct candidates), 64);
    reaper->under_way = ARENA_ZEROED(&shard->permanent, uint32_t, partitions);
    reaper->rest.ring = on_rested;
    expired_values_init(shard);
}

void reaper_release(struct shard *shard) {
    expired_values_release(shard);
    map_release(&shard->reaper->by_attempt);
    pool_release(&shard->reaper->pool);
    for (uint32_t aim = 0; aim < PROOF_AIMS; aim++) {
        buffer_release(&shard->reaper->found[aim].keys);
        buffer_release(&shard->reaper->found_regional[aim].keys);
    }
}

/* While a member is unreachable, or an earlier purge of the partition is in progress, a pass only updates the due times
 * and counts expired keys. */
static bool choose_partition(struct shard *shard) {
    struct reaper *reaper = shard->reaper;
    uint32_t partitions = ring_partition_count(shard->ring);
    bool may_purge = may_reap(shard) && reaper->keys < REAPER_KEYS_MOST;
    for (uint32_t step = 1; step <= partitions; step++) {
        struct partition partition = {(uint16_t)((shard->due->passes[DUE_REAPER].partition.value + step) % partitions)};
        bool purges = may_purge && reaper->under_way[partition.value] == 0;
        if (trees_known(shard, partition) != NULL && due_is_due(shard, partition, purges)) {
            reaper->pace.overdue_ms = purges ? due_overdue_ms(shard, partition) : reaper->pace.overdue_ms;
            due_begin_pass(shard, DUE_REAPER, partition);
            due_narrow_pass(shard, purges, trees_segments_per_scan(shard, partition));
            reaper->has_range = due_next_range(shard, 0, &reaper->next_hash, &reaper->last_hash);
            reaper->is_midway = true;
            return true;
        }
    }
    reaper->pace.overdue_ms = 0;
    return false;
}

/* The coordinator reads only its own region, and another region may have extended a TTL. */
static void reclaim_fields(struct shard *shard, struct partition partition, struct view key, struct view object_bytes) {
    struct member_index replicas[ALL_REPLICAS_MAX];
    if (ring_key_replicas(shard->ring, key, replicas) > ring_replica_count(shard->ring)) {
        purge_propose(shard, partition, key, PROOF_SHIPPED, trees_entry(shard, key, object_bytes),
                      (struct hybrid_time){0});
    } else {
        collection_work_add(shard, partition, key, WORK_RECLAIM);
    }
}

/* A reachable replica proves nothing while it catches up, which can take hours. Only the failed purges show that. */
static void watch_for_failing_purges(struct shard *shard, struct partition partition, const struct object *object) {
    enum { FAILED_PURGES_MIN = 2 };
    if (shard->due->partitions[partition.value].failed_purges >= FAILED_PURGES_MIN && object_is_key(object) &&
        due_is_reapable(shard, object)) {
        shard->reaper->failing_until = instant_after_ms(shard_now(shard), DUE_EXPIRED_MS);
    }
}

static void take_copy(struct shard *shard, struct partition partition, uint64_t hash, struct view key,
                      const struct copy *copy) {
    const struct object *object = &copy->object;
    struct object forgetful;
    bool forgets = due_part_may_forget(object) && stable_point_forget(shard, partition, key, copy, &forgetful);
    if (forgets) {
        due_found_part(shard, hash, key, object);
    }
    watch_for_failing_purges(shard, partition, object);
    if (shard->due->passes[DUE_REAPER].frees) {
        expired_values_offer(shard, partition, key, object);
    }
    const struct keyspace *keyspace = keyspace_of_key(shard->options.keyspaces, key);
    if (!shard->due->passes[DUE_REAPER].purges || !may_reap(shard) || !purge_is_driver(shard, partition, key) ||
        !purge_may_prove(shard, keyspace, partition)) {
        return;
    }
    if (due_is_reapable(shard, object)) {
        purge_propose(shard, partition, key, PROOF_REAPS, trees_entry(shard, key, copy->record.object_bytes),
                      object_greatest_time(object));
        return;
    }
    if (expiry_is_due(partial_expiry_of(object), shard_wall(shard))) {
        collection_work_add(shard, partition, key, WORK_TIDY);
    }
    if (due_part_has_expired(object)) {
        const struct digest cutoff = {.low = stable_point_ended_ttl(shard, object).cutoff.ms};
        purge_propose(shard, partition, key, PROOF_EXPIRED, cutoff, (struct hybrid_time){0});
    }
    if (due_has_fields_to_reclaim(shard, object)) {
        reclaim_fields(shard, partition, key, copy->record.object_bytes);
        return;
    }
    const struct fold fold = due_fold(shard, object);
    if (fold.latest != NULL) {
        purge_propose(shard, partition, key, PROOF_FOLDS, fold.name, (struct hybrid_time){0});
    }
    if (!forgets && !due_should_prune(shard, hash, key, object)) {
        return;
    }
    const struct context *context = &object->context;
    uint32_t place = due_next_prunable(shard, object, 0);
    if (forgets && place >= context->vector_count) { /* pruning would change the object, and fail this proof */
        purge_propose(shard, partition, key, PROOF_STABLE, stable_point_claim(shard, key, copy),
                      object_greatest_time(object));
    }
    for (uint32_t count = 0; place < context->vector_count && count < ENTRIES_AT_ONCE; count++) {
        purge_propose(shard, partition, key, PROOF_PRUNES, proof_of_entry(context->vector[place]),
                      (struct hybrid_time){0});
        place = due_next_prunable(shard, object, place + 1);
    }
}

static void take_record(struct shard *shard, struct partition partition, const struct storage_scanned *scanned) {
    struct copy copy = {0};
    if (scanned->status != STORAGE_FOUND || !record_decode(scanned->record, &copy.record) ||
        !object_decode(copy.record.object_bytes, &shard->scratch, &copy.object)) {
        return;
    }
    due_pass_timestamp(shard, &copy.object);
    due_found(shard, DUE_REAPER, scanned->hash, scanned->key, &copy.object);
    if (floor_leaves_bytes(shard, scanned->key, copy.record.object_bytes)) {
        take_copy(shard, partition, scanned->hash, scanned->key, &copy);
    }
}

/* Longer the less of the time there is for what no client waits for. */
static void rest(struct shard *shard, uint32_t ms) {
    uint64_t rest_ms = purge_pause_ms(shard->reaper->pace, ms * LOAD_SHARE_WHOLE / load_share(shard, LOAD_SHARE_WHOLE));
    timers_schedule(&shard->timers, &shard->reaper->rest.timer, instant_after_ms(shard_now(shard), rest_ms));
}

static void ask_about_found(struct shard *shard, struct partition partition) {
    for (uint32_t aim = 0; aim < PROOF_AIMS; aim++) {
        purge_begin_proof(shard, partition, (enum proof_aim)aim, false);
        purge_begin_proof(shard, partition, (enum proof_aim)aim, true);
    }
    expired_values_ask(shard, partition);
}

static void read_listed_key(struct shard *shard, struct view key) {
    const struct partition partition = shard->due->passes[DUE_REAPER].partition;
    struct copy copy;
    const enum storage_status status = replica_role(shard, partition) == ROLE_HOLDER
                                           ? replica_load_to_read(shard, partition, key, &copy)
                                           : STORAGE_ERROR;
    if (status == STORAGE_PENDING) {
        shard->reaper->reads++;
        replica_park(shard, key, on_listed_key_loaded, 0);
    } else if (status != STORAGE_ERROR) {
        due_pass_timestamp(shard, &copy.object);
        due_found_key(shard, trees_place(shard, key), key, &copy.object);
    }
    if (status == STORAGE_FOUND) {
        take_copy(shard, partition, trees_place(shard, key), key, &copy);
    }
}

static void end_reads(struct shard *shard) {
    ask_about_found(shard, shard->due->passes[DUE_REAPER].partition);
    if (!shard->reaper->is_midway) {
        due_end_pass(shard, DUE_REAPER);
    }
    rest(shard, REAPER_REST_MS);
}

static void on_listed_key_loaded(struct shard *shard, const struct parked *parked) {
    read_listed_key(shard, blob_view(&parked->key));
    if (--shard->reaper->reads == 0) {
        end_reads(shard);
    }
}

/* The pass ends with the last of its listed keys. */
static void read_listed_keys(struct shard *shard) {
    struct reaper *reaper = shard->reaper;
    size_t bytes = 0;
    reaper->ground = purge_ground(shard, shard->due->passes[DUE_REAPER].partition);
    for (uint32_t count = 0; reaper->is_midway && count < CANDIDATES_TOGETHER && bytes < REAPER_SCAN_BYTES; count++) {
        const struct due_key *listed = due_next_key(shard);
        reaper->is_midway = listed != NULL;
        if (listed != NULL) {
            bytes += listed->value_bytes;
            read_listed_key(shard, arena_copy(&shard->scratch, due_key_name(listed)));
        }
    }
    if (reaper->reads == 0) {
        end_reads(shard);
    }
}

/* Purges that wait for an absent member must not keep a pass from freeing values. */
static void continue_pass(struct shard *shard) {
    struct reaper *reaper = shard->reaper;
    struct due_pass *pass = &shard->due->passes[DUE_REAPER];
    const bool is_full = reaper->keys >= REAPER_KEYS_MOST;
    if ((is_full && shard->due->free_retry_ms == 0) || shard->collection_work->items.size >= QUEUED_WORK_MAX ||
        expired_values_is_busy(shard) || (!reaper->is_midway && !choose_partition(shard))) {
        return;
    }
    pass->purges = pass->purges && !is_full;
    if (!reaper->has_range) {
        read_listed_keys(shard);
        return;
    }
    const struct scan_range range = {STORAGE_OBJECTS,   pass->partition,          reaper->next_hash,
                                     reaper->last_hash, load_scan_records(shard), REAPER_SCAN_BYTES};
    reaper->is_scanning = scan_begin(shard, &range, on_scanned, 0);
}

static void on_scanned(struct shard *shard, const struct scan_page *page) {
    struct reaper *reaper = shard->reaper;
    struct partition partition = shard->due->passes[DUE_REAPER].partition;
    uint32_t keys = reaper->keys;
    size_t bytes = 0;
    reaper->is_scanning = false;
    if (page->status == STORAGE_ERROR) {
        reaper->is_midway = false;
        due_look_again(shard, partition);
        return;
    }
    reaper->ground = purge_ground(shard, partition);
    for (uint32_t index = 0; index < page->count; index++) {
        bytes += page->records[index].key.size + page->records[index].record.size;
        take_record(shard, partition, &page->records[index]);
    }
    reaper->next_hash = page->next_hash;
    reaper->has_range = !page->is_end || due_next_range(shard, hash_tree_segment(reaper->last_hash) + 1,
                                                        &reaper->next_hash, &reaper->last_hash);
    due_advance_pass(shard, reaper->has_range ? reaper->next_hash : UINT64_MAX, bytes);
    ask_about_found(shard, partition);
    if (!reaper->has_range) {
        read_listed_keys(shard);
        return;
    }
    rest(shard, reaper->keys > keys ? REAPER_REST_MS : REAPER_IDLE_REST_MS);
}

/* One at a time, so that no client waits for many: what may go is confirmed, then more is looked for. */
static void step(struct shard *shard) {
    struct list_node *passed = list_first(&shard->reaper->passed);
    if (passed != NULL) {
        purge_confirm(shard, CONTAINER_OF(passed, struct candidates, waiting));
        rest(shard, REAPER_REST_MS);
    } else {
        continue_pass(shard);
    }
}

static void on_rested(struct shard *shard, struct alarm *alarm) {
    (void)alarm;
    step(shard);
}

/* How long ago the first purge in progress began its current step. */
static uint64_t reaper_under_way_ms(const struct shard *shard) {
    struct list_node *passed = list_first(&shard->reaper->passed);
    struct list_node *first = passed != NULL ? passed : list_first(&shard->reaper->waiting);
    return first == NULL
               ? 0
               : (shard_now(shard).ns - CONTAINER_OF(first, struct candidates, waiting)->since.ns) / NS_PER_MS;
}

/* A replica with a full disk may lack expired values for good, and a purge needs equal replicas. */
static bool is_purging_blocked(const struct shard *shard) {
    return !may_reap(shard) || member_space_any_is(shard, SPACE_FULL) ||
           shard_now(shard).ns < shard->reaper->failing_until.ns ||
           (list_empty(&shard->reaper->passed) && reaper_under_way_ms(shard) > STALLED_MS);
}

void reaper_beat(struct shard *shard) {
    struct reaper *reaper = shard->reaper;
    uint64_t wanted = max_u64(equalizing_wanted_epoch(shard), staging_wanted_epoch(shard));
    struct hybrid_time time = {0};
    LIST_FOR_EACH_SAFE (struct candidates, candidates, waiting, &reaper->waiting) {
        uint64_t number = candidates->state == CANDIDATES_PROVEN ? candidates->number : 0;
        bool is_later = number != 0 && candidates->time.value > time.value;
        time = is_later ? candidates->time : time;
        purge_settle(shard, candidates);
        wanted = number > shard->label->passed && number > wanted ? number : wanted;
    }
    fence_want(shard, wanted, time);
    due_tick(shard);
    const bool is_blocked = is_purging_blocked(shard);
    reaper->pace.unblocked_ms = is_blocked ? 0 : reaper->pace.unblocked_ms + HEARTBEAT_MS;
    shard->load.queue.garbage_cost_ns = purge_surcharge_ns(reaper->pace);
    expired_values_tick(shard, is_blocked);
    if (!reaper->is_scanning && reaper->reads == 0 && !timer_is_scheduled(&reaper->rest.timer)) {
        step(shard);
    }
}

/* ---- for those who look ---- */

void reaper_figures(const struct shard *shard, const struct figure_list *list) {
    const struct reaper *reaper = shard->reaper;
    figure_level(list, VIEW("gramme_tombstones_under_way"), reaper->keys);
    figure_most(list, VIEW("gramme_tombstones_under_way_ms"), reaper_under_way_ms(shard));
    figure_most(list, VIEW("gramme_purge_lag_ms"), purge_lag_ms(reaper->pace));
    figure_count(list, VIEW("gramme_tombstones_proven"), reaper->proofs);
    figure_count(list, VIEW("gramme_tombstones_reaped"), reaper->reaped);
    figure_count(list, VIEW("gramme_tombstones_changed"), reaper->changed);
    figure_count(list, VIEW("gramme_vector_entries_pruned"), reaper->pruned);
    expired_values_figures(shard, list);
}
