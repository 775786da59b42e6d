/* Who asked for an operation, and so who gets its result. */
#ifndef GRAMME_CORE_SHARED_ORIGIN_H
#define GRAMME_CORE_SHARED_ORIGIN_H

#include "core/api.h"

struct lane;
struct shard;

/* Where a message came from, and so where its answer goes. */
struct source {
    struct lane *lane; /* NULL: mail from another shard of this node */
    uint32_t generation;
    uint32_t shard;   /* for mail */
    bool is_patient;  /* the answer may be sent a moment later (links/lane.h) */
    bool is_shipment; /* the answer goes to this shard's inbox (regions/inbox.h) */
};

/* Every kind but the first is in this shard. */
enum origin_kind {
    ORIGIN_MESSAGE,       /* another node, or another shard of this node */
    ORIGIN_NOBODY,        /* the result is not needed */
    ORIGIN_CLIENT,        /* a front end (core/api.h) */
    ORIGIN_RELAY,         /* a forwarded operation that this node coordinates after all (coordinator/router.h) */
    ORIGIN_CENSUS,        /* a cluster-wide scan (queries/census.h) */
    ORIGIN_TRANSACTION,   /* transactions/transactions.h */
    ORIGIN_TRANSFER,      /* transactions/transfer.h */
    ORIGIN_ATOMIC_BATCH,  /* transactions/atomic_batch.h */
    ORIGIN_REDO,          /* transactions/redo.h */
    ORIGIN_ITEM_REMOVAL,  /* queues/item_leases.h */
    ORIGIN_EVICTION,      /* coordinator/eviction.h */
    ORIGIN_VICTIM_CHECK,  /* coordinator/victim_checks.h */
    ORIGIN_EXPIRY,        /* coordinator/expiry_announcer.h */
    ORIGIN_CONVERSION,    /* upgrade/conversion.h */
    ORIGIN_DELEGATION,    /* coordinator/delegation.h */
    ORIGIN_REMOTE_COPIES, /* queries/remote_copies.h */
};

struct origin {
    enum origin_kind kind;
    bool may_postpone;                /* MESSAGE: coordinator/large_reads.h */
    struct source source;             /* of ORIGIN_MESSAGE; otherwise zero */
    const struct core_client *client; /* of ORIGIN_CLIENT */
    uint64_t token;                   /* identifies the operation to its sender */
};

/* Delivers the result. The origin may start further operations before this returns. */
void origin_answer(struct shard *shard, const struct origin *origin, const struct result *result);
void origin_answer_outcome(struct shard *shard, const struct origin *origin, enum outcome outcome, const char *detail);
void origin_answer_because(struct shard *shard, const struct origin *origin, enum outcome outcome, enum reason reason,
                           const char *detail);

#endif
