/* The values of OPERATION_COMMIT_STEP and OPERATION_ASK_LEADER (transactions/commit/two_phase.h, participant.h). */
#ifndef GRAMME_WIRE_TWO_PHASE_MESSAGE_H
#define GRAMME_WIRE_TWO_PHASE_MESSAGE_H

#include "wire/intent_list.h"

/* The values are sent. */
enum two_phase_step {
    /* From a transaction to the holder of its locks. UNCHANGED means that a lock has ended, and nothing was done. */
    TWO_PHASE_PREPARE = 1,
    TWO_PHASE_COMMIT,
    TWO_PHASE_ABORT,
    TWO_PHASE_RELEASE, /* ends the locks that were kept */
    /* To whichever replica leads a partition. */
    TWO_PHASE_COMMITTED,     /* from the primary to a participant */
    TWO_PHASE_QUERY,         /* from a participant to the primary: DONE means committed, and UNCHANGED aborted */
    TWO_PHASE_BARRIER,       /* DONE means that a majority's stores have every write that was acknowledged before */
    TWO_PHASE_PASS_EXPIRIES, /* the leader raises its list's time, so that keys which expired long ago can be purged */
    /* `transaction.lock` is the counter of a term. DONE means that a later term has
       begun, and that a majority has had the receipts of all earlier ones. */
    TWO_PHASE_END_TERM,
};

struct two_phase_message {
    enum two_phase_step step;
    struct transaction_id transaction;
    struct wall_time time;     /* the latest expiry that the transaction has relied on in this partition, or 0 */
    struct hybrid_time latest; /* of its writes */
    uint32_t patience_ms;      /* PREPARE: how long the participant waits before it asks for the outcome */
    bool keeps_locks; /* PREPARE, COMMIT: until a RELEASE, so that the transaction's messages come before later ones */
    struct view participants; /* COMMIT: a u16 for each other partition that has writes */
    struct view locks;        /* PREPARE, COMMIT, RELEASE */
};

struct two_phase_lock {
    uint64_t id;
    struct hybrid_time locked_at;
    struct view change; /* an encoded two_phase_change; empty if the key was only read */
};

struct two_phase_change {
    uint64_t last_dot; /* the counter of the last dot that the transaction has used */
    uint32_t arrivals; /* how many blocked clients it can serve */
    struct view delta;
};

/* Writes all but `locks`, which the caller appends. */
void two_phase_message_begin(struct buffer *buffer, const struct two_phase_message *message);
/* Borrows from the bytes. It checks the framing of the locks and changes, but not their objects. */
bool two_phase_message_decode(struct view bytes, struct two_phase_message *ret_message);
void two_phase_lock_add(struct buffer *buffer, const struct two_phase_lock *lock);
/* Returns false after the last lock, or at a malformed one. */
bool two_phase_lock_read(struct reader *locks, struct two_phase_lock *ret_lock);
/* Writes all but `delta`, which the caller appends. */
void two_phase_change_begin(struct buffer *buffer, const struct two_phase_change *change);
/* The delta is empty if the bytes are empty or malformed. */
struct two_phase_change two_phase_change_decode(struct view bytes);

#endif
