/* What a transaction has written to one key, as the `changes` of a SETTLE (group_message.h):
 *
 *     u64 locked at, u64 actor, varint next dot, u64 next time, varint arrivals, varint staged tree, object */
#ifndef GRAMME_WIRE_TRANSACTIONS_KEY_DELTA_H
#define GRAMME_WIRE_TRANSACTIONS_KEY_DELTA_H

#include "base/codec.h"
#include "version/object.h"

struct key_delta {
    struct hybrid_time locked_at; /* the timestamp that the key's lock was granted with */
    struct dot next_dot;          /* the first dot of the lock's actor that the transaction has not used */
    struct hybrid_time next_time; /* the first timestamp that it has not used */
    uint32_t arrivals;            /* how many blocked clients to wake */
    uint64_t staged_tree; /* the id of the tree that replaces the elements (replica/collections/staging.h), or 0 */
    struct object object; /* which any replica can merge */
};

void key_delta_encode(struct buffer *buffer, const struct key_delta *delta);
/* Borrows from the bytes. */
bool key_delta_decode(struct view bytes, struct arena *arena, struct key_delta *ret_delta);

#endif
