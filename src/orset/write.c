#include "orset/write.h"

#include "base/mutant.h"
#include "base/sort.h"
#include "orset/ttl/expired.h"
#include "orset/ttl/expiries.h"
#include "orset/print.h"
#include "orset/read.h"
#include "orset/scores.h"
#include "orset/seen.h"
#include "orset/ttl/write_ttl.h"
#include "tree/cursor.h"

/* What a range context counts for in a step, when a removal makes a piece of it. */
enum { INTERVAL_WORK_BYTES = 64 };

/* ---- the write and its commands ---- */

struct orset_write orset_write_begin(struct orset *set, struct dot first, struct wall_time now) {
    const struct orset_state *state = &set->header.state;
    /* A replica that is still being refilled may lack some totals of the closed writers, and must not fold them. */
    bool has_closed = dot_set_covers(state->context, state->registers.closed);
    return (struct orset_write){
        .set = set,
        .writer = {first.actor, has_closed ? state->registers.closed : (struct dot_set){0}, orset_seen_anywhere(set),
                   set->is_linearizable},
        .first = first.n,
        .next = first.n,
        .now = now,
        .before = *state,
    };
}

void orset_command_begin(struct orset_write *write, struct hybrid_time time) {
    struct registers *registers = &write->set->header.state.registers;
    ENSURE(time.value > registers->greatest.value && hybrid_time_wall(time).ms >= write->now.ms);
    registers->greatest = time;
    registers->repeat = (struct repeat){0};
    write->time = time;
    write->has_removed = false;
    /* A replica that has not heard of the flush yet must not apply an older TTL to this write. */
    struct hybrid_time floor = write->set->floor;
    if (registers->ttl.stamp.value < floor.value && floor.value < time.value) {
        registers->ttl = (struct ttl){.stamp = floor};
        expired_follow_registers(write->set);
    }
}

void orset_command_end(struct orset_write *write) {
    if (write->has_removed) {
        write_ttl_after_removing(write);
    }
}

void orset_write_touch(struct orset_write *write, struct key_range range) {
    write->touched = arena_grow(write->set->arena, write->touched, write->touched_count, sizeof(range));
    write->touched[write->touched_count++] = range;
}

static int compare_ranges(const void *a, const void *b) {
    return view_compare(((const struct key_range *)a)->first, ((const struct key_range *)b)->first);
}

struct update orset_delta(struct orset *set, struct key_range *touched, uint32_t count, struct dot_set applied) {
    struct update update = update_of(set);
    update.applied = applied;
    update_reserve(&update, count, set->arena);
    const struct key_range *ranges = sort_stable(touched, count, sizeof(*touched), compare_ranges, set->arena);
    for (uint32_t i = 0; i < count;) {
        struct key_range range = ranges[i++];
        for (; i < count && view_compare(ranges[i].first, range.end) < 0; i++) {
            range.end = view_compare(ranges[i].end, range.end) > 0 ? ranges[i].end : range.end;
        }
        (void)update_add_cells(&update, set, range, SIZE_MAX);
    }
    return update;
}

struct update orset_write_end(struct orset_write *write) {
    struct orset *set = write->set;
    struct dot_set own = {0};
    if (write->next > write->first) {
        own = dot_set_of_run((struct dot_run){write->writer.actor, write->first, write->next - 1}, set->arena);
    }
    seen_promote(set, own);
    if ((write->repeats > 0 || write->repeats_persist) && write->repeats == write->next - write->first) {
        print_carry_over(&write->before, &set->header.state);
    }
    struct key_range *touched = ARENA_ARRAY(set->arena, struct key_range, write->touched_count);
    for (uint32_t i = 0; i < write->touched_count; i++) {
        touched[i] = write->touched[i];
    }
    return orset_delta(set, touched, write->touched_count, own);
}

/* ---- ranges ---- */

static struct dot take_dot(struct orset_write *write) {
    return (struct dot){write->writer.actor, write->next++};
}

/* The delta has a piece for each range context. If there are too many for one step, the whole range counts as seen like
 * the best-known key. That also removes versions which this replica knows of only from later writes. */
static void remove_range(struct orset_write *write, struct key_range range) {
    struct orset *set = write->set;
    for (uint32_t i = 0; i < CELL_TREES; i++) {
        orset_unlink(set, cell_tree(i), range);
    }
    if (tree_summarise(&set->trees[ORSET_SEEN], range).count > set->step_bytes / INTERVAL_WORK_BYTES &&
        !dot_set_covers(set->header.state.context, set->header.state.partial)) {
        (void)seen_add(set, range, set->header.state.partial);
    }
    orset_write_touch(write, range);
    write->has_removed = true;
}

/* A pop or a trim has not seen the expired elements in its range, so it removes only the runs of elements between them.
 * Names follow the clock, so there are few runs, unless a client chooses stream ids. The limit bounds the delta then.
 */
static void remove_around_expired(struct orset_write *write, struct key_range range) {
    enum { RUNS_MAX = 1024 };
    struct orset *set = write->set;
    struct tree_cursor cursor;
    for (uint32_t runs = 1;
         tree_seek(&cursor, &set->trees[ORSET_ELEMENTS], range.first) && key_range_has(range, cursor.key); runs++) {
        const struct key_range first = range_of_key(cursor.key, set->arena);
        range.first = runs < RUNS_MAX ? expired_first_key(set, (struct key_range){first.end, range.end}) : range.end;
        remove_range(write, (struct key_range){first.first, range.first});
    }
}

struct dot orset_remove_names(struct orset_write *write, enum value_type kind, struct view first, struct view last) {
    struct arena *arena = write->set->arena;
    ENSURE((kind == VALUE_ITEM || kind == VALUE_ENTRY) && view_compare(first, last) <= 0);
    struct key_range range = {element_key(kind, first, arena), range_of_key(element_key(kind, last, arena), arena).end};
    if (expired_has_any(write->set)) {
        remove_around_expired(write, range);
    } else {
        remove_range(write, range);
    }
    return take_dot(write);
}

/* ---- single elements ---- */

static struct version new_version(struct orset_write *write, enum version_role role) {
    return (struct version){
        .dot = take_dot(write),
        .time = write->time,
        .born = MUTANT(BORN_BY_HYBRID_CLOCK) ? hybrid_time_wall(write->time) : write_ttl_birth(write),
        .role = role,
    };
}

static struct view touch_element(struct orset_write *write, enum value_type kind, struct view name) {
    struct key_range range = range_of_key(element_key(kind, name, write->set->arena), write->set->arena);
    orset_write_touch(write, range);
    return range.first;
}

static struct view begin_adding(struct orset_write *write, enum value_type kind, struct view name) {
    struct orset_header *header = &write->set->header;
    struct registers *registers = &header->state.registers;
    if (registers->added.value != write->time.value) {
        write_ttl_before_adding(write);
    }
    /* Elements that a hash was hiding have ended with its last field, even if they are of the new kind. */
    bool replaces_hash = kind != VALUE_FIELD && write->set->expired_count > 0 && orset_live_count(write->set) == 0;
    for (int other = KIND_FIRST; other <= KIND_LAST; other++) {
        if ((other != (int)kind || replaces_hash) && header->counts[other - KIND_FIRST] > 0 &&
            !MUTANT(OTHER_KINDS_STAY)) {
            remove_range(write, keys_of_kind((enum value_type)other));
        }
    }
    registers->added = write->time;
    registers->added_kind = kind;
    return touch_element(write, kind, name);
}

/* As in Redis, setting a field or an item counts as a change even if the value is the same. */
static bool is_repeat(const struct orset_write *write, enum value_type kind, struct view name, struct cell before,
                      struct view bytes) {
    struct shown_element shown;
    return (kind == VALUE_MEMBER || kind == VALUE_SCORE) && !write->has_removed &&
           cell_show(before, kind, name, write->set->arena, &shown) && view_equal(shown.bytes, bytes);
}

static struct dot set_value(struct orset_write *write, enum value_type kind, struct view name, struct view bytes,
                            struct wall_time expires_at, enum merge_rule rule) {
    struct view key = begin_adding(write, kind, name);
    struct cell before = orset_get_cell(write->set, key);
    struct version version = new_version(write, VERSION_VALUE);
    version.bytes = bytes;
    version.expires_at = expires_at;
    version.rule = rule;
    write->repeats += is_repeat(write, kind, name, before, bytes) ? 1 : 0;
    before = cell_union(before, expired_get_cell(write->set, key), write->set->arena);
    whole_cell_put(write->set, key, before, cell_replace(before, version, write->writer, write->set->arena));
    return version.dot;
}

struct dot orset_set_expiring(struct orset_write *write, enum value_type kind, struct view name, struct view bytes,
                              struct wall_time expires_at) {
    return set_value(write, kind, name, bytes, expires_at, MERGE_LATEST);
}

struct dot orset_set_score(struct orset_write *write, struct view name, struct view bytes, enum merge_rule rule) {
    return set_value(write, VALUE_SCORE, name, bytes, (struct wall_time){0}, rule);
}

struct dot orset_set_after(struct orset_write *write, enum value_type kind, struct view name, struct view bytes,
                           const struct cell_past *past) {
    struct orset *set = write->set;
    struct view key = begin_adding(write, kind, name);
    struct cell before = whole_cell_get(set, key);
    struct version version = new_version(write, VERSION_VALUE);
    version.bytes = bytes;
    whole_cell_put(set, key, before, cell_replace_past(before, version, past, set->arena));
    (void)seen_add(set, range_of_key(key, set->arena), past->dots);
    /* The writers of these totals may be new to this replica, which must not take them for forgotten. */
    for (uint32_t i = 0; i < past->resets.count; i++) {
        seen_hear_of(set, dot_set_of_dot(past->resets.items[i].dot, set->arena));
    }
    write->writer.known = orset_seen_anywhere(set);
    return version.dot;
}

void orset_reset_expired_totals(struct orset_write *write, enum value_type kind, struct view name) {
    struct orset *set = write->set;
    if (!expired_has_any(set)) {
        return;
    }
    const struct view key = element_key(kind, name, set->arena);
    const struct cell live = orset_get_cell(set, key);
    const struct cell expired = expired_get_cell(set, key);
    struct wall_time cutoff = {0};
    for (uint32_t i = 0; i < expired.count; i++) {
        cutoff.ms = expired.versions[i].born.ms >= cutoff.ms ? expired.versions[i].born.ms + 1 : cutoff.ms;
    }
    if (expired.count == 0 || cutoff.ms > set->hidden_before.ms || cell_has_writer(live, write->writer.actor)) {
        return;
    }
    const struct resets resets = cell_resets_for_removal(expired, write->writer, set->arena);
    struct cell after = cell_union(live, cell_compact_expired(expired, write->writer.actor, set->arena), set->arena);
    if (resets.count > 0) {
        struct version version = new_version(write, VERSION_HIDDEN);
        version.resets = resets;
        version.needs_cutoff = cutoff;
        after = cell_with(after, &version, set->arena);
    }
    whole_cell_put(set, key, cell_union(live, expired, set->arena), after);
}

struct dot orset_increment(struct orset_write *write, enum value_type kind, struct view name, struct fixed addend) {
    ENSURE(kind == VALUE_FIELD || kind == VALUE_SCORE);
    struct view key = begin_adding(write, kind, name);
    struct cell before = orset_get_cell(write->set, key);
    struct version version = new_version(write, VERSION_TOTAL);
    version.amount = addend;
    bool adds_nothing = kind == VALUE_SCORE && addend.whole == 0 && addend.parts == 0;
    write->repeats += adds_nothing && !write->has_removed && cell_is_visible(before) ? 1 : 0;
    orset_put_cell(write->set, key, before, cell_increment(before, version, write->writer, write->set->arena));
    return version.dot;
}

struct dot orset_remove(struct orset_write *write, enum value_type kind, struct view name) {
    struct view key = touch_element(write, kind, name);
    struct cell before = whole_cell_get(write->set, key);
    struct version version = new_version(write, VERSION_HIDDEN);
    whole_cell_put(write->set, key, before, cell_replace(before, version, write->writer, write->set->arena));
    write->has_removed = true;
    return version.dot;
}

/* ---- the TTLs of fields ---- */

struct dot orset_expire_field(struct orset_write *write, struct view name, struct wall_time at, enum merge_rule rule) {
    struct view key = touch_element(write, VALUE_FIELD, name);
    struct cell before = orset_get_cell(write->set, key);
    struct version version = new_version(write, VERSION_TTL);
    version.expires_at = at;
    version.rule = rule;
    orset_put_cell(write->set, key, before, cell_expire(before, version, write->set->arena));
    return version.dot;
}

void orset_remove_if_expired(struct orset_write *write, struct view field) {
    struct orset *set = write->set;
    if (set->expired_count > 0 && expiry_is_due(cell_expires_at(orset_find(set, VALUE_FIELD, field)), set->now) &&
        !MUTANT(EXPIRED_FIELD_COUNTS_ON)) {
        const bool has_removed = write->has_removed;
        (void)orset_remove(write, VALUE_FIELD, field);
        write->has_removed = has_removed; /* if the hash had ended, the addition must still drop the key's TTL */
    }
}

void orset_begin_reclaim(struct orset *set, struct wall_time expired_by) {
    const uint64_t ms = htole64(expired_by.ms);
    set->header.jobs[ORSET_JOB_RECLAIM] = arena_copy(set->arena, view_of(&ms, sizeof(ms)));
}

/* It goes on after a missing node, so that it asks for the nodes of all its fields at once. */
static void reclaim_fields(struct orset_write *write) {
    enum { FIELDS_AT_ONCE = 128 };
    struct orset *set = write->set;
    struct reader job = reader_of(set->header.jobs[ORSET_JOB_RECLAIM]);
    const struct wall_time expired_by = {read_u64(&job)};
    const uint64_t due = expiries_count_until(set, expired_by);
    struct expiring_field *fields = ARENA_ARRAY(set->arena, struct expiring_field, FIELDS_AT_ONCE);
    uint64_t count = expiries_read(set, 0, due < FIELDS_AT_ONCE ? due : FIELDS_AT_ONCE, fields);
    for (uint64_t i = 0; i < count && (i == 0 || !orset_step_is_full(set) || orset_status(set) == FOREST_WAITING);
         i++) {
        if (cell_expires_at(orset_find(set, VALUE_FIELD, fields[i].name)).ms != fields[i].expires_at.ms) {
            expiries_report_damage(set, fields[i]);
        }
        (void)orset_remove(write, VALUE_FIELD, fields[i].name);
        write->repeats++;
    }
    if (count == 0 || !expiry_is_due(set->header.field_expiries.first, expired_by)) {
        set->header.jobs[ORSET_JOB_RECLAIM] = (struct view){0};
    }
}

/* ---- deleting everything, and its resets ---- */

/* The marks of the other writers that may still increment. */
static uint32_t open_writer_marks(const struct orset_write *write) {
    const struct writer_table *table = &write->set->header.writers;
    uint32_t marks = 0;
    for (uint32_t place = 0; place < table->count && !write->writer.is_alone; place++) {
        uint64_t actor = table->writers[place].actor;
        if (actor != 0 && actor != write->writer.actor && dot_set_find(write->writer.closed, actor) == NULL) {
            marks |= 1U << mark_of_writer(place);
        }
    }
    return marks;
}

static bool may_need_resets(const void *context, const struct tree_summary *summary) {
    uint32_t open_marks = *(const uint32_t *)context;
    bool has_open_writer = false;
    for (uint32_t mark = MARK_FIRST_WRITER; mark < TREE_MARKS; mark++) {
        has_open_writer = has_open_writer || ((open_marks >> mark & 1) != 0 && summary->marks[mark] > 0);
    }
    return summary->marks[MARK_HAS_RESETS] > 0 || (summary->marks[MARK_HAS_TOTAL] > 0 && has_open_writer);
}

static void leave_resets(struct orset_write *write, struct view key, struct cell deleted) {
    struct orset *set = write->set;
    struct resets resets = cell_resets_for_removal(deleted, write->writer, set->arena);
    if (resets.count > 0) {
        struct cell before = orset_get_cell(set, key);
        struct version version = new_version(write, VERSION_HIDDEN);
        version.resets = resets;
        orset_put_cell(set, key, before, cell_with(before, &version, set->arena));
        orset_write_touch(write, range_of_key(key, set->arena));
    }
}

static void write_resets(struct orset_write *write) {
    struct orset *set = write->set;
    struct view *job = &set->header.jobs[ORSET_JOB_RESETS];
    uint32_t open_marks = open_writer_marks(write);
    struct tree_cursor cursor;
    enum tree_search_result result;
    do {
        result = tree_search(&cursor, &set->trees[ORSET_DELETED], (struct key_range){*job, ALL_KEYS.end},
                             may_need_resets, &open_marks, set->step_bytes);
        if (result == TREE_SEARCH_NONE) {
            (void)tree_remove_range(&set->trees[ORSET_DELETED], (struct key_range){0});
            *job = (struct view){0};
            return;
        }
        struct key_range found = range_of_key(cursor.key, set->arena);
        *job = result == TREE_SEARCH_FOUND ? found.end : found.first;
        if (result == TREE_SEARCH_FOUND) {
            leave_resets(write, found.first, orset_decode_cell(set, ORSET_DELETED, found.first, cursor.value));
        }
    } while (result == TREE_SEARCH_FOUND && !orset_step_is_full(set));
}

/* Expired totals need resets too, in case their expiry is void. One step's worth of them joins the deleted elements. */
static void delete_expired(struct orset_write *write, enum orset_tree tree) {
    struct orset *set = write->set;
    const uint32_t open_marks = open_writer_marks(write);
    struct key_range rest = ALL_KEYS;
    struct tree_cursor cursor;
    if (tree_is_empty(&set->trees[ORSET_DELETED])) {
        const struct tree empty = set->trees[ORSET_DELETED];
        set->trees[ORSET_DELETED] = set->trees[tree];
        set->trees[tree] = empty;
    }
    while (!orset_step_is_full(set) && tree_search(&cursor, &set->trees[tree], rest, may_need_resets, &open_marks,
                                                   set->step_bytes) == TREE_SEARCH_FOUND) {
        const struct key_range found = range_of_key(cursor.key, set->arena);
        const struct cell expired = orset_decode_cell(set, tree, found.first, cursor.value);
        const struct cell before = orset_get_cell_in(set, ORSET_DELETED, found.first);
        orset_put_cell_in(set, ORSET_DELETED, found.first, before, cell_union(before, expired, set->arena));
        rest.first = found.end;
    }
    (void)tree_remove_range(&set->trees[tree], (struct key_range){0});
}

static void move_to_deleted(struct orset_write *write) {
    struct orset *set = write->set;
    struct orset_header *header = &set->header;
    struct tree empty = set->trees[ORSET_DELETED];
    set->trees[ORSET_DELETED] = set->trees[ORSET_ELEMENTS];
    set->trees[ORSET_ELEMENTS] = empty;
    for (uint32_t i = 1; i < CELL_TREES && expired_has_any(set); i++) {
        delete_expired(write, cell_tree(i));
    }
    scores_drop(set);
    expiries_clear(set);
    memset(header->counts, 0, sizeof(header->counts));
    header->state.digest = 0;
    header->jobs[ORSET_JOB_INDEX] = (struct view){0};
    header->jobs[ORSET_JOB_PURGE] = (struct view){0};
}

/* Returns the key after the last one that has resets in the delta. It is empty unless the delta replaces all cells. */
static struct view resets_left_from(const struct orset *set, const struct update *delta) {
    struct view reached = ALL_KEYS.first;
    struct view from = ALL_KEYS.first;
    for (uint32_t i = 0; i < delta->piece_count && view_equal(delta->pieces[i].range.first, reached); i++) {
        const struct piece *piece = &delta->pieces[i];
        for (uint64_t at = 0; piece->form == PIECE_CELLS && at < piece->count; at++) {
            const struct piece_entry *entry = &piece->entries[at];
            for (uint32_t nth = 0; nth < entry->cell.count; nth++) {
                if (!dot_set_has(delta->applied, entry->cell.versions[nth].dot)) {
                    return (struct view){0};
                }
                from = entry->cell.versions[nth].resets.count > 0 ? range_of_key(entry->key, set->arena).end : from;
            }
        }
        reached = piece->form == PIECE_CELLS ? piece->range.end : reached;
    }
    return delta->applied.count > 0 && view_equal(reached, ALL_KEYS.end) ? from : (struct view){0};
}

bool orset_take_over_resets(struct orset *set, const struct update *delta) {
    const struct view from = resets_left_from(set, delta);
    if (from.size == 0) {
        return false;
    }
    struct orset_write write =
        orset_write_begin(set, (struct dot){delta->applied.runs[0].actor, 1}, (struct wall_time){0});
    const uint32_t open_marks = open_writer_marks(&write);
    struct tree_cursor cursor;
    (void)tree_remove_range(&set->trees[ORSET_DELETED], (struct key_range){0});
    move_to_deleted(&write);
    set->header.jobs[ORSET_JOB_RESETS] = from;
    return tree_search(&cursor, &set->trees[ORSET_DELETED], (struct key_range){from, ALL_KEYS.end}, may_need_resets,
                       &open_marks, set->step_bytes) != TREE_SEARCH_NONE;
}

struct dot orset_clear(struct orset_write *write) {
    struct orset *set = write->set;
    struct orset_header *header = &set->header;
    if (header->jobs[ORSET_JOB_RESETS].size > 0) {
        write_resets(write);
        (void)tree_remove_range(&set->trees[ORSET_DELETED], (struct key_range){0});
    }
    move_to_deleted(write);
    header->jobs[ORSET_JOB_RESETS] = ALL_KEYS.first;
    remove_range(write, ALL_KEYS);
    write_ttl_after_deleting(write);
    struct dot dot = take_dot(write);
    write_resets(write);
    return dot;
}

static bool has_hidden(const void *context, const struct tree_summary *summary) {
    (void)context;
    return summary->hidden > 0;
}

static bool has_only_stable_leftovers(struct cell cell, struct dot_set stable) {
    for (uint32_t i = 0; i < cell.count; i++) {
        enum version_role role = cell.versions[i].role;
        if ((role != VERSION_HIDDEN && role != VERSION_TTL) || !dot_set_has(stable, cell.versions[i].dot)) {
            return false;
        }
    }
    return cell.count > 0;
}

static struct view purge_job(struct dot_set stable, struct view from, struct arena *arena) {
    struct view dots = dot_set_bytes(stable, arena);
    uint8_t *job = arena_take(arena, dots.size + from.size);
    memcpy(job, dots.data, dots.size);
    memcpy(job + dots.size, from.data, from.size);
    return view_of(job, dots.size + from.size);
}

void orset_begin_purge(struct orset *set, struct dot_set stable) {
    set->header.jobs[ORSET_JOB_PURGE] = purge_job(stable, ALL_KEYS.first, set->arena);
}

static void purge_resets(struct orset_write *write) {
    struct orset *set = write->set;
    struct view *job = &set->header.jobs[ORSET_JOB_PURGE];
    struct reader reader = reader_of(*job);
    struct dot_set stable = dot_set_read(&reader, set->arena);
    struct view from = reader.failed ? ALL_KEYS.end : read_bytes(&reader, reader_left(&reader));
    struct key_range range = range_overlap((struct key_range){from, ALL_KEYS.end}, ALL_KEYS);
    struct tree_cursor cursor;
    while (tree_search(&cursor, &set->trees[ORSET_ELEMENTS], range, has_hidden, NULL, SIZE_MAX) == TREE_SEARCH_FOUND) {
        struct key_range found = range_of_key(cursor.key, set->arena);
        struct cell cell = orset_decode_cell(set, ORSET_ELEMENTS, found.first, cursor.value);
        if (has_only_stable_leftovers(cell, stable)) {
            (void)take_dot(write);
            orset_put_cell(set, found.first, cell, (struct cell){0});
            orset_write_touch(write, found);
        }
        range.first = found.end;
        if (orset_step_is_full(set)) {
            *job = purge_job(stable, range.first, set->arena);
            return;
        }
    }
    *job = (struct view){0};
}

void orset_write_upkeep(struct orset_write *write) {
    const struct view *jobs = write->set->header.jobs;
    if (jobs[ORSET_JOB_RESETS].size > 0) {
        write_resets(write);
    } else if (jobs[ORSET_JOB_PURGE].size > 0) {
        purge_resets(write);
    } else if (jobs[ORSET_JOB_RECLAIM].size > 0) {
        reclaim_fields(write);
    }
}
