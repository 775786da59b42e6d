/* Sends an OPERATION_ASK_LEADER to whichever replica leads a partition. The origin is answered once, perhaps before the
 * function returns. */
#ifndef GRAMME_CORE_ROUTING_LEADER_QUESTIONS_H
#define GRAMME_CORE_ROUTING_LEADER_QUESTIONS_H

#include "shared/origin.h"
#include "wire/transactions/commit_message.h"

/* Asks in this node's region. */
void leader_question_send(struct shard *shard, struct partition partition, struct leader_question question,
                          uint32_t deadline_ms, const struct origin *origin);
/* Asks the key's leader in that region, which may no longer be the one that new requests go to. */
void leader_question_send_to_region(struct shard *shard, uint8_t region_bit, struct view key,
                                    struct leader_question question, uint32_t deadline_ms, const struct origin *origin);

#endif
