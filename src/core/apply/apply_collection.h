/* The share of apply.h that concerns an object's collection part (orset/part.h).
 *
 * A function that returns false has met a tree node that is not in memory, unless it says otherwise. It has then set
 * `failed` in the environment's trees, and has changed nothing else. */
#ifndef GRAMME_CORE_APPLY_APPLY_COLLECTION_H
#define GRAMME_CORE_APPLY_APPLY_COLLECTION_H

#include "apply/apply.h"
#include "types/type_call.h"

/* Points the call at the part, if that is what clients see of the key. `ret_view` is the prepared view, or NULL. */
bool collection_open_call(const struct object *object, const struct apply_env *env, struct type_call *call,
                          struct orset **ret_view);
/* The result of OPERATION_READ_WHOLE: the object that clients see, with all its elements as values. */
bool collection_read_whole(const struct object *object, const struct apply_env *env, struct result *ret_result);

/* The next dot in the part for a coordinator whose record of the key has that local actor. */
struct dot collection_next_dot(const struct orset *set, uint64_t local_actor);

/* Whether the effect changes the part, or gives the object one. */
bool collection_is_affected(const struct object *object, const struct effect *effect);
/* `object` has the effect on its values already. Adds the effect on the part. `stamp` may have to move a little later.
 */
bool collection_apply_effect(struct draft *draft, struct effect *effect, const struct apply_env *env);
/* The assigned timestamp, unless the write is backdated. It is then still later than the key's writes and its expiry.
 */
struct hybrid_time collection_write_time(const struct object *object, struct hybrid_time assigned,
                                         struct hybrid_time backdated_to, struct hybrid_time flushed_until);

#endif
