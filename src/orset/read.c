#include "orset/read.h"

#include "orset/ttl/expiries.h"
#include "orset/scores.h"
#include "tree/cursor.h"

uint64_t orset_live_count(const struct orset *set) {
    enum value_type kind = orset_header_kind(&set->header);
    uint64_t stored = kind == VALUE_TOMBSTONE ? 0 : orset_count(set, kind);
    uint64_t expired = kind == VALUE_FIELD ? set->expired_count : 0;
    return stored > expired ? stored - expired : 0;
}

struct wall_time orset_expires_at(const struct orset *set, struct wall_time now) {
    const struct wall_time at = registers_ttl(&set->header.state.registers).next.ttl.at;
    return expiry_is_due(at, now) ? (struct wall_time){0} : at;
}

struct cell orset_find(struct orset *set, enum value_type kind, struct view name) {
    return orset_get_cell(set, element_key(kind, name, set->arena));
}

static uint64_t count_before(const struct orset *set, enum value_type kind) {
    uint64_t count = 0;
    for (int other = KIND_FIRST; other < (int)kind; other++) {
        count += orset_count(set, (enum value_type)other);
    }
    return count;
}

uint64_t orset_rank(struct orset *set, enum value_type kind, struct view key) {
    uint64_t rank = tree_rank(&set->trees[ORSET_ELEMENTS], key);
    return rank > count_before(set, kind) ? rank - count_before(set, kind) : 0;
}

uint64_t orset_score_rank(struct orset *set, struct view key) {
    return tree_rank(&set->trees[ORSET_SCORES], key);
}

static bool read_element(struct orset *set, const struct tree_cursor *cursor, struct named_element *ret_element) {
    struct cell cell = orset_decode_cell(set, ORSET_ELEMENTS, cursor->key, cursor->value);
    if (cell.count == 0) {
        return false;
    }
    ret_element->name = arena_copy(set->arena, element_key_name(cursor->key));
    return cell_show(cell, element_key_kind(cursor->key), ret_element->name, set->arena, &ret_element->shown);
}

static bool read_score(struct orset *set, const struct tree_cursor *cursor, struct named_element *ret_element) {
    struct view member;
    double score;
    if (!score_entry_read(cursor->key, cursor->value, &score, &member)) {
        tree_report_damage(&set->trees[ORSET_SCORES], cursor->key);
        return false;
    }
    *ret_element = (struct named_element){arena_copy(set->arena, member),
                                          {.bytes = arena_copy(set->arena, view_of(&score, sizeof(score)))}};
    return true;
}

static_assert((int)VALUE_FIELD == (int)KIND_FIRST, "the ranks of fields are ranks in the whole tree");

static uint64_t read_lasting_fields(struct orset *set, uint64_t rank, uint64_t count,
                                    struct named_element *ret_elements) {
    struct tree *tree = &set->trees[ORSET_ELEMENTS];
    struct tree_cursor cursor;
    uint64_t read = 0;
    while (read < count &&
           ((read > 0 && tree_next_in_leaf(&cursor)) || tree_seek_unflagged(&cursor, tree, rank + read))) {
        read += read_element(set, &cursor, &ret_elements[read]) && ret_elements[read].shown.expires_at.ms == 0 ? 1 : 0;
    }
    if (orset_status(set) == FOREST_WAITING) {
        tree_prefetch_unflagged(tree, rank, count);
    }
    return read;
}

/* It goes on after a missing node, so that it asks for the nodes of all its fields at once. */
static uint64_t read_expiring_fields(struct orset *set, uint64_t rank, uint64_t count,
                                     struct named_element *ret_elements) {
    struct expiring_field *fields = ARENA_ARRAY(set->arena, struct expiring_field, count);
    count = expiries_read(set, set->expired_count + rank, count, fields);
    for (uint64_t i = 0; i < count; i++) {
        struct view name = ret_elements[i].name = fields[i].name;
        if (!cell_show(orset_find(set, VALUE_FIELD, name), VALUE_FIELD, name, set->arena, &ret_elements[i].shown)) {
            expiries_report_damage(set, fields[i]);
        }
    }
    return orset_status(set) == FOREST_COMPLETE ? count : 0;
}

static uint64_t read_live_fields(struct orset *set, uint64_t rank, uint64_t count, struct named_element *ret_elements) {
    uint64_t lasting = orset_count(set, VALUE_FIELD) - set->header.expiring_count;
    if (rank >= lasting) {
        return read_expiring_fields(set, rank - lasting, count, ret_elements);
    }
    uint64_t wanted = count < lasting - rank ? count : lasting - rank;
    uint64_t read = read_lasting_fields(set, rank, wanted, ret_elements);
    return read < wanted ? read : read + read_expiring_fields(set, 0, count - read, ret_elements + read);
}

uint64_t orset_read(struct orset *set, enum value_type kind, enum orset_order order, uint64_t rank, uint64_t count,
                    struct named_element *ret_elements) {
    if (order == ORDER_OF_LIVE && kind == VALUE_FIELD && set->expired_count > 0) {
        return read_live_fields(set, rank, count, ret_elements);
    }
    struct tree *tree = &set->trees[order == ORDER_OF_SCORES ? ORSET_SCORES : ORSET_ELEMENTS];
    uint64_t left = rank < orset_count(set, kind) ? orset_count(set, kind) - rank : 0;
    uint64_t first = rank + (order == ORDER_OF_SCORES ? 0 : count_before(set, kind));
    uint64_t read = 0;
    struct tree_cursor cursor;
    count = count < left ? count : left;
    bool has_entry = count > 0 && tree_seek_rank(&cursor, tree, first);
    while (has_entry) {
        bool is_visible = order == ORDER_OF_SCORES ? read_score(set, &cursor, &ret_elements[read])
                                                   : read_element(set, &cursor, &ret_elements[read]);
        read += is_visible ? 1 : 0;
        /* A seek by rank skips any number of hidden cells at once. */
        has_entry = read < count && (is_visible ? tree_next(&cursor) : tree_seek_rank(&cursor, tree, first + read));
    }
    /* A command may be walking in either direction, and starts again after each wait. Asking for as much again as it
     * has read keeps its total work linear. */
    uint64_t ahead = set->elements_read;
    set->elements_read += read;
    if (orset_status(set) == FOREST_WAITING) {
        uint64_t from = first > ahead ? first - ahead : 0;
        tree_prefetch_ranks(tree, from, first + count + ahead - from);
    }
    return read;
}
