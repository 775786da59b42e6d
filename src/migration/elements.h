/* Reads the elements and counters that release 0.2.0 stored as the values of an object (version/element.h). */
#ifndef GRAMME_MIGRATION_ELEMENTS_H
#define GRAMME_MIGRATION_ELEMENTS_H

#include "orset/update.h"

/* The values of one element: its concurrent versions and its counters. */
struct old_element {
    struct view key; /* in a collection part */
    const struct value *values;
    uint32_t count;
};

/* Groups values by their element, in the order of the keys. All values must be elements. */
const struct old_element *old_elements_group(const struct value *values, uint32_t count, struct arena *arena,
                                             uint32_t *ret_count);

/* The sum of the element's counters, as a running total that still needs a dot. False if it has no counter. */
bool old_element_total(const struct old_element *element, const struct object *object, struct expiry ttl,
                       struct version *ret_total);

/* An update that adds the object's live counters to a collection part, and removes nothing. The dots depend only on
 * the counters, so merging the update twice counts them once. */
struct update old_counters_as_update(const struct object *object, struct wall_time now, struct arena *arena);

#endif
