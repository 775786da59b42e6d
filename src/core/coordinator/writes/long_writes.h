/* A command that changes very many elements is applied by a long task (replica/collections/long_tasks.h), and then
 * committed like any other write. Its version is assigned before the task begins, and so within the time that its
 * sender allowed.
 *
 * The request is APPLYING meanwhile, and keeps its key's lock. Reads pass that lock, and other writes wait. */
#ifndef GRAMME_CORE_COORDINATOR_WRITES_LONG_WRITES_H
#define GRAMME_CORE_COORDINATOR_WRITES_LONG_WRITES_H

#include "coordinator/request.h"

struct long_write {
    struct result result;
    struct effect effect;
    struct draft draft;
    const struct orset *failed; /* a view that met a damaged or unreadable node; the other fields are then void */
};

/* The request has its version. It continues with WAIT_DISK when the task has ended. */
void long_write_begin(struct shard *shard, struct request *request, const struct copy *copy,
                      const struct apply_env *env);
/* NULL if the task began with another copy. The result lasts until the end of the step. */
struct long_write *long_write_find(struct shard *shard, struct request *request, const struct copy *copy);
/* The request no longer waits for its task. */
void long_write_end(struct shard *shard, struct request *request);
/* Whether the request's size explains why it has not ended. Its sender and its key's queue then go on waiting. */
bool long_write_is_at_work(const struct shard *shard, const struct request *request);

#endif
