#include "types/orset_source.h"

#include "base/mutant.h"
#include "base/pacer.h"
#include "base/sort.h"
#include "orset/client_context.h"
#include "orset/read.h"
#include "orset/scores.h"
#include "types/encoding.h"

enum { SORTED_CHANGES_MIN = 256 };

static struct item item_of(struct view name, const struct shown_element *shown) {
    return (struct item){name,         shown->bytes,        shown->time,      shown->dot, shown->set_score,
                         shown->added, shown->has_siblings, shown->expires_at};
}

static bool find(struct element_source *source, struct view name, struct item *ret_item) {
    struct orset *set = source->set;
    struct shown_element shown;
    if (source->count == 0 || !cell_show(orset_find(set, source->kind, name), source->kind, name, set->arena, &shown) ||
        expiry_is_due(shown.expires_at, set->now)) {
        return false;
    }
    *ret_item = item_of(name, &shown);
    return true;
}

static uint32_t rank(struct element_source *source, enum element_order order, struct element_bound bound) {
    struct orset *set = source->set;
    struct view key;
    if (source->count == 0) {
        return 0;
    }
    if (order == ORDER_BY_NAME) {
        key = element_key(source->kind, bound.name, set->arena);
    } else if (bound.side == BOUND_AFTER_SCORE) {
        key = score_key_above(bound.score, set->arena);
    } else {
        key = score_key(bound.score, bound.side == BOUND_BEFORE_SCORE ? (struct view){0} : bound.name, set->arena);
    }
    key = bound.side == BOUND_AFTER_NAME ? range_of_key(key, set->arena).end : key;
    return (uint32_t)(order == ORDER_BY_NAME ? orset_rank(set, source->kind, key) : orset_score_rank(set, key));
}

static uint32_t read(struct element_source *source, enum element_order order, struct span span,
                     enum direction direction, struct item *items) {
    struct orset *set = source->set;
    struct named_element *elements = ARENA_ARRAY(set->arena, struct named_element, span_count(span));
    static const enum orset_order orders[] = {[ORDER_BY_NAME] = ORDER_OF_KEYS,
                                              [ORDER_BY_SCORE] = ORDER_OF_SCORES,
                                              [ORDER_OF_STORAGE] = ORDER_OF_LIVE,
                                              [ORDER_WITH_EXPIRED] = ORDER_OF_KEYS};
    uint32_t count = (uint32_t)orset_read(set, source->kind, orders[order], span.from, span_count(span), elements);
    for (uint32_t i = 0; i < count; i++) {
        items[direction == FORWARDS ? i : count - 1 - i] = item_of(elements[i].name, &elements[i].shown);
        pace(set->arena, PACE_COMPARISON);
    }
    return count;
}

/* It includes the expired fields. */
static uint32_t stored_count(const struct element_source *source) {
    uint64_t count = orset_count(source->set, source->kind);
    return count < UINT32_MAX ? (uint32_t)count : UINT32_MAX;
}

static uint32_t rank_of_hash(struct element_source *source, uint64_t hash) {
    struct orset *set = source->set;
    if (hash > UINT32_MAX) {
        return stored_count(source);
    }
    uint64_t below = orset_rank(set, source->kind, first_key_of_hash(source->kind, (uint32_t)hash, set->arena));
    return below < stored_count(source) ? (uint32_t)below : stored_count(source);
}

/* Clients rely on getting a compact collection in one batch. The reads double, so few long elements are loaded. */
static bool is_scanned_whole(struct element_source *source) {
    struct orset *set = source->set;
    if (source->count > encoding_compact_count_max(source->kind)) {
        return false;
    }
    struct named_element *elements = ARENA_ARRAY(set->arena, struct named_element, source->count);
    for (uint32_t rank = 0; rank < source->count; rank = 2 * rank + 1) {
        uint32_t wanted = rank + 1 < source->count - rank ? rank + 1 : source->count - rank;
        if (orset_read(set, source->kind, ORDER_OF_LIVE, rank, wanted, elements) < wanted) {
            return false;
        }
        for (uint32_t i = 0; i < wanted; i++) {
            if (!encoding_fits_compact(source->kind, source->count, elements[i].name, elements[i].shown.bytes)) {
                return false;
            }
        }
    }
    return true;
}

/* The cursor is the hash at which the batch starts. Names with the same hash are in the same batch. */
static struct scan_step scan(struct element_source *source, uint64_t cursor, uint64_t wanted) {
    struct orset *set = source->set;
    const uint32_t count = stored_count(source);
    const struct wall_time expired_by = {count > source->count ? set->now.ms : 0};
    if (expired_by.ms != 0 && cursor == 0 && (wanted >= source->count || is_scanned_whole(source))) {
        return (struct scan_step){.span = {0, source->count}};
    }
    uint32_t from = cursor == 0 ? 0 : rank_of_hash(source, cursor);
    struct named_element last;
    if (wanted >= count - from || (expired_by.ms == 0 && is_scanned_whole(source)) ||
        orset_read(set, source->kind, ORDER_OF_KEYS, from + (wanted > 0 ? wanted - 1 : 0), 1, &last) == 0) {
        return (struct scan_step){{from, count}, 0, expired_by};
    }
    uint64_t next = (uint64_t)element_key_hash(element_key(source->kind, last.name, set->arena)) + 1;
    uint32_t to = rank_of_hash(source, next);
    return (struct scan_step){{from, to}, to < count ? next : 0, expired_by};
}

static bool names_missing_total(const struct cell_past *past, struct cell cell) {
    for (uint32_t i = 0; i < past->resets.count; i++) {
        if (!cell_has_writer(cell, past->resets.items[i].dot.actor)) {
            return true;
        }
    }
    return false;
}

/* A fold keeps one total's dot. A client that saw that total before the fold would replace more than it saw, and one
 * that saw only the others would replace less. A context from after the fold has the folded amount. */
static bool predates_fold(const struct cell_past *past, struct cell cell, const struct version *folded) {
    for (uint32_t i = 0; i < past->resets.count; i++) {
        const struct total_reset *seen = &past->resets.items[i];
        if (seen->dot.actor == folded->dot.actor) {
            return !fixed_equal(seen->amount, folded->amount);
        }
    }
    return names_missing_total(past, cell);
}

/* A context with other resets than pairs for totals names counters that have since moved into the part. */
static struct context_check check_context(struct element_source *source, struct view name,
                                          const struct context *context) {
    struct orset *set = source->set;
    struct cell cell = orset_find(set, VALUE_FIELD, name);
    cell = expiry_is_due(cell_expires_at(cell), set->now) ? (struct cell){0} : cell;
    struct cell_past past = client_context_past(context, set->arena);
    struct context_check check = {.is_outdated = context->reset_count != 2 * past.resets.count};
    for (uint32_t i = 0; i < cell.count; i++) {
        const struct version *version = &cell.versions[i];
        bool is_covered = dot_set_has(past.dots, version->dot);
        check.siblings_kept += version->role == VERSION_VALUE && !is_covered ? 1 : 0;
        check.is_outdated = check.is_outdated || (version->folded > 0 && predates_fold(&past, cell, version));
    }
    return check;
}

static const struct element_source_functions functions = {find, rank, read, scan, check_context};

struct element_source *orset_source_of(struct orset *set) {
    struct element_source *source = ARENA_ARRAY(set->arena, struct element_source, 1);
    enum value_type kind = orset_header_kind(&set->header);
    uint64_t count = orset_live_count(set);
    *source = (struct element_source){&functions, kind, count < UINT32_MAX ? (uint32_t)count : UINT32_MAX, true, set};
    return source;
}

static struct dot write_change(struct orset_write *write, enum value_type kind, const struct element_change *change) {
    if (change->verb == ELEMENT_REMOVE) {
        return orset_remove(write, kind, change->name);
    }
    if (change->verb == ELEMENT_ADD) {
        return orset_increment(write, kind, change->name, change->addend);
    }
    const struct wall_time expires_at = {change->expires_at_ms};
    if (change->verb == ELEMENT_EXPIRE && !MUTANT(FIELD_TTL_REWRITES_VALUE)) {
        return orset_expire_field(write, change->name, expires_at, change->rule);
    }
    if (kind == VALUE_SCORE && change->rule != MERGE_LATEST) {
        return orset_set_score(write, change->name, change->bytes, change->rule);
    }
    if (change->follows == NULL) {
        return orset_set_expiring(write, kind, change->name, change->bytes, expires_at);
    }
    struct cell_past past = client_context_past(change->follows, write->set->arena);
    return orset_set_after(write, kind, change->name, change->bytes, &past);
}

struct hashed_change {
    uint32_t hash;
    uint32_t index;
};

static int compare_hashes(const void *a, const void *b) {
    uint32_t left = ((const struct hashed_change *)a)->hash;
    uint32_t right = ((const struct hashed_change *)b)->hash;
    return (left > right) - (left < right);
}

/* Neighbouring keys share their path through the tree, which then stays in the CPU's cache. The dots still follow the
 * command's order, because clients see the elements of a small collection in that order. */
static void write_in_key_order(struct orset_write *write, struct element_write *changes) {
    struct arena *arena = write->set->arena;
    struct hashed_change *order = ARENA_ARRAY(arena, struct hashed_change, changes->count);
    const uint64_t first = write->next;
    for (uint32_t i = 0; i < changes->count; i++) {
        order[i] = (struct hashed_change){element_name_hash(changes->changes[i].name), i};
    }
    order = sort_stable(order, changes->count, sizeof(*order), compare_hashes, arena);
    for (uint32_t i = 0; i < changes->count; i++) {
        struct element_change *change = &changes->changes[order[i].index];
        write->next = first + order[i].index;
        change->dot = write_change(write, changes->kind, change);
    }
    write->next = first + changes->count;
}

void orset_source_write(struct orset_write *write, struct hybrid_time time, struct element_write *changes) {
    orset_command_begin(write, time);
    if (changes->replaces_all) {
        (void)orset_clear(write);
    }
    for (uint32_t i = 0; i < changes->range_count; i++) {
        (void)orset_remove_names(write, changes->kind, changes->ranges[i].first, changes->ranges[i].last);
    }
    for (uint32_t i = 0; changes->kind == VALUE_FIELD && i < changes->count; i++) {
        if (changes->changes[i].verb == ELEMENT_ADD || changes->changes[i].follows != NULL) {
            orset_remove_if_expired(write, changes->changes[i].name);
        }
    }
    for (uint32_t i = 0; i < changes->count; i++) {
        if (changes->changes[i].verb == ELEMENT_ADD) {
            orset_reset_expired_totals(write, changes->kind, changes->changes[i].name);
        }
    }
    if (changes->count >= SORTED_CHANGES_MIN && changes->kind != VALUE_ITEM && changes->kind != VALUE_ENTRY) {
        write_in_key_order(write, changes);
    } else {
        for (uint32_t i = 0; i < changes->count; i++) {
            changes->changes[i].dot = write_change(write, changes->kind, &changes->changes[i]);
        }
    }
    if (changes->replaces_all) {
        orset_set_ttl(write, (struct wall_time){changes->expires_at_ms});
    }
    orset_command_end(write);
}
