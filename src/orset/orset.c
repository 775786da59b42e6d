#include "orset/orset.h"

#include "orset/ttl/expired.h"
#include "orset/ttl/expiries.h"
#include "orset/scores.h"
#include "tree/cursor.h"

/* What changing one cell counts for in a step, besides its bytes. */
enum { CELL_WORK_BYTES = 256 };

static bool measure(const void *context, struct view key, struct view value, struct tree_summary *summary) {
    const struct orset *set = context;
    return element_key_is_valid(key) &&
           cell_measure(value, element_key_kind(key), &set->header.writers, set->arena, summary);
}

struct orset *orset_open(struct view header, const struct orset_options *options, struct arena *arena) {
    struct orset *set = ARENA_ARRAY(arena, struct orset, 1);
    if (!orset_header_decode(header, arena, &set->header)) {
        return NULL;
    }
    set->forest = forest_open(options->source, options->limits, set->header.forest, arena);
    set->floor = options->floor;
    set->step_bytes = options->step_bytes;
    set->work_bytes = 0;
    set->growth_bytes = 0;
    set->elements_read = 0;
    set->now = (struct wall_time){0};
    set->expired_count = 0;
    set->hidden_before = registers_hidden_before(&set->header.state.registers);
    set->keeps_single_ttl = false;
    set->is_linearizable = false;
    set->arena = arena;
    for (uint32_t tree = 0; tree < ORSET_TREES; tree++) {
        bool has_cells = tree == ORSET_ELEMENTS || tree == ORSET_DELETED || tree >= ORSET_EXPIRED;
        tree_open(&set->trees[tree], set->forest, set->header.roots[tree], has_cells ? measure : NULL, set);
    }
    return set;
}

struct orset_commit orset_commit(struct orset *set, struct buffer *header) {
    ENSURE(orset_status(set) == FOREST_COMPLETE);
    struct orset_commit commit;
    for (uint32_t tree = 0; tree < ORSET_TREES; tree++) {
        set->header.roots[tree] = tree_root(&set->trees[tree]);
    }
    commit.nodes = forest_changes(set->forest, &commit.node_count);
    set->header.forest = forest_state(set->forest);
    orset_header_encode(header, &set->header);
    return commit;
}

struct dot_set orset_seen_anywhere(const struct orset *set) {
    return dot_set_union(set->header.state.context, set->header.state.partial, set->arena);
}

bool orset_step_is_full(const struct orset *set) {
    return forest_loaded_bytes(set->forest) + set->work_bytes >= set->step_bytes ||
           orset_status(set) != FOREST_COMPLETE;
}

bool orset_is_inline(const struct orset *set) {
    return tree_is_inline(&set->trees[ORSET_ELEMENTS]) && tree_is_inline(&set->trees[ORSET_EXPIRED]) &&
           tree_is_inline(&set->trees[ORSET_EXPIRED_SPARE]);
}

struct cell orset_decode_cell(struct orset *set, enum orset_tree tree, struct view key, struct view value) {
    struct cell cell = {0};
    if (!element_key_is_valid(key) ||
        !cell_decode(value, element_key_kind(key), &set->header.writers, set->arena, &cell)) {
        tree_report_damage(&set->trees[tree], key);
    }
    return cell;
}

/* Work on many keys goes on after the first missing node, although its results are void. It then asks for all nodes of
 * a level at once, and runs a few times instead of once for each node. */
struct cell orset_get_cell_in(struct orset *set, enum orset_tree tree, struct view key) {
    struct view value = {0};
    if (orset_status(set) == FOREST_WAITING) {
        value = tree_prefetch_key(&set->trees[tree], key);
    } else if (!tree_get(&set->trees[tree], key, &value)) {
        return (struct cell){0};
    }
    return value.size > 0 || orset_status(set) == FOREST_COMPLETE ? orset_decode_cell(set, tree, key, value)
                                                                  : (struct cell){0};
}

struct cell orset_get_cell(struct orset *set, struct view key) {
    return orset_get_cell_in(set, ORSET_ELEMENTS, key);
}

static void widen_bounds(struct orset *set, enum orset_tree tree, struct cell cell) {
    struct orset_header *header = &set->header;
    const bool has_elements = !tree_is_empty(&set->trees[ORSET_ELEMENTS]);
    struct wall_time *born_min = tree == ORSET_ELEMENTS ? &header->born_min : &header->expired_born_min;
    if (tree == ORSET_ELEMENTS ? !has_elements : !expired_has_any(set)) {
        *born_min = cell.versions[0].born;
    }
    if (!has_elements) {
        header->born_max = cell.versions[0].born;
        header->time_min = expired_has_any(set) ? header->time_min : cell.versions[0].time;
    }
    for (uint32_t i = 0; i < cell.count; i++) {
        const struct version *version = &cell.versions[i];
        *born_min = version->born.ms < born_min->ms ? version->born : *born_min;
        header->born_max = version->born.ms > header->born_max.ms ? version->born : header->born_max;
        header->time_min = version->time.value < header->time_min.value ? version->time : header->time_min;
    }
}

/* orset/search.h needs a lower bound on the times of each writer's entries, which can arrive in any order. */
static void widen_writer_bounds(struct writer_table *table, struct cell cell) {
    for (uint32_t i = 0; i < cell.count; i++) {
        struct writer *writer = &table->writers[writer_table_find(table, cell.versions[i].dot.actor)];
        uint64_t ms = hybrid_time_wall(cell.versions[i].time).ms;
        writer->earlier_ms = ms + writer->earlier_ms < writer->base_ms ? writer->base_ms - ms : writer->earlier_ms;
    }
}

static void update_indexes(struct orset *set, struct view key, struct cell before, struct cell after) {
    set->header.counts[element_key_kind(key) - KIND_FIRST] +=
        (uint64_t)cell_is_visible(after) - cell_is_visible(before);
    if (element_key_kind(key) == VALUE_SCORE) {
        scores_update(set, key, before, after);
    } else if (element_key_kind(key) == VALUE_FIELD) {
        expiries_update(set, key, before, after);
    }
}

/* About what an element takes besides its name and its values. */
enum { ELEMENT_BYTES = 16 };

static int64_t cell_bytes(struct view key, struct cell cell) {
    size_t bytes = cell.count > 0 ? key.size : 0;
    for (uint32_t i = 0; i < cell.count; i++) {
        bytes += ELEMENT_BYTES + cell.versions[i].bytes.size;
    }
    return (int64_t)bytes;
}

void orset_put_cell_in(struct orset *set, enum orset_tree tree, struct view key, struct cell before,
                       struct cell after) {
    struct orset_header *header = &set->header;
    uint64_t digest_before = cell_digest(before);
    uint64_t digest_after = cell_digest(after);
    set->work_bytes += CELL_WORK_BYTES;
    if (digest_before == digest_after && before.count == after.count) {
        return;
    }
    header->state.digest += digest_after - digest_before;
    set->growth_bytes += cell_bytes(key, after) - cell_bytes(key, before);
    if (tree == ORSET_ELEMENTS) {
        update_indexes(set, key, before, after);
    }
    if (after.count == 0) {
        (void)tree_remove(&set->trees[tree], key);
        return;
    }
    widen_bounds(set, tree, after);
    writer_table_add(&header->writers, after, set->arena);
    if (element_key_kind(key) == VALUE_ENTRY) {
        widen_writer_bounds(&header->writers, after);
    }
    struct view value = cell_encode(after, &header->writers, set->arena);
    set->work_bytes += value.size;
    tree_put(&set->trees[tree], key, value);
}

void orset_put_cell(struct orset *set, struct view key, struct cell before, struct cell after) {
    orset_put_cell_in(set, ORSET_ELEMENTS, key, before, after);
}

void orset_unlink(struct orset *set, enum orset_tree tree, struct key_range range) {
    if (tree != ORSET_ELEMENTS) {
        bool has_any = !range_is_empty(range) && !tree_is_empty(&set->trees[tree]);
        set->header.state.digest -= has_any ? tree_remove_range(&set->trees[tree], range).digest : 0;
        return;
    }
    struct tree *elements = &set->trees[ORSET_ELEMENTS];
    for (int kind = KIND_FIRST; kind <= KIND_LAST && !tree_is_empty(elements); kind++) {
        struct key_range part = range_overlap(range, keys_of_kind((enum value_type)kind));
        uint64_t *count = &set->header.counts[kind - KIND_FIRST];
        bool may_be_hidden = kind == VALUE_FIELD || kind == VALUE_SCORE;
        if (range_is_empty(part) || (*count == 0 && !may_be_hidden)) {
            continue;
        }
        if (kind == VALUE_SCORE && *count > 0) {
            scores_remove_range(set, part);
        } else if (kind == VALUE_FIELD) {
            expiries_remove_range(set, part);
        }
        struct tree_summary removed = tree_remove_range(elements, part);
        *count -= removed.count;
        set->growth_bytes -= (int64_t)removed.count * ELEMENT_BYTES; /* their values are not read */
        set->header.state.digest -= removed.digest;
    }
}
