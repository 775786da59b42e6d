/* Turns the WHERE and ORDER BY clauses of a SELECT into the ranges of an index that it must read.
 *
 * The clause is expanded into alternatives, each a list of comparisons of key attributes that must all hold. Every
 * other condition counts as true, so the ranges cover all matching items, and the whole clause must still filter them.
 */
#ifndef GRAMME_DYNAMODB_OPERATIONS_SELECT_PLAN_H
#define GRAMME_DYNAMODB_OPERATIONS_SELECT_PLAN_H

#include "dynamodb/operations/range_merge.h"
#include "items/statement.h"

struct select_plan {
    struct range_read *ranges; /* without overlaps, and in the order of the result unless they are merged */
    size_t count;
    struct merge_order merge; /* without terms if the ranges are read one after the other */
    bool is_scan;
    struct view problem; /* why the index cannot give that order, or empty */
};

/* Each range is a copy of `read` with its own bounds and direction. */
struct select_plan select_plan_make(const struct statement *statement, const struct range_read *read,
                                    struct arena *arena);
/* Drops everything up to and including the item with that key. Returns false if the plan lacks its partition key. */
bool select_plan_start_after(struct select_plan *plan, struct attribute key, struct arena *arena);

#endif
