#include "orset/removal.h"

#include "base/mutant.h"
#include "tree/cursor.h"

struct removal removal_of_dead(const struct orset *set) {
    const struct registers *registers = &set->header.state.registers;
    return (struct removal){
        .dots = MUTANT(EXPIRY_IGNORES_DOTS) ? orset_seen_anywhere(set) : registers->expired,
        .born_before = {MUTANT(EXPIRY_IGNORES_TIME) ? UINT64_MAX : registers->expired_before.ms},
        .floor = set->floor,
    };
}

static bool removes(const struct removal *removal, const struct version *version) {
    return version->time.value <= removal->floor.value ||
           (version->born.ms < removal->born_before.ms && dot_set_has(removal->dots, version->dot));
}

struct cell removal_survivors(const struct removal *removal, struct cell cell, struct arena *arena) {
    uint32_t first = 0;
    while (first < cell.count && !removes(removal, &cell.versions[first])) {
        first++;
    }
    if (first == cell.count) {
        return cell;
    }
    struct version *versions = ARENA_ARRAY(arena, struct version, cell.count);
    uint32_t count = 0;
    for (uint32_t i = 0; i < cell.count; i++) {
        if (!removes(removal, &cell.versions[i])) {
            versions[count++] = cell.versions[i];
        }
    }
    return (struct cell){versions, count};
}

/* A search for versions whose marks are at least these values. */
struct search {
    uint64_t after_floor_ms;
    uint64_t born_ms;
    uint64_t dots[TREE_MARKS];
};

static struct search search_for_dots(const struct orset *set, struct dot_set dots) {
    struct search search = {.born_ms = UINT64_MAX};
    memset(search.dots, UINT8_MAX, sizeof(search.dots));
    for (uint32_t place = 0; place < set->header.writers.count; place++) {
        const struct dot_run *run = dot_set_find(dots, set->header.writers.writers[place].actor);
        uint64_t *mark = &search.dots[mark_of_writer(place)];
        *mark = run != NULL && run->first < *mark ? run->first : *mark;
    }
    return search;
}

static bool may_match(const void *context, const struct tree_summary *summary) {
    const struct search *search = context;
    bool matches = summary->marks[MARK_NEWEST_MS] >= search->born_ms;
    for (uint32_t mark = MARK_FIRST_WRITER; mark < TREE_MARKS; mark++) {
        matches = matches || summary->marks[mark] >= search->dots[mark];
    }
    return matches && summary->marks[MARK_NEWEST_MS] >= search->after_floor_ms;
}

/* Marks can single out only a writer's latest dots. This counts the dots that a search would have to look at. */
static uint64_t cost_of_search(struct dot_set seen, struct dot_set dots) {
    uint64_t cost = 0;
    for (uint32_t i = 0; i < seen.count; i++) {
        const struct dot_run *first = dot_set_find(dots, seen.runs[i].actor);
        if (first != NULL && first->first <= seen.runs[i].last) {
            cost += seen.runs[i].last + 1 - (first->first > seen.runs[i].first ? first->first : seen.runs[i].first);
        }
    }
    return cost;
}

struct view removal_apply(struct orset *set, enum orset_tree tree, const struct removal *removal,
                          struct key_range range) {
    struct dot_set seen = orset_seen_anywhere(set);
    struct dot_set spared = dot_set_minus(seen, removal->dots, set->arena);
    bool goes_by_dots = removal->born_before.ms == UINT64_MAX && removal->floor.value == 0;
    bool seeks_survivors = !goes_by_dots || cost_of_search(seen, spared) <= cost_of_search(seen, removal->dots);
    struct search search = search_for_dots(set, seeks_survivors ? spared : removal->dots);
    if (seeks_survivors) {
        search.after_floor_ms = hybrid_time_wall(removal->floor).ms;
        search.born_ms = removal->born_before.ms;
    }
    struct tree_cursor cursor;
    enum tree_search_result result;
    do {
        result = tree_search(&cursor, &set->trees[tree], range, may_match, &search, set->step_bytes);
        struct view key = result == TREE_SEARCH_NONE ? range.end : arena_copy(set->arena, cursor.key);
        struct cell cell =
            result == TREE_SEARCH_FOUND ? orset_decode_cell(set, tree, key, cursor.value) : (struct cell){0};
        if (seeks_survivors) {
            orset_unlink(set, tree, (struct key_range){range.first, key});
        }
        if (cell.count == 0) {
            return result == TREE_SEARCH_PAUSED ? key : range.end;
        }
        orset_put_cell_in(set, tree, key, cell, removal_survivors(removal, cell, set->arena));
        range.first = range_of_key(key, set->arena).end;
    } while (!range_is_empty(range) && !orset_step_is_full(set));
    return range.first;
}
