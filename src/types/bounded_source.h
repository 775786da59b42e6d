/* An element source that stops returning elements once a budget is spent. Commands treat that like data that is not in
 * memory (element_source.h), so any command can be tried on a collection of any size at a bounded cost. */
#ifndef GRAMME_TYPES_BOUNDED_SOURCE_H
#define GRAMME_TYPES_BOUNDED_SOURCE_H

#include "types/element_source.h"

/* Several sources can share one. An element costs listed_element_cost(), and so does a lookup that finds none. */
struct read_budget {
    size_t cost_max;
    size_t cost;
    size_t count_max; /* of the elements that are read by rank; 0: no limit */
    size_t count;
    size_t scan_max; /* of the COUNT of a scan; 0: no limit */
};

/* The last few elements were returned although they exceeded the budget. */
static inline bool read_budget_is_exceeded(const struct read_budget *budget) {
    return budget->cost > budget->cost_max || (budget->count_max != 0 && budget->count > budget->count_max);
}

struct element_source *bounded_source_of(struct element_source *source, struct read_budget *budget,
                                         struct arena *arena);

#endif
