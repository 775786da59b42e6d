/* Tells operations on linearizable keys from the others, and refuses those that their keyspace cannot serve. */
#ifndef GRAMME_CORE_COORDINATOR_CONSISTENCY_H
#define GRAMME_CORE_COORDINATOR_CONSISTENCY_H

#include "wire/operation.h"

struct shard;

#define SWITCHING_ERROR                                                                                                \
    "BUSY the key's keyspace is changing its consistency or its home region; nothing was done. Retry shortly, and "    \
    "run 'gramme cluster check' if this lasts"

/* Returns the operation with OPERATION_LINEARIZABLE set or cleared, by this shard's table of keyspaces. A transaction
 * on several keys gets no flag, because it may run anywhere and only its locks need a leader. */
struct operation consistency_classify(const struct shard *shard, const struct operation *operation);
/* Takes a classified operation on a key. The outcome is DONE if it may go on. */
struct result consistency_refusal(const struct shard *shard, const struct operation *operation);
/* Whether this is a PERSIST that must write nothing if the key has no TTL. On an ordinary key it does write then, to
 * win against a concurrent EXPIRE. A linearizable key has no concurrent writes, and its watches would see the write. */
bool consistency_persist_needs_ttl(const struct shard *shard, const struct operation *operation);

#endif
