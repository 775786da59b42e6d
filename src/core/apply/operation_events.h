/* Works out the keyspace events of one operation. A command on a collection names its own (types/type_call.h), and the
 * client's node labels operations such as the two writes of a RENAME (front/notifications.h). */
#ifndef GRAMME_CORE_APPLY_OPERATION_EVENTS_H
#define GRAMME_CORE_APPLY_OPERATION_EVENTS_H

#include "apply/apply.h"

/* `object` is the key before the operation, and `outcome` and `effect` come from apply_evaluate(). */
struct key_events operation_events(const struct object *object, const struct operation *operation, enum outcome outcome,
                                   const struct effect *effect, struct wall_time now);

#endif
