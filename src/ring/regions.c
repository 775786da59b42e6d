#include "ring/regions.h"

#include "base/ensure.h"
#include "base/numbers.h"
#include "ring/snapshot.h"

struct region ring_home(const struct ring *ring) {
    return (struct region){ring->home};
}

bool ring_has_regions(const struct ring *ring) {
    return ring->fold.regions[0].name[0] != '\0';
}

uint8_t ring_region_count(const struct ring *ring) {
    return ring->fold.region_count;
}

const char *ring_region_name(const struct ring *ring, struct region region) {
    ENSURE(region.value < ring->fold.region_count);
    return ring->fold.regions[region.value].name;
}

static bool has_live_member(const struct ring *ring, const struct preferences *preferences) {
    for (size_t i = 0; i < preferences->length; i++) {
        if (ring_is_awaited(ring, preferences->lists[i])) {
            return true;
        }
    }
    return false;
}

enum region_state ring_region_state(const struct ring *ring, struct region region) {
    if (has_live_member(ring, &ring->regions[region.value].read)) {
        return REGION_SERVING;
    }
    bool is_filling = ring->fold.phase == RING_JOINT && has_live_member(ring, &ring->regions[region.value].other);
    return is_filling ? REGION_FILLING : REGION_EMPTY;
}

bool ring_region_is_leaving(const struct ring *ring, struct region region) {
    const struct fold_region *placed = &ring->fold.regions[region.value];
    return (ring->fold.phase == RING_JOINT && placed->other.member_count == 0) ||
           (ring->fold.phase == RING_COMMITTED && placed->read.member_count == 0);
}

uint32_t ring_region_configured_replicas(const struct ring *ring, struct region region) {
    const struct fold_region *placed = &ring->fold.regions[region.value];
    bool has_only_other = placed->read.member_count == 0 && placed->other.member_count > 0;
    return has_only_other ? placed->other.replica_count : placed->read.replica_count;
}

static void raise_maximum(struct replica_maximum *most, const struct placement *placement) {
    if (placement->member_count > 0) {
        most->configured = (uint32_t)max_u64(most->configured, placement->replica_count);
        most->placed = (uint32_t)max_u64(most->placed, min_u64(placement->replica_count, placement->member_count));
    }
}

struct replica_maximum ring_replica_maximum(const struct ring *ring) {
    struct replica_maximum most = {1, 1};
    for (uint8_t region = 0; region < ring->fold.region_count; region++) {
        raise_maximum(&most, &ring->fold.regions[region].read);
        raise_maximum(&most, &ring->fold.regions[region].other);
    }
    return most;
}

bool ring_find_region(const struct ring *ring, struct view name, struct region *ret_region) {
    ret_region->value = fold_find_region(&ring->fold, name);
    return ret_region->value < ring->fold.region_count;
}

bool ring_region_of_zone(const struct ring *ring, const char *zone, struct region *ret_region) {
    ret_region->value = fold_region_of_zone(&ring->fold, zone);
    return ret_region->value < ring->fold.region_count;
}

struct region ring_region_of(const struct ring *ring, struct member_index member) {
    ENSURE(member.value < ring->member_count);
    return (struct region){ring->members[member.value].region};
}

bool ring_is_local(const struct ring *ring, struct member_index member) {
    return ring_region_of(ring, member).value == ring->home;
}

/* Returns a bit for each member of the placement. */
static uint32_t add_replicas(const struct ring *ring, const struct preferences *preferences, struct partition partition,
                             struct region_replicas *replicas) {
    uint32_t added = 0;
    for (uint32_t place = 0; place < preferences->owners; place++) {
        struct member_index member = preferences->lists[partition.value * preferences->length + place];
        uint32_t index = 0;
        while (index < replicas->count && !member_index_equal(replicas->members[index], member)) {
            index++;
        }
        if (ring_is_awaited(ring, member)) {
            replicas->members[index] = member;
            replicas->count += index == replicas->count ? 1 : 0;
            added |= 1U << index;
        }
    }
    replicas->current = replicas->current > 0 ? replicas->current : replicas->count;
    return added;
}

uint32_t region_replicas_count_copies(const struct region_replicas *replicas, uint32_t set) {
    const int copies = __builtin_popcount(set & ((1U << replicas->current) - 1));
    const int other_copies = __builtin_popcount(set & replicas->in_other);
    const int other_missing = __builtin_popcount(replicas->in_other & ~set);
    if (other_missing == 0) {
        return (uint32_t)copies;
    }
    /* The placements can differ in size, so both the copies and the gaps of the other one set a limit. */
    int limit = (int)replicas->current - other_missing;
    limit = other_copies < limit ? other_copies : limit;
    limit = copies < limit ? copies : limit;
    return limit > 0 ? (uint32_t)limit : 0;
}

struct region_replicas ring_region_replicas(const struct ring *ring, struct region region, struct partition partition) {
    struct region_replicas replicas = {0};
    ENSURE(region.value < LIMIT_REGIONS && partition.value < ring_partition_count(ring));
    (void)add_replicas(ring, &ring->regions[region.value].read, partition, &replicas);
    replicas.in_other = add_replicas(ring, &ring->regions[region.value].other, partition, &replicas);
    return replicas;
}

uint32_t ring_all_replicas(const struct ring *ring, struct partition partition,
                           struct member_index ret_members[ALL_REPLICAS_MAX]) {
    uint32_t regions = ring->fold.region_count;
    /* Shards take the partitions in turn too, and each of them should be first for some. */
    uint32_t first = partition.value + partition.value / (uint32_t)LIMIT_SHARDS;
    uint32_t count = 0;
    for (uint32_t turn = 0; turn < regions; turn++) {
        const struct preferences *read = &ring->regions[(first + turn) % regions].read;
        for (uint32_t place = 0; place < read->owners; place++) {
            ret_members[count++] = read->lists[partition.value * read->length + place];
        }
    }
    return count;
}

bool ring_is_first_of_all(const struct ring *ring, struct partition partition, struct member_index member) {
    struct member_index all[ALL_REPLICAS_MAX];
    return ring_all_replicas(ring, partition, all) > 0 && member_index_equal(all[0], member);
}

bool ring_has_serving_region(const struct ring *ring, struct view name) {
    struct region region;
    return ring_find_region(ring, name, &region) && ring_region_state(ring, region) == REGION_SERVING;
}

bool ring_find_home(const struct ring *ring, struct view name, struct region *ret_region) {
    if (ring_has_serving_region(ring, name)) {
        return ring_find_region(ring, name, ret_region);
    }
    for (struct region region = {0}; region.value < ring_region_count(ring); region.value++) {
        if (ring_region_state(ring, region) == REGION_SERVING) {
            *ret_region = region;
            return true;
        }
    }
    return false;
}
