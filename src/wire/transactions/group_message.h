/* What transactions and the holders of their keys tell each other (transactions/transactions.h), as operations carry
 * it. */
#ifndef GRAMME_WIRE_TRANSACTIONS_GROUP_MESSAGE_H
#define GRAMME_WIRE_TRANSACTIONS_GROUP_MESSAGE_H

#include "base/arena.h"
#include "base/codec.h"
#include "version/object.h"

/* The answer to LOCK: the key as it was read. */
struct held_message {
    uint64_t hold;
    struct node_id holder;
    uint8_t holder_shard;
    struct stamp stamp; /* of the first write on it; those behind it go on from there */
    struct view object; /* encoded; empty: absent */
};

void held_message_encode(struct buffer *buffer, const struct held_message *message);
/* Borrows from the bytes; arrays lie in the arena. */
bool held_message_decode(struct view bytes, struct held_message *ret_message);

/* The value of SETTLE: one of these for each key. */
struct settle_part {
    uint64_t hold;
    struct view key;
    struct view changes; /* a delta (key_delta.h); empty: the key is only unlocked */
};

/* A SETTLE that `is_decided` follows a redo record (transactions/commit/redo.h), so its changes will be written even if
 * the SETTLE fails. */
void settle_add(struct buffer *buffer, const struct settle_part *part);
/* False behind the last one; look at reader_finished() then. */
bool settle_read(struct reader *reader, struct settle_part *ret_part);
/* It changes nothing: nobody waits for its answer, and whoever holds the keys must not do so for ever. */
bool settle_lets_go(struct view value);

#endif
