/* Who asked for an operation, and so who gets its result. */
#ifndef GRAMME_CORE_SHARED_ORIGIN_H
#define GRAMME_CORE_SHARED_ORIGIN_H

#include "core/api.h"

struct lane;

/* Where a message came from, and so where its answer goes. */
struct source {
    struct lane *lane; /* NULL: mail from another shard of this node */
    uint32_t generation;
    uint32_t shard;   /* for mail */
    bool is_patient;  /* the answer may be sent a moment later (links/lane.h) */
    bool is_shipment; /* the answer goes to this shard's inbox (regions/inbox.h) */
    bool is_from_log; /* the answer goes to this shard's log (consensus/merging.h) */
};

enum origin_kind {
    ORIGIN_MESSAGE, /* another node, or another shard of this node */
    ORIGIN_NOBODY,  /* the result is not needed */
    ORIGIN_CLIENT,  /* a front end (core/api.h) */
    ORIGIN_MODULE,  /* a module of this shard */
};

/* How the coordinator treats the operations of a module. */
enum requester_trait {
    REQUESTER_IS_UNCOUNTED = 1 << 1,  /* they do not count as a use of their keys */
    REQUESTER_BATCHES_READS = 1 << 2, /* they may join a read batch (routing/read_batch.h) */
    REQUESTER_COMMITS_LOCKS = 1 << 4, /* they are locks that it has taken over to commit, and it has a `resume` */
};

/* A module that sends operations. Each is a constant of that module. */
struct requester {
    void (*answer)(struct shard *shard, uint64_t token, const struct result *result);
    /* The request no longer waits for the disk or a timestamp, or its deadline has passed. */
    void (*resume)(struct shard *shard, uint64_t token, bool is_overdue);
    unsigned traits;
};

struct origin {
    enum origin_kind kind;
    bool may_postpone;    /* coordinator/reads/large_reads.h */
    bool is_abandoned;    /* the sender has said so (wire/operations/abandoned_message.h) */
    bool confirms;        /* the sender is a replica that can confirm the leader's term (routing/confirming.h) */
    struct source source; /* of ORIGIN_MESSAGE; otherwise zero */
    union {
        const struct core_client *client;  /* ORIGIN_CLIENT */
        const struct requester *requester; /* ORIGIN_MODULE */
    };
    uint64_t token; /* identifies the operation to its sender */
};

static inline struct origin origin_of(const struct requester *requester, uint64_t token) {
    return (struct origin){.kind = ORIGIN_MODULE, .requester = requester, .token = token};
}

static inline bool origin_has(const struct origin *origin, enum requester_trait trait) {
    return origin->kind == ORIGIN_MODULE && (origin->requester->traits & trait) != 0;
}

/* Whether another node has forwarded the operation, perhaps by way of another shard of this one. */
bool origin_is_remote(const struct origin *origin, const struct operation *operation);

static inline void origin_abandon_if_from(struct origin *origin, const struct source *source, uint64_t token) {
    origin->is_abandoned |= origin->kind == ORIGIN_MESSAGE && origin->token == token &&
                            origin->source.lane == source->lane &&
                            (source->lane != NULL || origin->source.shard == source->shard);
}

/* Whether the origin is a client of this shard that no longer wants its operation. */
bool origin_client_has_left(const struct origin *origin, bool may_write);

/* Delivers the result. The origin may start further operations before this returns. */
void origin_answer(struct shard *shard, const struct origin *origin, const struct result *result);
void origin_answer_outcome(struct shard *shard, const struct origin *origin, enum outcome outcome, const char *detail);
void origin_answer_because(struct shard *shard, const struct origin *origin, enum outcome outcome, enum reason reason,
                           const char *detail);
/* Refuses with "ERR " and the problem, or answers DONE if that is NULL. */
void origin_answer_problem(struct shard *shard, const struct origin *origin, const char *problem);

#endif
