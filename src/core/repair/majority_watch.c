#include "repair/majority_watch.h"

#include "consensus/leader.h"
#include "core/api.h"
#include "links/lane.h"
#include "members/gossip/data_loss.h"
#include "members/gossip/majorities.h"
#include "members/membership/roster.h"
#include "regions/shipping.h"
#include "repair/recovery.h"
#include "replica/sync/informed.h"
#include "replica/replica.h"
#include "replica/sync/trees.h"
#include "shared/leader_region.h"
#include "shared/shard_state.h"

static struct majority_watch *watch_of(const struct shard *shard) {
    return &shard->recovery->majorities;
}

enum home { HOME_HERE, HOME_ELSEWHERE };

/* Eventual keys are refilled from any other region that stores data, and its lag says what they can lose. */
static bool has_leaders_at(const struct shard *shard, enum home home) {
    const struct keyspace_table *table = shard->options.keyspaces;
    for (const struct keyspace *keyspace = table->keyspaces; keyspace < table->keyspaces + table->count; keyspace++) {
        if (keyspace_is_linearizable(keyspace) ? leaders_are_local(shard, keyspace) == (home == HOME_HERE)
                                               : home == HOME_HERE && !recovery_has_regions(shard)) {
            return true;
        }
    }
    return false;
}

void majority_watch_init(struct shard *shard) {
    const uint32_t count = ring_partition_count(shard->ring);
    watch_of(shard)->of = ARENA_ARRAY(&shard->permanent, struct watched_replica, count);
    memset(watch_of(shard)->of, 0, count * sizeof(struct watched_replica));
    watch_of(shard)->returns_older_data =
        shard->options.is_refilling && shard->options.refill_cause == REFILL_OLDER_DATA;
}

/* A region that is dead or removed has no replica left that could report the loss of its regional keys. */
static void report_regions_gone(struct shard *shard, struct ring *before) {
    const uint8_t dead = majorities_regions_lost_since(shard, before);
    uint8_t removed = 0;
    for (struct region region = {0}; region.value < ring_region_count(before); region.value++) {
        if (ring_region_state(before, region) == REGION_SERVING &&
            ring_region_state(shard->ring, region) != REGION_SERVING) {
            removed |= (uint8_t)(1U << region.value);
        }
    }
    data_loss_found_in_regions(shard, dead, true);
    data_loss_found_in_regions(shard, removed & (uint8_t)~dead, false);
}

/* Under a new ring, a refilling replica meets all its peers again. */
void majority_watch_adopt(struct shard *shard, struct ring *before, bool has_missed_move) {
    struct majority_watch *watch = watch_of(shard);
    for (uint32_t i = 0; i < ring_partition_count(shard->ring); i++) {
        watch->of[i].lost_peers = watch->of[i].supplied_peers = 0;
        watch->of[i].has_lost_majority = watch->of[i].has_lost_majority && !has_missed_move;
    }
    if (has_missed_move) {
        watch->unreported = (struct table_losses){0};
        watch->has_unreported_region_loss = false;
    } else if (shard_is_first(shard) && ring_has_regions(before)) {
        report_regions_gone(shard, before);
    }
    watch->is_idle = false;
    const bool may_return = !has_missed_move && has_leaders_at(shard, HOME_ELSEWHERE);
    const enum loss_extent extent = may_return ? majorities_lost_since(shard, before) : LOSS_NONE;
    if (extent != LOSS_NONE) {
        watch->returned = extent > watch->returned ? extent : watch->returned;
        shipping_sync_all(shard);
        watch->returns_since = shard_now(shard);
    }
}

void majority_watch_lost(struct shard *shard, struct partition partition) {
    watch_of(shard)->of[partition.value].is_refilling = true;
    watch_of(shard)->is_idle = false;
}

/* An empty store notes its peers too, because it may find out only later that it has replaced another. */
void majority_watch_note_peer(struct shard *shard, struct partition partition, struct member_index peer) {
    if (!replica_is_informed(shard, NULL, partition) && informed_lacks(shard, partition, peer) &&
        recovery_reported_state(shard, partition, peer) != REPLICA_COMPLETE) {
        watch_of(shard)->of[partition.value].lost_peers |= ring_replica_bit(shard->ring, partition, peer);
    }
}

static uint32_t count_lost_replicas(struct shard *shard, struct partition partition) {
    const struct watched_replica *own = &watch_of(shard)->of[partition.value];
    const struct member_index *replicas = ring_preference(shard->ring, partition);
    uint32_t lost = 0;
    for (uint32_t place = 0; place < ring_replica_count(shard->ring); place++) {
        const bool is_self = member_index_equal(replicas[place], shard->self);
        if (!is_self && peer_is_reachable(shard, replicas[place], partition)) {
            majority_watch_note_peer(shard, partition, replicas[place]);
        }
        const bool has_lost = own->is_refilling && (is_self || (own->lost_peers >> place & 1) != 0);
        lost += has_lost || !ring_is_awaited(shard->ring, replicas[place]) ? 1 : 0;
    }
    return lost;
}

/* A partition has nobody to report its loss if all its replicas are dead, or if it moves before they have met. A wiped
 * node may not even know its partitions yet. In those cases, one lost majority stands for all partitions. */
static void note_loss(struct shard *shard, struct partition partition) {
    bool may_miss_others = shard->informed->doubt.is_total || ring_phase(shard->ring) != RING_REST;
    for (size_t nth = 0; nth < ring_present_count(shard->ring); nth++) {
        may_miss_others |= !ring_is_awaited(shard->ring, ring_nth_by_id(shard->ring, nth));
    }
    watch_of(shard)->has_unreported_region_loss = true;
    if (may_miss_others) {
        (void)table_losses_add_everywhere(&watch_of(shard)->unreported, LOSS_UNSTAMPED);
    } else {
        (void)table_losses_add(&watch_of(shard)->unreported, partition, LOSS_UNSTAMPED);
    }
}

/* Returns whether this shard has a replica of the partition that is not in sync. */
static bool review_partition(struct shard *shard, struct partition partition) {
    struct watched_replica *own = &watch_of(shard)->of[partition.value];
    const bool is_owned = recovery_is_owned(shard, partition);
    const bool has_lost_majority =
        is_owned && 2 * count_lost_replicas(shard, partition) > ring_replica_count(shard->ring);
    if (has_lost_majority && !own->has_lost_majority) {
        note_loss(shard, partition);
    }
    own->has_lost_majority = has_lost_majority;
    if (is_owned && !replica_is_informed(shard, NULL, partition)) {
        return true;
    }
    if (own->is_refilling) {
        own->has_lost_majority = false;
        shard->recovery->has_untold_changes = true;
    }
    own->is_refilling = false;
    own->lost_peers = 0;
    return false;
}

/* A link comes up only when both ends have the same keyspaces, so they are known once all members are reachable. */
static void report_loss(struct shard *shard) {
    if (!roster_has_heard(shard) || (ring_member_count(shard->ring) == 1 && recovery_awaits_unknown_members(shard))) {
        return;
    }
    const bool matters = has_leaders_at(shard, HOME_HERE);
    if (matters && keyspace_table_has_linearizable(shard->options.keyspaces) &&
        majorities_extent_in(shard, shard->ring, ring_home(shard->ring)) == LOSS_WITH_TABLES) {
        data_loss_majority_found_in(shard, &watch_of(shard)->unreported);
    } else if (matters) {
        data_loss_majority_found(shard, LOSS_SPARES_TABLES);
    }
    if (matters || lanes_reach_all(shard)) {
        watch_of(shard)->unreported = (struct table_losses){0};
    }
}

/* A node with a new disk may not know yet that its cluster has regions. */
static void report_region_loss(struct shard *shard) {
    if (roster_has_heard(shard) && (ring_has_regions(shard->ring) || lanes_reach_all(shard))) {
        watch_of(shard)->has_unreported_region_loss = false;
        data_loss_found_in_regions(shard, (uint8_t)(1U << ring_home(shard->ring).value), true);
    }
}

void majority_watch_note_supplied(struct shard *shard, struct partition partition, struct member_index peer) {
    watch_of(shard)->of[partition.value].supplied_peers |= ring_replica_bit(shard->ring, partition, peer);
}

static bool has_supplied_all(const struct shard *shard) {
    for (uint32_t i = 0; i < ring_partition_count(shard->ring); i++) {
        const struct partition partition = {(uint16_t)i};
        const struct member_index *replicas = ring_preference(shard->ring, partition);
        for (uint32_t place = 0; recovery_is_owned(shard, partition) && place < ring_replica_count(shard->ring);
             place++) {
            if ((watch_of(shard)->of[i].supplied_peers >> place & 1) == 0 &&
                !member_index_equal(replicas[place], shard->self) && ring_is_awaited(shard->ring, replicas[place])) {
                return false;
            }
        }
    }
    return true;
}

/* Without an earlier loss, the other replicas have had every write that the older data can bring back. */
static void note_return_of_older_data(struct shard *shard) {
    struct majority_watch *watch = watch_of(shard);
    watch->returns_older_data = false;
    if (core_majority_lost_ms(shard) != 0) {
        watch->has_unreported_region_loss = true;
        (void)table_losses_add_everywhere(&watch->unreported, LOSS_UNSTAMPED);
    }
}

void majority_watch_review(struct shard *shard) {
    struct majority_watch *watch = watch_of(shard);
    bool is_catching_up = false;
    for (uint32_t i = 0; !watch->is_idle && i < ring_partition_count(shard->ring); i++) {
        is_catching_up |= review_partition(shard, (struct partition){(uint16_t)i});
    }
    watch->is_idle = !is_catching_up;
    data_loss_set_catching_up(shard, is_catching_up);
    if (watch->returns_older_data && !is_catching_up && has_supplied_all(shard)) {
        note_return_of_older_data(shard);
    }
    if (table_losses_latest(&watch->unreported) != 0) {
        report_loss(shard);
    }
    if (watch->has_unreported_region_loss) {
        report_region_loss(shard);
    }
    if (shard->trees->has_regional_keys) {
        data_loss_note_regional_keys(shard);
    }
    if (watch->returns_since.ns != 0 && shipping_is_done_until(shard, watch->returns_since)) {
        watch->returns_since = (struct instant){0};
        data_loss_majority_found(shard, watch->returned);
        watch->returned = LOSS_NONE;
    }
}
