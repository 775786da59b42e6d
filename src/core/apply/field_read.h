/* Two reads of a hash's fields. The client's node gets only the header of a collection part, so it cannot find their
 * answers in the object itself. GRAMME.HGET reads the siblings of one field:
 *
 *      operation.value = sized key, name of the field
 *      result.object   = (sized sibling)*
 *      result.context  = the field's context
 *
 * If the key does not show a hash that is stored in its part, the result has the key's object and no context.
 *
 * A WATCH of a hash with field TTLs gets the key's object, and as its context the u64 time of the next expiry. */
#ifndef GRAMME_CORE_APPLY_FIELD_READ_H
#define GRAMME_CORE_APPLY_FIELD_READ_H

#include "apply/apply.h"

static inline bool field_read_applies(const struct operation *operation, const struct object *object) {
    return operation->kind == OPERATION_READ && (operation->flags & OPERATION_AT_FIRST) == 0 &&
           operation->value.size > 0 && object->collection != NULL;
}

static inline bool watch_read_applies(const struct operation *operation, const struct object *object) {
    return operation_is_watch(operation) && object->collection != NULL &&
           object->collection->field_expiries.last.ms != 0;
}

/* Like apply_evaluate(), these set `failed` in the environment's trees if a node is not in memory. */
struct result watch_read(const struct object *object, const struct apply_env *env);
struct result field_read(const struct object *object, const struct operation *operation, const struct apply_env *env);

#endif
