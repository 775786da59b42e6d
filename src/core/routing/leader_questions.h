/* Sends an OPERATION_ASK_LEADER to whichever replica leads a partition in this node's region. */
#ifndef GRAMME_CORE_ROUTING_LEADER_QUESTIONS_H
#define GRAMME_CORE_ROUTING_LEADER_QUESTIONS_H

#include "shared/origin.h"
#include "wire/two_phase_message.h"

/* The origin is answered once, perhaps before this returns. */
void leader_question_send(struct shard *shard, struct partition partition, enum two_phase_step step,
                          struct transaction_id transaction, uint32_t deadline_ms, const struct origin *origin);

#endif
