/* The values of OPERATION_COMMIT_STEP and OPERATION_ASK_LEADER (transactions/commit/one_round.h, participant.h). All
 * decoders borrow from their input. */
#ifndef GRAMME_WIRE_TRANSACTIONS_COMMIT_MESSAGE_H
#define GRAMME_WIRE_TRANSACTIONS_COMMIT_MESSAGE_H

#include "wire/log/log_format.h"
#include "wire/operations/attempt.h"

/* ---- steps, from a transaction to the shard that holds its locks ---- */

/* The values are sent. DONE means that all parts are committed, or confirmed. UNCHANGED, REFUSED, NOREPLICAS and BUSY
 * mean that no part was appended. */
enum commit_step_kind {
    STEP_CONFIRM = 1, /* the transaction writes nothing */
    STEP_WRITE,       /* it has one partition */
    STEP_PREPARE,
    STEP_COMMIT, /* these two have parts without locks */
    STEP_ABORT,
};

struct commit_step {
    enum commit_step_kind kind;
    struct attempt_id id;
    uint64_t lowest_open;
    struct hybrid_time latest; /* of its writes */
    uint32_t patience_ms;      /* PREPARE: how long a leader waits before it asks for the outcome */
    bool is_unsynced;          /* all its changed keys have weak durability (consensus/leader.h) */
    bool names_read_keys;      /* its prepared entries also lock the keys that it has only read */
    bool is_urgent;            /* the followers should get the outcome at once */
    bool keeps_read_locks;     /* so that the transaction's messages come before those of a later write */
    struct view partitions;    /* the first one; and all others if the step has a part for the first */
    struct view receipts;      /* of forwarded requests, for the first partition */
    struct view parts;
};

/* One partition of a step. */
struct commit_part {
    struct partition partition;
    struct wall_time time; /* the latest expiry that the transaction has relied on there, or 0 */
    struct view locks;
};

struct commit_lock {
    uint64_t id;
    struct hybrid_time locked_at; /* tells the lock from one with the same id in another process */
    struct view change;           /* an encoded commit_change; empty if the key was only read */
};

struct commit_change {
    uint64_t last_dot; /* the counter of the last dot that the transaction has used */
    uint32_t arrivals; /* how many blocked clients it can serve */
    struct view delta;
};

/* The parts come last, so the caller may add more of them. */
void commit_step_write(struct buffer *buffer, const struct commit_step *step);
/* Checks the framing of the parts, locks and changes, but not their objects. */
bool commit_step_decode(struct view bytes, struct commit_step *ret_step);
void commit_part_add(struct buffer *buffer, const struct commit_part *part);
void commit_lock_add(struct buffer *buffer, const struct commit_lock *lock);
/* These return false after the last one, or at a malformed one. */
bool commit_part_read(struct reader *parts, struct commit_part *ret_part);
bool commit_lock_read(struct reader *locks, struct commit_lock *ret_lock);
/* The delta comes last, so the caller may append it. */
void commit_change_write(struct buffer *buffer, const struct commit_change *change);
/* The delta is empty if the bytes are empty or malformed. */
struct commit_change commit_change_decode(struct view bytes);

/* ---- questions, to whichever replica leads a partition ---- */

/* The values are sent. */
enum leader_question_kind {
    QUESTION_STATUS = 1,    /* of a commit. The result's object is one byte, an enum commit_status */
    QUESTION_COMMITTED,     /* from the first partition. It is answered like QUESTION_STATUS */
    QUESTION_BARRIER,       /* DONE means that a majority's stores have every write that was acknowledged before */
    QUESTION_PASS_EXPIRIES, /* the leader raises its log's time, so that keys which expired long ago can be purged */
};

/* The values are sent. */
enum commit_status {
    STATUS_UNANSWERED,
    STATUS_PREPARED,
    STATUS_COMMITTED,
    STATUS_ABORTED,
    STATUS_UNKNOWN, /* it is not prepared and never will be, but it may have committed long ago */
};

struct leader_question {
    enum leader_question_kind kind;
    struct attempt_id id; /* STATUS, COMMITTED */
};

void leader_question_write(struct buffer *buffer, const struct leader_question *question);
bool leader_question_decode(struct view bytes, struct leader_question *ret_question);
enum commit_status commit_status_of(const struct result *answer);

#endif
