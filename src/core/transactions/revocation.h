/* Restarts a transaction whose lock holder has handed its partition over (coordinator/admission.h). A transaction that
 * has begun to commit ignores the request, because it unlocks its keys soon anyway. */
#ifndef GRAMME_CORE_TRANSACTIONS_REVOCATION_H
#define GRAMME_CORE_TRANSACTIONS_REVOCATION_H

#include "shared/origin.h"
#include "wire/claim_message.h"

/* The holder knows only the transaction's node, so this asks all of its shards. */
void revocation_begin(struct shard *shard, const struct message_revoke *revoke);
void revocation_receive(struct shard *shard, const struct source *source, struct view body);

#endif
