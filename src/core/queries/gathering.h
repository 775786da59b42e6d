/* Sends share questions (wire/operations/share_message.h) to members, and collects their answers. Cluster-wide scans
 * (census.h) and questions to all threads (thread_questions.h) are built on this.
 *
 *      gathering --+-- this node's shards
 *                  +-- another member --> a gathering there --> its shards
 *
 * A failed answer ends nothing by itself. The owner decides what to do once no answer is awaited, and may ask again. */
#ifndef GRAMME_CORE_QUERIES_GATHERING_H
#define GRAMME_CORE_QUERIES_GATHERING_H

#include "base/list.h"
#include "base/blobs.h"
#include "shared/origin.h"
#include "wire/operations/listing_message.h"
#include "wire/operations/share_message.h"

struct gathering;

struct gathering_kind {
    /* Answers a question to the gathering's own shard. */
    void (*answer_here)(struct shard *shard, const struct share_ask *ask, const struct origin *origin);
    /* No answer is awaited, or one has sufficed. It must finish the gathering, or ask again. */
    void (*conclude)(struct shard *shard, struct gathering *gathering);
    /* Whether this answer makes the others unnecessary. It may be NULL. */
    bool (*suffices)(const struct gathering *gathering, struct view answer);
    /* Frees what the owner has added. It may be NULL. */
    void (*release)(struct shard *shard, struct gathering *gathering);
};

struct gathering {
    struct list_node link;
    struct blob memory;
    const struct gathering_kind *kind;
    uint64_t id;
    struct origin origin;
    struct instant deadline;
    struct buffer answers; /* the objects of the good ones, one after another */
    uint32_t awaited;
    bool lacks_answer;
    bool was_busy; /* a node that was asked */
    bool is_finished;
};

/* Returns `bytes` zeroed bytes that begin with the gathering, so the owner can keep its state behind it. */
void *gathering_new(struct shard *shard, const struct gathering_kind *kind, size_t bytes, const struct origin *origin,
                    uint32_t deadline_ms);
/* The gathering must exist. */
void *gathering_find(const struct shard *shard, uint64_t id);
void gatherings_release(struct shard *shard);

uint32_t gathering_left_ms(const struct shard *shard, const struct gathering *gathering);
/* The operation borrows a buffer of the shard until the next call. */
struct operation gathering_operation(struct shard *shard, const struct share_ask *ask, uint32_t deadline_ms);

/* An answer can come at once, so a hold must enclose each round of questions. The gathering may be gone after
 * gathering_end_hold(). */
void gathering_hold(struct gathering *gathering);
void gathering_end_hold(struct shard *shard, struct gathering *gathering);
/* The member may be this node. A question about partitions goes only to the shards that have some of them. */
void gathering_ask(struct shard *shard, struct gathering *gathering, struct member_index member,
                   const struct share_ask *ask);
/* A whole round that asks only this node. */
void gathering_ask_own_shards(struct shard *shard, struct gathering *gathering, const struct share_ask *ask);

/* These answer the origin. The gathering is freed as soon as no answer is awaited, so the result must not borrow from
 * it. */
void gathering_finish(struct shard *shard, struct gathering *gathering, const struct result *result);
void gathering_refuse(struct shard *shard, struct gathering *gathering, enum outcome outcome, const char *detail);
/* For a front end. */
void gathering_finish_listing(struct shard *shard, struct gathering *gathering, const struct listing_answer *answer);
/* For another node or a module, which gets the answers as they are. */
void gathering_pass_on(struct shard *shard, struct gathering *gathering);

#endif
