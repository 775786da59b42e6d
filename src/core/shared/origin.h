/* Who asked for something, near or far. */
#ifndef GRAMME_CORE_SHARED_ORIGIN_H
#define GRAMME_CORE_SHARED_ORIGIN_H

#include "ring/ring.h"
#include "wire/operation.h"

struct lane;
struct shard;

/* Where a message came from, and so where its answer goes. */
struct source {
    struct lane *lane; /* NULL: mail from another shard of this node */
    uint32_t generation;
    uint32_t shard;  /* mail */
    bool is_patient; /* the answer may leave a moment later (links/lane.h) */
};

/* Who asked, and so who gets the result. */
struct origin {
    bool is_front;
    bool is_relay;        /* a relay of this shard, which stands in where no owner could be asked */
    bool is_census;       /* a question to several nodes (requests/census.h) */
    bool is_group;        /* keys that are written together (requests/holds.h) */
    bool is_transaction;  /* one of this shard (requests/transactions.h); token 0: nobody wants to know */
    bool is_spread;       /* a part of what is asked of a large collection (pages/spread.h); token 0: likewise */
    bool is_take;         /* of an item (requests/takes.h); with `is_front`: that is told too */
    struct source source; /* none of these */
    uint64_t token;       /* the front's token, the id of one of those, or the source's request id */
};

/* Hands a result to whoever asked. */
void origin_answer(struct shard *shard, const struct origin *origin, const struct result *result);
void origin_answer_outcome(struct shard *shard, const struct origin *origin, enum outcome outcome, const char *detail);

#endif
