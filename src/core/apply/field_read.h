/* Reads the siblings of one field of a collection part, for GRAMME.HGET. The client's node gets only the part's header,
 * so it cannot find them in the object itself.
 *
 *      operation.value = sized key, name of the field
 *      result.object   = (sized sibling)*
 *      result.context  = the field's context
 *
 * If the key does not show a hash that is stored in its part, the result has the key's object and no context. */
#ifndef GRAMME_CORE_APPLY_FIELD_READ_H
#define GRAMME_CORE_APPLY_FIELD_READ_H

#include "apply/apply.h"

static inline bool field_read_applies(const struct operation *operation, const struct object *object) {
    return operation->kind == OPERATION_READ && operation->flags == 0 && operation->value.size > 0 &&
           object->collection != NULL;
}

/* Like apply_evaluate(), this sets `failed` in the environment's trees if a node is not in memory. */
struct result field_read(const struct object *object, const struct operation *operation, const struct apply_env *env);

#endif
