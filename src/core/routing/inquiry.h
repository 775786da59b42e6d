/* Finds out what became of an attempt whose result is missing (docs/internals/failover.md).
 *
 *     ASKING all witnesses --+--> one has a receipt --> FINISHING --W nodes have it--> FOUND
 *                            +--> all have none: VOID
 *
 * An inquiry that runs out of time, or needs a node that has forgotten, ends as UNSETTLED. */
#ifndef GRAMME_CORE_ROUTING_INQUIRY_H
#define GRAMME_CORE_ROUTING_INQUIRY_H

#include "base/figure.h"
#include "failover/attempts.h"

enum inquiry_verdict { INQUIRY_FOUND, INQUIRY_VOID, INQUIRY_UNSETTLED, INQUIRY_VERDICTS };

struct inquiry;

/* The owner keeps everything that these fields point to until the inquiry has ended. */
struct inquiry_job {
    const struct open_attempt *attempt;
    const struct operation *operation;
    struct ring *ring;          /* that the attempt began with */
    struct instant began;       /* when the operation was first forwarded, which can be before this attempt */
    struct instant waits_until; /* for nodes that are unreachable */
    uint32_t distance_ms;       /* of one round trip to that ring's region */
    void *owner;
    /* It is called in a step of its own, when the inquiry has been freed. `result` is NULL unless it is FOUND. */
    void (*ended)(struct shard *shard, void *owner, enum inquiry_verdict verdict, const struct result *result);
};

void inquiries_init(struct shard *shard);
void inquiries_release(struct shard *shard);
void inquiries_figures(const struct shard *shard, const struct figure_list *list);

struct inquiry *inquiry_begin(struct shard *shard, const struct inquiry_job *job);
/* The owner gets no verdict. */
void inquiry_cancel(struct shard *shard, struct inquiry *inquiry);

#endif
