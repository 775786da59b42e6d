#include "orset/search.h"

/* For each mark: the least dot number and the earliest time that a wanted version can have. Writers share marks, so the
 * number alone would match all old entries of a writer that had counted further. */
struct lower_bounds {
    uint64_t numbers[TREE_MARKS];
    uint64_t times_ms[TREE_MARKS];
};

static struct lower_bounds bounds_of(const struct orset *set, const struct entry_search *search) {
    struct lower_bounds bounds;
    memset(&bounds, UINT8_MAX, sizeof(bounds));
    for (uint32_t place = 0; place < set->header.writers.count; place++) {
        const struct writer *writer = &set->header.writers.writers[place];
        const struct dot_run *run = dot_set_find(search->dots, writer->actor);
        if (run == NULL) {
            continue;
        }
        bool follows_known = writer->actor == search->known.actor && run->first > search->known.n;
        uint64_t time_ms =
            follows_known ? hybrid_time_wall(search->known_time).ms : writer->base_ms - writer->earlier_ms;
        uint32_t mark = mark_of_writer(place);
        bounds.numbers[mark] = run->first < bounds.numbers[mark] ? run->first : bounds.numbers[mark];
        bounds.times_ms[mark] = time_ms < bounds.times_ms[mark] ? time_ms : bounds.times_ms[mark];
    }
    return bounds;
}

static bool may_match(const void *context, const struct tree_summary *summary) {
    const struct lower_bounds *bounds = context;
    for (uint32_t mark = MARK_FIRST_WRITER; mark < TREE_MARKS; mark++) {
        if (summary->marks[mark] >= bounds->numbers[mark] && summary->marks[MARK_NEWEST_MS] >= bounds->times_ms[mark]) {
            return true;
        }
    }
    return false;
}

static bool cell_has_any(struct cell cell, struct dot_set dots) {
    for (uint32_t i = 0; i < cell.count; i++) {
        if (dot_set_has(dots, cell.versions[i].dot)) {
            return true;
        }
    }
    return false;
}

enum tree_search_result orset_search_entries(struct orset *set, const struct entry_search *search, struct view first,
                                             struct view last, struct view *ret_name) {
    const struct lower_bounds bounds = bounds_of(set, search);
    struct key_range range = {element_key(VALUE_ENTRY, first, set->arena),
                              range_of_key(element_key(VALUE_ENTRY, last, set->arena), set->arena).end};
    struct tree_cursor cursor;
    for (bool has_progressed = false; !range_is_empty(range); has_progressed = true) {
        enum tree_search_result result =
            tree_search(&cursor, &set->trees[ORSET_ELEMENTS], range, may_match, &bounds, search->loaded_bytes_max);
        if (result == TREE_SEARCH_NONE || !key_range_has(range, cursor.key)) {
            break;
        }
        struct key_range found = range_of_key(cursor.key, set->arena);
        *ret_name = element_key_name(found.first);
        if (result == TREE_SEARCH_PAUSED ||
            cell_has_any(orset_decode_cell(set, ORSET_ELEMENTS, found.first, cursor.value), search->dots)) {
            return result;
        }
        if (has_progressed && forest_loaded_bytes(set->forest) >= search->loaded_bytes_max) {
            return TREE_SEARCH_PAUSED;
        }
        range.first = found.end;
    }
    return TREE_SEARCH_NONE;
}
