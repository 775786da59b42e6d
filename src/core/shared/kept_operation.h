/* An operation that is needed for longer than the step in which it came. */
#ifndef GRAMME_CORE_SHARED_KEPT_OPERATION_H
#define GRAMME_CORE_SHARED_KEPT_OPERATION_H

#include "base/blobs.h"
#include "wire/result.h"

struct shard;

/* `ret_kept` is a copy that borrows from the blob, which the caller gives back to the shard's blobs. */
struct blob operation_keep(struct shard *shard, const struct operation *operation, struct operation *ret_kept);

#endif
