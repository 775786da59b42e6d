/* A command that reads a collection first runs within its step, with a small budget. If it exceeds that budget, a long
 * task (replica/collections/long_tasks.h) runs it again on a snapshot. The read thus takes effect at the same moment as
 * a short one, and only its reply comes later.
 *
 * The request is COMPUTING meanwhile. It holds no lock, and its time does not count against its deadline. */
#ifndef GRAMME_CORE_COORDINATOR_READS_LONG_READS_H
#define GRAMME_CORE_COORDINATOR_READS_LONG_READS_H

#include "coordinator/request.h"

/* After so many failed tasks a read runs in one step, which no write can disturb. */
enum { LONG_READ_TASKS_MAX = 4 };

/* How many elements the command may read within one step; 0: no limit. */
uint32_t long_reads_short_max(const struct shard *shard, const struct operation *operation);

/* `result` is NULL if the request is QUEUED, and must begin again. */
typedef void long_read_handler(struct shard *shard, struct request *request, const struct result *result);

/* `result` has everything but the reply. */
void long_read_begin(struct shard *shard, struct request *request, const struct copy *copy, const struct result *result,
                     long_read_handler *finish);
void long_read_on_deadline(struct shard *shard, struct request *request);
/* Whether nobody waits for the result of this origin's read any more. */
bool long_read_is_abandoned(const struct origin *origin);
/* If not, the request runs in one step, however much it reads. */
bool long_read_is_allowed(const struct request *request);

#endif
