#include "orset/scores.h"

#include "tree/cursor.h"

/* Members are spread by their hashes, so a longer run of removed members means that few others are left. */
enum { REMOVED_ONE_BY_ONE_MAX = 256 };

#define SIGN_BIT (UINT64_C(1) << 63)

/* Negative zero sorts as zero. The entry's value remembers its sign. */
#define NEGATIVE_ZERO VIEW("-")

static uint64_t bits_of(double score) {
    uint64_t bits;
    memcpy(&bits, &score, sizeof(bits));
    return bits;
}

static uint64_t ordered_bits(double score) {
    uint64_t bits = bits_of(score) == SIGN_BIT ? 0 : bits_of(score);
    return (bits & SIGN_BIT) != 0 ? ~bits : bits | SIGN_BIT;
}

static struct view key_of_bits(uint64_t ordered, struct view member, struct arena *arena) {
    uint8_t *key = arena_take(arena, SCORE_BYTES + member.size);
    ordered = htobe64(ordered);
    memcpy(key, &ordered, SCORE_BYTES);
    view_store(key + SCORE_BYTES, member);
    return view_of(key, SCORE_BYTES + member.size);
}

struct view score_key(double score, struct view member, struct arena *arena) {
    return key_of_bits(ordered_bits(score), member, arena);
}

struct view score_key_above(double score, struct arena *arena) {
    return key_of_bits(ordered_bits(score) + 1, (struct view){0}, arena);
}

bool score_entry_read(struct view key, struct view value, double *ret_score, struct view *ret_member) {
    uint64_t ordered;
    if (key.size < SCORE_BYTES) {
        return false;
    }
    memcpy(&ordered, key.data, SCORE_BYTES);
    ordered = be64toh(ordered);
    uint64_t bits = value.size > 0 ? SIGN_BIT : (ordered & SIGN_BIT) != 0 ? ordered & ~SIGN_BIT : ~ordered;
    memcpy(ret_score, &bits, SCORE_BYTES);
    *ret_member = view_slice(key, SCORE_BYTES, key.size - SCORE_BYTES);
    return !__builtin_isnan(*ret_score);
}

static bool score_of(struct orset *set, struct cell cell, double *ret_score) {
    struct shown_element element;
    if (!cell_show(cell, VALUE_SCORE, (struct view){0}, set->arena, &element)) {
        return false;
    }
    memcpy(ret_score, element.bytes.data, SCORE_BYTES);
    return true;
}

static void change_entry(struct orset *set, struct view key, struct cell before, struct cell after) {
    struct tree *scores = &set->trees[ORSET_SCORES];
    double old_score = 0;
    double new_score = 0;
    bool was_there = score_of(set, before, &old_score);
    bool is_there = score_of(set, after, &new_score);
    if (was_there && is_there && bits_of(old_score) == bits_of(new_score)) {
        return;
    }
    struct view old_key = was_there ? score_key(old_score, element_key_name(key), set->arena) : (struct view){0};
    struct view new_key = is_there ? score_key(new_score, element_key_name(key), set->arena) : (struct view){0};
    if (was_there) {
        (void)tree_remove(scores, old_key);
    }
    if (is_there) {
        tree_put(scores, new_key, bits_of(new_score) == SIGN_BIT ? NEGATIVE_ZERO : (struct view){0});
    }
    if (orset_status(set) == FOREST_WAITING) { /* see orset_get_cell() */
        (void)tree_prefetch_key(scores, old_key);
        (void)tree_prefetch_key(scores, new_key);
    }
}

void scores_update(struct orset *set, struct view key, struct cell before, struct cell after) {
    struct view indexed_below = set->header.jobs[ORSET_JOB_INDEX];
    if (indexed_below.size == 0 || view_compare(key, indexed_below) < 0) {
        change_entry(set, key, before, after);
    }
}

void scores_drop(struct orset *set) {
    (void)tree_remove_range(&set->trees[ORSET_SCORES], (struct key_range){0});
    set->header.jobs[ORSET_JOB_INDEX] = keys_of_kind(VALUE_SCORE).first;
}

void scores_remove_range(struct orset *set, struct key_range range) {
    struct tree *elements = &set->trees[ORSET_ELEMENTS];
    struct tree_cursor cursor;
    if (tree_is_empty(&set->trees[ORSET_SCORES])) {
        return;
    }
    uint64_t count = tree_summarise(elements, range).count;
    if (count == set->header.counts[VALUE_SCORE - KIND_FIRST]) {
        scores_drop(set);
        set->header.jobs[ORSET_JOB_INDEX] = (struct view){0};
        return;
    }
    if (count > REMOVED_ONE_BY_ONE_MAX) {
        scores_drop(set);
        return;
    }
    uint64_t rank = count > 0 ? tree_rank(elements, range.first) : 0;
    for (uint64_t i = 0; i < count && tree_seek_rank(&cursor, elements, rank + i); i++) {
        scores_update(set, cursor.key, orset_decode_cell(set, ORSET_ELEMENTS, cursor.key, cursor.value),
                      (struct cell){0});
    }
}

void scores_rebuild(struct orset *set) {
    struct view *job = &set->header.jobs[ORSET_JOB_INDEX];
    struct tree_cursor cursor;
    bool has_entry = tree_seek(&cursor, &set->trees[ORSET_ELEMENTS], *job);
    *job = (struct view){0};
    for (bool is_first = true; has_entry && key_range_has(keys_of_kind(VALUE_SCORE), cursor.key); is_first = false) {
        if (!is_first && orset_step_is_full(set)) {
            *job = arena_copy(set->arena, cursor.key);
            return;
        }
        struct cell cell = orset_decode_cell(set, ORSET_ELEMENTS, cursor.key, cursor.value);
        if (cell.count > 0) {
            change_entry(set, cursor.key, (struct cell){0}, cell);
        }
        set->work_bytes += cursor.key.size + cursor.value.size;
        has_entry = tree_next(&cursor);
    }
}
