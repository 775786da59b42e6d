/* Finds stream entries by the dots of the writes that added them, without reading the rest of the stream. */
#ifndef GRAMME_ORSET_SEARCH_H
#define GRAMME_ORSET_SEARCH_H

#include "orset/orset.h"
#include "tree/cursor.h"

struct entry_search {
    struct dot_set dots;
    /* Optional: a dot and its time. The later dots of that writer are not older, which narrows the search. */
    struct dot known;
    struct hybrid_time known_time;
    size_t loaded_bytes_max; /* the search pauses once the view has loaded this much */
};

/* Finds the first entry from the name `first` to `last`, both included, that has a version with one of the dots. After
 * a pause, `ret_name` is where to continue. That can be shorter or longer than a whole name. */
enum tree_search_result orset_search_entries(struct orset *set, const struct entry_search *search, struct view first,
                                             struct view last, struct view *ret_name);

#endif
