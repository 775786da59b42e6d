#include "repair/recovery.h"

#include "links/lane.h"
#include "members/gossip/data_loss.h"
#include "members/settings/keyspaces.h"
#include "members/gossip/witness.h"
#include "repair/readiness.h"
#include "replica/sync/informed.h"
#include "replica/replica.h"
#include "ring/regions.h"
#include "shared/shard_state.h"

/* With regions, peers refuse reads because of these states, so they are repeated in case a message was lost. */
enum { RETELL_MS = 2000 };

bool recovery_has_regions(const struct shard *shard) {
    return shard->recovery->regions.others != OTHER_REGIONS_NONE;
}

bool recovery_is_connecting(const struct shard *shard) {
    return shard_now(shard).ns < instant_after_ms(shard->recovery->started, RECOVERY_CONNECT_MS).ns;
}

static void review_regions(struct shard *shard) {
    if (recovery_has_regions(shard)) {
        region_recovery_review(shard);
    }
}

/* ---- this shard's replicas ---- */

bool recovery_is_owned(const struct shard *shard, struct partition partition) {
    return replica_role(shard, partition) == ROLE_HOLDER && ring_is_owner(shard->ring, partition, shard->self);
}

void recovery_set_state(struct shard *shard, struct partition partition, enum replica_state state) {
    struct recovery *recovery = shard->recovery;
    uint8_t *current = &recovery->states[partition.value];
    if (state == REPLICA_LOST) {
        majority_watch_lost(shard, partition);
    }
    if (*current != state) {
        recovery->incomplete_count -= *current != REPLICA_COMPLETE ? 1 : 0;
        recovery->incomplete_count += state != REPLICA_COMPLETE ? 1 : 0;
        *current = (uint8_t)state;
        recovery->has_untold_changes = true;
    }
}

static void set_origin(struct shard *shard, enum store_origin origin, enum replica_state of_unverified) {
    shard->recovery->origin = origin;
    for (uint32_t index = 0; index < ring_partition_count(shard->ring); index++) {
        const struct partition partition = {(uint16_t)index};
        if (shard->recovery->states[index] == REPLICA_UNVERIFIED) {
            recovery_set_state(shard, partition, of_unverified);
        } else if (origin == ORIGIN_REPLACEMENT) {
            majority_watch_lost(shard, partition);
        }
    }
}

/* The shard had taken its store for intact, so nothing that it has concluded about its replicas holds. */
static void distrust_store(struct shard *shard) {
    shard->recovery->origin = ORIGIN_REPLACEMENT;
    shard->readiness->has_refilled = false;
    for (struct partition partition = {0}; partition.value < (uint16_t)ring_partition_count(shard->ring);
         partition.value++) {
        if (recovery_is_owned(shard, partition) && informed_has_met_all(shard, partition)) {
            informed_doubt_all(shard);
            replica_lost(shard, partition);
        }
        if (recovery_is_owned(shard, partition)) {
            recovery_set_state(shard, partition, REPLICA_LOST);
        }
    }
}

/* A founder that has never met a peer's earlier store began after that store was lost, so it has none of its writes. */
static bool is_younger_than_cluster(const struct shard *shard) {
    return shard->witness->has_missed_store && ring_joint(shard->ring) == 0 &&
           ring_replica_owned_count(shard->ring, shard->self) > 0;
}

static void verify_origin(struct shard *shard) {
    enum store_origin origin = shard->recovery->origin;
    bool had_earlier_store =
        shard->options.had_earlier_store || witness_knows_earlier_store(shard) || is_younger_than_cluster(shard);
    if (had_earlier_store && (origin == ORIGIN_FIRST || (origin == ORIGIN_UNVERIFIED && recovery_has_regions(shard)))) {
        distrust_store(shard);
    } else if (had_earlier_store && origin == ORIGIN_UNVERIFIED) {
        set_origin(shard, ORIGIN_REPLACEMENT, REPLICA_LOST);
    } else if (origin == ORIGIN_UNVERIFIED && lanes_reach_all(shard)) {
        set_origin(shard, ORIGIN_FIRST, REPLICA_COMPLETE);
    }
}

void recovery_init(struct shard *shard) {
    struct recovery *recovery = shard->recovery;
    uint32_t partitions = ring_partition_count(shard->ring);
    recovery->started = shard_now(shard);
    recovery->ring_version = ring_version(shard->ring);
    recovery->states = ARENA_ZEROED(&shard->permanent, uint8_t, partitions);
    recovery->peers = ARENA_ZEROED(&shard->permanent, struct peer_replicas, partitions);
    /* The operator who accepts older data knows what it lacks, so that is not reported as a loss of all replicas. */
    bool is_older = shard->options.is_refilling && shard->options.refill_cause == REFILL_OLDER_DATA;
    recovery->has_survived = ARENA_ARRAY(&shard->permanent, bool, partitions);
    memset(recovery->has_survived, is_older, partitions);
    majority_watch_init(shard);
    for (uint32_t index = 0; is_older && index < partitions; index++) {
        majority_watch_lost(shard, (struct partition){(uint16_t)index});
    }
    region_recovery_adopt(shard, NULL);
    const bool is_intact = !shard->options.is_refilling && !informed_started_with_damage(shard);
    if (is_intact || (is_older && !recovery_has_regions(shard))) {
        return;
    }
    bool is_new = shard->options.is_refilling && shard->options.refill_cause == REFILL_NEW_STORE;
    for (uint32_t index = 0; index < partitions; index++) {
        struct partition partition = {(uint16_t)index};
        if (recovery_is_owned(shard, partition) &&
            (shard->options.is_refilling || partition_set_has(&shard->informed->doubt.damaged, partition))) {
            recovery_set_state(shard, partition, is_new ? REPLICA_UNVERIFIED : REPLICA_LOST);
        }
    }
    if (is_new) {
        recovery->origin = ORIGIN_UNVERIFIED;
        verify_origin(shard);
    }
    review_regions(shard);
}

void recovery_partition_lost(struct shard *shard, struct partition partition) {
    const struct recovery *recovery = shard->recovery;
    /* A shard that adopts a ring distrusts the partitions that it did not see being moved to it. That is a loss only if
     * its store is a replacement: an earlier run may have filled them. */
    bool is_adopting = ring_version(shard->ring) != recovery->ring_version;
    if (!recovery_is_owned(shard, partition)) {
        return;
    }
    recovery->has_survived[partition.value] = false;
    if (!is_adopting || recovery->origin == ORIGIN_REPLACEMENT) {
        recovery_set_state(shard, partition, REPLICA_LOST);
    } else if (recovery->origin == ORIGIN_UNVERIFIED) {
        recovery_set_state(shard, partition, REPLICA_UNVERIFIED);
    }
    if (!is_adopting && recovery_has_regions(shard)) {
        region_recovery_partition_lost(shard, partition);
    }
}

static bool has_missed_a_phase(const struct shard *shard, const struct ring *before) {
    const bool is_older = shard->options.is_refilling && shard->options.refill_cause == REFILL_OLDER_DATA;
    return !is_older && ring_joint(shard->ring) > ring_version(before) &&
           (ring_phase(before) != RING_GATHERING || ring_committed(shard->ring) > ring_version(before));
}

void recovery_adopt(struct shard *shard, struct ring *before) {
    struct recovery *recovery = shard->recovery;
    majority_watch_adopt(shard, before, has_missed_a_phase(shard, before));
    if (has_missed_a_phase(shard, before) && ring_is_awaited(shard->ring, shard->self)) {
        distrust_store(shard);
    }
    region_recovery_adopt(shard, before);
    recovery->ring_version = ring_version(shard->ring);
    for (uint32_t index = 0; recovery->incomplete_count > 0 && index < ring_partition_count(shard->ring); index++) {
        struct partition partition = {(uint16_t)index};
        if (!recovery_is_owned(shard, partition)) {
            recovery_set_state(shard, partition, REPLICA_COMPLETE);
        }
    }
    /* New owners have not heard of these replicas yet. */
    recovery->has_untold_changes = recovery->has_untold_changes || recovery->incomplete_count > 0;
    review_regions(shard);
}

/* ---- the peers' replicas ---- */

enum replica_state recovery_reported_state(const struct shard *shard, struct partition partition,
                                           struct member_index peer) {
    const struct peer_replicas *replicas = &shard->recovery->peers[partition.value];
    for (size_t i = 0; i < LIMIT_REPLICAS; i++) {
        if (replicas->states[i] != REPLICA_COMPLETE && member_index_equal(replicas->members[i], peer)) {
            return (enum replica_state)replicas->states[i];
        }
    }
    return REPLICA_COMPLETE;
}

enum replica_state recovery_state_of(const struct shard *shard, struct partition partition,
                                     struct member_index member) {
    if (member_index_equal(member, shard->self)) {
        return (enum replica_state)shard->recovery->states[partition.value];
    }
    const enum replica_state state = recovery_reported_state(shard, partition, member);
    return state == REPLICA_REFILLING ? REPLICA_COMPLETE : state;
}

/* Takes a free entry, or else that of a member that is no longer an owner. */
static void note_peer_state(struct shard *shard, struct member_index peer, struct replica_state_entry entry) {
    struct peer_replicas *replicas = &shard->recovery->peers[entry.partition.value];
    size_t chosen = LIMIT_REPLICAS;
    for (size_t i = 0; i < LIMIT_REPLICAS; i++) {
        if (replicas->states[i] == REPLICA_COMPLETE) {
            chosen = i;
            break;
        }
        chosen = ring_is_holder(shard->ring, entry.partition, replicas->members[i]) ? chosen : i;
    }
    if (chosen < LIMIT_REPLICAS) {
        replicas->members[chosen] = peer;
        replicas->states[chosen] = (uint8_t)entry.state;
    }
}

static bool is_for_lane(const struct shard *shard, const struct lane *lane, struct partition partition) {
    return peer_shard_of(shard, lane->peer->member, partition) == lane->peer_shard;
}

static void forget_peer_states(struct shard *shard, const struct lane *lane) {
    for (uint32_t index = 0; index < ring_partition_count(shard->ring); index++) {
        struct peer_replicas *replicas = &shard->recovery->peers[index];
        for (size_t i = 0; i < LIMIT_REPLICAS; i++) {
            if (replicas->states[i] != REPLICA_COMPLETE &&
                member_index_equal(replicas->members[i], lane->peer->member) &&
                is_for_lane(shard, lane, (struct partition){(uint16_t)index})) {
                replicas->states[i] = REPLICA_COMPLETE;
            }
        }
    }
}

static bool tells_refilling(const struct shard *shard) {
    return !shard->recovery->majorities.is_idle;
}

static void tell_states(struct shard *shard, struct link *link) {
    const struct member_index peer = link->lane->peer->member;
    const bool is_neighbour = recovery_has_regions(shard) && ring_is_local(shard->ring, peer);
    link_wake(shard, link);
    size_t begun = frame_begin(&link->output, MESSAGE_REPLICA_STATES);
    for (uint32_t index = 0; index < ring_partition_count(shard->ring); index++) {
        struct replica_state_entry entry = {{(uint16_t)index}, (enum replica_state)shard->recovery->states[index]};
        if (entry.state == REPLICA_COMPLETE && shard->recovery->majorities.of[index].is_refilling &&
            tells_refilling(shard)) {
            entry.state = REPLICA_REFILLING;
        }
        if (entry.state != REPLICA_COMPLETE && is_for_lane(shard, link->lane, entry.partition) &&
            (is_neighbour || ring_is_holder(shard->ring, entry.partition, peer))) {
            message_add_replica_state(&link->output, entry);
        }
    }
    frame_end(&link->output, begun);
}

/* Silent links are told too, because a peer keeps what it heard until its link is replaced. */
void recovery_tell_changes(struct shard *shard) {
    if (!shard->recovery->has_untold_changes) {
        return;
    }
    shard->recovery->has_untold_changes = false;
    shard->recovery->told_at = shard_now(shard);
    LIST_FOR_EACH (struct lane, lane, all, &shard->lanes) {
        bool is_concerned = !recovery_has_regions(shard) || ring_is_local(shard->ring, lane->peer->member) ||
                            ring_phase(shard->ring) != RING_REST;
        if (is_concerned && !lane->is_bulk && lane->link != NULL && lane->link->state == LINK_UP) {
            tell_states(shard, lane->link);
        }
    }
}

void recovery_link_up(struct shard *shard, struct link *link) {
    /* A partition must stay withheld until the peer's new list is here. */
    const bool expects_list = recovery_has_regions(shard) && ring_is_local(shard->ring, link->lane->peer->member);
    if (!expects_list) {
        forget_peer_states(shard, link->lane);
    }
    verify_origin(shard);
    if (recovery_has_regions(shard)) {
        region_recovery_link_up(shard, link->lane);
        region_recovery_review(shard);
    }
    if (shard->recovery->has_untold_changes) {
        recovery_tell_changes(shard);
    } else if (shard->recovery->incomplete_count > 0 || expects_list || tells_refilling(shard)) {
        tell_states(shard, link);
    }
}

bool recovery_lacks(const struct shard *shard, struct partition partition, struct member_index peer) {
    const struct recovery *recovery = shard->recovery;
    const uint8_t state = recovery->states[partition.value];
    const bool awaits_regions =
        recovery_has_regions(shard) && state == REPLICA_LOST && recovery->has_survived[partition.value];
    return state != REPLICA_COMPLETE && !awaits_regions && ring_is_owner(shard->ring, partition, peer) &&
           recovery_state_of(shard, partition, peer) == REPLICA_COMPLETE;
}

void recovery_met(struct shard *shard, struct partition partition, struct member_index peer) {
    majority_watch_note_peer(shard, partition, peer);
    if (!recovery_lacks(shard, partition, peer)) {
        return;
    }
    if (recovery_has_regions(shard) && shard->recovery->states[partition.value] == REPLICA_LOST) {
        shard->recovery->has_survived[partition.value] = true;
    } else {
        recovery_set_state(shard, partition, REPLICA_COMPLETE);
    }
}

/* ---- losses ---- */

bool recovery_awaits_unknown_members(const struct shard *shard) {
    const struct recovery *recovery = shard->recovery;
    const bool lacks_source =
        !ring_has_moved(shard->ring) && !recovery_has_regions(shard) && recovery->incomplete_count > 0;
    return recovery->origin == ORIGIN_REPLACEMENT && (ring_member_count(shard->ring) == 1 || lacks_source) &&
           recovery_is_connecting(shard);
}

bool core_may_be_among_empty_nodes(const struct shard *shard) {
    const enum store_origin origin = shard->recovery->origin;
    return (origin == ORIGIN_UNVERIFIED || origin == ORIGIN_REPLACEMENT) && shard->recovery->incomplete_count > 0 &&
           (!witness_knows_earlier_store(shard) || keyspaces_are_outdated(shard)) && !lanes_reach_all(shard);
}

static bool all_other_owners_are_lost(const struct shard *shard, struct partition partition) {
    const struct member_index *owners = ring_preference(shard->ring, partition);
    for (uint32_t place = 0; place < ring_replica_count(shard->ring); place++) {
        struct member_index owner = owners[place];
        if (!member_index_equal(owner, shard->self) && ring_is_awaited(shard->ring, owner) &&
            (!peer_is_reachable(shard, owner, partition) ||
             recovery_state_of(shard, partition, owner) != REPLICA_LOST)) {
            return false;
        }
    }
    return true;
}

static void report_lost_partitions(struct shard *shard) {
    uint32_t lost = 0;
    if (shard->recovery->incomplete_count == 0 || recovery_has_regions(shard) ||
        recovery_awaits_unknown_members(shard)) {
        return;
    }
    for (uint32_t index = 0; index < ring_partition_count(shard->ring); index++) {
        struct partition partition = {(uint16_t)index};
        if (shard->recovery->states[index] == REPLICA_LOST && all_other_owners_are_lost(shard, partition)) {
            recovery_set_state(shard, partition, REPLICA_COMPLETE);
            lost += shard->recovery->has_survived[index] ? 0 : 1;
        }
    }
    if (lost > 0) {
        data_loss_found(shard, lost);
    }
}

void recovery_beat(struct shard *shard) {
    struct recovery *recovery = shard->recovery;
    verify_origin(shard);
    majority_watch_review(shard);
    report_lost_partitions(shard);
    if (recovery->incomplete_count > 0 || shard->informed->withheld_count > 0) {
        review_regions(shard);
    }
    if (recovery_has_regions(shard) && shard_now(shard).ns >= instant_after_ms(recovery->told_at, RETELL_MS).ns) {
        recovery->has_untold_changes = true;
    }
    recovery_tell_changes(shard);
}

static void take_peer_states(struct shard *shard, const struct lane *lane, struct view body) {
    struct reader list = reader_of(body);
    struct replica_state_entry entry;
    verify_origin(shard);
    forget_peer_states(shard, lane);
    while (message_next_replica_state(&list, &entry)) {
        if (entry.partition.value < ring_partition_count(shard->ring)) {
            note_peer_state(shard, lane->peer->member, entry);
        }
    }
    majority_watch_review(shard);
    report_lost_partitions(shard);
    if (body.size > 0 || shard->informed->withheld_count > 0) {
        review_regions(shard);
    }
}

void recovery_receive(struct shard *shard, const struct source *source, uint8_t kind, struct view body) {
    if (kind == MESSAGE_REPLICA_STATES && source->lane != NULL) {
        take_peer_states(shard, source->lane, body);
    } else if (kind == MESSAGE_PARTITIONS_LOST && source->lane == NULL) {
        data_loss_receive(shard, body);
    } else if (kind == MESSAGE_MAJORITY_NEWS && source->lane == NULL) {
        data_loss_receive_news(shard, source->shard, body);
    } else if ((kind == MESSAGE_REFILL || kind == MESSAGE_REFILLED) && source->lane != NULL) {
        region_recovery_receive(shard, source->lane->peer->member, kind, body);
    }
}
