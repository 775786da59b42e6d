/* How a leader treats a write that its origin may have sent more than once (routing/resending.h). The log's receipts
 * (consensus/log_receipts.h) say what became of any other copy.
 *
 * Invariant: a leader checks an attempt and appends its receipt under one lock of its key, or in one step. */
#ifndef GRAMME_CORE_COORDINATOR_LOG_REPEATS_H
#define GRAMME_CORE_COORDINATOR_LOG_REPEATS_H

#include "coordinator/request.h"

/* Whether the partition's leader may apply the attempt, because no other copy can have had an effect. */
bool repeats_admit(const struct shard *shard, struct partition partition, const struct attempt *attempt);
/* Whether this replica's log knows a repeated attempt, so that it may need no room on the disk. */
bool repeats_may_be_answered(const struct shard *shard, struct partition partition, const struct attempt *attempt);
/* The result of an attempt that is not admitted, and has no receipt. */
struct result repeats_refusal(const struct leader *leader, const struct attempt *attempt);
/* The receipts of the request's batch. They are valid until the next call. */
struct view repeats_receipts(struct shard *shard, const struct request *request, bool has_replies);
/* Appends a receipt for an attempt that has written nothing. */
void repeats_log_reply(struct shard *shard, struct leader *leader, const struct attempt *attempt,
                       const struct result *result);
/* Takes the body of a committed receipt, and publishes what it has. The result borrows from the body. */
struct result repeats_replay(struct shard *shard, struct view bytes);

#endif
