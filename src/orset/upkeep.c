#include "orset/upkeep.h"

#include "orset/ttl/expired.h"
#include "orset/ttl/expiries.h"
#include "orset/removal.h"
#include "orset/scores.h"
#include "orset/seen.h"
#include "tree/cursor.h"

/* What deleting one node counts for in a step. */
enum { COLLECT_WORK_BYTES = 256 };

/* ---- expiry and flushes ---- */

static bool has_cells(const struct orset *set) {
    return !tree_is_empty(&set->trees[ORSET_ELEMENTS]);
}

/* The stamp of the latest TTL that the flush removes, or 0. */
static struct hybrid_time flushed_ttl(const struct orset_header *header, struct hybrid_time floor) {
    return ttl_claims_last_deadline(header->state.registers.claims, header->state.registers.ttl, floor);
}

static void apply_floor(struct orset *set) {
    struct orset_header *header = &set->header;
    const struct hybrid_time flushed = flushed_ttl(header, set->floor);
    if (flushed.value != 0) {
        header->state.registers.ttl = (struct ttl){.stamp = flushed};
    }
    if (header->time_min.value <= set->floor.value && (has_cells(set) || expired_has_any(set))) {
        header->time_min.value = set->floor.value + 1;
        header->jobs[ORSET_JOB_SWEEP] = ALL_KEYS.first;
        expired_begin_drop(set);
    }
    expired_follow_registers(set);
}

void upkeep_merge_registers(struct orset *set, const struct registers *registers) {
    struct orset_header *header = &set->header;
    struct registers before = header->state.registers;
    struct registers *after = &header->state.registers;
    *after = registers_merge(&before, registers, set->arena);
    apply_floor(set);
    bool expires_more =
        after->expired_before.ms > before.expired_before.ms || !dot_set_equal(after->expired, before.expired);
    if (expires_more && header->expired_born_min.ms < after->expired_before.ms && expired_has_any(set)) {
        expired_begin_drop(set);
        if (dot_set_covers(after->expired, orset_seen_anywhere(set))) {
            header->expired_born_min = after->expired_before;
        }
        if (orset_is_inline(set)) {
            expired_tidy(set);
        }
    }
    if (expires_more && header->born_min.ms < after->expired_before.ms && has_cells(set)) {
        header->jobs[ORSET_JOB_SWEEP] = ALL_KEYS.first;
        if (dot_set_covers(after->expired, orset_seen_anywhere(set))) {
            header->born_min = after->expired_before;
        }
    }
}

static void record_expired(struct orset *set, struct dot_set dots, struct wall_time cutoff) {
    const struct registers found = {.greatest = hybrid_time_of_wall(cutoff), .expired = dots, .expired_before = cutoff};
    upkeep_merge_registers(set, &found);
}

void orset_drop_expired(struct orset *set, struct wall_time cutoff) {
    ENSURE(cutoff.ms <= set->hidden_before.ms);
    if (cutoff.ms != 0) {
        record_expired(set, orset_seen_anywhere(set), cutoff);
    }
}

void orset_drop_applied_expired(struct orset *set, struct wall_time cutoff) {
    ENSURE(cutoff.ms != 0 && cutoff.ms <= set->hidden_before.ms);
    record_expired(set, set->header.state.context, cutoff);
}

static void pass_deadlines(struct orset *set, struct wall_time now) {
    const struct registers *registers = &set->header.state.registers;
    for (struct ttl next = registers_ttl(registers).next.ttl; expiry_is_due(next.at, now);
         next = registers_ttl(registers).next.ttl) {
        const struct registers found = {.greatest = hybrid_time_of_wall(next.cutoff), .passed = next.cutoff};
        upkeep_merge_registers(set, &found);
    }
}

static void expire_by_single_ttl(struct orset *set, struct wall_time now) {
    const struct registers *registers = &set->header.state.registers;
    struct wall_time cutoff = registers->ttl.cutoff;
    if (!registers_ttl_is_due(registers, now)) {
        return;
    }
    bool has_expired = has_cells(set) && set->header.born_min.ms < cutoff.ms;
    if (has_expired || registers->expired_before.ms < cutoff.ms) {
        record_expired(set, orset_seen_anywhere(set), cutoff);
    }
}

static void sweep(struct orset *set) {
    struct view *job = &set->header.jobs[ORSET_JOB_SWEEP];
    struct removal dead = removal_of_dead(set);
    struct view reached = removal_apply(set, ORSET_ELEMENTS, &dead, (struct key_range){*job, ALL_KEYS.end});
    *job = view_equal(reached, ALL_KEYS.end) ? (struct view){0} : reached;
}

static bool finish_jobs(struct orset *set) {
    const struct view *jobs = set->header.jobs;
    if (jobs[ORSET_JOB_SWEEP].size > 0) {
        sweep(set);
    }
    if (jobs[ORSET_JOB_SWEEP].size == 0 && jobs[ORSET_JOB_MOVE].size > 0) {
        expired_move(set);
    }
    if (jobs[ORSET_JOB_SWEEP].size == 0 && jobs[ORSET_JOB_INDEX].size > 0) {
        scores_rebuild(set);
    }
    if (jobs[ORSET_JOB_SWEEP].size == 0 && jobs[ORSET_JOB_EXPIRIES].size > 0) {
        expiries_rebuild(set);
    }
    return !orset_header_blocks_commands(&set->header);
}

bool orset_prepare(struct orset *set, struct wall_time now) {
    apply_floor(set);
    if (orset_uses_claims(set)) {
        pass_deadlines(set, now);
    }
    if (!registers_have_claims(&set->header.state.registers)) {
        expire_by_single_ttl(set, now);
    }
    bool is_ready = finish_jobs(set);
    set->now = now;
    set->expired_count = expiries_count_until(set, now);
    return is_ready;
}

bool orset_header_is_untidy(const struct orset_header *header, struct hybrid_time floor) {
    bool has_flushed = (header->roots[ORSET_ELEMENTS].size > 0 || orset_header_has_expired(header)) &&
                       header->time_min.value <= floor.value;
    return has_flushed || flushed_ttl(header, floor).value != 0 || header->roots[ORSET_EXPIRED_SPARE].size > 0 ||
           header->jobs[ORSET_JOB_DROP].size > 0 || header->forest.garbage.value != 0 ||
           header->forest.unchecked.value != 0 || orset_header_blocks_commands(header);
}

void orset_tidy(struct orset *set) {
    apply_floor(set);
    if (finish_jobs(set)) {
        uint32_t nodes_max = (uint32_t)(set->step_bytes / COLLECT_WORK_BYTES + 1);
        expired_tidy(set);
        forest_collect(set->forest, nodes_max);
        tree_reclaim(set->trees, ORSET_TREES, nodes_max);
    }
}

/* ---- damage ---- */

static void drop_tree(struct orset *set, enum orset_tree tree) {
    (void)tree_remove_range(&set->trees[tree], (struct key_range){0});
}

static void forget_context(struct orset *set) {
    set->header.state.partial = orset_seen_anywhere(set);
    set->header.state.context = (struct dot_set){0};
}

void orset_forget_all(struct orset *set) {
    struct orset_header *header = &set->header;
    for (uint32_t tree = 0; tree < ORSET_TREES; tree++) {
        drop_tree(set, (enum orset_tree)tree);
    }
    expiries_clear(set);
    memset(header->counts, 0, sizeof(header->counts));
    memset(header->jobs, 0, sizeof(header->jobs));
    header->state.digest = 0;
    forget_context(set);
}

/* The context moves into range contexts on both sides of the lost range. A replica that has range contexts already, or
 * elements of several kinds, would have to read much more for that. Such a replica is rare, and starts over. */
static void forget_range(struct orset *set, struct key_range range) {
    struct orset_header *header = &set->header;
    struct dot_set context = header->state.context;
    enum value_type kind = orset_header_kind(header);
    if (header->state.partial.count > 0 || kind == VALUE_TOMBSTONE || expired_has_any(set) ||
        header->counts[kind - KIND_FIRST] != orset_header_count(header)) {
        orset_forget_all(set);
        return;
    }
    struct tree_summary lost = tree_remove_range(&set->trees[ORSET_ELEMENTS], range);
    header->counts[kind - KIND_FIRST] -= lost.count;
    header->state.digest -= lost.digest;
    if (lost.flagged > 0) {
        expiries_begin_rebuild(set);
    }
    scores_drop(set);
    forget_context(set);
    struct key_range kept[] = {{ALL_KEYS.first, range.first},
                               {range.end.size > 0 ? range.end : ALL_KEYS.end, ALL_KEYS.end}};
    for (size_t i = 0; i < sizeof(kept) / sizeof(kept[0]); i++) {
        if (!range_is_empty(kept[i])) {
            (void)seen_add(set, kept[i], context);
        }
    }
}

/* The window is prefetched, so that a cold tree does not wait for the disk once for each leaf. The step takes all of
 * it, or large entries would be loaded again by every step. */
void orset_verify(struct orset *set, struct verify_position *position) {
    enum { ENTRY_BYTES_MIN = 256 };
    struct tree *tree = &set->trees[position->tree];
    struct tree_cursor cursor;
    uint64_t count = 0;
    bool has_entry = tree_seek(&cursor, tree, position->from);
    if (has_entry) {
        tree_prefetch_ranks(tree, tree_rank(tree, cursor.key), position->window);
    }
    for (; has_entry && (count <= position->window || !orset_step_is_full(set)); count++) {
        has_entry = tree_next(&cursor);
    }
    if (orset_status(set) == FOREST_COMPLETE) {
        const uint64_t fitting = count * set->step_bytes / (forest_loaded_bytes(set->forest) + 1);
        const uint64_t window_max = set->step_bytes / ENTRY_BYTES_MIN;
        position->window = has_entry ? (uint32_t)(fitting < window_max ? fitting : window_max) : 0;
        position->from = has_entry ? cursor.key : (struct view){0};
        position->tree += has_entry ? 0 : 1;
    }
}

void orset_forget_damaged(struct orset *set, const struct orset *damaged) {
    const struct tree *deleted = &damaged->trees[ORSET_DELETED];
    if (damaged->trees[ORSET_ELEMENTS].is_damaged) {
        forget_range(set, damaged->trees[ORSET_ELEMENTS].damaged);
    } else if (damaged->trees[ORSET_SCORES].is_damaged) {
        scores_drop(set);
    } else if (damaged->trees[ORSET_EXPIRIES].is_damaged) {
        expiries_begin_rebuild(set);
    } else if (!deleted->is_damaged) {
        orset_forget_all(set);
    } else if (tree_is_empty(&set->trees[ORSET_DELETED])) {
        forget_range(set, deleted->damaged); /* the failed view had just deleted the elements */
    } else {
        drop_tree(set, ORSET_DELETED);
        set->header.jobs[ORSET_JOB_RESETS] = (struct view){0};
    }
}

void orset_drop_owed_writes(struct orset *set) {
    drop_tree(set, ORSET_DELETED);
    set->header.jobs[ORSET_JOB_RESETS] = (struct view){0};
    set->header.jobs[ORSET_JOB_PURGE] = (struct view){0};
    set->header.jobs[ORSET_JOB_RECLAIM] = (struct view){0};
}

/* ---- at a stable point ---- */

void orset_settle(struct orset *set, struct dot_set seen_at_proof) {
    seen_promote(set, seen_at_proof);
}

void orset_close_writer(struct orset *set, uint64_t actor) {
    struct orset_state *state = &set->header.state;
    struct dot_set dots =
        dot_set_minus(state->context, dot_set_without_actor(state->context, actor, set->arena), set->arena);
    state->registers.closed = dot_set_union(state->registers.closed, dots, set->arena);
}

static bool has_mark(const void *context, const struct tree_summary *summary) {
    return summary->marks[*(const uint32_t *)context] > 0;
}

/* Looks at the first cell of the range that may have the writer. Unless it does, the range is cut off after the keys
 * that were ruled out. */
static bool first_match_has_writer(struct orset *set, enum orset_tree tree, uint32_t place, struct key_range *range) {
    const uint32_t mark = mark_of_writer(place);
    struct tree_cursor cursor;
    enum tree_search_result result = tree_search(&cursor, &set->trees[tree], *range, has_mark, &mark, set->step_bytes);
    if (result == TREE_SEARCH_NONE) {
        return false;
    }
    const struct key_range found = range_of_key(cursor.key, set->arena);
    range->end = result == TREE_SEARCH_FOUND ? found.end : found.first;
    return result == TREE_SEARCH_FOUND && cell_has_writer(orset_decode_cell(set, tree, found.first, cursor.value),
                                                          set->header.writers.writers[place].actor);
}

enum writer_search orset_find_writer(struct orset *set, uint64_t actor, struct view *from) {
    uint32_t place = writer_table_find(&set->header.writers, actor);
    struct key_range range = range_overlap((struct key_range){*from, ALL_KEYS.end}, ALL_KEYS);
    if (set->header.state.partial.count > 0) {
        return WRITER_IS_USED;
    }
    while (place < set->header.writers.count && !range_is_empty(range)) {
        for (uint32_t i = 0; i < CELL_TREES; i++) {
            if (first_match_has_writer(set, cell_tree(i), place, &range)) {
                return WRITER_IS_USED;
            }
        }
        range = (struct key_range){range.end, ALL_KEYS.end};
        if (!range_is_empty(range) && orset_step_is_full(set)) {
            *from = range.first;
            return WRITER_SEARCH_PAUSED;
        }
    }
    return WRITER_IS_UNUSED;
}

bool orset_forget_writer(struct orset *set, uint64_t actor) {
    struct orset_header *header = &set->header;
    struct registers *registers = &header->state.registers;
    if (header->state.partial.count > 0 || !tree_is_empty(&set->trees[ORSET_DELETED])) {
        return false;
    }
    header->state.context = dot_set_without_actor(header->state.context, actor, set->arena);
    registers->expired = dot_set_without_actor(registers->expired, actor, set->arena);
    registers->closed = dot_set_without_actor(registers->closed, actor, set->arena);
    uint32_t place = writer_table_find(&header->writers, actor);
    if (place < header->writers.count) {
        header->writers.writers[place] = (struct writer){0};
    }
    while (header->writers.count > 0 && header->writers.writers[header->writers.count - 1].actor == 0) {
        header->writers.count--;
    }
    return true;
}
