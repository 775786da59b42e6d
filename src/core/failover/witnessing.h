/* Offers a coordinator's proposal to the witnesses of its attempts (docs/internals/failover.md). One witness is asked
 * at once, and the other if the first is slow.
 *
 * Invariant: REFUSED, DIFFERS and NOT_ASKED mean that no witness has accepted the proposal, and none ever will. */
#ifndef GRAMME_CORE_FAILOVER_WITNESSING_H
#define GRAMME_CORE_FAILOVER_WITNESSING_H

#include "ring/ring.h"
#include "shared/origin.h"
#include "wire/attempt_message.h"

enum witness_verdict { WITNESS_ACCEPTED, WITNESS_REFUSED, WITNESS_DIFFERS, WITNESS_NOT_ASKED, WITNESS_IN_DOUBT };

/* What the origins are told about a proposal that was withdrawn. */
static inline enum reason witness_verdict_reason(enum witness_verdict verdict) {
    return verdict == WITNESS_NOT_ASKED ? REASON_NO_RECEIPT : REASON_STALE_ATTEMPT;
}

struct witnessing;

struct witnessing_host {
    /* Adds the deltas to the proposal, and sends it. Returns false if nothing was sent. */
    bool (*send)(struct shard *shard, void *owner, struct member_index witness, struct proposal *proposal,
                 bool is_conditional);
    /* It is called in a later step than witnessing_begin(), when the witnessing has been freed. */
    void (*ended)(struct shard *shard, void *owner, enum witness_verdict verdict);
};

struct witnessing_job {
    const struct witnessing_host *host;
    void *owner;
    struct attempt attempt; /* any of the proposal's attempts, for their witnesses */
    struct partition partition;
    struct view receipts;
    struct instant until;
    uint64_t preferred; /* the process to ask first if it is a witness; or 0 */
    /* A witness accepts only if it has the coordinator's copy. That condition is dropped if one witness has another
     * copy and the other is lost, because the proposal can then no longer be withdrawn. */
    bool is_conditional;
};

void witnessings_init(struct shard *shard);
void witnessings_release(struct shard *shard);

/* Whether this shard reaches one of the attempt's witnesses. */
bool witnessing_is_possible(const struct shard *shard, const struct attempt *attempt, struct partition partition);
struct witnessing *witnessing_begin(struct shard *shard, const struct witnessing_job *job);
/* The host gets no verdict. */
void witnessing_cancel(struct shard *shard, struct witnessing *witnessing);
void witnessing_on_answer(struct shard *shard, const struct source *source, struct view body);

#endif
