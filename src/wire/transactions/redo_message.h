/* A redo record: the versioned deltas of a transaction that commits in several batches (transactions/commit/redo.h). It
 * is sent and stored in pieces, each of which repeats the header:
 *
 *     u8 format (1), id (u64 run, u64 number), varint index, varint count, varint label, u64 latest time,
 *     u8 write quorum, u8 durability, u8 has condition [sized key, u64 actor, varint n], entries
 *
 * An entry is a sized key, the u64 timestamp of its lock, and a sized object.
 *
 * The lock of an entry is only sent, and never stored: its holder's id, varint last dot, varint arrivals. */
#ifndef GRAMME_WIRE_TRANSACTIONS_REDO_MESSAGE_H
#define GRAMME_WIRE_TRANSACTIONS_REDO_MESSAGE_H

#include "base/codec.h"
#include "base/identity.h"
#include "base/limits.h"
#include "ring/keyspace.h"
#include "version/object.h"

enum { REDO_FORMAT = 1, REDO_PIECES_MAX = 1 << 16 };

struct redo_id {
    uint64_t run; /* of the process that ran the transaction */
    uint64_t number;
};

/* The entries apply only if the key's collection has this dot. A dot whose `n` is 0 means no condition. */
struct redo_condition {
    struct view key;
    struct dot dot;
};

struct redo_header {
    struct redo_id id;
    uint32_t piece_count;
    uint64_t label;            /* the garbage-collection epoch in which the keys were read */
    struct hybrid_time latest; /* of all its writes */
    uint8_t write_quorum;
    enum durability durability;
    struct redo_condition condition;
};

struct redo_piece {
    struct redo_header header;
    uint32_t index;
    struct view entries; /* at least one */
};

struct redo_entry {
    struct view key;
    struct hybrid_time locked_at; /* the timestamp that the key's lock was granted with, which identifies that lock */
    struct view delta;            /* an encoded object that any replica can merge */
};

/* What a key's lock holder needs in order to treat the delta as its own write. */
struct redo_lock {
    struct node_id holder;
    struct dot last_dot; /* that the transaction has used of the lock's actor */
    uint32_t arrivals;   /* how many blocked clients to wake */
};

static inline uint64_t redo_id_hash(struct redo_id id) {
    return hash64(view_of(&id, sizeof(id)), 0);
}

static inline bool redo_id_equal(struct redo_id a, struct redo_id b) {
    return a.run == b.run && a.number == b.number;
}

void redo_id_encode(struct buffer *buffer, struct redo_id id);
bool redo_id_decode(struct view bytes, struct redo_id *ret_id);

void redo_piece_encode(struct buffer *buffer, const struct redo_piece *piece);
/* Borrows from the bytes. It checks the framing of the entries, but not their objects. */
bool redo_piece_decode(struct view bytes, struct redo_piece *ret_piece);

void redo_entry_add(struct buffer *entries, const struct redo_entry *entry);
/* Returns false after the last entry, or at a malformed one. */
bool redo_entry_read(struct reader *entries, struct redo_entry *ret_entry);

void redo_lock_add(struct buffer *locks, const struct redo_lock *lock);
/* A malformed lock fails the reader. */
struct redo_lock redo_lock_read(struct reader *locks);

#endif
