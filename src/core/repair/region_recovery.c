#include "repair/region_recovery.h"

#include "links/lane.h"
#include "members/gossip/data_loss.h"
#include "members/gossip/witness.h"
#include "regions/refill_source.h"
#include "repair/recovery.h"
#include "replica/sync/informed.h"
#include "replica/replica.h"
#include "ring/regions.h"
#include "shared/shard_state.h"

static struct region_refill *refill_of(const struct shard *shard, struct partition partition) {
    return &shard->recovery->regions.refills[partition.value];
}

static bool is_remote(const struct ring *ring, struct member_index member) {
    return ring_is_awaited(ring, member) && !ring_is_local(ring, member);
}

static bool is_serving(const struct ring *ring, struct region region) {
    return ring_region_state(ring, region) == REGION_SERVING;
}

/* ---- which partitions are withheld ---- */

/* Whether a region that may remember an earlier store of this node has yet to connect. One region is enough after a
 * while, so that a new cluster does not wait for a third. */
static bool awaits_witness(const struct shard *shard) {
    uint32_t regions = 0;
    uint32_t heard = 0;
    if (shard->recovery->origin != ORIGIN_UNVERIFIED) {
        return false;
    }
    for (struct member_index member = {0}; member.value < (uint16_t)ring_member_count(shard->ring); member.value++) {
        const uint32_t bit = is_remote(shard->ring, member) ? 1U << ring_region_of(shard->ring, member).value : 0;
        regions |= bit;
        heard |= shard->witness->of[member.value].store != 0 || peer_is_alive(shard, member) ? bit : 0;
    }
    return heard == 0 || (heard != regions && recovery_is_connecting(shard));
}

static bool has_lost_too_many(const struct shard *shard, struct partition partition) {
    const struct member_index *replicas = ring_preference(shard->ring, partition);
    const uint32_t count = ring_replica_count(shard->ring);
    uint32_t missing = 0;
    bool has_lost = false;
    for (uint32_t place = 0; place < count; place++) {
        const bool is_dead = !ring_is_awaited(shard->ring, replicas[place]);
        const enum replica_state state = recovery_state_of(shard, partition, replicas[place]);
        missing += is_dead || state != REPLICA_COMPLETE ? 1 : 0;
        has_lost = has_lost || (!is_dead && state == REPLICA_LOST);
    }
    return has_lost && missing >= region_loss_threshold(shard, count);
}

/* The neighbours come first, because their data need not cross the long link. Returns true for a loss to report. */
static bool advance_lost_replica(struct shard *shard, struct partition partition) {
    struct recovery *recovery = shard->recovery;
    struct region_refill *refill = refill_of(shard, partition);
    if (refill->id == 0 && has_lost_too_many(shard, partition)) {
        region_refill_begin(shard, refill);
    }
    if (!informed_equals_neighbours(shard, partition) ||
        (refill->id != 0 && recovery->regions.others == OTHER_REGIONS_LEAVING)) {
        return false;
    }
    const enum refill_outcome outcome =
        refill->id != 0 ? region_refill_continue(shard, refill, partition) : REFILL_FOUND_COPY;
    if (outcome != REFILL_PENDING) {
        refill->id = 0;
        recovery_set_state(shard, partition, REPLICA_COMPLETE);
    }
    return outcome == REFILL_FOUND_NO_COPY && !recovery->has_survived[partition.value];
}

static void update_withheld(struct shard *shard, struct partition partition, bool lacks_witness) {
    const bool may_be_lost = lacks_witness && shard->recovery->states[partition.value] == REPLICA_UNVERIFIED;
    informed_withhold(shard, partition,
                      may_be_lost || refill_of(shard, partition)->id != 0 || has_lost_too_many(shard, partition));
}

void region_recovery_review(struct shard *shard) {
    const bool lacks_witness = awaits_witness(shard);
    uint32_t lost = 0;
    ENSURE(recovery_has_regions(shard));
    for (struct partition partition = {0}; partition.value < (uint16_t)ring_partition_count(shard->ring);
         partition.value++) {
        if (shard->recovery->states[partition.value] == REPLICA_LOST) {
            lost += advance_lost_replica(shard, partition) ? 1 : 0;
        }
        if (replica_role(shard, partition) != ROLE_NONE) {
            update_withheld(shard, partition, lacks_witness);
        }
    }
    if (lost > 0) {
        data_loss_found(shard, lost);
    }
}

void region_recovery_partition_lost(struct shard *shard, struct partition partition) {
    if (refill_of(shard, partition)->id != 0 || has_lost_too_many(shard, partition)) {
        region_refill_begin(shard, refill_of(shard, partition));
        informed_withhold(shard, partition, true);
    }
}

bool region_recovery_is_pending(const struct shard *shard) {
    const uint32_t count = shard->informed->withheld_count > 0 ? ring_partition_count(shard->ring) : 0;
    for (struct partition partition = {0}; partition.value < (uint16_t)count; partition.value++) {
        if (informed_is_withheld(shard, partition) && shard->recovery->states[partition.value] != REPLICA_COMPLETE) {
            return true;
        }
    }
    return false;
}

/* ---- changes of the ring ---- */

static enum other_regions other_regions_of(const struct ring *ring) {
    const bool is_committed = ring_phase(ring) == RING_COMMITTED || ring_phase(ring) == RING_SETTLING;
    enum other_regions others = OTHER_REGIONS_NONE;
    if (!is_serving(ring, ring_home(ring))) {
        return others;
    }
    for (struct member_index member = {0}; member.value < (uint16_t)ring_member_count(ring); member.value++) {
        if (is_remote(ring, member) && is_serving(ring, ring_region_of(ring, member))) {
            others = OTHER_REGIONS_SERVING;
        } else if (is_remote(ring, member) && is_committed) {
            return OTHER_REGIONS_LEAVING;
        }
    }
    return others;
}

/* A move proves only that a new replica has the data of the old ones that were alive. In a new region it proves only
 * that the data was delivered, perhaps to an earlier store. */
static bool was_bootstrapped_in_part(const struct shard *shard, const struct ring *before, struct partition partition) {
    uint32_t dead = 0;
    if (!recovery_is_owned(shard, partition) || ring_is_owner(before, partition, shard->self)) {
        return false;
    }
    if (!is_serving(before, ring_home(before))) {
        return shard->recovery->origin == ORIGIN_REPLACEMENT;
    }
    for (uint32_t place = 0; place < ring_replica_count(before); place++) {
        dead += ring_is_awaited(before, ring_preference(before, partition)[place]) ? 0 : 1;
    }
    return dead >= region_loss_threshold(shard, ring_replica_count(before));
}

void region_recovery_adopt(struct shard *shard, const struct ring *before) {
    struct region_recovery *regions = &shard->recovery->regions;
    const uint32_t count = ring_partition_count(shard->ring);
    regions->others = other_regions_of(shard->ring);
    if (regions->refills == NULL && recovery_has_regions(shard)) {
        regions->refills = ARENA_ZEROED(&shard->permanent, struct region_refill, count);
    }
    for (struct partition partition = {0}; regions->refills != NULL && partition.value < (uint16_t)count;
         partition.value++) {
        struct region_refill *refill = refill_of(shard, partition);
        if (!recovery_has_regions(shard)) {
            refill->id = 0;
            informed_withhold(shard, partition, false);
        } else if (before != NULL && was_bootstrapped_in_part(shard, before, partition)) {
            replica_lost(shard, partition);
            recovery_set_state(shard, partition, REPLICA_LOST);
            region_refill_begin(shard, refill);
        } else if (refill->id != 0 && recovery_is_owned(shard, partition)) {
            region_refill_begin(shard, refill);
        } else {
            refill->id = 0;
        }
    }
}

/* ---- messages ---- */

static bool has_started_with_loss(const struct shard *shard) {
    const enum store_origin origin = shard->recovery->origin;
    return shard->options.is_refilling
               ? origin == ORIGIN_REPLACEMENT || origin == ORIGIN_FILLED
               : informed_started_with_damage(shard) || !unsynced_keys_is_empty(&shard->informed->unsynced);
}

void region_recovery_link_up(struct shard *shard, struct lane *lane) {
    if (ring_is_local(shard->ring, lane->peer->member)) {
        return;
    }
    if (lane->generation == 1 && has_started_with_loss(shard)) {
        region_refill_revoke_receipts(shard, lane);
    }
    for (struct partition partition = {0}; partition.value < (uint16_t)ring_partition_count(shard->ring);
         partition.value++) {
        region_refill_on_link_up(refill_of(shard, partition));
    }
}

void region_recovery_receive(struct shard *shard, struct member_index from, uint8_t kind, struct view body) {
    struct message_refill message;
    if (!message_decode_refill(body, &message) || message.partition.value >= ring_partition_count(shard->ring) ||
        !recovery_has_regions(shard) || !recovery_is_owned(shard, message.partition)) {
        return;
    }
    const enum replica_state state = recovery_state_of(shard, message.partition, shard->self);
    if (kind == MESSAGE_REFILLED) {
        region_refill_on_answer(shard, refill_of(shard, message.partition), from, &message);
    } else if (state != REPLICA_UNVERIFIED || !recovery_is_connecting(shard)) {
        refill_source_request(shard, from, &message, state == REPLICA_LOST);
    }
}
