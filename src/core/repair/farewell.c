#include "repair/farewell.h"

#include "base/mutant.h"
#include "consensus/logs.h"
#include "links/lane.h"
#include "members/membership/advance.h"
#include "repair/filling.h"
#include "replica/cache/cache_index.h"
#include "replica/collections/catch_ups.h"
#include "replica/hints/hint_count.h"
#include "replica/replica.h"
#include "replica/sync/trees.h"
#include "shared/shard_state.h"
#include "regions/shipping.h"
#include "replica/cache/horizons.h"

void farewell_init(struct shard *shard) {
    shard->farewell->handoffs = ARENA_ZEROED(&shard->permanent, struct handoff, ring_partition_count(shard->ring));
}

/* The replicas have changed, so all handoffs start again. A tree is rebuilt only after its partition's drop has ended.
 */
void farewell_adopt(struct shard *shard) {
    struct farewell *farewell = shard->farewell;
    for (struct partition at = {0}; at.value < ring_partition_count(shard->ring); at.value++) {
        if (farewell->handoffs[at.value].state == HANDOFF_DROPPING) {
            trees_hold(shard, at);
        }
        farewell->handoffs[at.value] = (struct handoff){0};
    }
    shard->replica->former_is_closed = false;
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

static bool has_no_keys(const struct hash_tree *tree) {
    static const struct hash_tree empty;
    return memcmp(tree, &empty, sizeof(empty)) == 0;
}

/* ---- dropping ---- */

/* After a failure, the next start may find more keys than a scan does now, or fewer. */
static void on_dropped(struct shard *shard, uint64_t id, bool is_dropped) {
    const struct partition partition = {(uint16_t)id};
    struct handoff *handoff = &shard->farewell->handoffs[id];
    if (!is_dropped) {
        trees_suspend_summary(shard, partition);
        trees_hold(shard, partition);
    } else if (handoff->state == HANDOFF_DROPPING) {
        replica_leave(shard, partition);
        logs_leave(shard, partition);
    }
    handoff->state = HANDOFF_UNPROVEN;
    if (shard->replica->former == 0 && shard->cache_index->has_budgets) {
        cache_index_rebuild(shard);
    }
}

/* Hints keep their tree nodes in the partition's range, which is then left to the sweep. */
static void drop(struct shard *shard, struct partition partition) {
    struct storage *storage = &shard->options.storage;
    const bool with_nodes = !hint_count_may_hold(shard, partition);
    const enum storage_status status =
        storage->drop(storage->self, partition, with_nodes, write_token(shard, on_dropped, partition.value));
    if (status == STORAGE_ERROR) {
        return;
    }
    if (goes_to_another_region(shard, partition)) {
        horizons_clear(shard, partition); /* another sync would take the deleted keys for evicted ones */
    }
    shard->farewell->handoffs[partition.value].state = HANDOFF_DROPPING;
    trees_let_go(shard, partition);
    heads_clear(shard);
    catch_ups_abandon_partition(shard, partition);
    if (status == STORAGE_FOUND) {
        on_dropped(shard, partition.value, true);
    }
}

/* ---- syncing ---- */

static bool is_ready(const struct shard *shard, struct partition partition) {
    return replica_role(shard, partition) == ROLE_FORMER && trees_known(shard, partition) != NULL &&
           shard->farewell->handoffs[partition.value].state != HANDOFF_DROPPING &&
           !filling_is_pulling(shard, partition);
}

static bool needs_proof(const struct shard *shard, struct partition partition) {
    return !has_no_keys(trees_known(shard, partition)) && !goes_to_another_region(shard, partition) &&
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
    if (outcome < SYNC_FOUND_EQUAL) {
        handoff->state = HANDOFF_FAILING;
        handoff->due = instant_after_ms(shard_now(shard), FAREWELL_PAUSE_MS);
    }
    if (--handoff->syncs == 0) {
        handoff->state = handoff->state == HANDOFF_SYNCING ? HANDOFF_PROVEN : HANDOFF_UNPROVEN;
    }
}

static void begin_syncs(struct shard *shard, struct partition partition) {
    struct handoff *handoff = &shard->farewell->handoffs[partition.value];
    if (handoff->state == HANDOFF_PROVEN && handoff->premises != premises_of(shard, partition)) {
        *handoff = (struct handoff){.state = HANDOFF_UNPROVEN};
    }
    const bool is_due = handoff->state == HANDOFF_UNPROVEN && shard_now(shard).ns >= handoff->due.ns;
    const uint32_t targets = is_due && needs_proof(shard, partition) ? sync_targets(shard, partition) : 0;
    if (targets == 0) {
        return;
    }
    *handoff = (struct handoff){.state = HANDOFF_SYNCING,
                                .syncs = (uint32_t)__builtin_popcount(targets),
                                .premises = premises_of(shard, partition),
                                .due = instant_after_ms(shard_now(shard), FAREWELL_GATHER_MS)};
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

void farewell_beat(struct shard *shard) {
    struct farewell *farewell = shard->farewell;
    /* One that was away while all settled has to leave all the same. */
    bool is_late = ring_phase(shard->ring) == RING_REST && shard->replica->former > 0;
    bool is_settling = ring_phase(shard->ring) == RING_SETTLING && advance_all_have_drained(shard);
    shard->replica->former_is_closed = is_settling || is_late;
    uint32_t syncs = 0;
    bool hands_off = shard->replica->former_is_closed && shard->replica->former > 0;
    for (struct partition at = {0}; hands_off && at.value < ring_partition_count(shard->ring); at.value++) {
        if (is_ready(shard, at)) {
            begin_syncs(shard, at);
        }
        syncs += farewell->handoffs[at.value].syncs;
    }
    const struct instant until = instant_after_ms(shard_clock(shard), FAREWELL_WORK_MS);
    for (struct partition at = {0}; hands_off && at.value < ring_partition_count(shard->ring); at.value++) {
        const struct handoff *handoff = &farewell->handoffs[at.value];
        if (is_ready(shard, at) && handoff->syncs == 0 && (syncs == 0 || shard_now(shard).ns >= handoff->due.ns) &&
            (handoff->state == HANDOFF_PROVEN || !needs_proof(shard, at)) && !awaits_sync(shard, at)) {
            drop(shard, at);
            hands_off = shard_clock(shard).ns < until.ns;
        }
    }
}

/* ---- for those who look ---- */

void farewell_figures(const struct shard *shard, const struct figure_list *list) {
    figure_count(list, VIEW("gramme_farewell_objects"), shard->farewell->synced.objects_sent);
    figure_count(list, VIEW("gramme_farewell_bytes"), shard->farewell->synced.bytes);
}
