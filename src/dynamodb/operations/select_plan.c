#include "dynamodb/operations/select_plan.h"

#include "base/sort.h"
#include "items/text.h"

/* AND multiplies alternatives, so a short clause can have millions. The budget allows about 10,000 short keys. */
enum { EXPANSION_BYTES_MAX = 2 * 1024 * 1024, COMPARISON_BYTES = 64 };

struct planner {
    const struct table_index *index;
    struct arena *arena;
    uint32_t key_count; /* conditions on later key attributes are left to the filter */
    size_t expanded_bytes;
    bool is_descending[KEYS_MAX];
};

struct key_range {
    const struct planner *planner;
    struct attribute values[KEYS_MAX]; /* missing for an attribute without an equality */
    struct range_read read;
};

/* ---- alternatives: a series of conjunctions, or NULL for a condition that allows any key ---- */

static struct expression *new_series(const struct planner *planner) {
    return expression_new(EXPRESSION_SERIES, NULL, NULL, planner->arena);
}

static struct expression *alternatives_of_comparison(const struct planner *planner, struct expression *comparison) {
    const uint32_t place = index_key_place(planner->index, key_comparison_subject(comparison));
    const bool is_partition_key = place < planner->index->partition_key_count;
    const bool is_equality = comparison->kind == EXPRESSION_EQUAL;
    if (place >= planner->key_count || (is_partition_key && !is_equality)) {
        return NULL;
    }
    const struct key_attribute *key = &planner->index->keys[place];
    for (uint32_t i = 1; i < comparison->count; i++) {
        const struct attribute value = comparison->operands[i]->value;
        if (value.type != key->type || key_value_problem(key, is_partition_key, value, planner->arena).size > 0) {
            return is_equality ? new_series(planner) : NULL;
        }
    }
    return expression_new(EXPRESSION_SERIES, comparison, NULL, planner->arena);
}

static size_t bytes_of(const struct expression *expression) {
    size_t bytes = expression->kind == EXPRESSION_VALUE ? COMPARISON_BYTES + expression->value.bytes.size : 0;
    for (uint32_t i = 0; i < expression->count; i++) {
        bytes += bytes_of(expression->operands[i]);
    }
    return bytes;
}

/* Once the budget is spent, the second condition is left to the filter. */
static struct expression *alternatives_of_both(struct planner *planner, struct expression *a, struct expression *b) {
    if (a == NULL || b == NULL || planner->expanded_bytes > EXPANSION_BYTES_MAX) {
        return a != NULL ? a : b;
    }
    planner->expanded_bytes += bytes_of(a) * b->count + bytes_of(b) * a->count;
    if (planner->expanded_bytes > EXPANSION_BYTES_MAX) {
        return a;
    }
    struct expression *pairs = new_series(planner);
    for (uint32_t i = 0; i < a->count; i++) {
        for (uint32_t k = 0; k < b->count; k++) {
            expression_add(pairs, expression_new(EXPRESSION_AND, a->operands[i], b->operands[k], planner->arena),
                           planner->arena);
        }
    }
    return pairs;
}

static struct expression *alternatives_of(struct planner *planner, struct expression *condition) {
    struct expression **operands = condition->operands;
    if (condition->kind == EXPRESSION_AND) {
        struct expression *all = NULL;
        for (uint32_t i = 0; i < condition->count; i++) {
            all = alternatives_of_both(planner, all, alternatives_of(planner, operands[i]));
        }
        return all;
    }
    const bool is_in = condition->kind == EXPRESSION_IN;
    if (!is_in && condition->kind != EXPRESSION_OR) {
        return alternatives_of_comparison(planner, condition);
    }
    struct expression *any = new_series(planner);
    for (uint32_t i = is_in ? 1 : 0; i < condition->count; i++) {
        struct expression *some = alternatives_of(
            planner, is_in ? expression_new(EXPRESSION_EQUAL, operands[0], operands[i], planner->arena) : operands[i]);
        if (some == NULL) {
            return NULL;
        }
        /* Copying the shorter series keeps deeply nested ORs from taking quadratic memory. */
        const struct expression *fewer = some->count > any->count ? any : some;
        any = fewer == any ? some : any;
        for (uint32_t k = 0; k < fewer->count; k++) {
            expression_add(any, fewer->operands[k], planner->arena);
        }
    }
    return any;
}

/* ---- ranges ---- */

/* Returns false if the alternative does not name a partition key. A contradiction gives an empty range. */
static bool set_range(struct key_range *range, struct expression *alternative, struct arena *scratch) {
    const struct table_index *index = range->read.index;
    struct expression *parts = expression_new(EXPRESSION_SERIES, NULL, NULL, scratch);
    conjuncts_add(parts, alternative, scratch);
    for (uint32_t i = 0; i < parts->count; i++) {
        struct expression *part = parts->operands[i];
        if (part->kind == EXPRESSION_EQUAL) {
            range->values[index_key_place(index, key_comparison_subject(part))] = part->operands[1]->value;
        }
    }
    uint32_t fixed = 0;
    while (fixed < index->key_count && attribute_exists(range->values[fixed])) {
        fixed++;
    }
    if (fixed < index->partition_key_count) {
        return false;
    }
    struct range_read *read = &range->read;
    range_set_key(read, range->values, fixed, NULL, scratch);
    for (uint32_t i = 0; i < parts->count; i++) {
        struct expression *part = parts->operands[i];
        const uint32_t place = index_key_place(index, key_comparison_subject(part));
        struct range_read allowed = *read;
        if (place <= fixed) {
            range_set_key(&allowed, range->values, place, part, scratch);
        }
        read->first = view_compare(allowed.first, read->first) > 0 ? allowed.first : read->first;
        read->end = view_compare(allowed.end, read->end) < 0 ? allowed.end : read->end;
    }
    read->first = arena_copy(range->planner->arena, read->first);
    read->end = arena_copy(range->planner->arena, read->end);
    return true;
}

/* Returns NULL if the clause needs a scan. */
static struct key_range *ranges_of(struct planner *planner, struct expression *where, const struct range_read *read,
                                   size_t *ret_count) {
    const struct expression *alternatives = where != NULL ? alternatives_of(planner, where) : NULL;
    if (alternatives == NULL) {
        return NULL;
    }
    struct key_range *ranges = ARENA_ARRAY(planner->arena, struct key_range, alternatives->count + 1);
    struct arena scratch = {0};
    bool has_keys = true;
    *ret_count = 0;
    for (uint32_t i = 0; i < alternatives->count && has_keys; i++) {
        struct key_range *range = &ranges[*ret_count];
        *range = (struct key_range){.planner = planner, .read = *read};
        has_keys = set_range(range, alternatives->operands[i], &scratch);
        *ret_count += range_is_empty(&range->read) ? 0 : 1;
        arena_reset(&scratch);
    }
    arena_release(&scratch);
    return has_keys ? ranges : NULL;
}

/* ---- order ---- */

static bool key_varies(const struct key_range *ranges, size_t count, uint32_t place) {
    for (size_t i = 0; i < count; i++) {
        if (!attribute_exists(ranges[i].values[place]) ||
            !attribute_equal(ranges[i].values[place], ranges[0].values[place])) {
            return true;
        }
    }
    return false;
}

/* Sets the directions, and returns the problem if the index cannot give the order. A sort key has one direction, which
 * is kept at its first attribute. */
static struct view choose_order(struct planner *planner, const struct statement *statement,
                                const struct key_range *ranges, size_t count) {
    const struct table_index *index = planner->index;
    const uint32_t sort_place = index->partition_key_count;
    const struct order_term *terms[KEYS_MAX] = {NULL};
    for (size_t i = statement->order_count; i-- > 0;) {
        const struct order_term *term = &statement->order[i];
        const uint32_t place = index_key_place(index, term->name);
        if (place == index->key_count) {
            return FORMAT(planner->arena, "Variable reference % in ORDER BY clause must be part of the primary key",
                          term->name);
        }
        terms[place] = term;
        planner->is_descending[sort_place] = term->is_descending;
    }
    const struct order_term *previous = NULL;
    struct view skipped = VIEW("");
    for (uint32_t place = 0; place < index->key_count; place++) {
        const struct order_term *term = terms[place];
        previous = place == sort_place ? NULL : previous;
        if (!key_varies(ranges, count, place)) {
            continue;
        }
        if (term == NULL) {
            skipped = index->keys[place].name;
        } else if (skipped.size > 0) {
            return FORMAT(
                planner->arena,
                "Must have the key % in ORDER BY clause when the WHERE clause allows more than one value of it",
                skipped);
        } else if (previous != NULL &&
                   (term < previous || (place > sort_place && term->is_descending != previous->is_descending))) {
            return VIEW(
                "ORDER BY must list the attributes of a key in their order, and those of a sort key in one direction");
        } else {
            planner->is_descending[place < sort_place ? place : sort_place] = term->is_descending;
            previous = term;
        }
    }
    return VIEW("");
}

/* Ranges must be merged if a term of the sort key comes before one of the partition key. Attributes with only one value
 * do not count. choose_order() has checked the terms. */
static struct merge_order choose_merge(const struct table_index *index, const struct statement *statement,
                                       const struct key_range *ranges, size_t count) {
    struct merge_order order = {0};
    bool is_listed[KEYS_MAX] = {false};
    bool has_sort_term = false;
    bool interleaves = false;
    for (size_t i = 0; i < statement->order_count; i++) {
        const uint32_t place = index_key_place(index, statement->order[i].name);
        if (!is_listed[place] && key_varies(ranges, count, place)) {
            order.terms[order.count++] = (struct merge_term){place, statement->order[i].is_descending};
            has_sort_term = has_sort_term || place >= index->partition_key_count;
            interleaves = interleaves || (has_sort_term && place < index->partition_key_count);
        }
        is_listed[place] = true;
    }
    return interleaves ? order : (struct merge_order){0};
}

static int compare_ranges(const void *first, const void *second) {
    const struct key_range *a = first;
    const struct key_range *b = second;
    for (uint32_t place = 0; place < a->read.index->partition_key_count; place++) {
        const int order = view_compare(a->values[place].bytes, b->values[place].bytes);
        if (order != 0) {
            return a->planner->is_descending[place] ? -order : order;
        }
    }
    return a->read.is_backwards ? view_compare(b->read.end, a->read.end) : view_compare(a->read.first, b->read.first);
}

/* ---- the plan ---- */

static void add_range(struct select_plan *plan, const struct range_read *range) {
    struct range_read *last = plan->count > 0 ? &plan->ranges[plan->count - 1] : NULL;
    if (last == NULL || view_compare(range->first, last->end) >= 0 || view_compare(last->first, range->end) >= 0) {
        plan->ranges[plan->count++] = *range;
        return;
    }
    last->first = view_compare(range->first, last->first) < 0 ? range->first : last->first;
    last->end = view_compare(range->end, last->end) > 0 ? range->end : last->end;
}

struct select_plan select_plan_make(const struct statement *statement, const struct range_read *read,
                                    struct arena *arena) {
    const struct table_index *index = read->index;
    struct planner planner = {.index = index, .arena = arena, .key_count = index->key_count};
    size_t count = 0;
    struct key_range *ranges = ranges_of(&planner, statement->where, read, &count);
    if (ranges == NULL && planner.expanded_bytes > EXPANSION_BYTES_MAX) {
        planner = (struct planner){.index = index, .arena = arena, .key_count = index->partition_key_count};
        ranges = ranges_of(&planner, statement->where, read, &count);
    }
    struct select_plan plan = {.ranges = ARENA_ARRAY(arena, struct range_read, count + 1), .is_scan = ranges == NULL};
    if (ranges == NULL) {
        add_range(&plan, read);
        range_set_segment(plan.ranges, 0, 1, arena);
        if (statement->order_count > 0) {
            plan.problem = VIEW("Must have WHERE clause in the statement when using ORDER BY clause, and it must name "
                                "the partition key");
        }
        return plan;
    }
    plan.problem = choose_order(&planner, statement, ranges, count);
    if (plan.problem.size > 0) {
        return plan;
    }
    plan.merge = choose_merge(index, statement, ranges, count);
    for (size_t i = 0; i < count; i++) {
        ranges[i].read.is_backwards = planner.is_descending[index->partition_key_count];
    }
    ranges = sort_stable(ranges, count, sizeof(*ranges), compare_ranges, arena);
    for (size_t i = 0; i < count; i++) {
        ranges[i].read.partition_key = ranges[i].values;
        add_range(&plan, &ranges[i].read);
    }
    return plan;
}

static bool start_merge_after(struct select_plan *plan, struct attribute key, struct view name, struct arena *arena) {
    const size_t count = plan->count;
    bool has_partition = false;
    plan->count = 0;
    for (size_t i = 0; i < count; i++) {
        struct range_read range = plan->ranges[i];
        has_partition = has_partition || view_starts_with(name, view_slice(range.first, 0, range.partition_bytes));
        range_merge_start_after(&plan->merge, &range, key, arena);
        if (!range_is_empty(&range)) {
            plan->ranges[plan->count++] = range;
        }
    }
    return has_partition;
}

/* The key need not be within a range, because a client's token can name an item between two ranges. */
bool select_plan_start_after(struct select_plan *plan, struct attribute key, struct arena *arena) {
    const struct view name =
        plan->count > 0 ? row_of_item(plan->ranges->table, plan->ranges->index, key, arena) : VIEW("");
    if (name.size == 0) {
        return false;
    }
    if (plan->merge.count > 0) {
        return start_merge_after(plan, key, name, arena);
    }
    const struct view end = row_prefix_end(name, arena);
    bool is_in_partition = false;
    for (; plan->count > 0; plan->ranges++, plan->count--) {
        const bool was_in_partition = is_in_partition;
        struct range_read *range = plan->ranges;
        const bool goes_further =
            range->is_backwards ? view_compare(range->first, name) < 0 : view_compare(range->end, end) > 0;
        is_in_partition = view_starts_with(name, view_slice(range->first, 0, range->partition_bytes));
        if (is_in_partition ? goes_further : was_in_partition) {
            (void)range_start_after(range, key, arena);
            return true;
        }
    }
    return is_in_partition;
}
