/* Synchronous operations, for the handlers of commands that run inside a transaction (`is_on_copies`). The transaction
 * locks each key, so no other writer comes between two operations, and it answers an operation before submit() returns.
 * Such a handler is straight-line code that writes its reply to the call.
 *
 * Results and values are in the turn's arena, and stay valid until the handler returns. */
#ifndef GRAMME_FRONT_TRANSACTIONS_CALL_APPLY_H
#define GRAMME_FRONT_TRANSACTIONS_CALL_APPLY_H

#include "front/call.h"
#include "wire/operation.h"

struct result call_apply(struct call *call, const struct operation *operation);
/* Applies a QUERY or an UPDATE of the collection `arguments[1]` (types/type_call.h). The result's object is its reply.
 */
struct result call_apply_command(struct call *call, enum operation_kind kind, const struct view *arguments,
                                 size_t count);

/* Replies with the error and sets `has_failed`. If the call has failed already, its first error stays the reply. */
void call_fail(struct call *call, struct view error);
/* The same for one of Gramme's own limits (wire/limit_errors.h). */
void call_fail_limit(struct call *call, struct view error);

/* Each of these fails the call if it returns false. */
bool call_check(struct call *call, const struct result *result);       /* the outcome is DONE or UNCHANGED */
bool call_check_reply(struct call *call, const struct result *result); /* and its object is not a RESP error */
bool key_write(struct call *call, const struct operation *operation);

/* Returns the value that GET would choose, or for a collection one of its kind without bytes. Returns NULL if the key
 * is absent, or after failing the call. `ret_object` may be NULL. */
const struct value *key_read(struct call *call, struct view key, struct object *ret_object);

#endif
