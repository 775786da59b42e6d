#include "members/gossip/majorities.h"

#include "members/gossip/member_records.h"
#include "ring/database.h"
#include "ring/regions.h"
#include "shared/shard_state.h"

typedef bool partition_test(const struct shard *shard, const struct ring *home, struct partition partition,
                            const struct member_set *members);

static bool is_home(const struct shard *shard, const struct ring *ring, struct region region) {
    const struct keyspace_table *table = shard->options.keyspaces;
    for (const struct keyspace *keyspace = table->keyspaces; keyspace < table->keyspaces + table->count; keyspace++) {
        struct region home;
        if (keyspace_is_linearizable(keyspace) && ring_find_home(ring, view_of_string(keyspace->regions.home), &home) &&
            home.value == region.value) {
            return true;
        }
    }
    return false;
}

static uint32_t count_partitions(const struct shard *shard, struct ring *ring, struct region region,
                                 partition_test *test, const struct member_set *members) {
    struct ring *home = ring_seen_from(ring, region);
    uint32_t count = 0;
    for (uint32_t i = 0; i < ring_partition_count(home); i++) {
        count += test(shard, home, (struct partition){(uint16_t)i}, members) ? 1 : 0;
    }
    ring_free(home);
    return count;
}

/* During a move, a leader also needs a majority of the other placement, which need not be in sync. */
static bool is_unavailable(const struct shard *shard, const struct ring *home, struct partition partition,
                           const struct member_set *reachable) {
    const struct member_index *replicas = ring_preference(home, partition);
    bool has_unreachable = false;
    uint32_t votes = 0;
    for (uint32_t i = 0; i < ring_replica_count(home); i++) {
        if (!member_set_has(reachable, replicas[i])) {
            has_unreachable = true;
        } else if (!shard->records->of[replicas[i].value].condition.is_catching_up) {
            votes++;
        }
    }
    uint32_t other_count;
    uint32_t other_votes = 0;
    const struct member_index *others = ring_other_owners(home, partition, &other_count);
    for (uint32_t i = 0; i < other_count; i++) {
        other_votes += member_set_has(reachable, others[i]) ? 1 : 0;
    }
    return (has_unreachable && 2 * votes <= ring_replica_count(home)) ||
           (other_count > 0 && 2 * other_votes <= other_count);
}

/* With R=1, sloppy requests can do all that a leader does. A region without data has no replicas. */
static bool needs_leaders(const struct shard *shard, struct region region) {
    const struct keyspace_table *table = shard->options.keyspaces;
    bool is_needed = false;
    for (const struct keyspace *keyspace = table->keyspaces; keyspace < table->keyspaces + table->count; keyspace++) {
        is_needed = is_needed || (!keyspace_is_linearizable(keyspace) && keyspace->read_quorum > 1);
    }
    return is_needed && ring_region_state(shard->ring, region) == REGION_SERVING;
}

/* With several homes, it returns the largest count. The nodes of a region speak for its regional keys, because the
 * other regions serve without those. */
uint32_t majorities_count_unavailable(const struct shard *shard, const struct member_set *reachable,
                                      bool counts_eventual_keys) {
    if (member_set_count(reachable) >= ring_present_count(shard->ring)) {
        return 0;
    }
    uint32_t count_max = 0;
    for (struct region region = {0}; region.value < ring_region_count(shard->ring); region.value++) {
        const bool has_own_keys =
            region.value == ring_home(shard->ring).value &&
            (data_loss_region_has_keys(shard, region) || (counts_eventual_keys && needs_leaders(shard, region)));
        const uint32_t count = has_own_keys || is_home(shard, shard->ring, region)
                                   ? count_partitions(shard, shard->ring, region, is_unavailable, reachable)
                                   : 0;
        count_max = count > count_max ? count : count_max;
    }
    return count_max;
}

static bool is_lost(const struct shard *shard, const struct ring *home, struct partition partition,
                    const struct member_set *lost) {
    const struct member_index *replicas = ring_preference(home, partition);
    uint32_t dead = 0;
    for (uint32_t i = 0; i < ring_replica_count(home); i++) {
        dead += member_set_has(lost, replicas[i]) || !ring_is_awaited(shard->ring, replicas[i]) ? 1 : 0;
    }
    return 2 * dead > ring_replica_count(home);
}

/* The tables are spared only if their home is certainly another region. A home that is moving may still depend on this
 * one, and a node with a new disk may not know their keyspace yet. */
enum loss_extent majorities_extent_in(const struct shard *shard, const struct ring *ring, struct region region) {
    const struct keyspace *keyspace = keyspace_of_name(shard->options.keyspaces, internal_key_mark());
    const struct view name = view_of_string(keyspace->regions.home);
    const bool has_stable_home = key_is_internal(keyspace_prefix(keyspace)) && !keyspace->is_switching &&
                                 (ring_phase(ring) == RING_REST || ring_has_serving_region(ring, name));
    struct region home;
    const bool is_spared = has_stable_home && ring_find_home(ring, name, &home) && home.value != region.value;
    return is_spared ? LOSS_SPARES_TABLES : LOSS_WITH_TABLES;
}

static enum loss_extent find_extent(const struct shard *shard, struct ring *ring, const struct member_set *lost) {
    enum loss_extent extent = LOSS_NONE;
    for (struct region region = {0}; region.value < ring_region_count(ring); region.value++) {
        if (extent != LOSS_WITH_TABLES && is_home(shard, ring, region) &&
            count_partitions(shard, ring, region, is_lost, lost) > 0) {
            extent = majorities_extent_in(shard, ring, region);
        }
    }
    return extent;
}

enum loss_extent majorities_lost_with(const struct shard *shard, const struct member_set *lost) {
    return find_extent(shard, shard->ring, lost);
}

static struct member_set dead_since(const struct shard *shard, const struct ring *before) {
    struct member_set dead;
    member_set_clear(&dead);
    for (size_t nth = 0; nth < ring_present_count(before); nth++) {
        const struct member_index member = ring_nth_by_id(before, nth);
        if (ring_is_awaited(before, member) && ring_was_declared_dead(shard->ring, ring_member(before, member)->id)) {
            member_set_add(&dead, member);
        }
    }
    return dead;
}

enum loss_extent majorities_lost_since(const struct shard *shard, struct ring *before) {
    const struct member_set dead = dead_since(shard, before);
    return member_set_count(&dead) > 0 ? find_extent(shard, before, &dead) : LOSS_NONE;
}

/* A region counts only if it has one of these members, so that its earlier loss is not found again. */
static uint8_t find_regions(const struct shard *shard, struct ring *ring, const struct member_set *lost) {
    unsigned touched = 0;
    uint8_t regions = 0;
    for (size_t nth = 0; nth < ring_present_count(ring); nth++) {
        const struct member_index member = ring_nth_by_id(ring, nth);
        touched |= member_set_has(lost, member) && ring_is_awaited(ring, member)
                       ? 1U << ring_region_of(ring, member).value
                       : 0;
    }
    for (struct region region = {0}; region.value < ring_region_count(ring); region.value++) {
        if ((touched >> region.value & 1) != 0 && ring_region_state(ring, region) == REGION_SERVING &&
            count_partitions(shard, ring, region, is_lost, lost) > 0) {
            regions |= (uint8_t)(1U << region.value);
        }
    }
    return regions;
}

uint8_t majorities_regions_lost_with(const struct shard *shard, const struct member_set *lost) {
    return find_regions(shard, shard->ring, lost);
}

uint8_t majorities_regions_lost_since(const struct shard *shard, struct ring *before) {
    const struct member_set dead = dead_since(shard, before);
    return find_regions(shard, before, &dead);
}
