/* The memory that the commands of all shards of a node share (docs/internals/memory.md).
 *
 * Each shard reports what it holds through an account. Small changes are not reported, so ordinary commands do not
 * write to memory that other threads read.
 *
 * Commands that each hold a part of what they need could wait for each other for ever. A *permit* prevents that: one
 * holder at a time may go on while the others wait. */
#ifndef GRAMME_BASE_LOAD_MEMORY_BUDGET_H
#define GRAMME_BASE_LOAD_MEMORY_BUDGET_H

#include "base/limits.h"

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

enum {
    MEMORY_LARGE_BYTES = 64 * 1024,
    MEMORY_TINY_BYTES = 1024, /* of input, which every client may have however many there are */
};

enum memory_use {
    MEMORY_FOR_CLIENTS,     /* input, queued commands, parts of replies and unread replies */
    MEMORY_FOR_SHORT_INPUT, /* the start of each client's input, which does not count for clients */
    MEMORY_FOR_WRITES,      /* granted to large writes of any node (links/room_queue.h) */
    MEMORY_FOR_ALLOWANCE,   /* this node's large writes that have not asked for room (links/room_claims.h) */
    MEMORY_FOR_BACKLOG,     /* log entries, messages between nodes, and records on their way to the disk */
    MEMORY_FOR_FETCHES,     /* large values that a stale coordinator has asked for (coordinator/reads/fetches.h) */
    MEMORY_FOR_LOCKS,
    MEMORY_FOR_SCRIPTS,
    MEMORY_FOR_TASKS, /* the large arenas of DynamoDB tasks, which also count for clients */
    MEMORY_USE_COUNT,
};

enum memory_permit {
    PERMIT_RECEIVE, /* the rest of a large command */
    PERMIT_GATHER,  /* the rest of a long reply */
    PERMIT_DECODE,  /* very many elements at once */
    PERMIT_TASK,    /* the rest of a large DynamoDB request */
    PERMIT_COUNT,
};

/* The first ticket in a shard's queue (links/room_queue.h). */
struct memory_waiter {
    _Atomic uint64_t number; /* 0: there is none */
    _Atomic size_t bytes;
};

struct memory_budget {
    size_t tight_bytes;   /* of clients, beyond which they need a permit */
    size_t full_bytes;    /* of clients, beyond which there is no permit */
    size_t write_bytes;   /* a single write may need more */
    size_t transit_bytes; /* of results on their way to another node, or between shards */
    size_t request_bytes; /* of one command, or of a queue for EXEC */
    _Atomic size_t used[MEMORY_USE_COUNT];
    _Atomic size_t mail_bytes; /* of large results between shards */
    _Atomic(const void *) permits[PERMIT_COUNT];
    _Atomic uint64_t progress_ns;    /* when a holder of much memory last made progress */
    _Atomic uint32_t waiting_writes; /* of this node's clients, for room at any node */
    _Atomic uint64_t tickets;        /* issued so far */
    struct memory_waiter first_waiters[LIMIT_SHARDS];
};

/* One shard's part of one use. */
struct memory_account {
    size_t reported_bytes;
};

static inline size_t memory_budget_used(const struct memory_budget *budget, enum memory_use use) {
    return atomic_load_explicit(&budget->used[use], memory_order_relaxed);
}

/* Adds the bytes to that use if they fit within `bytes_max`, or if nothing else has that use. */
static inline bool memory_budget_take(struct memory_budget *budget, enum memory_use use, size_t bytes,
                                      size_t bytes_max) {
    size_t used = memory_budget_used(budget, use);
    do {
        if (used > 0 && used + bytes > bytes_max) {
            return false;
        }
    } while (!atomic_compare_exchange_weak(&budget->used[use], &used, used + bytes));
    return true;
}

static inline void memory_budget_give(struct memory_budget *budget, enum memory_use use, size_t bytes) {
    atomic_fetch_sub(&budget->used[use], bytes);
}

/* So many clients have a little input that each may only add MEMORY_TINY_BYTES before it needs room. */
static inline bool memory_budget_has_many_senders(const struct memory_budget *budget) {
    return budget != NULL && memory_budget_used(budget, MEMORY_FOR_SHORT_INPUT) > budget->tight_bytes / 2;
}

/* Whether a read must not be postponed again, because its result does not fit the share for results in transit. That
 * share can be smaller at the key's leader, which then postpones the read every time. */
static inline bool memory_budget_exceeds_transit(const struct memory_budget *budget, size_t result_bytes,
                                                 uint32_t postponements) {
    enum { POSTPONEMENTS_MAX = 8 };
    return result_bytes > budget->transit_bytes || postponements > POSTPONEMENTS_MAX;
}

/* The account now holds `bytes`. Returns what the whole node holds for that use. Without a budget, that is 0. */
static inline size_t memory_budget_report(struct memory_budget *budget, enum memory_use use,
                                          struct memory_account *account, size_t bytes) {
    if (budget == NULL) {
        return 0;
    }
    const size_t rounded = bytes - bytes % MEMORY_LARGE_BYTES;
    if (rounded != account->reported_bytes) { /* a decrease wraps around */
        atomic_fetch_add_explicit(&budget->used[use], rounded - account->reported_bytes, memory_order_relaxed);
        account->reported_bytes = rounded;
    }
    return memory_budget_used(budget, use) + (bytes - rounded);
}

/* NULL if the permit is free. */
static inline const void *memory_permit_holder(const struct memory_budget *budget, enum memory_permit permit) {
    return atomic_load_explicit(&budget->permits[permit], memory_order_relaxed);
}

/* True if the holder has the permit now, or had it already. */
static inline bool memory_permit_take(struct memory_budget *budget, enum memory_permit permit, const void *holder) {
    const void *found = NULL;
    return atomic_compare_exchange_strong(&budget->permits[permit], &found, holder) || found == holder;
}

/* Does nothing unless the holder has the permit. */
static inline void memory_permit_give(struct memory_budget *budget, enum memory_permit permit, const void *holder) {
    if (memory_permit_holder(budget, permit) == holder) {
        atomic_store(&budget->permits[permit], NULL);
    }
}

#endif
