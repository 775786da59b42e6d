/* Finds the code for an FCALL, which carries only the function's name. A shard normally has the same table of functions
 * as the client's node, or a later one. If it is behind, because a change is still spreading or its node has just
 * reconnected, it asks the other nodes for the library. */
#ifndef GRAMME_CORE_TRANSACTIONS_FUNCTION_LOOKUP_H
#define GRAMME_CORE_TRANSACTIONS_FUNCTION_LOOKUP_H

#include "script/function_table.h"
#include "transactions/scripting.h"

/* Appends the value of an OPERATION_LIST, unless this shard's table will do. */
void function_lookup_question(const struct shard *shard, const struct script_message *call, struct buffer *question);
/* Returns the table to look the function up in: the shard's, or `fetched`, which is then built from the answer. Returns
 * NULL if no node of this region has the version of the client's node yet. The answer may be empty. */
const struct function_index *function_lookup_table(const struct shard *shard, const struct script_message *call,
                                                   struct view answer, struct function_index *fetched);

#endif
