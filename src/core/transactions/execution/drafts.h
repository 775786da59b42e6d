/* How a transaction changes its copy of a key, and makes the delta that it commits. */
#ifndef GRAMME_CORE_TRANSACTIONS_EXECUTION_DRAFTS_H
#define GRAMME_CORE_TRANSACTIONS_EXECUTION_DRAFTS_H

#include "apply/apply.h"
#include "wire/transactions/key_delta.h"

/* Like apply(), but it also takes an OPERATION_INSTALL. That clears the key, and gives it the type and the TTL of a
 * staged tree. Each replica adds the tree itself when it merges the delta. */
struct result draft_apply(struct draft *draft, const struct operation *operation, const struct apply_env *env);
/* The id of the staged tree that the operation installs, or 0. */
uint64_t operation_staged_tree(const struct operation *operation);
/* Returns false if a tree node is not in memory, which is noted in the draft's `trees`. */
bool draft_make_delta(const struct draft *draft, struct hybrid_time locked_at, uint64_t staged_tree,
                      struct arena *arena, struct key_delta *ret_delta);

#endif
