/* The receipts and fences that this shard keeps for other shards' attempts, as their witness
 * (docs/internals/failover.md). They are only in memory.
 *
 * Invariants:
 * - An inquiry about an open attempt is answered with "none" only if this process has never had its receipt.
 * - After an inquiry, this process accepts no new proposal with that attempt. */
#ifndef GRAMME_CORE_FAILOVER_RECEIPTS_H
#define GRAMME_CORE_FAILOVER_RECEIPTS_H

#include "base/figure.h"
#include "shared/origin.h"
#include "wire/attempt_message.h"

void receipts_init(struct shard *shard);
void receipts_release(struct shard *shard);
void receipts_figures(const struct shard *shard, const struct figure_list *list);

/* Takes every PUT, and passes it on to the replica unless it has a proposal that is not accepted. */
void receipts_on_put(struct shard *shard, const struct source *source, struct view body, struct view tagged);
void receipts_on_proposal(struct shard *shard, const struct source *source, struct view body);
/* Serves an OPERATION_INQUIRE. */
void receipts_answer_inquiry(struct shard *shard, const struct operation *operation, const struct origin *origin);

/* Asks the origins which of their attempts are open. */
void receipts_tick(struct shard *shard);
void receipts_on_open_attempts(struct shard *shard, const struct source *source, struct view body);
/* Frees the receipts of an attempt of this shard that has ended. The next tick would do that too. */
void receipts_free_own(struct shard *shard, struct attempt_id id);

/* A transaction that this shard has accepted may be in no store when its coordinator is lost. It is then an *orphan*
 * until its origin has finished it, for at most 400 ms. A write that reads the partition should wait for that. */
void receipts_peer_lost(struct shard *shard, struct member_index member);
bool receipts_have_orphan(const struct shard *shard, struct partition partition);

#endif
