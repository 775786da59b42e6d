#include "repair/moves.h"

#include "base/mutant.h"
#include "base/numbers.h"
#include "consensus/logs.h"
#include "links/lane.h"
#include "members/membership/advance.h"
#include "members/settings/keyspaces.h"
#include "members/membership/roster.h"
#include "regions/shipping.h"
#include "repair/copy_estimate.h"
#include "repair/exchange.h"
#include "repair/filling.h"
#include "replica/hints/hint_count.h"
#include "replica/sync/informed.h"
#include "replica/redo_log.h"
#include "replica/replica.h"
#include "shared/shard_state.h"

static write_handler on_durable;

/* An owner in the placement that comes, be it one already: what W of the old ones have may be on those that go. */
static bool is_to_fill(const struct shard *shard, struct partition partition) {
    uint32_t count;
    const struct member_index *others = ring_other_owners(shard->ring, partition, &count);
    if (ring_phase(shard->ring) != RING_JOINT || shard_of_partition(shard, partition) != shard->options.shard_index) {
        return false;
    }
    for (uint32_t place = 0; place < count; place++) {
        if (member_index_equal(others[place], shard->self)) {
            return true;
        }
    }
    return false;
}

/* The replicas of a partition that only the other placement has: those that come in JOINT, and that go in COMMITTED. */
static uint32_t count_changing(const struct shard *shard, struct partition partition) {
    uint32_t count;
    const struct member_index *others = ring_other_owners(shard->ring, partition, &count);
    uint32_t changing = 0;
    for (uint32_t place = 0; place < count; place++) {
        changing += ring_is_owner(shard->ring, partition, others[place]) ? 0 : 1;
    }
    return changing;
}

void moves_init(struct shard *shard) {
    struct moves *moves = shard->moves;
    uint32_t partitions = ring_partition_count(shard->ring);
    moves->met_with = ARENA_ARRAY(&shard->permanent, uint8_t, partitions);
    moves->is_filled = ARENA_ARRAY(&shard->permanent, bool, partitions);
    moves->dropped_by = ARENA_ZEROED(&shard->permanent, uint8_t, partitions);
    moves_adopt(shard);
}

void moves_adopt(struct shard *shard) {
    struct moves *moves = shard->moves;
    uint32_t partitions = ring_partition_count(shard->ring);
    moves->is_filling = false;
    moves->to_fill = 0;
    moves->filled = 0;
    moves->barrier = 0;
    memset(moves->met_with, 0, partitions);
    memset(moves->is_filled, 0, partitions);
    for (uint32_t index = 0; index < partitions; index++) {
        const struct partition partition = {(uint16_t)index};
        moves->to_fill += is_to_fill(shard, partition) ? 1 : 0;
        if (ring_phase(shard->ring) == RING_COMMITTED) {
            moves->dropped_by[index] = (uint8_t)count_changing(shard, partition);
        }
    }
}

/* ---- filling ---- */

/* A new region does not fetch its data: the other regions ship it. */
static bool meets_nobody(const struct shard *shard, struct member_index owner) {
    return member_index_equal(owner, shard->self) || !ring_is_awaited(shard->ring, owner) ||
           !ring_is_local(shard->ring, owner);
}

/* An exhausted disk gets room only after the move is committed, so a partition that it keeps may stay as stale as it
 * was. Every write keeps its number of copies if a living new replica takes the place of each one that goes. */
static bool may_stay_stale(const struct shard *shard, struct partition partition) {
    const struct ring *ring = shard->ring;
    if (shard->load.disk.level < SPACE_EXHAUSTED || ring_phase(ring) != RING_JOINT ||
        !ring_is_owner(ring, partition, shard->self) || MUTANT(MOVE_AWAITS_FULL_DISK)) {
        return false;
    }
    uint32_t count;
    const struct member_index *next = ring_other_owners(ring, partition, &count);
    bool keeps_partition = false;
    for (uint32_t i = 0; i < count; i++) {
        if (!ring_is_awaited(ring, next[i])) {
            return false;
        }
        keeps_partition = keeps_partition || member_index_equal(next[i], shard->self);
    }
    return keeps_partition && count >= ring_replica_count(ring);
}

static void check_filled(struct shard *shard, struct partition partition) {
    struct moves *moves = shard->moves;
    const struct member_index *list = ring_preference(shard->ring, partition);
    bool has_all = true;
    for (uint32_t place = 0; place < ring_replica_count(shard->ring); place++) {
        bool has_met = (moves->met_with[partition.value] >> place & 1) != 0;
        has_all = has_all && (has_met || meets_nobody(shard, list[place]));
    }
    if (!moves->is_filled[partition.value] && (has_all || may_stay_stale(shard, partition))) {
        moves->is_filled[partition.value] = true;
        moves->filled++;
    }
}

bool moves_must_meet(const struct shard *shard, struct partition partition) {
    return shard->moves->is_filling && !shard->moves->is_filled[partition.value] && is_to_fill(shard, partition);
}

bool moves_lacks(const struct shard *shard, struct partition partition, struct member_index peer) {
    return (ring_replica_bit(shard->ring, partition, peer) & ~shard->moves->met_with[partition.value]) != 0 &&
           moves_must_meet(shard, partition);
}

void moves_met(struct shard *shard, struct partition partition, struct member_index peer) {
    if (!shard->moves->is_filling || !is_to_fill(shard, partition)) {
        return;
    }
    shard->moves->met_with[partition.value] |= ring_replica_bit(shard->ring, partition, peer);
    check_filled(shard, partition);
}

void moves_lost(struct shard *shard, struct partition partition) {
    struct moves *moves = shard->moves;
    moves->filled -= moves->is_filled[partition.value] ? 1 : 0;
    moves->is_filled[partition.value] = false;
    moves->met_with[partition.value] = 0;
    moves->barrier = 0;
    shard->advance->own.filled = 0;
}

bool moves_may_compare(const struct shard *shard, struct partition partition, struct member_index peer) {
    if (!replica_is_filling(shard, partition)) {
        return true;
    }
    /* What is written to the old placement alone would have to be fetched again. */
    return shard->moves->is_filling && ring_is_owner(shard->ring, partition, peer);
}

/* What others said of their data before, they said of less than everything: they are asked anew. An owner of which
 * there is no other in the old placement has nobody to meet. */
static void fill(struct shard *shard) {
    struct moves *moves = shard->moves;
    if (!moves->is_filling && moves->to_fill > 0) {
        exchange_ask_anew(shard);
    }
    moves->is_filling = true;
    for (uint32_t index = 0; moves->filled < moves->to_fill && index < ring_partition_count(shard->ring); index++) {
        struct partition partition = {(uint16_t)index};
        if (is_to_fill(shard, partition)) {
            if (replica_is_filling(shard, partition) &&
                ring_region_state(shard->ring, ring_home(shard->ring)) == REGION_SERVING) {
                filling_begin(shard, partition);
            }
            check_filled(shard, partition);
        }
    }
}

/* ---- how far it is ---- */

static void ask_barrier(struct shard *shard) {
    struct moves *moves = shard->moves;
    moves->barrier = roster_version(shard);
    write_barrier(shard, DURABILITY_SYNC, on_durable, ++moves->barriers);
}

static void on_durable(struct shard *shard, uint64_t id, bool is_durable) {
    struct moves *moves = shard->moves;
    uint64_t version = moves->barrier;
    if (id != moves->barriers) {
        return; /* what was asked for has been given up since */
    }
    moves->barrier = 0; /* a store that failed says so itself; the next beat asks again */
    if (!is_durable || version == 0 || version != roster_version(shard)) {
        return;
    }
    if (ring_phase(shard->ring) == RING_JOINT) {
        shard->advance->own.filled = version;
    } else if (ring_phase(shard->ring) == RING_SETTLING) {
        shard->advance->own.clean = version;
    }
}

/* Who gathers has drained when he has reached all the others: from the next version on writes need the newcomers. */
static uint64_t drained(const struct shard *shard, uint64_t oldest) {
    uint64_t before = shard->advance->own.drained;
    bool awaits_others = ring_phase(shard->ring) == RING_GATHERING && before < roster_version(shard);
    return awaits_others && !(lanes_reach_all(shard) && keyspaces_fit_ring(shard)) ? before : oldest;
}

/* A node that leaves must take no hint, redo record or unshipped mark along. */
static bool has_left_all(const struct shard *shard) {
    bool keeps_hints = ring_is_leaving(shard->ring, shard->self) &&
                       (!hint_count_is_none(shard) || !redo_log_is_empty(shard) || shipping_has_backlog(shard));
    return replica_former_count(shard) == 0 && shard->replica->former_is_closed && !keeps_hints;
}

/* The new replicas of a partition divide its shares. If it gets none, those that stay do. */
static uint32_t shares_left_of(const struct shard *shard, struct partition partition) {
    static_assert(LIMIT_REPLICAS <= 7, "every number of replicas divides SHARES_PER_PARTITION");
    const struct moves *moves = shard->moves;
    if (replica_role(shard, partition) == ROLE_FORMER) {
        return SHARES_PER_PARTITION / (uint32_t)max_u64(moves->dropped_by[partition.value], 1);
    }
    if (moves->is_filled[partition.value] || !is_to_fill(shard, partition)) {
        return 0;
    }
    const uint32_t coming = count_changing(shard, partition);
    if (coming > 0) {
        return ring_is_owner(shard->ring, partition, shard->self) ? 0 : SHARES_PER_PARTITION / coming;
    }
    uint32_t staying;
    (void)ring_other_owners(shard->ring, partition, &staying);
    return SHARES_PER_PARTITION / staying;
}

/* Every replica of a partition has to see it shipped to a new region. */
static uint32_t shares_left(const struct shard *shard) {
    if (ring_phase(shard->ring) == RING_REST) {
        return 0;
    }
    const uint32_t replicas = ring_replica_count(shard->ring);
    uint32_t shares = replicas > 0 ? shipping_partitions_to_fill(shard) * SHARES_PER_PARTITION / replicas : 0;
    for (struct partition at = {0}; at.value < ring_partition_count(shard->ring); at.value++) {
        shares += shares_left_of(shard, at);
    }
    return shares;
}

/* A region that leaves hands off only its stores, and can elect no leader after JOINT. The writes of that phase are
 * stored before they are acknowledged (coordinator/log/extra_copies.h), so only earlier entries must be retired. That
 * is no part of draining, because a leader may need the vote of a replica that catches up only afterwards. */
static bool is_ready_to_commit(const struct shard *shard) {
    if (ring_region_is_leaving(shard->ring, ring_region_of(shard->ring, shard->self))) {
        return !logs_have_earlier_writes(shard);
    }
    return shard->moves->filled == shard->moves->to_fill && shard->informed->withheld_count == 0 &&
           (shipping_partitions_to_fill(shard) == 0 || MUTANT(REGION_SERVES_UNFILLED));
}

void moves_beat(struct shard *shard, uint64_t oldest) {
    struct moves *moves = shard->moves;
    uint64_t version = roster_version(shard);
    shard->advance->own.drained = drained(shard, oldest);
    shard->advance->own.to_fill = moves->to_fill - moves->filled + shipping_partitions_to_fill(shard);
    shard->advance->own.copied_mib = shard->filling->bytes_received >> 20;
    shard->advance->own.former = replica_former_count(shard);
    shard->advance->own.shares_left = shares_left(shard);
    shard->advance->own.copy_ms = shard->copy_estimate->ms_left;
    if (moves->barrier != 0) {
        return;
    }
    if (ring_phase(shard->ring) == RING_JOINT && advance_all_have_drained(shard) &&
        shard->advance->own.filled < version) {
        fill(shard);
        if (is_ready_to_commit(shard)) {
            ask_barrier(shard);
        }
    } else if (ring_phase(shard->ring) == RING_SETTLING && shard->advance->own.clean < version && has_left_all(shard)) {
        ask_barrier(shard);
    }
}

/* ---- for those who look ---- */

void moves_figures(const struct shard *shard, const struct figure_list *list) {
    figure_level(list, VIEW("gramme_partitions_to_fill"), shard->moves->to_fill - shard->moves->filled);
}
