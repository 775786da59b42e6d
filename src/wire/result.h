/* The one result of an operation (operation.h). */
#ifndef GRAMME_WIRE_RESULT_H
#define GRAMME_WIRE_RESULT_H

#include "base/codec.h"
#include "base/identity.h"
#include "wire/operations/key_filter.h"
#include "wire/reason.h"

struct operation;

enum outcome {
    OUTCOME_DONE = 0,
    OUTCOME_UNCHANGED = 1,  /* a condition did not hold (NX, XX, EXPIRE of an absent key): nothing was done */
    OUTCOME_NOREPLICAS = 2, /* too few candidates; nothing stamped */
    OUTCOME_INDOUBT = 3,    /* may have landed */
    OUTCOME_NOQUORUM = 4,   /* R not met */
    OUTCOME_BUSY = 5,       /* load shed; nothing done */
    OUTCOME_REFUSED = 6     /* certainly not done, for the reason in `detail` (a whole error line, with its prefix) */
};

static inline bool outcome_is_good(enum outcome outcome) {
    return outcome == OUTCOME_DONE || outcome == OUTCOME_UNCHANGED;
}

struct result {
    enum outcome outcome;
    enum reason reason; /* of the error in `detail`, or of the reply of a command on a collection */
    uint8_t regions;  /* a bit for each region that has coordinated a part of it; 0: only that of the answering node */
    bool has_written; /* for an operation with a `client`: it has certainly changed its key */
    /* Of a granted LOCK: each shard that sends it adds its flush timestamps. The transaction's node may have missed a
     * flush, and would otherwise see some keys before it and others after it. */
    bool carries_floors;
    uint32_t work_us;      /* measured at its coordinator, if it was long (wire/operations/operation_cost.h) */
    uint64_t absent_since; /* of a WATCH or a LOCK: a timestamp from replica/absences.h, or 0 */
    /* Of a read: its key has not changed for so long. 0: for longer than any request takes (replica/change_times.h). */
    uint32_t unchanged_us;
    uint32_t delay_us; /* of the most congested shard on its way, or 0 (base/load/work_window.h) */
    /* From a leader: the time by which it has judged what has expired. Otherwise 0. For a LOCK, it is
     * the earliest time that the transaction may judge by. */
    uint64_t judged_at_ms;
    bool is_logged;            /* of an attempt: every further copy would get this result */
    uint64_t horizon;          /* with REASON_STALE_ATTEMPT: the leader takes no attempt up to this number; or 0 */
    uint64_t unconfirmed_term; /* the counter of a term that the receiver must confirm (routing/confirming.h); or 0 */
    /* Only in a cluster with regions (coordinator/regions/no_ops.h): */
    struct key_filter no_ops;
    uint64_t sole_holders; /* the nodes that may have the only copy of what was read, by sole_holder_bit() */
    struct view object;    /* encoded. LIST: the answer. READ: merged; RETURN_OLD: the object before. Empty: absent.
                              EDIT: what it tells. SPLICE, and a PERSIST that is DONE: the reply */
    struct view context;   /* PUT without PLAIN: the encoded context to give the client */
    /* An error. Of a slow operation that was DONE or UNCHANGED: where its time went
     * (coordinator/quorums/participants.h). */
    struct view detail;
};

static inline struct result result_refused(enum reason reason, struct view error) {
    return (struct result){.outcome = OUTCOME_REFUSED, .reason = reason, .detail = error};
}

static inline struct result result_stale_attempt(uint64_t horizon) {
    return (struct result){.outcome = OUTCOME_NOREPLICAS, .reason = REASON_STALE_ATTEMPT, .horizon = horizon};
}

/* Nodes that share a bit make WAIT count less, never more. */
uint64_t sole_holder_bit(struct node_id node);

void result_encode(struct buffer *buffer, const struct result *result);
bool result_decode(struct reader *reader, struct result *ret_result);

#endif
