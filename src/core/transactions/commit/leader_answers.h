/* Answers OPERATION_ASK_LEADER (wire/transactions/commit_message.h), after an election if the partition needs one. */
#ifndef GRAMME_CORE_TRANSACTIONS_COMMIT_LEADER_ANSWERS_H
#define GRAMME_CORE_TRANSACTIONS_COMMIT_LEADER_ANSWERS_H

#include "shared/origin.h"

void leader_answers_init(struct shard *shard);
void leader_answers_take(struct shard *shard, const struct operation *operation, const struct origin *origin);

/* Makes sure that the partition has a leader, which then brings all replicas up to date. */
void leader_answers_wake(struct shard *shard, struct partition partition);
/* Wakes a leader for each of this shard's partitions that the member may lead. Returns true if there is none. */
bool leader_answers_depose(struct shard *shard, struct member_index member);
/* Asks the partition's leader to log that older expiries have passed. */
void leader_answers_pass_expiries(struct shard *shard, struct partition partition);

#endif
