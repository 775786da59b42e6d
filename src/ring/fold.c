#include "ring/fold.h"

#include "base/numbers.h"
#include "ring/memory.h"
#include "ring/walk.h"

#include "base/limits.h"

/* ---- memory ---- */

static size_t list_names(const struct fold *fold) {
    return (size_t)fold->options.partition_count * LIMIT_REPLICAS;
}

static struct fold_lists lists_new(const struct fold *fold) {
    return (struct fold_lists){
        .names = ZEROED(uint16_t, list_names(fold)),
        .counts = ZEROED(uint8_t, fold->options.partition_count),
    };
}

static struct fold_lists lists_copy(const struct fold *fold, const struct fold_lists *from) {
    return (struct fold_lists){
        .names = COPY_OF(uint16_t, from->names, list_names(fold)),
        .counts = COPY_OF(uint8_t, from->counts, fold->options.partition_count),
    };
}

static void lists_free(struct fold_lists *lists) {
    free(lists->names);
    free(lists->counts);
}

static void region_init(const struct fold *fold, struct fold_region *region, uint32_t replicas, size_t seats) {
    *region = (struct fold_region){.read_owners = lists_new(fold), .other_owners = lists_new(fold)};
    placement_init(&region->read, fold->options.partition_count, replicas, seats);
}

/* Whether the regions have a second placement, which may have no members. */
static bool is_moving(const struct fold *fold) {
    return fold->phase != RING_REST && fold->phase != RING_SETTLING;
}

void fold_init(struct fold *fold, struct ring_options options) {
    *fold = (struct fold){
        .options = options,
        .leaving = ZEROED(struct fold_leaver, 0),
        .region_count = 1,
        .excused = ZEROED(struct node_id, 0),
        .names = ZEROED(struct node_id, 0),
        .marks = ZEROED(uint64_t, options.partition_count),
    };
    region_init(fold, &fold->regions[0], options.replica_count, 0);
}

void fold_copy(struct fold *to, const struct fold *from) {
    *to = *from;
    to->leaving = COPY_OF(struct fold_leaver, from->leaving, from->regions[0].read.seat_count);
    to->excused = COPY_OF(struct node_id, from->excused, from->excused_count);
    to->names = COPY_OF(struct node_id, from->names, from->name_count);
    to->marks = COPY_OF(uint64_t, from->marks, from->options.partition_count);
    for (uint8_t i = 0; i < from->region_count; i++) {
        const struct fold_region *region = &from->regions[i];
        to->regions[i].read_owners = lists_copy(from, &region->read_owners);
        to->regions[i].other_owners = lists_copy(from, &region->other_owners);
        placement_copy(&to->regions[i].read, &region->read);
        if (is_moving(from)) {
            placement_copy(&to->regions[i].other, &region->other);
        }
    }
}

/* For all that may come or be excused in the entries to be folded. */
static void make_room(struct fold *fold, const struct membership *log) {
    size_t joins = 0;
    size_t excuses = 0;
    for (size_t i = 0; i < log->count; i++) {
        bool is_new = log->events[i].lamport > fold->version;
        joins += is_new && log->events[i].kind == MEMBERSHIP_JOIN;
        excuses += is_new && log->events[i].kind == MEMBERSHIP_EXCUSE;
    }
    size_t before = fold->regions[0].read.seat_count;
    size_t seats = before + joins < LIMIT_MEMBERS ? before + joins : LIMIT_MEMBERS;
    for (uint8_t i = 0; i < fold->region_count; i++) {
        placement_grow(&fold->regions[i].read, seats);
        if (is_moving(fold)) {
            placement_grow(&fold->regions[i].other, seats);
        }
    }
    fold->leaving = GROWN(struct fold_leaver, fold->leaving, before, seats);
    fold->excused = GROWN(struct node_id, fold->excused, fold->excused_count, fold->excused_count + excuses);
    fold->names = GROWN(struct node_id, fold->names, fold->name_count, fold->name_count + joins);
}

void fold_release(struct fold *fold) {
    for (uint8_t i = 0; i < fold->region_count; i++) {
        placement_release(&fold->regions[i].read);
        placement_release(&fold->regions[i].other);
        lists_free(&fold->regions[i].read_owners);
        lists_free(&fold->regions[i].other_owners);
    }
    free(fold->leaving);
    free(fold->excused);
    free(fold->names);
    free(fold->marks);
}

/* ---- marks ---- */

static uint16_t name_of(struct fold *fold, struct node_id id) {
    size_t at = 0;
    while (at < fold->name_count && !node_id_equal(fold->names[at], id)) {
        at++;
    }
    if (at == fold->name_count) {
        fold->names[fold->name_count++] = id;
    }
    return (uint16_t)at;
}

static void name_seats(struct fold *fold, struct placement *placement) {
    for (size_t i = 0; i < placement->member_count; i++) {
        struct seat *seat = &placement->seats[placement->by_id[i]];
        seat->name = seat->name != 0 ? seat->name : (uint16_t)(name_of(fold, seat->member.id) + 1);
    }
}

static void list_owners(struct fold *fold, struct placement *placement, struct fold_lists *lists) {
    uint32_t count = (uint32_t)min_u64(placement->replica_count, placement->member_count);
    uint16_t owners[LIMIT_REPLICAS];
    struct walk walk;
    name_seats(fold, placement);
    walk_init(&walk, placement);
    while (walk_back(&walk)) {
        walk_list(&walk, owners, count);
        uint16_t *list = &lists->names[(size_t)walk.partition * LIMIT_REPLICAS];
        for (uint32_t i = 0; i < count; i++) {
            list[i] = (uint16_t)(placement->seats[owners[i]].name - 1);
        }
        lists->counts[walk.partition] = (uint8_t)count;
    }
    walk_release(&walk);
}

static bool lists_agree(const struct fold_lists *a, const struct fold_lists *b, uint32_t partition) {
    size_t at = (size_t)partition * LIMIT_REPLICAS;
    return a->counts[partition] == b->counts[partition] &&
           memcmp(&a->names[at], &b->names[at], a->counts[partition] * sizeof(*a->names)) == 0;
}

/* Partitions that now have other owners, or other ones beside them, than before this entry. */
static void mark(struct fold *fold, struct fold_region *region, uint64_t lamport) {
    struct fold_lists read = lists_new(fold);
    struct fold_lists other = lists_new(fold);
    if (region->read.member_count > 0) {
        list_owners(fold, &region->read, &read);
    }
    if (region->other.member_count > 0) {
        name_seats(fold, &region->other); /* in the order of the log, whichever versions are folded */
    }
    if (region->other.member_count > 0 && (fold->phase == RING_JOINT || fold->phase == RING_COMMITTED)) {
        list_owners(fold, &region->other, &other);
    }
    for (uint32_t i = 0; i < fold->options.partition_count; i++) {
        if (lists_agree(&read, &other, i)) {
            other.counts[i] = 0;
        }
        if (!lists_agree(&read, &region->read_owners, i) || !lists_agree(&other, &region->other_owners, i)) {
            fold->marks[i] = lamport;
        }
    }
    lists_free(&region->read_owners);
    lists_free(&region->other_owners);
    region->read_owners = read;
    region->other_owners = other;
}

/* ---- entries ---- */

struct entry {
    const struct membership_event *events;
    size_t count;
};

static bool entry_has(const struct entry *entry, enum membership_kind kind) {
    bool has = false;
    for (size_t i = 0; i < entry->count; i++) {
        has = has || entry->events[i].kind == kind;
    }
    return has;
}

static bool placement_has(const struct placement *placement, struct node_id id) {
    for (size_t i = 0; i < placement->member_count; i++) {
        if (node_id_equal(placement->seats[placement->by_id[i]].member.id, id)) {
            return true;
        }
    }
    return false;
}

uint8_t fold_find_region(const struct fold *fold, struct view name) {
    uint8_t index = name.size > 0 ? 0 : fold->region_count;
    while (index < fold->region_count && !view_equal(name, view_of_string(fold->regions[index].name))) {
        index++;
    }
    return index;
}

uint8_t fold_region_of_zone(const struct fold *fold, const char *zone) {
    struct view text = view_of_string(zone);
    return fold_find_region(fold, view_slice(text, 0, view_find(text, '/')));
}

static bool declares(const struct entry *entry, const char *name) {
    bool is_declared = false;
    for (size_t i = 0; i < entry->count; i++) {
        is_declared = is_declared ||
                      (entry->events[i].kind == MEMBERSHIP_REGION && strcmp(entry->events[i].member.zone, name) == 0);
    }
    return is_declared;
}

/* The first name goes to the members that are there already. Once all indexes have been used, a new region takes that
 * of a region without members. Returns LIMIT_REGIONS if there is none. */
static uint8_t make_region(struct fold *fold, const struct entry *entry, uint32_t replicas) {
    if (fold->regions[0].name[0] == '\0') {
        return 0;
    }
    if (fold->region_count < LIMIT_REGIONS) {
        region_init(fold, &fold->regions[fold->region_count], replicas, fold->regions[0].read.seat_count);
        return fold->region_count++;
    }
    uint8_t index = 0;
    while (index < LIMIT_REGIONS &&
           (fold->regions[index].read.member_count > 0 || declares(entry, fold->regions[index].name))) {
        index++;
    }
    return index;
}

static bool name_regions(struct fold *fold, const struct entry *entry) {
    for (size_t i = 0; i < entry->count; i++) {
        const struct membership_event *event = &entry->events[i];
        if (event->kind == MEMBERSHIP_REGION && fold_region_of_zone(fold, event->member.zone) == fold->region_count) {
            uint8_t index = make_region(fold, entry, event->replica_count);
            if (index == LIMIT_REGIONS) {
                return false;
            }
            memcpy(fold->regions[index].name, event->member.zone, REGION_NAME_SIZE);
        }
    }
    return true;
}

/* A member never changes its region, and a replacement joins the region of the member that it replaces. */
static uint8_t region_of_event(const struct fold *fold, const struct membership_event *event) {
    struct node_id subject = membership_replaces(event) ? event->replaces : event->member.id;
    for (uint8_t i = 0; membership_has_subject(event->kind) && i < fold->region_count; i++) {
        const struct fold_region *region = &fold->regions[i];
        if (placement_has(&region->read, subject) || placement_has(&region->other, subject)) {
            return i;
        }
    }
    uint8_t named = fold_region_of_zone(fold, event->member.zone);
    return named < fold->region_count ? named : 0;
}

enum side { SIDE_READ, SIDE_OTHER };

static struct placement *side_of(struct fold *fold, uint8_t region, enum side side) {
    return side == SIDE_READ ? &fold->regions[region].read : &fold->regions[region].other;
}

static size_t count_members(struct fold *fold, enum side side) {
    size_t count = 0;
    for (uint8_t i = 0; i < fold->region_count; i++) {
        count += side_of(fold, i, side)->member_count;
    }
    return count;
}

/* A change of N comes first, because it decides where new members are placed. */
static bool apply_changes(struct fold *fold, enum side side, const struct entry *entry) {
    bool fits = true;
    for (int round = 0; round < 2; round++) {
        for (size_t i = 0; fits && i < entry->count; i++) {
            const struct membership_event *event = &entry->events[i];
            if (membership_sets_replicas(event->kind) == (round == 0)) {
                fits = placement_apply(side_of(fold, region_of_event(fold, event), side), event);
            }
        }
    }
    return fits && count_members(fold, side) <= LIMIT_MEMBERS;
}

static void drop_other_placements(struct fold *fold) {
    for (uint8_t i = 0; i < fold->region_count; i++) {
        placement_release(&fold->regions[i].other);
    }
}

static bool begin_move(struct fold *fold, const struct entry *entry) {
    if (fold->phase != RING_REST) {
        return true;
    }
    for (uint8_t i = 0; i < fold->region_count; i++) {
        placement_copy(&fold->regions[i].other, &fold->regions[i].read);
    }
    if (!apply_changes(fold, SIDE_OTHER, entry)) {
        return false;
    }
    if (count_members(fold, SIDE_OTHER) == 0) {
        drop_other_placements(fold); /* a move that would leave no member does nothing */
    } else {
        fold->phase = RING_GATHERING;
    }
    return true;
}

/* DONE or ABORT. A member that is only in the other placement leaves once it has handed off its data. */
static void end_move(struct fold *fold) {
    fold->leaving_count = 0;
    for (uint8_t index = 0; index < fold->region_count; index++) {
        const struct fold_region *region = &fold->regions[index];
        for (size_t i = 0; i < region->other.member_count; i++) {
            const struct member *member = &region->other.seats[region->other.by_id[i]].member;
            if (!placement_has(&region->read, member->id)) {
                fold->leaving[fold->leaving_count++] = (struct fold_leaver){*member, index};
            }
        }
    }
    drop_other_placements(fold);
    fold->phase = RING_SETTLING;
}

static void commit(struct fold *fold) {
    for (uint8_t i = 0; i < fold->region_count; i++) {
        struct placement read = fold->regions[i].read;
        fold->regions[i].read = fold->regions[i].other;
        fold->regions[i].other = read;
    }
    fold->phase = RING_COMMITTED;
}

static void excuse(struct fold *fold, const struct entry *entry) {
    for (size_t i = 0; i < entry->count; i++) {
        if (entry->events[i].kind == MEMBERSHIP_EXCUSE) {
            fold->excused[fold->excused_count++] = entry->events[i].member.id;
        }
    }
}

static bool apply_entry(struct fold *fold, const struct entry *entry) {
    bool fits = true;
    excuse(fold, entry);
    if (entry_has(entry, MEMBERSHIP_MOVE)) {
        fold->has_moved = true;
        fits = begin_move(fold, entry);
    } else if (entry_has(entry, MEMBERSHIP_JOINT) && fold->phase == RING_GATHERING) {
        fold->phase = RING_JOINT;
        fold->joint = entry->events[0].lamport;
    } else if (entry_has(entry, MEMBERSHIP_COMMIT) && fold->phase == RING_JOINT) {
        commit(fold);
        fold->committed = entry->events[0].lamport;
    } else if ((entry_has(entry, MEMBERSHIP_DONE) && fold->phase == RING_COMMITTED) ||
               (entry_has(entry, MEMBERSHIP_ABORT) && (fold->phase == RING_JOINT || fold->phase == RING_GATHERING))) {
        end_move(fold);
    } else if (entry_has(entry, MEMBERSHIP_SETTLED) && fold->phase == RING_SETTLING) {
        fold->leaving_count = 0;
        fold->phase = RING_REST;
    } else if (fold->phase == RING_REST) {
        fits = apply_changes(fold, SIDE_READ, entry);
    }
    for (uint8_t i = 0; i < fold->region_count; i++) {
        mark(fold, &fold->regions[i], entry->events[0].lamport);
    }
    return fits;
}

/* The number of members is checked where a seat is wanted: the order of events decides who came too late, so all who
 * hold the log agree that it is not a legal one. */
enum ring_status fold_on(struct fold *fold, const struct membership *log) {
    make_room(fold, log);
    for (size_t i = 0; i < log->count;) {
        struct entry entry = {&log->events[i], 0};
        uint64_t lamport = entry.events[0].lamport;
        while (i < log->count && log->events[i].lamport == lamport) {
            entry.count++;
            i++;
        }
        if (lamport > fold->version && fold->phase == RING_REST && !name_regions(fold, &entry)) {
            return RING_TOO_MANY_REGIONS;
        }
        if (lamport > fold->version && !apply_entry(fold, &entry)) {
            return RING_TOO_MANY_MEMBERS;
        }
    }
    fold->version = membership_lamport(log);
    return count_members(fold, SIDE_READ) == 0 ? RING_NO_MEMBERS : RING_OK;
}
