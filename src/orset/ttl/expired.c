#include "orset/ttl/expired.h"

#include "orset/ttl/expiries.h"
#include "orset/removal.h"
#include "orset/scores.h"
#include "tree/cursor.h"

/* ---- whole cells ---- */

bool expired_has_any(const struct orset *set) {
    return !tree_is_empty(&set->trees[ORSET_EXPIRED]) || !tree_is_empty(&set->trees[ORSET_EXPIRED_SPARE]);
}

struct cell expired_get_cell(struct orset *set, struct view key) {
    if (!expired_has_any(set)) {
        return (struct cell){0};
    }
    const struct cell spare = orset_get_cell_in(set, ORSET_EXPIRED_SPARE, key);
    return cell_union(orset_get_cell_in(set, ORSET_EXPIRED, key), spare, set->arena);
}

struct view expired_first_key(struct orset *set, struct key_range range) {
    struct tree_cursor cursor;
    for (uint32_t i = 1; i < CELL_TREES; i++) {
        if (tree_seek(&cursor, &set->trees[cell_tree(i)], range.first) && key_range_has(range, cursor.key)) {
            range.end = arena_copy(set->arena, cursor.key);
        }
    }
    return range.end;
}

struct cell whole_cell_get(struct orset *set, struct view key) {
    const struct cell live = orset_get_cell(set, key);
    return cell_union(live, expired_get_cell(set, key), set->arena);
}

static bool has_expired(const struct orset *set, const struct version *version) {
    return version->born.ms < set->hidden_before.ms ||
           (version_is_expiry_reset(version) && set->hidden_before.ms < version->needs_cutoff.ms);
}

static struct cell select_versions(const struct orset *set, struct cell cell, bool wants_expired) {
    struct version *versions = ARENA_ARRAY(set->arena, struct version, cell.count);
    uint32_t count = 0;
    for (uint32_t i = 0; i < cell.count; i++) {
        if (has_expired(set, &cell.versions[i]) == wants_expired) {
            versions[count++] = cell.versions[i];
        }
    }
    return (struct cell){versions, count};
}

void whole_cell_put(struct orset *set, struct view key, struct cell before, struct cell after) {
    bool is_all_live = !expired_has_any(set);
    for (uint32_t i = 0; i < after.count && is_all_live; i++) {
        is_all_live = !has_expired(set, &after.versions[i]);
    }
    if (is_all_live) {
        orset_put_cell(set, key, before, after);
        return;
    }
    const struct cell shares[CELL_TREES] = {select_versions(set, after, false), select_versions(set, after, true)};
    for (uint32_t i = 0; i < CELL_TREES; i++) {
        orset_put_cell_in(set, cell_tree(i), key, orset_get_cell_in(set, cell_tree(i), key), shares[i]);
    }
}

static uint64_t count_of(struct tree_summary summary) {
    return summary.count + summary.hidden;
}

struct whole_summary whole_summarise(struct orset *set, struct key_range range) {
    struct whole_summary whole = {.fullest = ORSET_ELEMENTS};
    for (uint32_t i = 0; i < CELL_TREES; i++) {
        const struct tree_summary summary = tree_summarise(&set->trees[cell_tree(i)], range);
        whole.digest += summary.digest;
        if (count_of(summary) > whole.count) {
            whole.count = count_of(summary);
            whole.fullest = cell_tree(i);
        }
    }
    return whole;
}

/* ---- moving versions between the trees ---- */

static void move_cell(struct orset *set, struct view key) {
    const struct removal dead = removal_of_dead(set);
    const struct cell cell = whole_cell_get(set, key);
    whole_cell_put(set, key, cell, removal_survivors(&dead, cell, set->arena));
}

static void swap_trees(struct orset *set, enum orset_tree a, enum orset_tree b) {
    const struct tree tree = set->trees[a];
    set->trees[a] = set->trees[b];
    set->trees[b] = tree;
}

static uint64_t size_of(struct orset *set, enum orset_tree tree) {
    return count_of(tree_summarise(&set->trees[tree], (struct key_range){0}));
}

/* ORSET_JOB_MOVE then brings back the versions that were born after the deadline. */
static void hide_all_elements(struct orset *set) {
    struct orset_header *header = &set->header;
    if (!expired_has_any(set) || header->born_min.ms < header->expired_born_min.ms) {
        header->expired_born_min = header->born_min;
    }
    swap_trees(set, ORSET_ELEMENTS, ORSET_EXPIRED_SPARE);
    if (size_of(set, ORSET_EXPIRED_SPARE) > size_of(set, ORSET_EXPIRED)) {
        swap_trees(set, ORSET_EXPIRED, ORSET_EXPIRED_SPARE);
    }
    scores_drop(set);
    expiries_clear(set);
    memset(header->counts, 0, sizeof(header->counts));
    header->jobs[ORSET_JOB_INDEX] = (struct view){0};
    if (header->jobs[ORSET_JOB_SWEEP].size > 0 || header->jobs[ORSET_JOB_DROP].size > 0) {
        expired_begin_drop(set);
    }
}

/* The job visits the trees in turn. It remembers the tree's index in front of the key. */
static void move_from(struct orset *set, uint32_t index, struct view key) {
    uint8_t *job = arena_take(set->arena, 1 + key.size);
    job[0] = (uint8_t)index;
    memcpy(job + 1, key.data, key.size);
    set->header.jobs[ORSET_JOB_MOVE] = index < CELL_TREES ? view_of(job, 1 + key.size) : (struct view){0};
}

void expired_follow_registers(struct orset *set) {
    const struct wall_time hidden_before = registers_hidden_before(&set->header.state.registers);
    if (hidden_before.ms == set->hidden_before.ms) {
        return;
    }
    set->hidden_before = hidden_before;
    const struct tree *elements = &set->trees[ORSET_ELEMENTS];
    if (!tree_is_empty(elements) && set->header.born_min.ms < hidden_before.ms &&
        tree_is_empty(&set->trees[ORSET_EXPIRED_SPARE]) && (!expired_has_any(set) || !tree_is_inline(elements))) {
        hide_all_elements(set);
    }
    move_from(set, 0, ALL_KEYS.first);
    if (orset_is_inline(set)) {
        expired_move(set);
    }
}

static bool may_have_expired(const void *context, const struct tree_summary *summary) {
    const struct orset *set = context;
    return set->header.born_min.ms < set->hidden_before.ms || summary->marks[MARK_HAS_RESETS] > 0;
}

static bool may_be_live(const void *context, const struct tree_summary *summary) {
    const struct orset *set = context;
    return summary->marks[MARK_NEWEST_MS] >= set->hidden_before.ms;
}

void expired_move(struct orset *set) {
    struct orset_header *header = &set->header;
    const struct view *job = &header->jobs[ORSET_JOB_MOVE];
    struct tree_cursor cursor;
    enum tree_search_result result;
    do {
        const uint32_t index = job->data[0];
        const struct key_range rest = {view_slice(*job, 1, job->size - 1), ALL_KEYS.end};
        result = tree_search(&cursor, &set->trees[cell_tree(index)], rest, index == 0 ? may_have_expired : may_be_live,
                             set, set->step_bytes);
        if (result == TREE_SEARCH_NONE) {
            header->born_min = header->born_min.ms < set->hidden_before.ms ? set->hidden_before : header->born_min;
            move_from(set, index + 1, ALL_KEYS.first);
            continue;
        }
        const struct key_range found = range_of_key(cursor.key, set->arena);
        move_from(set, index, result == TREE_SEARCH_FOUND ? found.end : found.first);
        if (result == TREE_SEARCH_FOUND) {
            move_cell(set, found.first);
        }
    } while (job->size > 0 && (result == TREE_SEARCH_NONE || !orset_step_is_full(set)));
}

/* ---- background work ---- */

void expired_begin_drop(struct orset *set) {
    set->header.jobs[ORSET_JOB_DROP] = expired_has_any(set) ? ALL_KEYS.first : (struct view){0};
}

void expired_tidy(struct orset *set) {
    struct view *job = &set->header.jobs[ORSET_JOB_DROP];
    struct tree_cursor cursor;
    while (tree_seek(&cursor, &set->trees[ORSET_EXPIRED_SPARE], (struct view){0})) {
        move_cell(set, arena_copy(set->arena, cursor.key));
        if (orset_step_is_full(set)) {
            return;
        }
    }
    if (job->size > 0) {
        const struct removal dead = removal_of_dead(set);
        const struct view reached = removal_apply(set, ORSET_EXPIRED, &dead, (struct key_range){*job, ALL_KEYS.end});
        *job = view_equal(reached, ALL_KEYS.end) ? (struct view){0} : reached;
    }
}
