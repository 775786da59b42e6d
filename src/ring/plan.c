#include "ring/plan.h"

#include "base/numbers.h"
#include "base/sort.h"
#include "ring/memory.h"

#include "base/limits.h"

enum { NOBODY = UINT16_MAX };

/* One of the two rings while the plan is made. */
struct side {
    const struct ring *ring;
    struct plan_cluster *cluster;
    uint16_t *places; /* by member index: the member's place in the plan */
};

/* What the owners of the partition at hand are in the two rings, by place in the plan. */
struct owners {
    uint16_t before[LIMIT_REPLICAS];
    uint16_t after[LIMIT_REPLICAS];
    uint32_t before_count;
    uint32_t after_count;
};

/* --- Members ---------------------------------------------------------------------------------------------------- */

/* Every member of the placement that reads ask stands in every preference list, so one of them names all, however they
 * are numbered. Who is present beside them comes or goes: it has no part in that placement. */
static const struct member_index *all_members(const struct ring *ring) {
    return ring_preference(ring, (struct partition){0});
}

static size_t placed_count(const struct ring *ring) {
    return ring != NULL ? ring_preference_length(ring) : 0;
}

static bool is_placed(const struct ring *ring, struct node_id id) {
    bool is = false;
    for (size_t i = 0; i < placed_count(ring); i++) {
        is = is || node_id_equal(ring_member(ring, all_members(ring)[i])->id, id);
    }
    return is;
}

static int compare_members(const void *left, const void *right) {
    const struct plan_member *a = left;
    const struct plan_member *b = right;
    return node_id_compare(a->record.id, b->record.id);
}

static void add_members(struct plan *plan, const struct ring *ring, const struct ring *but_of) {
    for (size_t i = 0; i < placed_count(ring); i++) {
        const struct member *member = ring_member(ring, all_members(ring)[i]);
        if (but_of == NULL || !is_placed(but_of, member->id)) {
            plan->members[plan->member_count++].record = *member;
        }
    }
}

static int compare_with_member(const void *id, const void *member) {
    return node_id_compare(*(const struct node_id *)id, ((const struct plan_member *)member)->record.id);
}

static uint16_t place_of(const struct plan *plan, struct node_id id) {
    const struct plan_member *found =
        sorted_find(&id, plan->members, plan->member_count, sizeof(*found), compare_with_member);
    return found != NULL ? (uint16_t)(found - plan->members) : NOBODY;
}

static struct plan_part *part_of(struct plan_member *member, bool after) {
    return after ? &member->after : &member->before;
}

static void side_init(struct side *side, struct plan *plan, const struct ring *ring, bool after) {
    if (ring == NULL) {
        *side = (struct side){0};
        return;
    }
    const struct member_index *all = all_members(ring);
    size_t count = placed_count(ring);
    uint16_t last = 0;
    for (size_t i = 0; i < count; i++) {
        last = all[i].value > last ? all[i].value : last;
    }
    *side = (struct side){ring, after ? &plan->after : &plan->before, ZEROED(uint16_t, (size_t)last + 1)};
    for (size_t i = 0; i < count; i++) {
        side->cluster->weight += ring_member(ring, all[i])->weight;
    }
    for (size_t i = 0; i < count; i++) {
        const struct member *member = ring_member(ring, all[i]);
        uint16_t place = place_of(plan, member->id);
        side->places[all[i].value] = place;
        *part_of(&plan->members[place], after) = (struct plan_part){.present = true, .weight = member->weight};
    }
    side->cluster->member_count = count;
    side->cluster->zone_count = ring_zone_count(ring);
    side->cluster->replica_count = ring_replica_count(ring);
    side->cluster->replicas_wanted = ring_configured_replica_count(ring);
}

/* --- Problems --------------------------------------------------------------------------------------------------- */

static void note_problems(const struct side *side, struct partition partition) {
    if (side->ring == NULL) {
        return;
    }
    uint32_t wanted = ring_configured_replica_count(side->ring);
    uint32_t nodes = ring_replica_count(side->ring);
    uint32_t zones = ring_count_zones(side->ring, ring_preference(side->ring, partition), nodes);
    uint32_t *problems = side->cluster->problems;
    problems[PLAN_FEW_MEMBERS] += nodes < wanted && side->cluster->member_count < wanted;
    problems[PLAN_FEW_ZONES] += zones < nodes && side->cluster->zone_count < wanted;
    problems[PLAN_ZONES_MISSED] += zones < (uint32_t)min_u64(wanted, side->cluster->zone_count);
}

/* --- Moves ------------------------------------------------------------------------------------------------------ */

static uint32_t list_owners(const struct side *side, struct partition partition, uint16_t places[LIMIT_REPLICAS]) {
    if (side->ring == NULL) {
        return 0;
    }
    const struct member_index *list = ring_preference(side->ring, partition);
    uint32_t count = ring_replica_count(side->ring);
    for (uint32_t i = 0; i < count; i++) {
        places[i] = side->places[list[i].value];
    }
    return count;
}

static void count_owners(struct plan *plan, const struct owners *owners) {
    for (uint32_t i = 0; i < owners->before_count; i++) {
        plan->members[owners->before[i]].before.replicas++;
        plan->members[owners->before[i]].before.first_owned += i == 0;
    }
    for (uint32_t i = 0; i < owners->after_count; i++) {
        plan->members[owners->after[i]].after.replicas++;
        plan->members[owners->after[i]].after.first_owned += i == 0;
    }
}

static bool is_among(uint16_t place, const uint16_t *places, uint32_t count) {
    for (uint32_t i = 0; i < count; i++) {
        if (places[i] == place) {
            return true;
        }
    }
    return false;
}

static void compare_owners(struct plan *plan, const struct owners *owners, uint64_t bytes) {
    for (uint32_t i = 0; i < owners->after_count; i++) {
        if (!is_among(owners->after[i], owners->before, owners->before_count)) {
            plan->members[owners->after[i]].replicas_gained++;
            plan->members[owners->after[i]].bytes_gained += bytes;
            plan->replicas_moved++;
            plan->bytes_moved += bytes;
        }
    }
    for (uint32_t i = 0; i < owners->before_count; i++) {
        if (!is_among(owners->before[i], owners->after, owners->after_count)) {
            plan->members[owners->before[i]].replicas_lost++;
            plan->members[owners->before[i]].bytes_lost += bytes;
            plan->replicas_dropped++;
        }
    }
    uint16_t old_first = owners->before_count > 0 ? owners->before[0] : NOBODY;
    uint16_t new_first = owners->after_count > 0 ? owners->after[0] : NOBODY;
    if (old_first != new_first && old_first != NOBODY) {
        plan->members[old_first].first_owned_lost++;
    }
    if (old_first != new_first && new_first != NOBODY) {
        plan->members[new_first].first_owned_gained++;
        plan->first_owned_moved++;
    }
}

/* Owners that must be found anew because those before are no members any more, or are fewer than wanted now. */
static uint32_t count_forced(const struct plan *plan, const struct owners *owners) {
    uint32_t stay = 0;
    for (uint32_t i = 0; i < owners->before_count; i++) {
        stay += plan->members[owners->before[i]].after.present;
    }
    return stay < owners->after_count ? owners->after_count - stay : 0;
}

static void walk_partitions(struct plan *plan, const struct side *before, const struct side *after,
                            const uint64_t *partition_bytes) {
    uint32_t forced = 0;
    for (uint32_t i = 0; i < plan->partition_count; i++) {
        struct partition partition = {(uint16_t)i};
        struct owners owners;
        owners.before_count = list_owners(before, partition, owners.before);
        owners.after_count = list_owners(after, partition, owners.after);
        count_owners(plan, &owners);
        compare_owners(plan, &owners, partition_bytes == NULL ? 0 : partition_bytes[i]);
        forced += count_forced(plan, &owners);
        note_problems(before, partition);
        note_problems(after, partition);
    }
    plan->replicas_least = forced;
}

/* --- The least -------------------------------------------------------------------------------------------------- */

/* Of first owners: some members lack at least so many, others have at least so many too many, and each partition that
 * moves mends one of each. So the greater of the two sums is needed, and it suffices: what the lesser side is short of,
 * rounding up or down within the shares makes good. Of replicas: each member's growth must be copied to it. */
static void find_least(struct plan *plan) {
    uint64_t weight = plan->after.weight;
    uint32_t lacking = 0;
    uint32_t surplus = 0;
    uint32_t growth = 0;
    for (size_t i = 0; weight > 0 && i < plan->member_count; i++) {
        const struct plan_member *member = &plan->members[i];
        uint64_t scaled = (uint64_t)plan->partition_count * member->after.weight;
        uint32_t floor = (uint32_t)(scaled / weight);
        uint32_t ceiling = (uint32_t)((scaled + weight - 1) / weight);
        uint32_t had = member->before.first_owned;
        lacking += had < floor ? floor - had : 0;
        surplus += had > ceiling ? had - ceiling : 0;
        growth +=
            member->after.replicas > member->before.replicas ? member->after.replicas - member->before.replicas : 0;
    }
    plan->first_owned_least = lacking > surplus ? lacking : surplus;
    plan->replicas_least = growth > plan->replicas_least ? growth : plan->replicas_least;
}

/* --- Balance ---------------------------------------------------------------------------------------------------- */

int plan_load_compare(struct plan_load a, struct plan_load b) {
    uint64_t left = (uint64_t)a.count * b.weight;
    uint64_t right = (uint64_t)b.count * a.weight;
    return (left > right) - (left < right);
}

static void spread_offer(struct plan_spread *spread, struct plan_load load) {
    bool first = spread->least.weight == 0;
    if (first || plan_load_compare(load, spread->least) < 0) {
        spread->least = load;
    }
    if (first || plan_load_compare(load, spread->most) > 0) {
        spread->most = load;
    }
}

static void find_spread(struct plan *plan, bool after) {
    struct plan_cluster *cluster = after ? &plan->after : &plan->before;
    for (size_t i = 0; i < plan->member_count; i++) {
        const struct plan_part *part = part_of(&plan->members[i], after);
        if (part->present) {
            spread_offer(&cluster->first_owned, (struct plan_load){part->first_owned, part->weight});
            spread_offer(&cluster->replicas, (struct plan_load){part->replicas, part->weight});
        }
    }
}

/* --- The plan --------------------------------------------------------------------------------------------------- */

struct plan *plan_new(const struct ring *before, const struct ring *after, const uint64_t *partition_bytes) {
    uint32_t partitions = ring_partition_count(after != NULL ? after : before);
    ENSURE(before == NULL || ring_partition_count(before) == partitions);
    struct plan *plan = ZEROED(struct plan, 1);
    plan->partition_count = partitions;
    plan->bytes_known = partition_bytes != NULL;
    plan->members = ZEROED(struct plan_member, placed_count(before) + placed_count(after));
    add_members(plan, after, NULL);
    add_members(plan, before, after);
    qsort(plan->members, plan->member_count, sizeof(*plan->members), compare_members);
    ENSURE(plan->member_count < NOBODY);

    struct side old;
    struct side new;
    side_init(&old, plan, before, false);
    side_init(&new, plan, after, true);
    walk_partitions(plan, &old, &new, partition_bytes);
    find_least(plan);
    find_spread(plan, false);
    find_spread(plan, true);
    ENSURE(plan->replicas_moved >= plan->replicas_least);
    free(old.places);
    free(new.places);
    return plan;
}

void plan_free(struct plan *plan) {
    if (plan != NULL) {
        free(plan->members);
        free(plan);
    }
}

bool plan_is_empty(const struct plan *plan) {
    for (size_t i = 0; i < plan->member_count; i++) {
        const struct plan_member *member = &plan->members[i];
        if (member->before.present != member->after.present || member->before.weight != member->after.weight) {
            return false;
        }
    }
    return plan->replicas_moved == 0 && plan->replicas_dropped == 0 && plan->first_owned_moved == 0 &&
           plan->before.replicas_wanted == plan->after.replicas_wanted;
}

const char *plan_problem_text(enum plan_problem problem) {
    switch (problem) {
    case PLAN_FEW_MEMBERS:
        return "will have too few replicas because there are fewer members than replicas";
    case PLAN_FEW_ZONES:
        return "will have two replicas in one zone because there are fewer zones than replicas";
    case PLAN_ZONES_MISSED:
        return "will be on fewer zones or nodes than the members allow: this is a bug";
    }
    return "unknown";
}
