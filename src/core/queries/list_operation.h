/* Hands an OPERATION_LIST to its module: listing.h, census.h or thread_questions.h. It may come from a front end,
 * another shard or another node. */
#ifndef GRAMME_CORE_QUERIES_LIST_OPERATION_H
#define GRAMME_CORE_QUERIES_LIST_OPERATION_H

#include "shared/origin.h"

void list_operation_serve(struct shard *shard, const struct operation *operation, const struct origin *origin);

#endif
