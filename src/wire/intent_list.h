/* The intent list of a partition with linearizable keys (consensus/leader.h). Replicas store it and send it whole:
 *
 *     term, varint round, varint time, u64 latest timestamp, varint oldest epoch, sized intents, [rewinds]
 *
 * The top bit of the time says that a u8 count of rewinds follows, each with a varint time and a u64 timestamp.
 * A term is a varint counter, a node id and the u64 incarnation of that node. An intent is a u8 kind (with the top bit
 * set for the write of a transaction), a varint epoch, the fields of its kind, and then a sized key and a sized delta
 * for each key that it writes. If the second bit of the kind is set, sized receipts come before the keys. */
#ifndef GRAMME_WIRE_INTENT_LIST_H
#define GRAMME_WIRE_INTENT_LIST_H

#include "base/codec.h"
#include "version/clock.h"

/* All zeros is less than every term of a leader. */
struct term {
    uint64_t counter;
    struct node_id node;
    uint64_t run;
};

/* All terms that begin under that version of the table of keyspaces have greater counters. */
static inline uint64_t term_counter_floor(uint64_t keyspaces_version) {
    return keyspaces_version << 32;
}

int term_compare(const struct term *a, const struct term *b);
void term_write(struct buffer *buffer, const struct term *term);
struct term term_read(struct reader *reader);

enum { REWINDS_MAX = 8 };

/* The list's time was set back (consensus/expiry_time.h). */
struct rewind {
    struct wall_time from;
    struct hybrid_time written_until; /* earlier writes have no later timestamp, and later writes no earlier one */
};

struct intent_list {
    struct term term;
    uint64_t round;
    struct wall_time time;     /* whatever was due by then has expired for good */
    struct hybrid_time latest; /* of all writes that the partition's leaders have proposed */
    uint64_t oldest_epoch;     /* of its intents */
    struct view intents;
    uint8_t rewind_count;
    struct rewind rewinds[REWINDS_MAX]; /* the oldest is first, and has the greatest time */
};

/* Whether `a` replaces `b`. */
bool intent_list_is_later(const struct intent_list *a, const struct intent_list *b);
void intent_list_write(struct buffer *buffer, const struct intent_list *list);
/* Borrows from the reader, and does not look into the intents. */
struct intent_list intent_list_read(struct reader *reader);

/* The values are stored and sent. */
enum intent_kind {
    INTENT_WRITE = 1,    /* committed once the list is chosen */
    INTENT_PREPARED = 2, /* its transaction's primary partition decides */
    INTENT_RECORD = 3,   /* its transaction has committed, and some participants may not know; it has no keys */
};

/* One attempt to commit a transaction. It is named after one of its locks in the primary partition, so that the primary
 * can find and release that lock. */
struct transaction_id {
    struct partition primary;
    uint64_t lock;
    struct hybrid_time locked_at; /* tells the lock from one with the same id in another process */
};

static inline bool transaction_id_equal(struct transaction_id a, struct transaction_id b) {
    return a.primary.value == b.primary.value && a.lock == b.lock && a.locked_at.value == b.locked_at.value;
}

void transaction_id_write(struct buffer *buffer, struct transaction_id id);
struct transaction_id transaction_id_read(struct reader *reader);

struct intent_body {
    enum intent_kind kind;
    bool is_of_transaction;            /* on several keys; true for all but a WRITE */
    uint64_t epoch;                    /* the garbage-collection epoch in which its keys were read */
    struct transaction_id transaction; /* PREPARED, RECORD */
    struct view participants;          /* RECORD: a u16 for each partition */
    struct view receipts;              /* WRITE (wire/attempt_message.h) */
    struct view writes;
};

struct intent_write {
    struct view key;
    struct view delta; /* an encoded object that any replica can merge */
};

/* Writes all but `writes`, which the caller appends. */
void intent_body_begin(struct buffer *buffer, const struct intent_body *body);
bool intent_body_decode(struct view bytes, struct intent_body *ret_body);
void intent_write_add(struct buffer *buffer, const struct intent_write *write);
/* Returns false after the last write, or at a malformed one. */
bool intent_write_read(struct reader *writes, struct intent_write *ret_write);

#endif
