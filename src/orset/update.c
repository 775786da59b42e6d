#include "orset/update.h"

#include "base/mutant.h"
#include "orset/ttl/expired.h"
#include "orset/seen.h"
#include "tree/cursor.h"

/* What a piece or a cell counts for besides its bytes, so that a limit on bytes also limits their number. */
enum { OVERHEAD_BYTES = 16 };

struct update update_of(const struct orset *set) {
    return (struct update){.state = set->header.state};
}

void update_reserve(struct update *update, uint32_t piece_count, struct arena *arena) {
    if (piece_count <= update->piece_capacity) {
        return;
    }
    struct piece *pieces = ARENA_ARRAY(arena, struct piece, piece_count);
    for (uint32_t i = 0; i < update->piece_count; i++) {
        pieces[i] = update->pieces[i];
    }
    update->pieces = pieces;
    update->piece_capacity = piece_count;
}

void update_add_piece(struct update *update, struct piece piece, struct arena *arena) {
    if (update->piece_count >= update->piece_capacity) {
        update_reserve(update, 2 * update->piece_count + 1, arena);
    }
    update->pieces[update->piece_count++] = piece;
}

static struct piece first_piece(struct orset *set, struct key_range range, enum piece_form form) {
    struct seen_interval interval = seen_first_interval(set, range);
    bool has_more = !dot_set_covers(set->header.state.context, interval.dots) && !MUTANT(SENDER_OMITS_RANGE_CONTEXTS);
    struct dot_set beyond = has_more ? interval.dots : (struct dot_set){0};
    return (struct piece){.range = interval.range, .beyond = beyond, .form = form};
}

/* Adds one tree's versions of a key, which is the piece's last key or comes after it. */
static void add_entry(struct orset *set, enum orset_tree tree, struct piece *piece, struct view key, struct view value,
                      size_t *bytes) {
    struct piece_entry *entries = (struct piece_entry *)piece->entries;
    if (piece->count == 0 || !view_equal(entries[piece->count - 1].key, key)) {
        entries = arena_grow(set->arena, entries, piece->count, sizeof(*entries));
        entries[piece->count++] = (struct piece_entry){.key = key};
    }
    struct cell *cell = &entries[piece->count - 1].cell;
    *cell = cell_union(*cell, orset_decode_cell(set, tree, key, value), set->arena);
    piece->entries = entries;
    *bytes += key.size + value.size + OVERHEAD_BYTES;
}

/* Walks one tree's cells in a range, and reads no leaf beyond its ends. */
struct walk {
    struct tree_cursor cursor;
    uint64_t left;    /* including the cell at the cursor */
    uint64_t visible; /* in the whole range */
    uint64_t rank;    /* of the first cell */
};

static void begin_walk(struct walk *walk, struct tree *tree, struct key_range range, bool needs_rank) {
    const struct tree_summary summary = tree_summarise(tree, range);
    const uint64_t count = summary.count + summary.hidden;
    walk->visible = summary.count;
    walk->rank = summary.count > 0 && needs_rank ? tree_rank(tree, range.first) : 0;
    walk->left = count > 0 && tree_seek(&walk->cursor, tree, range.first) ? count : 0;
}

/* The walk that is at the least key, or CELL_TREES if all have ended. */
static uint32_t next_walk(const struct walk *walks) {
    uint32_t next = CELL_TREES;
    for (uint32_t i = 0; i < CELL_TREES; i++) {
        if (walks[i].left > 0 &&
            (next == CELL_TREES || view_compare(walks[i].cursor.key, walks[next].cursor.key) < 0)) {
            next = i;
        }
    }
    return next;
}

static void fill_range(struct orset *set, struct piece *piece, size_t *bytes, size_t bytes_max) {
    struct walk walks[CELL_TREES];
    for (uint32_t i = 0; i < CELL_TREES; i++) {
        begin_walk(&walks[i], &set->trees[cell_tree(i)], piece->range, bytes_max != SIZE_MAX);
    }
    for (uint32_t i = next_walk(walks); i < CELL_TREES && orset_status(set) == FOREST_COMPLETE; i = next_walk(walks)) {
        struct walk *walk = &walks[i];
        struct view key = arena_copy(set->arena, walk->cursor.key);
        if (piece->count > 0 && *bytes + key.size + walk->cursor.value.size > bytes_max &&
            !view_equal(piece->entries[piece->count - 1].key, key)) {
            piece->range.end = key;
            *bytes = bytes_max;
            break;
        }
        add_entry(set, cell_tree(i), piece, key, walk->cursor.value, bytes);
        walk->left = walk->left > 1 && tree_next(&walk->cursor) ? walk->left - 1 : 0;
    }
    /* A long piece would otherwise wait for the disk once for each leaf. */
    if (orset_status(set) == FOREST_WAITING && piece->count > 0 && bytes_max != SIZE_MAX) {
        uint64_t fit = bytes_max / (*bytes / piece->count + 1) + 1;
        for (uint32_t i = 0; i < CELL_TREES; i++) {
            tree_prefetch_ranks(&set->trees[cell_tree(i)], walks[i].rank,
                                fit < walks[i].visible ? fit : walks[i].visible);
        }
    }
}

/* Shortens the piece if its cells exceed the bytes that are left. */
static void fill_piece(struct orset *set, struct piece *piece, size_t *bytes, size_t bytes_max) {
    if (!range_is_one_key(piece->range)) {
        fill_range(set, piece, bytes, bytes_max);
        return;
    }
    for (uint32_t i = 0; i < CELL_TREES; i++) {
        struct tree *tree = &set->trees[cell_tree(i)];
        struct view value;
        if (!tree_is_empty(tree) && tree_get(tree, piece->range.first, &value)) {
            add_entry(set, cell_tree(i), piece, piece->range.first, value, bytes);
        }
    }
}

static void add_counted(struct update *update, struct piece piece, struct arena *arena) {
    update_add_piece(update, piece, arena);
    update->bytes += piece.range.end.size + (piece.beyond.count + 1) * (size_t)OVERHEAD_BYTES;
}

struct view update_add_cells(struct update *update, struct orset *set, struct key_range range, size_t bytes_max) {
    do {
        struct piece piece = first_piece(set, range, PIECE_CELLS);
        fill_piece(set, &piece, &update->bytes, bytes_max);
        add_counted(update, piece, set->arena);
        range.first = piece.range.end;
    } while (!range_is_empty(range) && update->bytes < bytes_max && orset_status(set) == FOREST_COMPLETE);
    return range.first;
}

struct view update_add_digests(struct update *update, struct orset *set, struct key_range range, uint32_t few_cells,
                               size_t bytes_max) {
    do {
        struct piece piece = first_piece(set, range, PIECE_CELLS);
        struct whole_summary summary = whole_summarise(set, piece.range);
        if (summary.count <= few_cells) {
            fill_piece(set, &piece, &update->bytes, bytes_max);
        } else {
            piece.form = PIECE_DIGEST;
            piece.count = summary.count;
            piece.digest = summary.digest;
        }
        add_counted(update, piece, set->arena);
        range.first = piece.range.end;
    } while (!range_is_empty(range) && update->bytes < bytes_max && orset_status(set) == FOREST_COMPLETE);
    return range.first;
}
