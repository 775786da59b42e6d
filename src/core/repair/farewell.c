#include "repair/farewell.h"

#include "base/mutant.h"
#include "links/lane.h"
#include "members/advance.h"
#include "replica/cache_index.h"
#include "replica/replica.h"
#include "replica/trees.h"
#include "shared/shard_state.h"
#include "regions/shipping.h"
#include "replica/horizons.h"

static void go_on(struct shard *shard);

static alarm_handler on_rested;
static scan_handler on_scanned;

void farewell_init(struct shard *shard) {
    shard->farewell->rest.ring = on_rested;
    shard->farewell->handoffs = ARENA_ARRAY(&shard->permanent, struct handoff, ring_partition_count(shard->ring));
    farewell_adopt(shard);
}

/* Owners are others now: whatever was under way begins anew. A scan that storage still owes finds nothing to do. */
void farewell_adopt(struct shard *shard) {
    struct farewell *farewell = shard->farewell;
    if (farewell->state == FAREWELL_DELETING) {
        trees_hold(shard, farewell->partition);
    }
    farewell->state = FAREWELL_IDLE;
    memset(farewell->handoffs, 0, sizeof(*farewell->handoffs) * ring_partition_count(shard->ring));
    shard->replica->former_is_closed = false;
    farewell->until = shard_now(shard);
    timers_cancel(&shard->timers, &farewell->rest.timer);
}

static void begin_anew(struct shard *shard) {
    struct farewell *farewell = shard->farewell;
    trees_hold(shard, farewell->partition); /* what is left is compared once more */
    farewell->state = FAREWELL_IDLE;
    farewell->until = instant_after_ms(shard_now(shard), FAREWELL_PAUSE_MS);
}

static bool goes_to_another_region(const struct shard *shard, struct partition partition) {
    return !ring_is_local(shard->ring, ring_preference(shard->ring, partition)[0]);
}

/* Between regions a sync does the handoff, because it sends only what is missing, once, and for many partitions at a
 * time. */
static bool awaits_sync(struct shard *shard, struct partition partition) {
    return goes_to_another_region(shard, partition) &&
           !shipping_hand_off(shard, partition,
                              ring_region_of(shard->ring, ring_preference(shard->ring, partition)[0]));
}

static bool tree_is_empty(const struct hash_tree *tree) {
    static const struct hash_tree empty;
    return memcmp(tree, &empty, sizeof(empty)) == 0;
}

static void scan(struct shard *shard) {
    struct farewell *farewell = shard->farewell;
    farewell->step_began = shard_now(shard);
    if (farewell->is_scanning) {
        return; /* one of before an adoption; its answer comes first */
    }
    const struct scan_range range = {STORAGE_OBJECTS, farewell->partition,         farewell->next_hash,
                                     UINT64_MAX,      shard->options.scan_records, FAREWELL_SCAN_BYTES};
    farewell->is_scanning = scan_begin(shard, &range, on_scanned, 0);
    farewell->until = instant_after_ms(shard_now(shard), FAREWELL_PATIENCE_MS);
}

static void on_rested(struct shard *shard, struct alarm *alarm) {
    (void)alarm;
    if (shard->farewell->state == FAREWELL_IDLE) {
        go_on(shard);
    } else {
        scan(shard);
    }
}

static void rest(struct shard *shard) {
    struct farewell *farewell = shard->farewell;
    uint64_t rest_ns = load_rest_ns(shard, LOAD_FAREWELL, shard_now(shard).ns - farewell->step_began.ns);
    farewell->until = instant_after_ns(shard_now(shard), rest_ns);
    if (rest_ns == 0) {
        on_rested(shard, &shard->farewell->rest);
        return;
    }
    timers_schedule(&shard->timers, &farewell->rest.timer, farewell->until);
}

/* ---- deleting ---- */

static void begin_deleting(struct shard *shard, struct partition partition) {
    struct farewell *farewell = shard->farewell;
    farewell->partition = partition;
    farewell->has_failed = false;
    if (goes_to_another_region(shard, farewell->partition)) {
        horizons_clear(shard, farewell->partition); /* another sync would take the deleted keys for evicted ones */
    }
    farewell->handoffs[farewell->partition.value].state = HANDOFF_UNPROVEN; /* in case the deletion fails */
    farewell->state = FAREWELL_DELETING;
    farewell->next_hash = 0;
    trees_let_go(shard, farewell->partition); /* before the data goes that it stands for */
    scan(shard);
}

static void trace_let_go(struct shard *shard, const struct storage_scanned *scanned) {
    struct record record;
    struct object object;
    if (shard_traces_keys(shard) && scanned->status == STORAGE_FOUND && record_decode(scanned->record, &record) &&
        object_decode(record.object_bytes, &shard->scratch, &object)) {
        shard_trace(shard, &(struct trace_record){.kind = TRACE_LET_GO, .key = scanned->key, .object = &object});
    }
}

static void delete_scanned(struct shard *shard, const struct storage_scanned *records, uint32_t count) {
    struct storage *storage = &shard->options.storage;
    for (uint32_t index = 0; index < count; index++) {
        struct view key = arena_copy(&shard->scratch, records[index].key);
        trace_let_go(shard, &records[index]);
        replica_forget_parsed(shard, key);
        cache_index_remove(shard, key);
        enum storage_status status =
            storage->remove(storage->self, STORAGE_OBJECTS, shard->farewell->partition, key, DURABILITY_INTERVAL, 0);
        shard->farewell->has_failed = shard->farewell->has_failed || status == STORAGE_ERROR;
    }
}

/* ---- syncing ---- */

static bool is_ready(const struct shard *shard, struct partition partition) {
    return replica_role(shard, partition) == ROLE_FORMER && trees_known(shard, partition) != NULL;
}

static bool needs_proof(const struct shard *shard, struct partition partition) {
    return !tree_is_empty(trees_known(shard, partition)) && !goes_to_another_region(shard, partition) &&
           !MUTANT(FAREWELL_UNPROVEN);
}

/* A bit for each replica that was not declared dead. Without any, this shard has the last copy and keeps it. */
static uint32_t sync_targets(struct shard *shard, struct partition partition) {
    const struct member_index *list = ring_preference(shard->ring, partition);
    uint32_t targets = 0;
    for (uint32_t place = 0; place < ring_replica_count(shard->ring); place++) {
        targets |= ring_is_awaited(shard->ring, list[place]) ? 1U << place : 0;
    }
    return targets;
}

/* A replica that restarts may have lost its disk, and with it what a sync has proved. */
static uint64_t premises_of(struct shard *shard, struct partition partition) {
    const struct member_index *list = ring_preference(shard->ring, partition);
    uint64_t hash = trees_known(shard, partition)->sum.low;
    for (uint32_t place = 0; place < ring_replica_count(shard->ring); place++) {
        hash = hash64(view_of(&peer_of(shard, list[place])->run, sizeof(uint64_t)), hash);
    }
    return hash;
}

static void on_sync_ended(struct shard *shard, const struct sync_order *order, enum sync_outcome outcome) {
    struct handoff *handoff = &shard->farewell->handoffs[order->partition.value];
    ENSURE(handoff->syncs > 0);
    if (outcome < SYNC_FOUND_EQUAL && !MUTANT(HANDOFF_IGNORES_FAILURE)) {
        handoff->state = HANDOFF_FAILING;
        handoff->retry_at = instant_after_ms(shard_now(shard), FAREWELL_PAUSE_MS);
    }
    if (--handoff->syncs == 0) {
        handoff->state = handoff->state == HANDOFF_SYNCING ? HANDOFF_PROVEN : HANDOFF_UNPROVEN;
    }
}

static void begin_syncs(struct shard *shard, struct partition partition) {
    struct handoff *handoff = &shard->farewell->handoffs[partition.value];
    if (handoff->state == HANDOFF_PROVEN && handoff->premises != premises_of(shard, partition)) {
        handoff->state = HANDOFF_UNPROVEN;
    }
    const bool is_due = handoff->state == HANDOFF_UNPROVEN && shard_now(shard).ns >= handoff->retry_at.ns;
    const uint32_t targets = is_due && needs_proof(shard, partition) ? sync_targets(shard, partition) : 0;
    if (targets == 0) {
        return;
    }
    *handoff = (struct handoff){.state = HANDOFF_SYNCING,
                                .syncs = (uint32_t)__builtin_popcount(targets),
                                .premises = premises_of(shard, partition)};
    for (uint32_t place = 0; targets >> place != 0; place++) {
        if ((targets >> place & 1) != 0) {
            sync_source_start(shard, &(struct sync_order){.partition = partition,
                                                          .target = ring_preference(shard->ring, partition)[place],
                                                          .is_handoff = true,
                                                          .counts = &shard->farewell->synced,
                                                          .on_end = on_sync_ended,
                                                          .id = shard->next_request++});
        }
    }
}

static bool is_proven(struct shard *shard, struct partition partition) {
    const struct handoff *handoff = &shard->farewell->handoffs[partition.value];
    return handoff->state == HANDOFF_PROVEN && handoff->premises == premises_of(shard, partition);
}

/* The next partition that can be deleted. */
static bool next_former(struct shard *shard, struct partition *ret_partition) {
    uint32_t partitions = ring_partition_count(shard->ring);
    for (uint32_t step = 1; step <= partitions; step++) {
        struct partition partition = {(uint16_t)((shard->farewell->partition.value + step) % partitions)};
        if (is_ready(shard, partition) && shard->farewell->handoffs[partition.value].syncs == 0 &&
            (is_proven(shard, partition) || !needs_proof(shard, partition)) && !awaits_sync(shard, partition)) {
            *ret_partition = partition;
            return true;
        }
    }
    return false;
}

/* ---- events ---- */

static void go_on(struct shard *shard) {
    struct farewell *farewell = shard->farewell;
    struct partition partition;
    while (shard->replica->former_is_closed && shard->replica->former > 0 && farewell->state == FAREWELL_IDLE &&
           !farewell->is_scanning && !timer_is_scheduled(&farewell->rest.timer) &&
           shard_now(shard).ns >= farewell->until.ns && farewell->deletions_left > 0 &&
           next_former(shard, &partition)) {
        farewell->deletions_left--;
        begin_deleting(shard, partition);
    }
}

static void on_scanned(struct shard *shard, const struct scan_page *page) {
    struct farewell *farewell = shard->farewell;
    farewell->is_scanning = false;
    if (farewell->state != FAREWELL_DELETING) {
        return;
    }
    if (page->status == STORAGE_ERROR) {
        begin_anew(shard);
        return;
    }
    farewell->next_hash = page->next_hash;
    delete_scanned(shard, page->records, page->count);
    if (farewell->has_failed) {
        begin_anew(shard);
    } else {
        if (page->is_end) {
            farewell->state = FAREWELL_IDLE;
            replica_leave(shard, farewell->partition);
        }
        rest(shard);
    }
}

void farewell_beat(struct shard *shard) {
    struct farewell *farewell = shard->farewell;
    /* One that was away while all settled has to leave all the same. */
    bool is_late = ring_phase(shard->ring) == RING_REST && shard->replica->former > 0;
    bool is_settling = ring_phase(shard->ring) == RING_SETTLING && advance_all_have_drained(shard);
    shard->replica->former_is_closed = is_settling || is_late;
    farewell->deletions_left = load_share(shard, FAREWELL_DELETIONS_PER_TICK);
    const bool hands_off = shard->replica->former_is_closed && shard->replica->former > 0;
    for (struct partition at = {0}; hands_off && at.value < ring_partition_count(shard->ring); at.value++) {
        if (is_ready(shard, at)) {
            begin_syncs(shard, at);
        }
    }
    if (farewell->state != FAREWELL_IDLE && !farewell->is_scanning && !timer_is_scheduled(&farewell->rest.timer) &&
        shard_now(shard).ns >= farewell->until.ns) {
        begin_anew(shard);
    }
    go_on(shard);
}

/* ---- for those who look ---- */

void farewell_figures(const struct shard *shard, const struct figure_list *list) {
    figure_count(list, VIEW("gramme_farewell_objects"), shard->farewell->synced.objects_sent);
    figure_count(list, VIEW("gramme_farewell_bytes"), shard->farewell->synced.bytes);
}
