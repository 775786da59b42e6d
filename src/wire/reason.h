/* Why an operation has ended as it has, where a caller acts on that. Decisions use the reason and never the wording of
 * an error, which can quote a client's own text. The values are sent between nodes, and stored in receipts.
 * core/shared/deadline.c says which failures are tried again. */
#ifndef GRAMME_WIRE_REASON_H
#define GRAMME_WIRE_REASON_H

enum reason {
    REASON_NONE = 0,
    REASON_LIMIT = 1,           /* one of Gramme's own limits (limit_errors.h) */
    REASON_DECODE_LIMIT = 2,    /* the limit on the memory for the elements that one command reads */
    REASON_NEEDS_STEPS = 3,     /* the command must run again with `in_steps` */
    REASON_DISK_FULL = 6,       /* the node has not admitted the write, and another replica may */
    REASON_MEMORY_FULL = 7,     /* likewise, because of its memory-limit */
    REASON_STALE_REDO = 8,      /* the epoch of the redo record has passed */
    REASON_NEW_ITEMS = 9,       /* see operation_arrival_ms() */
    REASON_WRONG_TYPE = 10,     /* the key holds another type of value */
    REASON_STORE_FAILED = 11,   /* the node cannot read or write its copy, and another replica may */
    REASON_KILLED = 12,         /* a client has stopped the transaction's script */
    REASON_HAS_BLOCKED = 13,    /* of a lock that was granted: clients are blocked on its key */
    REASON_NOT_LEADER = 14,     /* the replica does not lead the partition, and another one may */
    REASON_MIXED_KEYS = 15,     /* a transaction has linearizable keys and others */
    REASON_UNKNOWN_SCRIPT = 16, /* a SCRIPT_BY_HASH must be sent again with its text */
    REASON_STALE_ATTEMPT = 17,  /* its id is too old or its batch was withdrawn, and a new attempt may succeed */
    REASON_NO_RECEIPT = 18,     /* this coordinator cannot leave a receipt where the attempt's origin would look */
    REASON_LOAD = 19,           /* it has timed out at a saturated shard */
    REASON_LONG_QUEUE = 20,     /* a forwarded transaction needs more time for a lock, and returns to its sender */
    REASON_HELD = 21,           /* of a read that was done: it has passed a lock */
    REASON_NO_MAJORITY = 22,    /* NOT_LEADER, and the node finds no majority for the partition */
    REASON_NO_VOTE = 23,        /* NOT_LEADER, and the replica does not count towards a majority */
    REASON_QUEUE_MOVES = 24,    /* it needs more time in the queue of its key */
    REASON_LONG_WRITE = 25,     /* likewise, behind a write of very many elements */
    REASON_LONG_LOCK = 26,      /* a long script or transaction has its key */
    REASON_LOCK_TIMEOUT = 27,   /* a transaction has not got its locks in time */
    REASON_COUNT,
};

static inline bool reason_is_not_leader(enum reason reason) {
    return reason == REASON_NOT_LEADER || reason == REASON_NO_MAJORITY || reason == REASON_NO_VOTE;
}

/* Nothing was written, and the operation should be routed again. */
static inline bool reason_is_of_attempt(enum reason reason) {
    return reason == REASON_STALE_ATTEMPT || reason == REASON_NO_RECEIPT;
}

static inline bool reason_is_limit(enum reason reason) {
    return reason == REASON_LIMIT || reason == REASON_DECODE_LIMIT;
}

#endif
