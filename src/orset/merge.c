#include "orset/merge.h"

#include "base/mutant.h"
#include "orset/ttl/expired.h"
#include "orset/removal.h"
#include "orset/seen.h"
#include "orset/upkeep.h"

enum { RANGES_PER_STEP = 64 };

struct merging {
    struct orset *set;
    const struct update *update;
    struct removal dead;
    struct merge_result result;
};

static void merge_cell(struct merging *merging, struct view key, struct cell theirs, struct dot_set seen_by_them) {
    struct orset *set = merging->set;
    struct cell ours = whole_cell_get(set, key);
    struct cell merged = cell_merge(ours, seen_of_key(set, key), theirs, seen_by_them, set->arena);
    if (!MUTANT(MERGE_TAKES_DEAD)) {
        merged = removal_survivors(&merging->dead, merged, set->arena);
    }
    whole_cell_put(set, key, ours, merged);
}

/* Most ranges of a hint name only writes that are new to the replica, so the replica has nothing to remove there. */
static bool may_hold_any(struct orset *set, struct key_range range, struct dot_set dots) {
    struct seen_interval interval = seen_first_interval(set, range);
    struct dot_set beyond = view_equal(interval.range.end, range.end) ? interval.dots : set->header.state.partial;
    if (!dot_set_overlaps(set->header.state.context, dots) && !dot_set_overlaps(beyond, dots)) {
        return false;
    }
    return whole_summarise(set, range).count > 0;
}

/* Returns the key up to which it got in all trees. */
static struct view remove_from_all_trees(struct orset *set, const struct removal *removal, struct key_range range) {
    for (uint32_t i = 0; i < CELL_TREES; i++) {
        if (!tree_is_empty(&set->trees[cell_tree(i)])) {
            range.end = removal_apply(set, cell_tree(i), removal, range);
        }
    }
    return range.end;
}

/* Returns the key up to which it got. */
static struct view merge_cells(struct merging *merging, const struct piece *piece, struct key_range range,
                               struct dot_set seen_by_them) {
    struct orset *set = merging->set;
    if (range_is_one_key(piece->range) && element_key_is_valid(range.first)) {
        merge_cell(merging, range.first, piece->count > 0 ? piece->entries[0].cell : (struct cell){0}, seen_by_them);
        return range.end;
    }
    bool has_cells = may_hold_any(set, range, seen_by_them);
    struct removal removal = removal_of_seen(seen_by_them);
    for (uint64_t i = 0; !range_is_empty(range); i++) {
        const struct piece_entry *entry = i < piece->count ? &piece->entries[i] : NULL;
        if (entry != NULL && view_compare(entry->key, range.first) < 0) {
            continue;
        }
        bool is_last = entry == NULL || !key_range_has(range, entry->key);
        struct key_range gap = {range.first, is_last ? range.end : entry->key};
        struct view reached = has_cells && !range_is_empty(gap) ? remove_from_all_trees(set, &removal, gap) : gap.end;
        if (is_last || !view_equal(reached, gap.end)) {
            return reached;
        }
        merge_cell(merging, entry->key, entry->cell, seen_by_them);
        range.first = range_of_key(entry->key, set->arena).end;
    }
    return range.end;
}

static void note_seen(struct merging *merging, struct key_range range, struct dot_set seen_by_them) {
    struct orset *set = merging->set;
    struct merge_result *result = &merging->result;
    struct dot_set seen = dot_set_union(set->header.state.context, seen_add(set, range, seen_by_them), set->arena);
    result->common = result->has_merged ? dot_set_intersection(result->common, seen, set->arena) : seen;
    result->has_merged = true;
}

/* Returns the key up to which it got. */
static struct view merge_piece(struct merging *merging, const struct piece *piece, struct key_range range) {
    struct orset *set = merging->set;
    struct dot_set seen_by_them = dot_set_union(merging->update->state.context, piece->beyond, set->arena);
    if (piece->form == PIECE_DIGEST && whole_summarise(set, piece->range).digest != piece->digest) {
        merging->result.differing[merging->result.differing_count++] = piece;
        return range.end;
    }
    range = seen_bounded_range(set, range, seen_by_them);
    if (piece->form == PIECE_CELLS) {
        range.end = merge_cells(merging, piece, range, seen_by_them);
    }
    note_seen(merging, range, seen_by_them);
    return range.end;
}

/* A replica that is up to date would store a range context with the delta's own dots for each piece, and drop them all
 * at the end. It can skip that if the delta cannot pause. */
static bool merge_next_delta(struct merging *merging) {
    struct orset *set = merging->set;
    const struct update *update = merging->update;
    struct dot_set context = dot_set_union(set->header.state.context, update->applied, set->arena);
    if (!dot_set_covers(context, update->state.context)) {
        return false;
    }
    bool has_seen_more = !dot_set_covers(update->state.context, orset_seen_anywhere(set));
    for (uint32_t i = 0; i < update->piece_count; i++) {
        const struct piece *piece = &update->pieces[i];
        if (piece->beyond.count > 0 || piece->form != PIECE_CELLS ||
            (!range_is_one_key(piece->range) && has_seen_more)) {
            return false;
        }
    }
    for (uint32_t i = 0; i < update->piece_count; i++) {
        for (struct key_range rest = update->pieces[i].range; !range_is_empty(rest);) {
            rest.first = merge_cells(merging, &update->pieces[i], rest, update->state.context);
        }
    }
    seen_promote(set, update->state.context);
    return true;
}

struct merge_result orset_merge(struct orset *set, const struct update *update, struct view from) {
    upkeep_merge_registers(set, &update->state.registers);
    seen_hear_of(set, update->state.partial);
    /* A sender repeats a delta that is not confirmed in time. A slow replica that merged each repetition in full would
     * never confirm one in time again. */
    if (update->applied.count > 0 && dot_set_covers(set->header.state.context, update->applied)) {
        seen_hear_of(set, update->state.context);
        return (struct merge_result){.is_repeated = true};
    }
    struct merging merging = {.set = set, .update = update, .dead = removal_of_dead(set)};
    if (update->applied.count > 0 && from.size == 0 && merge_next_delta(&merging)) {
        return merging.result;
    }
    /* A replica that takes the sender's TTL or partial dots must also learn which earlier writes it lacks. */
    seen_hear_of(set, update->state.context);
    merging.result.differing = ARENA_ARRAY(set->arena, const struct piece *, update->piece_count);
    for (uint32_t i = 0; i < update->piece_count; i++) {
        const struct piece *piece = &update->pieces[i];
        struct key_range range = range_overlap(piece->range, (struct key_range){from, ALL_KEYS.end});
        bool may_pause_after = i + 1 < update->piece_count && !range_is_one_key(piece->range);
        while (!range_is_empty(range)) {
            range.first = merge_piece(&merging, piece, range);
            if ((may_pause_after || !range_is_empty(range)) && orset_step_is_full(set)) {
                merging.result.paused_at = range.first;
                return merging.result;
            }
            set->work_bytes += set->step_bytes / RANGES_PER_STEP;
        }
    }
    seen_promote(set, update->applied);
    return merging.result;
}

void orset_merge_without_pauses(struct orset *set, const struct update *update) {
    struct view from = {0};
    do {
        set->work_bytes = 0;
        from = orset_merge(set, update, from).paused_at;
    } while (from.size > 0);
}

bool orset_has_applied(const struct orset *set, const struct orset_state *other) {
    return dot_set_covers(set->header.state.context, other->context);
}
