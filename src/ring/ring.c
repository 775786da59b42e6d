#include "ring/ring.h"

#include "base/numbers.h"
#include "ring/regions.h"
#include "ring/snapshot.h"
#include "ring/memory.h"
#include "ring/walk.h"

#include "base/codec.h"
#include "ring/member_number.h"

static bool options_are_legal(struct ring_options options) {
    uint32_t count = options.partition_count;
    return count >= PARTITION_COUNT_LEAST && count <= PARTITION_COUNT_MOST && (count & (count - 1)) == 0 &&
           options.replica_count >= 1 && options.replica_count <= LIMIT_REPLICAS;
}

static struct digest digest_of(const struct membership *log, struct ring_options options) {
    struct buffer text = {0};
    write_digest(&text, membership_placement_digest(log));
    write_u32(&text, options.partition_count);
    write_u32(&text, options.replica_count);
    struct digest digest = hash128(buffer_view(&text));
    buffer_release(&text);
    return digest;
}

/* ---- positions ---- */

static struct ring *snapshot_new(const struct fold *fold, size_t positions) {
    struct ring *ring = ZEROED(struct ring, 1);
    atomic_init(&ring->references, 1);
    ring->fold = *fold;
    ring->members = ZEROED(struct ring_member_entry, positions);
    ring->by_id = ZEROED(struct member_index, positions);
    ring->first_owned = ZEROED(uint32_t, positions);
    ring->replica_owned = ZEROED(uint32_t, positions);
    return ring;
}

static struct ring_member_entry *entry_of(const struct ring *ring, struct node_id id) {
    for (size_t i = 0; i < ring->member_count; i++) {
        if (node_id_equal(ring->members[i].member.id, id)) {
            return &ring->members[i];
        }
    }
    return NULL;
}

static void set_present(struct ring *ring, const struct member *member, uint8_t region, bool is_leaving) {
    struct ring_member_entry *entry = entry_of(ring, member->id);
    if (entry == NULL) {
        entry = &ring->members[ring->member_count++];
    }
    struct member record = *member;
    if (entry->is_present) {
        /* A member that changes its zone is shown in the zone of the placement that reads ask. */
        memcpy(record.zone, entry->member.zone, sizeof(record.zone));
    }
    entry->is_leaving = is_leaving && !entry->is_present;
    entry->is_present = true;
    entry->region = region;
    entry->member = record;
}

static void set_placement_present(struct ring *ring, const struct placement *placement, uint8_t region) {
    for (size_t i = 0; i < placement->member_count; i++) {
        set_present(ring, &placement->seats[placement->by_id[i]].member, region, false);
    }
}

static void set_voters(struct ring *ring, const struct placement *placement) {
    for (size_t i = 0; i < placement->member_count; i++) {
        struct ring_member_entry *entry = entry_of(ring, placement->seats[placement->by_id[i]].member.id);
        entry->is_voter = !entry->is_excused;
    }
}

static int compare_members(const void *left, const void *right) {
    return node_id_compare(((const struct ring_member_entry *)left)->member.id,
                           ((const struct ring_member_entry *)right)->member.id);
}

static void sort_by_id(struct ring *ring) {
    for (uint16_t i = 0; i < ring->member_count; i++) {
        if (!ring->members[i].is_present) {
            continue;
        }
        size_t at = ring->present_count++;
        while (at > 0 &&
               node_id_compare(ring->members[ring->by_id[at - 1].value].member.id, ring->members[i].member.id) > 0) {
            ring->by_id[at] = ring->by_id[at - 1];
            at--;
        }
        ring->by_id[at] = (struct member_index){i};
    }
}

static void snapshot_members(struct ring *ring, const struct ring *base, const struct fold *fold) {
    for (size_t i = 0; base != NULL && i < base->member_count; i++) {
        ring->members[ring->member_count++] =
            (struct ring_member_entry){.member = base->members[i].member, .region = base->members[i].region};
    }
    for (size_t i = 0; base != NULL && i < fold->name_count; i++) {
        if (entry_of(ring, fold->names[i]) == NULL) {
            ring->members[ring->member_count++].member.id = fold->names[i];
        }
    }
    for (uint8_t i = 0; i < fold->region_count; i++) {
        set_placement_present(ring, &fold->regions[i].read, i);
        set_placement_present(ring, &fold->regions[i].other, i);
    }
    for (size_t i = 0; i < fold->leaving_count; i++) {
        set_present(ring, &fold->leaving[i].member, fold->leaving[i].region, true);
    }
    if (base == NULL) {
        qsort(ring->members, ring->member_count, sizeof(*ring->members), compare_members);
    }
    for (size_t i = 0; i < fold->name_count; i++) {
        struct ring_member_entry *entry = entry_of(ring, fold->names[i]);
        if (entry != NULL) {
            entry->number = (uint16_t)i;
        }
    }
    for (size_t i = 0; i < fold->excused_count; i++) {
        struct ring_member_entry *entry = entry_of(ring, fold->excused[i]);
        if (entry != NULL) {
            entry->is_excused = true;
        }
    }
    for (const struct fold_region *region = fold->regions; region < fold->regions + fold->region_count; region++) {
        for (size_t i = 0; i < region->other.member_count; i++) {
            entry_of(ring, region->other.seats[region->other.by_id[i]].member.id)->is_in_other = true;
        }
        set_voters(ring, fold->phase == RING_COMMITTED ? &region->other : &region->read);
    }
    sort_by_id(ring);
}

/* ---- lists ---- */

static struct preferences preferences_new(const struct ring *ring, const struct placement *placement) {
    struct preferences preferences = {
        .length = placement->member_count,
        .configured = placement->replica_count,
        .owners = (uint32_t)min_u64(placement->replica_count, placement->member_count),
        .lists = ZEROED(struct member_index, placement->member_count * ring->fold.options.partition_count),
    };
    uint16_t *index_of_seat = ZEROED(uint16_t, placement->seat_count);
    uint16_t *list = ZEROED(uint16_t, preferences.length);
    struct walk walk;
    for (size_t i = 0; i < placement->member_count; i++) {
        uint16_t seat = placement->by_id[i];
        index_of_seat[seat] = (uint16_t)(entry_of(ring, placement->seats[seat].member.id) - ring->members);
    }
    walk_init(&walk, placement);
    while (walk_back(&walk)) {
        walk_list(&walk, list, preferences.length);
        struct member_index *preference = &preferences.lists[(size_t)walk.partition * preferences.length];
        for (size_t i = 0; i < preferences.length; i++) {
            preference[i].value = index_of_seat[list[i]];
        }
    }
    walk_release(&walk);
    free(list);
    free(index_of_seat);
    return preferences;
}

/* Distinct zones among the owners, counted apart from the walk that should have seen to them. */
uint32_t ring_count_zones(const struct ring *ring, const struct member_index *owners, uint32_t count) {
    uint32_t zones = 0;
    for (uint32_t i = 0; i < count; i++) {
        uint32_t j = 0;
        while (strcmp(ring->members[owners[j].value].member.zone, ring->members[owners[i].value].member.zone) != 0) {
            j++;
        }
        zones += j == i;
    }
    return zones;
}

static void count_owners(struct ring *ring, const struct preferences *read, size_t zone_count) {
    for (size_t partition = 0; partition < ring->fold.options.partition_count; partition++) {
        const struct member_index *owners = &read->lists[partition * read->length];
        ring->first_owned[owners[0].value]++;
        for (uint32_t i = 0; i < read->owners; i++) {
            ring->replica_owned[owners[i].value]++;
        }
        ring->zone_violations +=
            ring_count_zones(ring, owners, read->owners) < (uint32_t)min_u64(read->owners, zone_count);
    }
}

static void snapshot_fill(struct ring *ring, const struct fold *fold) {
    for (uint8_t i = 0; i < fold->region_count; i++) {
        const struct fold_region *region = &fold->regions[i];
        if (region->read.member_count > 0) {
            ring->regions[i].read = preferences_new(ring, &region->read);
            count_owners(ring, &ring->regions[i].read, region->read.zone_count);
        }
        if (region->other.member_count > 0 && (fold->phase == RING_JOINT || fold->phase == RING_COMMITTED)) {
            ring->regions[i].other = preferences_new(ring, &region->other);
        }
    }
}

static void set_home(struct ring *ring, uint8_t home) {
    uint8_t serving = home;
    while (ring->regions[serving].read.length == 0) {
        serving = (uint8_t)((serving + 1) % ring->fold.region_count);
    }
    ring->home = home;
    ring->read = ring->regions[serving].read;
    ring->other = ring->regions[home].other;
    ring->zone_count = ring->fold.regions[serving].read.zone_count;
}

/* ---- legality ---- */

static int compare_addresses(const void *left, const void *right) {
    return strcmp(*(const char *const *)left, *(const char *const *)right);
}

/* Of those who will be there: a newcomer may have the address of the one it replaces. */
static bool addresses_are_distinct(const struct fold *fold) {
    bool is_to_come = fold->phase == RING_JOINT || fold->phase == RING_GATHERING;
    const char **addresses = ZEROED(const char *, 2 * fold->regions[0].read.seat_count);
    size_t count = 0;
    for (uint8_t region = 0; region < fold->region_count; region++) {
        const struct placement *placement = is_to_come ? &fold->regions[region].other : &fold->regions[region].read;
        for (size_t i = 0; i < placement->member_count; i++) {
            const struct member *member = &placement->seats[placement->by_id[i]].member;
            addresses[count++] = member->client_address;
            addresses[count++] = member->peer_address;
        }
    }
    qsort(addresses, count, sizeof(*addresses), compare_addresses);
    bool distinct = true;
    for (size_t i = 1; i < count; i++) {
        distinct = distinct && strcmp(addresses[i - 1], addresses[i]) != 0;
    }
    free(addresses);
    return distinct;
}

static struct ring *snapshot(const struct ring *base, const struct membership *log, const struct fold *fold) {
    size_t positions = fold->name_count + fold->leaving_count + (base == NULL ? 0 : base->member_count);
    struct ring *ring = snapshot_new(fold, positions);
    ring->digest = digest_of(log, fold->options);
    snapshot_members(ring, base, fold);
    snapshot_fill(ring, fold);
    set_home(ring, base != NULL ? base->home : 0);
    return ring;
}

/* Takes the fold. */
static enum ring_status follow(const struct ring *base, struct fold fold, const struct membership *log,
                               struct ring **ret_ring) {
    enum ring_status status = fold_on(&fold, log);
    if (status == RING_OK && !addresses_are_distinct(&fold)) {
        status = RING_DUPLICATE_ADDRESS;
    }
    if (status == RING_OK) {
        *ret_ring = snapshot(base, log, &fold);
    } else {
        fold_release(&fold);
    }
    return status;
}

enum ring_status ring_new(const struct membership *log, struct ring_options options, struct ring **ret_ring) {
    struct fold fold;
    if (!options_are_legal(options)) {
        return RING_BAD_OPTIONS;
    }
    fold_init(&fold, options);
    return follow(NULL, fold, log, ret_ring);
}

enum ring_status ring_successor(const struct ring *base, const struct membership *log, struct ring **ret_ring) {
    struct fold fold;
    fold_copy(&fold, &base->fold);
    return follow(base, fold, log, ret_ring);
}

struct ring *ring_seen_from(struct ring *ring, struct region region) {
    struct fold fold;
    ENSURE(region.value < ring->fold.region_count);
    if (region.value == ring->home) {
        return ring_retain(ring);
    }
    fold_copy(&fold, &ring->fold);
    struct ring *view = snapshot_new(&fold, ring->member_count);
    view->digest = ring->digest;
    view->member_count = ring->member_count;
    memcpy(view->members, ring->members, ring->member_count * sizeof(*ring->members));
    sort_by_id(view);
    snapshot_fill(view, &fold);
    set_home(view, region.value);
    return view;
}

const char *ring_status_text(enum ring_status status) {
    switch (status) {
    case RING_OK:
        return "ok";
    case RING_NO_MEMBERS:
        return "the membership log has no members";
    case RING_BAD_OPTIONS:
        return "the number of partitions must be a power of two from 16 to 16384, and the number of replicas 1 to 7";
    case RING_TOO_MANY_MEMBERS:
        return "more than 1024 members";
    case RING_TOO_MANY_REGIONS:
        return "more than 8 regions";
    case RING_DUPLICATE_ADDRESS:
        return "two members have the same address";
    }
    return "unknown";
}

struct ring *ring_retain(struct ring *ring) {
    unsigned before = atomic_fetch_add_explicit(&ring->references, 1, memory_order_relaxed);
    ENSURE(before > 0);
    return ring;
}

void ring_free(struct ring *ring) {
    if (ring == NULL) {
        return;
    }
    unsigned before = atomic_fetch_sub_explicit(&ring->references, 1, memory_order_acq_rel);
    ENSURE(before > 0);
    if (before > 1) {
        return;
    }
    free(ring->members);
    free(ring->by_id);
    for (uint8_t i = 0; i < ring->fold.region_count; i++) {
        free(ring->regions[i].read.lists);
        free(ring->regions[i].other.lists);
    }
    free(ring->first_owned);
    free(ring->replica_owned);
    fold_release(&ring->fold);
    free(ring);
}

/* --- Questions ------------------------------------------------------------------------------------------------- */

uint64_t ring_version(const struct ring *ring) {
    return ring->fold.version;
}

enum ring_phase ring_phase(const struct ring *ring) {
    return ring->fold.phase;
}

size_t ring_member_count(const struct ring *ring) {
    return ring->member_count;
}

size_t ring_present_count(const struct ring *ring) {
    return ring->present_count;
}

static const struct ring_member_entry *entry_at(const struct ring *ring, struct member_index member) {
    ENSURE(member.value < ring->member_count);
    return &ring->members[member.value];
}

bool ring_is_present(const struct ring *ring, struct member_index member) {
    return entry_at(ring, member)->is_present;
}

bool ring_is_leaving(const struct ring *ring, struct member_index member) {
    return entry_at(ring, member)->is_leaving;
}

bool ring_is_excused(const struct ring *ring, struct member_index member) {
    return entry_at(ring, member)->is_excused;
}

bool ring_was_declared_dead(const struct ring *ring, struct node_id node) {
    for (size_t i = 0; i < ring->fold.excused_count; i++) {
        if (node_id_equal(ring->fold.excused[i], node)) {
            return true;
        }
    }
    return false;
}

bool ring_is_awaited(const struct ring *ring, struct member_index member) {
    const struct ring_member_entry *entry = entry_at(ring, member);
    return entry->is_present && !entry->is_excused;
}

bool ring_is_in_other(const struct ring *ring, struct member_index member) {
    return entry_at(ring, member)->is_in_other;
}

uint64_t ring_joint(const struct ring *ring) {
    return ring->fold.joint;
}

uint64_t ring_committed(const struct ring *ring) {
    return ring->fold.committed;
}

bool ring_has_moved(const struct ring *ring) {
    return ring->fold.has_moved;
}

uint32_t ring_rank(const struct ring *ring, struct member_index member) {
    uint32_t rank = 0;
    for (size_t nth = 0; nth < ring->present_count && ring->by_id[nth].value != member.value; nth++) {
        rank += ring_is_awaited(ring, ring->by_id[nth]) ? 1 : 0;
    }
    return rank;
}

bool ring_is_voter(const struct ring *ring, struct member_index member) {
    return entry_at(ring, member)->is_voter;
}

const struct member *ring_member(const struct ring *ring, struct member_index member) {
    return &entry_at(ring, member)->member;
}

struct member_index ring_nth_by_id(const struct ring *ring, size_t nth) {
    ENSURE(nth < ring->present_count);
    return ring->by_id[nth];
}

uint16_t ring_member_number(const struct ring *ring, struct member_index member) {
    return ring->members[member.value].number;
}

bool ring_find_numbered(const struct ring *ring, uint32_t number, struct member_index *ret_member) {
    return number < ring->fold.name_count && ring_find_member(ring, ring->fold.names[number], ret_member);
}

bool ring_find_member(const struct ring *ring, struct node_id id, struct member_index *ret_member) {
    size_t low = 0;
    size_t high = ring->present_count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        struct member_index at = ring->by_id[middle];
        int order = node_id_compare(ring->members[at.value].member.id, id);
        if (order == 0) {
            *ret_member = at;
            return true;
        }
        if (order < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return false;
}

uint32_t ring_partition_count(const struct ring *ring) {
    return ring->fold.options.partition_count;
}

uint32_t ring_replica_count(const struct ring *ring) {
    return ring->read.owners;
}

uint32_t ring_configured_replica_count(const struct ring *ring) {
    return ring->read.configured;
}

struct ring_options ring_options_at_birth(const struct ring *ring) {
    return ring->fold.options;
}

size_t ring_zone_count(const struct ring *ring) {
    return ring->zone_count;
}

struct partition ring_partition_of_key(const struct ring *ring, struct view key) {
    return partition_of_slot(slot_of_key(key), ring->fold.options.partition_count);
}

const struct member_index *ring_preference(const struct ring *ring, struct partition partition) {
    ENSURE(partition.value < ring->fold.options.partition_count);
    return &ring->read.lists[(size_t)partition.value * ring->read.length];
}

size_t ring_preference_length(const struct ring *ring) {
    return ring->read.length;
}

const struct member_index *ring_other_owners(const struct ring *ring, struct partition partition, uint32_t *ret_count) {
    ENSURE(partition.value < ring->fold.options.partition_count);
    bool moves = ring->fold.regions[ring->home].other_owners.counts[partition.value] > 0;
    *ret_count = moves ? ring->other.owners : 0;
    return moves ? &ring->other.lists[(size_t)partition.value * ring->other.length] : NULL;
}

static bool list_has(const struct member_index *list, uint32_t count, struct member_index member) {
    for (uint32_t i = 0; i < count; i++) {
        if (member_index_equal(list[i], member)) {
            return true;
        }
    }
    return false;
}

bool ring_is_owner(const struct ring *ring, struct partition partition, struct member_index member) {
    return list_has(ring_preference(ring, partition), ring->read.owners, member);
}

uint8_t ring_replica_bit(const struct ring *ring, struct partition partition, struct member_index member) {
    const struct member_index *replicas = ring_preference(ring, partition);
    for (uint32_t place = 0; place < ring_replica_count(ring); place++) {
        if (member_index_equal(replicas[place], member)) {
            return (uint8_t)(1U << place);
        }
    }
    return 0;
}

uint8_t ring_other_replica_bits(const struct ring *ring, struct partition partition, struct member_index self) {
    const struct member_index *replicas = ring_preference(ring, partition);
    unsigned bits = 0;
    for (uint32_t place = 0; place < ring_replica_count(ring); place++) {
        const struct member_index member = replicas[place];
        if (!member_index_equal(member, self) && ring_is_awaited(ring, member) && ring_is_local(ring, member)) {
            bits |= 1U << place;
        }
    }
    return (uint8_t)bits;
}

bool ring_is_holder(const struct ring *ring, struct partition partition, struct member_index member) {
    uint32_t count;
    const struct member_index *others = ring_other_owners(ring, partition, &count);
    return ring_is_owner(ring, partition, member) || list_has(others, count, member);
}

uint64_t ring_placement_mark(const struct ring *ring, struct partition partition) {
    ENSURE(partition.value < ring->fold.options.partition_count);
    return ring->fold.marks[partition.value];
}

struct digest ring_digest(const struct ring *ring) {
    return ring->digest;
}

struct digest ring_digest_at(const struct ring *ring, const struct membership *log, uint64_t version) {
    struct membership prefix = *log;
    while (membership_lamport(&prefix) > version) {
        prefix.count--;
    }
    return digest_of(&prefix, ring->fold.options);
}

uint32_t ring_first_owned_count(const struct ring *ring, struct member_index member) {
    ENSURE(member.value < ring->member_count);
    return ring->first_owned[member.value];
}

uint32_t ring_replica_owned_count(const struct ring *ring, struct member_index member) {
    ENSURE(member.value < ring->member_count);
    return ring->replica_owned[member.value];
}

uint32_t ring_zone_violation_count(const struct ring *ring) {
    return ring->zone_violations;
}
