/* Chooses the path of an operation on a key, and refuses one that its keyspace cannot serve.
 *
 *     NEEDS_LEADER             the usual path: the leader serves it, and a write goes into the log (agreement.h)
 *     NEEDS_LEADER and SLOPPY  the leader writes to W nodes instead: W is 1 of several, or the delta is committed
 *     SLOPPY                   the partition has no majority, so any node may coordinate it (routing/sloppy.h)
 *     neither                  a read of one replica */
#ifndef GRAMME_CORE_COORDINATOR_CONSISTENCY_H
#define GRAMME_CORE_COORDINATOR_CONSISTENCY_H

#include "wire/operation.h"

struct shard;

#define SWITCHING_ERROR                                                                                                \
    "BUSY the key's keyspace is changing its consistency or its home region; nothing was done. Retry shortly, and "    \
    "run 'gramme cluster check' if this lasts"

/* Returns the operation with its OPERATION_PATH_FLAGS, by this shard's table of keyspaces. A transaction
 * on several keys gets no flag, because it may run anywhere and only its locks need a leader. */
struct operation consistency_classify(const struct shard *shard, const struct operation *operation);
/* Takes a classified operation on a key. The outcome is DONE if it may go on. */
struct result consistency_refusal(const struct shard *shard, const struct operation *operation);

#endif
