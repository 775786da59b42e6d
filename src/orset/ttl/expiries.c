#include "orset/ttl/expiries.h"

#include "tree/cursor.h"

/* Fields are spread by their hashes, so a longer run of removed fields means that few others are left. */
enum { REMOVED_ONE_BY_ONE_MAX = 256 };

static struct view key_of(struct expiring_field field, struct arena *arena) {
    size_t size = sizeof(uint64_t) + field.name.size;
    struct buffer key = {.data = arena_take(arena, size), .capacity = size};
    write_u64(&key, __builtin_bswap64(field.expires_at.ms));
    write_bytes(&key, field.name);
    return buffer_view(&key);
}

/* ---- reading ---- */

uint64_t expiries_count_until(struct orset *set, struct wall_time time) {
    const struct orset_header *header = &set->header;
    if (time.ms < header->field_expiries.first.ms) {
        return 0;
    }
    if (time.ms >= header->field_expiries.last.ms) {
        return header->expiring_count;
    }
    const struct expiring_field bound = {.expires_at = {time.ms + 1}};
    uint64_t count = tree_rank(&set->trees[ORSET_EXPIRIES], key_of(bound, set->arena));
    return count < header->expiring_count ? count : header->expiring_count;
}

uint64_t expiries_read(struct orset *set, uint64_t rank, uint64_t count, struct expiring_field *ret_fields) {
    struct tree *tree = &set->trees[ORSET_EXPIRIES];
    struct tree_cursor cursor;
    uint64_t read = 0;
    while (read < count && (read == 0 ? tree_seek_rank(&cursor, tree, rank) : tree_next(&cursor))) {
        struct reader key = reader_of(arena_copy(set->arena, cursor.key));
        uint64_t ms = __builtin_bswap64(read_u64(&key));
        if (key.failed || ms == 0 || ms > FIELD_EXPIRY_MS_MAX) {
            tree_report_damage(tree, cursor.key);
            break;
        }
        ret_fields[read++] = (struct expiring_field){read_bytes(&key, reader_left(&key)), {ms}};
    }
    if (orset_status(set) == FOREST_WAITING) {
        tree_prefetch_ranks(tree, rank, count);
    }
    return read;
}

void expiries_report_damage(struct orset *set, struct expiring_field field) {
    if (orset_status(set) == FOREST_COMPLETE) {
        tree_report_damage(&set->trees[ORSET_EXPIRIES], key_of(field, set->arena));
    }
}

/* ---- changing ---- */

static struct wall_time time_at(struct orset *set, uint64_t rank) {
    struct expiring_field field = {0};
    (void)expiries_read(set, rank, set->header.expiring_count > 0 ? 1 : 0, &field);
    return field.expires_at;
}

/* Work on many fields asks for all the nodes that it lacks at once, as in orset_get_cell(). */
static void prefetch_if_waiting(struct orset *set, struct view key) {
    if (orset_status(set) == FOREST_WAITING) {
        (void)tree_prefetch_key(&set->trees[ORSET_EXPIRIES], key);
    }
}

static void add_entry(struct orset *set, struct expiring_field field) {
    struct field_expiries *bounds = &set->header.field_expiries;
    struct view key = key_of(field, set->arena);
    tree_put(&set->trees[ORSET_EXPIRIES], key, (struct view){0});
    prefetch_if_waiting(set, key);
    set->header.expiring_count++;
    set->expired_count += expiry_is_due(field.expires_at, set->now) ? 1 : 0;
    bounds->first = expiry_sooner(bounds->first, field.expires_at);
    bounds->last = field.expires_at.ms > bounds->last.ms ? field.expires_at : bounds->last;
}

static void remove_entry(struct orset *set, struct expiring_field field) {
    struct field_expiries *bounds = &set->header.field_expiries;
    struct view key = key_of(field, set->arena);
    if (!tree_remove(&set->trees[ORSET_EXPIRIES], key)) {
        prefetch_if_waiting(set, key);
        expiries_report_damage(set, field);
        return;
    }
    set->header.expiring_count--;
    set->expired_count -= expiry_is_due(field.expires_at, set->now) ? 1 : 0;
    if (field.expires_at.ms == bounds->first.ms) {
        bounds->first = time_at(set, 0);
    }
    if (field.expires_at.ms == bounds->last.ms) {
        bounds->last = time_at(set, set->header.expiring_count - 1);
    }
}

void expiries_update(struct orset *set, struct view key, struct cell before, struct cell after) {
    const struct view indexed_below = set->header.jobs[ORSET_JOB_EXPIRIES];
    const struct wall_time old_time = cell_expires_at(before);
    const struct wall_time new_time = cell_expires_at(after);
    if (old_time.ms == new_time.ms || (indexed_below.size > 0 && view_compare(key, indexed_below) >= 0)) {
        return;
    }
    if (new_time.ms != 0) {
        add_entry(set, (struct expiring_field){element_key_name(key), new_time});
    }
    if (old_time.ms != 0) {
        remove_entry(set, (struct expiring_field){element_key_name(key), old_time});
    }
}

void expiries_clear(struct orset *set) {
    if (!tree_is_empty(&set->trees[ORSET_EXPIRIES])) {
        (void)tree_remove_range(&set->trees[ORSET_EXPIRIES], (struct key_range){0});
    }
    set->header.expiring_count = 0;
    set->header.field_expiries = (struct field_expiries){0};
    set->header.jobs[ORSET_JOB_EXPIRIES] = (struct view){0};
    set->expired_count = 0;
}

void expiries_begin_rebuild(struct orset *set) {
    expiries_clear(set);
    set->header.jobs[ORSET_JOB_EXPIRIES] = keys_of_kind(VALUE_FIELD).first;
}

static bool has_flagged(const void *context, const struct tree_summary *summary) {
    (void)context;
    return summary->flagged > 0;
}

/* Finds the range's first field that has a TTL, and moves the start of the range past it. */
static bool take_field(struct orset *set, struct key_range *range, struct view *ret_key, struct cell *ret_cell) {
    struct tree_cursor cursor;
    if (tree_search(&cursor, &set->trees[ORSET_ELEMENTS], *range, has_flagged, NULL, SIZE_MAX) != TREE_SEARCH_FOUND ||
        !key_range_has(*range, cursor.key)) {
        return false;
    }
    const struct key_range found = range_of_key(cursor.key, set->arena);
    range->first = found.end;
    *ret_key = found.first;
    *ret_cell = orset_decode_cell(set, ORSET_ELEMENTS, found.first, cursor.value);
    set->work_bytes += found.first.size + cursor.value.size;
    return true;
}

void expiries_remove_range(struct orset *set, struct key_range range) {
    if (set->header.expiring_count == 0) {
        return;
    }
    uint64_t count = tree_summarise(&set->trees[ORSET_ELEMENTS], range).flagged;
    if (count == set->header.expiring_count && set->header.jobs[ORSET_JOB_EXPIRIES].size == 0) {
        expiries_clear(set);
        return;
    }
    if (count > REMOVED_ONE_BY_ONE_MAX) {
        expiries_begin_rebuild(set);
        return;
    }
    struct view key;
    for (struct cell cell; count > 0 && take_field(set, &range, &key, &cell); count--) {
        expiries_update(set, key, cell, (struct cell){0});
    }
}

void expiries_rebuild(struct orset *set) {
    struct view *job = &set->header.jobs[ORSET_JOB_EXPIRIES];
    struct key_range range = {*job, keys_of_kind(VALUE_FIELD).end};
    struct view key;
    *job = (struct view){0};
    for (struct cell cell; job->size == 0 && take_field(set, &range, &key, &cell);) {
        expiries_update(set, key, (struct cell){0}, cell);
        *job = orset_step_is_full(set) ? range.first : (struct view){0};
    }
}
