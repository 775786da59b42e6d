#include "repair/readiness.h"

#include "links/lane.h"
#include "members/gossip/member_records.h"
#include "members/gossip/region_reports.h"
#include "repair/recovery.h"
#include "replica/sync/informed.h"
#include "replica/replica.h"
#include "shared/shard_state.h"

static void enter(struct shard *shard, enum readiness_state state) {
    struct readiness *readiness = shard->readiness;
    if (readiness->state != state) {
        readiness->state = state;
        readiness->least_pending = UINT64_MAX;
        readiness->progress_at = shard_now(shard);
    }
}

/* Whether the current state should go on waiting for `pending` units of work. */
static bool is_worth_waiting(struct shard *shard, uint64_t pending) {
    struct readiness *readiness = shard->readiness;
    if (pending < readiness->least_pending) {
        readiness->least_pending = pending;
        readiness->progress_at = shard_now(shard);
    }
    return pending > 0 && shard_now(shard).ns < instant_after_ms(readiness->progress_at, READINESS_STALL_MS).ns;
}

static bool is_joining(const struct shard *shard) {
    enum ring_phase phase = ring_phase(shard->ring);
    return (phase == RING_GATHERING || phase == RING_JOINT) && ring_is_in_other(shard->ring, shard->self) &&
           ring_replica_owned_count(shard->ring, shard->self) == 0;
}

/* Counts the pairs of an owned partition and another owner whose data this replica has yet to get. */
static uint64_t pending_comparisons(const struct shard *shard, bool counts_unreachable) {
    uint64_t pending = 0;
    for (uint32_t index = 0; index < ring_partition_count(shard->ring); index++) {
        struct partition partition = {(uint16_t)index};
        if (replica_role(shard, partition) != ROLE_HOLDER || !ring_is_owner(shard->ring, partition, shard->self)) {
            continue;
        }
        const struct member_index *owners = ring_preference(shard->ring, partition);
        for (uint32_t place = 0; place < ring_replica_count(shard->ring); place++) {
            struct member_index owner = owners[place];
            if (!member_index_equal(owner, shard->self) && ring_is_awaited(shard->ring, owner) &&
                informed_lacks(shard, partition, owner) && (counts_unreachable || peer_is_alive(shard, owner))) {
                pending++;
            }
        }
    }
    return pending;
}

/* A hint may be the only remaining copy of a write that this node had before, so the node that holds it must not be
 * replaced yet. Hints for a member that is down cannot be delivered, so none are awaited then. */
static uint64_t pending_hints(const struct shard *shard) {
    uint64_t pending = 0;
    if (!shard_is_first(shard) || shard->is_leaving || !region_is_whole(shard)) {
        return 0;
    }
    for (size_t index = 0; index < ring_member_count(shard->ring); index++) {
        const struct member_facts *facts = &shard->records->of[index];
        const struct member_index member = {(uint16_t)index};
        if (index != shard->self.value && ring_is_awaited(shard->ring, member) && ring_is_local(shard->ring, member)) {
            pending += facts->generation == 0 ? UINT32_MAX : facts->condition.hints; /* no record yet: assume many */
        }
    }
    return pending;
}

static void update_replacement(struct shard *shard) {
    if (recovery_awaits_unknown_members(shard) || pending_comparisons(shard, true) > 0) {
        enter(shard, READINESS_REFILLING);
        return;
    }
    enter(shard, READINESS_AWAITING_HINTS);
    if (!is_worth_waiting(shard, pending_hints(shard))) {
        shard->readiness->has_refilled = true;
        enter(shard, READINESS_READY);
    }
}

/* Even the first store of a new cluster cannot vote until it has met the other replicas. */
static bool may_lack_data(const struct shard *shard) {
    return shard->options.is_refilling || informed_started_with_damage(shard) ||
           !unsynced_keys_is_empty(&shard->informed->unsynced);
}

void readiness_update(struct shard *shard) {
    const struct recovery *recovery = shard->recovery;
    bool must_refill = recovery->origin == ORIGIN_REPLACEMENT && !shard->readiness->has_refilled;
    if (shard->readiness->state == READINESS_READY && !must_refill) {
        return;
    }
    if (is_joining(shard)) {
        enter(shard, READINESS_JOINING);
    } else if (region_recovery_is_pending(shard)) {
        enter(shard, READINESS_AWAITING_REGIONS);
    } else if (must_refill) {
        update_replacement(shard);
    } else {
        bool may_yet_connect = recovery_is_connecting(shard);
        enter(shard, READINESS_COMPARING);
        if (!may_lack_data(shard) || !is_worth_waiting(shard, pending_comparisons(shard, may_yet_connect))) {
            enter(shard, READINESS_READY);
        }
    }
}
