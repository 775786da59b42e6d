/* Merges the ranges of several partition keys, for a SELECT whose ORDER BY has the sort key before the partition key.
 */
#ifndef GRAMME_DYNAMODB_OPERATIONS_RANGE_MERGE_H
#define GRAMME_DYNAMODB_OPERATIONS_RANGE_MERGE_H

#include "dynamodb/operations/range_read.h"

struct merge_term {
    uint32_t place; /* in the index's keys */
    bool is_descending;
};

/* The terms must tell any two partition keys apart, and agree with the order in which each one's rows are read. */
struct merge_order {
    struct merge_term terms[KEYS_MAX];
    uint32_t count;
};

/* Narrows a range to the rows that follow the item with that key in the merged order. It may become empty. */
void range_merge_start_after(const struct merge_order *order, struct range_read *range, struct attribute key,
                             struct arena *arena);
/* Like ranges_read_page(). The ranges of each partition key must be neighbours, in their order. */
bool range_merge_read_page(struct api_call *call, const struct merge_order *order, const struct range_read *ranges,
                           size_t count, struct range_page *page);

#endif
