/* Converts between elements as the values of an object (version/element.h) and as cells. */
#ifndef GRAMME_ORSET_PART_VALUES_H
#define GRAMME_ORSET_PART_VALUES_H

#include "orset/update.h"

/* `ttl` is that of the whole collection. The version borrows the value's bytes. */
struct version version_of_value(const struct value *value, struct expiry ttl);
/* One piece over all keys, with the object's context and its elements, apart from counters. */
struct update update_of_values(const struct object *object, struct arena *arena);
/* If a DEL or SET has ended the single TTL in the object's update, records that as a TTL_DELETED claim instead. A write
 * on a copy without a part has seen no claim, so it must not override any. */
void update_claim_deletion(struct update *update, const struct object *object, struct arena *arena);
/* The context still covers them, so that an older copy of the object cannot bring them back as values. */
struct object object_without_tree_values(const struct object *object, struct arena *arena);

#endif
